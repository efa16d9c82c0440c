"""A grid of panels stays readable at the width of a column, and names the settings of each."""

import plotly.graph_objects as go
import pytest

from dashboards.export import images
from dashboards.figures.drawing.builders import CAPACITY_LABEL
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.drawing.view import View
from dashboards.figures.throughput import throughput_by_clients
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.text.markup import plain_text
from tests.support.results.grids import SIZES, grid_runs, grids
from tests.support.results.result_set import runs_of


def texts_of(figure: go.Figure) -> list[str]:
    return [" ".join(plain_text(note.text).split()) for note in figure.layout.annotations]


@pytest.mark.system
def test_nine_panels_keep_their_places_and_say_everything_once() -> None:
    figure = throughput_by_clients(aggregate_repeats(grid_runs(request_bytes=SIZES, window=(2, 5))))
    printed = images.for_paper(figure, 8.4)
    assert len({axis.domain for axis in printed.select_xaxes()}) == 3
    assert len({axis.domain for axis in printed.select_yaxes()}) == 3
    labels = {part for each in facts_of(figure)["panels"] for part in each["title"].split(", ")}
    first = facts_of(figure)["panels"][0]
    notes = " ".join(facts_of(figure)["notes"])
    assert "window 2" in notes
    assert sorted(texts_of(printed)) == sorted([*labels, first["x_title"], first["y_title"], notes])


@pytest.mark.long
@pytest.mark.parametrize("width_cm", [8.4, pytest.param(5, marks=pytest.mark.long)])
def test_each_panel_has_labels_on_its_scales_or_beside_a_neighbour(width_cm: float) -> None:
    for figure in grids():
        printed = images.for_paper(figure, width_cm)
        for axes in (printed.select_xaxes(), printed.select_yaxes()):
            labelled, hidden = set(), set()
            for axis in axes:
                scale = axis.matches or axis.plotly_name.replace("axis", "")
                (labelled if axis.showticklabels else hidden).add((scale, axis.domain))
                assert sum(map(bool, axis.ticktext)) >= 2
            assert hidden <= labelled


def test_a_computed_capacity_does_not_get_the_symbol_of_a_measurement() -> None:
    points = aggregate_repeats(runs_of(clients=(10,)).assign(capacity_rps=2e4))
    printed = images.for_paper(throughput_by_clients(points), 8.4)
    limits = {trace.marker.symbol for trace in printed.select_traces({"meta": CAPACITY_LABEL})}
    assert limits == {"line-ew-open"}


@pytest.mark.long
def test_too_many_panels_for_a_page_are_reported() -> None:
    points = aggregate_repeats(grid_runs(request_bytes=range(1000, 1012)))
    figure = throughput_by_clients(points, View(columns="request_bytes", rows="replicas"))
    assert images.size_problem(images.for_paper(figure, 5))
    assert not images.size_problem(images.for_paper(figure, 17))
