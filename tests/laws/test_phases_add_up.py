"""The phases of a run are never negative, and add up to its mean latency within 3%."""

from collections.abc import Callable

import pytest

from actors.runtime.tracing import priority_sample, sampling_tracer
from experiments.results.phases import PHASE_COLUMNS
from experiments.runner.simulated.simulated_backend import simulate
from tests.laws.drawn import Draw, Settings, brief, is_possible, loaded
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
def test_phases_add_up(
    draw: Draw, scenario: Callable[[Draw], Settings], monkeypatch: pytest.MonkeyPatch
) -> None:
    # These runs are short. With the real limits, every request would be in the sample.
    monkeypatch.setattr(priority_sample, "KEPT_MARKS", 1024)
    monkeypatch.setattr(sampling_tracer, "HELD_BYTES", 16_384)
    monkeypatch.setattr(sampling_tracer, "BUFFERED_BATCHES", 64)
    monkeypatch.setattr(sampling_tracer, "BLOCK_MARKS", 512)
    settings = scenario(draw)
    run = measure(**settings)
    phases_ms = [run[column] for column in PHASE_COLUMNS]
    assert not any(ms < 0 for ms in phases_ms), settings
    assert sum(phases_ms) == pytest.approx(run["latency_ms_mean"], rel=0.03, nan_ok=True), settings


def test_every_request_of_a_short_run_is_joined(draw: Draw) -> None:
    """The weights would hide a class of requests that the join loses."""
    settings = brief(draw)
    rows = simulate(point(**settings)).tables["phases"].query("subset == 'all'")
    assert list(rows["samples"]) == pytest.approx(list(rows["requests"]), rel=0.01), settings
