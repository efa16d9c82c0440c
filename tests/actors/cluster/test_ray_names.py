"""Ray lists actors and placement groups by their sweep, role and host."""

import pytest
import ray
from ray._private import state

from actors.cluster.actor_pool import ActorPool
from actors.cluster.cluster import Cluster
from actors.cluster.placement import PlacementConfig
from actors.cluster.ray_names import ray_name
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from experiments.runner.on_ray.ray_backend import RayBackend
from tests.support.on_ray import in_event_loop

SWEEP = "größe 2"


def test_equal_actors_of_two_jobs_get_different_names() -> None:
    first, second = (ray_name("demo", NodeId("replica", 2)) for _ in range(2))
    assert first != second
    assert first.split("/")[:-1] == second.split("/")[:-1] == ["paxoscope", "demo", "replica-2"]


def _parts(names: list[str]) -> list[str]:
    return sorted(name.split("/")[2] for name in names if name.startswith(f"paxoscope/{SWEEP}/"))


@pytest.mark.ray
@in_event_loop
async def test_names_stay_true_when_actors_are_reused(live: RayBackend) -> None:
    pool, placement, actor_ids = ActorPool(), PlacementConfig(sweep=SWEEP), []
    try:
        for replicas in (2, 1):
            config = WorkloadConfig(protocol="jpaxos", replicas=replicas, client_actors=1)
            async with Cluster(config, placement, pool=pool) as cluster:
                members = cluster._group.members
                ids = {actor: member.handle._actor_id.hex() for actor, member in members.items()}
                actor_ids.append(ids)
                for actor, actor_id in ids.items():
                    assert _parts([state.actors(actor_id)["Name"]]) == [str(actor)]
                groups = ray.util.placement_group_table().values()
                names = [group["name"] for group in groups if group["state"] == "CREATED"]
                assert _parts(names) == ["client_actors", "hosts"]
    finally:
        pool.shut_down()
    assert actor_ids[1].items() < actor_ids[0].items()
