"""One figure compares the latency distributions of several protocols."""

import numpy as np
import pandas as pd
import pytest

from dashboards.figures.distribution import FEW_REQUESTS, latency_cdf, latency_distribution
from dashboards.figures.drawing.highest_load import at_highest_load
from experiments.metrics.latency_tables import percentiles
from experiments.metrics.measurement_window import in_window, measured_window
from tests.support.results.result_set import legend_of, results_with_faults, runs_of


def test_the_cdf_of_each_protocol_passes_through_its_percentiles() -> None:
    runs, timeline, latency, _ = results_with_faults("")
    figure = latency_cdf(runs, timeline, latency)
    assert legend_of(figure) == ["JPaxos", "S-Paxos"]
    for run, line in zip(
        runs.to_dict("records"), figure.select_traces({"xaxis": "x"}), strict=True
    ):
        bins, own = (each[each["run_id"] == run["run_id"]] for each in (timeline, latency))
        expected = percentiles(in_window(bins, *measured_window(run)), own)
        for share, key in ((0.5, "latency_ms_p50"), (0.99, "latency_ms_p99")):
            assert line.x[np.searchsorted(line.y, share)] == pytest.approx(expected[key], rel=0.01)
        assert (line.y[0], line.y[-1]) == (0, 1)


def test_the_tail_ends_where_few_samples_of_all_repeats_remain() -> None:
    runs, timeline, latency, _ = results_with_faults("", protocols=("jpaxos",), repeats=2)
    rows = [
        {"run_id": run_id, "client_actor": 0, "bin": 25, "bucket": bucket, "count": count}
        for run_id in runs["run_id"]
        for bucket, count in ((500, 450), (600, 48), (700, 2))
    ]
    _, tail = latency_cdf(runs, timeline, pd.DataFrame(rows, columns=latency.columns)).data
    assert tuple(tail.y) == (1, 0.1, FEW_REQUESTS / 1000)


def test_only_the_highest_load_is_shown() -> None:
    closed = runs_of(clients=(10, 100), repeats=1)
    assert {*at_highest_load(closed)["clients"]} == {100}
    offered = pd.concat([closed.assign(arrival_rate_rps=rate) for rate in (1e3, 2e3)])
    assert {*at_highest_load(offered)["arrival_rate_rps"]} == {2e3}


def test_empty_buckets_of_the_histogram_have_no_height() -> None:
    runs, timeline, _, _ = results_with_faults("", protocols=("jpaxos",), repeats=1)
    rows = {"client_actor": 0, "bin": 25, "bucket": [400, 401, 405], "count": [900, 80, 1]}
    *_, histogram = latency_distribution(runs.iloc[0], pd.DataFrame(rows), timeline).data
    assert list(histogram.y) == [900, 80, 0, 0, 0, 1]
    assert np.diff(np.log10(histogram.x)) == pytest.approx([1 / 128] * 5)
