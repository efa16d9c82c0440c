"""Pilots choose the windows that a suite leaves unset, and name only bottlenecks that matter."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.plugins.extensions import importing_users_code
from actors.protocols.config import WorkloadConfig
from actors.simulation.pilot import Pilot, PilotRun
from actors.simulation.run import SimulationError
from experiments.runner.planning.windows import with_planned_windows
from experiments.runner.simulated import window_scan
from experiments.runner.simulated.bottleneck_pilots import cause
from experiments.runner.simulated.window_pilots import (
    with_piloted_windows,
    with_piloted_windows_isolated,
)
from experiments.runner.simulated.window_scan import WindowScan
from experiments.schema.rows import Run
from experiments.suite.run_config import RunConfig
from tests.properties.drawn import row
from tests.support.simulated import point

CONVOY = {
    "profile": "ethernet-100mbit",
    "network_delay_ms": 1,
    "request_bytes": 4000,
    "clients": 14,
}
"""The leader's uplink stays busy only if most requests have an instance of their own."""

ON_DISK = {"disk": "cloud-volume", "network_delay_ms": 0.1}

COSTLY_MESSAGES = {
    "network_delay_ms": 0.5,
    "cpu_us_per_client_request": 200,
    "cpu_us_per_executed_request": 20,
    "cpu_us_per_message": 100,
}
"""Without batching, the leader's CPU serves 1,600 requests/s."""

Piloted = dict[WorkloadConfig, int]


@pytest.fixture
def piloted(monkeypatch: pytest.MonkeyPatch) -> Piloted:
    """Record the settings of each pilot, and how many requests it has measured."""
    requests_by_config = {}

    class RecordedRun(PilotRun):
        def __init__(self, config: WorkloadConfig, *length: int) -> None:
            super().__init__(config, *length)
            self.config = config

        def measure(self, requests: int) -> Pilot:
            requests_by_config[self.config] = requests
            return super().measure(requests)

    monkeypatch.setattr(window_scan, "PilotRun", RecordedRun)
    return requests_by_config


def throughput_rps(config: RunConfig) -> float:
    return row(replace(config, run_length="fixed", warmup_s=0.2, duration_s=0.6))["throughput_rps"]


def result(**settings: object) -> Run:
    return row(with_piloted_windows(point(**settings)))


def test_pilots_widen_a_window_and_change_nothing_else(piloted: Piloted) -> None:
    config = point(**CONVOY, seed=5, faults="1 kill host 1")
    chosen = with_piloted_windows(config)
    assert chosen.window > with_planned_windows(config).window
    assert replace(chosen, window=config.window) == config
    assert {pilot.seed for pilot in piloted} == {window_scan.SEED}


@pytest.mark.system
def test_a_window_that_the_user_has_set_stays(piloted: Piloted) -> None:
    chosen = with_piloted_windows(point(**CONVOY, protocol="spaxos", window=1))
    assert len(piloted) > 1
    assert {config.window for config in (chosen, *piloted)} == {1}


@pytest.mark.parametrize(
    ("settings", "count"),
    [
        pytest.param({**CONVOY, "clients": 1}, 0, id="one client"),
        pytest.param(
            {**CONVOY, "clients": 128, "warmup_s": 0, "duration_s": 0.1}, 0, id="short run"
        ),
        pytest.param({"protocol": "etcd", "backend": "ray"}, 0, id="external system"),
        pytest.param({**CONVOY, "clients": 128}, 1, id="at capacity"),
        pytest.param({"network_delay_ms": 5, "clients": 10}, 1, id="no queues"),
    ],
)
def test_no_pilot_is_wasted(piloted: Piloted, settings: dict, count: int) -> None:
    config = point(**settings)
    assert with_piloted_windows(config) == with_planned_windows(config)
    assert len(piloted) == count


def test_real_hosts_get_pilots_with_their_round_trip(piloted: Piloted) -> None:
    config = point(backend="ray", transport="ray", clients=16)
    assert with_piloted_windows(config, round_trip_s=0.02) == replace(config, window=16)
    assert {(pilot.network_delay_ms, pilot.models_cpu) for pilot in piloted} == {(10, True)}


