"""Peers for tests of transports: some follow the protocol, others write any bytes."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Self

import uvloop

from actors.protocols.config import Config
from actors.protocols.messages import Alive, Message
from actors.protocols.types import NodeId, RemoteProtocolError
from actors.transport import handshake
from actors.transport.codec import encode
from actors.transport.framing import LENGTH, frame
from actors.transport.transport import Transport, TransportAddress

LOOPBACK = "127.0.0.1"
SECRET = b"correct horse"
MEMBERS = [
    *(NodeId(role, number) for role in ("replica", "coordinator") for number in range(3)),
    NodeId("client_actor", 0),
]
TIMEOUT_S = 120.0
"""Timeout of each test and of each connection, in seconds."""

LOOPS = {"asyncio": asyncio.SelectorEventLoop, "uvloop": uvloop.new_event_loop}


def run(loop: str, test: Coroutine[None, None, None]) -> None:
    """Run a test on one kind of event loop. Fail if an exception was not caught."""
    uncaught: list[dict[str, object]] = []
    with asyncio.Runner(loop_factory=LOOPS[loop]) as runner:
        runner.get_loop().set_exception_handler(lambda _, context: uncaught.append(context))
        runner.run(asyncio.wait_for(test, TIMEOUT_S))
    assert [context["message"] for context in uncaught] == [], uncaught


class Recorder:
    """A receiver that records messages and connections."""

    def __init__(self) -> None:
        self.reads: list[tuple[NodeId, list[Message], list[int]]] = []
        self.events: list[tuple[str, NodeId]] = []
        self.refused: type[Message] | None = None
        self._change = asyncio.Event()

    def received(self, sender: NodeId, messages: list[Message], sizes: list[int]) -> None:
        if self.refused is not None and any(isinstance(each, self.refused) for each in messages):
            raise RemoteProtocolError("no correct peer would say that")
        self.reads.append((sender, messages, sizes))
        self._change.set()

    def connected(self, peer: NodeId) -> None:
        self.events.append(("connected", peer))
        self._change.set()

    def disconnected(self, peer: NodeId) -> None:
        self.events.append(("disconnected", peer))
        self._change.set()

    def messages(self, sender: NodeId) -> list[Message]:
        """Return all messages from `sender`, in order."""
        return [each for who, messages, _ in self.reads if who == sender for each in messages]

    async def until(self, claim: Callable[[], bool]) -> None:
        """Wait until `claim` is true. It is checked after each event."""
        while not claim():
            self._change.clear()
            await self._change.wait()


class RecordingPeer:
    """A peer that follows the protocol: a transport, and a recorder of its messages."""

    transport: Transport

    def __init__(self, me: NodeId) -> None:
        self.me = me
        self.recorder = Recorder()
        self.endpoint = TransportAddress(LOOPBACK, 0)

    async def listen(self, port: int = 0) -> Self:
        self.endpoint = await self.transport.listen(LOOPBACK, port)
        return self

    async def dial(self, *others: RecordingPeer) -> Self:
        """Dial listening peers and wait until both sides are connected."""
        self.transport.dial({other.me: other.endpoint for other in others})
        await self.transport.wait_connected([other.me for other in others], TIMEOUT_S)
        for other in others:
            await other.transport.wait_connected([self.me], TIMEOUT_S)
        return self

    def send(self, to: NodeId, *messages: Message) -> bool:
        return self.transport.send(to, [encode(message) for message in messages])

    def count(self, name: str) -> float:
        return self.transport.counts()[name]


class Peer(RecordingPeer):
    """A recording peer that uses TCP, unless its settings say otherwise."""

    def __init__(self, me: NodeId, **settings: object) -> None:
        super().__init__(me)
        config = Config(**{"transport": "tcp", "frame_bytes_max": 1 << 20, **settings})
        self.transport = Transport(me, config, self.recorder, SECRET, MEMBERS)


_pings = iter(range(1 << 30))


async def ping(sender: RecordingPeer, receiver: RecordingPeer) -> None:
    """Send a message to `receiver` and another one back, and wait for both."""
    message = Alive(next(_pings), 0, 0)
    for one, other in ((sender, receiver), (receiver, sender)):
        assert one.send(other.me, message)
        await other.recorder.until(
            lambda one=one, other=other: message in other.recorder.messages(one.me)
        )


@contextlib.asynccontextmanager
async def closing(*peers: RecordingPeer) -> AsyncIterator[None]:
    """Close the transports of the peers at the end of the block."""
    try:
        yield
    finally:
        for peer in peers:
            await peer.transport.close()


def hello_of(me: NodeId) -> bytes:
    """Return the first frame of a peer that dials."""
    return frame(next(handshake.dial(me, me, "", b"")))


async def read_body(reader: asyncio.StreamReader) -> bytes:
    """Return the body of the next frame."""
    return await reader.readexactly(LENGTH.unpack(await reader.readexactly(LENGTH.size))[0])


async def authenticate(
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    me: NodeId,
    listener: str,
    secret: bytes,
) -> None:
    """Run the dialling side of the handshake as `me`."""
    side = handshake.dial(me, me, listener, secret)
    writer.write(frame(next(side)))
    try:
        side.send(await read_body(reader))
    except StopIteration as end:
        _, proof = end.value
        writer.write(frame(proof))


class Raw:
    """The dialling side of a connection, which may write any bytes."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    @classmethod
    async def connect(cls, peer: Peer) -> Raw:
        return cls(*await asyncio.open_connection(*peer.endpoint[:2]))

    @classmethod
    async def authenticated(cls, peer: Peer, me: NodeId) -> Raw:
        """Connect and complete the handshake as `me`."""
        raw = await cls.connect(peer)
        await authenticate(raw.reader, raw.writer, me, peer.endpoint.listener(peer.me), SECRET)
        await peer.transport.wait_connected([me], TIMEOUT_S)
        return raw

    async def body(self) -> bytes:
        """Read the body of one frame."""
        return await read_body(self.reader)

    async def wait_closed(self) -> None:
        """Wait until the other side has closed the connection, then close this side."""
        with contextlib.suppress(ConnectionError):
            await self.reader.read()
        self.close()

    def close(self) -> None:
        self.writer.close()
