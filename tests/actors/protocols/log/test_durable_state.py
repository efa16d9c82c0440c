"""Each crash model stores certain records, before the messages that depend on them."""

import zlib

import pytest

from actors.protocols.config import Config, CrashModel
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.log.catch_up import CATCH_UP
from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    Checkpoint,
    CommitRecord,
    DurableState,
    LearnRecord,
    PayloadRecord,
    PromiseRecord,
    StartRecord,
    decode,
)
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.messages import (
    Accept,
    Accepted,
    Alive,
    CatchUpQuery,
    CatchUpResponse,
    LogTruncated,
    Message,
    Prepare,
    PrepareOk,
    Propose,
    SnapshotChunk,
)
from actors.protocols.node import Effect, EffectBuffer, ReplaceRecords, Send, Store
from actors.protocols.paxos.paxos import RETRANSMIT
from actors.protocols.registry import PROTOCOLS, replicated_protocols
from actors.protocols.spaxos.messages import BatchAck, BatchPayload
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import NodeId, ReplicaId, RestartError
from actors.runtime.sync_barrier import Write, size_of
from tests.actors.protocols.manual_network import Echo, coordinator, replica, requests
from tests.actors.protocols.restartable_system import CLIENTS, RestartableSystem, commands

R0, R1, R2, R3, R4 = map(replica, range(5))
C0, C1 = map(coordinator, range(2))
BOTH = pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
REQUESTS = [(client, 1) for client in range(4)]


def journal(
    crash_model: CrashModel, *records: bytes, **settings: int
) -> tuple[DurableState, EffectBuffer]:
    out = EffectBuffer()
    config = Config(crash_model=crash_model, **settings)  # type: ignore[arg-type]
    return DurableState(config, out, records), out


def write_everything(journal: DurableState) -> None:
    journal.start()
    journal.promise(PromiseRecord(3))
    journal.vote(0, 3, b"value")
    journal.learn(1, b"learnt")
    journal.decide(2)
    journal.payload(2, 1, b"requests")


def written(out: EffectBuffer) -> list[tuple[AnyRecord, bool]]:
    """Return (record, whether it is lazy) of each store."""
    stores = [effect for effect in out.drain() if isinstance(effect, Store)]
    return list(
        zip(decode(each.record for each in stores), (each.lazy for each in stores), strict=True)
    )


def exchange(node: JPaxosReplica | SPaxosReplica, sender: NodeId, message: Message) -> list[str]:
    """Deliver a message; return the types of records ("*" = lazy) and messages in order."""
    node.on_message(sender, message, 0.0)
    found: list[Effect] = []
    while effects := node.drain():
        found += effects
    names = []
    for effect in found:
        if isinstance(effect, Store):
            (record,) = decode([effect.record])
            names.append(type(record).__name__ + "*" * effect.lazy)
        elif isinstance(effect, Send):
            names.append(type(effect.message).__name__)
    return names


def started(protocol: str, me: ReplicaId, n: int = 3) -> JPaxosReplica | SPaxosReplica:
    """Return a started replica with `crash_model = "full"`."""
    config = Config(protocol=protocol, clients=CLIENTS, replicas=n, crash_model="full")
    node = PROTOCOLS.find(protocol).replica(me, config, Echo(), ())
    assert isinstance(node, JPaxosReplica | SPaxosReplica)
    node.start(0.0)
    node.drain()
    return node


# --- Stored records -------------------------------------------------------------------------------


def test_crash_stop_stores_nothing() -> None:
    state, out = journal("crash_stop", journal_bytes_max=1)
    write_everything(state)
    assert not state.needs_checkpoint
    assert out.drain() == []


def test_epoch_stores_only_the_incarnation_number() -> None:
    state, out = journal("epoch", journal_bytes_max=1)
    write_everything(state)
    assert not state.needs_checkpoint
    assert written(out) == [(StartRecord(1), False)]


