"""Every page and section of a released manual still exists or redirects."""

import re
import tomllib
from pathlib import Path
from urllib.parse import urldefrag, urljoin

import pytest

from dashboards.app import manual
from dashboards.app.manual_redirects import WHOLE_PAGE

RELEASED = tomllib.loads(Path(__file__).with_name("anchors.toml").read_text(encoding="utf-8"))


@pytest.fixture(scope="module")
def current() -> set[tuple[str, str]]:
    """Return every page and anchor of the manual."""
    return {
        (page, anchor)
        for page, path in manual.files().items()
        if path.suffix == ".md"
        for anchor in (WHOLE_PAGE, *re.findall(r'<\w+ id="([^"]+)"', manual.render(path)))
    }


@pytest.mark.system
def test_no_released_link_is_lost(current) -> None:
    released = {(page, each) for page in RELEASED for each in (WHOLE_PAGE, *RELEASED[page].split())}
    redirected = {(page, each) for page, targets in manual.redirects().items() for each in targets}
    assert sorted(released - current - redirected) == [], "add these to docs/redirects.toml"


@pytest.mark.system
def test_every_redirect_leads_from_a_removed_section_to_an_existing_one(current) -> None:
    for page, targets in manual.redirects().items():
        for anchor, target in targets.items():
            assert (page, anchor) not in current
            assert urldefrag(urljoin(page, target)) in current
