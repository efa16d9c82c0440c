"""The figure check finds each kind of fault, and none in a sound figure."""

from collections.abc import Iterator
from typing import Any

import plotly.graph_objects as go
import pytest
from playwright.sync_api import Browser, Page

from tests.support.figure_faults import draw_figure, drawing_page, figure_faults

LINE = {"type": "scatter", "x": [1, 2], "y": [0, 30]}
BAR = {"type": "bar", "x": ["a"], "y": [3]}
NOTE = {"text": "a long note", "x": 0.5, "y": 0.5, "xref": "paper", "yref": "paper"}
NOTE |= {"showarrow": False}
SLANTED = NOTE | {"textangle": 45}


@pytest.fixture(scope="module")
def page(browser: Browser) -> Iterator[Page]:
    with drawing_page(browser) as page:
        yield page


@pytest.mark.parametrize(
    ("traces", "layout", "count"),
    [
        ([LINE], {}, 0),
        ([LINE], {"yaxis_range": [0, 4]}, 1),
        ([LINE], {"yaxis_type": "log"}, 1),
        ([LINE | {"error_y": {"array": [0, 9]}}], {"yaxis_range": [0, 31]}, 1),
        ([BAR, BAR], {"yaxis_range": [0, 4]}, 0),
        ([BAR, BAR], {"yaxis_range": [0, 4], "barmode": "stack"}, 1),
        ([LINE], {"annotations": [NOTE, NOTE | {"xshift": 30}]}, 1),
        ([LINE], {"annotations": [SLANTED, SLANTED | {"xshift": 30}]}, 0),
        ([LINE], {"annotations": [NOTE | {"text": "wide " * 99, "y": 1.1}]}, 1),
    ],
)
def test_each_fault_is_found_once(
    page: Page, traces: list[Any], layout: dict[str, Any], count: int
) -> None:
    figure = go.Figure(traces).update_layout(layout)
    assert len(figure_faults(draw_figure(page, figure))) == count
