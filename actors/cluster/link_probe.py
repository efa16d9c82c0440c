"""Measures a link by filling it with TCP flows, which begin with the handshake of the data plane.

Each node has a `LinkProbe`. One probe `measure`s a direction of its link, and several others
`assist`. The filler bytes are never parsed, and both ends stop by themselves.

The rate comes from the counters of the network interface, as a run's traffic does. The bytes that
a socket delivers would be too uneven: after each lost packet, they stall and then come in a burst.
Some cards refresh their counters only once per second, so these are timed from change to change.
"""

import errno
import operator
import os
import selectors
import socket
import struct
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from typing import NamedTuple

from actors.operating_system import CoreWait
from actors.protocols.types import NodeId, RemoteProtocolError
from actors.runtime.host_meter import Interface
from actors.runtime.slow_counter import REFRESH_S_MAX
from actors.transport import handshake, ports
from actors.transport.framing import LENGTH, READ_BYTES, frame

WARMUP_S = 0.4
"""The time for TCP to reach the rate of the link, and for a shaper to use up its burst."""

MEASURED_S = 0.8
"""The least time between the two changes of the counter that give a rate."""

POLL_S = 0.005
"""How often a probe reads the counter, which bounds the error in the time of a change."""

TIMEOUT_S = 5.0
"""How long a probe waits for its peers: to connect, to answer, or to end a transfer."""

_STRANGER_TIMEOUT_S = 2.0
"""How long a connection may take to prove that it comes from a peer."""

_UP, _DOWN = b"U", b"D"
"""The direction to fill. It is sent once all peers are connected, so no flow delays a handshake."""

_RESET_ON_CLOSE = struct.pack("ii", 1, 0)
"""The value of SO_LINGER that discards unsent data, which would occupy a slow link for seconds."""

Endpoint = tuple[str, int]


class Transfer(NamedTuple):
    """What one probe has seen of a transfer, after the warm-up."""

    interface_mbit_s: float
    """The traffic of its network interface, in the direction of its flows; 0 if unknown."""
    socket_mbit_s: float
    busy_share: float
    """The share of the time in which it was running, or waiting for a core."""


class LinkProbe:
    """One node's end of the transfers. It listens at `ip` for probes that know the `secret`."""

    def __init__(self, number: int, secret: bytes, ip: str) -> None:
        self._number = number
        self._secret = secret
        self._interface = Interface(ip)
        self._listener = _listen(ip)
        self.endpoint: Endpoint = self._listener.getsockname()[:2]

    def measure(self, peers: Collection[int], *, is_uplink: bool) -> Transfer:
        """Fill one direction of this node's link, with the probes that assist. Raise OSError."""
        with ExitStack() as opened:
            missing, flows = set(map(_address, peers)), []
            deadline_s = time.monotonic() + TIMEOUT_S
            while missing:
                flow, peer = self._accept(missing, deadline_s)
                flows.append(opened.enter_context(flow))
                missing.remove(peer)
            for flow in flows:
                flow.sendall(_UP if is_uplink else _DOWN)
            return self._pump(flows, MEASURED_S, is_sending=is_uplink)

    def assist(self, number: int, endpoint: Endpoint) -> Transfer:
        """Be the far end of a flow of the probe that measures, until it hangs up. Raise OSError."""
        with self._dial(number, endpoint) as flow:
            return self._pump([flow], TIMEOUT_S, is_sending=_read(flow, len(_DOWN)) == _DOWN)

    def close(self) -> None:
        """Stop listening."""
        self._listener.close()

    def _dial(self, number: int, endpoint: Endpoint) -> socket.socket:
        try:
            with ExitStack() as on_error:
                flow = on_error.enter_context(socket.create_connection(endpoint, TIMEOUT_S))
                me, peer = _address(self._number), _address(number)
                _shake_hands(flow, handshake.dial(me, peer, _name(endpoint), self._secret))
                on_error.pop_all()
        except (OSError, RemoteProtocolError) as error:
            raise ConnectionError(f"no connection to {_name(endpoint)} ({error})") from None
        return flow

    def _accept(self, peers: Collection[NodeId], deadline_s: float) -> tuple[socket.socket, NodeId]:
        """Return the next connection that comes from one of the peers. Close all others."""
        while (left_s := deadline_s - time.monotonic()) > 0:
            self._listener.settimeout(left_s)
            with suppress(OSError, RemoteProtocolError), ExitStack() as on_error:
                flow = on_error.enter_context(self._listener.accept()[0])
                flow.settimeout(_STRANGER_TIMEOUT_S)
                side = handshake.accept(_name(self.endpoint), self._secret, peers)
                peer = _shake_hands(flow, side)
                on_error.pop_all()
                return flow, peer
        raise TimeoutError(f"no connection has reached {_name(self.endpoint)}")

    def _pump(self, flows: Sequence[socket.socket], time_s: float, *, is_sending: bool) -> Transfer:
        """Keep flows busy for the warm-up and for at least `time_s`, or until they have ended."""
        filler = bytearray(os.urandom(READ_BYTES))  # A tunnel might compress zeros.
        move = socket.socket.send if is_sending else socket.socket.recv_into
        counter, core_wait = "network_bytes_out" if is_sending else "network_bytes_in", CoreWait()

        def totals() -> tuple[float, float]:
            return time.monotonic(), time.thread_time() + core_wait.total_s()

        with selectors.DefaultSelector() as ready:
            for flow in flows:
                flow.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
                flow.settimeout(0)
                event = selectors.EVENT_WRITE if is_sending else selectors.EVENT_READ
                ready.register(flow, event, partial(move, flow, filler))
            _move_bytes(ready, WARMUP_S)
            before, socket_bytes = totals(), 0
            changes = _CounterChanges(lambda: self._interface.counts().get(counter, 0.0))
            while ready.get_map() and not changes.is_measured(time_s):
                socket_bytes += _move_bytes(ready, POLL_S)
                changes.poll()
            taken_s, busy_s = map(operator.sub, totals(), before, strict=True)
        return Transfer(8e-6 * changes.rate_per_s, 8e-6 * socket_bytes / taken_s, busy_s / taken_s)


