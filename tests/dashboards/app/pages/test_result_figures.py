"""The selected cell of the maps decides what the cards below the table show."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from dashboards.app.pages import results
from dashboards.app.result_index import ResultIndex
from tests.dashboards.app.browsing import open_site
from tests.support.page_content import graphs
from tests.support.results.folders import write_results
from tests.support.results.two_settings import automatic
from tests.support.views import cards_at


@pytest.fixture(scope="module")
def mapped(tmp_path_factory: pytest.TempPathFactory) -> Path:
    root = tmp_path_factory.mktemp("mapped")
    write_results(root / "grid", automatic())
    return root


@pytest.mark.system
@pytest.mark.parametrize(
    ("query", "hosts", "size"),
    [("cell=nonsense", 5, 1000), ("cell=5_100", 5, 100), ("where.replicas=3", 3, 1000)],
)
def test_a_link_selects_its_cell_or_else_the_highest_gain(
    mapped: Path, query: str, hosts: int, size: int
) -> None:
    index, query = ResultIndex(mapped), f"folder=grid&{query}"
    card = graphs(cards_at(index, query))["usage-of-hosts"]
    shown = index.runs(["grid"]).set_index("run_id").loc[card.layout.meta["run_ids"]]
    assert shown[["replicas", "request_bytes"]].to_numpy().tolist() == 2 * [[hosts, size]]
    (frame,) = graphs(results.layout(index, query))["price-map"].layout.shapes
    assert (frame.x0 > 0, frame.y0 > 0) == (hosts == 5, size == 1000)


def test_a_click_on_a_cell_selects_it(browser: Browser, mapped: Path) -> None:
    with open_site(browser, mapped) as site:
        page = site.open("/", folder="grid")
        cards = page.locator("#further-figures")
        expect(cards).to_contain_text("5 hosts")
        for index, hosts in ((0, 3), (1, 5)):
            label = page.locator(".ratio-map").nth(index).locator(".heatmap-label").nth(index)
            label.hover(force=True)
            expect(page.locator(".hovertext")).to_contain_text(f"{hosts} hosts")
            label.click(force=True)
            expect(cards).to_contain_text(f"{hosts} hosts")
            expect(cards).to_contain_text("100 B")
            assert page.url.endswith(f"cell={hosts}_100")
