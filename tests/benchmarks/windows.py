"""Surveys how close the windows that pilots choose are to the best, on generated settings.

    python -m tests.benchmarks.windows FIRST_SEED [--count 20]

Each setting runs with its chosen windows, and with a quarter and four times each of them. These
runs are longer than the pilots and have another seed. A setting passes if no other window improves
the throughput or the median by more than 10%, or the p99 by more than 20%.
"""

import argparse

from msgspec.structs import replace

from actors.runtime.metrics import end_of_bin_s
from experiments.runner.planning.load import expected_load
from experiments.runner.planning.windows import free_windows, widest, with_planned_windows
from experiments.runner.simulated.window_pilots import with_piloted_windows
from experiments.suite.run_config import RunConfig
from tests.properties.drawn import PATIENT, REGIONS, Draw, row, system
from tests.support.simulated import point

GAINS_MAX = {"throughput_rps": 1.1, "latency_ms_p50": 1.1, "latency_ms_p99": 1.2}

LATENCIES = 20
CLOSED_LOOP_REQUESTS = 400
OPEN_LOOP_REQUESTS = 1500
"""The least that a run measures."""


def main() -> None:
    """Print a line per setting, and how many have passed."""
    parser = argparse.ArgumentParser()
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--count", type=int, default=20)
    given = parser.parse_args()
    passed = 0
    for seed in range(given.first_seed, given.first_seed + given.count):
        config = with_piloted_windows(generated(Draw(seed)))
        found = misses(config)
        passed += not found
        print(f"{seed}: {_describe(config)}: {'; '.join(found) or 'ok'}", flush=True)
    print(f"{passed} of {given.count} settings pass")


def generated(draw: Draw) -> RunConfig:
    """Return a protocol on slow hosts. About a quarter each have a WAN, a disk or an open loop."""
    settings = system(draw) | PATIENT | {"clients": int(draw.between(3, 300)), "seed": 2}
    if draw.chance(0.2):
        settings |= {"regions": REGIONS, "client_actors": 3}
    if draw.chance(0.25):
        closed_loop_rps = expected_load(with_planned_windows(point(**settings))).rate_rps
        settings |= {"arrival_rate_rps": draw.uniform(0.2, 0.8) * closed_loop_rps, "clients": 1000}
    return point(**settings)


def misses(config: RunConfig) -> list[str]:
    """Return the improvements from other windows that exceed `GAINS_MAX`."""
    config = _with_fixed_length(config)
    chosen, found = row(config), []
    assert chosen["outcome"] == "ok", chosen["outcome"]
    for key in free_windows(config):
        window = getattr(config, key)
        for value in sorted({max(1, window // 4), min(4 * window, widest(config, key))} - {window}):
            other = row(replace(config, **{key: value}))
            for measure, gain_max in GAINS_MAX.items():
                ratio = other[measure] / chosen[measure]
                gain = ratio if measure == "throughput_rps" else 1 / ratio
                if gain > gain_max:
                    found.append(f"{key}={value} improves {measure} by {gain - 1:.0%}")
    return found


def _with_fixed_length(config: RunConfig) -> RunConfig:
    load = expected_load(config)
    requests = OPEN_LOOP_REQUESTS if config.arrival_rate_rps else CLOSED_LOOP_REQUESTS
    duration_s = end_of_bin_s(max(LATENCIES * load.latency_s, requests / load.rate_rps))
    warmup_s = end_of_bin_s(LATENCIES / 3 * load.latency_s)
    return replace(config, run_length="fixed", warmup_s=warmup_s, duration_s=duration_s)


def _describe(config: RunConfig) -> str:
    rate_rps = config.arrival_rate_rps
    facts = [config.protocol, f"{rate_rps:.0f} req/s" if rate_rps else f"{config.clients} clients"]
    traits = {"WAN": config.regions, "disk": config.models_disk, "groups": config.group_count > 1}
    facts += filter(traits.get, traits)
    return ", ".join(facts + [f"{key}={getattr(config, key)}" for key in free_windows(config)])


if __name__ == "__main__":
    main()
