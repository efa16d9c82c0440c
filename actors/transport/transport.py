"""Sends messages to peers over sockets, and drops those to peers that are too slow.

1. Messages from one peer to another arrive in order while the two stay connected.
2. Messages may be lost: when a connection breaks, while there is none, and when the queue for a
   slow peer is full. A transport never sends a message again, so none is duplicated.
3. Sending never blocks. Messages that do not fit into the queue are dropped and counted.
4. A message is encoded once for all its receivers, whose queues share those immutable bytes.
   Messages to one peer share frames.
5. One side of each pair dials. A new connection replaces the old one: the peer has restarted, or
   has noticed earlier that the old connection was broken.
6. A peer that sends malformed data is disconnected, logged and counted. Others are not affected.

Each pair has one duplex connection. Peers on one Linux machine may use Unix sockets, where a
message costs less than over TCP. Their names are abstract: they need no files, and are visible in
one network namespace only. A connection delivers all messages of one read at once, and needs no
tasks or futures per frame. Both event loops, asyncio's and uvloop's, disable Nagle's algorithm.

`Transport` listens, dials, and delays or drops messages on faulty links. A `_Connection` does the
handshake with one peer, and then carries frames, each after its size.

Everything runs on one event loop. No method may be called from another thread.
"""

import asyncio
import errno
import logging
import math
import random
import socket
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple, Protocol, cast

from actors import operating_system
from actors.protocols.config import Config
from actors.protocols.messages import Message
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId, RemoteProtocolError, format_error, is_host_local
from actors.transport import handshake, ports
from actors.transport.clock import Clock
from actors.transport.codec import FrameDecoder
from actors.transport.delayed_link import DelayedLink
from actors.transport.framing import LENGTH, FrameReader, Frames, frame, frames
from actors.transport.link_noise import RETRANSMIT_S, LinkNoise
from actors.transport.send_queue import VECTORED_CHUNK_BYTES, SendQueue

REDIAL_DELAY_S_MIN = 0.05
REDIAL_DELAY_S_MAX = 1.0

BACKLOG = 4096
"""How many new connections may wait for a listener. Linux lowers it to net.core.somaxconn."""

BACKLOG_FULL_DELAY_S = 0.01
"""How soon a peer tries again to connect if too many others wait."""

UNIX_BUFFER_BYTES = 2 << 20
"""Unlike TCP's, a Unix socket's buffer does not grow, so a large frame would take many wake-ups.

Linux lowers this to net.core.wmem_max, and then doubles it, which gives TCP's usual maximum.
Runs record the size. Loopback TCP is no cheaper than a lowered buffer, unless cores are overloaded.
"""

DROP = math.inf
"""The delay of a link that drops all messages."""

_log = logging.getLogger(__name__)


class TransportAddress(NamedTuple):
    """Where a transport listens."""

    host: str
    port: int
    actor: Any = None
    """The handle of the actor if messages are Ray calls. Ray types its handles as Any."""

    def listener(self, address: NodeId) -> str:
        """Return the name of the listener `address`, which both sides put into their proofs."""
        return f"{address} at {self.host}:{self.port}"


class Receiver(Protocol):
    """Receives messages from a transport. All calls come from the event loop and must not block."""

    def received(self, sender: NodeId, messages: list[Message], sizes: list[int]) -> None:
        """Receive the messages of one read, in order, and the encoded size in bytes of each.

        Raise RemoteProtocolError if no correct peer would send them. Then `sender` is disconnected.
        """

    def connected(self, peer: NodeId) -> None:
        """Handle a new connection of `peer`."""

    def disconnected(self, peer: NodeId) -> None:
        """Handle a lost connection. Messages to `peer` are dropped until it reconnects."""


@dataclass(slots=True)
class Traffic:
    """Frames and their bytes, framing included, in both directions."""

    frames_in: int = 0
    frames_out: int = 0
    bytes_in: int = 0
    bytes_out: int = 0

    def counts(self, prefix: str) -> dict[str, float]:
        """Return the counts, with `prefix` before their names."""
        return {f"{prefix}_{name}": getattr(self, name) for name in self.__slots__}


