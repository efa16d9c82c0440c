"""The figures that are available for results, and the Python code that draws them."""

import shlex
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pytest
from plotly.io import to_json
from typer.testing import CliRunner

from dashboards.app import paper_dialog
from dashboards.app.pages.runs import controls, for_paper, selection_view
from dashboards.app.pages.runs.figure_menu import (
    CUSTOM,
    Selection,
    can_draw,
    code,
    draw,
    figure_type_of,
    recipe,
    select_figure,
)
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.export import captions, images
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.drawing.layout import place_settings
from experiments.cli.app import app
from experiments.errors import InputError
from tests.support.results.designs import offloaded_runs
from tests.support.results.folders import write_results
from tests.support.results.grids import grid_runs
from tests.support.results.result_set import (
    counters_of,
    results_in_regions,
    results_with_faults,
    runs_of,
)

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> ResultIndex:
    """Write results with closed loops, open loops and faults."""
    root = tmp_path_factory.mktemp("root")
    clients = runs_of(clients=(1, 10, 100), repeats=2)
    write_results(root / "clients", clients)
    write_results(root / "again", clients)
    write_results(root / "grid", grid_runs(request_bytes=(20, 200), window=(2, 5)))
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
    write_results(root / "offloading", offloaded_runs(), counters=counters_of(clients))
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


def test_the_swept_settings_decide_which_figures_are_available(results: ResultIndex) -> None:
    hosts = {CUSTOM, "usage_of_hosts", "latency_cdf"}
    curves = {"throughput_by_clients", "latency_by_throughput", "latency_by_clients"}
    assert drawable(results, "clients") == hosts | curves
    assert drawable(results, "replicas") == hosts | {"throughput_by_replicas"}
    assert drawable(results, "sizes") == hosts | {"throughput_by_request_size"}
    assert drawable(results, "workloads") == hosts | {"throughput_by_workload"}
    assert drawable(results, "tuned") == {"best_settings"} | hosts | curves
    assert drawable(results, "offered") == hosts | {"latency_at_equal_load"}
    assert drawable(results, "faults") == hosts | {"runs_with_faults"}
    assert drawable(results, "trials") == hosts | {"runs_with_faults", "waits_after_faults"}
    assert drawable(results, "regions") == hosts | {"latency_by_region", "latency_map"}
    assert drawable(results, "clients", "again") == {CUSTOM} | curves


def test_an_unavailable_figure_is_replaced_by_one_that_applies(results: ResultIndex) -> None:
    fitting = {
        "clients": "throughput_by_clients",
        "replicas": "throughput_by_replicas",
        "sizes": "throughput_by_request_size",
        "workloads": "throughput_by_workload",
        "offered": "latency_at_equal_load",
        "faults": "runs_with_faults",
        "regions": "latency_by_region",
        "links": "costs_of_broken_links",
    }
    for folder, figure in fitting.items():
        assert select_figure(RunsState(figure="gone"), results.points([folder])) == figure
    assert (
        select_figure(RunsState(figure="usage_of_hosts"), results.points(["clients"]))
        == "usage_of_hosts"
    )


def test_a_setting_without_panels_has_a_printed_value_and_a_selector(results: ResultIndex) -> None:
    state = RunsState(("grid",), "throughput_by_clients", where=("window=5",))
    shown = selection_view.parts(select_all(results, state))
    facts = facts_of(shown["figure"])
    assert {facts["rows"], facts["columns"]} == {"replicas", "request_bytes"}
    assert [(each["setting"], each["value"]) for each in facts["printed"]] == [("window", 5)]
    (selector,) = shown["selectors"]
    assert selector.value == "window=5"
    assert [option["value"] for option in selector.data] == ["window=2", "window=5"]


def test_table_filters_are_printed_and_need_no_run_ids(results: ResultIndex) -> None:
    points = results.points(["grid"])
    rows = points.index[(points["replicas"] == 5) & (points["clients"] > 1)]
    chosen = Selection.of(results, RunsState(("grid",)), rows)
    made = recipe(chosen, "throughput_by_clients")
    assert (made.options["where"], made.run_ids) == ({"clients": [10, 100], "replicas": [5]}, {})
    printed = facts_of(draw(chosen, made.name))["printed"]
    assert ("replicas", 5) in [(each["setting"], each["value"]) for each in printed]


def test_choices_that_do_not_fit_a_figure_are_left_out_with_a_notice(results: ResultIndex) -> None:
    state = RunsState(("trials",), "waits_after_faults", rows="folder", where=("gone=1",))
    drawn = selection_view.drawing(select_all(results, state))
    assert not isinstance(drawn, str)
    assert "folder" in drawn.notice
    assert recipe(drawn.chosen, drawn.name).options == {}


