"""Snapshots are sent in chunks to replicas that need dropped instances."""

import zlib
from collections import deque
from typing import Any

import msgspec
import pytest

from actors.protocols.config import Config
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.log.peers import Peers
from actors.protocols.log.retention import INSTALL_BYTES_PER_S
from actors.protocols.log.snapshot_transfer import (
    SNAPSHOT,
    SNAPSHOT_BYTES_MAX,
    SnapshotTransfer,
    StateSnapshot,
)
from actors.protocols.messages import (
    Accept,
    LogTruncated,
    Message,
    Probe,
    Propose,
    SnapshotChunk,
    SnapshotQuery,
)
from actors.protocols.node import EffectBuffer, Send, SetTimer
from actors.protocols.spaxos.batch_ids import encode_ids
from actors.protocols.spaxos.messages import BatchPayload, BatchQuery
from actors.protocols.types import MAX_RESTARTS, BatchId, Instance, RemoteProtocolError
from tests.actors.protocols.manual_network import coordinator, replica, replied, requests
from tests.actors.protocols.restartable_system import RestartableSystem, commands

R0, R1, R2 = map(replica, range(3))
C0 = coordinator(0)
BOTH = pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
STATE = bytes(range(230))
PART_BYTES = 100


class Endpoint:
    """One side of a transfer. As the source it sends `state`, in bursts of up to `chunks`."""

    def __init__(
        self, instance: Instance = 7, batches: int = 9, state: bytes = STATE, chunks: int = 1
    ) -> None:
        self.now = 0.0
        self.start: Instance = 0
        self.state = StateSnapshot(instance, batches, state)
        self.out = EffectBuffer()
        config = Config(
            retransmit_timeout_ms=100,
            frame_bytes_max=16 * PART_BYTES,
            queue_bytes_max=2 * chunks * PART_BYTES,
        )
        self.snapshots = SnapshotTransfer(Peers(2, config), config, self.out)
        self.timer_at: float | None = None

    def sent(self) -> list[Message]:
        found: list[Message] = []
        for effect in self.out.drain():
            if isinstance(effect, SetTimer):
                assert effect.name == SNAPSHOT
                self.timer_at = effect.at
            elif isinstance(effect, Send) and not isinstance(effect.message, Probe):
                found.append(effect.message)
        return found

    def fetch(self, source: int = 0) -> list[Message]:
        self.snapshots.fetch(source, self.now)
        return self.sent()

    def give(self, query: Message, sender: int = 2) -> SnapshotChunk:
        """Respond to a query for a chunk."""
        assert isinstance(query, SnapshotQuery)
        self.snapshots.on_query(sender, query, lambda: self.state, 0, self.start)
        (answer,) = self.sent()
        assert isinstance(answer, SnapshotChunk)
        return answer

    def take(self, part: SnapshotChunk, sender: int = 0) -> StateSnapshot | None:
        return self.snapshots.on_chunk(sender, part, self.now)

    def expire(self) -> list[Message]:
        assert self.timer_at is not None
        self.now, self.timer_at = self.timer_at, None
        self.out.record_expiry(SNAPSHOT)
        self.snapshots.on_timer(self.now)
        return self.sent()


def transfer(source: Endpoint, target: Endpoint, query: Message) -> StateSnapshot:
    """Run a transfer from a query to its end; return the received snapshot."""
    for _ in range(20):
        taken = target.take(source.give(query))
        if taken is not None:
            return taken
        (query,) = target.sent()
    raise AssertionError("no end")


# --- A transfer -----------------------------------------------------------------------------------


@pytest.mark.parametrize("state_bytes", [0, 1, 99, 100, 101, 200, 256])
def test_a_snapshot_arrives_unchanged_in_any_number_of_chunks(state_bytes: int) -> None:
    source, target = Endpoint(state=bytes(range(state_bytes))), Endpoint()
    assert transfer(source, target, *target.fetch()) == source.state
    assert source.snapshots.sent_count == 1


def test_two_snapshots_of_one_state_are_not_joined() -> None:
    """The source restarts, and its service writes the same state in another order."""
    target, restarted = Endpoint(), Endpoint(state=STATE[::-1])
    target.take(Endpoint().give(*target.fetch()))
    assert transfer(restarted, target, *target.sent()) == restarted.state


