"""The page of a run: its bottleneck, numbers, figures and links."""

import re
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

import paxoscope
from dashboards.app.pages import results
from dashboards.app.pages.run import layout, run_link
from dashboards.app.pages.runs import page as runs_page
from dashboards.app.pages.runs.table import table_rows
from dashboards.app.result_index import ResultIndex
from experiments.runner.events import Incident
from experiments.storage import store
from experiments.suite import Suite
from experiments.suite.run_config import DECLARED, RunConfig
from tests.support.page_content import drawn_by_code, graphs, links, texts, traces
from tests.support.results.folders import write_results
from tests.support.results.result_set import failed, results_with_faults, runs_of
from tests.support.scripted_ray import ScriptedRay


def page(root: Path, folder: str, run_id: str) -> Any:
    return layout(ResultIndex(root), run_link(folder, run_id).partition("?")[2])


def page_of(folder: Path, runs: pd.DataFrame, row: int = 0, **tables: pd.DataFrame) -> Any:
    """Write results and return the page of the run in `row`."""
    write_results(folder / "one", runs, **tables)
    return page(folder, "one", runs["run_id"].iloc[row])


def some_run(folder: Path, protocol: str = "jpaxos", clients: int = 100) -> str:
    runs = store.read_runs(folder)
    chosen = (runs["protocol"] == protocol) & (runs["clients"] == clients)
    return str(runs.loc[chosen, "run_id"].iloc[0])


def test_without_a_run_the_page_links_to_all_runs(tmp_path: Path) -> None:
    assert links(layout(ResultIndex(tmp_path), "")) == {"Runs": ["/runs"]}


def test_an_unknown_run_is_reported(root: Path) -> None:
    assert "before: no run x" in texts(page(root, "before", "x"))
    assert "no result folder of that name" in texts(page(root, "../secret", "x"))


@pytest.mark.long
def test_a_run_of_an_unknown_backend_shows_its_name(tmp_path: Path) -> None:
    assert "repeat 1, on 3 machines; of-tomorrow, of one" in texts(
        page_of(tmp_path, runs_of(clients=(16,)).assign(backend="of-tomorrow"))
    )


# --- Contents -----------------------------------------------------------------------------------


