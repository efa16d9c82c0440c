"""Replicas acknowledge batches, fetch missing ones and drop executed ones."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.config import Config
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.log.peers import Peers
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.messages import Message, Probe
from actors.protocols.node import EffectBuffer, Send, SetTimer
from actors.protocols.spaxos.batch_ids import SequenceSet
from actors.protocols.spaxos.dissemination import ACK, Dissemination
from actors.protocols.spaxos.fetching import FETCH
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchQuery, BatchStatus
from actors.protocols.spaxos.stability import stable_up_to
from actors.protocols.types import MAX_RESTARTS, BatchId, NodeId, RemoteProtocolError
from tests.actors.protocols.manual_network import CLIENT_ACTOR, coordinator, replica, requests

CLIENTS = 10
ME = 1
ANSWER_BYTES = Config().response_bytes_max
FETCH_BATCHES_MAX = Config().fetch_batches_max


class LocalReplica:
    """The dissemination of replica 1."""

    def __init__(self, n: int = 3, **settings: float) -> None:
        config = Config(replicas=n, clients=CLIENTS, **settings)
        self.n = n
        self.now = 0.0
        self.timers: dict[str, float] = {}
        self.out = EffectBuffer()
        me = ME if n > 1 else 0
        journal, epochs = DurableState(config, self.out, ()), IncarnationVector(me, config, 1)
        self.peers = Peers(me, config)
        self.dissemination = Dissemination(self.peers, config, journal, epochs, self.out)
        self.payloads, self.stability = self.dissemination.payloads, self.dissemination.stability
        self.fetcher = self.dissemination.fetcher

    def payload(self, origin: int, *sequences: int) -> list[tuple[NodeId, Message]]:
        """Deliver payloads; return the sent messages."""
        for sequence in sequences:
            message = BatchPayload(origin, sequence, requests((origin, sequence)))
            self.dissemination.on_payload(coordinator(origin), message, self.now)
        return self.flush()

    def ack(self, sender: int, *held: int) -> list[tuple[NodeId, Message]]:
        self.dissemination.on_ack(sender, BatchAck(list(held), []), self.now)
        return self.flush()

    def flush(self, *, piggyback: bool = True) -> list[tuple[NodeId, Message]]:
        self.dissemination.send_pending_acks(self.now, piggyback=piggyback)
        return self.sent()

    def sent(self) -> list[tuple[NodeId, Message]]:
        sends = []
        for effect in self.out.drain():
            if isinstance(effect, SetTimer):
                self.timers[effect.name] = effect.at
            elif isinstance(effect, Send) and not isinstance(effect.message, Probe):
                sends += [(to, effect.message) for to in effect.to]
        return sends

    def expire(self, name: str) -> list[tuple[NodeId, Message]]:
        self.now = max(self.now, self.timers.pop(name))
        self.out.record_expiry(name)
        if name == FETCH:
            self.fetcher.on_timer(self.now)
        return self.flush(piggyback=False)


def acks(sent: list[tuple[NodeId, Message]]) -> list[list[int]]:
    return [message.held for _, message in sent if isinstance(message, BatchAck)]


def fetches(sent: list[tuple[NodeId, Message]]) -> list[tuple[int, int, list[int]]]:
    return [
        (to.number, message.origin, message.sequences)
        for to, message in sent
        if isinstance(message, BatchQuery)
    ]


# --- Acknowledging --------------------------------------------------------------------------------


def test_a_payload_is_acknowledged_to_all_other_replicas() -> None:
    assert LocalReplica(5).payload(0, 1) == [
        (replica(i), BatchAck([1, 0, 0, 0, 0], [])) for i in (0, 2, 3, 4)
    ]


def test_acks_are_cumulative_and_end_before_a_gap() -> None:
    local = LocalReplica()
    assert acks(local.payload(0, 1)) == [[1, 0, 0]] * 2
    assert acks(local.payload(0, 3, 4)) == [[1, 0, 0]] * 2
    assert acks(local.payload(0, 2)) == [[4, 0, 0]] * 2


def test_payloads_of_one_drain_share_one_ack() -> None:
    local = LocalReplica()
    for origin in range(3):
        message = BatchPayload(origin, 1, requests((1, 1)))
        local.dissemination.on_payload(coordinator(origin), message, local.now)
    assert acks(local.flush()) == [[1, 1, 1]] * 2


def test_a_repeated_payload_repeats_the_ack() -> None:
    """The first ack may have been lost."""
    local = LocalReplica()
    local.payload(0, 1)
    assert acks(local.payload(0, 1)) == [[1, 0, 0]] * 2
    assert len(local.payloads) == 1


def test_a_first_payload_is_not_replaced() -> None:
    local = LocalReplica()
    local.payload(0, 1)
    other = BatchPayload(0, 1, requests((9, 9)))
    local.dissemination.on_payload(replica(0), other, local.now)
    assert local.payloads.find(BatchId(0, 1)) == requests((0, 1))


def test_without_a_delay_acks_leave_immediately() -> None:
    local = LocalReplica(ack_delay_ms=0)
    message = BatchPayload(0, 1, requests((1, 1)))
    local.dissemination.on_payload(coordinator(0), message, local.now)
    assert len(acks(local.flush(piggyback=False))) == 2


def test_with_a_delay_an_ack_waits_for_a_broadcast_but_at_most_the_delay() -> None:
    local = LocalReplica(ack_delay_ms=50)
    message = BatchPayload(0, 1, requests((1, 1)))
    local.dissemination.on_payload(coordinator(0), message, local.now)
    assert acks(local.flush(piggyback=False)) == []
    assert acks(local.flush(piggyback=True)) == [[1, 0, 0]] * 2
    local.dissemination.on_payload(coordinator(2), BatchPayload(2, 1, requests((1, 1))), local.now)
    assert acks(local.flush(piggyback=False)) == []
    assert local.timers[ACK] == local.now + 0.05
    assert acks(local.expire(ACK)) == [[1, 0, 1]] * 2


def test_each_ack_is_sent_once() -> None:
    local = LocalReplica()
    local.payload(0, 1)
    assert local.flush() == []


def test_a_single_replica_acknowledges_only_to_its_coordinator() -> None:
    assert LocalReplica(1).payload(0, 1) == [(coordinator(0), BatchStatus(0, [1]))]


def test_heartbeats_repeat_acks_and_batch_status() -> None:
    local = LocalReplica()
    local.dissemination.on_heartbeat()
    assert local.sent() == []
    local.payload(ME, 1)
    local.dissemination.on_heartbeat()
    sent = local.sent()
    assert acks(sent) == [[0, 1, 0]] * 2
    assert (coordinator(ME), BatchStatus(ME, [0, 1, 0])) in sent


# --- Stability ------------------------------------------------------------------------------------


@pytest.mark.parametrize(("n", "holders"), [(1, 1), (3, 2), (5, 3), (7, 4)])
def test_a_batch_is_stable_when_f_plus_one_replicas_store_it(n: int, holders: int) -> None:
    local = LocalReplica(n)
    origin = n - 1
    local.payload(origin, 1)
    held = [0] * n
    held[origin] = 1
    others = [i for i in range(n) if i != ME]
    for count, other in enumerate(others[: holders - 1], 2):
        assert local.stability.stable[origin] == 0
        local.ack(other, *held)
        assert (local.stability.stable[origin] == 1) == (count == holders)
    assert local.stability.stable[origin] == 1


def test_repeated_acks_count_once() -> None:
    local = LocalReplica(5)
    local.payload(0, 1)
    for _ in range(3):
        local.ack(0, 1, 0, 0, 0, 0)
    assert local.stability.stable == [0] * 5


def test_a_batch_can_be_stable_without_the_local_replica() -> None:
    local = LocalReplica(3)
    local.ack(0, 2, 0, 0)
    local.ack(2, 1, 0, 0)
    assert local.stability.stable == [1, 0, 0]
    assert local.payloads.find(BatchId(0, 1)) is None


def test_a_late_ack_has_no_effect() -> None:
    local = LocalReplica()
    local.ack(0, 3, 3, 3)
    local.ack(2, 2, 2, 2)
    local.ack(0, 1, 1, 1)
    assert local.stability.stable == [2, 2, 2]


def test_the_coordinator_gets_the_status_of_its_own_batches_only() -> None:
    local = LocalReplica()
    local.payload(ME, 1)
    assert (coordinator(ME), BatchStatus(ME, [1, 1, 0])) in local.ack(0, 0, 1, 0)
    local.payload(0, 1)
    assert local.ack(0, 1, 1, 0) == []


@pytest.mark.parametrize(
    ("held", "holders", "stable"),
    [([3, 1, 2], 1, 3), ([3, 1, 2], 2, 2), ([3, 1, 2], 3, 1), ([0, 9, 0, 9, 4], 3, 4)],
)
def test_stable_up_to_is_the_sequence_that_enough_replicas_store(
    held: list[int], holders: int, stable: int
) -> None:
    assert stable_up_to(held, holders) == stable


@given(
    st.lists(
        st.one_of(
            st.tuples(st.just("ack"), st.sampled_from([0, 2, 3, 4]), st.integers(0, 5)),
            st.tuples(st.just("payload"), st.just(ME), st.integers(1, 5)),
            st.tuples(st.just("restart"), st.sampled_from([0, 2, 3, 4]), st.just(0)),
        ),
        max_size=40,
    )
)
def test_stability_does_not_depend_on_the_order_of_messages(
    events: list[tuple[str, int, int]],
) -> None:
    local = LocalReplica(n=5)
    known = [0] * 5
    for kind, sender, sequence in events:
        if kind == "ack":
            local.ack(sender, sequence, 0, 0, 0, 0)
            known[sender] = max(known[sender], sequence)
        elif kind == "payload":
            local.payload(0, sequence)
            known[ME] = local.dissemination.held_up_to()[0]
        else:
            local.stability.reset_replica(sender)
            known[sender] = 0
        assert local.stability.stable[0] == stable_up_to(known, 3)


# --- Fetching -------------------------------------------------------------------------------------


def test_a_batch_known_from_an_ack_is_fetched_if_it_does_not_arrive() -> None:
    local = LocalReplica()
    assert fetches(local.ack(2, 1, 0, 0)) == [], "it may be on its way"
    assert fetches(local.expire(FETCH)) == [(2, 0, [1])]


def test_a_batch_that_arrives_in_time_is_not_fetched() -> None:
    local = LocalReplica()
    local.ack(2, 1, 0, 0)
    local.payload(0, 1)
    assert fetches(local.expire(FETCH)) == []
    assert FETCH not in local.timers


def test_a_gap_is_fetched() -> None:
    local = LocalReplica()
    local.payload(0, 1, 4)
    assert [(origin, lacking) for _, origin, lacking in fetches(local.expire(FETCH))] == [
        (0, [2, 3])
    ]


def test_batches_of_a_suspected_host_are_fetched_at_once() -> None:
    """The link to it may be broken. Then all of its batches come from others."""
    node = LocalReplica(suspect_timeout_ms=1000, dissemination_batch_bytes_max=1000)
    node.now = node.peers[2].heard_at = 1.1
    assert fetches(node.ack(2, 3, 0, 0)) == [(2, 0, [1, 2, 3])]
    assert fetches(node.ack(2, 4, 0, 0)) == []


def test_a_payload_is_not_fetched_while_all_links_may_have_a_queue() -> None:
    """Otherwise others send it again, and fill a slow network."""
    node = LocalReplica()
    node.ack(2, 1, 0, 0)
    while node.now < 5:
        node.peers[0].heard_at = node.peers[2].heard_at = node.timers[FETCH]
        assert fetches(node.expire(FETCH)) == []
    node.peers[0].confirmed_at = 0.1
    assert fetches(node.expire(FETCH)) == [(2, 0, [1])]


def test_lost_payloads_are_fetched_soon_even_if_the_next_ones_come_late() -> None:
    """They do not show that the network is slow: clients have sent nothing."""
    node = LocalReplica(suspect_timeout_ms=1000, fetch_delay_ms=100)
    for sequence in range(1, 40, 2):
        node.ack(2, sequence, 0, 0)
        node.now += 5.0
        node.payload(0, sequence + 1)
    node.expire(FETCH)
    assert node.timers[FETCH] <= node.now + 0.1


def test_a_decided_batch_is_fetched() -> None:
    local = LocalReplica()
    local.fetcher.on_decided(BatchId(2, 1), local.now)
    local.sent()
    assert [(origin, lacking) for _, origin, lacking in fetches(local.expire(FETCH))] == [(2, [1])]


def test_unanswered_queries_rotate_through_the_replicas_that_store_the_batch() -> None:
    """One of them may have crashed."""
    local = LocalReplica(3)
    local.ack(0, 1, 0, 1)
    local.ack(2, 1, 0, 1)
    asked: dict[int, set[int]] = {0: set(), 2: set()}
    for _ in range(4):
        for source, origin, _ in fetches(local.expire(FETCH)):
            asked[origin].add(source)
    assert asked == {0: {0, 2}, 2: {0, 2}}


@pytest.mark.parametrize(
    ("batch_bytes_max", "batches"),
    [(1, FETCH_BATCHES_MAX), (ANSWER_BYTES // 4, 4), (ANSWER_BYTES * 2, 1)],
)
def test_a_query_requests_as_many_batches_as_fit_a_response(
    batch_bytes_max: int, batches: int
) -> None:
    local = LocalReplica(dissemination_batch_bytes_max=batch_bytes_max)
    local.ack(2, 10 * FETCH_BATCHES_MAX, 0, 0)
    ((_, _, lacking),) = fetches(local.expire(FETCH))
    assert lacking == list(range(1, batches + 1))


def fetch_times(local: LocalReplica, seconds: float) -> list[float]:
    """Return after which times batches are fetched. No query is answered."""
    start, found = local.now, []
    while local.timers[FETCH] <= start + seconds:
        if fetches(local.expire(FETCH)):
            found.append(round(local.now - start, 6))
    local.now = start + seconds
    return found


def answer(
    local: LocalReplica, source: int, origin: int, *sequences: int
) -> list[tuple[NodeId, Message]]:
    """Deliver fetched payloads; return the sent messages."""
    for sequence in sequences:
        message = BatchPayload(origin, sequence, requests((origin, sequence)))
        local.dissemination.on_payload(replica(source), message, local.now)
    return local.flush()


def test_unanswered_queries_back_off() -> None:
    local = LocalReplica()
    local.ack(2, 1, 0, 0)
    local.fetcher.on_decided(BatchId(0, 1), local.now)  # So it is never given up.
    assert fetch_times(local, 3) == [0.1, 0.2, 0.4, 0.8, 1.6, 2.6]


def test_nothing_is_fetched_while_missing_batches_arrive() -> None:
    """Their host's acknowledgement has overtaken them, so they are in a send queue."""
    local = LocalReplica()
    local.ack(0, 100, 0, 0)
    for sequence in range(1, 10):
        local.payload(0, sequence)
        assert fetch_times(local, 0.5) == []
    assert fetch_times(local, 0.7), "the queue has been silent for `suspect_timeout_ms`"