def test_a_damaged_snapshot_is_not_installed() -> None:
    target = Endpoint()
    chunk = Endpoint(state=b"state").give(*target.fetch())
    with pytest.raises(RemoteProtocolError, match="checksum"):
        target.take(msgspec.structs.replace(chunk, part=b"stale"))


def test_chunks_are_requested_one_after_the_other() -> None:
    source, target = Endpoint(), Endpoint()
    queries = target.fetch()
    parts = []
    while queries:
        parts.append(source.give(queries[-1]))
        target.take(parts[-1])
        queries = target.sent()
        assert len(queries) <= 1
    assert [(part.offset, part.part) for part in parts] == [
        (0, STATE[:100]),
        (100, STATE[100:200]),
        (200, STATE[200:]),
    ]


def test_all_chunks_are_of_the_state_at_the_first_query() -> None:
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch()
    target.take(source.give(query))
    before, source.state = source.state, StateSnapshot(8, 10, bytes(500))
    (query,) = target.sent()
    assert transfer(source, target, query) == before


def test_each_receiver_gets_a_snapshot_of_its_own() -> None:
    """With a shared snapshot, one receiver would restart when the other needs a newer one."""
    source, first, second = Endpoint(), Endpoint(), Endpoint()
    (query,) = first.fetch()
    first.take(source.give(query, sender=1))
    before, source.state = source.state, StateSnapshot(8, 10, STATE)
    taken = []
    (second_query,) = second.fetch()
    second.take(source.give(second_query, sender=2))
    for _ in range(2):
        taken.append(first.take(source.give(*first.sent(), sender=1)))
        taken.append(second.take(source.give(*second.sent(), sender=2)))
    assert taken == [None, None, before, source.state]


def test_an_unfinished_snapshot_is_not_sent_to_another_replica() -> None:
    """The source may have dropped the payloads that follow it."""
    source, failed, target = Endpoint(), Endpoint(), Endpoint()
    source.give(*failed.fetch(), sender=1)
    source.state = StateSnapshot(8, 10, STATE)
    assert source.give(*target.fetch(), sender=2).batches == 10


def test_a_replica_receives_one_snapshot_at_a_time() -> None:
    target = Endpoint()
    assert target.fetch(0)
    assert target.fetch(0) == []
    assert target.fetch(1) == []


def test_a_replica_can_receive_another_snapshot() -> None:
    source, target = Endpoint(), Endpoint()
    transfer(source, target, *target.fetch())
    source.state = StateSnapshot(30, 40, b"another")
    assert transfer(source, target, *target.fetch()) == source.state


# --- Bursts ---------------------------------------------------------------------------------------


def burst(source: Endpoint, query: Any) -> list[Any]:
    source.snapshots.on_query(2, query, lambda: source.state, 0, source.start)
    return source.sent()


def test_bursts_grow_and_their_chunks_may_be_reordered_and_repeated() -> None:
    source, target = Endpoint(state=STATE * 10, chunks=9), Endpoint(chunks=9)
    lengths, taken = [], []
    queries = target.fetch()
    while queries:
        chunks = burst(source, *queries)
        lengths.append(len(chunks))
        taken += [target.take(chunk) for chunk in 2 * chunks[::-1]]
        queries = target.sent()
    assert lengths == [1, 4, 9, 9]
    assert [each for each in taken if each] == [source.state]


def test_a_loss_in_the_last_burst_does_not_restart_the_transfer() -> None:
    source, target = Endpoint(chunks=9), Endpoint(chunks=9)
    target.take(source.give(*target.fetch()))
    _, last = burst(source, *target.sent())
    target.take(last)
    before, source.state = source.state, StateSnapshot(8, 10, bytes(500))
    (query,) = target.expire() or target.expire()
    assert target.take(source.give(query)) == before


def test_offers_of_others_wait_while_the_log_after_a_snapshot_arrives() -> None:
    source, target = Endpoint(instance=7), Endpoint()
    transfer(source, target, *target.fetch(0))
    is_needless = target.snapshots.is_offer_needless
    assert not is_needless(0, executed=7, now=0.1)
    assert is_needless(1, executed=8, now=0.9)
    assert is_needless(1, executed=8, now=1.8)
    assert not is_needless(1, executed=8, now=2.0)


