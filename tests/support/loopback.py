"""Runs all nodes of a system in one event loop, connected by TCP over the loopback interface."""

import asyncio
import socket
from collections.abc import Coroutine, Iterable, Iterator
from contextlib import contextmanager
from types import TracebackType
from typing import Any, Self

import numpy as np

from actors.cluster.node_actors import ClientActor, CoordinatorActor, NodeActor, ReplicaActor
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId
from actors.protocols.verdict.safety_check import ExecutionSummary, check_safety, most_advanced
from actors.transport.transport import TransportAddress

LOOPBACK = "127.0.0.1"
SECRET = b"correct horse"
TIMEOUT_S = 120.0
"""Longest time that a test waits for an event. After that, it fails."""


@contextmanager
def refusing_address() -> Iterator[str]:
    """Return an address that refuses all connections: a socket that is bound, but not listening."""
    with socket.socket() as bound:
        bound.bind((LOOPBACK, 0))
        yield f"{LOOPBACK}:{bound.getsockname()[1]}"


async def stop(actor: NodeActor) -> None:
    """Close the connections of an actor. It ignores all further events."""
    await actor._runner.close()


async def _summaries(replicas: Iterable[ReplicaActor]) -> list[ExecutionSummary]:
    return [each for replica in replicas for each in await replica.execution_summaries()]


class System:
    """The nodes of a `Cluster`, without Ray. `async with` connects and starts them.

    The actors of a host with limits share their budget in `directory`.
    """

    def __init__(self, config: WorkloadConfig, directory: str | None = None) -> None:
        self._config = config
        protocol = PROTOCOLS.find(config.protocol)
        self.replicas = [
            ReplicaActor(host, config, SECRET, directory) for host in range(config.replicas)
        ]
        self.coordinators = [
            CoordinatorActor(host, config, SECRET, directory)
            for host in range(config.replicas if protocol.coordinator else 0)
        ]
        self.client_actors = [
            ClientActor(client_actor, config, SECRET)
            for client_actor in range(config.client_actors)
        ]
        self.nodes: dict[NodeId, NodeActor] = {
            **{NodeId("replica", host): node for host, node in enumerate(self.replicas)},
            **{NodeId("coordinator", host): node for host, node in enumerate(self.coordinators)},
            **{NodeId("client_actor", each): node for each, node in enumerate(self.client_actors)},
        }
        self.endpoints: dict[NodeId, TransportAddress] = {}

    async def __aenter__(self) -> Self:
        for address, node in self.nodes.items():
            self.endpoints[address] = await node.listen(LOOPBACK)
        connecting = [node.connect(self.endpoints, TIMEOUT_S) for node in self.nodes.values()]
        await asyncio.gather(*connecting)
        for address, node in self.nodes.items():
            if address.role != "client_actor":
                await node.start()
                await node.start_measuring()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        for node in self.nodes.values():
            await stop(node)

    async def run(self, load_s: float, *meanwhile: Coroutine[Any, Any, None]) -> None:
        """Run the load and `meanwhile` concurrently. Assert that all requests are answered."""
        runs = [client_actor.run(load_s) for client_actor in self.client_actors]
        answered = await asyncio.gather(*runs, *meanwhile)
        assert all(answered[: len(runs)])

    async def settle(self, replicas: Iterable[ReplicaActor]) -> None:
        """Wait until each replica has executed as many batches as the most advanced one."""
        ahead = most_advanced(await _summaries(replicas))
        batches = {group: summary.batches for group, summary in ahead.items()}
        for replica in replicas:
            assert await replica.wait_executed(batches, TIMEOUT_S)

    async def acknowledged(self) -> np.ndarray:
        return np.concatenate(
            [(await client_actor.results()).completed for client_actor in self.client_actors]
        )

    async def verdict(self, replicas: Iterable[ReplicaActor]) -> str:
        results = [await client_actor.results() for client_actor in self.client_actors]
        return check_safety(
            await _summaries(replicas),
            np.concatenate([each.completed for each in results]),
            np.concatenate([each.reads for each in results]),
        )

    def counts(self, address: NodeId) -> dict[str, float]:
        """Return the current counts of a node and its transport."""
        return self.nodes[address]._runner.counts()
