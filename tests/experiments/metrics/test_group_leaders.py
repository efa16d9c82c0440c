"""Runs with groups report who leads, and do not mistake a leadership transfer for a failover."""

from functools import cache
from typing import Any

import pandas as pd
import pytest

from dashboards.figures.time_series.run import run_over_time
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.runner.simulated.simulated_backend import simulate
from experiments.text.methods.paragraph import methods_paragraph
from experiments.text.methods.references import PLAIN
from tests.properties.drawn import row
from tests.support.facts import numbers
from tests.support.simulated import measure, point

pytestmark = pytest.mark.system


RESTART: dict[str, Any] = {
    "protocol": "raft",
    "groups": 3,
    "egress_mbit_s": 10,
    "network_delay_ms": 2,
    "request_bytes": 4000,
    "crash_model": "full",
    "clients": 18,
    "suspect_timeout_ms": 400,
    "client_timeout_ms": 400,
    "warmup_s": 0.5,
    "duration_s": 6,
    "faults": "1.5 kill host 1; +1 restart it",
}


@cache
def restarted(**settings: Any) -> dict[str, Any]:
    provenance = {"commit": "", "paxoscope_version": "0", "ray_version": "0"}
    return provenance | row(point(**RESTART | settings))


def notes(run: dict[str, Any]) -> list[str]:
    found = check_results(pd.DataFrame([run]), NO_SUITE)
    return [*found.loc[found["rule"] == "uneven-leaders", "words"]]


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["raft", "jpaxos"])
def test_the_changes_of_all_groups_count_and_balanced_leaders_get_no_note(protocol: str) -> None:
    run = restarted(protocol=protocol, arrival_rate_rps=100)
    assert (run["leader_changes"], run["outage"], notes(run)) == (2, "", [])


@pytest.mark.long
def test_a_note_has_the_groups_of_each_host_and_the_lost_throughput() -> None:
    run = restarted(group_leaders="sticky")
    (note,) = notes(run)
    assert run["leader_changes"] == 1
    assert numbers(note)[:3] in (["2", "0", "1"], ["1", "0", "2"])
    assert run["imbalance_loss_share"] == pytest.approx(0.35, abs=0.1)
    assert "%" in note


@pytest.mark.long
def test_uneven_leaders_cost_nothing_below_the_peak() -> None:
    (note,) = notes(restarted(arrival_rate_rps=30, faults="1.5 kill host 1"))
    assert "%" not in note


def test_the_methods_say_whether_leaders_return() -> None:
    run = restarted(group_leaders="sticky")
    texts = [
        methods_paragraph(pd.DataFrame([run | {"group_leaders": each}]), NO_SUITE, PLAIN)
        for each in ("sticky", "balanced")
    ]
    assert ["returned" in text for text in texts] == [False, True]


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["raft", "jpaxos"])
def test_a_leadership_transfer_is_not_taken_for_the_end_of_a_leaderless_period(
    protocol: str,
) -> None:
    """The pause hits the stand-in of host 0, and is too short to depose it."""
    faults = "0.1 kill host 0; +1.4 pause host leader; +0.05 resume it; +2 restart host 0"
    found = measure(**RESTART | {"protocol": protocol, "faults": faults, "arrival_rate_rps": 10})
    assert found["leader_changes"] == 2
    assert found["leaderless_s"] < 1


def test_a_leader_fault_hits_the_host_that_leadership_returned_to() -> None:
    faults = "0.1 kill host leader; +1.4 restart it; +2 kill host leader"
    events = simulate(point(**RESTART | {"faults": faults, "arrival_rate_rps": 10})).tables[
        "events"
    ]
    assert [*events.loc[events["event"] == "kill", "target"]] == ["host-0", "host-0"]
    views = events.loc[events["event"] == "view", "detail"]
    assert [*views.str.contains("transfer")] == [False, True, False]


def test_the_figure_of_a_run_shows_the_groups_of_each_host() -> None:
    settings = {"arrival_rate_rps": 30, "faults": "1.5 kill host 1"}
    tables = simulate(point(**RESTART | settings)).tables
    run = pd.Series(restarted(**settings))
    names = ("timeline", "latency", "counters", "events")
    figure = run_over_time(run, *(tables[name].assign(run_id=run["run_id"]) for name in names))
    lines = [*figure.select_traces(row=5, col=2)]
    assert [line.y[0] for line in lines] == [1, 1, 1]
    assert (lines[1].y[-1], sum(line.y[-1] for line in lines)) == (0, 3)
