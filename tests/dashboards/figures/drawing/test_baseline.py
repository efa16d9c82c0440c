"""A baseline sweep is drawn paler, in the panels that the current sweep has by itself."""

from collections.abc import Callable
from functools import partial
from typing import Any

import plotly.graph_objects as go
import pytest

from dashboards.figures import headline
from dashboards.figures.drawing.view import View
from dashboards.figures.latency import latency_by_throughput
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.results.result_set import legend_of, with_data
from tests.support.results.sweep_pairs import halved, pair_of, sweep

throughput = partial(headline.throughput, None)


def drawn(draw: Callable[..., go.Figure], shown: Sweep, *view: View) -> go.Figure:
    return draw(shown.points, *view, context=shown.context)


def pale_and_solid(figure: go.Figure) -> tuple[list[Any], list[Any]]:
    traces = [trace for trace in with_data(figure) if trace.hovertext]
    return [each for each in traces if each.opacity], [each for each in traces if not each.opacity]


@pytest.mark.system
@pytest.mark.parametrize(
    ("draw", "axes", "change"),
    [
        (throughput, {"clients": [1, 10, 100], "replicas": [3, 5]}, {"network_delay_ms": 5.0}),
        (throughput, {"replicas": [3, 5]}, {"clients": 7}),
        (headline.latency, {"clients": [1, 10]}, {"backend": "ray"}),
        (latency_by_throughput, {"clients": [1, 10], "replicas": [3, 5]}, {}),
    ],
)
def test_each_line_has_a_paler_twin_in_its_panel(
    draw: Callable[..., go.Figure], axes: dict[str, Any], change: dict[str, Any]
) -> None:
    old = sweep(**axes)
    new = halved(old, **change)
    overlaid = drawn(draw, pair_of(old, new).sweep)

    def looks(traces: list[Any]) -> list[Any]:
        return [(each.xaxis, each.x, each.y, each.line.dash, each.marker.symbol) for each in traces]

    for traces, runs in zip(pale_and_solid(overlaid), (old, new), strict=True):
        _, alone = pale_and_solid(drawn(draw, Sweep(runs, NO_SUITE)))
        assert looks(traces) == looks(alone)


@pytest.mark.system
def test_bars_stand_beside_their_baseline_and_a_note_names_the_change() -> None:
    old = sweep(network_delay_ms=[0.1])
    figure = drawn(throughput, pair_of(old, halved(old, network_delay_ms=5.0)).sweep)
    pale, solid = pale_and_solid(figure)
    assert [bar.y for bar in pale + solid] == [(300,), (600,), (150,), (300,)]
    assert len({bar.offsetgroup for bar in pale + solid}) == 2
    assert all(bar.marker.line.width for bar in pale), "or they would look like lower bounds"
    assert ["baseline" in name for name in legend_of(figure)] == [True, False, True, False]
    (note,) = figure.layout.meta["notes"]
    assert note.index("baseline") < note.index("0.1 ms") < note.index("5 ms")


@pytest.mark.system
def test_a_reader_can_give_each_sweep_its_own_panel() -> None:
    old = sweep(clients=[1, 10])
    figure = drawn(throughput, pair_of(old, halved(old)).sweep, View(columns="folder"))
    assert (figure.layout.meta["shape"], pale_and_solid(figure)[0]) == ([1, 2], [])
