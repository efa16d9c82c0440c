"""A transport whose bytes travel as the arguments of Ray calls.

`Transport` frames messages and authenticates peers over any stream of bytes. `RayTransport` only
replaces its sockets by `_Stream`s. The two ends of a stream share a random number, its id.

Ray does not keep calls to async actors in order. So each end of a connection has one call in
flight, and collects later bytes for the next.
"""

import asyncio
import secrets
import struct
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ray.exceptions import RayError

from actors.transport.remote_methods import start_call, unrecorded
from actors.transport.transport import Transport, TransportAddress

HEAD = struct.Struct("<Q")
"""The head of a call: the number of its stream."""

CALL_BYTES_MAX = 1 << 20
"""The maximum number of bytes in a call."""

CALLS_PER_PEER = 3
"""The maximum number of calls in flight from one peer: one of each method."""


class PeerActor:
    """The methods that peers call on the actor of a `TransportAddress`."""

    _calls: RayTransport

    async def accept_connection(self, number: int, actor: Any) -> None:
        """Accept a connection of a peer that sends messages as calls of Ray actors."""
        if hasattr(self, "_calls"):  # Peers may close later than this actor.
            self._calls.accept(number, actor)

    @unrecorded
    async def deliver(self, call: bytes) -> bool:
        """Deliver the messages in a Ray call of a peer; return whether it is still connected."""
        return hasattr(self, "_calls") and await self._calls.receive(call)

    async def wait_for_failure(self) -> str:
        """Wait until the actor stops; return the reason."""
        raise NotImplementedError


class RayTransport(Transport):
    """The connections of one address. `actor` returns the handle of its `PeerActor`."""

    def __init__(self, *arguments: Any, actor: Callable[[], Any]) -> None:
        super().__init__(*arguments)
        self.streams: dict[int, _Stream] = {}
        self.counted |= {"calls_in": 0, "calls_out": 0}
        self._actor = actor

    async def listen(self, host: str, port: int = 0) -> TransportAddress:
        """Return the address of this actor. Ray listens already."""
        self._endpoint = TransportAddress(host, port, self._actor())
        self._listener = self._endpoint.listener(self.me)
        return self._endpoint

    def accept(self, number: int, actor: Any) -> None:
        """Accept a stream of bytes from an actor."""
        _Stream(self, number, actor, self._accept())  # It adds itself to `streams`.

    async def receive(self, call: bytes) -> bool:
        """Receive bytes, wait until the peer may send more, and return whether it is connected."""
        [number] = HEAD.unpack_from(call)
        if stream := self.streams.get(number):
            self.counted["calls_in"] += 1
            stream.feed(memoryview(call)[HEAD.size :])
            await stream.reading.wait()
        return number in self.streams

    async def _open_stream(
        self,
        connection: asyncio.BufferedProtocol,
        endpoint: TransportAddress,
        unix_name: str,  # noqa: ARG002 # Always empty.
    ) -> None:
        number = secrets.randbits(64)
        try:
            await start_call(
                endpoint.actor, PeerActor.accept_connection, number, self._endpoint.actor
            )
        except RayError as error:
            raise ConnectionError(str(error)) from error
        _Stream(self, number, endpoint.actor, connection)


class _Stream(asyncio.Transport):
    """One end of a stream of bytes. Calls of `actor` carry them to the other end."""

    def __init__(
        self, owner: RayTransport, number: int, actor: Any, connection: asyncio.BufferedProtocol
    ) -> None:
        super().__init__()
        self.reading = asyncio.Event()
        """Set while this side accepts bytes."""
        self.reading.set()
        self._owner = owner
        self._number = number
        self._actor = actor
        self._connection = connection
        self._unsent = bytearray()
        """The bytes to send, including those of the call in flight."""
        self._has_unsent = asyncio.Event()
        owner.streams[number] = self
        self._tasks = [asyncio.create_task(work()) for work in (self._send, self._watch)]
        for task in self._tasks:
            task.add_done_callback(lambda _: self.abort())
        connection.connection_made(self)

    def feed(self, data: memoryview) -> None:
        """Pass received bytes to the connection."""
        while data and self._number in self._owner.streams:
            buffer = memoryview(self._connection.get_buffer(-1))
            part = data[: len(buffer)]
            buffer[: len(part)] = part
            self._connection.buffer_updated(len(part))
            data = data[len(part) :]

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self._unsent += data
        self._has_unsent.set()

    def is_closing(self) -> bool:
        return self._number not in self._owner.streams

    def get_write_buffer_size(self) -> int:
        return len(self._unsent)

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Ignore the limits. A stream joins its writes itself, so it never pauses its writer."""

    def pause_reading(self) -> None:
        self.reading.clear()

    def resume_reading(self) -> None:
        self.reading.set()

    def abort(self) -> None:
        if self._owner.streams.pop(self._number, None):
            self.reading.set()
            for task in self._tasks:
                task.cancel()
            asyncio.get_running_loop().call_soon(self._connection.connection_lost, None)

    async def _watch(self) -> None:
        """Return when the actor of the peer stops."""
        with suppress(RayError):
            await start_call(self._actor, PeerActor.wait_for_failure)

    async def _send(self) -> None:
        """Send what is written, one call after the other, until the stream ends."""
        with suppress(RayError):
            while True:
                while not self._unsent:
                    self._has_unsent.clear()
                    await self._has_unsent.wait()
                data = bytes(self._unsent[:CALL_BYTES_MAX])
                self._owner.counted["calls_out"] += 1
                call = HEAD.pack(self._number) + data
                if not await start_call(self._actor, PeerActor.deliver, call):
                    return
                del self._unsent[: len(data)]