# --- Lost messages --------------------------------------------------------------------------------


@pytest.mark.parametrize("lost", [0, 1, 2])
def test_a_lost_chunk_is_requested_again(lost: int) -> None:
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch()
    for _ in range(lost):
        target.take(source.give(query))
        (query,) = target.sent()
    source.give(query)  # Lost on the way.
    (repeated,) = target.expire() or target.expire()
    assert isinstance(query, SnapshotQuery)
    assert repeated in (query, SnapshotQuery(0, 0))
    assert transfer(source, target, repeated) == source.state


def test_each_chunk_has_its_own_time() -> None:
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch()
    target.now = 0.06
    target.take(source.give(query))
    target.sent()
    assert target.expire() == [], "the time for the next one has only begun"


def test_a_repeated_chunk_counts_once() -> None:
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch()
    part = source.give(query)
    target.take(part)
    (query,) = target.sent()
    assert target.take(part) is None
    assert target.sent() == []
    assert transfer(source, target, query) == source.state


def test_a_failed_source_is_replaced() -> None:
    failed, other, target = Endpoint(), Endpoint(12, 20, b"later" * 50), Endpoint()
    (query,) = target.fetch(0)
    target.take(failed.give(query))
    target.sent()
    while target.timer_at is not None:
        target.expire()
    (query,) = target.fetch(1)
    assert query == SnapshotQuery(0, 0), "nothing is left of the first"
    for _ in range(5):
        taken = target.take(other.give(query), sender=1)
        if taken:
            break
        (query,) = target.sent()
    assert taken == other.state


def test_a_suspected_source_is_replaced_at_the_next_offer_however_slow_it_was() -> None:
    slow, target = Endpoint(), Endpoint()
    target.take(slow.give(*target.fetch(0)))
    target.sent()
    target.now = 1.5
    assert target.fetch(1) == [SnapshotQuery(0, 0)]


def test_queries_back_off_before_the_receiver_gives_up() -> None:
    """The chunk may be queued behind other messages."""
    target = Endpoint()
    target.fetch()
    queried_at_s = []
    while target.timer_at is not None:
        if target.expire():
            queried_at_s.append(round(target.now, 3))
    assert queried_at_s == [0.1, 0.3, 0.7]


def test_a_repeated_query_goes_to_the_latest_replica_that_has_offered_a_snapshot() -> None:
    """The first one may have failed."""
    other, target = Endpoint(state=b"short"), Endpoint()
    target.fetch(0)
    assert target.fetch(1) == []
    (query,) = target.expire()
    assert target.take(other.give(query), sender=1) == other.state


def test_the_first_answer_counts_however_late() -> None:
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch(0)
    while target.timer_at is not None:
        target.expire()
    target.fetch(1)
    target.take(source.give(query), sender=0)
    (query,) = target.sent()
    assert transfer(source, target, query) == source.state


@pytest.mark.parametrize("chunk_s", [0.01, 0.2, 1, 5])
def test_a_snapshot_arrives_however_slow_the_network_is(chunk_s: float) -> None:
    """Too many copies of a chunk would delay the next one for ever."""
    source, target = Endpoint(), Endpoint()
    arrivals: deque[tuple[float, SnapshotChunk]] = deque()
    taken = None
    queries = target.fetch()
    while taken is None:
        for query in queries:
            begins_at = max(target.now, arrivals[-1][0] if arrivals else 0.0)
            arrivals.append((begins_at + chunk_s, source.give(query)))
        if target.timer_at is None:  # Catch-up continues.
            queries = target.fetch()
        elif target.timer_at < arrivals[0][0]:
            queries = target.expire()
        else:
            target.now, part = arrivals.popleft()
            taken = target.take(part)
            queries = target.sent()
    assert taken == source.state
    assert target.now < 40 * chunk_s


def test_chunks_of_another_source_are_ignored() -> None:
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch(0)
    assert target.take(source.give(query), sender=1) is None
    assert target.sent() == []


def test_chunks_without_a_query_are_ignored() -> None:
    target = Endpoint()
    assert target.take(SnapshotChunk(0, 9, 7, 0, 1, b"x")) is None
    assert target.sent() == []


