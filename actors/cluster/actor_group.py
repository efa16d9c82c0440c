"""The Ray actors of one run, as a group that the main process calls and watches.

An actor may end in two ways. If it dies unexpectedly, the whole run fails with ClusterError. If a
fault kills it on purpose, it is first removed from `ActorGroup.members`. Calls to it then raise
`ActorRemoved`, which does not fail the run.
"""

import asyncio
import re
from collections.abc import AsyncIterator, Callable, Collection, Coroutine, Iterable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import Any

import ray
from ray.exceptions import (
    ActorUnavailableError,
    OutOfMemoryError,
    RayError,
    RayTaskError,
    WorkerCrashedError,
)

from actors.cluster import ray_nodes
from actors.cluster.errors import ClusterError
from actors.cluster.ray_client import answer_of
from actors.cluster.run_actors import RunActor
from actors.protocols.types import NodeId, Role, format_error
from actors.transport.remote_methods import ActorMethod, start_call
from actors.transport.transport import TransportAddress

CALL_TIMEOUT_S = 30.0
STOP_TIMEOUT_S = 10.0

NODE_LOSS_S = 30.0
"""How long to wait for Ray to say why an actor cannot be reached: it notices lost nodes late."""

WATCH_AGAIN_S = 1.0
"""How long to wait before an actor that could not be reached is watched again."""


class ActorRemoved(Exception):  # noqa: N818 # It is not an error.
    """The actor was removed on purpose, and does not answer."""


@dataclass
class Member:
    """An actor of a run."""

    handle: Any
    """Ray types its handles as Any."""
    ray_node: str
    """The id of the Ray node that it runs on."""
    process: int = 0
    """The id of its process on that node; 0 until the actor listens."""
    endpoint: TransportAddress | None = None
    """Where its peers can connect to it; None until the actor listens."""
    is_paused: bool = False
    """Whether its process is suspended, so that it cannot answer."""


