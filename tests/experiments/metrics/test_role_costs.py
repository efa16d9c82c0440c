"""The leader's columns count each host while it leads."""

from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from experiments.storage import store
from tests.properties.drawn import row, stored
from tests.support.simulated import measure, point

pytestmark = pytest.mark.system

SIZE = 10_000
BASE = {"protocol": "jpaxos", "clients": 2, "request_bytes": SIZE, "network_delay_ms": 5}
BASE |= {"warmup_s": 0.2, "duration_s": 2}
HANDOVER = "1 suspect replica follower"


@pytest.mark.sampled(every=4)
@pytest.mark.parametrize("start_s", [0.57, 0.5])
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_handovers_anywhere_in_a_bin_keep_the_costs_of_each_role(
    protocol: str, start_s: float
) -> None:
    settings = BASE | {"protocol": protocol, "clients": 3, "cpu_us_per_message": 20}
    steady = measure(**settings)
    changing = measure(**settings, faults=f"{start_s} every 0.6 suspect replica follower")
    assert changing["leader_changes"] >= 3
    for cost in ("bytes_per_request", "messages_per_request", "cpu_us_per_request"):
        before, after = (run[f"{cost}_leader_host"] / run[cost] for run in (steady, changing))
        assert after == pytest.approx(before, rel=0.05), cost


def test_an_isolated_leader_stops_counting_once_it_has_a_successor() -> None:
    """It never learns of the new view, and its window stays full."""
    settings = BASE | {"suspect_timeout_ms": 200, "heartbeat_interval_ms": 50, "warmup_s": 4}
    run = measure(**settings, window=1, arrival_rate_rps=20, faults="0.1 cut host 0")
    assert run["bytes_per_request_leader_host"] >= SIZE
    assert run["window_full_share"] < 0.5, "20 requests/s keep it full for 10 ms each"


@pytest.mark.parametrize("slow_hosts", ["", "2 link 99%"])
def test_a_full_uplink_stays_full_across_a_handover(slow_hosts: str) -> None:
    run = row(
        point(**BASE | {"clients": 6}, egress_mbit_s=10, faults=HANDOVER, slow_hosts=slow_hosts)
    )
    assert run["network_mbit_s_out_leader_host"] == pytest.approx(10, rel=0.1)
    assert run["busiest_share"] > 0.9


def test_the_halved_costs_of_an_earlier_release_are_corrected(tmp_path: Path) -> None:
    stored(tmp_path, BASE | {"faults": HANDOVER})
    runs = paxoscope.runs(tmp_path)
    costs = runs.filter(like="_leader_host")
    assert costs["bytes_per_request_leader_host"].item() == pytest.approx(2 * SIZE, rel=0.05)
    runs.assign(**costs / 2, paxoscope_version="0.7.0").to_parquet(tmp_path / store.RUNS_FILE)
    pd.testing.assert_frame_equal(paxoscope.runs(tmp_path)[costs.columns], costs)
