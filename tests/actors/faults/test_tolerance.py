"""A run that has lost more hosts than it tolerates says so."""

import pytest

from actors.faults.tolerance import excess_of_crashes
from actors.protocols.config import WorkloadConfig
from experiments.errors import RunFailed
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite.run_config import RunConfig

BOTH_FOLLOWERS_RESTART = RunConfig(
    backend="simulation",
    network_delay_ms=20,
    clients=3,
    client_timeout_ms=400,
    crash_model="epoch",
    warmup_s=0.1,
    duration_s=1.0,
    faults="0.2 kill host 1; 0.2 kill host 2; 0.4 restart host 1; 0.4 restart host 2",
)


@pytest.mark.parametrize(
    ("up", "recovering", "said"),
    [(3, 0, ""), (4, 1, ""), (2, 0, "3 of 5"), (4, 2, "crash_model=full")],
)
def test_recovering_hosts_count_as_down(up: int, recovering: int, said: str) -> None:
    excess = excess_of_crashes(WorkloadConfig(replicas=5), up=up, recovering=recovering)
    assert said in excess
    assert bool(excess) == bool(said)


@pytest.mark.system
def test_a_majority_that_has_lost_its_votes_is_named_with_the_crash_model() -> None:
    with pytest.raises(RunFailed, match=r"2 of 3.*crash_model=full"):
        simulate(BOTH_FOLLOWERS_RESTART)
