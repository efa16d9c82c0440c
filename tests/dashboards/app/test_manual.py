"""The dashboard serves the manual, and nothing else of the repository."""

import re
from pathlib import Path
from urllib.parse import urljoin, urlsplit

import pytest
from flask.testing import FlaskClient

from dashboards.app import manual, server
from dashboards.app.result_index import ResultIndex


@pytest.fixture(scope="module")
def client(tmp_path_factory: pytest.TempPathFactory) -> FlaskClient:
    return server.create(ResultIndex(tmp_path_factory.mktemp("empty"))).server.test_client()


def test_the_link_of_the_menu_opens_the_first_page(client: FlaskClient) -> None:
    # Unlike a browser, this client cannot follow a relative redirect.
    answer = client.get(urljoin(manual.PATH, client.get(manual.PATH).location))
    assert answer.status_code == 200
    assert "<h1" in answer.text


@pytest.mark.system
def test_every_link_leads_to_a_served_file_and_heading() -> None:
    files = manual.files()
    pages = {name: manual.render(path) for name, path in files.items() if path.suffix == ".md"}
    for name, page in pages.items():
        for link in re.findall(r'<(?:a href|img src)="([^"]*)"', page.split("<main")[1]):
            target = urlsplit(urljoin(name, link))
            if not target.scheme:
                assert target.path in files, (name, link)
                assert not target.fragment or f'id="{target.fragment}"' in pages[target.path], link


@pytest.mark.parametrize("name", ["pyproject.toml", "docs/conf.py", "docs/../pyproject.toml"])
def test_other_files_are_not_found(client: FlaskClient, name: str) -> None:
    assert client.get(manual.PATH + name).status_code == 404


def test_an_installed_package_finds_the_manual_in_its_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    record = tmp_path / "lib" / "paxoscope-1.dist-info" / "RECORD"
    page = tmp_path / "share" / "paxoscope" / manual.FIRST_PAGE
    for path in (record, page):
        path.parent.mkdir(parents=True)
    page.write_text("# Manual")
    record.write_text(f"../share/paxoscope/{manual.FIRST_PAGE},,\n")
    monkeypatch.setattr(manual, "ROOT", tmp_path / "lib")
    assert manual.files.__wrapped__() == {manual.FIRST_PAGE: page}
