"""Tests of the recorded history of simulated runs."""

from collections.abc import Sequence
from itertools import count
from typing import cast

import numpy as np
import pytest

from actors.checker.checkers import check_all
from actors.checker.history import History, Invocation, Response
from actors.checker.progress import liveness
from actors.checker.recorded_service import RecordedService
from actors.checker.recorder import Recorder
from actors.checker.tags import Request, TaggedWorkload, request_of, tag_command, untag_command
from actors.protocols.config import CrashModel, WorkloadConfig
from actors.protocols.log.durable_state import (
    AcceptRecord,
    DurableState,
    LearnRecord,
    PayloadRecord,
)
from actors.protocols.log.log import Log
from actors.protocols.messages import Propose, RecoveryResponse, Redirect, Replies, Requests
from actors.protocols.node import Effect, EffectBuffer, Send
from actors.protocols.registry import PROTOCOLS, ReplicaNode, replicated_protocols
from actors.protocols.request_batch import U32, ByteStringArray, RequestBatch
from actors.protocols.spaxos.batch_ids import encode_ids
from actors.protocols.types import BatchId, Instance, NodeId, RemoteProtocolError, ReplicaId, View
from actors.services import kv
from actors.services.kv import KvService, KvWorkload
from actors.services.null import NullService, NullWorkload
from actors.simulation.network import Network
from actors.simulation.process import DrainObserver, Process
from actors.simulation.simulator import Simulator
from actors.simulation.system import System
from tests.actors.protocols.manual_network import columns
from tests.actors.services import store
from tests.support.completion import run_until

FIRST, SECOND = (
    tag_command(Request(0, 1), store.put(b"k", b"v")),
    tag_command(Request(1, 1), store.get(b"k")),
)


def recorded(service: NullService | KvService, moment: int = 0) -> RecordedService:
    return RecordedService(service, lambda: moment)


# --- Tags ---------------------------------------------------------------------------------------


def test_a_tag_names_the_request_and_can_be_removed() -> None:
    command = tag_command(Request(7, 1 << 31), b"abc")
    assert request_of(command) == Request(7, 1 << 31)
    assert untag_command(command) == b"abc"


def test_a_command_that_is_too_short_for_a_tag_still_names_a_request() -> None:
    assert request_of(b"\1") == Request(1, 0)


@pytest.mark.parametrize("workload", [NullWorkload, KvWorkload])
def test_tagged_commands_otherwise_match_the_workload(
    workload: type[NullWorkload] | type[KvWorkload],
) -> None:
    clients, sequences = np.array([3, 0, 5], U32), np.array([1, 2, 9], U32)
    plain = list(workload(WorkloadConfig()).commands(clients, sequences).values())
    commands = TaggedWorkload(workload(WorkloadConfig())).commands(clients, sequences)
    assert list(map(request_of, commands.values())) == [(3, 1), (0, 2), (5, 9)]
    assert list(map(untag_command, commands.values())) == plain


# --- Services -----------------------------------------------------------------------------------


def test_a_service_executes_untagged_commands_and_their_order_is_recorded() -> None:
    service = recorded(KvService(), moment=4)
    first = service.execute(ByteStringArray.from_bytes_list([FIRST]))
    second = service.execute(ByteStringArray.from_bytes_list([SECOND, FIRST]))
    assert [*first.values(), *second.values()] == [b"\0", b"\0v", b"\0"]
    assert service.commands == [FIRST, SECOND, FIRST]
    assert service.moments == [4, 4, 4]


def test_a_command_without_a_tag_is_recorded() -> None:
    service = recorded(KvService())
    assert list(service.execute(ByteStringArray.from_bytes_list([b"abc"])).values()) == [
        bytes([kv.Status.MALFORMED])
    ]
    assert service.commands == [b"abc"]


