"""The real limits of nodes are restored, however their change has ended."""

import asyncio
from types import SimpleNamespace

import pytest

from actors.cluster.errors import ClusterError
from actors.cluster.slow_hosts import SlowHosts
from actors.protocols.config import Config
from actors.protocols.speeds import FULL_SPEEDS
from actors.protocols.types import NodeId


def test_a_change_that_fails_halfway_is_undone() -> None:
    nodes = {}

    def set_nodes(speeds_by_ip) -> None:
        for ip, speeds in speeds_by_ip.items():
            if ip == "node-2" and speeds != FULL_SPEEDS:
                raise ClusterError("refused")
            nodes[ip] = speeds

    members = {
        NodeId("replica", host): SimpleNamespace(endpoint=SimpleNamespace(host=f"node-{host}"))
        for host in range(3)
    }
    lifecycle = SimpleNamespace(leader=0, group=SimpleNamespace(members=members))
    hosts = SlowHosts(Config(slow_hosts="1 link 50%; 2 link 50%"), lifecycle, set_nodes)
    with pytest.raises(ClusterError):
        asyncio.run(hosts.set(hosts.usual))
    assert nodes["node-1"].link == 0.5
    hosts.restore_nodes()
    assert set(nodes.values()) == {FULL_SPEEDS}
