"""Tests of `LimitedNodeRunner` in virtual time. The NIC needs 1 µs per byte in each direction."""

import msgspec
import pytest

from actors.host_limits.backlogs import SOCKET_BUFFER_BYTES, UNREAD_BYTES_MAX
from actors.host_limits.resource_budget import CHUNK_BYTES, PACKET_BYTES
from actors.protocols.messages import Accept, Alive, ReadMark, Replies, Requests
from actors.protocols.spaxos.messages import BatchPayload
from actors.protocols.speeds import Speeds
from actors.protocols.types import LocalProtocolError, NodeId, RemoteProtocolError
from actors.transport.clock import TIMER_RESOLUTION_S
from actors.transport.codec import encode
from actors.transport.framing import FRAME_BYTES_MIN
from tests.actors.protocols.manual_network import columns
from tests.support.limited_node import ACCEPT, CLIENT_ACTOR, LOCAL, ME, OTHER, PEER, REPLY, Rig
from tests.support.virtual_clock import VirtualClock

SIZE = len(encode(ACCEPT))
FRAME_S = (SIZE + FRAME_BYTES_MIN) * 1e-6
CPU_ONLY = {"egress_mbit_s": 0.0, "ingress_mbit_s": 0.0}


def requests(count: int) -> Requests:
    return Requests(columns(*((client, 1, b"command") for client in range(count))).encode())


def encoded_for(to: NodeId, size: int) -> bytes:
    """Return a message of exactly this size, at least 100 bytes, that `to` may receive."""
    fitting = (encode(Replies(columns((0, 1, bytes(size - less))).encode())) for less in range(30))
    return (
        next(each for each in fitting if len(each) == size) if to == CLIENT_ACTOR else bytes(size)
    )


# --- The network ----------------------------------------------------------------------------------


def test_a_frame_is_sent_after_its_transmission_time_and_the_delay() -> None:
    rig = Rig(network_delay_ms=3.0)
    rig.send(PEER)
    assert rig.network.sent == []
    assert rig.sent_at() == pytest.approx(FRAME_S + 0.003)


def test_a_frame_to_another_peer_waits_for_the_same_nic() -> None:
    rig = Rig()
    rig.send(PEER)
    rig.send(OTHER)
    assert [rig.sent_at(), rig.sent_at()] == pytest.approx([FRAME_S, 2 * FRAME_S])


def test_messages_to_a_host_share_the_bytes_of_their_frame() -> None:
    rig = Rig()
    rig.send(PEER, *[bytes(100)] * 3)
    assert rig.sent_at() == pytest.approx((300 + FRAME_BYTES_MIN) * 1e-6)


def test_replies_pay_for_a_frame_each_and_leave_apart() -> None:
    rig = Rig()
    rig.send(CLIENT_ACTOR, *[REPLY] * 3, apart=True)
    assert rig.sent_at() == pytest.approx(3 * (len(REPLY) + FRAME_BYTES_MIN) * 1e-6)
    assert rig.network.apart == [True]


def test_a_frame_from_a_host_needs_no_extra_time_at_an_idle_receiver() -> None:
    """Frames pass both NICs at the same time. They wait only if the receiver's NIC is busy."""
    rig = Rig()
    rig.clock.run(1.0)
    rig.receive(PEER)
    rig.receive(OTHER)
    assert [rig.delivered_at() for _ in range(2)] == pytest.approx(
        [1.0 + FRAME_BYTES_MIN * 1e-6, 1.0 + FRAME_BYTES_MIN * 1e-6 + FRAME_S]
    )


def test_requests_of_clients_take_time_at_the_receiving_nic() -> None:
    rig = Rig(requests_per_frame_max=3)
    rig.receive(CLIENT_ACTOR, requests(3))
    size = len(encode(requests(3))) + FRAME_BYTES_MIN
    assert rig.delivered_at() == pytest.approx(size * 1e-6)


def test_replies_to_clients_include_the_delay_of_both_directions() -> None:
    rig = Rig(network_delay_ms=3.0)
    rig.receive(CLIENT_ACTOR, requests(1))
    arrived_at = rig.delivered_at()
    rig.send(CLIENT_ACTOR)
    assert rig.sent_at() - arrived_at == pytest.approx(
        (len(REPLY) + FRAME_BYTES_MIN) * 1e-6 + 0.006
    )


