"""Guesses the windows that the user has not set, from the bandwidth-delay product.

The guess is instant, so dry runs and time estimates use it. Before a run starts, pilots improve it
(`experiments.runner.simulated.window_pilots`).
"""

import math

from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.protocols.config import CLIENTS_MAX, WINDOW_MAX
from actors.systems.registry import find_protocol
from experiments.model.capacity import batch_settings, open_batches
from experiments.runner.planning import margins
from experiments.runner.planning.load import capacity_of, expected_load, spare_clients
from experiments.runner.planning.path import (
    leader_round_trips_s,
    longest_round_trip_s,
    request_path,
    sync_s,
)
from experiments.suite.run_config import RunConfig, in_range, window_max


def with_planned_windows(config: RunConfig, round_trip_s: float = 0.0) -> RunConfig:
    """Return `config` with a guess for each of its `free_windows`, and its planned client pool.

    `round_trip_s` is the measured round trip between the real hosts of a run on Ray.
    """
    if "clients" in config.planned.split():
        config = replace(config, clients=_pool_size(config))
    if not (keys := free_windows(config)):
        return config
    model = modelled(config, round_trip_s)
    path, batching = request_path(model), batch_settings(model)
    _, to_quorum_s = leader_round_trips_s(model)
    batches_per_s = _batches_per_s(model)
    windows = {}
    for key in keys:
        # With dissemination, `window` belongs to the leader, which orders the ids of all hosts.
        is_for_ids = key != batching.window
        waits, hosts = (path.in_log, 1) if is_for_ids else (path.in_window, batching.hosts)
        open_s = waits.plus(margins.AT_PEAK).seconds(to_quorum_s, sync_s(model))
        batches = max(batches_per_s / hosts * open_s, margins.BATCHES_PER_BUSY_HOST)
        windows[key] = min(2 ** math.ceil(math.log2(batches)), widest(config, key))
    return replace(config, **windows)


def free_windows(config: RunConfig) -> list[str]:
    """Return the windows that the protocol uses and the user has not set, in request order."""
    if not config.planned or not find_protocol(config.protocol).is_replicated:
        return []
    used = dict.fromkeys([batch_settings(config).window, "window"])
    return [key for key in used if key in config.planned.split()]


def narrowest(config: RunConfig) -> int:
    """Return the smallest window that pilots may choose."""
    is_real = config.backend != "simulation" and not config.has_costs
    return margins.REAL_WINDOW_MIN if is_real else 1


def widest(config: RunConfig, key: str) -> int:
    """Return the largest useful value of a window: one batch per client, if that is allowed."""
    allowed = window_max(config) if key == "window" else int(in_range(key, WINDOW_MAX))
    return max(1, min(max(config.clients, margins.BATCHES_PER_BUSY_HOST), allowed))


def modelled(config: RunConfig, round_trip_s: float = 0.0) -> RunConfig:
    """Return the simulation of a run. On Ray, it assumes the costs that are not modelled."""
    if config.backend == "simulation" and config.network_delay_ms:
        return config
    delay_ms = 1e3 * max(round_trip_s, margins.REAL_ROUND_TRIP_S) / 2
    model = replace(config, backend="simulation", transport=RunConfig().transport)
    if config.has_costs:
        return replace(model, network_delay_ms=config.network_delay_ms or delay_ms)
    delay_ms += config.network_delay_ms
    return replace(model, network_delay_ms=delay_ms, **margins.REAL_CPU_COSTS)


def _pool_size(config: RunConfig) -> int:
    """Return enough open-loop clients for the rate that the hosts can serve."""
    model = modelled(config)
    rate_rps = min(config.arrival_rate_rps, capacity_of(model).throughput_rps)
    waits = request_path(model).total.plus(margins.UNDER_LOAD)
    latency_s = waits.seconds(longest_round_trip_s(model), sync_s(model))
    needed = round(round_significant(spare_clients(rate_rps, latency_s), 2))
    return min(max(needed, RunConfig().clients), CLIENTS_MAX // config.group_count)


def unbatched_capacity_rps(config: RunConfig) -> float:
    """Return the capacity if no two requests share a batch, an instance, an ack or a sync.

    That is how requests travel at light load. With dissemination, the cost model lets n hosts with
    a window of w share their acks, so a request costs `own + acks / (n * w)`. Two windows give
    both terms, and an unbatched request costs `own + acks`. For a protocol that sends its acks only
    to a batch's origin, the result is too low, which is the safe side.
    """
    single = {"batch_bytes_max": 1, "dissemination_batch_bytes_max": 1, "window": WINDOW_MAX}
    request_s, with_half_acks_s = (
        1 / capacity_of(config, dissemination_window=window, **single).throughput_rps
        for window in (1, 2)
    )
    if batch_settings(config).disseminates:
        request_s += (config.replicas - 1) * 2 * (request_s - with_half_acks_s)
    syncs_s = sync_s(config) * find_protocol(config.protocol).syncs_of_a_request
    return 1 / busiest_s if (busiest_s := max(request_s, syncs_s)) else math.inf


def _batches_per_s(config: RunConfig) -> float:
    """Return the batch rate: one batch per arrival, as far as the spare capacity pays for it."""
    wide = replace(config, window=WINDOW_MAX, dissemination_window=margins.OPEN_BATCHES_MAX)
    load = expected_load(wide)
    arriving_together = 1 if config.arrival_rate_rps else config.requests_per_piece
    one_request = {batch_settings(config).size: 1}
    smallest = capacity_of(config, window=WINDOW_MAX, dissemination_window=1, **one_request)
    affordable_per_s = (1 - load.utilization) * smallest.throughput_rps
    full_per_s = load.rate_rps / max(1, open_batches(config)[0])
    return max(full_per_s, min(load.rate_rps / arriving_together, affordable_per_s))
