import pandas as pd

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.scatter import label_by_folder, scatter_plot, short_names
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import runs_of

X = Axis("clients", "Clients (count)", is_log=True)
Y = Axis("throughput_rps", "Throughput (requests/s)")


def points_of(**axes: tuple[int, ...]) -> pd.DataFrame:
    return aggregate_repeats(runs_of(**axes)).assign(folder="one")


def test_a_logarithmic_axis_reports_points_at_0() -> None:
    points = points_of(clients=(1, 10)).assign(lag_ms=[0.0, 1.0, 2.0, 3.0])
    assert scatter_plot(points, X, Axis("lag_ms", "Lag (ms)", is_log=True)).layout.meta["notes"]
    assert not scatter_plot(points, X, Axis("lag_ms", "Lag (ms)")).layout.meta["notes"]


def test_curves_in_several_panels_have_one_legend_entry() -> None:
    figure = scatter_plot(points_of(replicas=(3, 5, 7, 9), clients=(1, 10)), X, Y, facet="protocol")
    assert (figure.layout.meta["columns"], figure.layout.meta["rows"]) == ("protocol", "replicas")
    assert [line.name for line in figure.data if line.showlegend] == ["JPaxos", "S-Paxos"]


def test_a_measure_without_any_value_is_marked_as_missing() -> None:
    """For example, the CPU of simulated hosts without a CPU model."""
    points = points_of(clients=(1, 10)).assign(throughput_rps=float("nan"))
    figure = scatter_plot(points, X, Y)
    assert [each.text for each in figure.layout.annotations] == [f"not measured: {Y.title}"]


def test_a_mark_refers_to_the_row_of_its_point() -> None:
    points = points_of(clients=(1, 10))
    for line in scatter_plot(points, X, Y).data:
        assert points.loc[list(line.customdata), "clients"].tolist() == list(line.x)


def test_curves_of_several_folders_have_a_panel_for_each_folder() -> None:
    both = pd.concat(
        [points_of(clients=(1, 10)).assign(folder=each) for each in ("a/x", "b/y")],
        ignore_index=True,
    )
    panels = scatter_plot(label_by_folder(both), X, Y).layout.meta["panels"]
    assert [panel["title"] for panel in panels] == ["x", "y"]
    one = both[both["folder"] == "a/x"]
    assert label_by_folder(one) is one


def test_folders_are_shortened_to_the_last_part_if_it_is_unique() -> None:
    assert short_names(["a/x", "b/x", "c/y", "."]) == {
        "a/x": "a/x", "b/x": "b/x", "c/y": "y", ".": "."
    }  # fmt: skip


def test_names_are_escaped_in_hover_labels() -> None:
    points = points_of(clients=(1,)).head(1).assign(protocol="<b>bold</b>")
    for line in scatter_plot(points, X, Y).data:
        assert "&lt;b&gt;bold" in line.hovertext[0]
        assert "<b>bold" not in line.hovertext[0]