def test_a_delayed_reply_does_not_delay_messages_to_hosts() -> None:
    rig = Rig(network_delay_ms=3.0)
    rig.send(CLIENT_ACTOR)
    rig.send(PEER)
    rig.clock.run(1.0)
    assert [to for to, _ in rig.network.sent] == [PEER, CLIENT_ACTOR]


def test_messages_within_a_host_have_no_delay() -> None:
    rig = Rig(network_delay_ms=3.0, cpu_us_per_message=5.0, cpu_ns_per_byte=5.0)
    rig.send(PEER)
    rig.send(LOCAL)
    rig.receive(LOCAL)
    assert rig.network.sent == [(LOCAL, encode(ACCEPT))]
    assert rig.delivered == [(0.0, LOCAL, [ACCEPT])]


@pytest.mark.parametrize("to", [PEER, CLIENT_ACTOR], ids=str)
def test_messages_that_cannot_reach_their_peer_cost_nothing(to: NodeId) -> None:
    rig = Rig(cpu_ns_per_byte=5.0)
    rig.network.unreached.add(to)
    rig.send(to)
    counts = rig.limited.counts()
    assert (counts["modelled_bytes_out"], counts["modelled_cpu_s"]) == (0, 0)
    assert [peer for peer, _ in rig.network.sent] == [to], "the transport counts its loss"


def test_messages_beyond_the_buffer_of_a_paused_peer_wait_in_order_until_it_resumes() -> None:
    sent = [bytes(SOCKET_BUFFER_BYTES - FRAME_BYTES_MIN), bytes(100), encode(Alive(0, 0, 0))]
    rig = Rig()
    rig.limited.set_paused_peers({PEER})
    for message in sent:
        rig.send(PEER, message)
    rig.clock.run(1.0)
    assert rig.network.sent == [(PEER, sent[0])]
    assert rig.limited.queued_bytes() == 7 + len(sent[1]) + len(sent[2]) + 2 * FRAME_BYTES_MIN
    rig.limited.set_paused_peers(())
    rig.clock.run(2.0)
    assert [message for _, message in rig.network.sent] == sent


# --- CPU ------------------------------------------------------------------------------------------


def test_a_message_between_hosts_uses_cpu_at_both_ends() -> None:
    rig = Rig(**CPU_ONLY, cpu_us_per_message=10.0)
    rig.send(PEER, *[encode(ACCEPT)] * 2)
    assert rig.sent_at() == pytest.approx(20e-6)
    rig.receive(PEER, ACCEPT, ACCEPT, ACCEPT)
    assert rig.delivered_at() == pytest.approx(50e-6)


def test_client_requests_use_cpu_and_replies_do_not() -> None:
    rig = Rig(**CPU_ONLY, cpu_us_per_client_request=10.0, cpu_us_per_message=1000.0)
    rig.receive(CLIENT_ACTOR, requests(3), requests(1))
    assert rig.delivered_at() == pytest.approx(40e-6)
    rig.send(CLIENT_ACTOR)
    rig.sent_at()
    assert rig.cpu_us() == pytest.approx(40)


def test_every_byte_uses_cpu_including_framing() -> None:
    rig = Rig(**CPU_ONLY, cpu_ns_per_byte=100.0)
    rig.send(PEER)
    rig.receive(PEER)
    rig.send(CLIENT_ACTOR)
    rig.receive(CLIENT_ACTOR, requests(1))
    rig.clock.run(1.0)
    sizes = (SIZE, SIZE, len(REPLY), len(encode(requests(1))))
    assert rig.cpu_us() == pytest.approx(0.1 * sum(size + FRAME_BYTES_MIN for size in sizes))


@pytest.mark.parametrize("to", [PEER, CLIENT_ACTOR, LOCAL])
def test_messages_wait_for_the_cpu_time_of_executed_requests(to: NodeId) -> None:
    rig = Rig(**CPU_ONLY, cpu_us_per_executed_request=10.0)
    rig.executor.executed_here = 7
    rig.send(to)
    assert rig.sent_at() == pytest.approx(70e-6)
    rig.send(to)
    assert rig.cpu_us() == pytest.approx(70), "once"


