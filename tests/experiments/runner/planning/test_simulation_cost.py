"""The CPU time of a simulated run is estimated from its throughput, without running anything."""

from pathlib import Path
from typing import Any

import pytest

from actors.plugins.extensions import importing_users_code
from actors.protocols.registry import PROTOCOLS
from experiments.runner.planning.simulation_cost import FIXED_S, cpu_s, longest_s
from experiments.runner.planning.windows import with_planned_windows
from experiments.suite import load_suite, parse


def estimate_s(**settings: Any) -> float:
    base = {"backend": "simulation", "profile": "ethernet-10mbit", **settings}
    (point,) = parse({"name": "cost", "base": base}).points()
    return cpu_s(point)


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"protocol": "jpaxos", "clients": 100}, (0.43624001555, 11.7)),
        ({"protocol": "spaxos", "replicas": 5, "request_bytes": 4096}, (2.464721026, 327.4)),
        ({"service": "kv", "arrival_rate_rps": 300, "clients": 1000}, (15.059144917, 75.4)),
        ({"protocol": "raft", "groups": 3}, (0.84322851242, 15.2)),
    ],
)
def test_the_costs_that_results_depend_on_do_not_change_unnoticed(
    settings: dict, expected: tuple[float, float]
) -> None:
    base = {"backend": "simulation", "profile": "ethernet-10mbit", **settings}
    (point,) = parse({"name": "cost", "base": base}).points()
    assert (cpu_s(point), longest_s(with_planned_windows(point))) == pytest.approx(
        expected, rel=1e-9
    )


def test_a_slow_network_takes_seconds_although_its_round_trip_is_short() -> None:
    """It orders 600 requests/s, and not a batch in each round trip of 0.2 ms."""
    assert 0.1 < estimate_s(request_bytes=1000, clients=20, warmup_s=0.5, duration_s=6) < 3


def test_clients_in_distant_regions_take_seconds_although_they_mostly_wait() -> None:
    suite = load_suite("regions", ["replicas=5"])
    assert all(0.3 < cpu_s(point) < 15 for point in suite.points())


def test_a_run_that_ends_when_it_is_steady_does_not_cost_its_longest_duration() -> None:
    short, long = (estimate_s(run_length="as_needed", duration_s=each) for each in (60, 3600))
    assert short == long < estimate_s(duration_s=60) / 5


def test_slow_requests_need_a_longer_run_to_be_steady() -> None:
    settings = {"clients": 1, "network_delay_ms": 50, "duration_s": 100}
    assert estimate_s(run_length="as_needed", **settings) == estimate_s(**settings)


def test_loading_a_large_store_counts() -> None:
    small, large = (estimate_s(service="kv", workload="ycsb-a", kv_keys=n) for n in (10, 10**6))
    assert large > 10 * small


@pytest.mark.parametrize("protocol", PROTOCOLS.built_in())
@pytest.mark.parametrize("rate_rps", [0, 100, 1e6])
def test_every_protocol_has_an_estimate_under_any_load(protocol: str, rate_rps: float) -> None:
    estimate = estimate_s(protocol=protocol, replicas=1, arrival_rate_rps=rate_rps)
    assert FIXED_S < estimate < 1000


@importing_users_code()
def test_the_estimate_does_not_execute_a_service_of_the_user(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "broken_service.py"
    path.write_text(
        "from actors.services.null import NullService, NullWorkload\n"
        "from actors.services.registry import ServiceDefinition\n"
        "class Broken(NullService):\n"
        "    def execute(self, commands): raise RuntimeError\n"
        "SERVICE = ServiceDefinition(\n"
        "    name='broken_service', description='fails', service=Broken, workload=NullWorkload)\n"
    )
    monkeypatch.chdir(tmp_path)
    assert estimate_s(service=path.stem) > FIXED_S