def test_late_payloads_do_not_postpone_the_query_if_their_whole_link_is_delayed() -> None:
    local = LocalReplica()
    local.ack(2, 100, 0, 0)
    local.now = 0.09
    local.payload(0, 1)
    local.ack(0, 1, 0, 0)
    assert fetch_times(local, 0.05) == [0.01]


@pytest.mark.parametrize(("announced", "is_fetched"), [(1, True), (2, False)])
def test_an_overtaken_payload_stops_the_queries_only_for_announced_ones(
    announced: int, is_fetched: bool
) -> None:
    local = LocalReplica()
    local.ack(0, 1, 0, 0)
    local.payload(0, 1)
    local.ack(0, announced, 0, 0)
    local.ack(2, 2, 0, 0)
    assert bool(fetch_times(local, 0.5)) == is_fetched


def test_progress_of_one_origin_does_not_delay_the_query_for_another() -> None:
    local = LocalReplica()
    local.ack(0, 100, 0, 0)
    local.ack(2, 100, 0, 100)
    local.now = 0.09
    local.payload(0, 1)
    assert [origin for _, origin, _ in fetches(local.expire(FETCH))] == [2]


def test_the_next_query_follows_a_complete_response_immediately() -> None:
    local = LocalReplica(dissemination_batch_bytes_max=ANSWER_BYTES // 2)
    local.ack(0, 5, 0, 0)
    local.ack(2, 5, 0, 0)
    ((source, _, lacking),) = fetches(local.expire(FETCH))
    assert lacking == [1, 2]
    assert fetches(answer(local, source, 0, 1)) == []
    assert fetches(answer(local, source, 0, 2)) == [(source, 0, [3, 4, 5])], "they are small"
    assert fetches(answer(local, source, 0, 3, 4, 5)) == []
    local.expire(FETCH)
    assert FETCH not in local.timers


def test_the_host_of_a_batch_is_asked_last() -> None:
    """The link to it may be broken, so that nothing has come from there."""
    local = LocalReplica()
    for host in (0, 2):
        local.ack(host, 1, 0, 0)
    asked = [source for _ in range(4) for source, _, _ in fetches(local.expire(FETCH))]
    assert asked[:2] == [2, 0]


def test_more_small_batches_than_large_ones_are_fetched_together() -> None:
    local = LocalReplica(dissemination_batch_bytes_max=ANSWER_BYTES)
    for sequence in range(1, 60):
        local.payload(2, sequence)
    local.ack(2, 9, 0, 0)
    ((_, _, lacking),) = fetches(local.expire(FETCH))
    assert len(lacking) > 1


def test_recently_missing_batches_are_not_fetched_immediately() -> None:
    """They may be in flight."""
    local = LocalReplica(dissemination_batch_bytes_max=ANSWER_BYTES)
    local.ack(2, 2, 0, 0)
    local.expire(FETCH)
    local.ack(2, 9, 0, 0)
    assert fetches(answer(local, 2, 0, 1)) == [(2, 0, [2])]
    assert fetches(answer(local, 2, 0, 2)) == []


def test_late_batches_of_a_coordinator_do_not_continue_the_fetch() -> None:
    """The coordinator sends the rest too."""
    local = LocalReplica(dissemination_batch_bytes_max=ANSWER_BYTES)
    local.ack(2, 9, 0, 0)
    assert fetches(local.expire(FETCH)) == [(2, 0, [1])]
    assert fetches(local.payload(0, 1)) == []
    assert fetches(answer(local, 2, 0, 1)) == []


def test_responses_to_a_former_incarnation_do_not_continue_the_fetch() -> None:
    """This one has not requested anything yet."""
    local = LocalReplica()
    local.ack(2, 9, 0, 0)
    assert fetches(answer(local, 2, 0, 1)) == []
    assert fetches(answer(local, 2, 2, 1)) == []


def test_a_replica_sends_requested_batches_that_it_stores() -> None:
    local = LocalReplica()
    local.payload(0, 1, 3)
    local.fetcher.on_query(2, BatchQuery(0, [1, 2, 3]))
    assert local.sent() == [(replica(2), BatchPayload(0, s, requests((0, s)))) for s in (1, 3)]


def test_a_fetched_payload_is_acknowledged() -> None:
    local = LocalReplica()
    message = BatchPayload(0, 1, requests((0, 1)))
    local.dissemination.on_payload(replica(2), message, local.now)
    assert acks(local.flush()) == [[1, 0, 0]] * 2


# --- Pruning --------------------------------------------------------------------------------------


def store_on_all_replicas(local: LocalReplica, origin: int, last: int) -> None:
    local.payload(origin, *range(1, last + 1))
    held = [0] * local.n
    held[origin] = last
    for other in range(local.n):
        if other != ME:
            local.ack(other, *held)


def test_a_payload_is_dropped_when_it_is_executed_and_all_replicas_store_it() -> None:
    local = LocalReplica()
    store_on_all_replicas(local, 0, 3)
    local.payloads.mark_executed([BatchId(0, 1), BatchId(0, 2)])
    assert [local.payloads.find(BatchId(0, s)) is None for s in (1, 2, 3)] == [
        True,
        True,
        False,
    ]


def test_a_payload_that_one_replica_lacks_is_kept() -> None:
    local = LocalReplica(5)
    local.payload(0, 1)
    for other in (0, 2, 3):
        local.ack(other, 1, 0, 0, 0, 0)
    local.payloads.mark_executed([BatchId(0, 1)])
    assert local.payloads.find(BatchId(0, 1)) is not None
    local.ack(4, 1, 0, 0, 0, 0)
    local.dissemination.on_heartbeat()
    assert local.payloads.find(BatchId(0, 1)) is None


def test_a_dropped_payload_that_arrives_again_is_acknowledged_but_not_stored() -> None:
    local = LocalReplica()
    store_on_all_replicas(local, 0, 1)
    local.payloads.mark_executed([BatchId(0, 1)])
    assert acks(local.payload(0, 1)) == [[1, 0, 0]] * 2
    assert len(local.payloads) == 0


# --- Invalid messages -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("sender", "message"),
    [
        (coordinator(0), BatchPayload(1, 1, requests((0, 1)))),
        (CLIENT_ACTOR, BatchPayload(0, 1, requests((0, 1)))),
        (coordinator(0), BatchPayload(0, 0, requests((0, 1)))),
        (replica(0), BatchPayload(3 * MAX_RESTARTS, 1, requests((0, 1)))),
        (replica(0), BatchPayload(-1, 1, requests((0, 1)))),
        (coordinator(0), BatchPayload(0, 1, b"garbage")),
        (coordinator(0), BatchPayload(0, 1, requests((CLIENTS, 1)))),
    ],
    ids=str,
)
def test_invalid_payloads_are_rejected(sender: NodeId, message: BatchPayload) -> None:
    local = LocalReplica()
    with pytest.raises(RemoteProtocolError):
        local.dissemination.on_payload(sender, message, 0.0)
    assert len(local.payloads) == 0