# --- Replaced snapshots ---------------------------------------------------------------------------


def test_a_source_that_has_dropped_its_snapshot_starts_a_new_one() -> None:
    """For example after a restart."""
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch()
    target.take(source.give(query))
    (query,) = target.sent()
    later = Endpoint(20, 30, b"what is executed by now" * 20)
    assert transfer(later, target, query) == later.state


def test_a_transfer_continues_with_an_equal_snapshot() -> None:
    """Snapshots after equally many batches are equal."""
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch()
    target.take(source.give(query))
    (query,) = target.sent()
    part = Endpoint().give(query)
    assert part.offset == PART_BYTES
    assert part.part == STATE[100:200]


def test_a_snapshot_takes_its_instance_from_its_first_chunk() -> None:
    """An empty value changes the instance, but not the number of batches."""
    source, target = Endpoint(7), Endpoint()
    (query,) = target.fetch()
    target.take(source.give(query))
    (query,) = target.sent()
    assert transfer(Endpoint(8), target, query) == source.state


def test_a_source_can_serve_two_receivers() -> None:
    source, one, other = Endpoint(), Endpoint(), Endpoint()
    (query,) = one.fetch()
    one.take(source.give(query, sender=1))
    (first,) = one.sent()
    (query,) = other.fetch()
    assert transfer(source, other, query) == source.state
    assert transfer(source, one, first) == source.state


def test_a_late_query_does_not_replace_the_snapshot_in_transfer() -> None:
    """Two series of queries would replace each other's snapshot for ever."""
    source, target = Endpoint(), Endpoint()
    (query,) = target.fetch()
    target.take(source.give(query))
    (query,) = target.sent()
    source.state = StateSnapshot(8, 10, STATE)
    source.give(SnapshotQuery(batches=5, offset=PART_BYTES))
    assert transfer(source, target, query).batches == 9


def test_a_transfer_ends_when_the_replica_has_caught_up_without_it() -> None:
    """The source may have replaced the snapshot, and would do so again and again."""
    source, target = Endpoint(instance=7), Endpoint()
    (query,) = target.fetch()
    target.take(source.give(query))
    target.snapshots.abandon(executed=7)
    (query,) = target.sent()
    part = source.give(query)
    target.snapshots.abandon(executed=8)
    assert target.take(part) is None
    assert target.sent() == []


def test_a_source_drops_a_snapshot_that_its_receiver_needs_no_longer() -> None:
    source, target = Endpoint(instance=7), Endpoint()
    first = source.give(*target.fetch())
    source.state = StateSnapshot(8, 10, STATE)
    source.snapshots.release(2, executed=7)
    assert source.give(SnapshotQuery(0, 0)) == first
    source.snapshots.release(2, executed=8)
    assert source.give(SnapshotQuery(0, 0)).batches == 10


def test_a_snapshot_older_than_the_log_is_replaced() -> None:
    """The log lacks the instances that follow it."""
    source, target = Endpoint(7), Endpoint()
    (query,) = target.fetch()
    target.take(source.give(query))
    (query,) = target.sent()
    source.state = StateSnapshot(50, 60, b"and what is executed later")
    source.start = 20
    assert transfer(source, target, query) == source.state


@pytest.mark.parametrize(
    ("total_bytes", "part"), [(3, b"four"), (-1, b""), (SNAPSHOT_BYTES_MAX + 1, b"part")]
)
def test_an_invalid_size_is_rejected(total_bytes: int, part: bytes) -> None:
    target = Endpoint()
    target.fetch()
    with pytest.raises(RemoteProtocolError):
        target.take(SnapshotChunk(0, 9, 7, 0, total_bytes, part))
    assert target.expire(), "it still looks for a snapshot"


# --- Whole replicas -------------------------------------------------------------------------------


MISSED_REQUESTS = [(client, 1) for client in range(30)]


