"""Actors refuse and count invalid data from hostile peers, over real TCP, and do not stop."""

import asyncio
import struct
from collections.abc import Awaitable, Callable, Iterator
from contextlib import asynccontextmanager

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from actors.cluster.node_actors import (
    ClientActor,
    CoordinatorActor,
    NodeActor,
    ReplicaActor,
    addresses,
)
from actors.protocols.config import WorkloadConfig
from actors.protocols.mencius.messages import Fill, Revoke, Skip, Suggest
from actors.protocols.messages import (
    Alive,
    CatchUpResponse,
    Message,
    PrepareOk,
    Propose,
    Redirect,
    Replies,
    Requests,
)
from actors.protocols.spaxos.messages import BatchPayload, BatchReplies, BatchStatus
from actors.protocols.types import NodeId
from actors.transport.codec import encode
from actors.transport.framing import frame
from actors.transport.transport import TransportAddress
from tests.actors.transport import peers
from tests.actors.transport.strategies import messages
from tests.support.loopback import LOOPBACK, SECRET, TIMEOUT_S, stop

pytestmark = pytest.mark.usefixtures("frozen")

JPAXOS = WorkloadConfig(protocol="jpaxos", clients=6, frame_bytes_max=4 << 20)
SPAXOS = WorkloadConfig(protocol="spaxos", clients=6, frame_bytes_max=4 << 20, service="kv")
MENCIUS = WorkloadConfig(protocol="mencius", clients=6, frame_bytes_max=4 << 20)

ACTORS: dict[str, Callable[[], NodeActor]] = {
    "jpaxos replica": lambda: ReplicaActor(1, JPAXOS, SECRET),
    "spaxos replica": lambda: ReplicaActor(1, SPAXOS, SECRET),
    "mencius replica": lambda: ReplicaActor(1, MENCIUS, SECRET),
    "coordinator": lambda: CoordinatorActor(1, SPAXOS, SECRET),
    "client actor that follows the leader": lambda: ClientActor(0, JPAXOS, SECRET),
    "client_actor": lambda: ClientActor(0, SPAXOS, SECRET),
}


class Target:
    """A started actor, and methods that attack it."""

    def __init__(self, actor: NodeActor, endpoint: TransportAddress) -> None:
        self.actor = actor
        self._endpoint = endpoint

    async def attack(self, *written: bytes, sender: NodeId | None = None) -> None:
        """Connect, write these bytes, and wait until the connection is closed.

        With a `sender`, complete the handshake as this peer first.
        """
        reader, writer = await asyncio.open_connection(*self._endpoint[:2])
        try:
            if sender is not None:
                listener = self._endpoint.listener(self.actor._me)
                await peers.authenticate(reader, writer, sender, listener, SECRET)
            writer.writelines(written)
            writer.write_eof()
            await reader.read()
        except ConnectionError:
            pass  # The actor closed the connection before everything was written.
        writer.close()

    async def send(self, sender: NodeId, *messages: Message) -> None:
        """Send messages as a peer of the run, each in its own frame."""
        await self.attack(
            *(frame(b"\x91" + encode(message)) for message in messages), sender=sender
        )

    async def sum_metrics(self) -> dict[str, float]:
        """Start to measure, and return the sum of each column of the metrics."""
        await self.actor.start_measuring()
        table, _ = await self.actor.measurements()
        return dict(zip(table.columns, table.rows.sum(axis=0), strict=True))

    @property
    def has_stopped(self) -> bool:
        return self.actor._runner.failed.done()


@asynccontextmanager
async def start_target(kind: str) -> Iterator[Target]:
    actor = ACTORS[kind]()
    try:
        endpoint = await actor.listen(LOOPBACK)
        await actor.start()
        yield Target(actor, endpoint)
    finally:
        await stop(actor)


def run(kind: str, test: Callable[[Target], Awaitable[None]]) -> None:
    async def attack() -> None:
        async with start_target(kind) as target:
            await test(target)

    asyncio.run(asyncio.wait_for(attack(), TIMEOUT_S))


REPLICA = NodeId("replica", 0)
TOO_LONG = struct.pack("<I", (4 << 20) + 1)

INVALID_OPENINGS = {
    "wrong proof": peers.hello_of(REPLICA) + frame(bytes(32)),
    "replica that the run does not have": peers.hello_of(NodeId("replica", 3)),
    "client actor that the run does not have": peers.hello_of(NodeId("client_actor", 1)),
    "another protocol": b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "message before the handshake": frame(b"\x91" + encode(Alive(0, 0, 0))),
    "nothing": b"",
}

INVALID_FRAMES = {
    "garbage": frame(b"garbage"),
    "frame too long": TOO_LONG,
    "frame cut short": frame(b"\x91" + encode(Alive(0, 0, 0)))[:-1],
    "wrong types": frame(b"\x91\x94\x06\xa1x\x00\x00"),
    "unknown message": frame(b"\x91\x92\x63\x01"),
    "nested arrays": frame(b"\x91" * 100_000),
    "message of nobody's role": frame(b"\x91" + encode(BatchStatus(0, [0, 0, 0]))),
}


