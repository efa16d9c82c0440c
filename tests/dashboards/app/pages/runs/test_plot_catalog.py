"""The plots that are available for results, and the Python code that draws them."""

from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.app.pages.runs.plot_catalog import (
    CUSTOM,
    Selection,
    can_draw,
    code,
    draw,
    limit_lines,
    select_plot,
)
from dashboards.app.pages.runs.url_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.plots.catalogue import CATALOGUE
from dashboards.plots.scatter import usual_x
from tests.dashboards.plots.test_relief import relieved_runs
from tests.dashboards.report.test_suite_report import write_results
from tests.dashboards.result_set import (
    counters_of,
    results_in_regions,
    results_with_faults,
    runs_of,
)

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> ResultIndex:
    """Write results with closed loops, open loops and faults."""
    root = tmp_path_factory.mktemp("root")
    clients = runs_of(clients=(1, 10, 100), repeats=2)
    write_results(root / "clients", clients)
    write_results(root / "again", clients)
    write_results(root / "replicas", runs_of(replicas=(3, 5), clients=(10,), repeats=1))
    write_results(root / "sizes", sweeping("request_bytes", 20, 200))
    write_results(root / "workloads", sweeping("workload", "ycsb-a", "ycsb-b"))
    tuned = sweeping("window", *range(1, 15))
    write_results(root / "tuned", tuned.assign(clients=10 * tuned["window"]))
    write_results(root / "offered", sweeping("arrival_rate_rps", 100.0, 1_000.0))
    runs, *over_time = results_with_faults("", "2 kill host leader")
    names = ("timeline", "latency", "events")
    write_results(root / "faults", runs, **dict(zip(names, over_time, strict=True)))
    trials = runs_of(("jpaxos",), clients=(10,), repeats=20).assign(faults="1 kill host leader")
    write_results(root / "trials", trials)
    runs, tables = results_in_regions()
    write_results(root / "regions", runs, **tables)
    write_results(root / "offloading", relieved_runs(), counters=counters_of(clients))
    runs, *over_time = results_with_faults(
        "2 cut host leader; +3 heal", "3 cut host leader; +3 heal"
    )
    write_results(
        root / "links", runs.assign(case=runs["faults"]), **dict(zip(names, over_time, strict=True))
    )
    calls = clients.assign(transport="ray", run_id=clients["run_id"] + "-ray")
    write_results(root / "transports", pd.concat([clients, calls], ignore_index=True))
    return ResultIndex(root)


def sweeping(key: str, *values: float | str) -> pd.DataFrame:
    parts = [runs_of(clients=(10,), repeats=1).assign(**{key: value}) for value in values]
    runs = pd.concat(parts, ignore_index=True)
    return runs.assign(run_id=[f"run-{number}" for number in range(len(runs))])


def select_all(results: ResultIndex, state: RunsState) -> Selection:
    """Select all points in the folders of `state`."""
    return Selection.of(results, state, results.points(state.folders).index)


def drawable(results: ResultIndex, *folders: str) -> set[str]:
    points = select_all(results, RunsState(folders=folders)).points
    return {name for name in CATALOGUE if can_draw(name, points)}


def test_the_swept_settings_decide_which_plots_are_available(results: ResultIndex) -> None:
    hosts = {CUSTOM, "usage_of_hosts", "latency_cdf"}
    curves = {"throughput_by_clients", "latency_by_throughput", "latency_by_clients"}
    assert drawable(results, "clients") == hosts | curves
    assert drawable(results, "replicas") == hosts | {"throughput_by_replicas"}
    assert drawable(results, "sizes") == hosts | {"throughput_by_request_size"}
    assert drawable(results, "workloads") == hosts | {"throughput_by_workload"}
    assert drawable(results, "tuned") == {CUSTOM, "best_settings"} | curves
    assert drawable(results, "offered") == hosts | {"latency_at_equal_load"}
    assert drawable(results, "faults") == hosts | {"runs_with_faults"}
    assert drawable(results, "trials") == hosts | {"runs_with_faults", "waits_after_faults"}
    assert drawable(results, "regions") == hosts | {"latency_by_region", "latency_map"}
    assert drawable(results, "clients", "again") == {CUSTOM} | curves


def test_an_unavailable_plot_is_replaced_by_a_suitable_one(results: ResultIndex) -> None:
    fitting = {
        "clients": "throughput_by_clients",
        "replicas": "throughput_by_replicas",
        "sizes": "throughput_by_request_size",
        "workloads": "throughput_by_workload",
        "offered": "latency_at_equal_load",
        "faults": "runs_with_faults",
        "regions": "latency_by_region",
        "offloading": "relief",
        "links": "costs_of_broken_links",
    }
    for folder, figure in fitting.items():
        assert select_plot(RunsState(figure="gone"), results.points([folder])) == figure
    assert (
        select_plot(RunsState(figure="usage_of_hosts"), results.points(["clients"]))
        == "usage_of_hosts"
    )


