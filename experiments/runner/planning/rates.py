"""Chooses the request rates of `load = "auto"` from the peaks, and plans the run at each."""

import math
from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.runtime.metrics import end_of_bin_s
from actors.services.kv_filling import filling_requests, preloaded_keys
from experiments.model.capacity import batch_settings
from experiments.runner.planning import margins
from experiments.runner.planning.load import typical_latency_s
from experiments.runner.planning.method import DEFAULT_METHOD
from experiments.runner.planning.path import (
    leader_round_trips_s,
    longest_round_trip_s,
    request_path,
)
from experiments.runner.planning.sizing import Sizing, round_up
from experiments.schema.bottleneck import DELAYS
from experiments.schema.peak_roles import RATE
from experiments.schema.rates import REFERENCE_SHARE_MAX
from experiments.suite.run_config import WINDOWS, RunConfig

CURVE_SHARES = (0.6, 0.8, 0.9)
"""The further rates of a whole curve, as shares of a peak."""

MERGE_FACTOR = 1.05
"""Rates that differ by less than this factor are merged."""

_STEPS_PER_PEAK_MIN = 20
"""A rate on a curve is a multiple of a power of ten that fits this often into the peak."""

_NOT_INHERITED = (*WINDOWS, *DELAYS)
"""The settings of a peak that suit only its long queues."""


def curve_rates_rps(peaks_rps: Sequence[float]) -> list[list[float]]:
    """Return the rates for each peak: the `CURVE_SHARES` of the lowest peak, and of its own."""
    known: list[float] = []
    own_rates = {}
    for peak_rps in sorted(peaks_rps):
        own_rates[peak_rps] = [_merged(rate, known) for rate in _shares_of(peak_rps)]
        known += own_rates[peak_rps]
    shared = own_rates[min(peaks_rps)]
    return [sorted({*shared, *own_rates[peak_rps]}) for peak_rps in peaks_rps]


def _shares_of(peak_rps: float) -> list[float]:
    digits = -math.floor(math.log10(peak_rps / _STEPS_PER_PEAK_MIN))
    return [round(share * peak_rps, digits) for share in CURVE_SHARES]


def is_near(rate_rps: float, other_rps: float) -> bool:
    """Return whether two request rates are too close to measure both."""
    return 1 / MERGE_FACTOR < other_rps / rate_rps < MERGE_FACTOR


def _merged(rate_rps: float, known: Iterable[float]) -> float:
    return next((each for each in known if is_near(rate_rps, each)), rate_rps)


def at_rate(
    peak: RunConfig,
    peak_rps: float,
    rate_rps: float,
    tail_requests: float = DEFAULT_METHOD.tail_requests,
) -> RunConfig:
    """Return the settings of an open loop with the design of a peak.

    It keeps the peak's protocol variant and batch sizes. It also keeps the buffers and timeouts, so
    that it recovers from a stall in which all its clients queue. Pilots choose its windows.
    It measures at least `tail_requests`.
    """
    sizing, defaults = Sizing(peak, peak.tuned.split()), RunConfig()
    windows = " ".join(key for key in WINDOWS if key in sizing.free)
    config = replace(peak, arrival_rate_rps=rate_rps, peak_role=RATE, planned=windows)
    config = sizing.change(config, {key: getattr(defaults, key) for key in _NOT_INHERITED})
    unloaded_s = sizing.unloaded_latency_s(config, peak_rps)
    # The peak's clients saturate the hosts, so a request that finds none free would queue anyway.
    in_flight_max = margins.SPARE_CLIENTS_LATENCIES * min(rate_rps, peak_rps) * unloaded_s
    pool: dict[str, float] = {"clients": max(peak.clients, round_up(in_flight_max))}
    config = sizing.change(config, pool | _times_s(config, peak_rps, unloaded_s, tail_requests))
    return (
        config if sizing.has_real_event_loops else sizing.change(config, _batch_delays_ms(config))
    )


