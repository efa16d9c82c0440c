"""Locks on Ray nodes, by which sweeps that measure real time take turns.

A lock is an actor that is named after its node. Ray registers a name atomically, and frees it when
the driver that owns the actor dies. A lock never starts, so it has no process: its constructor
waits for a call to the sweep's `NodeLockKeeper` that never returns.

The keeper tells other sweeps who has the locks. It runs on the driver's node and needs no CPU, so
it neither starts nor keeps a machine, and takes nothing from another node's CPU quota. Its process
imports this module, so the module imports little.

A sweep gets all the locks that it needs or keeps none, so sweeps cannot deadlock.
"""

import asyncio
import json
import logging
import os
import secrets
import socket
import time
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from typing import Any

import ray
from ray.exceptions import ActorDiedError, RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from actors.cluster import ray_nodes

NAMESPACE = "paxoscope"
"""All releases must agree on this, on the actors' names, and on `NodeLockKeeper.claims`."""

ANSWER_TIMEOUT_S = 60.0
"""How long a keeper may take to answer. Its process may still be starting, with a small quota."""

UNKNOWN_HOLDER = "another sweep"

_KEEPER_PREFIX = "paxoscope/lock-keeper/"

_log = logging.getLogger(__name__)


class NodeLock:
    """The actor whose name is the lock."""

    def __init__(self, _never: None) -> None:
        """Take the result of `NodeLockKeeper.wait_forever`, so that Ray never starts this."""


class NodeLockKeeper:
    """The only process of a sweep's locks. If it dies, they do too."""

    def __init__(self, description: str) -> None:
        self._description = description
        self._node_ids: set[str] = set()

    async def claim(self, node_ids: Collection[str]) -> None:
        """Note that the sweep is about to lock these nodes."""
        self._node_ids.update(node_ids)

    async def claims(self) -> dict[str, str]:
        """Return the sweep's description for users, by the id of each node that it has claimed."""
        return dict.fromkeys(self._node_ids, self._description)

    async def wait_forever(self) -> None:
        """Never return."""
        await asyncio.Event().wait()


class NodeLocks:
    """The locks of one sweep, until `release` or the end of this process."""

    def __init__(self, sweep: str = "") -> None:
        self._description = _describe(sweep)
        self._keeper: _Keeper | None = None
        self._held: dict[str, Any] = {}  # Ray types its handles as Any.

    def rivals(self, node_ids: Iterable[str]) -> dict[str, str]:
        """Return the description of the other sweep on each of these nodes that has one."""
        actors = ray.util.list_named_actors(all_namespaces=True)
        names = {actor["name"] for actor in actors if actor["namespace"] == NAMESPACE}
        locked = [each for each in node_ids if _name_of(each) in names and not self._holds(each)]
        if not locked:
            return {}
        own = self._keeper.name if self._keeper else ""
        keepers = sorted(name for name in names - {own} if name.startswith(_KEEPER_PREFIX))
        holders: dict[str, str] = {}
        for claims in _claims_of(keepers):
            if claims is None:  # A silent keeper may have any lock that no other one claims.
                holders = dict.fromkeys(locked, UNKNOWN_HOLDER) | holders
            else:
                holders |= claims
        return {node_id: holders[node_id] for node_id in locked if node_id in holders}

    def try_take(self, node_ids: Iterable[str]) -> bool:
        """Add these nodes to the locked ones. If another sweep has one, release all and fail."""
        if not (wanted := sorted(node_ids)):  # In this order, one of two simultaneous sweeps wins.
            return True
        try:
            self._claim(wanted)
        except RayError as error:
            reason = str(error).strip().rpartition("\n")[2]
            _log.warning("Cannot keep other sweeps off the nodes: %s", reason)
            if isinstance(error, ActorDiedError):  # Otherwise it may yet start.
                self.release()
                return True
        if all(self._holds(node_id) or self._try_lock(node_id) for node_id in wanted):
            return True
        self.release()
        return False

    def release(self) -> None:
        """Unlock all nodes."""
        # The keeper goes last, because Ray starts the locks that outlive it, only to fail them.
        actors = [*self._held.values(), self._keeper.actor] if self._keeper else []
        self._held, self._keeper = {}, None
        if actors and not ray_nodes.is_ray_gone():  # Otherwise calls would end this process.
            for actor in actors:
                ray.kill(actor)

    def _holds(self, node_id: str) -> bool:
        """Return whether this sweep has locked a node, and the lock has not died since."""
        lock = _find(_name_of(node_id)) if node_id in self._held else None
        return lock is not None and bool(lock == self._held[node_id])

    def _claim(self, node_ids: Collection[str]) -> None:
        """Tell a live keeper of these nodes. Waiting keeps its start out of the measurement."""
        if self._keeper is not None:
            with suppress(ActorDiedError):
                self._keeper.claim(node_ids)
                return
            self.release()  # Ray keeps the names of crashed actors until then.
        self._keeper = _Keeper(self._description)
        self._keeper.claim(node_ids)

    def _try_lock(self, node_id: str) -> bool:
        assert self._keeper is not None
        try:
            lock = _create(NodeLock, _name_of(node_id), self._keeper.never)
            hash(lock)  # A Ray client learns of a refusal only when it needs the actor's id.
        except ValueError:  # The name is in use.
            return False
        self._held[node_id] = lock
        return True


class _Keeper:
    """The driver's side of a new `NodeLockKeeper`."""

    def __init__(self, description: str) -> None:
        self.name = _KEEPER_PREFIX + secrets.token_hex(8)
        self.actor = _create(NodeLockKeeper, self.name, description)
        self.never = self.actor.wait_forever.remote()

    def claim(self, node_ids: Collection[str]) -> None:
        ray.get(self.actor.claim.remote(node_ids), timeout=ANSWER_TIMEOUT_S)


def _create(actor_class: type, name: str, argument: object) -> Any:
    # With a soft affinity, Ray would put an actor without resources on a random node.
    here = NodeAffinitySchedulingStrategy(ray.get_runtime_context().get_node_id(), soft=False)
    remote_class: Any = ray.remote(actor_class)
    return remote_class.options(
        name=name, namespace=NAMESPACE, num_cpus=0, scheduling_strategy=here
    ).remote(argument)


def _find(name: str) -> Any:
    """Return the actor with this name, or None."""
    with suppress(ValueError):
        return ray.get_actor(name, NAMESPACE)
    return None


def _claims_of(keepers: Iterable[str]) -> Iterator[dict[str, str] | None]:
    """Yield the claims of each live keeper, or None if it does not answer in time."""
    calls = [actor.claims.remote() for name in keepers if (actor := _find(name)) is not None]
    deadline_s = time.monotonic() + ANSWER_TIMEOUT_S
    for call in calls:
        try:
            yield ray.get(call, timeout=max(0.1, deadline_s - time.monotonic()))
        except ActorDiedError:
            continue
        except RayError:
            yield None


def _name_of(node_id: str) -> str:
    return f"paxoscope/lock/{node_id}"


def _describe(sweep: str) -> str:
    """Return a sweep's name, with the job or the process that a user could stop."""
    where = f"process {os.getpid()} on {socket.gethostname()}"
    with suppress(KeyError, TypeError, ValueError):  # Ray sets this variable for submitted jobs.
        job = json.loads(os.environ["RAY_JOB_CONFIG_JSON_ENV_VAR"])
        where = f"job {job['metadata']['job_submission_id']}"
    return f"{sweep or UNKNOWN_HOLDER} ({where})"
