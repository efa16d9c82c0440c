"""Neither a quarter nor four times a planned window is over 10% better, in 9 of 10 draws."""

import pytest
from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS
from experiments.planning.load import expected_load
from experiments.planning.sizing import round_up_to_bins
from experiments.planning.windows import with_planned_windows
from experiments.suite.run_config import WINDOWS, RunConfig, conflicts
from tests.laws.drawn import PATIENT, Draw, row, system
from tests.support.simulated import point

pytestmark = pytest.mark.slow

GAIN_MAX = 1.1


def planned(draw: Draw) -> RunConfig:
    """Return drawn hosts under a drawn load, with planned windows and a length of 20 latencies."""
    settings = system(draw) | PATIENT | {"clients": int(draw.between(3, 300)), "duration_s": 1}
    config = with_planned_windows(point(**settings))
    load = expected_load(config)
    duration_s = 16 * load.latency_s
    if draw.chance(0.2):
        rate_rps = draw.uniform(0.2, 0.7) * load.rate_rps
        config = with_planned_windows(replace(config, arrival_rate_rps=rate_rps, clients=1000))
        duration_s = 1000 / rate_rps
    times = {"warmup_s": duration_s / 4, "duration_s": duration_s}
    return replace(config, **{key: round_up_to_bins(times[key]) for key in times})


def gains(config: RunConfig) -> dict[str, float]:
    """Return the larger gain in throughput or median latency from each other window."""
    own = row(config)
    found = {}
    for key in WINDOWS if PROTOCOLS.find(config.protocol).orders_ids else ("window",):
        for window in (max(1, getattr(config, key) // 4), 4 * getattr(config, key)):
            changed = replace(config, **{key: window})
            if not any(conflicts(changed)):
                other = row(changed)
                faster = other["throughput_rps"] / own["throughput_rps"]
                quicker = own["latency_ms_p50"] / other["latency_ms_p50"]
                found[f"{key}={window}"] = max(faster, quicker)
    return found


def test_no_other_window_is_much_better(draw: Draw) -> None:
    found = gains(planned(draw))
    assert max(found.values()) <= GAIN_MAX, found