def lagging_system(protocol: str, **settings: object) -> RestartableSystem:
    """Return a system where replica 2 received nothing during `MISSED_REQUESTS`.

    By default the others have dropped some of these from their logs.
    """
    nodes = RestartableSystem(protocol, **{"retained_log_bytes_max": 1000, "window": 1, **settings})
    nodes.settle()
    nodes.serve(2 if protocol == "spaxos" else 0, (30, 1))
    nodes.pass_time(1)
    for each in MISSED_REQUESTS:
        nodes.ask(0, each)
        nodes.settle(without=lambda envelope: R2 in envelope[:2])
    for host in (0, 1):
        nodes.expire(replica(host), "heartbeat")
        nodes.lose(to=R2)
    nodes.settle()
    return nodes


@BOTH
def test_log_and_payloads_stay_bounded_while_a_replica_is_disconnected(protocol: str) -> None:
    retained_log_bytes_max = 3000
    nodes = RestartableSystem(protocol, retained_log_bytes_max=retained_log_bytes_max)
    nodes.crash(R2)
    instances, batches = 0.0, 0.0
    for sequence in range(1, 200):
        nodes.serve(0, (sequence % 40, sequence))
        for address in (R0, R1):
            nodes.expire(address, "heartbeat")
        nodes.settle()
        for gauges in (nodes.replicas[0].gauges(), nodes.replicas[1].gauges()):
            instances = max(instances, gauges["log_instances"])
            batches = max(batches, gauges.get("stored_batches", 0))
    assert 1 < instances <= retained_log_bytes_max / ENTRY_BYTES + 2
    assert batches <= retained_log_bytes_max / ENTRY_BYTES + 2


@BOTH
def test_a_source_retains_more_until_its_receiver_is_silent(protocol: str) -> None:
    nodes = RestartableSystem(protocol, retained_log_bytes_max=1)
    nodes.crash(R2)
    nodes.give(R2, R0, SnapshotQuery(0, 0))
    for client in range(5):
        nodes.serve(0, (client, 1))
    nodes.pass_time(0.5)
    gauges = nodes.replicas[0].gauges()
    assert gauges["log_instances"] == gauges.get("stored_batches", 5) == 5
    nodes.pass_time(1)
    gauges = nodes.replicas[0].gauges()
    assert gauges["log_instances"] == gauges.get("stored_batches", 0) == 0


@BOTH
def test_a_receiver_may_be_silent_for_longer_while_it_stores_a_large_snapshot(
    protocol: str,
) -> None:
    nodes = RestartableSystem(protocol, retained_log_bytes_max=1)
    nodes.services[0].executed.append(bytes(3 * INSTALL_BYTES_PER_S))
    nodes.crash(R2)
    nodes.give(R2, R0, SnapshotQuery(0, 0))
    nodes.services[0].executed.clear()
    nodes.serve(0, (0, 1))
    nodes.pass_time(2.5)
    assert nodes.replicas[0].gauges()["log_instances"] == 1
    nodes.pass_time(1)
    assert nodes.replicas[0].gauges()["log_instances"] == 0


@BOTH
def test_a_replica_that_lags_little_needs_no_snapshot(protocol: str) -> None:
    nodes = lagging_system(protocol, retained_log_bytes_max=1 << 20)
    nodes.pass_time(3)
    assert nodes.executed(2) == nodes.executed(0)
    assert nodes.replicas[2].counts()["snapshots_installed"] == 0


@BOTH
def test_a_replica_that_lags_far_continues_from_a_snapshot(protocol: str) -> None:
    nodes = lagging_system(protocol)
    assert nodes.replicas[0].gauges()["log_instances"] < len(MISSED_REQUESTS)
    nodes.pass_time(3)
    assert nodes.replicas[2].counts()["snapshots_installed"] >= 1
    assert nodes.executed(2) == nodes.executed(0)
    nodes.serve(0, (31, 1))
    nodes.pass_time(1)
    assert nodes.executed(2) == nodes.executed(0) == nodes.executed(1)
    assert nodes.executor(2).digests.last == nodes.executor(0).digests.last
    assert nodes.executor(2).batches == nodes.executor(0).batches


@BOTH
def test_after_a_snapshot_the_replica_can_form_a_majority(protocol: str) -> None:
    nodes = lagging_system(protocol)
    nodes.pass_time(3)
    nodes.crash(R0)
    nodes.pass_time(5)
    leader = nodes.replicas[2].ordering.leader
    assert nodes.serve(leader, (31, 1)) == [(31, 1)]
    assert nodes.executed(2)[-1] == nodes.executed(1)[-1] == commands((31, 1))[0]


