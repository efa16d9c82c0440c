"""Probes fill a link for a bounded time, and only with probes that know their secret."""

import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from types import SimpleNamespace

import pytest

from actors.cluster import link_probe
from actors.cluster.link_probe import LinkProbe
from actors.transport.framing import LENGTH
from actors.transport.ports import PORTS_VARIABLE

SECRET = b"s" * 32


@pytest.fixture(autouse=True)
def brief(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(link_probe, "WARMUP_S", 0.02)
    monkeypatch.setattr(link_probe, "MEASURED_S", 0.2)


def probe(number: int, secret: bytes = SECRET) -> closing[LinkProbe]:
    return closing(LinkProbe(number, secret, "127.0.0.1"))


@pytest.mark.parametrize("is_uplink", [True, False])
def test_a_transfer_moves_data_with_every_peer(is_uplink: bool) -> None:
    with probe(0) as own, probe(1) as first, probe(2) as second, ThreadPoolExecutor() as pool:
        assisting = [pool.submit(peer.assist, 0, own.endpoint) for peer in (first, second)]
        measured = own.measure([1, 2], is_uplink=is_uplink)
        assert all(each.result().socket_mbit_s > 0 for each in assisting)
    assert measured.socket_mbit_s > 0
    assert measured.interface_mbit_s > 0


@pytest.mark.parametrize("mbit_s", [100, 0])
def test_a_counter_is_timed_from_change_to_change(
    monkeypatch: pytest.MonkeyPatch, mbit_s: int
) -> None:
    clock = SimpleNamespace(now_s=0.25, monotonic=lambda: clock.now_s)
    monkeypatch.setattr(link_probe, "time", clock)
    changes = link_probe._CounterChanges(lambda: mbit_s * (clock.now_s // 1))  # Once per second.

    while not changes.is_measured(link_probe.MEASURED_S):
        clock.now_s += link_probe.POLL_S
        changes.poll()

    assert changes.rate_per_s == pytest.approx(mbit_s, rel=0.01)


def test_strangers_get_no_data_and_do_not_stop_a_transfer() -> None:
    with probe(0) as own, probe(1) as peer, probe(1, b"other") as stranger:
        with ThreadPoolExecutor() as pool:
            measuring = pool.submit(own.measure, [1], is_uplink=True)
            with pytest.raises(ConnectionError, match="wrong proof"):
                stranger.assist(0, own.endpoint)
            with socket.create_connection(own.endpoint) as oversized:
                oversized.sendall(LENGTH.pack(1 << 30))
                assert oversized.recv(1) == b""
            peer.assist(0, own.endpoint)
        assert measuring.result().socket_mbit_s > 0


def test_a_probe_that_nobody_reaches_names_its_port(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(link_probe, "TIMEOUT_S", 0.05)
    with probe(0) as own, pytest.raises(TimeoutError, match=str(own.endpoint[1])):
        own.measure([1], is_uplink=True)


def test_a_probe_listens_only_on_the_ports_of_its_node(monkeypatch: pytest.MonkeyPatch) -> None:
    with probe(0) as first:
        _, port = first.endpoint
        monkeypatch.setenv(PORTS_VARIABLE, f"{port}-{port}")
        with pytest.raises(OSError, match=PORTS_VARIABLE):
            probe(1)
    with probe(1) as second:
        assert second.endpoint[1] == port
