from collections.abc import Sequence

import pandas as pd
import pytest

from dashboards.figures.time_series.events import Event, events_in_window, select_runs
from experiments.schema.tables import EVENTS_COLUMNS
from tests.support.results.result_set import failed, results_with_faults

KILL, SUSPECT = "2 kill host leader", "1 every 2 suspect replica follower"


def events_of(*rows: tuple[float, str, str, str], duration_s: float = 9.0) -> Sequence[Event]:
    """Return the events of a run with these rows. Times are in seconds from its window on."""
    (run,) = select_runs(
        results_with_faults(KILL, protocols=("jpaxos",), duration_s=duration_s).runs
    )
    events = pd.DataFrame(list(rows), columns=list(EVENTS_COLUMNS))
    events["time_s"] += run.row["warmup_s"]
    return events_in_window(run.row, events.assign(run_id=run.row["run_id"]))


def texts(*rows: tuple[float, str, str, str]) -> list[str]:
    return [event.text for event in events_of(*rows)]


# --- Selection of runs ----------------------------------------------------------------------------


@pytest.mark.system
def test_only_valid_runs_with_faults_are_shown() -> None:
    runs = results_with_faults("", KILL, protocols=("jpaxos",), repeats=3).runs
    faulty = runs.index[runs["faults"] == KILL]
    runs = failed(failed(runs, faulty[0], outcome="no leader"), faulty[1], safety="lost")
    assert [run.row["run_id"] for run in select_runs(runs)] == [runs["run_id"][faulty[2]]]


@pytest.mark.system
def test_each_point_shows_only_its_repeat_with_the_longest_downtime() -> None:
    runs = results_with_faults(KILL, repeats=3).runs
    runs["unavailability_s"] = [1.0, 3.0, 2.0, 0.3, 0.2, 0.1]
    places = [(run.row["protocol"], run.row["repeat"]) for run in select_runs(runs)]
    assert places == [("jpaxos", 1), ("spaxos", 0)]


# --- Events ---------------------------------------------------------------------------------------


def test_only_events_inside_the_window_are_shown() -> None:
    rows = [(-0.1, "view", "replica-1", ""), (0.0, "cut", "host-2", ""), (9.0, "heal", "", "")]
    assert [(event.time_s, event.is_fault) for event in events_of(*rows)] == [(0.0, True)]


def test_events_of_other_runs_are_left_out() -> None:
    tables = results_with_faults(KILL, SUSPECT, protocols=("jpaxos",))
    counts = [len(events_in_window(run.row, tables.events)) for run in select_runs(tables.runs)]
    assert sorted(counts) == [2, 8]


@pytest.mark.parametrize(
    ("row", "text"),
    [
        (("kill", "coordinator-1", ""), "coordinator 1 killed"),
        (("restart", "host-1", ""), "host 1 restarted"),
        (("cut", "host-1", "from host 2 one-way"), "host 1 cut off from host 2 one-way"),
        (("slow", "host-1", "by 20ms"), "host 1 slowed down by 20ms"),
        (("heal", "", ""), "healed"),
        (("view", "replica-1", ""), "replica 1 leads"),
        (("recovered", "host-1", ""), "host 1 rejoins"),
        (("melt", "host-1", "{}<b>"), "host 1 melt {}&lt;b&gt;"),
    ],
)
@pytest.mark.sampled(every=3)
def test_an_event_has_a_readable_description(row: tuple[str, str, str], text: str) -> None:
    assert texts((1.0, *row)) == [text]


def test_a_fault_that_hits_the_current_leader_says_so() -> None:
    """Replica 0 leads at first, then the replica in the last `view` event."""
    assert texts(
        (1.0, "kill", "host-1", ""),
        (2.0, "pause", "replica-0", ""),
        (2.5, "view", "replica-1", "view 1"),
        (3.0, "kill", "coordinator-1", ""),
        (3.5, "pause", "host-1", ""),
        (4.0, "kill", "node-1", ""),
    ) == [
        "host 1 killed",
        "replica 0 (leader) paused",
        "replica 1 leads view 1",
        "coordinator 1 killed",
        "host 1 (leader) paused",
        "node 1 (leader) killed",
    ]


def test_a_fault_lasts_until_its_repair_or_the_end_of_the_window() -> None:
    events = events_of(
        (1.0, "kill", "host-0", ""),
        (1.5, "suspect", "replica-1", ""),
        (2.0, "cut", "host-1", ""),
        (3.0, "recovered", "host-2", ""),
        (3.5, "restart", "host-0", ""),
        (4.0, "recovered", "host-0", ""),
        (5.0, "heal", "", ""),
        (6.0, "pause", "client_actor-0", ""),
        (7.0, "kill", "host-0", ""),
        (9.5, "resume", "client_actor-0", ""),
    )
    assert [(event.time_s, event.ended_s) for event in events if event.is_fault] == [
        *((1.0, 4.0), (1.5, 1.5), (2.0, 5.0)),
        *((6.0, 9.0), (7.0, 9.0)),
    ]