@BOTH
def test_requests_covered_by_a_snapshot_are_not_executed_again(protocol: str) -> None:
    """Neither as retries nor in another batch."""
    nodes = lagging_system(protocol)
    nodes.pass_time(3)
    nodes.replicas[2].suspect_leader(nodes.now)
    nodes.drain(R2)
    nodes.pass_time(1)
    assert nodes.serve(2, MISSED_REQUESTS[0], MISSED_REQUESTS[-1]) == [
        MISSED_REQUESTS[0],
        MISSED_REQUESTS[-1],
    ]
    nodes.pass_time(1)
    assert sorted(nodes.executed(2)) == commands(*MISSED_REQUESTS, (30, 1))
    assert nodes.executor(2).execution_count.max() == 1


def test_clients_get_replies_to_requests_that_a_snapshot_covers() -> None:
    """No other host would reply."""
    nodes = lagging_system("spaxos")
    for host, asked in [(2, (31, 1)), *((0, (client, 2)) for client in range(30))]:
        nodes.ask(host, asked)
        nodes.settle(without=lambda envelope: R2 in envelope[:2])
    assert commands((31, 1))[0] in nodes.executed(0)
    assert (31, 1) in replied(nodes.pass_time(3))
    assert nodes.executed(2) == nodes.executed(0)


@BOTH
def test_a_replica_does_not_fetch_an_older_snapshot(protocol: str) -> None:
    """LogTruncated may arrive late."""
    nodes = RestartableSystem(protocol)
    nodes.serve(0, (1, 1), (2, 1))
    nodes.lose()
    nodes.give(R1, R0, LogTruncated(1))
    assert nodes.on_wire(SnapshotQuery) == []


@pytest.mark.parametrize("protocol", ["spaxos", "mandator", "sraft"])
@pytest.mark.parametrize("has_caught_up", [True, False])
def test_an_offer_for_a_dropped_batch_counts_only_while_that_batch_is_missing(
    protocol: str, has_caught_up: bool
) -> None:
    """The source is ahead in both cases, so its position does not show that the offer is late."""
    nodes = RestartableSystem(protocol, retained_log_bytes_max=1)
    nodes.ask(0, (1, 1))
    (payload,) = nodes.on_wire(BatchPayload, to=R2)
    nodes.settle(without=lambda envelope: R2 in envelope[:2])
    nodes.lose()
    nodes.give(R2, R1, BatchQuery(0, [1]))
    (offer,) = nodes.on_wire(LogTruncated, to=R2)
    if has_caught_up:
        nodes.give(C0, R2, payload.message)
    nodes.give(R1, R2, offer.message)
    assert bool(nodes.on_wire(SnapshotQuery)) != has_caught_up


@BOTH
def test_invalid_snapshots_are_rejected(protocol: str) -> None:
    nodes = RestartableSystem(protocol)
    nodes.give(R1, R2, LogTruncated(5))
    assert nodes.on_wire(SnapshotQuery, to=R1)
    with pytest.raises(RemoteProtocolError):
        nodes.give(R1, R2, SnapshotChunk(0, 9, 7, 0, 4, b"junk", checksum=zlib.crc32(b"junk")))


@BOTH
def test_a_replica_stores_a_checkpoint_after_a_snapshot(protocol: str) -> None:
    """The old journal cannot restore its state."""
    nodes = lagging_system(protocol, crash_model="full")
    nodes.pass_time(3)
    assert nodes.replicas[2].counts()["snapshots_installed"] >= 1
    nodes.restart(R2)
    assert nodes.executed(2)
    nodes.pass_time(3)
    assert nodes.executed(2) == nodes.executed(0)


def test_a_leader_replies_to_requests_that_a_snapshot_covers() -> None:
    """The followers count the votes, which do not reach the leader, and truncate their logs."""
    nodes = RestartableSystem("jpaxos", accept_to="all", retained_log_bytes_max=1)
    nodes.ask(0, (7, 1))
    sent = nodes.pass_time(1, without=lambda each: isinstance(each.message, Accept))
    assert nodes.replicas[0].counts()["snapshots_installed"] == 1
    assert replied(sent) == [(7, 1)]