@pytest.mark.parametrize("held", [[], [1], [1] * (3 * MAX_RESTARTS + 1)])
def test_an_ack_of_an_invalid_length_is_rejected(held: list[int]) -> None:
    with pytest.raises(RemoteProtocolError):
        LocalReplica().dissemination.on_ack(0, BatchAck(held, []), 0.0)


@pytest.mark.parametrize("origin", [-1, 3 * MAX_RESTARTS])
def test_a_query_for_an_invalid_origin_is_rejected(origin: int) -> None:
    with pytest.raises(RemoteProtocolError):
        LocalReplica().fetcher.on_query(0, BatchQuery(origin, [1]))


# --- Size limit, snapshots and restarts -----------------------------------------------------------


def test_executed_payloads_stay_within_their_limit_while_a_replica_lags() -> None:
    size = len(requests((0, 1))) + ENTRY_BYTES
    local = LocalReplica(retained_log_bytes_max=3 * size)
    local.payload(0, *range(1, 7))
    local.ack(2, 2, 0, 0)
    local.payloads.mark_executed([BatchId(0, s) for s in range(1, 6)])
    held = [s for s in range(1, 7) if local.payloads.find(BatchId(0, s)) is not None]
    assert held == [3, 4, 5, 6], "the oldest executed payloads are dropped"