def test_full_stores_everything_and_only_decisions_lazily() -> None:
    state, out = journal("full")
    write_everything(state)
    assert written(out) == [
        (StartRecord(1), False),
        (PromiseRecord(3), False),
        (AcceptRecord(0, 3, b"value"), False),
        (LearnRecord(1, b"learnt"), True),
        (CommitRecord(2), True),
        (PayloadRecord(2, 1, b"requests"), False),
    ]


@BOTH
@pytest.mark.parametrize("crash_model", ["crash_stop", "epoch"])
def test_without_full_a_node_stores_at_most_one_record(
    protocol: str, crash_model: CrashModel
) -> None:
    """So no request waits for the disk."""
    nodes = RestartableSystem(protocol, crash_model=crash_model)
    assert sorted(nodes.serve(0, *REQUESTS)) == REQUESTS
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.settle()
    expected = [] if crash_model == "crash_stop" else [StartRecord(1)]
    assert all(nodes.written(address) == expected for address in nodes.nodes)


@pytest.mark.parametrize("crash_model", ["epoch", "full"])
def test_each_start_has_the_next_incarnation_number(crash_model: CrashModel) -> None:
    records: list[bytes] = []
    for epoch in (1, 2, 3):
        state, out = journal(crash_model, *records)
        assert state.epoch == epoch
        state.start()
        records += [effect.record for effect in out.drain() if isinstance(effect, Store)]
    assert decode(records) == [StartRecord(1), StartRecord(2), StartRecord(3)]


# --- Order of records and messages ----------------------------------------------------------------


def test_a_vote_is_stored_before_it_is_sent() -> None:
    assert exchange(started("jpaxos", 1, n=5), R0, Propose(0, 0, b"a", 0)) == [
        "AcceptRecord",
        "Accept",
    ]


def test_a_repeated_proposal_is_not_stored_again() -> None:
    node = started("jpaxos", 1, n=5)
    exchange(node, R0, Propose(0, 0, b"a", 0))
    assert exchange(node, R0, Propose(0, 0, b"a", 0)) == ["Accept"]


def test_a_leader_stores_its_vote_before_it_proposes() -> None:
    nodes = RestartableSystem("jpaxos", crash_model="full")
    nodes.ask(0, (1, 1))
    assert nodes.on_wire(Propose)
    assert [type(record) for record in nodes.written(R0)] == [StartRecord, AcceptRecord]


def test_a_promise_is_stored_before_it_is_sent() -> None:
    names = exchange(started("jpaxos", 2, n=5), R1, Prepare(1, 0))
    assert names[:2] == ["PromiseRecord", "PrepareOk"]


def test_a_candidate_stores_its_promise_before_it_requests_others() -> None:
    node = started("jpaxos", 1)
    node.suspect_leader(0.0)
    kinds = [type(effect) for effect in node.drain()]
    assert kinds.index(Store) < kinds.index(Send)


def test_a_payload_is_stored_before_it_is_acknowledged() -> None:
    names = exchange(started("spaxos", 1), C0, BatchPayload(0, 1, requests((1, 1))))
    assert names[:2] == ["PayloadRecord", "BatchAck"]


def test_a_repeated_payload_is_not_stored_again() -> None:
    node = started("spaxos", 1)
    payload = BatchPayload(0, 1, requests((1, 1)))
    exchange(node, C0, payload)
    assert exchange(node, C0, payload) == ["BatchAck"]


def test_decisions_are_stored_lazily() -> None:
    node = started("jpaxos", 1)
    assert exchange(node, R0, Propose(0, 0, requests((1, 1)), 0)) == ["AcceptRecord", "Accept"]
    assert exchange(node, R0, Accept(0, 0)) == ["CommitRecord*"]
    assert exchange(node, R2, CatchUpResponse(0, 1, [requests((2, 1))])) == [
        "LearnRecord*",
        "CommitRecord*",
    ]


# --- Refused restarts -----------------------------------------------------------------------------


