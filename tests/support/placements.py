"""Synthetic placements of any size."""

from experiments.storage import PlacedNode, Placement


def placement_of(nodes: int, hosts: int, **load: float | None) -> Placement:
    """Return hosts that are dealt out over nodes. The last node also has four client actors."""
    return Placement(
        leader=0,
        nodes=tuple(
            PlacedNode(
                name=f"192.0.2.{node + 1}",
                node_id=f"{node:056x}",
                cpus=1024,
                replicas=tuple(range(node, hosts, nodes)),
                coordinators=tuple(range(node, hosts, nodes)),
                client_actors=(0, 1, 2, 3) if node == nodes - 1 else (),
                **{"host_cores": 4.0, "cpu_share": 0.3 + node % 5 / 20 if node else 0.97} | load,
            )
            for node in range(nodes)
        ),
    )
