"""Any latency percentile against throughput, even one that the table of runs lacks."""

from pathlib import Path

import pytest

from dashboards.figures.latency_under_load import percentile_of_runs
from dashboards.figures.selection import figures
from experiments.analysis.sweep import Sweep
from experiments.errors import InputError
from experiments.storage import store


def test_percentiles_from_histograms_equal_those_that_runs_store(root: Path) -> None:
    runs = store.read_runs(root / "before")
    latency = store.latency(root / "before", runs["run_id"])
    assert percentile_of_runs(runs, latency, 95.0) == runs["latency_ms_p95"].tolist()


@pytest.mark.system
@pytest.mark.sampled(every=2, first=1)
@pytest.mark.parametrize("release", ["68e0449e", "format-2"])
def test_released_results_have_a_p90_between_their_p50_and_p99(release: str) -> None:
    folder = Path(__file__).parents[2] / "released" / f"results-{release}"
    p50, p90, p99 = (
        figures.figure_of(Sweep.read(folder), "latency_under_load", percentile=each).data[0].y[0]
        for each in ("p50", "p90", "p99")
    )
    assert p50 <= p90 <= p99


def test_an_unknown_percentile_is_refused_with_the_valid_choices(root: Path) -> None:
    with pytest.raises(InputError, match="p50, p90"):
        figures.figure_of(Sweep.read(root / "before"), "latency_under_load", percentile="p42")
