"""Locks on Ray nodes, by which sweeps that measure real time take turns.

A lock is an actor that is named after its node. Ray registers a name atomically, and frees it when
the driver that owns the actor dies. The actor runs on the driver's node and needs no CPU, so it
neither starts nor keeps a machine, and takes nothing from another node's CPU quota.

A sweep gets all the locks that it needs or keeps none, so sweeps cannot deadlock.

Each lock is a process that imports this module, so the module imports little.
"""

import json
import logging
import os
import secrets
import socket
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, NamedTuple

import ray
from ray.exceptions import ActorDiedError, RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from actors.cluster import ray_nodes

NAMESPACE = "paxoscope"
"""All releases must agree on this, on the names of the locks, and on `NodeLock.holder`."""

ANSWER_TIMEOUT_S = 60.0
"""How long a lock may take to answer. Its process may still be starting, with a small quota."""

UNKNOWN_HOLDER = "another sweep"

_log = logging.getLogger(__name__)


class _Holder(NamedTuple):
    token: str
    description: str


class NodeLock:
    """The actor whose name is the lock."""

    def __init__(self, token: str, description: str) -> None:
        self._holder = token, description

    def holder(self) -> tuple[str, str]:
        """Return the holder's unique token, and its description for users."""
        return self._holder


class NodeLocks:
    """The locks of one sweep, until `release` or the end of this process."""

    def __init__(self, sweep: str = "") -> None:
        self._me = _Holder(secrets.token_hex(8), _describe(sweep))
        self._held: dict[str, Any] = {}  # Ray types its handles as Any.

    def rivals(self, node_ids: Iterable[str]) -> dict[str, str]:
        """Return the description of the other sweep on each of these nodes that has one."""
        holders = {node_id: _holder_of(node_id) for node_id in node_ids}
        return {
            node_id: holder.description
            for node_id, holder in holders.items()
            if holder is not None and holder != self._me
        }

    def try_take(self, node_ids: Iterable[str]) -> bool:
        """Add these nodes to the locked ones. If another sweep has one, release all and fail."""
        # In sorted order, one of two simultaneous sweeps succeeds.
        missing = [node_id for node_id in sorted(node_ids) if not self._holds(node_id)]
        try:
            calls = [self._create(node_id).holder.remote() for node_id in missing]
            for call in calls:  # This keeps the start of the processes out of the measurement.
                ray.get(call, timeout=ANSWER_TIMEOUT_S)
        except ValueError:  # The name is in use.
            self.release()
            return False
        except RayError as error:
            reason = str(error).strip().rpartition("\n")[2]
            _log.warning("Cannot keep other sweeps off the nodes: %s", reason)
        return True

    def release(self) -> None:
        """Unlock all nodes."""
        locks, self._held = list(self._held.values()), {}
        if locks and not ray_nodes.is_ray_gone():  # Otherwise calls would end this process.
            for lock in locks:
                with suppress(ValueError):  # A Ray client also has handles of refused actors.
                    ray.kill(lock)

    def _holds(self, node_id: str) -> bool:
        return node_id in self._held and _holder_of(node_id) == self._me  # A lock may have died.

    def _create(self, node_id: str) -> Any:
        # With a soft affinity, Ray would put an actor without resources on a random node.
        here = NodeAffinitySchedulingStrategy(ray.get_runtime_context().get_node_id(), soft=False)
        lock_class: Any = ray.remote(NodeLock)
        self._held[node_id] = lock_class.options(
            name=_name_of(node_id), namespace=NAMESPACE, num_cpus=0, scheduling_strategy=here
        ).remote(*self._me)
        return self._held[node_id]


def _holder_of(node_id: str) -> _Holder | None:
    """Return who has locked a node, or None if it is free."""
    try:
        lock = ray.get_actor(_name_of(node_id), NAMESPACE)
        return _Holder(*ray.get(lock.holder.remote(), timeout=ANSWER_TIMEOUT_S))
    except (ValueError, ActorDiedError):
        return None
    except RayError:
        return _Holder("", UNKNOWN_HOLDER)


def _name_of(node_id: str) -> str:
    return f"paxoscope/lock/{node_id}"


def _describe(sweep: str) -> str:
    """Return a sweep's name, with the job or the process that a user could stop."""
    where = f"process {os.getpid()} on {socket.gethostname()}"
    with suppress(KeyError, TypeError, ValueError):  # Ray sets this variable for submitted jobs.
        job = json.loads(os.environ["RAY_JOB_CONFIG_JSON_ENV_VAR"])
        where = f"job {job['metadata']['job_submission_id']}"
    return f"{sweep or UNKNOWN_HOLDER} ({where})"
