"""Results name a leader only if a single host led."""

from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from dashboards.figures.host_load import host_load, host_usage
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.time_series.events import events_in_window
from dashboards.figures.time_series.progress import fault_events
from dashboards.figures.time_series.run import run_over_time
from experiments.metrics.host_usage import has_single_leader, usage_by_host
from experiments.storage import store
from experiments.storage.progress_file import CurrentRun
from experiments.suite.run_config import RunConfig
from experiments.text import bottleneck_explanation
from experiments.text.methods.about_hosts import faults

pytestmark = pytest.mark.system


SUITE = """
[base]
backend = "simulation"
profile = "ethernet-100mbit"
request_bytes = 50000
clients = 6
warmup_s = 0.2
duration_s = 0.3
cooldown_s = 0.0

[cases]
none = { protocol = "mencius", faults = "0.1 pause host leader; +0.1 resume it" }
uneven = { protocol = "mencius", clients = 1, client_actors = 1 }
several = { protocol = "raft", groups = 2, faults = "0.1 pause host leader; +0.1 resume it" }
one = { protocol = "raft", faults = "0.1 pause host leader; +0.1 resume it" }
"""
CASES = pytest.mark.parametrize("case", ["none", "several", "one"])


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    suite = tmp_path_factory.mktemp("leaders") / "leaders.toml"
    suite.write_text(SUITE)
    results = paxoscope.run(suite, out=suite.parent / "results", parallel=1)
    assert results
    return results.folder


def runs_of(folder: Path, case: str) -> pd.DataFrame:
    runs = store.read_runs(folder)
    return runs[runs["case"] == case]


@pytest.mark.sampled(every=3)
@CASES
def test_figures_and_their_texts_mark_only_a_single_leader(folder: Path, case: str) -> None:
    runs = runs_of(folder, case)
    run, ids = runs.iloc[0], list(runs["run_id"])
    tables = (store.timeline, store.latency, store.counters, store.events)
    timeline, latency, counters, events = (read(folder, ids) for read in tables)
    usage = usage_of_hosts(runs, counters)
    texts = {
        "usage": " ".join(usage.layout.yaxis.categoryarray),
        "headline": " ".join(host_usage(host_load(runs, counters)).layout.yaxis.categoryarray),
        "over time": str(run_over_time(run, timeline, latency, counters, events).data),
        "events": str(events_in_window(run.to_dict(), events)),
        "bottleneck": str(bottleneck_explanation.explain(run.to_dict(), counters)),
    }
    naming = {name for name, text in texts.items() if "leader" in text or "other hosts" in text}
    assert naming == ({*texts} if case == "one" else set())
    assert has_single_leader(run.to_dict()) == (case == "one")


@CASES
def test_a_paper_says_which_host_stood_in_for_the_leader(folder: Path, case: str) -> None:
    text = " ".join(faults(runs_of(folder, case)))
    assert ("host 0" in text, "group" in text) == (case == "none", case == "several")


def test_the_busiest_host_is_neither_leader_nor_follower(folder: Path) -> None:
    assert runs_of(folder, "uneven")["busiest_resource"].item() == "uplink of the busiest host"


@pytest.mark.parametrize(
    ("settings", "is_led"),
    [({"protocol": "spaxos"}, True), ({"protocol": "mencius"}, False), ({"groups": 2}, False)],
)
def test_a_run_in_progress_marks_only_a_single_leader(settings: dict, is_led: bool) -> None:
    events = ((1.0, "kill", "host-0", ""),)
    run = CurrentRun(run_id="a", name="a", config=RunConfig(**settings), events=events)
    assert ("leader" in str(fault_events(run))) == is_led


def test_an_unaware_deposed_leader_is_not_a_second_leader(folder: Path) -> None:
    counters = store.counters(folder, list(runs_of(folder, "one")["run_id"]))
    counters.loc[(counters["host"] == 1) & (counters["time_s"] > 0.35), "leads"] = 1.0
    assert usage_by_host(counters, 0.2, 0.3)["leads"].tolist() == [True, False, False]
