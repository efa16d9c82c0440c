"""Check the contract of `transport.transport` for messages that are Ray calls."""

import asyncio

import pytest

from actors.protocols.messages import Accept, Alive, Decide, Message, Requests
from actors.protocols.types import LocalProtocolError, NodeId
from actors.transport.codec import encode
from actors.transport.framing import frame
from actors.transport.ray_calls import CALL_BYTES_MAX, HEAD
from actors.transport.transport import Transport
from tests.actors.transport.peers import TIMEOUT_S, closing
from tests.support.fake_ray_actors import Called
from tests.support.virtual_clock import run_in_virtual_time

A, B, C = (NodeId("replica", number) for number in range(3))
CLIENT_ACTOR = NodeId("client_actor", 0)
CHUNK = Requests(bytes(60_000))


async def pair(me: NodeId = B, **options: float) -> tuple[Called, Called]:
    """Return two actors, of which the second has dialled the first."""
    a, b = await Called(A, **options).listen(), await Called(me, **options).listen()
    await b.dial(a)
    return a, b


async def wait_received(receiver: Called, sender: NodeId, *messages: Message) -> None:
    """Wait until these are the last messages that `receiver` has from `sender`."""
    await receiver.recorder.until(
        lambda: receiver.recorder.messages(sender)[-len(messages) :] == [*messages]
    )


def test_the_ray_transport_implements_transport(on_loop) -> None:
    async def test() -> None:
        transport: Transport = Called(A).transport
        assert transport.queued_bytes() == 0
        assert set(transport.counts().values()) == {0}

    on_loop(test)


def test_messages_arrive_in_order_both_ways_with_their_sizes(on_loop) -> None:
    async def test() -> None:
        a, b = await pair()
        async with closing(a, b):
            sent = [Requests(bytes((7 * i * i) % 3000)) for i in range(1000)]
            for start in range(0, len(sent), 13):
                assert b.send(A, *sent[start : start + 13])
                assert a.send(B, *sent[start : start + 13])
                await asyncio.sleep(0)
            for one, other in ((a, b), (b, a)):
                await wait_received(one, other.me, *sent)
                sizes = [size for _, _, sizes in one.recorder.reads for size in sizes]
                assert sizes == [len(encode(message)) for message in sent]
                assert one.count("calls_in") == other.count("calls_out") > 1
                for what in ("frames", "bytes"):
                    assert one.count(f"network_{what}_in") == other.count(f"network_{what}_out")

    on_loop(test)


def test_messages_wait_for_the_call_in_flight_and_share_the_next(on_loop) -> None:
    async def test() -> None:
        a, b = await pair()
        async with closing(a, b):
            calls = len(a.handle.delivered)  # The handshake's calls.
            a.handle.open.clear()
            b.send(A, Alive(1, 0, 0), Alive(2, 0, 0))
            b.send(A, Alive(3, 0, 0))
            while len(a.handle.delivered) == calls:
                await asyncio.sleep(0)
            for view in range(4, 100):
                b.send(A, Alive(view, 0, 0))
            await asyncio.sleep(0.01)
            assert len(a.handle.delivered) == calls + 1, "one call is under way"
            a.handle.open.set()
            await wait_received(a, B, *(Alive(view, 0, 0) for view in range(1, 100)))
            assert len(a.handle.delivered) == b.count("calls_out") == calls + 2

    on_loop(test)


def test_the_call_size_is_bounded(on_loop) -> None:
    async def test() -> None:
        a, b = await pair()
        async with closing(a, b):
            large = Requests(bytes(3 * CALL_BYTES_MAX))
            b.send(A, *[CHUNK] * 40)
            b.send(A, large)
            b.send(A, Decide(3, 14))
            await wait_received(a, B, CHUNK, large, Decide(3, 14))
            assert max(map(len, a.handle.delivered)) == CALL_BYTES_MAX + HEAD.size
            with pytest.raises(LocalProtocolError):
                b.send(A, Requests(bytes(9 << 20)))

    on_loop(test)


def test_frames_for_a_blocked_peer_are_dropped_when_its_queue_is_full(
    on_loop,
) -> None:
    async def test() -> None:
        a, b = await pair(queue_bytes_max=1 << 20)
        async with closing(a, b):
            a.handle.open.clear()
            sent = sum(b.send(A, CHUNK) for _ in range(100))
            assert 0 < sent < 100
            assert b.count("frames_dropped") == 100 - sent
            assert 1 << 20 < b.transport.queued_bytes() < (1 << 20) + 2 * 60_000
            a.handle.open.set()
            await a.recorder.until(lambda: len(a.recorder.messages(B)) == sent)
            assert b.send(A, Decide(3, 14))
            await wait_received(a, B, Decide(3, 14))
            b.send(A, CHUNK)  # This call starts only after the last one has returned.
            await wait_received(a, B, CHUNK)

    on_loop(test)


