"""Plans a run at the peak throughput of a protocol.

This plan is the first trial of a search. It rests on the capacity of the hosts, and on Little's
law: the number of requests in flight is the throughput times their latency. The window must hold
these requests.

`first_guess` chooses the protocol's options first, then the batch size, then the window, and
last the client count. All changes go through `Sizing.change`, which leaves alone the settings
that the user has fixed.

In most protocols, only the leader makes batches. In some, several hosts do, as with dissemination.
"""

import math
from collections.abc import Sequence

from actors.host_limits.actor_limits import CLIENT_CPU_REQUESTS
from actors.systems.registry import is_system
from experiments.metrics.bottlenecks.detection import BATCH_LOSS_SHARE_MAX
from experiments.model.capacity import (
    LARGE_BATCH_BYTES,
    capacity,
    request_bytes_in_batch,
    usage_per_host,
)
from experiments.model.link_capacity import link_capacity_rps
from experiments.runner.planning import margins
from experiments.runner.planning.load import capacity_of, expected_load
from experiments.runner.planning.path import longest_round_trip_s, request_path, saturated_sync_s
from experiments.runner.planning.sizing import Sizing, is_affordable, round_up
from experiments.runner.planning.windows import modelled
from experiments.schema.bottleneck import OF_CPU
from experiments.suite.run_config import RunConfig, conflicts

_MBIT_PER_BYTE = 8e-6

_DEFAULT_BATCH_BYTES = RunConfig().batch_bytes_max

_BATCH_SIZES: tuple[int, ...] = (
    *(2**exponent for exponent in range(10, 16)),
    _DEFAULT_BATCH_BYTES,
    *(2**exponent for exponent in range(17, 21)),
)
"""The sizes to choose from: powers of two from 1 KiB to 1 MiB, with the default for 64 KiB."""


def first_guess(sizing: Sizing, point: RunConfig) -> RunConfig:
    """Return the settings of the first trial. `point` has the settings that the suite gives."""
    if is_system(point.protocol):
        config = sizing.change(point, {"clients": margins.SYSTEM_CLIENTS})
        return sizing.fit_to_load(config, margins.SYSTEM_RPS)
    config = _choose_options(sizing, point)
    if not sizing.has_peak:
        return _guess_without_limits(sizing, config)
    if sizing.has_real_event_loops:
        return _guess_for_real_hosts(sizing, config)
    if sizing.capacity_rps(config) == math.inf:
        config = sizing.change(config, {sizing.batch_settings.window: margins.OPEN_BATCHES_ASSUMED})
        return sizing.fit_to_load(config, margins.UNKNOWN_RPS)
    config = _choose_batch_size(sizing, config)
    config = _choose_window(sizing, config)
    config = _choose_clients(sizing, config)
    return point if any(conflicts(config)) else config


def guessed_rps(sizing: Sizing, trial: RunConfig) -> float:
    """Return about what a first trial reaches. For real CPUs, that is only the right magnitude."""
    if trial.is_modelled:
        return expected_load(trial).rate_rps
    if not sizing.has_real_event_loops:
        return margins.SYSTEM_RPS
    cpu_rps = (trial.soft_quota_cores or 1) * capacity_of(modelled(trial)).throughput_rps
    links = sizing.survey.links if sizing.survey else ()
    rate_rps = min(cpu_rps, link_capacity_rps(trial.workload_config(), links))
    return rate_rps if rate_rps < math.inf else margins.UNKNOWN_RPS


