"""Tests of the behaviour that all transports share: redialling, and delays of links."""

import asyncio
import itertools
import random
import tracemalloc
from collections.abc import Callable
from types import SimpleNamespace
from typing import cast

import pytest

from actors.protocols.config import Config
from actors.protocols.types import NodeId
from actors.transport.framing import Frames, frames
from actors.transport.link_noise import LinkNoise
from actors.transport.transport import (
    DROP,
    REDIAL_DELAY_S_MAX,
    REDIAL_DELAY_S_MIN,
    Traffic,
    Transport,
    TransportAddress,
)
from tests.actors.transport.peers import Recorder
from tests.support.virtual_clock import VirtualClock

ME, PEER, OTHER = (NodeId("replica", number) for number in range(3))


class TimedConnections(Transport):
    """A transport whose connections last these times, one after the other."""

    def __init__(self, *durations_s: float) -> None:
        super().__init__(ME, Config(), Recorder(), b"", ())
        self._durations_s = list(durations_s)
        self.now_s = 0.0
        self.done = asyncio.Event()

    async def _connect_once(self, peer: NodeId, endpoint: TransportAddress) -> None:
        if not self._durations_s:
            self.done.set()
            await asyncio.Event().wait()
        self.now_s += self._durations_s.pop(0)


def _delays_s(monkeypatch: pytest.MonkeyPatch, *durations_s: float) -> list[float]:
    """Return the delay before each redial, for connections that last these times."""
    delays_s: list[float] = []

    async def sleep(delay_s: float) -> None:
        delays_s.append(delay_s)

    async def dialling() -> None:
        connections = TimedConnections(*durations_s)
        monkeypatch.setattr(asyncio.get_running_loop(), "time", lambda: connections.now_s)
        monkeypatch.setattr(asyncio, "sleep", sleep)
        monkeypatch.setattr(random, "uniform", lambda *_: 1.0)
        connections.dial({PEER: TransportAddress("nowhere", 1)})
        await connections.done.wait()
        await connections.close()

    asyncio.run(dialling())
    return delays_s