def test_throttling_stops_reading_only_from_client_actors(on_loop) -> None:
    async def test() -> None:
        a, client_actor = await pair(CLIENT_ACTOR)
        b = await (await Called(B).listen()).dial(a)
        async with closing(a, b, client_actor):
            a.transport.throttle(True)
            client_actor.send(A, Requests(b"first"))
            await wait_received(a, CLIENT_ACTOR, Requests(b"first"))
            client_actor.send(A, Requests(b"second"))
            for view in range(3):
                b.send(A, Alive(view, 0, 0))
                await wait_received(a, B, Alive(view, 0, 0))
            assert a.recorder.messages(CLIENT_ACTOR) == [Requests(b"first")]
            assert client_actor.transport.queued_bytes() > 0
            a.transport.throttle(False)
            await wait_received(a, CLIENT_ACTOR, Requests(b"second"))

    on_loop(test)


# --- Connections come and go --------------------------------------------------------------------


def test_frames_for_a_dead_peer_are_dropped_on_either_side(on_loop) -> None:
    async def test() -> None:
        for dies_first in (True, False):
            a, b = await pair()
            await dies(*((a, b) if dies_first else (b, a)))

    async def dies(dead: Called, other: Called) -> None:
        async with closing(dead, other):
            dead.handle.die()
            await other.recorder.until(lambda: ("disconnected", dead.me) in other.recorder.events)
            assert not other.send(dead.me, Accept(0, 0))
            assert other.count("frames_dropped") == 1

    on_loop(test)


def test_a_restarted_peer_is_dialled_at_its_new_actor(on_loop) -> None:
    async def test() -> None:
        a, b = await pair()
        async with closing(a, b):
            a.handle.die()
            async with closing(restarted := await Called(A).listen()):
                await b.recorder.until(lambda: ("disconnected", A) in b.recorder.events)
                await b.dial(restarted)
                b.send(A, Accept(1, 1))
                restarted.send(B, Accept(2, 2))
                await wait_received(restarted, B, Accept(1, 1))
                await wait_received(b, A, Accept(2, 2))
                assert b.count("reconnects") == 1

    on_loop(test)


def test_a_new_connection_replaces_the_old_one(on_loop) -> None:
    async def test() -> None:
        a, b = await pair()
        async with closing(a, b):
            b.send(A, Alive(1, 0, 0))
            await wait_received(a, B, Alive(1, 0, 0))
            old = a.handle.delivered[0]
            b_again = await Called(B).listen()
            async with closing(b_again):
                await b_again.dial(a)
                assert not await a.transport.receive(old)
                assert a.recorder.messages(B) == [Alive(1, 0, 0)]
                b_again.send(A, Alive(2, 0, 0))
                await wait_received(a, B, Alive(2, 0, 0))

    on_loop(test)


@pytest.mark.parametrize(
    "stream",
    [frame(b"garbage"), frame(b"x" * (1 << 24))],
    ids=["garbage", "frame too long"],
)
def test_a_peer_that_sends_invalid_data_is_disconnected_and_reconnects(
    on_loop, stream: bytes
) -> None:
    async def test() -> None:
        a, b = await pair()
        async with closing(a, b):
            b.send(A, Alive(1, 0, 0))
            await wait_received(a, B, Alive(1, 0, 0))
            head = a.handle.delivered[0][: HEAD.size]
            assert not await a.transport.receive(head + stream)
            assert a.count("frames_rejected") == 1
            assert ("disconnected", B) in a.recorder.events
            b.send(A, Alive(2, 0, 0))  # This call shows B that the connection is gone.
            await a.recorder.until(lambda: a.recorder.events[-1] == ("connected", B))
            await b.transport.wait_connected([A], TIMEOUT_S)
            b.send(A, Alive(3, 0, 0))
            await wait_received(a, B, Alive(3, 0, 0))

    on_loop(test)


def test_a_peer_that_does_not_answer_is_dialled_again(on_loop) -> None:
    async def test() -> None:
        a, b = await Called(A).listen(), await Called(B).listen()
        async with closing(a, b):
            a.handle.open.clear()
            b.transport.handshake_timeout_s = 0.01
            b.transport.dial({A: a.endpoint})
            with pytest.raises(TimeoutError, match="replica-1 misses replica-0 after"):
                await b.transport.wait_connected([A], 0.05)
            b.transport.handshake_timeout_s = 5.0
            a.handle.open.set()
            await b.transport.wait_connected([A], TIMEOUT_S)

    on_loop(test)


def test_a_peer_that_ray_cannot_reach_is_dialled_again() -> None:
    async def test() -> None:
        a, b = await Called(A).listen(), await Called(B).listen()
        async with closing(a, b):
            a.handle.die()
            b.transport.dial({A: a.endpoint})
            with pytest.raises(TimeoutError, match="replica-1 misses replica-0 after"):
                await b.transport.wait_connected([A], 1.0)
            a.handle.revive()
            await b.transport.wait_connected([A], TIMEOUT_S)

    run_in_virtual_time(test())


def test_closing_leaves_no_task_running(on_loop) -> None:
    async def test() -> None:
        before = asyncio.all_tasks()
        a, b = await pair()
        await a.transport.close()
        await b.transport.close()
        assert ("disconnected", A) in b.recorder.events
        a.handle.die()
        b.handle.die()
        while asyncio.all_tasks() != before:  # Otherwise the test has a timeout.
            await asyncio.sleep(0)

    on_loop(test)