class ActorGroup:
    """The actors of a run. Use them inside `run_supervised`."""

    def __init__(self) -> None:
        self.members: dict[NodeId, Member] = {}
        """The actors by address. One that is removed from here may die without failing the run."""

    @asynccontextmanager
    async def run_supervised(self) -> AsyncIterator[None]:
        """Raise ClusterError, and cancel the work inside, if a watched actor or Ray itself dies.

        An error of a task that `spawn` has started also cancels the work, and is raised here.
        """
        try:
            async with asyncio.TaskGroup() as self._tasks:
                self.spawn(ray_nodes.watch_ray)
                yield
                # The work is done, but the task group would wait for the watchers for ever. Only
                # an exception makes it cancel them, so raise one that is ignored below.
                raise ActorRemoved
        except BaseExceptionGroup as failures:
            if not isinstance(failures.exceptions[0], ActorRemoved):
                raise failures.exceptions[0] from None

    def spawn[**P](
        self, work: Callable[P, Coroutine[Any, Any, None]], *args: P.args, **kwargs: P.kwargs
    ) -> asyncio.Task[None]:
        """Run a coroutine function in the background, until `run_supervised` ends at the latest."""

        async def work_unless_removed() -> None:
            with suppress(ActorRemoved):
                await work(*args, **kwargs)

        return self._tasks.create_task(work_unless_removed())

    def with_role(self, *roles: Role) -> list[NodeId]:
        """Return the addresses with these roles, including paused actors."""
        return [address for address in self.members if address.role in roles]

    def running(self, addresses: Iterable[NodeId]) -> list[NodeId]:
        """Return the given actors that have started and listen. They may be paused."""
        members = self.members
        return [
            address for address in addresses if address in members and members[address].endpoint
        ]

    def watch(self, address: NodeId) -> None:
        """Fail the run as soon as an actor, which must listen already, dies or stops."""
        self.spawn(self._watch_for_exit, address, self.members[address])

    async def _watch_for_exit(self, address: NodeId, member: Member) -> None:
        while self.members.get(address) is member:
            try:
                reason = await self._call(address, RunActor.wait_for_failure)
            except ActorUnavailableError:  # The network may recover soon.
                await asyncio.sleep(WATCH_AGAIN_S)
            else:
                raise ClusterError(f"{address} stopped: {reason}")

    # --- Calls ---

    async def call_all[**P, T](
        self,
        addresses: Iterable[NodeId],
        method: ActorMethod[P, T],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> dict[NodeId, T]:
        """Call a method of several actors, and return their answers by address.

        Answers of actors that are paused, or removed meanwhile, are not awaited. Raise ClusterError
        if another one fails, or does not answer in time.
        """
        return await self.call_all_within(0.0, addresses, method, *args, **kwargs)

    async def call_all_within[**P, T](
        self,
        work_s: float,
        addresses: Iterable[NodeId],
        method: ActorMethod[P, T],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> dict[NodeId, T]:
        """Like `call_all`, for a method that may take `work_s`, which extends the timeout."""
        addresses = list(addresses)
        timeout_s = CALL_TIMEOUT_S + work_s
        answers: dict[NodeId, T] = {}

        async def collect_answer(address: NodeId) -> None:
            member = self.members.get(address)
            if member is not None and member.is_paused:
                start_call(member.handle, method, *args, **kwargs)
                return
            with suppress(ActorRemoved):
                answers[address] = await self.call(address, method, *args, **kwargs)

        try:
            async with asyncio.timeout(timeout_s):
                await asyncio.gather(*map(collect_answer, addresses))
        except TimeoutError:
            unanswered = [address for address in addresses if address not in answers]
            reason = f"{method.__name__} timed out after {timeout_s:g} s"
            raise ClusterError(await self._explain_silence(unanswered, reason)) from None
        return {address: answers[address] for address in addresses if address in answers}

    async def _explain_silence(self, unanswered: Iterable[NodeId], reason: str) -> str:
        """Return which actors should have answered, and what is wrong with their Ray nodes."""
        silent = [
            address
            for address in unanswered
            if address in self.members and not self.members[address].is_paused
        ]
        nodes = {self.members[address].ray_node for address in silent}
        problems = await asyncio.gather(*map(ray_nodes.diagnose, nodes))
        reasons = [reason, *filter(None, problems)]
        return f"{', '.join(map(str, silent))}: {'; '.join(reasons)}"

    async def call[**P, T](
        self, address: NodeId, method: ActorMethod[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call one actor and return its answer. Raise ClusterError if it fails, or ActorRemoved."""
        try:
            return await self._call(address, method, *args, **kwargs)
        except ActorUnavailableError as error:
            await asyncio.sleep(NODE_LOSS_S)  # If its node is lost, `watch` raises the reason.
            raise ClusterError(f"{address} cannot be reached") from error

    async def _call[**P, T](
        self, address: NodeId, method: ActorMethod[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call one actor as `call` does, but leave ActorUnavailableError to the caller."""
        member = self.members.get(address)
        if member is None:
            raise ActorRemoved
        try:
            return await answer_of(start_call(member.handle, method, *args, **kwargs))
        except RayTaskError as error:
            raise ClusterError(f"{address} failed: {format_error(error.cause)}") from error
        except RayError as error:
            if self.members.get(address) is not member:
                raise ActorRemoved from error
            if isinstance(error, ActorUnavailableError):
                raise
            raise ClusterError(f"{address} died: {failure_reason(error)}") from error

    def stop(self) -> None:
        """Kill all actors and wait until they are gone."""
        kill_actors([member.handle for member in self.members.values()])
        self.members = {}


def kill_actors(actors: Collection[Any]) -> None:
    """Kill actors and wait until they are gone. Their `wait_for_failure` must never return."""
    for actor in actors:
        ray.kill(actor)
    # A call fails as soon as Ray knows that the actor is gone.
    call_and_wait(actors, RunActor.wait_for_failure)


def call_and_wait(actors: Iterable[Any], method: ActorMethod[[], object]) -> None:
    """Call actors, and wait until the calls have returned or failed, for a limited time."""
    if calls := [start_call(actor, method) for actor in actors]:
        ray.wait(calls, num_returns=len(calls), timeout=STOP_TIMEOUT_S)


def failure_reason(error: RayError) -> str:
    """Return the reason for a Ray error in one line, without the advice that Ray appends."""
    if isinstance(error, OutOfMemoryError):
        return "its machine ran out of memory"
    if isinstance(error, WorkerCrashedError) or "Worker unexpectedly exits" in str(error):
        return "its process has crashed or was killed, perhaps for lack of memory"
    never_ran = "The actor never ran - it was cancelled before it started running."
    last_line = str(error).replace(never_ran, "").strip().splitlines()[-1].strip()
    reason, _, _ = last_line.partition(" Some common causes")
    return re.sub(r"^(\w+\.)+(?=\w+:)", "", reason)  # "ray.exceptions.Name: x" becomes "Name: x".
