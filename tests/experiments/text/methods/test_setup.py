"""The conditions of several points hold for each of them."""

from typing import Any

from experiments.analysis.estimates.points import aggregate_repeats
from experiments.schema.rows import Point, points_in
from experiments.text.methods.setup import hosts_of
from tests.support.facts import numbers
from tests.support.sweeps import sweep_of


def points_with(*changes: dict[str, Any]) -> list[Point]:
    (usual,) = points_in(aggregate_repeats(sweep_of(protocol=["jpaxos"])))
    points: list[Any] = [{**usual, **changed} for changed in changes]
    return points


def test_a_disk_without_a_limit_is_not_given_the_rate_of_another() -> None:
    disk = {"crash_model": "full", "disk_sync_ms": 1.0}
    limited, unlimited = points_with(disk | {"disk_mb_s": 125.0}, disk | {"disk_mb_s": 0.0})
    assert "no limit" in hosts_of(limited, unlimited)
    assert "no limit" not in hosts_of(limited)


def test_the_rate_of_each_disk_stays_with_its_sync() -> None:
    ssd, hdd = ({"disk_mb_s": rate, "disk_sync_ms": ms} for rate, ms in ((500, 0.5), (100, 15)))
    text = hosts_of(*points_with(ssd | {"crash_model": "full"}, hdd | {"crash_model": "full"}))
    assert numbers(text.partition("a disk")[2])[:4] == ["100", "15", "500", "0.5"]
