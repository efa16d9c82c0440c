"""Guesses the settings with which a protocol reaches its peak, for the first trial of a search.

The guess comes from the computed capacity and from Little's law: enough requests must be in flight
to keep the busiest resource busy for a round trip. It chooses the protocol's options first, then
the size of batches, then the window, and last the number of clients.
"""

import math

from actors.host_limits.actor_limits import CLIENT_CPU_REQUESTS
from actors.simulation.host_simulator import DISK_SYNC_MAX_S
from actors.systems.registry import is_system
from experiments.results.capacity import (
    LARGE_BATCH_BYTES,
    capacity,
    request_bytes_in_batch,
    usage_per_host,
)
from experiments.results.limit_detection import BATCH_LOSS_SHARE_MAX
from experiments.results.limits import Cause
from experiments.runner.peak_sizing import (
    GAIN,
    Sizing,
    is_affordable,
    round_trip_s,
    round_up,
    with_ordered_reads,
)
from experiments.suite.run_config import RunConfig, conflicts

_SYSTEM_CLIENTS = 32
"""The clients of the first trial of a real system."""

_SYSTEM_RPS = 1000.0
"""The throughput that is assumed for a real system."""

_UNKNOWN_RPS = 100_000.0
"""The throughput that is assumed for a protocol whose capacity cannot be computed."""

_BATCH_S = 0.02
"""A batch should keep the busiest resource busy for about so long at most."""

_WINDOW_ENOUGH = 64
"""Batches are enlarged until a window of this size covers a round trip."""

_DEFAULT_BATCH_BYTES = RunConfig().batch_bytes_max

_BATCH_SIZES: tuple[int, ...] = (
    *(2**exponent for exponent in range(10, 16)),
    _DEFAULT_BATCH_BYTES,
    *(2**exponent for exponent in range(17, 21)),
)
"""The sizes to choose from: powers of two from 1 KiB to 1 MiB, with the default for 64 KiB."""


def first_guess(sizing: Sizing, point: RunConfig) -> RunConfig:
    """Return the settings of the first trial of a point."""
    if is_system(point.protocol):
        return sizing.fit_to_load(sizing.change(point, {"clients": _SYSTEM_CLIENTS}), _SYSTEM_RPS)
    config = _choose_options(sizing, point)
    if sizing.capacity_rps(config) == math.inf:
        return sizing.fit_to_load(sizing.change(config, {sizing.names.window: 4}), _UNKNOWN_RPS)
    config = _choose_batch_size(sizing, config)
    config = _choose_window(sizing, config)
    config = _choose_clients(sizing, config)
    return point if any(conflicts(config)) else config


