"""Plans runs whose requests arrive at a given rate, below the peak.

These runs keep the windows and batch sizes planned for the peak. But under a lower load, every few
requests would leave as a batch of their own. These batches use up the window early in each round
trip, and the next requests wait for the rest of it. And if every host makes batches, their messages
saturate the CPUs. A short delay prevents both.
"""

import math

from msgspec.structs import replace

from actors.protocols.config import CLIENTS_MAX
from experiments.model.capacity import batch_settings, busiest_cpu_s, capacity
from experiments.runner.planning import margins
from experiments.runner.planning.path import (
    local_round_trip_s,
    longest_round_trip_s,
    request_path,
    sync_s,
)
from experiments.runner.planning.sizing import round_up
from experiments.suite.run_config import RunConfig, Value

# --- Batches and windows ---


def pipelining(config: RunConfig, at_peak: RunConfig, rate_rps: float) -> dict[str, Value]:
    """Return the batch delay and the window for ids at a rate.

    `at_peak` is `config` with the window that is planned for its peak. If `rate_rps` is 0, only the
    round trips and the syncs count.
    """
    batching = batch_settings(config)
    round_trip_s = longest_round_trip_s(config)
    settings: dict[str, Value] = {}
    delays_s = [round_trip_s / margins.OPEN_BATCHES_MAX, _delay_for_window_s(at_peak, rate_rps)]
    if rate_rps and batching.hosts > 1:
        delays_s.append(_delay_for_cpu_s(config, rate_rps))
    delay_ms = 1e3 * max(delays_s)
    if delay_ms >= margins.DELAY_MS_MIN:
        settings[batching.delay] = float(f"{delay_ms:.1g}")
    if batching.disseminates:
        in_log = request_path(config).in_log.plus(margins.UNDER_LOAD)
        open_ms = 1e3 * in_log.seconds(round_trip_s, sync_s(config))
        # The leader may order ids once per millisecond. More often would waste its CPU.
        settings["window"] = min(margins.OPEN_BATCHES_MAX, config.window + int(open_ms))
    return settings


def _delay_for_window_s(config: RunConfig, rate_rps: float) -> float:
    """Return the batch delay that keeps the window from filling up; 0 if none is needed.

    The distance between regions is left out. It makes the window for the peak large.
    """
    batching = batch_settings(config)
    window: int = getattr(config, batching.window)
    path = request_path(config)
    in_window = path.in_window.plus(margins.UNDER_LOAD)
    if path.relaying.round_trips:
        in_window = in_window.plus(margins.RELAY_COPIES)
    open_s = in_window.seconds(local_round_trip_s(config), sync_s(config))
    arriving_requests = rate_rps / batching.hosts * open_s
    return open_s / window if arriving_requests > window else 0.0


def _delay_for_cpu_s(config: RunConfig, rate_rps: float) -> float:
    """Return the delay with which the messages of all batches fit into the spare CPU time."""
    request_s = busiest_cpu_s(config)
    unbatched = replace(
        config, batch_bytes_max=1, dissemination_batch_bytes_max=1, dissemination_window=1
    )
    batch_s = busiest_cpu_s(unbatched) - request_s
    spare_share = _spare_share(rate_rps * request_s / config.modelled_cores)
    cores_for_messages = margins.MESSAGES_SHARE * spare_share * config.modelled_cores
    if rate_rps * batch_s <= cores_for_messages:  # Even single requests are affordable.
        return 0.0
    # Each host sends one batch per delay.
    return batch_settings(config).hosts * batch_s / cores_for_messages


def _spare_share(utilization: float) -> float:
    return max(margins.SPARE_SHARE_MIN, 1 - utilization)


# --- Clients and timeouts ---


def arrivals(config: RunConfig, rate_rps: float, clients: float) -> dict[str, Value]:
    """Return the settings with which about `clients` open-loop clients offer a rate."""
    clients = max(round_up(clients), margins.CLIENTS_PER_ACTOR_MIN * config.client_actors)
    settings: dict[str, Value] = {
        "clients": min(clients, CLIENTS_MAX // config.group_count),
        "arrival_rate_rps": rate_rps,
        "cooldown_s": 0.0,
        "run_length": "fixed",
    }
    if config.service == "kv":
        quickly_loaded_keys = math.ceil(rate_rps * margins.OPEN_LOOP_LOADING_S)
        settings["kv_keys"] = min(config.kv_keys, margins.OPEN_LOOP_KEYS_MAX, quickly_loaded_keys)
    return settings


def timers(least_latency_ms: float) -> dict[str, Value]:
    """Return the client tick and the retransmission timeout for a latency."""
    defaults = RunConfig()
    tick_ms = float(f"{least_latency_ms / margins.TICKS_PER_LATENCY:.1g}")
    # Between regions, an early timeout would make a leader abandon its relays.
    timeout_ms = round_up(margins.TIMEOUT_LATENCIES["retransmit_timeout_ms"] * least_latency_ms)
    return {
        "arrival_tick_ms": max(tick_ms, defaults.arrival_tick_ms),
        "retransmit_timeout_ms": max(timeout_ms, defaults.retransmit_timeout_ms),
    }


# --- The length of a run ---


def settling_s(config: RunConfig) -> float:
    """Return a time in which a request is answered, at a low load."""
    total = request_path(config).total
    padded = total._replace(round_trips=max(total.round_trips, margins.SETTLING_ROUND_TRIPS_MIN))
    return padded.seconds(longest_round_trip_s(config), sync_s(config))


def times_under_load_s(config: RunConfig, latency_s: float) -> tuple[float, float]:
    """Return the warm-up and the duration with which a run measures its 99th percentile."""
    rate_rps = config.arrival_rate_rps
    preferred_s = min(margins.OPEN_LOOP_REQUESTS / rate_rps, margins.OPEN_LOOP_DURATION_S)
    latencies_s = margins.OPEN_LOOP_LATENCIES * latency_s
    duration_s = max(preferred_s, margins.OPEN_LOOP_REQUESTS_MIN / rate_rps, latencies_s)
    warmup_s = latencies_s
    if config.hosts_down:
        warmup_s *= margins.HOSTS_DOWN_WARMUP_FACTOR
    warmup_s = max(warmup_s, margins.OPEN_LOOP_WARMUP_SHARE * duration_s)
    return warmup_s + loading_s(config), duration_s


def loading_s(config: RunConfig) -> float:
    """Return a time in which the clients load their store, and the queues then settle.

    Loading writes whole records through the log, which may cost far more than the later requests.
    Queues settle the more slowly, the less capacity is spare.
    """
    if config.service != "kv":
        return 0.0
    whole_records = replace(config, service="null", reads_from="log")
    writing_s = config.kv_keys / capacity(whole_records).throughput_rps
    return writing_s / _spare_share(config.arrival_rate_rps / capacity(config).throughput_rps)