@pytest.mark.system
def test_a_run_has_its_figures_and_the_code_that_draws_them(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The bottleneck comes before the numbers. CPU without a model is not shown as 0."""
    shown = page(root, "before", some_run(root / "before", "spaxos"))
    drawn = graphs(shown)
    assert list(drawn) == ["over-time", "breakdown", "hosts", "service", "distribution"]
    assert traces(drawn_by_code(shown, monkeypatch)) == traces(drawn)
    text = texts(shown)
    assert "below its peak" in text
    assert re.search(r"This run reached \d+% of that", text)
    assert text.index("its peak") < text.index("99.9th percentile latency")
    assert "CPU of all hosts | not modelled" in text


@pytest.mark.long
def test_a_repeated_run_says_why(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ScriptedRay(monkeypatch, "lost node")
    results = paxoscope.run(clients=4, repeats=1, out=tmp_path / "one")
    assert Incident.LOST_NODE in texts(page(tmp_path, "one", *results.runs["run_id"]))


def test_asked_settings_come_first_with_their_meaning_and_chosen_ones_next(tmp_path: Path) -> None:
    runs = runs_of(clients=(16,)).assign(window=7, dissemination_window=9)
    runs = runs.assign(planned="dissemination_window")
    write_results(tmp_path / "one", runs, Suite(name="synthetic", base={"window": 7}))
    text = texts(page(tmp_path, "one", runs["run_id"].iloc[0]))
    assert re.search(r"window \| 7 \| 2 \| [^|]*instances", text)
    order = "window | 7", "chosen by", "dissemination_window | 9", "default settings", "accept_to"
    assert sorted(order, key=text.index) == list(order)


@pytest.mark.system
def test_numbers_and_figures_look_as_on_the_page_results(tmp_path: Path) -> None:
    shown = page_of(tmp_path, runs_of(clients=(16,), repeats=1).assign(throughput_rps=61_437.0))
    index = ResultIndex(tmp_path)
    of_results, of_runs = results.layout(index, ""), runs_page.layout(index, "")
    assert all("| 61,400 |" in texts(each) for each in (shown, of_results))
    assert table_rows(index, ["one"])[0]["throughput_rps_text"] == "61,400"
    figures = [figure for each in (shown, of_results, of_runs) for figure in graphs(each).values()]
    looks = {
        (f.layout.font.size, f.layout.title.font.size, f.layout.yaxis.showline) for f in figures
    }
    assert len(looks) == 1


def test_every_setting_has_a_description() -> None:
    assert DECLARED.keys() == set(RunConfig.__struct_fields__)
    assert all(each.description for each in DECLARED.values())


@pytest.mark.system
def test_a_failed_run_shows_the_reason_and_the_available_data(tmp_path: Path) -> None:
    shown = page_of(tmp_path, failed(runs_of(clients=(1,)), 0, outcome="no quorum", safety=""))
    text = texts(shown)
    assert "This run does not count | no quorum | Nothing was measured" in text
    assert "not checked" in text
    assert "Synthetic CPU" in text
    assert graphs(shown) == {}


@pytest.mark.long
def test_an_unsafe_run_shows_the_violation_and_its_figures(tmp_path: Path) -> None:
    found = results_with_faults("")
    runs = failed(found.runs, 0, safety="executed twice")
    shown = page_of(tmp_path, runs, timeline=found.timeline, latency=found.latency)
    assert "guarantee: executed twice" in texts(shown)
    assert list(graphs(shown)) == ["over-time", "hosts", "distribution"]


@pytest.mark.system
def test_warnings_are_shown_beside_the_affected_numbers(tmp_path: Path) -> None:
    """A warning about the whole run marks no number."""
    alone = runs_of(clients=(16_000,), repeats=1).assign(duration_s=5.0, completed=5_000.0)
    text = texts(page_of(tmp_path, alone))
    tiles = dict(re.findall(r"\| ([\w. ]+) \| [^|]* \| Warnings: ([^|]*) \|", text))
    assert "Throughput" not in tiles, "the missing repeats concern all numbers"
    assert " 5 " in tiles["99.9th percentile latency"]
    assert "99th percentile latency" not in tiles
    assert "Safety" not in tiles


@pytest.mark.system
def test_a_broken_table_is_reported_and_the_rest_is_shown(tmp_path: Path) -> None:
    runs = runs_of(clients=(1,))
    write_results(tmp_path / "one", runs)
    run_id = runs["run_id"].iloc[0]
    (tmp_path / "one" / "latency" / f"{run_id}.parquet").write_bytes(b"half a fi")
    text = texts(page(tmp_path, "one", run_id))
    assert "The time series cannot be read" in text
    assert "Median latency" in text


@pytest.mark.long
def test_faults_are_listed_with_their_duration(tmp_path: Path) -> None:
    found = results_with_faults("2 cut host leader; +3 heal", protocols=("jpaxos",))
    tables = {name: getattr(found, name) for name in ("timeline", "latency", "events")}
    text = texts(page_of(tmp_path, found.runs, **tables))
    assert "2.00 | host 0 (leader) cut off | 3.00" in text
    assert "Downtime" in text
    assert "Recovery" in text


@pytest.mark.long
def test_markup_from_a_file_is_shown_as_text(tmp_path: Path) -> None:
    text = texts(page_of(tmp_path, runs_of(clients=(1,)).assign(case="<b>x</b>")))
    assert "<b>x</b>, repeat 1, on 3 machines" in text


# --- Links --------------------------------------------------------------------------------------


@pytest.mark.system
def test_the_page_links_to_other_repeats_and_the_other_protocol(tmp_path: Path) -> None:
    runs = runs_of(clients=(1, 10), repeats=3)
    middle = runs.index[(runs["protocol"] == "jpaxos") & (runs["clients"] == 10)][1]
    found = links(page_of(tmp_path, runs, row=middle))
    assert found["Previous repeat"] == [run_link("one", "jpaxos-3-10-0")]
    assert found["Next repeat"] == [run_link("one", "jpaxos-3-10-2")]
    assert found["Same point with S-Paxos"] == [run_link("one", "spaxos-3-10-1")]


@pytest.mark.long
def test_a_single_repeat_has_no_links_to_others(tmp_path: Path) -> None:
    found = links(page_of(tmp_path, runs_of(("jpaxos",), clients=(1,), repeats=1)))
    assert {"Previous repeat", "Next repeat"}.isdisjoint(found)
    assert not any(name.startswith("Same point") for name in found)
