"""Tests of the checks of Ray nodes, without Ray."""

import asyncio
import socket
from types import SimpleNamespace
from typing import Any

import pytest

from actors.cluster import cluster_status, ray_nodes
from actors.cluster.demand import RayNode
from actors.cluster.errors import ClusterError
from actors.cluster.node_selector import parse_for_hosts


def _fake_node(monkeypatch: pytest.MonkeyPatch, **fields: Any) -> None:
    """Make `ray.nodes` return one node, with these fields."""
    known = {"NodeID": "n1", "Alive": True, "Labels": {}, "Resources": {}}
    known |= {"NodeManagerAddress": "127.0.0.1", **fields}
    monkeypatch.setattr(ray_nodes.ray, "nodes", lambda: [known])
    monkeypatch.setattr(cluster_status, "draining_nodes", set)


def test_a_node_that_is_dead_or_unknown_to_ray_is_lost(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _fake_node(monkeypatch, Alive=False)
    assert (
        asyncio.run(ray_nodes.diagnose("n1"))
        == asyncio.run(ray_nodes.diagnose("n2"))
        == "its node is lost"
    )


def test_silent_nodes_are_left_out_unless_all_are_silent(monkeypatch: pytest.MonkeyPatch) -> None:
    _fake_node(monkeypatch, Labels={"a": "b"}, Resources={"CPU": 2.0})
    known = [{**each, "NodeID": node} for each in ray_nodes.ray.nodes() for node in ("n1", "n2")]
    known.append({**known[0], "NodeID": "n3", "Alive": False})
    monkeypatch.setattr(ray_nodes.ray, "nodes", lambda: known)
    for answering, found in (("n1", {"n1"}), ("", {"n1", "n2"})):
        monkeypatch.setattr(
            ray_nodes, "_is_reachable", lambda node, it=answering: node["NodeID"] == it
        )
        assert asyncio.run(ray_nodes.reachable_nodes()) == dict.fromkeys(
            found, RayNode({"a": "b"}, 2, address="127.0.0.1")
        )


def test_a_draining_node_is_not_usable(monkeypatch: pytest.MonkeyPatch) -> None:
    _fake_node(monkeypatch, Resources={"CPU": 2.0})
    assert list(ray_nodes.usable_nodes()) == ["n1"]
    monkeypatch.setattr(cluster_status, "draining_nodes", lambda: {"n1"})
    assert ray_nodes.usable_nodes() == {}


def test_a_node_that_does_not_answer_is_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        where = {"NodeManagerAddress": "127.0.0.1", "NodeManagerPort": server.getsockname()[1]}
        _fake_node(monkeypatch, **where)
        assert asyncio.run(ray_nodes.diagnose("n1")) == ""
    problem = asyncio.run(ray_nodes.diagnose("n1"))
    assert all(str(part) in problem for part in where.values())


def test_the_addresses_belong_to_the_selected_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    _fake_node(monkeypatch, Resources={"CPU": 2.0}, NodeManagerPort=1)
    (node,) = ray_nodes.ray.nodes()
    racks = [("192.0.2.10", "a"), ("192.0.2.9", "b"), ("192.0.2.9", "a"), ("192.0.2.1", "c")]
    known = [
        {**node, "NodeID": ip + rack, "NodeManagerAddress": ip, "Labels": {"rack": rack}}
        for ip, rack in racks
    ]
    monkeypatch.setattr(ray_nodes.ray, "nodes", lambda: known)
    assert ray_nodes.ip_addresses(parse_for_hosts("rack=a; rack=b")) == ["192.0.2.9", "192.0.2.10"]


def test_ray_counts_as_running_if_its_control_plane_and_this_node_answer(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as node:
        with socket.create_server(("127.0.0.1", 0)) as control_plane:
            address = f"127.0.0.1:{control_plane.getsockname()[1]}"
            context = SimpleNamespace(gcs_address=address, get_node_id=lambda: "n1")
            monkeypatch.setattr(ray_nodes.ray, "is_initialized", lambda: True)
            monkeypatch.setattr(ray_nodes.ray, "get_runtime_context", lambda: context)
            ours = {"NodeManagerAddress": "127.0.0.1", "NodeManagerPort": node.getsockname()[1]}
            _fake_node(monkeypatch, **ours)
            assert ray_nodes.is_ray_there()
            _fake_node(monkeypatch, **ours, Alive=False)
            assert not ray_nodes.is_ray_there()
            _fake_node(monkeypatch, **ours)
        assert not ray_nodes.is_ray_there()


def test_a_run_ends_only_after_several_failed_checks_of_ray(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    answers = iter([False, True, False, False])
    monkeypatch.setattr(ray_nodes, "CHECK_EVERY_S", 0.0)
    monkeypatch.setattr(ray_nodes, "CHECKS_FAILED_MAX", 2)
    monkeypatch.setattr(ray_nodes, "is_ray_there", answers.__next__)
    with pytest.raises(ClusterError, match="Ray has stopped answering"):
        asyncio.run(ray_nodes.watch_ray())
    assert list(answers) == []
