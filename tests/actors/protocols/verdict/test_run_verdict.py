"""The linearizability check of the replies in a run."""

import random
from pathlib import Path
from typing import Any, get_args

import numpy as np
import pytest
from msgspec.structs import replace

from actors.faults.schedule import FaultSchedule, parse
from actors.protocols.clients import answer_log
from actors.protocols.clients.answer_log import Answers
from actors.protocols.config import WorkloadConfig, Writes
from actors.protocols.execution.service import Workload
from actors.protocols.verdict.run_verdict import histories_of
from actors.services.registry import SERVICES
from actors.simulation.run import simulate_run
from tests.support.own_protocols import imported

STORE = WorkloadConfig(
    service="kv",
    kv_writes="put",
    kv_keys=20,
    clients=30,
    client_actors=2,
    request_bytes=16,
    network_delay_ms=1,
)


@pytest.mark.system
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
@pytest.mark.parametrize("writes", get_args(Writes))
@pytest.mark.sampled(every=9, first=1)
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


@pytest.mark.parametrize("writes", ["put", "mixed"])
@pytest.mark.parametrize("answers_max", [answer_log.ANSWERS_MAX, 400])
@pytest.mark.sampled(every=2)
def test_stale_reads_are_found_even_if_all_replicas_agree(
    writes: Any, answers_max: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(answer_log, "ANSWERS_MAX", answers_max)
    stale = imported("tests.support.deliberate_bugs:STALE_STORE")
    metrics = simulate_run(replace(STORE, service=stale, kv_writes=writes), 0.1)
    assert metrics.safety_violation.startswith("not linearizable: ")
    assert "host 0 answered" in metrics.verdict.proof[0]


@pytest.mark.system
@pytest.mark.parametrize("groups", [1, 3])
def test_a_store_that_loses_writes_is_caught_although_no_client_reads(groups: int) -> None:
    writes = replace(STORE, kv_get_fraction=0.0, protocol="raft", groups=groups)
    assert simulate_run(writes, 0.05).verdict[:2] == ("linearizable", 1.0)
    stale = replace(writes, service=imported("tests.support.deliberate_bugs:STALE_STORE"))
    assert "was lost" in simulate_run(stale, 0.05).safety_violation


@pytest.mark.parametrize("seed", range(40))
@pytest.mark.sampled(every=12)
def test_a_correct_store_is_linearizable_under_any_workload(seed: int) -> None:
    rng = random.Random(seed)
    drawn = {
        "protocol": rng.choice(["jpaxos", "spaxos", "raft", "mencius"]),
        "kv_writes": rng.choice(["mixed", *get_args(Writes)]),
        "kv_keys": rng.choice([1, 3, 50]),
        "kv_get_fraction": rng.choice([0.0, 0.3, 0.9]),
        "kv_value_sizes": rng.choice(["fixed", "exponential"]),
        "request_bytes": rng.choice([0, 1, 7, 16]),
        "clients": rng.choice([2, 12, 40]),
        "jitter_ms": rng.choice([0.0, 1.0]),
    }
    if drawn["protocol"] in ("jpaxos", "raft"):
        drawn["reads_from"] = rng.choice(["log", "leader", "any_replica"])
    verdict = simulate_run(replace(STORE, seed=seed, **drawn), 0.1).verdict
    assert verdict[:2] == ("linearizable", 1.0), (drawn, verdict)


def test_a_service_without_keys_is_not_checked() -> None:
    metrics = simulate_run(WorkloadConfig(clients=3, network_delay_ms=1), 0.05)
    assert (metrics.safety_violation, metrics.linearizability_checked) == ("ok", 0.0)


@pytest.mark.system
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


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_a_write_whose_client_was_killed_may_have_been_executed(protocol: str) -> None:
    """The remaining clients may read a value that none of them has written."""
    schedule = FaultSchedule(parse("0.1 kill client_actor 1"), window_s=0.2, replicas=3, seed=1)
    metrics = simulate_run(replace(STORE, protocol=protocol), 0.2, schedule)
    assert metrics.safety_violation == "ok"
    assert 0.9 < metrics.linearizability_checked <= 1


def verdict_on(workload: Workload, clocks: list[list[Answers]], served: int) -> tuple[str, float]:
    """Return the safety and the checked share of a run that has served this many requests."""
    verdict = histories_of([], np.array([served], np.uint32), workload, clocks).judge()
    return verdict.safety, verdict.checked


def test_a_read_after_a_delete_in_a_trace_may_find_no_key(tmp_path: Path) -> None:
    """Even if the delete itself was not answered."""
    trace = tmp_path / "trace.csv"
    trace.write_text("operation,key,size\nput,a,8\ndelete,a,0\nget,a,0\n")
    workload = SERVICES.find("kv").workload(WorkloadConfig(clients=1, kv_trace=str(trace)))
    write, read = np.zeros((2, 1), answer_log.ANSWER)
    write["sequence"], write["replied_s"] = 1, 1.0
    read["sequence"], read["sent_s"], read["replied_s"], read["reply"][:, 0] = 3, 4.0, 5.0, 1
    answers = Answers(np.concatenate((write, read)), 2)
    assert verdict_on(workload, [[answers]], 3)[0] == "ok"


def test_short_values_are_checked_only_if_no_reply_is_missing() -> None:
    """Several requests write the same value, so a read may return the missing one's value."""
    workload = SERVICES.find("kv").workload(replace(STORE, request_bytes=7, kv_get_fraction=1.0))
    read = np.zeros(1, answer_log.ANSWER)
    read["sequence"], read["replied_s"], read["reply"][:, 0] = 2, 1.0, 1  # It finds no value.
    assert verdict_on(workload, [[Answers(read, 1)]], 1) == ("ok", 1.0)
    assert verdict_on(workload, [[Answers(read, 1)]], 2) == ("ok", 0.0)


def test_clocks_of_different_machines_are_not_compared() -> None:
    """By its clock, a read on one machine comes before the write on the other."""
    workload = SERVICES.find("kv").workload(replace(STORE, kv_get_fraction=1.0, kv_keys=1))
    write, read = np.zeros((2, 1), answer_log.ANSWER)
    write["sequence"], write["sent_s"], write["replied_s"] = 1, 100.0, 101.0
    read["sequence"], read["sent_s"], read["replied_s"] = 2, 1.0, 2.0
    read["reply"][:, 1] = 1  # The value of the first request.
    writer, reader = Answers(write, 1), Answers(read, 1)
    assert "before it was written" in verdict_on(workload, [[writer, reader]], 2)[0]
    assert verdict_on(workload, [[writer], [reader]], 2) == ("ok", 1.0)
    read["reply"][:, 1] = 9
    assert "that nobody wrote" in verdict_on(workload, [[writer], [reader]], 2)[0]
