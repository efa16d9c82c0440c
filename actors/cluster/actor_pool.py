"""Keeps actors from one run to the next, because a new process takes a second to import its code.

An actor returns here unless its run has ended in an error, or a fault has killed it. It holds no
CPU of the cluster meanwhile. All actors are replaced before a run that they could bias:

- Repeats of one point must be independent. In one process they would share its memory layout and
  its hash seed, and their confidence interval would be too narrow.
- A process imports a user's file only once, so it cannot run another version of that file.

Ray cannot rename an actor, so one is reused only under the address and the sweep in its name.
"""

import asyncio
from collections import defaultdict
from contextlib import suppress
from typing import Any, NamedTuple

import ray
from msgspec.structs import replace
from ray.exceptions import RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from actors.cluster import ray_nodes
from actors.cluster.actor_group import STOP_TIMEOUT_S, kill_actors
from actors.cluster.ray_client import answer_of
from actors.cluster.ray_names import ray_name
from actors.cluster.run_actors import RunActor
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from actors.transport.ray_calls import CALLS_PER_PEER
from actors.transport.remote_methods import start_call

SPARE_MAX = 8
"""Actors that may stay idle on a node during a run. Each takes memory, and up to 1% of a core."""

SPARE_CONCURRENCY = 1000
"""Concurrent calls that an actor accepts on top of its peers' calls. It is Ray's default."""


class ActorKind(NamedTuple):
    """What Ray fixes when it creates an actor. Actors of one kind can replace each other."""

    actor_class: Any
    """As `ray.remote` returns it. Ray types it as Any."""
    ray_node: str
    sweep: str
    part: str
    """Its part in the sweep, such as replica-0."""
    max_concurrency: int

    @classmethod
    def of(cls, actor_class: Any, ray_node: str, sweep: str, part: str, peers: int) -> ActorKind:
        """Return the kind of an actor with `peers` peers, whose calls may never end."""
        # In steps, so that runs with different numbers of hosts can share actors.
        steps = 2 + CALLS_PER_PEER * peers // SPARE_CONCURRENCY
        return cls(actor_class, ray_node, sweep, part, steps * SPARE_CONCURRENCY)

    def create(self, *arguments: object) -> Any:
        """Create an actor in a new process, and return its handle."""
        on_its_node = NodeAffinitySchedulingStrategy(self.ray_node, soft=False)
        return self.actor_class.options(
            name=ray_name(self.sweep, self.part),
            scheduling_strategy=on_its_node,
            num_cpus=0,
            max_concurrency=self.max_concurrency,
        ).remote(*arguments)


class ActorPool:
    """The idle actors of one driver. Call `prepare` before each run, and `shut_down` in the end."""

    def __init__(self) -> None:
        self.last_nodes: dict[NodeId, str] = {}
        """The Ray node on which each address was last used, where its idle actor may wait."""
        self._idle: defaultdict[ActorKind, list[Any]] = defaultdict(list)
        self._seeds: dict[WorkloadConfig, int] = {}
        """The points that these actors have run, each with the seed of its repeat."""
        self._own_files = ""

    def prepare(self, config: WorkloadConfig, own_files: str = "") -> None:
        """Kill all actors if they could bias a run. `own_files` is a digest of its user's files."""
        point = replace(config, seed=0, dilation=1.0)
        is_repeat = self._seeds.get(point, config.seed) != config.seed
        has_imported_others = self._own_files not in ("", own_files)
        if is_repeat or (own_files and has_imported_others):
            self.shut_down()
        self._seeds[point] = config.seed
        self._own_files = own_files or self._own_files

    async def take(self, kind: ActorKind) -> Any:
        """Return the handle of an idle actor that still answers, or None."""
        while self._idle[kind]:
            if await _has_closed(handle := self._idle[kind].pop()):
                return handle
        return None

    async def put_back(self, kind: ActorKind, handle: Any) -> None:
        """Have an actor end its run, and keep it unless that fails."""
        if await _has_closed(handle):
            self._idle[kind].append(handle)

    def trim(self) -> None:
        """Kill idle actors beyond `SPARE_MAX` on each node. They would disturb the next run."""
        spare: defaultdict[str, int] = defaultdict(int)
        surplus = []
        for kind, handles in self._idle.items():
            room = SPARE_MAX - spare[kind.ray_node]
            surplus += handles[room:]
            del handles[room:]
            spare[kind.ray_node] += len(handles)
        kill_actors(surplus)

    def shut_down(self) -> None:
        """Kill all idle actors, and wait until they are gone."""
        handles = [handle for of_kind in self._idle.values() for handle in of_kind]
        self._idle.clear()
        self.last_nodes.clear()
        self._seeds = {}
        self._own_files = ""
        if handles and not ray_nodes.is_ray_gone():  # Otherwise calls would end this process.
            kill_actors(handles)


async def _has_closed(handle: Any) -> bool:
    """Have an actor end its run, if it has one; kill it and return false if it does not answer."""
    with suppress(RayError, TimeoutError):
        async with asyncio.timeout(STOP_TIMEOUT_S):
            await answer_of(start_call(handle, RunActor.close))
        return True
    if not ray_nodes.is_ray_gone():
        ray.kill(handle)
    return False