class _CounterChanges:
    """The rate of a counter between its first and its latest change, from when this is created."""

    def __init__(self, read: Callable[[], float]) -> None:
        self.rate_per_s = 0.0
        """0 until the counter has changed twice."""
        self._read = read
        self._count, self._changed_at_s = read(), time.monotonic()
        self._polled_at_s = self._changed_at_s
        self._first: tuple[float, float] | None = None
        self._span_s = 0.0

    def poll(self) -> None:
        """Read the counter."""
        self._polled_at_s = time.monotonic()  # A later stall must not look like a stopped counter.
        if (count := self._read()) == self._count:
            return
        self._count, self._changed_at_s = count, time.monotonic()
        if self._first is None:
            self._first = count, self._changed_at_s
            return
        first_count, first_at_s = self._first
        self._span_s = self._changed_at_s - first_at_s
        self.rate_per_s = (count - first_count) / self._span_s

    def is_measured(self, time_s: float) -> bool:
        """Return whether the changes span `time_s`, or the counter has stopped."""
        return self._span_s >= time_s or self._polled_at_s - self._changed_at_s > REFRESH_S_MAX


def _move_bytes(ready: selectors.BaseSelector, time_s: float) -> int:
    """Call the function of each flow that is ready, for some time. Return the bytes moved."""
    total, until_s = 0, time.monotonic() + time_s
    while ready.get_map() and (left_s := until_s - time.monotonic()) > 0:
        for key, _ in ready.select(left_s):
            try:
                count = key.data()
            except BlockingIOError:
                continue
            except ConnectionError:
                count = 0
            if not count:  # The other end has hung up.
                ready.unregister(key.fileobj)
            total += count
    return total


def _listen(ip: str) -> socket.socket:
    """Listen on any port that this node allows. Raise OSError if all are taken."""
    family = socket.AF_INET6 if ":" in ip else socket.AF_INET
    if (allowed := ports.declared_ports()) is None:
        return socket.create_server((ip, 0), family=family)
    for port in ports.shuffled(allowed):
        try:
            return socket.create_server((ip, port), family=family)
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
    raise ports.no_free_port(ip, allowed)


def _shake_hands(flow: socket.socket, side: handshake.Side) -> NodeId:
    """Run one side of a handshake, and return the peer. Raise RemoteProtocolError or OSError."""
    body = next(side)
    while True:
        if body:
            flow.sendall(frame(body))
        (length,) = LENGTH.unpack(_read(flow, LENGTH.size))
        if length > handshake.HELLO_BYTES_MAX:
            raise RemoteProtocolError("oversized handshake")
        try:
            body = side.send(_read(flow, length))
        except StopIteration as end:
            peer: NodeId = end.value[0]
            if last := end.value[1]:
                flow.sendall(frame(last))
            return peer


def _read(flow: socket.socket, count: int) -> bytes:
    data = b""
    while len(data) < count:
        if not (part := flow.recv(count - len(data))):
            raise ConnectionError("the other probe has hung up")
        data += part
    return data


def _address(number: int) -> NodeId:
    """Return a probe's address in the handshake, which knows only the roles of a run."""
    return NodeId("replica", number)


def _name(endpoint: Endpoint) -> str:
    return "{}:{}".format(*endpoint)
