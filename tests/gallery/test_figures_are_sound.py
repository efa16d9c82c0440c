"""In a browser, every value of a figure lies within its axes, and no label overlaps or is cut."""

import pytest
from playwright.sync_api import Browser

from paxoscope._results import Results
from tests.support.figure_faults import faults_of_sweep


def test_figures_are_sound_on_a_screen_and_on_paper(browser: Browser, results: Results) -> None:
    assert faults_of_sweep(browser, results) == []


@pytest.mark.long
@pytest.mark.parametrize("results", ["stacked-fault-labels"], indirect=True)
def test_the_gallery_has_printed_values_above_stacked_fault_labels(results: Results) -> None:
    assert results.figure("runs_with_faults").layout.meta["notes"]
