"""The follower lag of synthetic counters, against arithmetic."""

import math

import numpy as np
import pandas as pd
import pytest

from experiments.metrics.follower_lag import follower_lag_share
from tests.support.simulated import point

DECISIONS_PER_S = 10_000
RUN = {"replicas": 5, "groups": 3, "group_replicas": 3, "slow_hosts": "follower link 50%"}
RUN |= {"egress_mbit_s": 10, "ingress_mbit_s": 10, "warmup_s": 2, "duration_s": 20}


def half_acknowledged(sample_interval_s: float = 0.1) -> pd.DataFrame:
    """Return the counters of a leader whose follower acknowledges half of the decisions."""
    time_s = np.arange(sample_interval_s, 23, sample_interval_s)
    columns = {
        "time_s": time_s,
        "instances_decided": DECISIONS_PER_S * sample_interval_s,
        "unacknowledged_instances": DECISIONS_PER_S * time_s / 2,
    }
    return pd.DataFrame(columns).assign(actor="r0", role="replica", host=0, batches_executed=1)


def lag_share(counters: pd.DataFrame, heartbeat_s: float) -> float:
    timers = {"heartbeat_interval_ms": 1e3 * heartbeat_s, "suspect_timeout_ms": 60_000}
    return follower_lag_share(point(**RUN | timers), counters, pd.DataFrame())


@pytest.mark.parametrize("sample_interval_s", [0.1, 0.3])
@pytest.mark.parametrize("heartbeat_s", [0.1, 1])
def test_one_heartbeat_of_lag_is_discounted_even_if_samples_are_late(
    heartbeat_s: float, sample_interval_s: float
) -> None:
    expected = 0.5 - 2 * heartbeat_s / RUN["duration_s"]
    counters = half_acknowledged(sample_interval_s)
    assert lag_share(counters, heartbeat_s) == pytest.approx(expected, abs=0.02)


def test_a_burst_in_the_warm_up_hides_no_lag() -> None:
    bursty = half_acknowledged()
    bursty.loc[5, "instances_decided"] = 2 * DECISIONS_PER_S
    assert lag_share(bursty, 1) == lag_share(half_acknowledged(), 1)


def test_the_lag_is_unknown_in_a_window_of_two_heartbeats() -> None:
    assert math.isnan(lag_share(half_acknowledged(), 10))