@pytest.mark.parametrize("to", [CLIENT_ACTOR, LOCAL])
@pytest.mark.parametrize(
    ("stopped_s", "expected_s"), [(1.04, [1.04, 2, 3]), (10, [10, 10.95, 11.95])]
)
def test_a_pause_stops_the_execution_thread_but_a_late_timer_does_not(
    to: NodeId, stopped_s: float, expected_s: list[float]
) -> None:
    rig = Rig(**CPU_ONLY, cpu_us_per_executed_request=1e3, modelled_cores=2)
    rig.clock.resolution_s = TIMER_RESOLUTION_S
    for _ in expected_s:
        rig.executor.executed_here += 1000
        rig.send(to)
    rig.clock.pause(stopped_s)
    sent_at = []
    for count in range(1, 4):
        assert rig.clock.run(20.0, lambda count=count: len(rig.network.sent) >= count)
        sent_at.append(rig.clock.now())
    assert sent_at == pytest.approx(expected_s, abs=TIMER_RESOLUTION_S)


# --- Order, chunks and limits ---------------------------------------------------------------------


def test_messages_to_a_peer_keep_their_order_on_several_cores() -> None:
    rig = Rig(**CPU_ONLY, cpu_ns_per_byte=1000.0, modelled_cores=2)
    sent = [bytes([number]) * size for number, size in enumerate((900, 10, 500, 20))]
    for each in sent:
        rig.send(PEER, each)
    rig.clock.run(1.0)
    assert [encoded for _, encoded in rig.network.sent] == sent


def test_messages_of_a_peer_keep_their_order_on_several_cores() -> None:
    rig = Rig(**CPU_ONLY, cpu_ns_per_byte=1000.0, modelled_cores=2)
    sent = [BatchPayload(1, number, bytes(size)) for number, size in enumerate((900, 10, 500, 20))]
    for each in sent:
        rig.receive(PEER, each)
    rig.clock.run(1.0)
    assert [message for _, _, messages in rig.delivered for message in messages] == sent


