"""The figure of all protocols' runs with faults, in common panels."""

from dashboards.figures.style import theme
from dashboards.figures.time_series.faults import FAULT_LABEL
from dashboards.figures.time_series.side_by_side import faults_over_time
from tests.support.results.result_set import results_with_faults


def test_a_fault_has_the_colour_of_its_run() -> None:
    figure = faults_over_time(*results_with_faults("2 kill host leader"))
    faults = figure.select_traces({"name": FAULT_LABEL, "showlegend": False})
    assert {(each.legendgroup, each.line.color) for each in faults} == {
        ("JPaxos", theme.colour("jpaxos")),
        ("S-Paxos", theme.colour("spaxos")),
    }