@pytest.mark.parametrize("kind", ACTORS)
def test_rejected_handshakes_are_counted(kind: str) -> None:
    async def test(target: Target) -> None:
        for opening in INVALID_OPENINGS.values():
            await target.attack(opening)
        counts = await target.sum_metrics()
        assert counts["handshakes_rejected"] == len(INVALID_OPENINGS)
        assert counts["frames_rejected"] == 0
        assert not target.has_stopped

    run(kind, test)


@pytest.mark.parametrize("kind", ACTORS)
def test_malformed_frames_are_rejected_and_counted(kind: str) -> None:
    async def test(target: Target) -> None:
        for invalid in INVALID_FRAMES.values():
            await target.attack(invalid, sender=REPLICA)
        counts = await target.sum_metrics()
        assert counts["frames_rejected"] == len(INVALID_FRAMES)
        assert counts["handshakes_rejected"] == 0
        assert not target.has_stopped

    run(kind, test)


WRONG_MESSAGES = {
    "jpaxos replica": [
        (NodeId("client_actor", 0), Alive(0, 0, 0)),
        (NodeId("replica", 0), Requests(b"")),
        (NodeId("client_actor", 0), Requests(b"x" * 9)),
        (NodeId("replica", 0), PrepareOk(1, -1, [], [7])),
        (NodeId("replica", 0), BatchPayload(0, 1, b"")),
    ],
    "spaxos replica": [
        (NodeId("replica", 0), BatchPayload(0, 1, b"")),
        (NodeId("coordinator", 0), BatchPayload(0, 1, b"x" * 8)),
        (NodeId("client_actor", 0), BatchPayload(0, 1, b"x" * 8)),
    ],
    "mencius replica": [
        (NodeId("replica", 0), Suggest(2, b"x", 0, 0)),
        (NodeId("replica", 0), Skip([(0, 4)], 4, 0)),
        (NodeId("replica", 0), Revoke(5, 2, 8)),
        (NodeId("replica", 0), Fill(3, 2, 7, [])),
        (NodeId("replica", 0), Propose(0, 0, b"x", 0)),
    ],
    "coordinator": [
        (NodeId("replica", 0), BatchReplies(b"")),
        (NodeId("replica", 1), BatchReplies(b"x" * 9)),
        (NodeId("replica", 1), BatchStatus(1, [0])),
        (NodeId("client_actor", 0), Requests(b"\x01" + b"\xff" * 30)),
    ],
    "client actor that follows the leader": [
        (NodeId("replica", 0), Redirect(3)),
        (NodeId("replica", 0), Redirect(-1)),
        (NodeId("replica", 0), Replies(b"x" * 9)),
    ],
    "client_actor": [(NodeId("coordinator", 0), Alive(0, 0, 0))],
}


@pytest.mark.parametrize("kind", ACTORS)
def test_messages_that_no_correct_peer_sends_are_rejected(kind: str) -> None:
    async def test(target: Target) -> None:
        for sender, message in WRONG_MESSAGES[kind]:
            await target.send(sender, message)
        assert (await target.sum_metrics())["frames_rejected"] == len(WRONG_MESSAGES[kind])
        assert not target.has_stopped

    run(kind, test)


def has_trusted_values(message: Message) -> bool:
    """Return whether replicas trust the values in this message.

    A replica that knows the secret and proposes an invalid batch, or announces decisions that
    nobody has made, can stop several hosts. No protocol tolerates that.
    """
    return isinstance(message, Propose | CatchUpResponse | Suggest | Skip | Fill)


@pytest.mark.system
@pytest.mark.sampled(every=6)
@pytest.mark.parametrize("kind", ACTORS)
@settings(max_examples=40)
@given(
    sent=st.lists(
        st.tuples(
            st.integers(0, 6), messages.filter(lambda message: not has_trusted_values(message))
        ),
        max_size=10,
    )
)
@example(sent=[(0, Alive((1 << 64) - 1, (1 << 64) - 1, (1 << 64) - 1))])
def test_no_message_of_a_peer_stops_a_node(kind: str, sent: list[tuple[int, Message]]) -> None:
    async def test(target: Target) -> None:
        peers = addresses(target.actor._config)
        for number, message in sent:
            await target.send(peers[number % len(peers)], message)
        assert not target.has_stopped
        counts = await target.sum_metrics()
        assert counts["frames_rejected"] <= len(sent)

    run(kind, test)


@pytest.mark.long
def test_a_frame_may_hold_very_many_messages() -> None:
    alive = encode(Alive(0, 0, 0))
    count = 200_000

    async def test(target: Target) -> None:
        body = b"\xdd" + count.to_bytes(4, "big") + alive * count
        await target.attack(frame(body), sender=REPLICA)
        counts = await target.sum_metrics()
        assert counts["network_messages_in.Alive"] == count
        assert not target.has_stopped

    run("jpaxos replica", test)
