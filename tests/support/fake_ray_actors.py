"""Fake Ray actors for tests of `RayTransport`: calls are tasks, and actors can die.

As with Ray, a call continues in its actor after the caller has stopped waiting.
"""

import asyncio
from collections.abc import Callable
from typing import Any

from ray.exceptions import RayError

from actors.protocols.config import Config
from actors.protocols.types import NodeId
from actors.transport.ray_calls import RayTransport
from tests.actors.transport.peers import MEMBERS, SECRET, RecordingPeer

TRANSPORT_METHODS = {"accept_connection": "accept", "deliver": "receive"}
"""The method of the transport that each method of an actor calls."""


class Handle:
    """A handle to an actor. Each call is a task, which waits until `open` is set."""

    def __init__(self, actor: Any) -> None:
        self.delivered: list[bytes] = []
        """The arguments of all `deliver` calls."""
        self.open = asyncio.Event()
        self.open.set()
        self._actor = actor
        self.revive()

    def die(self) -> None:
        """Fail all current and later calls."""
        self._death.set_exception(RayError("It is dead."))
        self._death.exception()

    def revive(self) -> None:
        """Let later calls succeed."""
        self._death: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def __getattr__(self, method: str) -> _Method:
        if method.startswith("_"):
            raise AttributeError(method)
        return _Method(lambda *arguments: self._call(method, *arguments))

    async def _call(self, method: str, *arguments: Any) -> object:
        if method == "wait_for_failure":
            await asyncio.shield(self._death)
        working = asyncio.ensure_future(self._work(method, *arguments))
        try:
            await asyncio.wait((working, self._death), return_when=asyncio.FIRST_COMPLETED)
            if self._death.done():
                self._death.result()
            return working.result()
        finally:
            working.cancel()

    async def _work(self, method: str, *arguments: Any) -> object:
        if method == "deliver":
            self.delivered.append(arguments[0])
        await self.open.wait()
        answer = getattr(self._actor, TRANSPORT_METHODS[method])(*arguments)
        return await answer if asyncio.iscoroutine(answer) else answer


class _Method:
    def __init__(self, call: Callable[..., Any]) -> None:
        self._call = call

    def remote(self, *arguments: object) -> asyncio.Future[object]:
        working = asyncio.ensure_future(self._call(*arguments))
        waiting = asyncio.ensure_future(_result_of(working))
        for each in (working, waiting):  # Callers may ignore the result of a call.
            each.add_done_callback(lambda it: it.cancelled() or it.exception())
        return waiting


async def _result_of(working: asyncio.Future[object]) -> object:
    """Wait without cancelling. `asyncio.shield` logs errors after that."""
    await asyncio.wait((working,))
    return working.result()


class Called(RecordingPeer):
    """A peer whose messages are calls of fake Ray actors."""

    transport: RayTransport

    def __init__(self, me: NodeId, **settings: int) -> None:
        super().__init__(me)
        config = Config(**{"frame_bytes_max": 1 << 23, **settings})
        arguments = me, config, self.recorder, SECRET, MEMBERS
        self.transport = RayTransport(*arguments, actor=lambda: self.handle)
        self.handle = Handle(self.transport)