def test_a_snapshot_contains_the_state_and_the_execution_log() -> None:
    former, later = recorded(KvService()), recorded(KvService(), moment=9)
    former.execute(ByteStringArray.from_bytes_list([FIRST]))
    later.restore(former.snapshot())
    replies = later.execute(ByteStringArray.from_bytes_list([SECOND]))
    assert list(replies.values()) == [b"\0v"]
    assert later.commands == [FIRST, SECOND]
    assert later.moments == [9, 9]
    assert former.commands == [FIRST]


def test_a_snapshot_replaces_the_execution_log() -> None:
    service = recorded(KvService())
    snapshot = service.snapshot()
    service.execute(ByteStringArray.from_bytes_list([FIRST]))
    service.restore(snapshot)
    assert service.commands == service.moments == []


def test_only_logs_that_a_snapshot_contradicts_are_kept() -> None:
    recorder = Recorder(WorkloadConfig(service="kv"), Clock())
    sender, receiver = recorder.service(0), recorder.service(1)
    sender.execute(ByteStringArray.from_bytes_list([FIRST]))
    receiver.execute(ByteStringArray.from_bytes_list([FIRST]))
    receiver.restore(sender.snapshot())
    assert len(recorder.history().logs) == 2
    sender.execute(ByteStringArray.from_bytes_list([SECOND]))
    receiver.execute(ByteStringArray.from_bytes_list([tag_command(Request(2, 1), store.get(b"k"))]))
    receiver.restore(sender.snapshot())
    history = recorder.history()
    assert [(str(o), o.requests) for o in history.logs] == [
        ("replica 0", [(0, 1), (1, 1)]),
        ("replica 1", [(0, 1), (1, 1)]),
        ("replica 1 before a snapshot", [(0, 1), (2, 1)]),
    ]
    assert any(violation.startswith("agreement: ") for violation in check_all(history))


def test_a_replaced_log_counts_even_if_it_was_not_synced() -> None:
    """The replica did not crash before the snapshot arrived, so it had not lost its votes."""
    recorder = Recorder(WorkloadConfig(service="kv"), Clock())
    sender, receiver = recorder.service(0), recorder.service(1)
    sender.execute(ByteStringArray.from_bytes_list([FIRST]))
    receiver.execute(ByteStringArray.from_bytes_list([SECOND]))
    receiver.observe_disk("unsynced")
    receiver.restore(sender.snapshot())
    assert recorder.history().logs[-1].requests == [(1, 1)]


@pytest.mark.parametrize("snapshot", [b"", b"\xc1", NullService().snapshot()])
def test_an_invalid_snapshot_is_refused(snapshot: bytes) -> None:
    with pytest.raises(RemoteProtocolError, match="snapshot"):
        recorded(NullService()).restore(snapshot)


# --- Clients ------------------------------------------------------------------------------------


class Clock:
    now_s = 0.0

    def __call__(self) -> float:
        return self.now_s


def test_frames_of_clients_become_events_with_the_simulated_time() -> None:
    config = WorkloadConfig(clients=2, service="kv", requests_per_frame_max=1)
    clock = Clock()
    recorder = Recorder(config, clock)
    clients = recorder.clients(0)
    clock.now_s = 5.0
    clients.start(100.0)
    clients.drain()
    clock.now_s = 6.0
    frame = columns((1, 1, b"long"), (0, 1, b"")).encode()
    clients.on_message(NodeId("replica", 0), Replies(frame), 101.0)
    clients.drain()
    events = recorder.history().events
    assert [(type(e), e.moment, e.at_s, e.request) for e in events] == [
        (Invocation, 0, 5.0, (0, 1)),
        (Invocation, 1, 5.0, (1, 1)),
        (Response, 2, 6.0, (1, 1)),
        (Response, 2, 6.0, (0, 1)),
        (Invocation, 3, 6.0, (1, 2)),
        (Invocation, 4, 6.0, (0, 2)),
    ]
    assert all(request_of(e.command) == e.request for e in events if isinstance(e, Invocation))
    assert [e.reply for e in events if isinstance(e, Response)] == [b"long", b""]