def test_a_recovering_replica_offers_no_snapshot() -> None:
    """It would not send one, and the other replica would keep asking it."""
    nodes = RestartableSystem("spaxos", crash_model="epoch", retained_log_bytes_max=1)
    nodes.serve(0, (7, 1), (7, 2))
    nodes.pass_time(1)
    nodes.restart(R2)
    nodes.pass_time(3, without=lambda each: each[:2] == (R1, R2))
    assert nodes.executed(2) == commands((7, 1), (7, 2))
    assert nodes.replicas[2].ordering.is_recovering
    nodes.give(R1, R2, BatchQuery(0, [1]))
    assert nodes.on_wire(BatchPayload, LogTruncated) == []


@BOTH
def test_a_replica_that_has_lost_its_state_recovers_from_a_snapshot(protocol: str) -> None:
    nodes = RestartableSystem(protocol, crash_model="epoch", retained_log_bytes_max=1000)
    nodes.settle()
    nodes.crash(R2)
    for each in MISSED_REQUESTS:
        nodes.serve(0, each)
        nodes.pass_time(0.2)
    nodes.revive(R2)
    nodes.pass_time(5)
    assert not nodes.replicas[2].ordering.is_recovering
    assert nodes.executed(2) == nodes.executed(0)
    assert nodes.replicas[2].counts()["snapshots_installed"] >= 1


def test_an_id_covered_by_a_snapshot_is_ignored_if_it_is_ordered_again() -> None:
    nodes = lagging_system("spaxos")
    nodes.pass_time(3)
    batches = nodes.executor(2).batches
    nodes.replicas[0].ordering.propose(encode_ids([BatchId(0, 1)]), nodes.now)
    nodes.drain(R0)
    nodes.settle()
    assert nodes.serve(0, (31, 1)) == [(31, 1)]
    assert nodes.executor(2).batches == batches + 1
    assert nodes.executed(2) == nodes.executed(0)


def test_a_snapshot_with_invalid_origins_is_rejected_and_has_no_effect() -> None:
    nodes = RestartableSystem("spaxos")
    nodes.serve(0, (1, 1))
    nodes.pass_time(0.2)
    state, executed = msgspec.msgpack.decode(nodes.executor(0).snapshot())
    state = msgspec.msgpack.encode((state, executed * (3 * MAX_RESTARTS + 1)))
    with pytest.raises(RemoteProtocolError):
        nodes.executor(1).restore(state)
    assert nodes.executed(1) == commands((1, 1))


def test_replicas_that_have_executed_the_same_take_the_same_snapshot() -> None:
    """One of them knows of a coordinator that has restarted."""
    nodes = RestartableSystem("spaxos")
    nodes.serve(0, (1, 1))
    nodes.pass_time(0.2)
    nodes.give(C0, R1, BatchPayload(3, 1, requests((2, 1))))
    assert nodes.executor(1).snapshot() == nodes.executor(0).snapshot()


def test_a_snapshot_can_be_taken_in_the_middle_of_an_instance() -> None:
    """Only the batches that it covers are skipped."""
    nodes = RestartableSystem("spaxos")
    nodes.lose()
    first, second = (BatchPayload(0, s, requests((s, 1))) for s in (1, 2))
    propose = Propose(0, 0, encode_ids([BatchId(0, 1), BatchId(0, 2)]), 0)
    nodes.give(C0, R1, first)
    nodes.give(R0, R1, propose)
    assert nodes.executed(1) == commands((1, 1))
    nodes.lose()
    nodes.give(R1, R2, LogTruncated(0))
    nodes.deliver(SnapshotQuery)
    while nodes.on_wire(SnapshotChunk):
        nodes.deliver(SnapshotChunk)
        nodes.deliver(SnapshotQuery)
    assert nodes.executed(2) == commands((1, 1))
    nodes.give(R0, R2, propose)
    for host in (R1, R2):
        nodes.give(C0, host, second)
    assert nodes.executed(1) == nodes.executed(2) == commands((1, 1), (2, 1))
    assert nodes.executor(1).digests.last == nodes.executor(2).digests.last
