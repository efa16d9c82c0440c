"""The actor of a host asks its system before it reserves anything."""

import asyncio

import pytest

from actors.cluster.errors import ClusterError
from actors.cluster.external_systems import system_actors
from actors.protocols.config import WorkloadConfig


def test_several_nodes_on_loopback_do_not_allow_a_system_to_listen_on_all_interfaces(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(system_actors, "installed_version", lambda _: "1")
    monkeypatch.setattr("ray.util.get_node_ip_address", lambda: "127.0.0.1")
    actor = object.__new__(system_actors.HostActor)  # Its constructor needs a run.
    actor._config = WorkloadConfig(protocol="jpaxos_java")
    with pytest.raises(ClusterError, match="listen_on_all=true"):
        asyncio.run(actor.reserve("1", is_local=False))
