import pandas as pd
import pytest

from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.estimates.speedups import speedup
from experiments.runner.run_rows import row_of
from experiments.schema.rows import points_in
from experiments.suite import Suite, expand
from tests.support.fake_backend import measured

pytestmark = pytest.mark.system

JPAXOS_RPS = 1000, 2000, 4000
"""The machine becomes faster from one repeat to the next."""
GAINS = 3.0, 2.8, 3.1


def runs_of(pairing: str, day: int = 1) -> pd.DataFrame:
    base = {"pairing": pairing, "warmup_s": 0.2, "duration_s": 0.5}
    suite = Suite(name="s", repeats=3, base=base, axes={"protocol": ["jpaxos", "spaxos"]})
    rows = []
    for run in expand(suite):
        gain = GAINS[run.repeat] if run.config.protocol == "spaxos" else 1
        began = f"2026-01-0{day}T00:0{run.repeat}:00"
        row = row_of(suite, run, measured(run.config), {"cores": 2})
        rows.append(row | {"started_at": began, "throughput_rps": gain * JPAXOS_RPS[run.repeat]})
    return pd.DataFrame(rows)


def points_of(runs: pd.DataFrame) -> list:
    """Return the S-Paxos and JPaxos points."""
    return [*points_in(aggregate_repeats(runs).sort_values("protocol", ascending=False))]


def test_the_speed_of_the_machine_cancels_within_a_duet() -> None:
    times = speedup(*points_of(runs_of("duet"))).times
    assert times.value == pytest.approx(3.0)
    assert 2.5 < times.low < times.high < 3.6


def test_sequential_runs_keep_the_ratio_of_medians_and_its_wide_interval() -> None:
    times = speedup(*points_of(runs_of("in_turn"))).times
    assert times.value == pytest.approx(2.8)
    assert times.low < 1.5


def test_duets_from_different_days_are_not_paired() -> None:
    spaxos, _ = points_of(runs_of("duet"))
    _, jpaxos = points_of(runs_of("duet", day=2))
    assert speedup(spaxos, jpaxos).times.low < 1.5


def test_a_run_without_its_partner_is_compared_as_a_sequential_run() -> None:
    runs = runs_of("duet")
    is_lost = (runs["protocol"] == "jpaxos") & (runs["repeat"] == 2)
    assert speedup(*points_of(runs[~is_lost])).times.value == pytest.approx(5600 / 1500)
