"""Pilots choose the windows that a suite leaves unset, and name only bottlenecks that matter."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.protocols.config import WorkloadConfig
from actors.simulation.pilot import Pilot, simulate_pilot
from actors.simulation.run import SimulationError
from experiments.runner.planning.windows import with_planned_windows
from experiments.runner.simulated import window_pilots
from experiments.runner.simulated.bottleneck_pilots import cause
from experiments.runner.simulated.window_pilots import (
    with_piloted_windows,
    with_piloted_windows_isolated,
)
from experiments.schema.rows import Run
from tests.properties.drawn import row
from tests.support.simulated import point

CONVOY = {
    "profile": "ethernet-100mbit",
    "network_delay_ms": 1,
    "request_bytes": 4000,
    "clients": 14,
}
"""The leader's uplink stays busy only if most requests have an instance of their own."""


@pytest.fixture
def piloted(monkeypatch: pytest.MonkeyPatch) -> list[WorkloadConfig]:
    """Record the settings of each pilot."""
    configs = []

    def record(config: WorkloadConfig, *length: int) -> Pilot:
        configs.append(config)
        return simulate_pilot(config, *length)

    monkeypatch.setattr(window_pilots, "simulate_pilot", record)
    return configs


def result(**settings: object) -> Run:
    return row(with_piloted_windows(point(**settings)))


def test_pilots_widen_a_window_and_change_nothing_else(piloted: list[WorkloadConfig]) -> None:
    config = point(**CONVOY, seed=5, faults="1 kill host 1")
    chosen = with_piloted_windows(config)
    assert chosen.window > with_planned_windows(config).window
    assert replace(chosen, window=config.window) == config
    assert {pilot.seed for pilot in piloted} == {window_pilots.SEED}


@pytest.mark.system
def test_a_window_that_the_user_has_set_stays(piloted: list[WorkloadConfig]) -> None:
    chosen = with_piloted_windows(point(**CONVOY, protocol="spaxos", window=1))
    assert len(piloted) > 1
    assert {config.window for config in (chosen, *piloted)} == {1}


@pytest.mark.parametrize(
    ("settings", "count"),
    [
        pytest.param({**CONVOY, "clients": 1}, 0, id="one client"),
        pytest.param({**CONVOY, "warmup_s": 0, "duration_s": 0.1}, 0, id="short run"),
        pytest.param({"protocol": "etcd", "backend": "ray"}, 0, id="external system"),
        pytest.param({**CONVOY, "clients": 128}, 1, id="at capacity"),
        pytest.param({"network_delay_ms": 5, "clients": 10}, 1, id="no queues"),
    ],
)
def test_no_pilot_is_wasted(piloted: list[WorkloadConfig], settings: dict, count: int) -> None:
    config = point(**settings)
    assert with_piloted_windows(config) == with_planned_windows(config)
    assert len(piloted) == count


def test_real_hosts_get_pilots_with_their_round_trip(piloted: list[WorkloadConfig]) -> None:
    config = point(backend="ray", transport="ray", clients=16)
    assert with_piloted_windows(config, round_trip_s=0.02) == replace(config, window=16)
    assert {(pilot.network_delay_ms, pilot.models_cpu) for pilot in piloted} == {(10, True)}


@pytest.mark.parametrize(
    ("mean_median_p99", "is_better"),
    [
        ((1, 1, 0.7), True),
        ((0.8, 0.8, 1.3), True),
        ((0.98, 0.98, 0.98), False),
        ((1.3, 0.6, 1), False),
        ((1, 0.7, 2), False),
    ],
)
def test_the_tail_counts_and_a_better_median_excuses_no_loss(
    mean_median_p99: tuple, is_better: bool
) -> None:
    assert (
        window_pilots.is_better(Pilot(1, *mean_median_p99, {}), Pilot(1, 1, 1, 1, {})) == is_better
    )


def test_a_failed_pilot_leaves_the_guess(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise SimulationError("a replica stopped")

    monkeypatch.setattr(window_pilots, "simulate_pilot", fail)
    assert with_piloted_windows(point(**CONVOY)) == with_planned_windows(point(**CONVOY))


@pytest.mark.long
@pytest.mark.parametrize("exits", [False, True])
def test_a_users_protocol_gets_pilots_that_cannot_end_the_driver(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, exits: bool
) -> None:
    name = f"piloted_{exits}".lower()
    (tmp_path / f"{name}.py").write_text(
        "import os\n"
        "from actors.protocols.registry import PROTOCOLS\n"
        "base = PROTOCOLS.find('jpaxos')\n"
        f"replica = (lambda *_: os._exit(1)) if {exits} else base.replica\n"
        "PROTOCOL = base._replace(name='mine', replica=replica)\n"
    )
    monkeypatch.chdir(tmp_path)
    config = point(**CONVOY, backend="ray", protocol=f"{name}:PROTOCOL")
    assert (with_piloted_windows_isolated(config, 0.0) == with_planned_windows(config)) == exits


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_a_wide_window_does_not_make_a_false_winner(protocol: str) -> None:
    """With a window of 8, JPaxos saturates its CPU with small batches, and has a p99 of 2 ms."""
    run = result(protocol=protocol, profile="srds12", arrival_rate_rps=50_000)
    assert run["latency_ms_p99"] == pytest.approx(1.0, rel=0.15)


@pytest.mark.long
def test_a_narrow_window_does_not_make_a_dip() -> None:
    """With a window of 2, 16 clients get 257 requests/s, which is less than 12 clients get."""
    hosts = {"protocol": "spaxos", "profile": "ethernet-10mbit", "network_delay_ms": 2.5}
    runs = [result(**hosts, request_bytes=4000, clients=clients) for clients in (12, 16, 24)]
    assert [run["throughput_rps"] for run in runs] == pytest.approx([276, 294, 295], rel=0.04)


@pytest.mark.long
@pytest.mark.parametrize(("protocol", "p99_ms"), [("jpaxos", 137), ("spaxos", 271)])
def test_no_request_waits_a_wan_round_trip_for_a_window(protocol: str, p99_ms: float) -> None:
    wan = {"regions": "aws-2021", "replicas": 5, "network_delay_ms": 0.1, "client_actors": 1}
    assert result(**wan, protocol=protocol)["latency_ms_p99"] == pytest.approx(p99_ms, rel=0.02)


@pytest.mark.long
def test_a_window_that_does_not_help_alone_is_no_bottleneck() -> None:
    """Dissemination windows of 8, 32 and 1,024 all give the same throughput."""
    hosts = {"protocol": "spaxos", "profile": "srds12", "replicas": 9, "request_bytes": 1024}
    run = row(point(**hosts, dissemination_window=8), with_cause=True)
    assert run["throughput_rps"] == pytest.approx(82_780, rel=0.05)
    assert run["limited_by"] == "clients"


@pytest.mark.parametrize(("window", "bottleneck"), [(1, "window"), (8, "clients")])
def test_pilots_test_a_window_that_the_counters_blame(window: int, bottleneck: str) -> None:
    far = {"profile": "ethernet-100mbit", "network_delay_ms": 20, "warmup_s": 0.2, "duration_s": 1}
    config = point(**far, clients=4, batch_bytes_max=1, window=window)
    assert cause(config, row(config) | {"limited_by": "window", "backlog_share": 1.0}) == bottleneck
