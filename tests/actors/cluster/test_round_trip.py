"""The round trip between nodes is the time that one takes to connect to the others."""

import socket

import pytest

from actors.cluster import ray_nodes, round_trip
from actors.cluster.node_selector import NodeSelector


def test_a_peer_that_refuses_does_not_count() -> None:
    with socket.create_server(("127.0.0.1", 0)) as closed:
        refusing = closed.getsockname()
    with socket.create_server(("127.0.0.1", 0)) as server:
        assert round_trip.median_connect_s([refusing, server.getsockname()]) > 0
    assert round_trip.median_connect_s([refusing]) == 0


def test_one_node_has_no_round_trip(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ray_nodes, "ports", lambda _: {"only": ("127.0.0.1", 1)})
    assert round_trip.round_trip_s([NodeSelector()]) == 0