def test_unexecuted_payloads_are_kept_regardless_of_their_size() -> None:
    local = LocalReplica(retained_log_bytes_max=1)
    store_on_all_replicas(local, 0, 5)
    local.payloads.mark_executed([])
    assert len(local.payloads) == 5


def test_a_query_for_a_dropped_payload_requires_a_snapshot() -> None:
    local = LocalReplica(retained_log_bytes_max=1)
    local.payload(0, 1, 2)
    local.payloads.mark_executed([BatchId(0, 1)])
    assert local.fetcher.on_query(2, BatchQuery(0, [1, 2]))
    assert local.sent() == [(replica(2), BatchPayload(0, 2, requests((0, 2))))]
    assert not local.fetcher.on_query(2, BatchQuery(0, [2, 3])), "the third is not known here"


def test_a_late_query_for_a_dropped_payload_requires_no_snapshot() -> None:
    """Its sender has received the payload meanwhile."""
    local = LocalReplica(retained_log_bytes_max=1)
    local.payload(0, 1)
    local.payloads.mark_executed([BatchId(0, 1)])
    local.ack(2, 1, 0, 0)
    assert not local.fetcher.on_query(2, BatchQuery(0, [1]))


def test_batches_covered_by_a_snapshot_count_as_stored() -> None:
    local = LocalReplica()
    local.payload(0, 2, 5)
    local.fetcher.on_decided(BatchId(0, 3), local.now)
    local.sent()
    local.dissemination.restore([SequenceSet.from_ranges(3, [6])])
    assert local.dissemination.held_up_to() == [3, 0, 0]
    assert local.payloads.find(BatchId(0, 2)) is None
    local.payload(0, 4)
    assert local.dissemination.held_up_to() == [6, 0, 0]
    assert fetches(local.expire(FETCH)) == []
    assert FETCH not in local.timers