@pytest.mark.parametrize("protocol", replicated_protocols())
def test_a_replica_must_not_restart_with_crash_stop(protocol: str) -> None:
    config = Config(protocol=protocol, crash_model="crash_stop")
    state, out = journal("full")
    write_everything(state)
    records = [effect.record for effect in out.drain() if isinstance(effect, Store)]
    with pytest.raises(RestartError, match="crash_stop"):
        PROTOCOLS.find(protocol).replica(0, config, Echo(), records)


def test_a_coordinator_must_not_restart_with_crash_stop() -> None:
    state, out = journal("epoch")
    state.start()
    records = [effect.record for effect in out.drain() if isinstance(effect, Store)]
    make = PROTOCOLS.find("spaxos").coordinator
    assert make
    with pytest.raises(RestartError, match="crash_stop"):
        make(0, Config(protocol="spaxos", crash_model="crash_stop"), records)


@pytest.mark.parametrize(
    "record", [b"", b"garbage", b"\x92\x63\x01", b"\x91\x01", b"\x92\x01\xa1x"]
)
def test_an_invalid_record_prevents_a_restart(record: bytes) -> None:
    with pytest.raises(RestartError):
        journal("full", record)


# --- State after a restart ------------------------------------------------------------------------


def test_a_restarted_replica_still_reports_its_accepted_values() -> None:
    """Its vote may have been part of a majority."""
    nodes = RestartableSystem("jpaxos", replicas=5, crash_model="full")
    nodes.give(R0, R2, Propose(0, 0, b"a", 0))
    nodes.restart(R2)
    nodes.lose()
    nodes.give(R1, R2, Prepare(1, 0))
    (answer,) = nodes.on_wire(PrepareOk)
    assert answer.message == PrepareOk(1, 0, [Accepted(0, 0, b"a")], [])


def test_a_restarted_replica_keeps_its_promise() -> None:
    nodes = RestartableSystem("jpaxos", replicas=5, crash_model="full")
    nodes.give(R3, R2, Prepare(3, 0))
    nodes.restart(R2)
    nodes.lose()
    nodes.give(R0, R2, Propose(0, 0, b"a", 0))
    nodes.give(R1, R2, Prepare(1, 0))
    assert nodes.on_wire(Accept, PrepareOk) == []


def test_a_restarted_leader_is_replaced_at_once() -> None:
    """It may have forgotten proposals of the old view."""
    nodes = RestartableSystem("jpaxos", crash_model="full")
    nodes.serve(0, *REQUESTS)
    nodes.restart(R0)
    assert not nodes.replicas[0].ordering.is_leader
    nodes.settle()
    assert [each.ordering.view for each in nodes.replicas.values()] == [1, 1, 1]
    assert nodes.serve(1, (9, 1)) == [(9, 1)]


@BOTH
def test_acknowledged_requests_survive_a_crash_of_all_replicas(protocol: str) -> None:
    nodes = RestartableSystem(protocol, crash_model="full")
    assert sorted(nodes.serve(0, *REQUESTS)) == REQUESTS
    order = nodes.executed(0)
    nodes.restart(*list(nodes.nodes))
    nodes.pass_time(5)
    nodes.serve(nodes.replicas[0].ordering.leader, (9, 1))
    nodes.pass_time(1)
    assert [nodes.executed(host) for host in range(3)] == [[*order, *commands((9, 1))]] * 3


@BOTH
def test_a_replica_can_continue_from_any_prefix_of_its_journal(protocol: str) -> None:
    """A crash may cut off any part of the lazy records at the end."""
    nodes = RestartableSystem(protocol, crash_model="full")
    nodes.serve(0, *REQUESTS)
    order = nodes.executed(1)
    records = [store.record for store in nodes.stored[R1]]
    for size in range(1, len(records) + 1):
        service = Echo()
        node = PROTOCOLS.find(protocol).replica(1, nodes.config, service, records[:size])
        node.start(0.0)
        while node.drain():
            pass
        assert service.executed == order[: len(service.executed)]
    assert service.executed == order


# --- Checkpoints ----------------------------------------------------------------------------------


