"""Tests of the comparison of a running replica with one that restarts from its journal."""

from collections.abc import Callable

import pytest

from actors.checker.recorder import Recorder
from actors.checker.restores import restore
from actors.checker.violations import checker_of
from actors.protocols.config import WorkloadConfig
from actors.protocols.log.durable_state import (
    AnyRecord,
    CommitRecord,
    PayloadRecord,
    PromiseRangeRecord,
    PromiseRecord,
    decode,
)
from actors.protocols.types import NodeId
from actors.simulation.system import System
from tests.support.completion import run_until


def violations(protocol: str, is_lost: Callable[[AnyRecord], bool]) -> list[str]:
    """Run a system through a suspicion, remove records of replica 1, and compare."""
    config = WorkloadConfig(protocol=protocol, clients=3, client_actors=1, crash_model="full")
    system = System(config, recorder=Recorder(config, lambda: 0.0))
    system.suspect(1)
    assert run_until(system, 6, 10.0)
    disk = system.world.process(NodeId("replica", 1)).disk
    disk.records = [record for record in disk.records if not is_lost(*decode([record]))]
    disk.queued.extendleft(reversed(disk.syncing))
    disk.syncing = []
    for write in list(disk.queued):
        if is_lost(*decode([write.record])):
            disk.queued.remove(write)
    return restore(1, system.replicas[1], disk, config, system.world.now)


@pytest.mark.parametrize(
    ("protocol", "lost"),
    [
        ("jpaxos", PromiseRecord),
        ("jpaxos", CommitRecord),
        ("raft", PromiseRecord),
        ("spaxos", PayloadRecord),
        ("mencius", PromiseRangeRecord),
    ],
)
def test_a_journal_without_one_kind_of_record_is_reported(protocol: str, lost: type) -> None:
    assert violations(protocol, lambda _: False) == []
    found = violations(protocol, lambda record: isinstance(record, lost))
    assert [checker_of(each) for each in found] == ["restore"]
