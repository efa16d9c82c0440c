"""Estimates the CPU time of a simulated run from its settings.

The simulator pays for events, and little for the requests in them. So the estimate first finds the
throughput: the least of what the clients, the offered rate, the window and the computed capacity
allow. From that follows how many frames and batches there are in a second of virtual time.

`python -m tests.benchmarks.time_estimate` compares the estimates with measurements.
"""

import math
from functools import cache, lru_cache
from statistics import fmean
from typing import NamedTuple

from actors.protocols.clients import regions
from actors.protocols.clients.arrivals import MIN_POLL_INTERVAL_S
from actors.protocols.config import HostLimits, WorkloadConfig
from actors.protocols.registry import LEADER, PROTOCOLS
from actors.protocols.traits import Trait
from actors.services.registry import SERVICES
from actors.simulation.host_simulator import DISK_SYNC_MAX_S
from experiments.results.capacity import batch_settings, capacity, open_batches
from experiments.results.steady_window import BURST_SHARE_MAX, ROUND_TRIPS_MIN, SLOWER_MIN
from experiments.suite.run_config import BIN_S, RunConfig, settings_with


class Work(NamedTuple):
    """What the simulator does in a second of virtual time, or the CPU time of each in seconds."""

    heartbeats: float
    """Those between all pairs of hosts, and the samples of metrics."""
    client_frames: float
    queued_frames: float
    """Frames of clients that wait for a busy network interface or CPU."""
    drawn_frames: float
    """Frames of clients whose commands a workload draws."""
    executed_batches: float
    """Counted at each replica."""
    messages: float
    """Those between hosts."""
    executed_requests: float
    stored_requests: float
    """Executed requests of a service that has state."""
    copied_bytes: float


CPU_S = Work(
    heartbeats=4e-5,
    client_frames=3e-5,
    queued_frames=1.5e-4,
    drawn_frames=1.8e-4,
    executed_batches=1e-4,
    messages=1e-5,
    executed_requests=4e-7,
    stored_requests=4e-6,
    copied_bytes=1.4e-9,
)
"""Fitted to the shipped suites, on one core of a cloud machine."""

FIXED_S = 0.05
"""CPU time to set up a run and to make its tables."""

AS_NEEDED_S_MIN = 1.5
"""Virtual time that a run usually takes to be steady, even if its requests are fast."""


def cpu_s(config: RunConfig) -> float:
    """Return the CPU time that it takes to simulate a run."""
    load = _load(config)
    each_s = sum(count * cost for count, cost in zip(_work(config, load), CPU_S, strict=True))
    return FIXED_S + _virtual_s(config, load) * each_s


@lru_cache(maxsize=1024)  # A run that is under way asks with each report.
def virtual_s(config: RunConfig) -> float:
    """Return how many seconds a run simulates, until its last request is answered."""
    load = _load(config)
    return _virtual_s(config, load) + min(load.latency_s, config.load_s)


class _Load(NamedTuple):
    """The expected throughput and latency of a run."""

    rate_rps: float
    latency_s: float
    utilisation: float
    """The throughput as a share of the capacity."""


def _load(config: RunConfig) -> _Load:
    to_leader_s, to_quorum_s = (
        (config.network_delay_ms + config.jitter_ms + each) / 1e3
        for each in _region_delays_ms(config.regions, config.replicas)
    )
    order_s = 2 * to_quorum_s
    if config.crash_model == "full":
        order_s += 2e-3 * config.disk_sync_ms or DISK_SYNC_MAX_S
    latency_s = 2 * to_leader_s + order_s
    capacity_rps = _capacity_rps(config)
    rates = [config.clients / latency_s, config.arrival_rate_rps or math.inf, capacity_rps]
    batch_requests, batches = open_batches(config)
    if batch_requests > 0:
        rates.append(batch_requests * batches / order_s)
    rate_rps = min(rates)
    if rate_rps != config.arrival_rate_rps:  # All clients wait, so Little's law applies.
        latency_s = config.clients / rate_rps
    return _Load(rate_rps, latency_s, rate_rps / capacity_rps)