class Transport:
    """The connections of one address. It accepts `peers` that know the `secret` of the run."""

    def __init__(
        self,
        me: NodeId,
        config: Config,
        receiver: Receiver,
        secret: bytes,
        peers: Container[NodeId],
    ) -> None:
        self.me = me
        self.receiver = receiver
        self.secret = secret
        self.peers = peers
        self.handshake_timeout_s = 5.0
        self.frame_bytes_max = config.frame_bytes_max
        self.queue_bytes_max = config.queue_bytes_max
        self.decoder = FrameDecoder(PROTOCOLS.find(config.protocol).messages)
        self.open: set[_Connection] = set()
        """All connections, including those that are still in their handshake."""
        self._unix_sockets = config.transport == "sockets"
        self._hosts_use_tcp = config.soft_quota_cores > 0
        """Hosts under a soft quota stand for machines, so they pay for TCP as on a cluster."""
        self._endpoint = TransportAddress("", 0)
        self._listener = ""
        self._servers: list[asyncio.Server] = []
        self._connected: dict[NodeId, _Connection] = {}
        self._ever_connected: set[NodeId] = set()
        self._connection_added = asyncio.Event()
        self._dialling: dict[NodeId, asyncio.Task[None]] = {}
        self._dialled: dict[NodeId, TransportAddress] = {}
        self._dial_errors: dict[NodeId, str] = {}
        """Why the latest try has not reached a peer."""
        self._throttled = False
        self._delays_ms: Mapping[NodeId, float] = {}
        self._delayed: dict[NodeId, DelayedLink] = {}
        self._noise: LinkNoise | None = None
        self._network = Traffic()
        self._local = Traffic()
        names = (
            "frames_rejected", "frames_dropped", "handshakes_rejected", "reconnects",
            "messages_cut", "unix_connections",
        )  # fmt: skip
        self.counted: dict[str, float] = dict.fromkeys(names, 0)
        self.unix_buffer_bytes = math.nan
        """The send buffer that the kernel has granted; nan until a Unix socket has connected."""

    # --- Calls of the node runner ---------------------------------------------------------------

    async def listen(self, host: str, port: int = 0) -> TransportAddress:
        """Accept peers at `host`. Port 0 means any free one that this node allows."""
        loop = asyncio.get_running_loop()
        if not port and (allowed := ports.declared_ports()):
            server = await self._serve_within(host, allowed)
        else:
            server = await loop.create_server(self._accept, host, port, backlog=BACKLOG)
        self._servers.append(server)
        endpoint = self._endpoint = TransportAddress(host, server.sockets[0].getsockname()[1])
        self._listener = endpoint.listener(self.me)
        if name := self._unix_name(endpoint):
            unix = socket.socket(socket.AF_UNIX)
            unix.bind(name)
            self._servers.append(
                await loop.create_unix_server(self._accept, sock=unix, backlog=BACKLOG)
            )
        return endpoint

    async def _serve_within(self, host: str, allowed: range) -> asyncio.Server:
        """Listen on one of some ports. Raise OSError if all are taken."""
        loop = asyncio.get_running_loop()
        for port in ports.shuffled(allowed):
            try:
                return await loop.create_server(self._accept, host, port, backlog=BACKLOG)
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
        raise ports.no_free_port(host, allowed)

    def _accept(self) -> _Connection:
        return _Connection(self, handshake.accept(self._listener, self.secret, self.peers))

    async def close(self) -> None:
        """Close all connections, and stop listening and dialling. Queued messages are lost."""
        for task in self._dialling.values():
            task.cancel()
        await asyncio.gather(*self._dialling.values(), return_exceptions=True)
        for server in self._servers:
            server.close()
        for connection in list(self.open):
            connection.end()
        for server in self._servers:
            await server.wait_closed()

    def dial(self, peers: dict[NodeId, TransportAddress]) -> None:
        """Connect to `peers` in the background, and again whenever a connection is lost.

        A new endpoint of a peer replaces its old one.
        """
        for peer, endpoint in peers.items():
            if peer in self._dialling:
                self._dialling[peer].cancel()
            self._dialled[peer] = endpoint
            self._dial_errors.pop(peer, None)
            self._dialling[peer] = asyncio.create_task(self._keep_connected(peer, endpoint))

    async def wait_connected(self, peers: Iterable[NodeId], timeout_s: float) -> None:
        """Wait until `peers` are connected.

        Raise TimeoutError, which names the missing ones and the ports that were not reached.
        """
        missing = wanted = set(peers)
        try:
            async with asyncio.timeout(timeout_s):
                while missing := wanted - self._connected.keys():
                    self._connection_added.clear()
                    await self._connection_added.wait()
        except TimeoutError:
            names = ", ".join(map(str, sorted(missing)))
            reasons = [f"{self.me} misses {names} after {timeout_s} s"]
            if unreached := self._unreached_ports(missing):
                reasons.append(f"no connection has reached {', '.join(unreached)}")
                reasons.append(
                    f"behind a firewall, {ports.PORTS_VARIABLE} must name ports it admits"
                )
            raise TimeoutError("; ".join(reasons)) from None

    def _unreached_ports(self, missing: Iterable[NodeId]) -> list[str]:
        """Return each listener that a connection with these peers needs, with the error if any."""
        unreached = []
        for peer in sorted(missing):
            endpoint = self._dialled.get(peer, self._endpoint)
            if endpoint.port:  # Ray calls use none of our ports.
                listener = endpoint.listener(peer if peer in self._dialled else self.me)
                error = self._dial_errors.get(peer)
                unreached.append(f"{listener} ({error})" if error else listener)
        return list(dict.fromkeys(unreached))

    def send(self, to: NodeId, encoded: Sequence[bytes], *, apart: bool = False) -> bool:
        """Queue encoded messages for a peer; return false if they were dropped.

        With `apart`, each message has a frame of its own.

        The queue grows beyond `queue_bytes_max` by at most one such call, so that any frame fits.
        Raise LocalProtocolError if a message is too large for a frame.
        """
        packed = frames(encoded, self.frame_bytes_max, apart=apart)
        if self._delays_ms and to in self._delays_ms:
            return self._send_delayed(to, packed, len(encoded))
        return self._write_or_drop(to, packed)

    def reaches(self, peer: NodeId) -> bool:
        """Return whether a peer is connected, by a link that is not cut."""
        return peer in self._connected and self._delays_ms.get(peer) != DROP

    def _write_or_drop(self, to: NodeId, packed: Frames) -> bool:
        connection = self._connected.get(to)
        if connection is None or connection.queued_bytes > self.queue_bytes_max:
            self.counted["frames_dropped"] += packed.count
            return False
        connection.write(packed)
        return True

    def _send_delayed(self, to: NodeId, packed: Frames, messages: int) -> bool:
        """Send frames on a link that delays or drops them; return false if they were dropped."""
        if self._delays_ms[to] == DROP or self._delayed[to].size_bytes > self.queue_bytes_max:
            self.counted["messages_cut"] += messages
            return False
        self._after_link_delay(to, partial(self._write_after_delay, to, packed))
        return True

    def _write_after_delay(self, to: NodeId, packed: Frames, delay_s: float) -> None:
        link = self._delayed[to]
        link.put(link.clock.now() + delay_s, packed)

    def _after_link_delay(self, peer: NodeId, act: Callable[[float], object]) -> None:
        """Call `act` with the delay of the link with a peer, as soon as it is known."""
        delay_s = self._delays_ms[peer] / 1e3
        if self._noise is None:
            act(delay_s)
        else:
            self._noise.send(peer, delay_s, lambda noise_s: act(delay_s + noise_s))

    def set_delays(
        self, delays_ms: Mapping[NodeId, float], clock: Clock, noise: LinkNoise | None = None
    ) -> None:
        """Delay messages to these peers from now on, or `DROP` them. All other links are restored.

        `noise` adds to each delay. A link that gets faster sends its delayed messages at once. To
        cut a link in both directions, cut it at both ends.
        """
        for peer, delay_ms in self._delays_ms.items():
            if peer not in delays_ms or delays_ms[peer] < delay_ms:
                self._delayed.pop(peer).flush()
        for peer in delays_ms.keys() - self._delayed.keys():
            self._delayed[peer] = DelayedLink(clock, partial(self._write_or_drop, peer))
        self._delays_ms = delays_ms
        self._noise = noise

    def throttle(self, on: bool) -> None:
        """Stop or resume reading from all client actors, also from those that connect later."""
        self._throttled = on
        for peer, connection in self._connected.items():
            if peer.role == "client_actor":
                connection.pause(on)

    def queued_bytes(self) -> int:
        """Return how many bytes wait, for the network or on a slow link."""
        queued = sum(connection.queued_bytes for connection in self._connected.values())
        return queued + sum(link.size_bytes for link in self._delayed.values())

    def gauges(self) -> dict[str, float]:
        """Return the values that a sample stores as they are."""
        return {"unix_buffer_bytes": self.unix_buffer_bytes}

    def counts(self) -> dict[str, float]:
        """Return counts since the start, which never decrease. Handshakes add no bytes.

        Frames and bytes are counted separately for the network (`network_frames_in`, ...) and for
        peers on the same host (`local_frames_in`, ...). Bytes include the framing.
        """
        return {**self._network.counts("network"), **self._local.counts("local"), **self.counted}

    # --- Calls of connections ------------------------------------------------------------------

    def on_authenticated(self, connection: _Connection, peer: NodeId) -> None:
        """Use a connection for `peer`, in place of an older one."""
        if peer in self._connected:
            self._connected[peer].end()
        if peer in self._ever_connected:
            self.counted["reconnects"] += 1
        self._ever_connected.add(peer)
        self._connected[peer] = connection
        connection.peer = peer
        connection.traffic = self._local if is_host_local(self.me, peer) else self._network
        connection.pause(self._throttled and peer.role == "client_actor")
        self._connection_added.set()
        self.receiver.connected(peer)

    def deliver(self, connection: _Connection, bodies: Iterable[memoryview]) -> None:
        """Deliver all messages of some frames at once; raise RemoteProtocolError."""
        assert connection.peer is not None, "only authenticated peers may send messages"
        messages: list[Message] = []
        sizes: list[int] = []
        for body in bodies:
            decoded, decoded_sizes = self.decoder.decode(body)
            messages += decoded
            sizes += decoded_sizes
            connection.traffic.frames_in += 1
            connection.traffic.bytes_in += LENGTH.size + len(body)
        if messages:
            self.receiver.received(connection.peer, messages, sizes)

    def disconnected(self, connection: _Connection) -> None:
        """Remove a connection, unless it was replaced already."""
        peer = connection.peer
        if peer is not None and self._connected.get(peer) is connection:
            del self._connected[peer]
            self._notify_disconnected(peer)

    def _notify_disconnected(self, peer: NodeId) -> None:
        """Notify the receiver when the end of a connection has crossed its link."""
        if peer in self._connected:
            return  # It has connected again meanwhile.
        if peer not in self._delays_ms:
            self.receiver.disconnected(peer)
            return
        clock = self._delayed[peer].clock
        if self._delays_ms[peer] == DROP:  # TCP retransmits the end of a connection, too.
            clock.call_at(clock.now() + RETRANSMIT_S, self._notify_disconnected, peer)
            return
        notify = partial(self.receiver.disconnected, peer)
        self._after_link_delay(peer, lambda delay_s: clock.call_at(clock.now() + delay_s, notify))

    # --- Dialling -------------------------------------------------------------------------------

    async def _keep_connected(self, peer: NodeId, endpoint: TransportAddress) -> None:
        delay_s = REDIAL_DELAY_S_MIN
        now_s = asyncio.get_running_loop().time
        while True:
            dialled_s = now_s()
            await self._connect_once(peer, endpoint)
            # A peer may accept connections only to close them. So back off until one has lasted.
            if now_s() - dialled_s > REDIAL_DELAY_S_MAX:
                delay_s = REDIAL_DELAY_S_MIN
            # Jitter keeps peers from reconnecting all at once.
            await asyncio.sleep(delay_s * random.uniform(0.5, 1.5))  # noqa: S311 - no secret.
            delay_s = min(2 * delay_s, REDIAL_DELAY_S_MAX)

    async def _connect_once(self, peer: NodeId, endpoint: TransportAddress) -> None:
        """Connect, by a Unix socket or else by TCP, and return when the connection is lost."""
        unix_name = self._unix_name(endpoint)
        needs_tcp = self._hosts_use_tcp and not is_host_local(self.me, peer)
        if unix_name and not needs_tcp and await self._connect(peer, endpoint, unix_name):
            return
        # No Unix socket has reached the peer, which may be on another machine.
        await self._connect(peer, endpoint)

    def _unix_name(self, endpoint: TransportAddress) -> str:
        """Return the name of the Unix socket beside a TCP endpoint, or "" if there is none."""
        name = f"paxoscope {endpoint.host}:{endpoint.port}"
        return operating_system.abstract_socket(name) if self._unix_sockets else ""

    async def _connect(self, peer: NodeId, endpoint: TransportAddress, unix_name: str = "") -> bool:
        """Connect, and wait until the connection is lost. Return whether it reached the peer."""
        dialling = handshake.dial(self.me, peer, endpoint.listener(peer), self.secret)
        connection = _Connection(self, dialling, peer)
        try:
            async with asyncio.timeout(self.handshake_timeout_s):
                await self._open_stream(connection, endpoint, unix_name)
            self._dial_errors.pop(peer, None)
            await connection.lost.wait()
        except OSError as error:
            if not unix_name:  # A peer on another machine has no Unix socket here.
                self._dial_errors[peer] = format_error(error)
            _log.debug("%s cannot reach %s: %s", self.me, peer, error)
        finally:
            connection.end()
        return connection.peer is not None

    async def _open_stream(
        self, connection: _Connection, endpoint: TransportAddress, unix_name: str
    ) -> None:
        """Connect to a listener. Raise OSError if that fails."""
        loop = asyncio.get_running_loop()
        if not unix_name:
            await loop.create_connection(lambda: connection, endpoint.host, endpoint.port)
            return
        unix = socket.socket(socket.AF_UNIX)
        unix.setblocking(False)
        try:
            while not _try_to_connect(unix, unix_name):
                await asyncio.sleep(BACKLOG_FULL_DELAY_S)
            await loop.create_unix_connection(lambda: connection, sock=unix)
        except BaseException:
            unix.close()
            raise