def test_messages_sent_together_leave_in_chunks() -> None:
    rig = Rig()
    half = bytes(CHUNK_BYTES // 2)
    rig.send(PEER, *[half] * 4, b"rest")
    chunk_s = (CHUNK_BYTES + FRAME_BYTES_MIN) * 1e-6
    assert [rig.sent_at(), rig.sent_at()] == pytest.approx([chunk_s, 2 * chunk_s])
    rig.clock.run(1.0)
    assert [encoded for _, encoded in rig.network.sent] == [half] * 4 + [b"rest"]


def test_messages_read_together_are_delivered_in_chunks_without_delay() -> None:
    """All of them have already passed the receiver's NIC when the last byte arrives."""
    rig = Rig()
    rig.clock.run(1.0)
    large = [BatchPayload(1, number, bytes(CHUNK_BYTES)) for number in range(3)]
    rig.receive(PEER, *large, ACCEPT)
    rig.clock.run(2.0)
    assert [messages for _, _, messages in rig.delivered] == [[each] for each in (*large, ACCEPT)]
    assert rig.delivered[-1][0] == pytest.approx(1.0, abs=4 * FRAME_BYTES_MIN * 1e-6)


@pytest.mark.parametrize("to", [PEER, CLIENT_ACTOR])
def test_messages_are_dropped_and_counted_if_the_send_queue_is_full(to: NodeId) -> None:
    """One call may exceed the limit, so that any frame fits."""
    rig = Rig(queue_bytes_max=1 << 16)
    large = encoded_for(to, 70_000)
    rig.send(to, large)
    rig.send(to, large, large)
    assert rig.limited.counts()["modelled_messages_dropped"] == 2
    assert rig.limited.queued_bytes() == 7 + len(large)
    rig.clock.run(1.0)
    rig.send(to, large)
    assert rig.limited.queued_bytes() == 7 + len(large)


@pytest.mark.parametrize("to", [PEER, LOCAL, CLIENT_ACTOR], ids=str)
def test_a_message_larger_than_a_frame_is_refused_at_once(to: NodeId) -> None:
    rig = Rig(frame_bytes_max=2000)
    rig.send(to, encoded_for(to, 1999))
    with pytest.raises(LocalProtocolError, match="message of 2000 bytes, 1999 allowed"):
        rig.send(to, b"small", bytes(2000))


@pytest.mark.parametrize("slow", [{}, {**CPU_ONLY, "cpu_ns_per_byte": 1000.0}], ids=["nic", "cpu"])
def test_messages_are_dropped_and_counted_if_the_receive_queue_is_full(
    slow: dict[str, float],
) -> None:
    rig = Rig(queue_bytes_max=1 << 16, **slow)
    for _ in range(3):
        rig.receive(CLIENT_ACTOR, Requests(columns((0, 1, bytes(1 << 16))).encode()))
    rig.clock.run(1.0)
    assert len(rig.delivered) == 1
    assert rig.limited.counts()["modelled_messages_dropped"] == 2
    assert rig.limited.queued_bytes() == 7


# --- Independent clients --------------------------------------------------------------------------


def test_requests_that_arrive_together_are_read_piece_by_piece() -> None:
    rig = Rig(clients=64, client_groups=32)
    rig.receive(CLIENT_ACTOR, *[requests(1)] * 6)
    piece_s = 2 * (len(encode(requests(1))) + FRAME_BYTES_MIN) * 1e-6
    assert [rig.delivered_at() for _ in range(3)] == pytest.approx([piece_s * n for n in (1, 2, 3)])
    assert [len(messages) for _, _, messages in rig.delivered] == [2, 2, 2]


@pytest.mark.parametrize("frames", [[12], [6, 6], [1] * 12, [2, 7, 3]], ids=str)
def test_a_piece_costs_the_same_however_many_client_actors_send_it(frames: list[int]) -> None:
    rig = Rig(clients=12, client_groups=1, requests_per_frame_max=12)
    for number, count in enumerate(frames):
        rig.receive(NodeId("client_actor", number), requests(count))
    rig.clock.run(1.0)
    [(read_at, _, messages)] = rig.delivered
    assert len(messages) == len(frames)
    assert read_at == pytest.approx((len(encode(requests(12))) + FRAME_BYTES_MIN) * 1e-6)


# --- Hosts go first -------------------------------------------------------------------------------

MANY = 1 << 20
"""Bytes of requests or replies that need a second at the NIC."""


def test_messages_of_hosts_do_not_wait_for_the_requests_of_all_clients() -> None:
    rig = Rig()
    rig.receive(CLIENT_ACTOR, Requests(columns((0, 1, bytes(MANY))).encode()))
    rig.clock.run(0.5)
    rig.receive(PEER)
    assert rig.delivered_at() - 0.5 < 3 * CHUNK_BYTES * 1e-6
    assert rig.delivered_at() == pytest.approx((MANY + SIZE) * 1e-6, rel=1e-3), "no time is lost"
    assert [sender for _, sender, _ in rig.delivered] == [PEER, CLIENT_ACTOR]


def test_messages_to_hosts_do_not_wait_for_the_replies_to_all_clients() -> None:
    rig = Rig()
    rig.send(CLIENT_ACTOR, encoded_for(CLIENT_ACTOR, MANY))
    rig.clock.run(0.5)
    rig.send(PEER)
    assert rig.sent_at() - 0.5 < 3 * CHUNK_BYTES * 1e-6
    assert rig.sent_at() == pytest.approx((MANY + SIZE) * 1e-6, rel=1e-3), "no time is lost"
    assert [to for to, _ in rig.network.sent] == [PEER, CLIENT_ACTOR]


def test_requests_leave_space_in_the_receive_queue_for_messages_of_hosts() -> None:
    rig = Rig(queue_bytes_max=1 << 16)
    rig.receive(CLIENT_ACTOR, Requests(columns((0, 1, bytes(MANY))).encode()))
    rig.receive(PEER)
    rig.delivered_at()
    assert [sender for _, sender, _ in rig.delivered] == [PEER]
    assert rig.limited.counts()["modelled_messages_dropped"] == 0


def test_heartbeats_overtake_other_messages_and_are_never_dropped() -> None:
    """Otherwise a leader that sends large proposals seems to be dead."""
    alive, large = Alive(0, 0, 0), bytes(1 << 17)
    rig = Rig(queue_bytes_max=1 << 16)
    rig.send(PEER, large, encode(alive))
    rig.send(OTHER, encode(alive))
    assert rig.sent_at() < 2 * PACKET_BYTES * 1e-6
    rig.clock.run(1.0)
    assert rig.network.sent == [(PEER, encode(alive)), (OTHER, encode(alive)), (PEER, large)]


def test_heartbeats_arrive_before_other_messages_that_were_sent_earlier() -> None:
    alive, large = Alive(0, 0, 0), BatchPayload(1, 1, bytes(1 << 17))
    rig = Rig(queue_bytes_max=1 << 16, ingress_mbit_s=4.0)
    rig.receive(OTHER, large)
    rig.receive(PEER, large, alive)
    rig.clock.run(1.0)
    received = [(sender, messages) for _, sender, messages in rig.delivered]
    assert received == [(PEER, [alive]), (OTHER, [large])]
    assert rig.limited.counts()["modelled_messages_dropped"] == 1


def test_messages_of_hosts_do_not_wait_for_the_cpu_time_of_all_requests() -> None:
    rig = Rig(**CPU_ONLY, cpu_us_per_client_request=1000.0, cpu_us_per_message=1.0)
    rig.receive(CLIENT_ACTOR, requests(1000))
    rig.clock.run(0.5)
    rig.receive(PEER)
    assert rig.delivered_at() - 0.5 < 0.1, "less than the interval of heartbeats"
    assert rig.delivered_at() == pytest.approx(1.0, rel=1e-3), "no time is lost"


def test_a_client_queue_that_is_served_late_loses_no_time() -> None:
    class LateClock(VirtualClock):
        def call_at(self, at, act, *arguments):
            return super().call_at(at + 0.001, act, *arguments)

    rig = Rig(LateClock(), clients=1)
    for _ in range(10):
        rig.receive(CLIENT_ACTOR, Requests(columns((0, 1, bytes(CHUNK_BYTES))).encode()))
    rig.clock.run(10 * CHUNK_BYTES * 1e-6 + 0.002)
    assert len(rig.delivered) == 10


# --- Errors and counts ----------------------------------------------------------------------------


def test_protocol_violations_in_delayed_messages_are_counted() -> None:
    rig = Rig()
    rig.refused = wrong = Accept(0, 666)
    rig.receive(PEER, wrong, ACCEPT)
    rig.receive(OTHER)
    rig.clock.run(1.0)
    assert rig.limited.counts()["modelled_messages_refused"] == 2
    assert [sender for _, sender, _ in rig.delivered] == [OTHER]


def test_malformed_requests_are_refused_at_once() -> None:
    with pytest.raises(RemoteProtocolError):
        Rig().receive(CLIENT_ACTOR, Requests(b"short"))


def test_delays_beyond_the_modelled_time_are_counted() -> None:
    rig = Rig()
    rig.send(PEER)
    rig.clock.run(10.0)
    assert rig.limited.counts()["handed_over"] == 1
    assert rig.limited.counts()["late_s"] == 0.0

    class LateClock(VirtualClock):
        def call_at(self, at, act, *arguments):
            return super().call_at(at + 0.25, act, *arguments)

    late = Rig(LateClock())
    late.send(PEER)
    late.send(PEER)
    late.clock.run(10.0)
    counts = late.limited.counts()
    assert counts["handed_over"] == 2
    assert counts["late_s"] == pytest.approx(2 * 0.25 - FRAME_S)


def test_the_counts_include_the_transport_counts() -> None:
    assert Rig().limited.counts()["frames_dropped"] == 3


def test_a_sender_waits_until_a_slow_host_has_read_what_it_has_sent() -> None:
    rig = Rig()
    rig.limited.set_speeds({PEER.number: Speeds(link=0.25)})
    payload = encode(BatchPayload(0, 1, bytes(UNREAD_BYTES_MAX)))
    for _ in range(5):
        rig.send(PEER, payload)
    rig.clock.run(1.0)
    sent = [message for _, message in rig.network.sent]
    assert 1 <= sent.count(payload) <= 2
    mark = msgspec.msgpack.decode(sent[-1], type=ReadMark)
    rig.receive(PEER, ReadMark(mark.position, is_returned=True))
    rig.clock.run(2.0)
    assert len(sent) < len(rig.network.sent) < 2 * 5
    assert not rig.delivered


def test_a_mark_returns_when_the_messages_before_it_are_read() -> None:
    rig = Rig()
    rig.limited.set_speeds({ME.number: Speeds(link=0.25)})
    rig.clock.run(1.0)
    rig.receive(PEER, BatchPayload(0, 1, bytes(10_000)), ReadMark(7.0))
    assert rig.sent_at() == pytest.approx(1.03, abs=1e-3)  # A quarter came during the sending.
    assert len(rig.delivered) == 1
    assert rig.network.sent == [(PEER, encode(ReadMark(7.0, is_returned=True)))]
