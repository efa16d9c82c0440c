"""Links to the pages of earlier releases lead to today's pages."""

from pathlib import Path
from urllib.parse import urljoin

import pytest

from dashboards.app import old_links, server
from dashboards.app.access import Access
from dashboards.app.result_index import ResultIndex


@pytest.mark.parametrize("prefix", ["", "/user/anna%40lab/8050", "/live/8050"])
def test_a_link_to_live_opens_results_with_its_query(prefix: str, tmp_path: Path) -> None:
    client = server.create(ResultIndex(tmp_path), Access(prefix=prefix)).server.test_client()
    outside = f"https://hub.example.org{prefix}"
    query = "?folder=slow+er%231%2520+%26%C3%A9%2B&baseline="
    targets = {"/live": "/", f"/live{query}": f"/{query}", "/live/?folder=a/b": "/?folder=a/b"}
    for link, target in targets.items():
        for passed_on in ("", prefix):  # A proxy may strip the prefix.
            location = client.get(passed_on + link).location
            assert urljoin(outside + link, location) == outside + target


def test_every_former_page_is_gone_and_its_successor_exists() -> None:
    assert old_links.MOVED.keys().isdisjoint(server.PAGES)
    assert set(old_links.MOVED.values()) <= server.PAGES.keys()
