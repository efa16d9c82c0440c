"""The numbers above printed bars."""

import plotly.graph_objects as go
import pytest

from dashboards.export.marker_texts import drop_crowded_numbers
from dashboards.export.print_style import SMALL_TEXT
from dashboards.export.text_size import width_of


@pytest.mark.parametrize(("gap", "shown"), [(None, "103"), (0.25, "")])
def test_numbers_are_dropped_if_the_gap_makes_bars_narrower_than_them(gap, shown: str) -> None:
    numbers = [go.Scatter(mode="text", text=["103"], offsetgroup=name) for name in "ab"]
    figure = go.Figure(numbers, {"bargap": gap})
    drop_crowded_numbers(figure.data, group_width=2 * width_of("103", SMALL_TEXT) / 0.78)
    assert [trace.text for trace in figure.data] == [(shown,), (shown,)]
