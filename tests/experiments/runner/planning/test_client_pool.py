"""The clients of an open loop are a pool: it is sized automatically, or named if too small."""

import pytest

import paxoscope
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.warnings.result_checks import group_by_rule
from experiments.runner.planning.windows import with_planned_windows
from experiments.schema.bottleneck import Bottleneck
from experiments.suite import parse

WAN = {"backend": "simulation", "network_delay_ms": 50, "arrival_rate_rps": 20_000}


def pool(suite) -> int:
    return with_planned_windows(next(suite.points())).clients


def test_the_pool_holds_the_requests_in_flight_by_littles_law() -> None:
    assert pool(parse({"name": "x", "base": WAN})) > 2 * 20_000 * 0.2


def test_a_given_pool_stays() -> None:
    assert pool(parse({"name": "x", "base": WAN | {"clients": 3}})) == 3


@pytest.mark.system
def test_a_small_pool_is_the_bottleneck_and_its_fix_removes_the_overload(tmp_path) -> None:
    suite = tmp_path / "pool.toml"
    base = 'backend = "simulation"\nprofile = "ethernet-10mbit"\nrequest_bytes = 1000\n'
    suite.write_text(f"[base]\n{base}arrival_rate_rps = 550\nclients = 3\nduration_s = 3\n")
    starved = paxoscope.run(suite, out=tmp_path / "starved")
    (run,) = starved.runs.to_dict("records")
    assert Bottleneck.of(run).is_pool
    (warning,) = (
        each
        for each in group_by_rule(Sweep(starved.runs, SweepContext.read(starved.folder)).warnings)
        if "clients" in each.fix.change
    )
    assert "offered-rate-missed" not in set(starved.warnings["rule"])
    fixed = paxoscope.run(suite, out=tmp_path / "fixed", **warning.fix.change)
    assert not fixed.runs["overloaded"].any()