@cache
def _region_delays_ms(text: str, replicas: int) -> tuple[float, float]:
    """Return the mean delay from clients to the leader, and that from it to its nearest quorum."""
    places = regions.parse(text)
    to_hosts = sorted(places.delay_ms(LEADER, host) for host in range(replicas))
    to_clients = (places.delay_ms(LEADER, each) for each in range(len(places.names)))
    return fmean(to_clients), to_hosts[replicas // 2]


def _capacity_rps(config: RunConfig) -> float:
    """Return the computed capacity, with the defaults in place of a user's code and trace.

    Those may fail or take long, which must happen in their run and not in its announcement.
    """
    settings = {key: getattr(config, key) for key in _CAPACITY_SETTINGS}
    if config.protocol in PROTOCOLS.shipped():
        settings["protocol"] = config.protocol
        settings["protocol_options"] = config.protocol_options
    if config.service in SERVICES.shipped():
        settings["service"] = config.service
    readers = config.replicas if config.reads_from == "any_replica" else 1
    return readers * _cached_capacity(WorkloadConfig(**settings)).throughput_rps


_CAPACITY_SETTINGS = (*HostLimits.__struct_fields__, *settings_with(Trait.CAPACITY))
"""Those that change the capacity most. Points that differ only in others share its computation."""

_cached_capacity = cache(capacity)


def _work(config: RunConfig, load: _Load) -> Work:
    hosts, frames = config.group_size, _client_frames(config, load)
    batches = _batches(config, load, frames)
    formulas = PROTOCOLS.find(config.protocol).formulas
    formula = formulas.get(config.accept_to) or formulas.get("leader")
    messages = formula.value(hosts) - 2 if formula else 3 * (hosts - 1)  # Without those of clients.
    executed, has_state = load.rate_rps * hosts, config.service != "null"
    return Work(
        heartbeats=config.group_count * hosts**2 * 1e3 / config.heartbeat_interval_ms
        + (config.replicas + config.client_actors) / BIN_S,
        client_frames=frames,
        queued_frames=frames * load.utilisation,
        drawn_frames=frames * has_state,
        executed_batches=batches * hosts,
        messages=batches * messages,
        executed_requests=executed,
        stored_requests=executed * has_state,
        copied_bytes=executed * config.request_bytes,
    )


def _client_frames(config: RunConfig, load: _Load) -> float:
    """Return how many frames of requests the clients send in a second."""
    shared = load.rate_rps / (config.requests_per_frame or config.clients)
    shared = min(load.rate_rps, shared * config.group_count)  # The groups split each frame.
    if not config.arrival_rate_rps:
        return shared
    # Open-loop clients send each request when it arrives, until an overload has occupied them all.
    single = min(config.arrival_rate_rps, config.client_actors / MIN_POLL_INTERVAL_S)
    backlog = (config.arrival_rate_rps - load.rate_rps) * config.load_s
    free_share = config.clients / max(config.clients, backlog)
    return free_share * single + (1 - free_share) * shared


def _batches(config: RunConfig, load: _Load, frames: float) -> float:
    """Return how many batches are executed in a second."""
    orders_ids, origins = PROTOCOLS.find(config.protocol).orders_ids, batch_settings(config).hosts
    batch_requests, open_max = open_batches(config)
    # The waiting requests are spread over the open batches, and those that are being filled.
    batches = min(frames, (open_max + origins) / load.latency_s)
    delay_ms = config.dissemination_batch_delay_ms if orders_ids else config.batch_delay_ms
    if delay_ms:
        batches = min(batches, origins * 1e3 / delay_ms)
    return max(batches, load.rate_rps / batch_requests)


def _virtual_s(config: RunConfig, load: _Load) -> float:
    """Return for how long the clients run. `steady_window` has the rules of `as_needed`."""
    is_loaded = config.service == "kv" and config.kv_writes != "mixed" and not config.kv_trace
    loading_s = is_loaded * config.kv_keys / load.rate_rps
    longest_s = config.load_s + max(0.0, loading_s - config.warmup_s)
    if config.run_length == "fixed":
        return longest_s
    batch_s = max(1, open_batches(config)[0]) / load.rate_rps
    window_s = max(100 * SLOWER_MIN / load.rate_rps, min(batch_s, load.latency_s) / BURST_SHARE_MAX)
    steady_s = max(loading_s, ROUND_TRIPS_MIN * load.latency_s) + window_s
    return min(longest_s, max(AS_NEEDED_S_MIN, steady_s))
