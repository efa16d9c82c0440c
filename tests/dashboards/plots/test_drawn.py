"""Figures that once broke in a browser are sound, on a screen and on paper."""

from collections.abc import Iterator

import pandas as pd
import pytest
from playwright.sync_api import Browser, Page

from dashboards.plots.scatter import LATENCY, custom
from experiments.results.estimates.points import aggregate_repeats
from tests.dashboards.result_set import runs_of
from tests.support.figure_faults import drawing_page, faults_on_screen_and_paper


@pytest.fixture(scope="module")
def page(browser: Browser) -> Iterator[Page]:
    with drawing_page(browser) as page:
        yield page


def test_panels_that_share_names_and_a_scale_show_their_markers(page: Page) -> None:
    runs = runs_of(replicas=(3, 5), clients=(16_000,), repeats=1)
    both = pd.concat([runs.assign(reads_from=path) for path in ("log", "any_replica")])
    figure = custom(aggregate_repeats(both.reset_index()), x="reads_from", y=LATENCY)
    assert faults_on_screen_and_paper(page, figure) == []