def test_a_checkpoint_replaces_the_journal_before_new_decisions_are_stored() -> None:
    """Otherwise an overruled vote would look decided if a crash cut off the checkpoint."""
    overruled, chosen = requests((0, 1)), requests((1, 1))
    source = started("jpaxos", 1, n=5)
    source.executor.execute(chosen)
    state = source.executor.snapshot()
    lagging_replica = started("jpaxos", 2, n=5)
    exchange(lagging_replica, R0, Propose(0, 0, overruled, 0))
    exchange(lagging_replica, R1, LogTruncated(1))
    snapshot = SnapshotChunk(0, 1, 1, 0, len(state), state, checksum=zlib.crc32(state))
    lagging_replica.on_message(R1, snapshot, 0.0)
    effects: list[Effect] = []
    while more := lagging_replica.drain():
        effects += more
    written = [effect for effect in effects if isinstance(effect, Store | ReplaceRecords)]
    assert isinstance(written[0], ReplaceRecords)


def test_a_journal_above_its_limit_needs_a_checkpoint() -> None:
    state, out = journal("full", journal_bytes_max=100)
    state.start()
    assert not state.needs_checkpoint
    state.vote(0, 0, bytes(100))
    assert state.needs_checkpoint
    state.rewrite([Checkpoint(1, bytes(1000)), PromiseRecord(4)])
    assert not state.needs_checkpoint, "the checkpoint itself does not count"
    rewrite = out.drain()[-1]
    assert isinstance(rewrite, ReplaceRecords)
    assert decode(rewrite.records) == [StartRecord(1), Checkpoint(1, bytes(1000)), PromiseRecord(4)]


def test_a_restarted_node_does_not_keep_its_old_journal_in_memory() -> None:
    former, out = journal("full")
    write_everything(former)
    records = [effect.record for effect in out.drain() if isinstance(effect, Store)]
    restarted, _ = journal("full", *records)
    assert len(restarted.recovered_records) == len(records)
    restarted.start()
    assert restarted.recovered_records == []


def test_records_of_former_incarnations_count_towards_the_limit() -> None:
    state, out = journal("full")
    state.vote(0, 0, bytes(100))
    (store,) = out.drain()
    assert isinstance(store, Store)
    assert journal("full", store.record, journal_bytes_max=100)[0].needs_checkpoint


@BOTH
def test_a_checkpoint_replaces_earlier_records(protocol: str) -> None:
    asked = [(client, sequence) for sequence in range(1, 6) for client in range(4)]
    nodes = RestartableSystem(protocol, crash_model="full", journal_bytes_max=600)
    for each in asked:
        nodes.serve(0, each)
        for host in range(3):
            nodes.expire(replica(host), "heartbeat")
        nodes.settle()
    for host in range(3):
        found = nodes.written(replica(host))
        assert [type(record) for record in found[:3]] == [StartRecord, Checkpoint, PromiseRecord]
        journal_bytes = sum(len(s.record) for s in nodes.stored[replica(host)])
        assert journal_bytes < len(nodes.executor(host).snapshot()) + 3 * 600


@BOTH
def test_a_replica_restarts_from_a_checkpoint_and_later_records(protocol: str) -> None:
    asked = [(client, sequence) for sequence in range(1, 6) for client in range(4)]
    nodes = RestartableSystem(protocol, crash_model="full", journal_bytes_max=600)
    nodes.serve(0, *asked)
    nodes.restart(R1)
    nodes.pass_time(2)
    nodes.serve(0, (9, 1), (3, 5))
    nodes.pass_time(2)
    assert nodes.executed(1) == nodes.executed(0) == commands(*asked, (9, 1))
    assert nodes.executor(1).digests.last == nodes.executor(0).digests.last