def test_executed_payloads_are_dropped_once_when_a_snapshot_is_restored() -> None:
    """They were kept for a replica that lagged."""
    local = LocalReplica()
    local.payload(0, 1, 2)
    local.payloads.mark_executed([BatchId(0, 1)])
    local.dissemination.restore([])
    assert len(local.payloads) == 1
    store_on_all_replicas(local, 0, 2)
    local.payloads.mark_executed([BatchId(0, 2)])
    assert len(local.payloads) == 0


def test_a_payload_covered_by_a_snapshot_is_acknowledged_but_not_stored() -> None:
    local = LocalReplica()
    local.dissemination.restore([SequenceSet.from_ranges(3, [])])
    assert acks(local.payload(0, 2)) == [[3, 0, 0]] * 2
    assert len(local.payloads) == 0


def test_a_payload_covered_by_a_snapshot_after_a_gap_is_not_stored() -> None:
    local = LocalReplica()
    local.dissemination.restore([SequenceSet.from_ranges(0, [2])])
    local.payload(0, 2)
    assert len(local.payloads) == 0


def test_a_restarted_replica_no_longer_counts_as_storing_batches() -> None:
    local = LocalReplica()
    local.payload(0, 1, 2)
    local.ack(2, 2, 0, 0)
    assert local.stability.stable == [2, 0, 0]
    local.stability.reset_replica(2)
    assert local.stability.stable == [0, 0, 0]
    local.ack(2, 1, 0, 0)
    assert local.stability.stable == [1, 0, 0]


def test_batches_of_later_incarnations_are_accepted() -> None:
    local = LocalReplica()
    local.dissemination.on_payload(coordinator(2), BatchPayload(5, 1, requests((1, 1))), local.now)
    assert acks(local.flush()) == [[0, 0, 0, 0, 0, 1]] * 2
    local.ack(0, 0, 0, 0, 0, 0, 1)
    assert local.stability.stable == [0, 0, 0, 0, 0, 1]


def test_the_coordinator_gets_the_status_of_its_latest_incarnation() -> None:
    local = LocalReplica()
    local.payload(ME, 1)
    local.dissemination.on_payload(coordinator(ME), BatchPayload(4, 1, requests((1, 1))), local.now)
    local.flush()
    assert local.ack(0, 0, 1, 0, 0, 1) == [(coordinator(ME), BatchStatus(4, [1, 1, 0]))]


@pytest.mark.parametrize("sender", [coordinator(0), coordinator(2)])
def test_a_coordinator_must_not_send_batches_of_another_host(sender: NodeId) -> None:
    with pytest.raises(RemoteProtocolError):
        LocalReplica().dissemination.on_payload(sender, BatchPayload(4, 1, requests((0, 1))), 0.0)
