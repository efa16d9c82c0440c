"""A run measures whole compaction cycles, or says how long one takes."""

import math

import pytest

from experiments.metrics.compaction import compaction_cycle_s
from tests.support.simulated import measure, point

STORE = {
    "protocol": "raft",
    "crash_model": "full",
    "disk": "cloud-volume",
    "profile": "tcp-1gbit",
    "service": "kv",
    "kv_writes": "put",
    "kv_get_fraction": 0,
    "kv_keys": 10_000,
    "request_bytes": 8000,
    "clients": 64,
    "arrival_rate_rps": 2000,
}
CYCLE_S = (256 << 20) / (8000 * 2000)


@pytest.mark.parametrize(
    ("changes", "cycle_s"),
    [
        ({}, CYCLE_S),
        ({"kv_get_fraction": 0.5, "reads_from": "leader"}, 2 * CYCLE_S),
        ({"kv_keys": 10}, math.nan),
        ({"crash_model": "epoch"}, math.nan),
    ],
)
def test_a_cycle_lasts_until_writes_fill_the_journal(changes: dict, cycle_s: float) -> None:
    found_s = compaction_cycle_s(point(**STORE | changes), 2000)
    assert found_s == pytest.approx(cycle_s, rel=0.1, nan_ok=True)


@pytest.mark.system
def test_a_window_that_misses_compaction_has_no_p99_interval() -> None:
    small = {"kv_keys": 100, "arrival_rate_rps": 200, "journal_bytes_max": 8_000_000}
    found = measure(**STORE | small, warmup_s=0.1, duration_s=0.5)
    assert found["compaction_cycle_s"] == pytest.approx(1000 / found["throughput_rps"], rel=0.01)
    assert math.isnan(found["p99_interval_share"])


@pytest.mark.long
def test_a_whole_cycle_shows_the_stall_in_the_p99() -> None:
    """Before the first compaction, the p99 is 14 ms. An 80 MB snapshot takes 640 ms to write."""
    found = measure(**STORE, duration_s=math.ceil(CYCLE_S))
    assert found["compaction_cycle_s"] == pytest.approx(CYCLE_S, rel=0.05)
    assert found["latency_ms_p99"] == pytest.approx(640, rel=0.1)
