"""The conditions of several points hold for each of them."""

from typing import Any

from dashboards.findings.measured_conditions import conditions_of, hosts_of
from experiments.results.estimates.points import aggregate_repeats
from experiments.results.rows import Point, points_in
from tests.dashboards.findings.sweeps import sweep_of
from tests.support.facts import numbers


def points_with(*changes: dict[str, Any]) -> list[Point]:
    (usual,) = points_in(aggregate_repeats(sweep_of(protocol=["jpaxos"])))
    points: list[Any] = [{**usual, **changed} for changed in changes]
    return points


def test_a_disk_without_a_limit_is_not_given_the_rate_of_another() -> None:
    disk = {"crash_model": "full", "disk_sync_ms": 1.0}
    limited, unlimited = points_with(disk | {"disk_mb_s": 125.0}, disk | {"disk_mb_s": 0.0})
    assert "no limit" in hosts_of(limited, unlimited)
    assert "no limit" not in hosts_of(limited)


def test_the_nodes_and_the_speeds_of_all_modelled_points_are_named() -> None:
    on_ray = {"backend": "ray", "egress_mbit_s": 100.0}
    points = points_with(
        on_ray | {"nodes": 4, "dilation": 2.0}, on_ray | {"nodes": 7, "dilation": 8.0}
    )
    assert numbers(conditions_of(points).partition("Ray actors")[2]) == ["4", "7", "12.5", "50%"]
