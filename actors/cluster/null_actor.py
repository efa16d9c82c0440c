"""Clients that call an actor that does nothing, to measure the cost of Ray calls alone.

This is a baseline: no protocol that uses Ray calls can be faster. `NullActor` takes the place of a
replica, so it is placed and watched like one. `CallingActor` runs the clients, each of which calls
again when its call has returned. `Callers` holds their counts, so that calls appear in the results
as requests do in other runs.
"""

import asyncio

import numpy as np
import ray

from actors.cluster.actor_lifecycle import ActorClasses
from actors.cluster.node_actors import ClientActor, ReplicaActor
from actors.protocols.clients.client_pool import ClientPool, client_range
from actors.protocols.types import NodeId
from actors.transport.remote_methods import start_call, unrecorded
from actors.transport.transport import TransportAddress


class Call:
    """The message type under which the metrics count a call."""


class NullActor(ReplicaActor):
    """Does nothing but count its calls."""

    @unrecorded  # As with the calls that carry messages.
    async def noop(self) -> None:
        """Do nothing."""
        self._runner.metrics.received(Call, size=0, local=False)


class Callers(ClientPool):
    """The counts and latencies of clients that make Ray calls instead of sending requests."""

    calls = 0
    returned = 0

    def gauges(self) -> dict[str, float]:
        """Return the number of calls that have not returned."""
        return {"outstanding": self.calls - self.returned, "waiting": 0}

    def counts(self) -> dict[str, float]:
        """Return the number of calls that have returned."""
        return {"completed": self.returned, "retried": 0}


class CallingActor(ClientActor):
    """The clients of one client actor, which call the null actor."""

    _node: Callers
    _pool = Callers

    async def connect(self, endpoints: dict[NodeId, TransportAddress], timeout_s: float) -> None:
        """Connect to the null actor."""
        self._null_actor = endpoints[NodeId("replica", 0)].actor
        await super().connect(endpoints, timeout_s)

    async def run(self, load_s: float) -> bool:
        """Call for `load_s` seconds, and wait until all calls have returned."""
        clients = client_range(self._config, self._me.number)
        await self.start_measuring()
        began_at = self._clock.now()
        await asyncio.gather(*(self._call_in_closed_loop(began_at, load_s) for _ in clients))
        return True

    async def _call_in_closed_loop(self, began_at: float, load_s: float) -> None:
        while (called_s := self._clock.now() - began_at) < load_s:
            self._node.calls += 1
            await start_call(self._null_actor, NullActor.noop)
            self._node.returned += 1
            returned_s = self._clock.now() - began_at
            self._node.latencies.record(np.array([returned_s - called_s]), returned_s)


NULL_ACTORS: ActorClasses = {
    "replica": ray.remote(NullActor),
    "client_actor": ray.remote(CallingActor),
}
