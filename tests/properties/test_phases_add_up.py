"""The phases of a run are never negative, and add up to its mean latency.

That is exact if every request is traced, so it holds for any seed. A sample has a random error, so
its test has fixed seeds.
"""

from collections.abc import Callable

import pytest

from actors.protocols.clients.latency_histogram import BUCKET_WIDTH
from actors.runtime.tracing import priority_sample, sampling_tracer, traced_clients
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.phases import PHASE_COLUMNS
from tests.properties.drawn import Draw, Settings, brief, is_possible, loaded
from tests.support.simulated import measure, point


def heavy_tailed(draw: Draw) -> Settings:
    """Return busy hosts on which some requests may take far longer than most."""
    settings = loaded(draw) | {"warmup_s": 0.2, "duration_s": 1.5, "suspect_timeout_ms": 1000}
    for extra in (
        {"slow_hosts": draw.choice(("1 link 10%", "1 cpu 10%"))},
        {"faults": draw.choice(("0.2 kill host 0", "0.2 pause host 1; 0.7 resume host 1"))},
        {"service": "kv", "kv_keys": 10, "reads_from": draw.choice(("leader", "any_replica"))},
        {"arrival_rate_rps": 300},
    ):
        if draw.chance(0.4) and is_possible(settings | extra):
            settings |= extra
    return settings | {"client_timeout_ms": 500}


@pytest.mark.system
@pytest.mark.parametrize("scenario", [brief, heavy_tailed])
def test_every_request_is_joined_and_its_phases_add_up(
    draw: Draw, scenario: Callable[[Draw], Settings], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(priority_sample, "KEPT_MARKS", 10**9)
    monkeypatch.setattr(traced_clients, "SPARE_MARKS", 10**9)
    settings = scenario(draw)
    config = point(**settings)
    result = simulate(config)
    run = run_metrics(result.measured_config(config), result.tables)
    rows = result.tables["phases"].query("subset == 'all'")
    # The weights would hide a class of requests that the join loses.
    assert rows["samples"].sum() == round(rows["requests"].sum()), settings
    phases_ms = [run[column] for column in PHASE_COLUMNS]
    assert not any(ms < 0 for ms in phases_ms), settings
    # Rounding can move a latency on the edge of a bucket to its neighbour.
    mean_ms = pytest.approx(run["latency_ms_mean"], rel=BUCKET_WIDTH, nan_ok=True)
    assert sum(phases_ms) == mean_ms, settings


@pytest.mark.system
@pytest.mark.sampled(every=4)
@pytest.mark.parametrize("seed", range(4))
def test_the_phases_of_a_small_sample_add_up_within_3_percent(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    # These runs are short. With the default limits, every request would be in the sample.
    monkeypatch.setattr(priority_sample, "KEPT_MARKS", 1024)
    monkeypatch.setattr(sampling_tracer, "BUFFERED_BATCHES", 64)
    monkeypatch.setattr(sampling_tracer, "BLOCK_BYTES", 10_000)
    settings = heavy_tailed(Draw(seed))
    run = measure(**settings)
    total_ms = sum(run[column] for column in PHASE_COLUMNS)
    assert total_ms == pytest.approx(run["latency_ms_mean"], rel=0.03), settings
