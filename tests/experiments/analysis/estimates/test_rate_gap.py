"""A run far from its offered rate is in no ratio, and a warning says why."""

import numpy as np
import pandas as pd
import pytest

from experiments.analysis import regressions
from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.comparison_table.marks import tagged_warnings
from experiments.analysis.estimates.rate_gap import rate_gaps
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.headline import headline_of
from tests.support.results.table_texts import texts_of
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of


def with_jpaxos_at(throughput_rps: float) -> pd.DataFrame:
    """Return an automatic sweep in which JPaxos answers so much of the 100 requests/s offered."""
    runs = at_equal_load(
        sweep_of(speedup_by_hosts), lambda protocol, **_: {100: 50 if protocol == "jpaxos" else 10}
    )
    runs.loc[runs.eval("protocol == 'jpaxos' and peak_role == 'rate'"), "throughput_rps"] = (
        throughput_rps
    )
    return runs.assign(bytes_per_request=500.0, tuned="clients duration_s")


@pytest.mark.parametrize(
    ("throughput_rps", "rule"), [(313.0, "draining-backlog"), (40.0, "offered-rate-missed")]
)
def test_only_the_peaks_are_compared_and_a_caveat_says_why(throughput_rps, rule) -> None:
    runs = with_jpaxos_at(throughput_rps)
    sweep = Sweep(runs, NO_SUITE)
    table = as_frame(sweep.table(measure="bytes_per_request"))
    assert table[["vs_protocol", "latency_vs_protocol"]].isna().all(axis=None)
    assert table["throughput_vs_protocol"][1] == 2
    assert "latency" not in headline_of(sweep, sweep.table()).answer
    assert rule in {name for each in texts_of(runs).caveats for name in each.rules}


def test_the_mark_of_a_lower_bound_does_not_hide_the_backlog() -> None:
    runs = with_jpaxos_at(313.0).assign(lower_bound_percentile=50.0)
    assert "draining-backlog" in tagged_warnings(Sweep(runs, NO_SUITE).table())


def test_a_backlog_in_the_baseline_is_no_improvement() -> None:
    before, after = (Sweep(with_jpaxos_at(rate), NO_SUITE) for rate in (313.0, 100.0))
    points = regressions.compare(before, after)
    (point,) = points.query("protocol == 'jpaxos' and arrival_rate_rps > 0").to_dict("records")
    assert point["verdict"] == "unclear"
    assert np.isnan(point["latency_ms_p99_change"])


@pytest.mark.parametrize("window_s", [0.2, 2.0, 20.0])
def test_random_arrivals_rarely_count_as_a_gap(window_s: float) -> None:
    arrivals = np.random.default_rng(1).poisson(100 * window_s, 10_000)
    settings = {"arrival_rate_rps": 100.0, "duration_s": 60.0, "window_s": window_s, "faults": ""}
    runs = pd.DataFrame({"throughput_rps": arrivals / window_s, **settings})
    assert rate_gaps(runs).abs().mean() < 0.005


def test_the_effect_of_a_fault_is_no_gap() -> None:
    assert not rate_gaps(with_jpaxos_at(40.0).assign(faults="1 kill host leader")).any()
