"""Correct runs that crashes and coalesced events make look wrong pass the checkers."""

import random

import pytest

from actors.checker.checkers import check_all
from actors.checker.recorder import Recorder
from actors.protocols.config import CrashModel, WorkloadConfig
from actors.protocols.log.durable_state import DurableState, LearnRecord, PromiseRecord
from actors.protocols.messages import Lease, Message, Prepare, ReadIndex, ReadIndexQuery, Requests
from actors.protocols.types import NodeId, ReplicaId
from actors.simulation.simulator import Simulator
from actors.simulation.system import System
from tests.actors.protocols.manual_network import CLIENT_ACTOR, replica, requests
from tests.support.completion import run_until

R0, R1, R2 = map(replica, range(3))


class Lowest(random.Random):
    """Draws the lowest number, so that a disk keeps none of its unsynced writes."""

    def randint(self, a: int, _: int) -> int:  # type: ignore[override] # Never called by keyword.
        return a


class RecordedSystem(System):
    """Three replicas of JPaxos and one client, with their history."""

    def __init__(self, **settings: object) -> None:
        config = WorkloadConfig(clients=1, client_actors=1, service="kv", **settings)  # type: ignore[arg-type]
        world = Simulator(1)
        self.recorder = Recorder(config, lambda: world.now)
        super().__init__(config, world=world, recorder=self.recorder)

    def give(self, host: ReplicaId, *received: tuple[NodeId, Message]) -> None:
        """Deliver messages in one step, in which no time passes and so no sync ends."""
        for sender, message in received:
            self.replicas[host].on_message(sender, message, self.world.now)
        self.world.drain(replica(host))

    def restart_without_unsynced_writes(self, host: ReplicaId) -> None:
        self.world.process(replica(host)).disk.crash(Lowest())
        self.crash(host)
        self.restart(host)

    def steps(self, host: ReplicaId) -> set[type]:
        """Return the kinds of steps that the history contains of a replica."""
        return {type(step.record) for step in self.recorder.history().steps if step.host == host}

    def violations(self) -> list[str]:
        return check_all(self.recorder.history())


def with_unsynced_decision() -> RecordedSystem:
    """Return a system in which replica 1 has decided by its own vote, which is not on its disk."""
    system = RecordedSystem(crash_model="full", accept_to="all")
    system.cut(2)
    assert system.world.run(1.0, lambda: system.replicas[1].ordering.log.first_undecided > 0)
    assert system.world.process(R1).disk.needs_sync
    return system


def test_a_run_may_end_before_the_vote_for_a_decision_is_synced() -> None:
    system = with_unsynced_decision()
    assert system.violations() == []
    assert run_until(system, 1, seconds=1.0)
    assert LearnRecord in system.steps(1)


def test_a_decision_that_a_crash_undoes_does_not_count() -> None:
    system = with_unsynced_decision()
    system.crash(0)
    system.restart_without_unsynced_writes(1)
    system.reconnect()
    assert LearnRecord not in system.steps(1)
    assert run_until(system, 3, seconds=5.0)
    assert system.violations() == []


def test_a_promise_does_not_bind_a_replica_that_crashed_before_it_left_a_trace() -> None:
    """Its first start was not synced, so it had sent nothing. It starts as a new replica."""
    system = RecordedSystem(crash_model="epoch")
    system.give(1, (R2, Prepare(2, 0)))
    assert PromiseRecord in system.steps(1)
    system.restart_without_unsynced_writes(1)
    assert run_until(system, 3, seconds=1.0)
    assert system.replicas[1].ordering.view == 0
    assert system.violations() == []


@pytest.mark.parametrize("crash_model", ["epoch", "full"])
def test_a_lease_does_not_bind_a_replica_that_crashed_before_it_left_a_trace(
    crash_model: CrashModel,
) -> None:
    system = RecordedSystem(crash_model=crash_model, reads_from="leader")
    system.give(1, (R0, Lease(0, 0.0)))
    assert Lease in system.steps(1)
    system.restart_without_unsynced_writes(1)
    system.suspect(1)
    system.world.run(0.05)
    assert Prepare in system.steps(1)
    assert system.violations() == []


def test_a_lease_binds_a_replica_that_has_sent_it_and_forgets_its_restart(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The simulator knows whether it has left a trace. The code under test may be wrong."""
    monkeypatch.setattr(DurableState, "start", lambda _: None)
    system = RecordedSystem(crash_model="epoch", reads_from="leader")
    system.clients[0].stop()
    assert system.world.wait(lambda: Lease in system.steps(1), 1.0, 0.01)
    system.restart_without_unsynced_writes(1)
    system.suspect(1)
    system.world.run(0.01)
    assert any(
        each.startswith("specification: ") and "lease" in each for each in system.violations()
    )


def test_a_leader_may_propose_in_the_step_in_which_it_reports_the_end_of_its_log() -> None:
    """Its vote is recorded at once, but the earlier report only when the step ends."""
    system = RecordedSystem(reads_from="any_replica")
    system.give(0, (R1, ReadIndexQuery(1, 0)), (CLIENT_ACTOR, Requests(requests((0, 1)))))
    assert system.world.sent[ReadIndex] == system.replicas[0].ordering.open_instances == 1
    assert system.violations() == []