def test_redials_back_off_if_a_peer_disconnects_at_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A peer does so if it rejects every message."""
    delays_s = _delays_s(monkeypatch, *[0.01] * 7)
    assert delays_s[:3] == [REDIAL_DELAY_S_MIN * 2**times for times in range(3)]
    assert delays_s[-2:] == [REDIAL_DELAY_S_MAX] * 2


def test_a_long_connection_resets_the_redial_delay(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    delays_s = _delays_s(monkeypatch, 0.01, 0.01, 0.01, 60.0, 0.01)
    assert delays_s[-2:] == [REDIAL_DELAY_S_MIN, 2 * REDIAL_DELAY_S_MIN]


# --- Faulty links ---------------------------------------------------------------------------------

QUEUE_BYTES_MAX = 100


class Connection:
    """A connection that records the frames to write."""

    peer: NodeId | None = None
    queued_bytes = 7

    def __init__(self) -> None:
        self.traffic = Traffic()
        self.written = b""

    def write(self, packed: Frames) -> None:
        self.written += b"".join(packed.chunks)

    def pause(self, on: bool) -> None: ...

    def end(self) -> None: ...


class Links:
    """A transport that is connected to two peers, in virtual time."""

    def __init__(self, queue_bytes_max: int = QUEUE_BYTES_MAX) -> None:
        self.clock = VirtualClock()
        config = Config(frame_bytes_max=10_000, queue_bytes_max=queue_bytes_max)
        self.transport = Transport(ME, config, Recorder(), b"", ())
        self.connections = {peer: Connection() for peer in (PEER, OTHER)}
        for peer, connection in self.connections.items():
            self.transport.on_authenticated(connection, peer)  # type: ignore[arg-type] # A stand-in.

    @property
    def disconnected(self) -> list[NodeId]:
        """The peers whose connections are known to be broken."""
        recorder = cast(Recorder, self.transport.receiver)
        return [peer for event, peer in recorder.events if event == "disconnected"]

    def call_later(self, delay_s: float, act: Callable[[], None]) -> None:
        self.clock.call_at(self.clock.now() + delay_s, act)

    def set_delays(self, delays_ms: dict[NodeId, float]) -> None:
        self.transport.set_delays(delays_ms, self.clock)

    def sent(self, to: NodeId) -> bytes:
        return self.connections[to].written


def packed(*frames_of: list[bytes]) -> bytes:
    """Return the frames of each list of messages."""
    return b"".join(chunk for encoded in frames_of for chunk in frames(encoded, 1000).chunks)


def test_messages_on_a_cut_link_are_dropped_and_counted() -> None:
    links = Links()
    links.set_delays({PEER: DROP})
    assert [links.transport.reaches(peer) for peer in (PEER, OTHER, ME)] == [False, True, False]
    assert not links.transport.send(PEER, [b"1", b"2"])
    assert links.transport.send(OTHER, [b"3"])
    assert (links.sent(PEER), links.sent(OTHER)) == (b"", packed([b"3"]))
    links.set_delays({})
    assert links.transport.send(PEER, [b"4"])
    assert links.sent(PEER) == packed([b"4"])
    assert links.transport.counts()["messages_cut"] == 2
    assert links.transport.counts()["frames_dropped"] == 0


def test_a_slow_link_delivers_when_the_delay_is_over() -> None:
    links = Links()
    links.set_delays({PEER: 20})
    links.transport.send(PEER, [b"1"])
    links.clock.run(0.019)
    assert links.sent(PEER) == b""
    links.clock.run(0.020)
    assert links.sent(PEER) == packed([b"1"])


def test_a_link_that_gets_faster_delivers_its_queue_at_once_and_in_order() -> None:
    """Links between regions have a delay without faults, too."""
    links = Links()
    links.set_delays({PEER: 5020, OTHER: 20})
    links.transport.send(PEER, [b"1", b"2"], apart=True)
    links.transport.send(OTHER, [b"4"])
    links.set_delays({PEER: 20, OTHER: 20})
    links.transport.send(PEER, [b"3"])
    assert (links.sent(PEER), links.sent(OTHER)) == (packed([b"1"], [b"2"]), b"")
    links.clock.run(0.020)
    assert (links.sent(PEER), links.sent(OTHER)) == (packed([b"1"], [b"2"], [b"3"]), packed([b"4"]))


def test_healing_a_slow_link_delivers_its_queue_at_once() -> None:
    links = Links()
    links.set_delays({PEER: 1e6})
    links.transport.send(PEER, [b"12"])
    links.transport.send(PEER, [b"345"])
    waiting = packed([b"12"], [b"345"])
    assert links.transport.queued_bytes() == 2 * 7 + len(waiting)
    links.set_delays({})
    links.transport.send(PEER, [b"6"])
    assert links.sent(PEER) == waiting + packed([b"6"])
    assert links.transport.queued_bytes() == 2 * 7
    links.clock.run(2e3)
    assert links.sent(PEER) == waiting + packed([b"6"])


def test_a_cut_does_not_drop_delayed_messages() -> None:
    links = Links()
    links.set_delays({PEER: 1})
    links.transport.send(PEER, [b"1"])
    links.set_delays({PEER: DROP})
    links.transport.send(PEER, [b"2"])
    links.clock.run(1.0)
    assert links.sent(PEER) == packed([b"1"])
    assert links.transport.counts()["messages_cut"] == 1


def test_the_queue_of_a_slow_link_is_bounded() -> None:
    """One call may exceed the limit, so that any frame fits."""
    links = Links()
    links.set_delays({PEER: 1e6})
    sent = [links.transport.send(PEER, [bytes(QUEUE_BYTES_MAX)]) for _ in range(3)]
    assert sent == [True, False, False]
    assert links.transport.counts()["messages_cut"] == 2


@pytest.mark.parametrize(
    "sends",
    [[[6]], [[20]], [[20], [20], [5000]], [[20, 20]], [[6] * 300]],
    ids=["tiny", "small", "mixed", "two frames", "many frames"],
)
def test_a_slow_link_takes_at_most_twice_its_queue_in_memory(sends: list[list[int]]) -> None:
    limit = max(1 << 16, 1000 * len(sends[0]))  # Building one send takes memory, too.
    links = Links(limit)
    links.set_delays({PEER: 1e6})
    tracemalloc.start()
    try:
        for sizes in itertools.cycle(sends):
            links.clock.run(links.clock.now() + 1e-3)
            if not links.transport.send(PEER, [bytes(size) for size in sizes], apart=True):
                break
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert limit < links.transport.queued_bytes()
    assert peak_bytes <= 2 * limit


# --- Noise ----------------------------------------------------------------------------------------


def test_a_lost_message_is_late_and_delays_the_messages_behind_it() -> None:
    """The second message reveals the loss. A round trip of 60 ms later, both arrive."""
    links, draws = Links(), iter([0.0, 0.9, 0.9])  # Only the first message is lost, once.
    chance = SimpleNamespace(random=lambda: next(draws))
    noise = LinkNoise(Config(loss_fraction=0.5, network_delay_ms=20), chance, links.call_later)  # type: ignore[arg-type]
    links.transport.set_delays({PEER: 10.0}, links.clock, noise)  # type: ignore[arg-type]
    for message in (b"lost", b"behind"):
        links.transport.send(PEER, [message])
    links.clock.run(0.069)
    assert links.sent(PEER) == b""
    links.clock.run(0.071)
    assert links.sent(PEER) == packed([b"lost"], [b"behind"])


# --- Broken connections ---------------------------------------------------------------------------


def test_the_end_of_a_connection_takes_the_delay_of_its_link() -> None:
    links = Links()
    links.set_delays({PEER: 20})
    for peer, connection in links.connections.items():
        connection.peer = peer
        links.transport.disconnected(connection)  # type: ignore[arg-type]
    assert links.disconnected == [OTHER]
    links.clock.run(0.019)
    assert links.disconnected == [OTHER]
    links.clock.run(0.020)
    assert links.disconnected == [OTHER, PEER]


def test_the_end_of_a_connection_behind_a_cut_is_noticed_when_the_link_is_back() -> None:
    links = Links()
    links.set_delays({PEER: DROP})
    links.connections[PEER].peer = PEER
    links.transport.disconnected(links.connections[PEER])  # type: ignore[arg-type]
    links.clock.run(0.3)
    assert links.disconnected == []
    links.set_delays({})
    links.clock.run(0.4)
    assert links.disconnected == [PEER]


def test_a_peer_that_has_connected_again_is_not_reported_as_lost() -> None:
    links = Links()
    links.set_delays({PEER: DROP})
    connection = links.connections[PEER]
    connection.peer = PEER
    links.transport.disconnected(connection)  # type: ignore[arg-type]
    links.transport._connected[PEER] = connection  # type: ignore[assignment]
    links.set_delays({})
    links.clock.run(1.0)
    assert links.disconnected == []