def test_an_old_link_shows_the_same_figure(results: ResultIndex) -> None:
    points = results.points(["clients"])
    for old, name in (("percentiles", "latency_by_clients"), ("hosts", "usage_of_hosts")):
        assert select_plot(RunsState.from_query(f"?figure={old}"), points) == name


def test_only_figures_with_room_show_all_lines(results: ResultIndex) -> None:
    for figure, drawn in (("best_settings", 14), ("landscape", 14), (CUSTOM, 3)):
        chosen, _ = limit_lines(select_all(results, RunsState(folders=("tuned",))), figure)
        assert chosen.points["window"].nunique() == drawn


def test_a_figure_keeps_all_values_of_its_own_axis(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(replicas=(3, 5, 7, 9, 11), clients=(1, 10, 100, 1000)))
    chosen = select_all(ResultIndex(tmp_path), RunsState(folders=("one",)))
    for figure, along, others in (
        ("throughput_by_clients", "clients", 3),
        ("throughput_by_replicas", "replicas", 3),
    ):
        points = limit_lines(chosen, figure)[0].points
        assert points[along].nunique() == chosen.points[along].nunique()
        assert len(points) == 2 * others * points[along].nunique()


def test_the_swept_setting_is_the_default_x_axis(results: ResultIndex) -> None:
    swept = {
        "clients": "clients",
        "replicas": "replicas",
        "sizes": "request_bytes",
        "offered": "arrival_rate_rps",
    }
    assert {name: usual_x(results.points([name])) for name in swept} == swept


VIEWS = {
    "custom axes": RunsState(folders=("clients",), figure=CUSTOM, x="clients"),
    "panels": RunsState(
        folders=("clients", "again"),
        figure=CUSTOM,
        x="throughput_rps",
        y="latency",
        percentile="p50",
        facet="protocol",
    ),
    "two folders": RunsState(folders=("clients", "again"), figure="throughput_by_clients"),
    **{
        figure: RunsState(folders=(folder,), figure=figure)
        for figure, folder in {
            "latency_by_clients": "clients",
            "latency_by_throughput": "clients",
            "throughput_by_replicas": "replicas",
            "throughput_by_request_size": "sizes",
            "throughput_by_workload": "workloads",
            "best_settings": "tuned",
            "latency_at_equal_load": "offered",
            "usage_of_hosts": "clients",
            "runs_with_faults": "faults",
            "latency_cdf": "faults",
            "waits_after_faults": "trials",
            "latency_by_region": "regions",
            "latency_map": "regions",
            "relief": "offloading",
            "costs_of_broken_links": "links",
            "transport_costs": "transports",
        }.items()
    },
}


@pytest.mark.parametrize("state", VIEWS.values(), ids=VIEWS)
@pytest.mark.sampled(every=3, first=1)
def test_the_python_code_draws_the_same_figure(
    results: ResultIndex, state: RunsState, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(go.Figure, "show", lambda _: None)  # It would open a browser.
    chosen = select_all(results, state)
    assert select_plot(state, chosen.points) == state.figure
    names: dict[str, Any] = {}
    exec(program := code(chosen, state.figure), names)  # noqa: S102 # Users paste this code.
    assert "dashboards" not in program
    # The row names in `customdata` differ, because the code loads the results itself.
    pasted, drawn = (
        each.for_each_trace(lambda trace: trace.update(customdata=None))
        for each in (names["figure"], draw(chosen, state.figure))
    )
    assert pasted.to_json() == drawn.to_json()


@pytest.mark.parametrize("state", VIEWS.values(), ids=VIEWS)
def test_every_mark_with_a_hover_label_refers_to_a_point_or_run(
    results: ResultIndex, state: RunsState
) -> None:
    chosen = select_all(results, state)
    runs = results.runs(state.folders)
    known = {*chosen.points.index, *(runs["folder"] + "/" + runs["run_id"])}
    labelled = [
        trace
        for trace in draw(chosen, state.figure).data
        if trace.hoverinfo != "skip" and trace.x is not None and trace.x[0] is not None
    ]
    assert labelled
    for trace in labelled:
        names = np.ravel(np.array(trace.customdata, object))  # A heat map has rows of them.
        assert {name for name in names if isinstance(name, str)} <= known
        assert known & {*names}


def test_the_python_code_selects_only_the_chosen_points(
    results: ResultIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(go.Figure, "show", lambda _: None)
    points = results.points(["clients"])
    state = RunsState(folders=("clients",), figure="throughput_by_clients")
    chosen = Selection.of(results, state, points.index[points["clients"] > 1])
    names: dict[str, Any] = {}
    exec(code(chosen, "throughput_by_clients"), names)  # noqa: S102 # As above.
    assert set(names["results"].points["clients"]) == {10, 100}
