"""The meter of a Ray node, on this machine. `tests/experiments/testbed` gives it real limits."""

import math
import socket
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors import operating_system
from actors.runtime import host_meter
from actors.runtime.host_meter import CORES_VARIABLE, HostMeter, Interface, host_cores
from actors.runtime.machine import LINK_VARIABLE


@pytest.mark.parametrize("ip", ["127.0.0.1", "::1"])
def test_hosts_on_the_loopback_interface_have_no_link_of_their_own(ip: str) -> None:
    gauges, counts = HostMeter(ip, is_alone=True).sample()
    assert (gauges["host_cores"], gauges["own_node"]) == (host_cores(), 0)
    assert math.isnan(gauges["link_mbit_s"])
    assert "interface_bytes_out" not in counts


@pytest.mark.parametrize("is_virtual", [True, False])
def test_only_a_network_card_is_believed_its_speed(
    monkeypatch: pytest.MonkeyPatch, is_virtual: bool
) -> None:
    stats = dict.fromkeys(host_meter.psutil.net_if_stats(), SimpleNamespace(speed=10_000))
    monkeypatch.setattr(host_meter.psutil, "net_if_stats", lambda: stats)
    monkeypatch.setattr(host_meter, "is_virtual_interface", lambda _: is_virtual)
    assert math.isnan(Interface("127.0.0.1").rate_mbit_s()) == is_virtual


def test_a_declared_rate_is_a_number_or_a_file_that_may_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    interface = Interface("127.0.0.1")
    monkeypatch.setenv(LINK_VARIABLE, "25")
    assert interface.rate_mbit_s() == 25
    monkeypatch.setenv(LINK_VARIABLE, str(tmp_path / "rate"))
    (tmp_path / "rate").write_text("50")
    assert interface.rate_mbit_s() == 50
    (tmp_path / "rate").write_text("0")
    assert math.isnan(interface.rate_mbit_s())


@pytest.mark.parametrize("text", ["two", "-1", "nan"])
def test_a_declared_quota_that_is_no_number_is_named(
    text: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(CORES_VARIABLE, text)
    with pytest.raises(ValueError, match=CORES_VARIABLE):
        host_cores()


def test_counts_never_decrease_and_an_idle_node_does_not_read_its_queues(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    sent = iter([100.0, 0.0])
    monkeypatch.setattr(
        Interface, "counts", lambda _: {"network_bytes_out": next(sent), "network_bytes_in": 0.0}
    )
    readings = iter([(0, 0)])  # The first one shows that they can be read.
    monkeypatch.setattr(host_meter, "bytes_waiting_for_network", lambda _: next(readings))
    meter = HostMeter("192.0.2.1", is_alone=True)  # The address is only looked up on this machine.
    for gauges, counts in (meter.sample(), meter.sample()):
        assert (gauges["send_queue_bytes"], counts["interface_bytes_out"]) == (0, 100)


def sample_link(monkeypatch: pytest.MonkeyPatch, sent_by: Callable[[float], float]) -> list[tuple]:
    """Return the sent bytes and the queue in 60 samples of a card that shows `sent_by(time_s)`."""
    clock = SimpleNamespace(monotonic=lambda: 0.0, thread_time=lambda: 0.0)
    monkeypatch.setattr(host_meter, "time", clock)
    monkeypatch.setattr(host_meter, "bytes_waiting_for_network", lambda _: (9000, 0))
    monkeypatch.setattr(
        Interface,
        "counts",
        lambda _: {"network_bytes_out": sent_by(clock.monotonic()), "network_bytes_in": 0.0},
    )
    meter, samples = HostMeter("192.0.2.1", is_alone=True), []
    for tenths in range(60):
        clock.monotonic = lambda tenths=tenths: tenths / 10
        gauges, counts = meter.sample()
        samples.append((counts["interface_bytes_out"], gauges["send_queue_bytes"]))
    return samples


@pytest.mark.parametrize("phase_s", [0.13, 0.45, 0.65, 0.93])
def test_a_card_that_refreshes_once_per_second_shows_its_rate_and_its_queue(
    monkeypatch: pytest.MonkeyPatch, phase_s: float
) -> None:
    samples = sample_link(monkeypatch, lambda now_s: 1e6 * max(0, phase_s + (now_s - phase_s) // 1))
    sent, queues = zip(*samples, strict=True)
    assert (sent[35] - sent[10]) / 2.5 == pytest.approx(1e6, rel=0.04)
    assert sent[45] - sent[44] == pytest.approx(1e5)
    assert all(queues[10:])


def test_a_slow_card_that_stops_counting_is_idle(monkeypatch: pytest.MonkeyPatch) -> None:
    samples = sample_link(monkeypatch, lambda now_s: 1e6 * min(2, now_s // 1))
    assert samples[35] == samples[-1]


def test_a_card_that_counts_each_packet_is_not_smoothed(monkeypatch: pytest.MonkeyPatch) -> None:
    def sent_by(now_s: float) -> float:  # With a pause, as after a crash.
        return 1e6 * (min(now_s, 2) + max(0, now_s - 3))

    sent = [total for total, _ in sample_link(monkeypatch, sent_by)]
    assert sent == pytest.approx([sent_by(tenths / 10) for tenths in range(60)])


def test_queues_that_cannot_be_read_are_unknown_on_an_idle_node_too(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(host_meter, "bytes_waiting_for_network", lambda *_: None)
    gauges, _ = HostMeter("192.0.2.1", is_alone=True).sample()
    assert math.isnan(gauges["send_queue_bytes"])


def test_the_link_of_a_modelled_host_is_not_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        Interface, "counts", lambda _: {"network_bytes_out": 1.0, "network_bytes_in": 1.0}
    )
    gauges, counts = HostMeter("192.0.2.1", is_alone=True, is_modelled=True).sample()
    assert not {"send_queue_bytes", "interface_bytes_out"} & {*gauges, *counts}


@pytest.mark.skipif(not operating_system.is_linux(), reason="only Linux shows send queues")
def test_data_for_a_slow_reader_is_in_no_queue_of_the_network() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, socket.socket() as sender:
        sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
        sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sender.bind(("127.0.0.76", 0))
        sender.connect(server.getsockname())
        queued = []
        with server.accept()[0] as reader:
            for _ in range(40):
                for _ in range(10):
                    sender.sendall(bytes(1400))
                    waiting = operating_system.bytes_waiting_for_network("127.0.0.76")
                    queued.append(waiting is None or waiting[0] > 0)
                reader.recv(1 << 20)
    assert sum(queued) < 0.1 * len(queued)
