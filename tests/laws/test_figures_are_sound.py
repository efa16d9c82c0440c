"""In a browser, every value of a figure lies within its axes, and no label overlaps or is cut."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tests.dashboards.conftest import browser as browser  # noqa: PLC0414 # A fixture.
from tests.laws.drawn import Draw
from tests.laws.drawn_sweeps import AXES, drawn_results
from tests.support.figure_faults import drawing_page, faults_on_screen_and_paper


def test_figures_are_sound_on_a_screen_and_on_paper(
    draw: Draw, browser: Browser, tmp_path: Path
) -> None:
    results = drawn_results(draw, tmp_path / "laws")
    figures = {name: results.figure(name) for name in results.figures}
    assert figures
    varied = [key for key in AXES if results.runs[key].nunique() > 1]
    figures["custom"] = results.figure("custom", x=draw.choice(varied), y="latency")
    with drawing_page(browser) as page:
        faults = [
            f"{name}, {fault}"
            for name, figure in figures.items()
            for fault in faults_on_screen_and_paper(page, figure)
        ]
    assert faults == []


@pytest.mark.long
def test_printed_values_stay_above_stacked_fault_labels(browser: Browser, tmp_path: Path) -> None:
    figure = drawn_results(Draw(810008), tmp_path / "laws").figure("runs_with_faults")
    assert figure.layout.meta["notes"]
    with drawing_page(browser) as page:
        assert faults_on_screen_and_paper(page, figure) == []