def _batch_delays_ms(config: RunConfig) -> dict[str, float]:
    """Return the batch delays that are too short to notice, if they would batch any requests.

    Across regions, hundreds of requests arrive in one latency. A message for each of them would
    only make the simulation slow.
    """
    delay_s = margins.HIDDEN_DELAY_SHARE * typical_latency_s(config)
    if delay_s * config.arrival_rate_rps < 2 * batch_settings(config).hosts:
        return {}
    keys = {batch_settings(config).delay, "batch_delay_ms"}
    return dict.fromkeys(keys, round_significant(1e3 * delay_s, 1))


def on_real_hosts(
    config: RunConfig, peak: RunConfig, peak_rps: float, *, is_reference: bool = False
) -> RunConfig:
    """Adapt an open loop of `at_rate` to hosts whose links and speed the planner does not know.

    Pilots know neither, and their windows can overload such hosts at 60% of the peak. So above the
    reference rates, it gets the peak's windows, which are known to sustain its rate. Pilots do not
    know a soft quota either, which only the light reference rate stays within.
    """
    duration_s = max(config.duration_s, margins.REAL_POINT_DURATION_S)
    config = Sizing(peak, peak.tuned.split()).change(config, {"duration_s": duration_s})
    is_low = config.arrival_rate_rps <= REFERENCE_SHARE_MAX * peak_rps
    if is_low and (is_reference or not config.soft_quota_cores):
        return config
    return replace(config, planned="", **{key: getattr(peak, key) for key in WINDOWS})


def _times_s(
    config: RunConfig, peak_rps: float, unloaded_s: float, tail_requests: float
) -> dict[str, float]:
    """Return a warm-up and a duration that are enough for the median and the tail."""
    rate_rps = min(config.arrival_rate_rps, peak_rps)
    utilization = min(rate_rps / peak_rps, margins.QUEUE_UTILIZATION_MAX)
    requests = max(tail_requests, margins.QUEUE_REQUESTS / (1 - utilization))
    latency_s = _longest_latency_s(config, unloaded_s, utilization)
    duration_s = max(requests / rate_rps, margins.MEASURED_LATENCIES * latency_s)
    relaxation_s = 1 / (1 - utilization) ** 2 / rate_rps  # The time until a queue is steady.
    warmup_s = margins.WARMUP_LATENCIES * max(latency_s, relaxation_s)
    if config.backend != "simulation":
        warmup_s = max(warmup_s, margins.REAL_WARMUP_S_MIN)
        duration_s = max(duration_s, 2 * margins.REAL_WARMUP_S_MIN)
    warmup_s += requests_before_steady(config) / rate_rps
    return {"warmup_s": end_of_bin_s(warmup_s), "duration_s": end_of_bin_s(duration_s)}


def _longest_latency_s(config: RunConfig, unloaded_s: float, utilization: float) -> float:
    """Return an upper estimate of the farthest client's latency, queues included.

    Only the hosts' work queues. The time on the network is the same at any load, and of its round
    trips, only the client's own may span the longest distance. The others go to the nearest quorum.
    """
    path, longest_s = request_path(config), longest_round_trip_s(config)
    work_s = unloaded_s - path.total.round_trips * longest_s
    _, to_quorum_s = leader_round_trips_s(config)
    travel_s = longest_s + path.in_hosts.round_trips * to_quorum_s
    queueing = max(margins.OPEN_LOOP_LATENCY_FACTOR, 1 / (1 - utilization))
    return min(travel_s + queueing * work_s, margins.OPEN_LOOP_LATENCY_FACTOR * unloaded_s)


def requests_before_steady(config: RunConfig) -> float:
    """Return how many requests it takes to load or to fill a key-value store."""
    return margins.OPEN_LOOP_ARRIVALS_FACTOR * preloaded_keys(config) + filling_requests(config)
