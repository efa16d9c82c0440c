"""A run measures whole compaction cycles, or says how long one takes."""

import math

import pytest

from experiments.results.metrics.compaction import CYCLES_MIN, compaction_cycle_s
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


@pytest.mark.long
def test_a_run_that_misses_compaction_names_a_duration_that_shows_it() -> None:
    short = measure(**STORE)
    assert short["compaction_cycle_s"] == pytest.approx(CYCLE_S, rel=0.05)
    assert math.isnan(short["p99_interval_share"])
    long = measure(**STORE, duration_s=math.ceil(CYCLES_MIN * short["compaction_cycle_s"]))
    assert long["latency_ms_p99"] == pytest.approx(1170, rel=0.1)
    assert not long["overloaded"]
