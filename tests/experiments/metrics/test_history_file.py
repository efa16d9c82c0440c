"""The history that an unsafe run keeps, as `paxoscope judge` reads it."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

import paxoscope
from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.accesses import NOTHING
from actors.protocols.verdict.operations import FAILED_S, Operations
from actors.simulation.run import simulate_run
from experiments.metrics.history_file import to_edn
from tests.support.own_protocols import imported

AS_OF_0_3_0 = """\
{:process 0, :time 0, :type :invoke, :f :write, :value [4 1]}
{:process 0, :time 1, :type :ok, :f :write, :value [4 1], :node "host 0"}
{:process 1, :time 2, :type :invoke, :f :cas, :value [4 [1 2]]}
{:process 1, :time 2, :type :fail, :f :cas, :value [4 [1 2]], :error :refused}
"""
DELETE = """\
{:process 1, :time 3, :type :invoke, :f :write, :value [4 nil]}
{:process 1, :time 4, :type :ok, :f :write, :value [4 nil], :existed true}
"""
READ_BACK = """\
{:process 5, :time 5, :type :invoke, :f :read, :value [4 nil]}
{:process 5, :time 5, :type :ok, :f :read, :value [4 nil], :final? true}
"""


def _decisions(text: str, folder: Path) -> set[str]:
    """Return the decisions under both readings of a failed compare-and-set."""
    path = folder / "history.edn"
    path.write_text(text)
    return {paxoscope.judge(path, failed_cas=each).decision for each in ("ignored", "observed")}


@pytest.mark.parametrize("writes", ["mixed", "put", "exchange"])
def test_the_history_of_an_unsafe_run_has_the_same_violation(writes: Any, tmp_path: Path) -> None:
    stale = imported("tests.support.deliberate_bugs:STALE_STORE")
    config = WorkloadConfig(
        service=stale, kv_writes=writes, kv_keys=5, clients=6, network_delay_ms=1
    )
    found = simulate_run(config, 0.05).verdict
    assert _decisions(to_edn(found.history), tmp_path) == {"not linearizable"}
    again = paxoscope.judge(tmp_path / "history.edn")
    assert len(again.history.keys) == len(found.history.keys)
    without_remarks = again.reason.partition(". ")[0]
    assert without_remarks.partition("was lost")[2] == found.reason.partition("was lost")[2]


@pytest.mark.parametrize(
    ("written", "read", "excluded", "replied_s", "decision"),
    [
        pytest.param(NOTHING, NOTHING, 7, 3.0, "not linearizable", id="has not found 7"),
        pytest.param(NOTHING, NOTHING, 8, 3.0, "linearizable", id="has not found 8"),
        pytest.param(8, 7, NOTHING, FAILED_S, "linearizable", id="refused compare-and-set"),
        pytest.param(NOTHING, NOTHING, NOTHING, 3.0, "linearizable", id="scan"),
    ],
)
def test_a_history_states_what_was_observed_after_a_write_of_7(
    *, written: int, read: int, excluded: int, replied_s: float, decision: str, tmp_path: Path
) -> None:
    accesses = np.array([[1, 1], [7, written], [NOTHING, read], [NOTHING, excluded]], np.uint64)
    times_s = np.array([[0.0, 2.0], [1.0, replied_s]])
    operations = Operations(*accesses, *times_s, np.array([0, 1]), np.full(2, NO_HOST))
    assert _decisions(to_edn(operations), tmp_path) == {decision}


@pytest.mark.parametrize(
    ("rest", "decision"),
    [
        (DELETE + READ_BACK, "linearizable"),
        (DELETE + DELETE, "not linearizable"),
        (READ_BACK, "not linearizable"),
    ],
    ids=["deleted", "deleted twice", "lost"],
)
def test_a_history_of_an_earlier_release_keeps_its_verdict(
    rest: str, decision: str, tmp_path: Path
) -> None:
    assert _decisions(AS_OF_0_3_0 + rest, tmp_path) == {decision}
