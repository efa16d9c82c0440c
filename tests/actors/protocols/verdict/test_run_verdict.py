"""The linearizability check of the replies in a run."""

from pathlib import Path
from typing import Any, get_args

import numpy as np
import pytest
from msgspec.structs import replace

from actors.faults.schedule import FaultSchedule, parse
from actors.protocols.clients import answer_log
from actors.protocols.clients.answer_log import Answers
from actors.protocols.config import WorkloadConfig, Writes
from actors.protocols.verdict.run_verdict import check_answers
from actors.services.registry import SERVICES
from actors.simulation.run import simulate_run

STORE = WorkloadConfig(
    service="kv",
    kv_writes="put",
    kv_keys=20,
    clients=30,
    client_actors=2,
    request_bytes=16,
    network_delay_ms=1,
)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
@pytest.mark.parametrize("writes", get_args(Writes))
@pytest.mark.sampled(every=3, first=1)
def test_every_reply_of_the_store_is_checked(protocol: str, writes: str) -> None:
    metrics = simulate_run(replace(STORE, protocol=protocol, kv_writes=writes), 0.1)
    assert (metrics.safety_violation, metrics.linearizability_checked) == ("ok", 1.0)


@pytest.mark.parametrize("writes", ["mixed", "put"])
@pytest.mark.parametrize("request_bytes", [0, 7, 16])
@pytest.mark.sampled(every=3)
def test_values_of_any_size_are_checked(writes: Any, request_bytes: int) -> None:
    sizes = {"request_bytes": request_bytes, "kv_value_sizes": "exponential"}
    metrics = simulate_run(replace(STORE, kv_writes=writes, **sizes), 0.1)
    assert (metrics.safety_violation, metrics.linearizability_checked) == ("ok", 1.0)


@pytest.mark.parametrize(
    ("writes", "violation"),
    [
        ("put", "clients saw two values of key "),
        ("mixed", "a client read a "),
    ],
)
@pytest.mark.parametrize("answers_max", [answer_log.ANSWERS_MAX, 400])
@pytest.mark.sampled(every=2)
def test_stale_reads_are_found_even_if_all_replicas_agree(
    writes: Any, violation: str, answers_max: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(answer_log, "ANSWERS_MAX", answers_max)
    stale = "tests.support.deliberate_bugs:STALE_STORE"
    metrics = simulate_run(replace(STORE, service=stale, kv_writes=writes), 0.1)
    assert metrics.safety_violation.startswith(f"not linearizable: {violation}")


def test_a_service_without_keys_is_not_checked() -> None:
    metrics = simulate_run(WorkloadConfig(clients=3, network_delay_ms=1), 0.05)
    assert (metrics.safety_violation, metrics.linearizability_checked) == ("ok", 0.0)


def test_scans_are_not_checked() -> None:
    metrics = simulate_run(replace(STORE, kv_reads="scan", kv_get_fraction=0.9), 0.2)
    assert metrics.safety_violation == "ok"
    assert 0.05 < metrics.linearizability_checked < 0.5


@pytest.mark.parametrize("writes", ["mixed", "put"])
def test_a_share_of_the_keys_is_checked_if_there_are_too_many_requests(
    writes: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(answer_log, "ANSWERS_MAX", 400)
    metrics = simulate_run(replace(STORE, kv_writes=writes), 0.1)
    assert metrics.safety_violation == "ok"
    assert 0 < metrics.linearizability_checked < 0.6


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_a_write_whose_client_was_killed_may_have_been_executed(protocol: str) -> None:
    """The remaining clients may read a value that none of them has written."""
    schedule = FaultSchedule(parse("0.1 kill client_actor 1"), window_s=0.2, replicas=3, seed=1)
    metrics = simulate_run(replace(STORE, protocol=protocol), 0.2, schedule)
    assert metrics.safety_violation == "ok"
    assert 0.9 < metrics.linearizability_checked <= 1


def test_a_read_after_a_delete_in_a_trace_may_find_no_key(tmp_path: Path) -> None:
    """Even if the delete itself was not answered."""
    trace = tmp_path / "trace.csv"
    trace.write_text("operation,key,size\nput,a,8\ndelete,a,0\nget,a,0\n")
    workload = SERVICES.find("kv").workload(WorkloadConfig(clients=1, kv_trace=str(trace)))
    write, read = np.zeros((2, 1), answer_log.ANSWER)
    write["sequence"], write["replied_s"] = 1, 1.0
    read["sequence"], read["sent_s"], read["replied_s"], read["reply"][:, 0] = 3, 4.0, 5.0, 1
    answers = Answers(np.concatenate((write, read)), 2)
    assert check_answers(workload, [[answers]], 3)[0] == ""


def test_short_values_are_checked_only_if_no_reply_is_missing() -> None:
    """Several requests write the same value, so a read may return that of the missing one."""
    workload = SERVICES.find("kv").workload(replace(STORE, request_bytes=7))
    write = np.zeros(1, answer_log.ANSWER)
    write["sequence"], write["replied_s"] = 1, 1.0
    assert check_answers(workload, [[Answers(write, 1)]], 1) == ("", 1.0)
    assert check_answers(workload, [[Answers(write, 1)]], 2) == ("", 0.0)


def test_clocks_of_different_machines_are_not_compared() -> None:
    """By its clock, a read on one machine comes before the write on the other."""
    workload = SERVICES.find("kv").workload(replace(STORE, kv_get_fraction=1.0, kv_keys=1))
    write, read = np.zeros((2, 1), answer_log.ANSWER)
    write["sequence"], write["sent_s"], write["replied_s"] = 1, 100.0, 101.0
    read["sequence"], read["sent_s"], read["replied_s"] = 2, 1.0, 2.0
    read["reply"][:, 1] = 1  # The value of the first request.
    writer, reader = Answers(write, 1), Answers(read, 1)
    assert "before it was written" in check_answers(workload, [[writer, reader]], 2)[0]
    assert check_answers(workload, [[writer], [reader]], 2) == ("", 1.0)
    read["reply"][:, 1] = 9
    assert "that nobody wrote" in check_answers(workload, [[writer], [reader]], 2)[0]