def _try_to_connect(unix: socket.socket, name: str) -> bool:
    """Connect, unless too many others wait for the listener. Raise OSError if there is none."""
    with suppress(BlockingIOError):
        unix.connect(name)
        return True
    return False


class _Connection(asyncio.BufferedProtocol):
    """One connection: a handshake, then frames. `peer` is None until the handshake succeeds.

    `side` is our side of the handshake, and `dialled` is the peer if we have dialled it.
    """

    _transport: asyncio.Transport
    _deadline: asyncio.TimerHandle
    _is_unix: bool

    def __init__(
        self, owner: Transport, side: handshake.Side, dialled: NodeId | None = None
    ) -> None:
        self.peer: NodeId | None = None
        self._dialled = dialled
        self.traffic = Traffic()
        self.lost = asyncio.Event()
        self._owner = owner
        self._handshake = side
        self._reader = FrameReader(handshake.HELLO_BYTES_MAX)
        self._is_socket_full = False
        self._queue = SendQueue()
        """The frames behind the one write that the event loop keeps while the socket is full."""

    def __str__(self) -> str:
        known = self.peer or self._dialled or self._transport.get_extra_info("peername")
        return str(known or "an unknown peer")

    @property
    def queued_bytes(self) -> int:
        return self._transport.get_write_buffer_size() + self._queue.size_bytes

    def write(self, packed: Frames) -> None:
        if self._is_socket_full:
            self._queue.put(packed)
        elif packed.size_bytes < VECTORED_CHUNK_BYTES * len(packed.chunks):
            self._transport.write(b"".join(packed.chunks))
        elif not self._transport.is_closing():  # asyncio checks that only in `write`.
            self._transport.writelines(packed.chunks)
        self.traffic.frames_out += packed.count
        self.traffic.bytes_out += packed.size_bytes

    def pause(self, on: bool) -> None:
        if on:
            self._transport.pause_reading()
        else:
            self._transport.resume_reading()

    def end(self) -> None:
        if self in self._owner.open:
            self._owner.open.remove(self)
            self._deadline.cancel()
            self._transport.abort()
            self._queue = SendQueue()
            self._owner.disconnected(self)

    # --- Calls of the event loop ---------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._transport.set_write_buffer_limits(0)  # Pause as soon as one write has to wait.
        stream = transport.get_extra_info("socket")
        self._is_unix = getattr(stream, "family", None) == socket.AF_UNIX
        if self._is_unix:
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, UNIX_BUFFER_BYTES)
            doubled_bytes = stream.getsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF)
            self._owner.unix_buffer_bytes = doubled_bytes // 2
        self._deadline = asyncio.get_running_loop().call_later(
            self._owner.handshake_timeout_s, self._reject, "no handshake in time"
        )
        self._owner.open.add(self)
        if hello := next(self._handshake):
            self._transport.write(frame(hello))

    def pause_writing(self) -> None:
        self._is_socket_full = True

    def resume_writing(self) -> None:
        self._is_socket_full = False
        while self._queue.size_bytes and not (self._is_socket_full or self._transport.is_closing()):
            self._transport.writelines(self._queue.take())

    def get_buffer(self, sizehint: int) -> memoryview:  # noqa: ARG002 - the buffer has its size.
        return self._reader.writable_buffer()

    def buffer_updated(self, nbytes: int) -> None:
        self._reader.advance(nbytes)
        try:
            while self.peer is None:
                if (body := next(self._reader.take_frames(), None)) is None:
                    return
                self._handle_handshake(body)
            self._owner.deliver(self, self._reader.take_frames())
        except RemoteProtocolError as error:
            self._reject(str(error))

    def eof_received(self) -> None:
        if self in self._owner.open and (self.peer is None or self._reader.is_mid_frame):
            self._reject("disconnected in the middle of a frame")
        self.end()

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002 - whatever it was.
        self.eof_received()
        self.lost.set()

    # --- Steps ----------------------------------------------------------------------------------

    def _handle_handshake(self, body: memoryview) -> None:
        """Handle the next frame of the handshake."""
        try:
            self._transport.write(frame(self._handshake.send(body)))
            return
        except StopIteration as end:  # The handshake has succeeded.
            peer, last_frame = end.value
        if last_frame:
            self._transport.write(frame(last_frame))
        self._deadline.cancel()
        self._reader.frame_bytes_max = self._owner.frame_bytes_max
        if self._is_unix:
            self._owner.counted["unix_connections"] += 1
        self._owner.on_authenticated(self, peer)

    def _reject(self, reason: str) -> None:
        """Log, count and end a connection that has sent malformed data or failed its handshake."""
        self._owner.counted["frames_rejected" if self.peer else "handshakes_rejected"] += 1
        _log.warning("%s disconnects %s: %s", self._owner.me, self, reason)
        self.end()