def test_a_host_serves_clients_by_a_reply_or_a_useful_redirect() -> None:
    config = WorkloadConfig(clients=1)
    recorder = Recorder(config, Clock())
    clients = recorder.clients(0)
    clients.start(0.0)
    recorder.silent_hosts.update(range(3))

    def silent_after(host: ReplicaId, answer: Redirect | Replies) -> set[ReplicaId]:
        clients.on_message(NodeId("replica", host), answer, 0.0)
        return set(recorder.silent_hosts)

    assert silent_after(0, Redirect(0)) == {0, 1, 2}
    assert silent_after(1, Redirect(0)) == {0, 1, 2}
    assert silent_after(0, Replies(columns((0, 1, b"")).encode())) == {1, 2}
    assert silent_after(1, Redirect(0)) == {2}


def test_a_client_can_resend_its_last_request_to_given_hosts() -> None:
    recorder = Recorder(WorkloadConfig(protocol="spaxos", clients=1, service="kv"), Clock())
    clients = recorder.clients(0)
    clients.start(0.0)
    clients.drain()
    clients.ask_again([1, 2])
    sent = [effect for effect in clients.drain() if isinstance(effect, Send)]
    assert [effect.to for effect in sent] == [(NodeId("coordinator", host),) for host in (1, 2)]
    first, *again = (e for e in recorder.history().events if isinstance(e, Invocation))
    assert [(e.request, e.command) for e in again] == [(first.request, first.command)] * 2


def test_a_call_has_the_first_invocation_and_the_first_reply() -> None:
    def sent(moment: int) -> Invocation:
        return Invocation(moment, float(moment), Request(0, 1), FIRST)

    def replied(moment: int) -> Response:
        return Response(moment, float(moment), Request(0, 1), b"")

    events = [sent(0), sent(1), replied(2), replied(3)]
    assert History(KvService, 2, events, []).calls == {(0, 1): (sent(0), replied(2))}


# --- Replicas -----------------------------------------------------------------------------------


class FakeOrdering:
    def __init__(self) -> None:
        self.log = Log()
        self.is_recovering = False
        self.views_per_term = 1
        self._handlers = {RecoveryResponse: None}
        self.journal = DurableState(WorkloadConfig(), EffectBuffer(), ())


class FakeReplica:
    """A replica that stores the given batches."""

    def __init__(self, *stored: BatchId) -> None:
        self.ordering = FakeOrdering()
        self.watch: DrainObserver | None = None
        self._stored = stored

    def has_payload(self, batch: BatchId) -> bool:
        return batch in self._stored

    def decide(self, *decided: tuple[Instance, bytes]) -> None:
        for instance, value in decided:
            self.ordering.log.decide(instance, value)


BATCH = BatchId(4, 1)


def observe(
    recorder: Recorder, host: ReplicaId, replica: FakeReplica, effects: Sequence[Effect] = ()
) -> None:
    if replica.watch is None:
        recorder.service(host)
        process = Process(NodeId("replica", host))
        replica.watch = recorder.watch(host, cast(ReplicaNode, replica), process)
    replica.watch(effects, "synced")


def recorder_of(protocol: str = "spaxos") -> Recorder:
    return Recorder(WorkloadConfig(protocol=protocol), Clock())


def decisions(recorder: Recorder) -> list[tuple[ReplicaId, Instance, bytes]]:
    return [
        (step.host, step.record.instance, step.record.value)
        for step in recorder.history().steps
        if isinstance(step.record, LearnRecord)
    ]


def proposal_of(*batches: BatchId, view: View = 0) -> Send:
    return Send((NodeId("replica", 1),), Propose(view, 0, encode_ids(list(batches)), 0))


def test_each_decision_of_each_replica_is_recorded_once() -> None:
    recorder, one, other = recorder_of(), FakeReplica(), FakeReplica()
    one.decide((0, b"a"))
    observe(recorder, 0, one)
    observe(recorder, 0, one)
    other.decide((0, b"b"), (1, b"c"))
    observe(recorder, 1, other)
    assert decisions(recorder) == [(0, 0, b"a"), (1, 0, b"b"), (1, 1, b"c")]