def test_the_swept_setting_is_the_default_x_axis(results: ResultIndex) -> None:
    swept = {
        "clients": "clients",
        "replicas": "replicas",
        "sizes": "request_bytes",
        "offered": "arrival_rate_rps",
    }
    assert {
        name: place_settings(results.points([name]), results.context([name])).x for name in swept
    } == swept


VIEWS = {
    "custom axes": RunsState(folders=("clients",), figure=CUSTOM, x_axis="clients"),
    "panels": RunsState(
        folders=("clients", "again"),
        figure=CUSTOM,
        x_axis="throughput_rps",
        y="latency",
        percentile="p50",
        columns="protocol",
    ),
    "every choice": RunsState(
        ("grid",),
        "latency_by_clients",
        x_axis="replicas",
        columns="window",
        rows="clients",
        percentile="p95",
        x_scale="log",
        y_scale="linear",
        where=("clients=1", "clients=100", "request_bytes=200"),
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


def assert_is_drawn_again(chosen: Selection, monkeypatch: pytest.MonkeyPatch) -> None:
    """Assert that the command and the Python code of a selection draw the figure of the page."""
    name = figure_type_of(chosen)
    again: list[go.Figure] = []
    monkeypatch.setattr(go.Figure, "show", lambda _: None)  # It would open a browser.
    monkeypatch.setattr(images, "save", lambda figures, _: again.extend(figures.values()))
    outcome = CliRunner().invoke(app, shlex.split(recipe(chosen, name).command())[1:])
    assert outcome.exit_code == 0, outcome.output
    names: dict[str, Any] = {}
    exec(program := code(chosen, name), names)  # noqa: S102 # Users paste this code.
    assert "dashboards" not in program
    # The row names in `customdata` differ, because both load the results themselves.
    of_page, of_command, of_code = (
        each.update_traces(customdata=None)
        for each in (draw(chosen, name), *again, names["figure"])
    )
    for each in (of_page, of_code):  # The command leaves the notes to its caption.
        captions.take_notes(each)
    assert to_json(of_command) == to_json(of_page)
    assert to_json(of_code) == to_json(of_page)


@pytest.mark.parametrize("state", VIEWS.values(), ids=VIEWS)
@pytest.mark.sampled(every=20, first=14)
def test_the_command_and_the_python_code_draw_the_figure_of_the_page(
    results: ResultIndex, state: RunsState, monkeypatch: pytest.MonkeyPatch
) -> None:
    chosen = select_all(results, state)
    assert figure_type_of(chosen) == state.figure
    assert_is_drawn_again(chosen, monkeypatch)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("folders", [("clients",), ("clients", "again")])
def test_ticked_rows_that_no_filter_describes_are_drawn_again(
    results: ResultIndex, folders: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Both folders have the same run ids."""
    ticked = results.points(folders).index[[0, 1, -1]]
    chosen = Selection.of(results, RunsState(folders, "throughput_by_clients"), ticked)
    assert len(recipe(chosen, "throughput_by_clients").runs) == 2 * len(ticked)
    assert_is_drawn_again(chosen, monkeypatch)


@pytest.mark.sampled(every=7)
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


def test_choices_that_a_figure_ignores_are_disabled_and_not_passed(results: ResultIndex) -> None:
    state = RunsState(("faults",), "latency_cdf", percentile="p50", x_scale="linear")
    assert not recipe(select_all(results, state), state.figure).options
    adapted = controls.adapted(results, state, state.figure)
    assert adapted["x_scale"]["disabled"]
    assert not adapted["rows"]["disabled"]


def test_an_export_is_refused_if_it_is_huge_or_another_one_runs(
    results: ResultIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    chosen = select_all(results, RunsState(("clients",), "throughput_by_clients"))
    monkeypatch.setattr(images, "save", lambda *_: pytest.fail("it starts a browser"))
    monkeypatch.setattr(paper_dialog, "_WAIT_MAX_S", 0)
    monkeypatch.setattr(paper_dialog, "_PIXELS_MAX", 1_000_000)
    with pytest.raises(InputError, match="pixels"):
        paper_dialog.image(for_paper.paper_figure(chosen), "50cm", ".png")
    with paper_dialog._rendering, pytest.raises(InputError, match="another"):
        paper_dialog.image(for_paper.paper_figure(chosen), "8cm", ".pdf")