@pytest.mark.parametrize("protocol", ["jpaxos", "raft"])
def test_the_scan_crosses_a_plateau(protocol: str) -> None:
    """Windows from 2 to 50 all give 6,100 requests/s, because each request waits for two syncs."""
    config = with_piloted_windows(point(**ON_DISK, protocol=protocol, clients=50))
    assert config.window == 1
    assert throughput_rps(config) == pytest.approx(11_300, rel=0.05)


@pytest.mark.parametrize(
    ("clients", "best_rps"),
    [
        pytest.param(12, 423, marks=pytest.mark.long),
        pytest.param(24, 637, marks=pytest.mark.long),
        (48, 783),
        pytest.param(96, 813, marks=pytest.mark.long),
    ],
)
def test_two_windows_leave_no_kink_in_the_curve(clients: int, best_rps: int) -> None:
    """With 48 clients, an ordering window of 1 gives only 635 requests/s."""
    hosts = {"profile": "ethernet-10mbit", "network_delay_ms": 5, "request_bytes": 1500}
    config = with_piloted_windows(point(**hosts, protocol="spaxos", clients=clients))
    assert throughput_rps(config) > best_rps / 1.1


def test_an_open_loop_finds_an_optimum_between_two_rungs() -> None:
    """The medians are 4.0, 3.7, 4.4 and 6.9 ms with windows of 1, 2, 4 and 8."""
    assert with_piloted_windows(point(**COSTLY_MESSAGES, arrival_rate_rps=1500)).window == 2


def test_a_losing_pilot_stops_early(piloted: Piloted) -> None:
    with_piloted_windows(point(**COSTLY_MESSAGES, arrival_rate_rps=3200))
    requests = {config.window: requests for config, requests in piloted.items()}
    assert 4 * requests[64] == 4 * requests[16] == requests[1]


def test_a_window_that_never_fills_stands_for_all_others(piloted: Piloted) -> None:
    """The uplink is 60% busy, and batches save next to nothing, so the wider window wins a tie."""
    config = point(**CONVOY | {"clients": 1000}, arrival_rate_rps=930)
    assert with_piloted_windows(config).window == 64
    assert not {16, 32} & {pilot.window for pilot in piloted}


def test_mostly_idle_hosts_get_wide_windows_without_pilots(piloted: Piloted) -> None:
    config = point(**COSTLY_MESSAGES, arrival_rate_rps=500)
    assert with_piloted_windows(config).window == 4 * with_planned_windows(config).window
    assert not piloted


def test_a_disk_that_always_syncs_is_not_idle() -> None:
    """The median is 5.5 ms with a window of 1, and 8.4 ms with a wide one."""
    assert with_piloted_windows(point(**ON_DISK, arrival_rate_rps=3000)).window == 1


def test_pilots_end_when_the_budget_is_spent(piloted: Piloted) -> None:
    guess = with_planned_windows(point(**ON_DISK, clients=50))
    pilot_s = WindowScan(guess, 0.0, budget_s=0.0).first_pilot_s()
    assert WindowScan(guess, 0.0, budget_s=pilot_s).best_windows() == {"window": guess.window}
    assert len(piloted) == 1


def test_a_failed_pilot_leaves_the_guess(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise SimulationError("a replica stopped")

    monkeypatch.setattr(window_scan, "PilotRun", fail)
    assert with_piloted_windows(point(**CONVOY)) == with_planned_windows(point(**CONVOY))


@pytest.mark.long
@pytest.mark.parametrize("exits", [False, True])
@importing_users_code()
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
    """With a window of 2, 16 clients get 257 requests/s, which is less than 12 clients can get."""
    hosts = {"protocol": "spaxos", "profile": "ethernet-10mbit", "network_delay_ms": 2.5}
    runs = [result(**hosts, request_bytes=4000, clients=clients) for clients in (12, 16, 24)]
    few_rps, *more_rps = (run["throughput_rps"] for run in runs)
    assert 276 / 1.1 < few_rps < min(more_rps)
    assert more_rps == pytest.approx([294, 295], rel=0.04)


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