@pytest.mark.parametrize("crash_model", ["crash_stop", "epoch", "full"])
def test_votes_are_recorded_under_all_crash_models(crash_model: CrashModel) -> None:
    config = WorkloadConfig(clients=1, client_actors=1, crash_model=crash_model)
    world = Simulator(1)
    recorder = Recorder(config, lambda: world.now)
    assert run_until(System(config, world=world, recorder=recorder), 3, 1.0)
    voters = {
        step.host
        for step in recorder.history().steps
        if isinstance(step.record, AcceptRecord) and step.record.instance == 0
    }
    assert voters == {0, 1, 2}


def test_decisions_after_a_gap_are_recorded_even_if_the_replica_crashed() -> None:
    recorder, former, later = recorder_of(), FakeReplica(), FakeReplica()
    former.decide((0, b"a"), (2, b"c"))
    observe(recorder, 0, former)
    later.ordering.is_recovering = True
    later.decide((0, b"a"))
    observe(recorder, 0, later)
    assert decisions(recorder) == [(0, 0, b"a"), (0, 0, b"a"), (0, 2, b"c")]


def test_instances_skipped_by_a_snapshot_are_not_decisions() -> None:
    recorder, replica = recorder_of(), FakeReplica()
    observe(recorder, 0, replica)
    replica.ordering.log.skip_to(5)
    replica.decide((5, b"f"))
    observe(recorder, 0, replica)
    assert decisions(recorder) == [(0, 5, b"f")]


def test_a_proposal_records_the_replicas_that_store_its_batch() -> None:
    recorder = recorder_of()
    for host, replica in enumerate([FakeReplica(BATCH), FakeReplica()]):
        observe(recorder, host, replica)
    observe(recorder, 2, FakeReplica(BATCH), [proposal_of(BATCH)])
    observe(recorder, 0, FakeReplica(), [proposal_of(BATCH, view=3)])
    proposals = [(p.leader, p.batch, p.holders) for p in recorder.history().proposals]
    assert proposals == [(2, BATCH, (0, 2)), (0, BATCH, (2,))]


def test_a_resent_proposal_is_recorded_once() -> None:
    recorder, leader = recorder_of(), FakeReplica(BATCH)
    observe(recorder, 0, leader, [proposal_of(BATCH)])
    observe(recorder, 0, leader, [proposal_of(BATCH)])
    assert len(recorder.history().proposals) == 1


def test_the_batches_of_a_former_incarnation_count_until_recovery_ends() -> None:
    recorder, former, later = recorder_of(), FakeReplica(BATCH), FakeReplica(BatchId(0, 2))
    observe(recorder, 0, former)
    later.ordering.is_recovering = True
    observe(recorder, 0, later)
    observe(recorder, 1, FakeReplica(), [proposal_of(BATCH)])
    later.ordering.is_recovering = False
    observe(recorder, 0, later)
    observe(recorder, 1, FakeReplica(), [proposal_of(BatchId(1, 1), BatchId(0, 2), view=1)])
    assert [p.holders for p in recorder.history().proposals] == [(0,), (), (0,)]


def test_with_a_journal_a_batch_counts_once_it_is_synced() -> None:
    config = WorkloadConfig(protocol="spaxos", crash_model="full")
    recorder, holder, leader = Recorder(config, Clock()), FakeReplica(BATCH), FakeReplica()
    observe(recorder, 0, holder)
    observe(recorder, 1, leader, [proposal_of(BATCH)])
    synced = holder.ordering.journal.observer
    assert synced is not None
    synced(PayloadRecord(*BATCH, b""))
    observe(recorder, 1, leader, [proposal_of(BATCH, view=1)])
    assert [p.holders for p in recorder.history().proposals] == [(), (0,)]


def test_values_without_batch_ids_are_not_decoded() -> None:
    recorder = recorder_of("jpaxos")
    observe(recorder, 0, FakeReplica(), [Send((), Propose(0, 0, b"requests", 0))])
    assert recorder.history().proposals == []