def test_a_checkpoint_includes_undecided_votes_and_unexecuted_payloads() -> None:
    nodes = RestartableSystem("spaxos", replicas=5, crash_model="full", journal_bytes_max=1)
    nodes.give(C0, R1, BatchPayload(0, 1, requests((1, 1))))
    nodes.give(R0, R1, Propose(0, 0, b"", 0))
    found = nodes.written(R1)
    assert AcceptRecord(0, 0, b"") in found
    assert PayloadRecord(0, 1, requests((1, 1))) in found
    nodes.restart(R1)
    nodes.lose()
    nodes.give(R2, R1, Prepare(2, 0))
    assert [e.message for e in nodes.on_wire(PrepareOk)] == [
        PrepareOk(2, 0, [Accepted(0, 0, b"")], [])
    ]
    nodes.give(C0, R1, BatchPayload(0, 1, requests((1, 1))))
    assert BatchAck([1, 0, 0, 0, 0], []) in [e.message for e in nodes.on_wire(BatchAck)]


@BOTH
def test_a_replica_behind_a_gap_writes_its_backlog_once(protocol: str) -> None:
    """Copying the backlog at each checkpoint would take all the time of its disk."""
    config = Config(protocol=protocol, crash_model="full", journal_bytes_max=200_000)
    node = PROTOCOLS.find(protocol).replica(1, config, Echo(), ())
    batch = requests(*((0, sequence) for sequence in range(1, 601)))
    written_bytes = 0
    for number in range(1, 201):
        if protocol == "spaxos":
            node.on_message(C0, BatchPayload(0, number + 1, batch), 0.0)
        else:
            node.on_message(R0, Propose(0, number, batch, 0), 0.0)
        for effect in node.drain():
            written_bytes += size_of(effect) if isinstance(effect, Write) else 0
    assert written_bytes == pytest.approx(200 * len(batch), rel=0.05)


def test_a_postponed_checkpoint_is_due_again_after_another_limit() -> None:
    state, _ = journal("full", journal_bytes_max=100_000)
    backlog = [AcceptRecord(instance, 0, bytes(110_000)) for instance in range(3)]
    for vote in backlog[:2]:
        state.vote(vote.instance, vote.view, vote.value)
    assert state.postpone_checkpoint(backlog[:2])
    assert not state.needs_checkpoint
    state.vote(2, 0, backlog[2].value)
    assert state.needs_checkpoint
    assert not state.postpone_checkpoint(backlog[2:])
    state.rewrite(backlog[2:])
    state.vote(3, 0, bytes(110_000))
    assert state.needs_checkpoint


def test_a_candidate_asks_again_for_decisions_that_a_restart_has_undone() -> None:
    """Replica 1 has promised, knows a decision and forgets it. Only its vote survives."""
    nodes = RestartableSystem("jpaxos", replicas=5, crash_model="full", accept_to="leader")
    nodes.ask(0, (1, 1))
    nodes.lose(Propose, to=R3)
    nodes.lose(Propose, to=R4)
    nodes.settle_for_clients()
    assert nodes.replicas[0].ordering.log.first_undecided == 1
    nodes.replicas[4].suspect_leader(nodes.now)
    nodes.drain(R4)
    nodes.lose(Prepare, to=R0)
    nodes.lose(Prepare, to=R2)
    nodes.deliver(Prepare)
    nodes.lose(PrepareOk, sender=R1)
    nodes.deliver(PrepareOk)
    nodes.expire(R0, HEARTBEAT)
    nodes.deliver(Alive, to=R1)
    nodes.expire(R1, CATCH_UP)
    nodes.deliver(CatchUpQuery)
    nodes.deliver(CatchUpResponse)
    nodes.crash(R0)
    nodes.crash(R2)
    while not nodes.on_wire(Prepare, to=R1):
        nodes.expire(R4, RETRANSMIT)
    nodes.deliver(Prepare)
    nodes.deliver(PrepareOk)
    assert nodes.replicas[1].ordering.log.first_undecided == 1
    nodes.restart(R1)
    assert nodes.replicas[1].ordering.log.first_undecided == 0
    nodes.pass_time(10.0)
    assert nodes.replicas[4].ordering.is_leader