def _choose_options(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Choose the `protocol_options` and the `accept_to` with the highest capacity."""
    config = next(sizing.best_options(config), config)
    votes_to_leader = sizing.change(config, {"accept_to": "leader"})
    if sizing.capacity_rps(votes_to_leader) > GAIN * sizing.capacity_rps(config):
        return votes_to_leader
    return config


def _choose_batch_size(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Keep the default size of batches, unless the hosts are too slow or too fast for it."""
    if not sizing.has_batches:
        return config
    rate_per_host_rps = sizing.capacity_rps(config, LARGE_BATCH_BYTES) / sizing.names.hosts
    bytes_per_s = rate_per_host_rps * request_bytes_in_batch(config)
    preferred_bytes = min(_DEFAULT_BATCH_BYTES, bytes_per_s * _BATCH_S)
    least_bytes = max(preferred_bytes, bytes_per_s * _batch_open_s(config) / _WINDOW_ENOUGH)
    size = next((size for size in _BATCH_SIZES if size >= least_bytes), LARGE_BATCH_BYTES)
    size = max(size, _efficient_batch_bytes(sizing, config))
    return sizing.change(config, {sizing.names.size: size})


def _choose_window(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Open the batches that cover a round trip, and two for each host that works on them."""
    rate_rps = sizing.capacity_rps(config)
    batches = 1.2 * rate_rps * _batch_open_s(config) / sizing.requests_per_batch(config)
    batches += 2 * _busy_hosts(config, rate_rps)
    window = math.ceil(batches / sizing.names.hosts) + 1
    return sizing.change(config, {sizing.names.window: window})


def _choose_clients(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Choose enough clients for the peak, and halve them while their simulation takes too long."""
    rate_rps, clients = _expected_rate_and_clients(sizing, config)
    while True:
        loaded = sizing.change(config, {"clients": round_up(clients)})
        loaded = sizing.fit_to_load(loaded, rate_rps)
        if _needs_batch_delay(sizing, loaded):
            loaded = next(sizing.longer_delay(loaded), loaded)
        if is_affordable(loaded) or clients < 2 * config.client_actors:
            return loaded
        clients /= 2


def _expected_rate_and_clients(sizing: Sizing, config: RunConfig) -> tuple[float, float]:
    """Return the expected peak in requests per second, and how many clients it needs.

    Each client has one request in flight, which is in a batch or on the network.
    """
    names = sizing.names
    trip_s = round_trip_s(config)
    full_batch = sizing.requests_per_batch(config)
    efficient_batch = min(
        full_batch, _efficient_batch_bytes(sizing, config) / request_bytes_in_batch(config)
    )
    in_batches: float = full_batch * names.hosts * (getattr(config, names.window) + 2)
    window_rps = in_batches / trip_s if trip_s else math.inf
    rate_rps = min(sizing.capacity_rps(config), window_rps)

    if capacity(with_ordered_reads(config)).limit.cause is Cause.CPU:
        # No request waits for a full batch.
        in_open_batches = rate_rps * _batch_open_s(config)
        in_batches = min(in_batches, in_open_batches + 8 * names.hosts * efficient_batch)
    elif names.disseminates:  # Batches that have left the window are still to be ordered.
        in_batches *= 2.5
    round_trips = 4 if names.disseminates else 1.5
    clients = in_batches + rate_rps * trip_s * round_trips

    if config.models_cpu and efficient_batch >= 2:
        # Requests queue before the CPU, so what each group of clients sends becomes one batch.
        clients = max(clients, config.client_groups * efficient_batch)
    return rate_rps, clients


def _needs_batch_delay(sizing: Sizing, config: RunConfig) -> bool:
    """Return whether several consensus groups would waste a CPU on batches that are too small.

    A CPU reads only a few requests at once. Each group proposes those right away, whereas the
    window of a single leader holds them back.
    """
    if config.group_count == 1 or not config.models_cpu:
        return False
    small_batch_bytes = CLIENT_CPU_REQUESTS * request_bytes_in_batch(config)
    acceptable_rps = (1 - BATCH_LOSS_SHARE_MAX) * sizing.capacity_rps(config)
    return sizing.capacity_rps(config, small_batch_bytes) < acceptable_rps


def _efficient_batch_bytes(sizing: Sizing, config: RunConfig) -> int:
    """Return the smallest size of batches that wastes hardly any capacity."""
    best_rps = sizing.capacity_rps(config, LARGE_BATCH_BYTES)
    for size in _BATCH_SIZES:
        # With one open batch, no acknowledgement covers several.
        if GAIN * sizing.capacity_rps(config, size, open_batches=1) >= best_rps:
            return size
    return LARGE_BATCH_BYTES


def _busy_hosts(config: RunConfig, rate_rps: float) -> float:
    """Return how many uplinks or CPUs are busy at a throughput. Relays keep more of them busy."""
    leader, *follower = usage_per_host(with_ordered_reads(config)).values()  # None or one follower.
    hosts = [leader] + follower * (config.replicas - 1)
    mbit_per_request = sum(host.bytes_out for host in hosts) * 8e-6
    uplink_s_per_request = mbit_per_request / (config.egress_mbit_s or math.inf)
    busy_uplinks = rate_rps * uplink_s_per_request
    busy_cpus = rate_rps * sum(host.cpu_s for host in hosts) / config.modelled_cores
    return max(1.0, busy_uplinks, busy_cpus)


def _batch_open_s(config: RunConfig) -> float:
    """Return for how long a batch may stay in the window: two round trips, and three syncs."""
    if config.crash_model != "full":
        sync_s = 0.0
    elif config.models_disk:
        sync_s = config.disk_sync_ms / 1e3 + config.write_s(config.sync_bytes_max)
    else:
        sync_s = DISK_SYNC_MAX_S
    return 2 * round_trip_s(config) + 3 * sync_s