def test_each_incarnation_has_its_own_log_and_only_the_last_can_settle() -> None:
    recorder = Recorder(WorkloadConfig(service="kv"), Clock())
    former, later = recorder.service(1), recorder.service(1)
    former.execute(ByteStringArray.from_bytes_list([FIRST]))
    later.restore(former.snapshot())
    later.execute(ByteStringArray.from_bytes_list([SECOND]))
    logs = recorder.history(up=[1]).logs
    assert [(o.host, o.incarnation, o.requests, o.is_settled) for o in logs] == [
        (1, 0, [(0, 1)], False),
        (1, 1, [(0, 1), (1, 1)], True),
    ]
    assert list(map(str, logs)) == ["replica 1", "replica 1 in incarnation 1"]
    assert [o.state for o in logs] == [None, later.state()]


# --- Whole systems ------------------------------------------------------------------------------


def recorded_system(config: WorkloadConfig, network: Network) -> tuple[System, Recorder]:
    own = PROTOCOLS.find(config.protocol).messages
    world = Simulator(config.seed, network, messages=own)
    recorder = Recorder(config, lambda: world.now)
    return System(config, world=world, recorder=recorder), recorder


@pytest.mark.parametrize("protocol", replicated_protocols())
@pytest.mark.parametrize("service", ["null", "kv"])
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.sampled(every=20, first=1)
def test_the_history_of_a_system_that_loses_its_leader_is_complete(
    protocol: str, service: str, seed: int
) -> None:
    config = WorkloadConfig(
        protocol=protocol,
        service=service,
        seed=seed,
        clients=5,
        kv_keys=3,
        requests_per_frame_max=seed % 3,
        suspect_timeout_ms=50,
        heartbeat_interval_ms=10,
        client_timeout_ms=100,
        retransmit_timeout_ms=20,
    )
    system, recorder = recorded_system(
        config, Network(delay_max_s=0.003, loss=0.05, duplication=0.2)
    )
    system.world.run(0.1)
    system.crash(0)
    system.world.run(2.0)
    assert check_all(recorder.history()) == []
    (clients,) = system.clients
    clients.stop()
    system.world.run(5.0)
    history = recorder.history(up=[1, 2])
    assert check_all(history) == []
    assert liveness(history, range(config.clients), healed_at_s=0.1, bound_s=2.0, requests=2) == []
    acknowledged = [request for request, call in history.calls.items() if call.replied]
    assert len(acknowledged) == clients.completed_per_client().sum()
    assert len(history.logs[1].commands) >= len(acknowledged)
    assert {host for host, _, _ in decisions(recorder)} == {0, 1, 2}
    assert bool(history.proposals) == PROTOCOLS.find(protocol).orders_ids


def test_occasional_wrong_replies_of_a_service_are_found() -> None:
    config = WorkloadConfig(service="kv", clients=3, kv_keys=2)
    system, recorder = recorded_system(config, Network())
    execute, executions = KvService.execute, count()

    def wrong(service: KvService, commands: ByteStringArray) -> ByteStringArray:
        cells = execute(service, commands)
        return (
            ByteStringArray.from_bytes_list([b"\0oops"] * cells.count)
            if next(executions) % 10 == 0
            else cells
        )

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(KvService, "execute", wrong)
        system.world.run(0.2)
    violations = check_all(recorder.history())
    assert {violation.partition(":")[0] for violation in violations} == {"replies"}


def test_recorded_commands_match_the_sent_frames() -> None:
    config = WorkloadConfig(clients=4, service="kv", requests_per_frame_max=0)
    recorder = Recorder(config, Clock())
    clients = recorder.clients(0)
    clients.start(0.0)
    (frame,) = [
        effect.message.requests
        for effect in clients.drain()
        if isinstance(effect, Send) and isinstance(effect.message, Requests)
    ]
    sent = [event.command for event in recorder.history().events if isinstance(event, Invocation)]
    assert sent == list(RequestBatch.decode(frame).payloads.values())
