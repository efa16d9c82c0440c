"""Tests of `ActorLifecycle` with fake actors, without Ray."""

import asyncio
from types import SimpleNamespace

import pytest
from ray.exceptions import RayError

from actors.cluster.actor_lifecycle import ActorLifecycle
from actors.cluster.actor_pool import ActorKind
from actors.cluster.demand import Place
from actors.cluster.errors import ClusterError
from actors.cluster.node_agent import NodeAgents
from actors.cluster.placement import DEFAULT_PLACEMENT
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from actors.transport.transport import TransportAddress
from tests.support.fake_actors import Actor


class Placement:
    """A placement on one node."""

    def node_of_actor(self, address: NodeId) -> str:
        return "n1"


def test_a_node_without_free_disk_space_is_reported_in_one_line() -> None:
    error = (
        "The actor died because of an error raised in its creation task, ray::Agent.__init__()\n"
        '  File "actors/cluster/node_agent.py", line 23, in __init__\n'
        "OSError: [Errno 28] No space left on device"
    )
    agents = NodeAgents()
    lifecycle = ActorLifecycle(
        WorkloadConfig(crash_model="full"), DEFAULT_PLACEMENT, "a run", agents
    )
    lifecycle.placement = Placement()

    async def create() -> None:
        agents._actors["n1"] = Actor(run_directory=RayError(error))
        await lifecycle.create([NodeId("replica", 0)])

    with pytest.raises(ClusterError) as refusal:
        asyncio.run(create())
    assert str(refusal.value) == (
        "node n1 has no node agent: OSError: [Errno 28] No space left on device"
    )


def test_an_actor_accepts_the_calls_of_all_its_peers(monkeypatch: pytest.MonkeyPatch) -> None:
    config, peers = WorkloadConfig(protocol="spaxos", client_actors=4), []
    kind = SimpleNamespace(create=lambda *_: Actor(launch=(7, TransportAddress("", 0))))
    monkeypatch.setattr(ActorKind, "of", lambda *arguments: peers.append(arguments[-1]) or kind)
    lifecycle = ActorLifecycle(config, DEFAULT_PLACEMENT, "a run", NodeAgents())
    lifecycle.placement = Placement()
    one_of_each = [NodeId("replica", 0), NodeId("coordinator", 0), NodeId("client_actor", 0)]
    lifecycle.places = dict.fromkeys(one_of_each, Place("n1", "127.0.0.1", 1))

    async def create() -> None:
        async with lifecycle.group.run_supervised():
            await lifecycle.create(one_of_each)

    asyncio.run(create())
    # Replicas connect to each other and to coordinators, which connect to client actors.
    assert peers == [2 + 3, 3 + 4, 3]
