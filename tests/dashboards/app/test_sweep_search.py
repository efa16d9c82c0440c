"""The search of the sweep list finds what its rows show."""

from playwright.sync_api import expect

from tests.dashboards.app.browsing import Site


def test_a_row_is_found_by_its_date_its_run_count_and_a_protocols_setting(site: Site) -> None:
    page = site.open("/sweeps")
    row = page.locator("sweep-list tbody tr", has_text="S-Paxos").first
    address = row.locator(".title a").get_attribute("href")
    month, *_ = row.locator(".date").inner_text().split()
    for text in (month, row.locator(".status small").inner_text(), "spaxos", "S-Paxos"):
        page.get_by_role("searchbox").fill("no such sweep")
        expect(page.locator("sweep-list tbody tr")).to_have_count(0)
        page.get_by_role("searchbox").fill(text)
        expect(page.locator(f'sweep-list .title a[href="{address}"]')).to_be_visible()
