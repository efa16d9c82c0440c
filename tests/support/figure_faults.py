"""Finds what is broken in the Plotly figures that a browser has drawn.

A figure has a *fault* if a value or an error bar lies outside its axes, if two labels overlap, or
if its edge cuts a label.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import plotly.graph_objects as go
from playwright.sync_api import Browser, Page

from dashboards.export import images
from dashboards.report import plotly_script
from experiments.suite import load_suite
from paxoscope._results import Results

SCREEN_WIDTH = 1100
"""The width of a figure in a report, in pixels."""

_FIND = Path(__file__).with_suffix(".js").read_text(encoding="utf-8")

_DRAW = """async ([{data, layout}, width]) => {
    Plotly.purge("figure");
    const isForPaper = "width" in layout;
    await Plotly.newPlot("figure", data, {width, ...layout}, {staticPlot: isForPaper});
}"""


def figure_faults(page: Page) -> list[str]:
    """Return the faults of all visible figures on a page, which must have finished drawing them."""
    faults: list[str] = page.evaluate(_FIND)
    return faults


@contextmanager
def drawing_page(browser: Browser) -> Iterator[Page]:
    """Open an empty page for `draw_figure`, with the script of reports and the fonts of papers."""
    with browser.new_page() as page:
        page.set_content(f"{images.STYLE}<body style='margin: 0'><div id='figure'></div>")
        page.add_script_tag(content=plotly_script.text())
        yield page


def draw_figure(page: Page, figure: go.Figure, width: int = SCREEN_WIDTH) -> Page:
    """Replace the figure on a `drawing_page`, and return the page. A figure's own width wins."""
    page.evaluate(_DRAW, [json.loads(figure.to_json()), width])
    return page


def faults_of_sweep(browser: Browser, results: Results) -> list[str]:
    """Return the faults of all figures of a sweep, and of a custom figure along its last axis."""
    figures = {name: results.figure(name) for name in results.figures}
    assert figures
    *_, axis = load_suite(str(results.folder / "suite.toml")).axes
    figures["custom"] = results.figure("custom", x=axis, y="latency")
    with drawing_page(browser) as page:
        return [
            f"{name}, {fault}"
            for name, figure in figures.items()
            for fault in faults_on_screen_and_paper(page, figure)
        ]


def faults_on_screen_and_paper(page: Page, figure: go.Figure) -> list[str]:
    """Return the faults of a figure in a report and in a paper's column, on a `drawing_page`."""
    styles = {"screen": figure, "paper": images.for_paper(figure, images.COLUMN_CM)}
    return [
        f"{style}: {fault}"
        for style, styled in styles.items()
        for fault in figure_faults(draw_figure(page, styled))
    ]
