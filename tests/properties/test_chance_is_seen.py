"""If two seeds give different results, the point counts as random."""

import pytest

from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite.randomness import is_random
from experiments.suite.run_config import KINDS
from tests.properties.drawn import Draw, brief, other_value
from tests.support.simulated import point


def results(**settings: object) -> dict[str, float]:
    config = point(**settings)
    return run_metrics(config, simulate(config).tables)


@pytest.mark.system
def test_a_point_that_depends_on_its_seed_counts_as_random(draw: Draw) -> None:
    settings = next(each for each in iter(lambda: brief(draw), 0) if not is_random(point(**each)))
    for key in draw.sample([*KINDS], 4):
        value = other_value(settings, key)
        if value is not None and not is_random(point(**settings | {key: value})):
            settings |= {key: value}
    first = results(**settings | {"seed": 1})
    if not is_random(point(**settings), first["leader_changes"]):
        assert results(**settings | {"seed": 2}) == pytest.approx(first, nan_ok=True), settings


@pytest.mark.long
def test_an_election_of_raft_is_random() -> None:
    load = {"protocol": "raft", "network_delay_ms": 5, "clients": 3, "warmup_s": 0.5}
    failover = load | {"duration_s": 4, "faults": "0.5 kill host 0"}
    runs = [results(**failover, seed=seed) for seed in (1, 2)]
    assert [run["throughput_rps"] for run in runs] == pytest.approx([94, 75], abs=1)
    assert is_random(point(**failover), runs[0]["leader_changes"])


def test_an_election_that_nobody_wins_is_random_too() -> None:
    faults = "0.2 pause host 0; 0.2 pause host 1"
    assert is_random(point(protocol="raft", network_delay_ms=5, faults=faults), leader_changes=0)


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["raft", "pigraft", "sraft"])
def test_an_election_in_turn_is_not_random(protocol: str) -> None:
    load = {"protocol": protocol, "network_delay_ms": 5, "clients": 3, "warmup_s": 0.5}
    failover = load | {"duration_s": 4, "faults": "0.5 kill host 0"}
    failover |= {"protocol_options": "elections=helped"}
    first, second = (results(**failover, seed=seed) for seed in (1, 2))
    assert first["leader_changes"] > 0
    assert second == pytest.approx(first, nan_ok=True)
    assert not is_random(point(**failover), first["leader_changes"])