def _guess_without_limits(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Choose wide windows. They cost nothing on hosts without limits, which have no peak."""
    windows = ("window", sizing.batch_settings.window)
    config = sizing.change(config, dict.fromkeys(windows, margins.OPEN_BATCHES_MAX))
    return sizing.fit_to_load(config, config.clients / sizing.unloaded_latency_s(config, math.inf))


def _guess_for_real_hosts(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Choose a load that saturates small hosts, and that even a slow link carries in a second."""
    clients = margins.REAL_IN_FLIGHT_BYTES / request_bytes_in_batch(config)
    window = margins.OPEN_BATCHES_ASSUMED
    clients = min(max(clients, window * config.replicas), margins.REAL_CLIENTS_MAX)
    changes = {"clients": round_up(clients), sizing.batch_settings.window: window}
    config = _fit_batches_to_link(sizing, sizing.change(config, changes))
    config = sizing.fit_to_load(config, config.clients / margins.REAL_LATENCY_S)
    return sizing.change(config, {"duration_s": margins.REAL_DURATION_S})


def _fit_batches_to_link(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Keep batches short on a slow real link, and more of them ready than the window holds.

    A follower may lag by a number of batches. With long ones, a leader would start to wait for it
    only after the run. Clients that just fill a leader's window move in lockstep, and can leave a
    fifth of its link unused.
    """
    if not (sizing.has_batches and sizing.survey and sizing.survey.link_mbit_s):
        return config
    if config.soft_quota_cores and sizing.survey.quota_rule == "fill":  # No link fills under it.
        return config
    link_bytes_per_s = sizing.survey.link_mbit_s / _MBIT_PER_BYTE
    fitting_bytes = link_bytes_per_s * margins.BATCH_INTERVAL_S / max(1, config.replicas - 1)
    sizes = [size for size in _BATCH_SIZES if size <= min(fitting_bytes, _DEFAULT_BATCH_BYTES)]
    size_bytes = max(sizes, default=_BATCH_SIZES[0])
    config = sizing.change(config, {sizing.batch_settings.size: size_bytes})
    if sizing.batch_settings.hosts > 1:  # Several senders fill each other's gaps.
        return config
    in_window = getattr(config, sizing.batch_settings.window) * sizing.requests_per_batch(config)
    clients = min(margins.BUFFER_FACTOR * in_window, margins.REAL_CLIENTS_MAX)
    return sizing.change(config, {"clients": max(config.clients, round_up(clients))})


def _choose_options(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Choose the protocol's options, and the receivers of votes, for the highest capacity."""
    config = next(sizing.best_options(config), config)
    with_votes_to_leader = sizing.change(config, {"accept_to": "leader"})
    if sizing.capacity_rps(with_votes_to_leader) > margins.SPEEDUP_MIN * sizing.capacity_rps(
        config
    ):
        return with_votes_to_leader
    return config


def _choose_batch_size(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Keep the default batch size, unless the hosts are too slow or too fast for it."""
    if not sizing.has_batches:
        return config
    batching_hosts = sizing.batch_settings.hosts
    rate_per_host_rps = sizing.capacity_rps(config, LARGE_BATCH_BYTES) / batching_hosts
    bytes_per_s = rate_per_host_rps * request_bytes_in_batch(config)
    in_flight_bytes = bytes_per_s * _batch_open_s(config)
    needed_bytes = in_flight_bytes / margins.OPEN_BATCHES_MAX
    if not _is_bound_by_execution(sizing, config):
        preferred_bytes = min(_DEFAULT_BATCH_BYTES, bytes_per_s * margins.BATCH_INTERVAL_S)
        needed_bytes = max(needed_bytes, preferred_bytes)
    batch_bytes = next((size for size in _BATCH_SIZES if size >= needed_bytes), LARGE_BATCH_BYTES)
    batch_bytes = max(batch_bytes, _efficient_batch_bytes(sizing, config, _BATCH_SIZES))
    return sizing.change(config, {sizing.batch_settings.size: batch_bytes})


def _choose_window(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Choose a window that holds the requests in flight at the capacity."""
    rate_rps = sizing.capacity_rps(config)
    in_flight_requests = margins.WINDOW_FACTOR * rate_rps * _batch_open_s(config)
    open_batches = in_flight_requests / sizing.requests_per_batch(config)
    busy_hosts = (
        1 if _is_bound_by_execution(sizing, config) else _count_busy_hosts(config, rate_rps)
    )
    open_batches += margins.BATCHES_PER_BUSY_HOST * busy_hosts
    # Each host that makes batches has a window of its own.
    window = math.ceil(open_batches / sizing.batch_settings.hosts) + 1
    return sizing.change(config, {sizing.batch_settings.window: window})


def _choose_clients(sizing: Sizing, config: RunConfig) -> RunConfig:
    """Choose enough clients for the peak, and halve them while their simulation takes too long."""
    rate_rps, clients = _expected_rate_and_clients(sizing, config)
    while True:
        candidate = sizing.change(config, {"clients": round_up(clients)})
        candidate = sizing.fit_to_load(candidate, rate_rps)
        if _needs_batch_delay(sizing, candidate):
            candidate = next(sizing.longer_delay(candidate), candidate)
        if is_affordable(candidate) or clients < 2 * config.client_actors:
            return candidate
        clients /= 2


def _expected_rate_and_clients(sizing: Sizing, config: RunConfig) -> tuple[float, float]:
    """Return the expected peak in requests per second, and how many clients it needs.

    Each client has one request in flight, which is in a window or travels outside of one. So the
    number of clients is the sum of the requests in both places.
    """
    batching_hosts = sizing.batch_settings.hosts
    path = request_path(config)
    trip_s = longest_round_trip_s(config)
    requests_per_full_batch = sizing.requests_per_batch(config)
    request_bytes = request_bytes_in_batch(config)
    # If a request takes far longer than a message, even a few of them make an efficient batch.
    tiny_sizes = [math.ceil(count * request_bytes) for count in (1, 2, 4, 8, 16)]
    sizes = [*(size for size in tiny_sizes if size < _BATCH_SIZES[0]), *_BATCH_SIZES]
    efficient_bytes = _efficient_batch_bytes(sizing, config, sizes)
    requests_per_efficient_batch = min(requests_per_full_batch, efficient_bytes / request_bytes)

    batches_per_host = (
        getattr(config, sizing.batch_settings.window) + margins.WAITING_BATCHES_PER_HOST
    )
    batched_requests: float = requests_per_full_batch * batching_hosts * batches_per_host
    least_open_s = path.in_window.round_trips * trip_s
    window_limit_rps = batched_requests / least_open_s if least_open_s else math.inf
    rate_rps = min(sizing.capacity_rps(config), window_limit_rps)

    is_cpu_bound = capacity(config).bottleneck.cause in OF_CPU
    if is_cpu_bound:  # No request waits for a full batch, so fewer requests may be enough.
        open_requests = rate_rps * _batch_open_s(config)
        queued_batches = margins.QUEUED_BATCHES_PER_CPU * batching_hosts
        queued_requests = queued_batches * requests_per_efficient_batch
        batched_requests = min(batched_requests, open_requests + queued_requests)
    elif sizing.batch_settings.disseminates:
        batched_requests *= margins.UNORDERED_BATCHES_FACTOR
    round_trips_outside = path.total.round_trips - path.in_window.round_trips
    travelling_requests = rate_rps * trip_s * (margins.TRAVELLING_FACTOR * round_trips_outside)
    clients = batched_requests + travelling_requests

    if config.models_cpu and requests_per_efficient_batch >= 2:
        # The simulator moves the requests of each of the `client_groups` through the CPU's queue
        # together, so they become one batch. Each pool needs enough clients for an efficient batch.
        clients = max(clients, config.client_groups * requests_per_efficient_batch)
    return rate_rps, clients


def _needs_batch_delay(sizing: Sizing, config: RunConfig) -> bool:
    """Return whether several consensus groups (shards) need a delay to fill their batches.

    A CPU reads only a few requests at once. The window of a single leader holds them back until a
    batch is large. Several groups propose them right away, and waste the CPU on small batches.
    """
    if config.group_count == 1 or not config.models_cpu:
        return False
    small_batch_bytes = CLIENT_CPU_REQUESTS * request_bytes_in_batch(config)
    acceptable_rps = (1 - BATCH_LOSS_SHARE_MAX) * sizing.capacity_rps(config)
    return sizing.capacity_rps(config, small_batch_bytes) < acceptable_rps


def _efficient_batch_bytes(sizing: Sizing, config: RunConfig, sizes: Sequence[int]) -> int:
    """Return the first of the batch sizes that wastes hardly any capacity."""
    best_rps = sizing.capacity_rps(config, LARGE_BATCH_BYTES)
    for size in sizes:
        # Assume one open batch, so that each batch bears the cost of its own acknowledgements.
        if margins.SPEEDUP_MIN * sizing.capacity_rps(config, size, open_batches=1) >= best_rps:
            return size
    return LARGE_BATCH_BYTES


def _is_bound_by_execution(sizing: Sizing, config: RunConfig) -> bool:
    """Return whether a single leader and its followers spend most of their CPU time on execution.

    A follower then votes only after it has executed the last commits, while the leader waits, and
    the other way round. Few and small batches in flight keep these waits short. That does not work
    if replicas sync their log, because syncs need many requests in flight.
    """
    if sizing.batch_settings.hosts > 1 or config.crash_model == "full":
        return False
    rate_rps = sizing.capacity_rps(config, LARGE_BATCH_BYTES)
    executing_cores = rate_rps * config.cpu_us_per_executed_request * 1e-6
    return executing_cores > config.modelled_cores / 2


def _count_busy_hosts(config: RunConfig, rate_rps: float) -> float:
    """Return how many uplinks, or CPUs, a throughput keeps busy in all hosts together; at least 1.

    That is the sum of their utilizations. It is higher if followers relay for the leader.
    """
    # The usage of the leader comes first. One usage for all followers comes next, if there are any.
    leader_usage, *follower_usage = usage_per_host(config).values()
    usages = [leader_usage] + follower_usage * (config.replicas - 1)
    mbit_per_request = sum(usage.bytes_out for usage in usages) * _MBIT_PER_BYTE
    uplink_s_per_request = mbit_per_request / (config.egress_mbit_s or math.inf)
    busy_uplinks = rate_rps * uplink_s_per_request
    busy_cpus = rate_rps * sum(usage.cpu_s for usage in usages) / config.modelled_cores
    return max(1.0, busy_uplinks, busy_cpus)


def _batch_open_s(config: RunConfig) -> float:
    """Return how long a batch may stay in the window at the peak."""
    waits = request_path(config).in_window.plus(margins.AT_PEAK)
    return waits.seconds(longest_round_trip_s(config), saturated_sync_s(config))
