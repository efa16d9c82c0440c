"""The nominal CPU time of a simulated run, computed from its settings.

It is part of the method: it decides whether pilots run, how long trials last, and when a run that
never converges ends. So results depend on `CPU_S` and on these formulas.
The progress bar multiplies it by the observed `Pace`, on which nothing depends.

The simulator's time depends on the number of events, and little on the requests in them. So the
expected throughput gives the batches and frames per second of virtual time. Each kind of work has a
cost, and their sum is multiplied by the virtual time of the run.
"""

from functools import lru_cache
from typing import NamedTuple

from actors.protocols.registry import PROTOCOLS
from actors.runtime.metrics import end_of_bin_s
from actors.services.kv_filling import filling_requests, preloaded_keys
from experiments.metrics.compaction import CYCLES_MIN, compaction_cycle_s
from experiments.metrics.p99_interval import THIRDS
from experiments.metrics.stopping_rule import Needs
from experiments.model.capacity import batch_settings, open_batches
from experiments.runner.planning import margins
from experiments.runner.planning.load import Load, expected_load
from experiments.runner.planning.loading_time import loading_s
from experiments.runner.planning.windows import with_planned_windows
from experiments.suite.run_config import BIN_S, RunConfig


class Work(NamedTuple):
    """A number for each kind of work that the simulator does.

    It is either how often that work occurs in a second of virtual time, or what it costs (`CPU_S`).
    """

    heartbeats: float
    """Heartbeats between all pairs of hosts, and samples of metrics."""
    client_frames: float
    queued_frames: float
    """Frames of clients that wait for a busy network interface or CPU."""
    drawn_frames: float
    """Frames of clients whose commands a workload generates at random."""
    executed_batches: float
    """Counted at each replica."""
    messages: float
    """Messages between hosts."""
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
"""The CPU time per unit of work on the reference machine."""

FIXED_S = 0.05
"""CPU time to set up a run and to make its tables."""

VIRTUAL_S_MAX = 1000.0
"""The maximum length of a run that never converges, however cheap. Its tables grow with it."""


def run_s(config: RunConfig) -> float:
    """Return the wall time of a simulation or, on Ray, how long the clients run."""
    if config.backend != "simulation":
        # The warm-up passes while the clients load their store.
        overrun_s = max(0.0, loading_s(config) - config.warmup_s)
        return (config.load_s + overrun_s) * config.dilation
    return cpu_s(config)


def cpu_s(config: RunConfig) -> float:
    """Return the CPU time that it takes to simulate a run."""
    config = with_planned_windows(config)
    load = expected_load(config)
    return FIXED_S + _load_duration_s(config, load) * _cpu_s_per_virtual_s(config, load)


def longest_s(config: RunConfig) -> float:
    """Return the virtual time at which a run ends if it never converges."""
    affordable_s = margins.UNTIL_STEADY_CPU_S_MAX / _cpu_s_per_virtual_s(
        config, expected_load(config)
    )
    return min(max(2 * BIN_S, end_of_bin_s(affordable_s)), VIRTUAL_S_MAX)


def _cpu_s_per_virtual_s(config: RunConfig, load: Load) -> float:
    counts = _work_per_second(config, load)
    return sum(count * cost_s for count, cost_s in zip(counts, CPU_S, strict=True))


@lru_cache(maxsize=1024)  # The progress estimate calls this on each report of a run.
def virtual_s(config: RunConfig) -> float:
    """Return how many seconds a run simulates, until its last request is answered."""
    config = with_planned_windows(config)
    load = expected_load(config)
    return _load_duration_s(config, load) + min(load.latency_s, config.load_s)


def _work_per_second(config: RunConfig, load: Load) -> Work:
    """Return how often each kind of work occurs in a second of virtual time."""
    hosts = config.group_size  # The replicas of one consensus group, usually the only one.
    frames = _client_frames_per_second(config, load)
    batches = _batches_per_second(config, load, frames)
    heartbeats = config.group_count * hosts**2 * 1e3 / config.heartbeat_interval_ms
    samples = (config.replicas + config.client_actors) / BIN_S
    executed = load.rate_rps * hosts
    has_state = config.service != "null"
    return Work(
        heartbeats=heartbeats + samples,
        client_frames=frames,
        queued_frames=frames * load.utilization,
        drawn_frames=frames if has_state else 0.0,
        executed_batches=batches * hosts,
        messages=batches * _messages_per_batch(config),
        executed_requests=executed,
        stored_requests=executed if has_state else 0.0,
        copied_bytes=executed * config.request_bytes,
    )


def _messages_per_batch(config: RunConfig) -> float:
    """Return how many messages between hosts it takes to order a batch."""
    formulas = PROTOCOLS.find(config.protocol).formulas
    formula = formulas.get(config.accept_to) or formulas.get("leader")
    if not formula:
        return 3 * (config.group_size - 1)  # Proposals, votes and decisions.
    return formula.value(config.group_size) - 2  # Without the client's request and its reply.


def _client_frames_per_second(config: RunConfig, load: Load) -> float:
    """Return how many frames of requests the clients send in a second."""
    full_frames = load.rate_rps / (config.requests_per_frame or config.clients)
    if config.group_count > 1:
        # The replies to each batch reach all client actors, whose next requests go to all groups.
        requests_per_batch, _ = open_batches(config)
        full_frames = max(full_frames, load.rate_rps / requests_per_batch * config.client_actors)
    closed_loop_frames = min(load.rate_rps, full_frames * config.group_count)
    if not config.arrival_rate_rps:
        return closed_loop_frames
    # Open-loop clients send each request when it arrives. In an overload, all of them are soon
    # waiting for replies, and they act as closed-loop clients for the rest of the run.
    ticks_per_s = config.client_actors * 1e3 / config.arrival_tick_ms
    open_loop_frames = min(config.arrival_rate_rps, ticks_per_s * _frames_per_tick(config))
    unanswered_requests = (config.arrival_rate_rps - load.rate_rps) * config.load_s
    # The open loop lasts until as many requests are unanswered as there are clients.
    open_loop_share = config.clients / max(config.clients, unanswered_requests)
    return open_loop_share * open_loop_frames + (1 - open_loop_share) * closed_loop_frames


def _frames_per_tick(config: RunConfig) -> float:
    """Return the cost of the requests that open-loop clients send together, in frames.

    Each host that serves clients may get a frame. Each further frame counts half, because all
    their requests are generated in one step.
    """
    reads_anywhere = config.reads_from == "any_replica"
    serving_hosts = config.replicas if reads_anywhere else batch_settings(config).hosts
    return (1 + serving_hosts) / 2


def _batches_per_second(config: RunConfig, load: Load, frames: float) -> float:
    """Return how many batches are executed in a second."""
    batching = batch_settings(config)
    batching_hosts = batching.hosts
    requests_per_batch, open_batches_max = open_batches(config)
    # The waiting requests are spread over the open batches, and those that are being filled.
    batches = min(frames, (open_batches_max + batching_hosts) / load.latency_s)
    delay_ms = getattr(config, batching.delay)
    if delay_ms:  # Each host closes one batch per delay, unless its batches fill sooner.
        batches = min(batches, batching_hosts * 1e3 / delay_ms)
    return max(batches, load.rate_rps / requests_per_batch)


def _load_duration_s(config: RunConfig, load: Load) -> float:
    """Return for how many seconds of virtual time the clients run."""
    # Some workloads first write each key of the store once, which may prolong the warm-up.
    loading_s = keys / load.rate_rps if (keys := preloaded_keys(config)) else 0.0
    limit_s = config.load_s - min(loading_s, config.warmup_s)
    if config.run_length == "fixed":
        return loading_s + limit_s
    if config.run_length == "until_steady":
        limit_s = longest_s(config)
    filling_s = filling_requests(config) / load.rate_rps
    window_s = Needs.of(config).window_s(load.rate_rps, load.latency_s, load.latency_s)
    cycles_s = CYCLES_MIN * compaction_cycle_s(config, load.rate_rps)
    if filling_s + cycles_s + cycles_s / THIRDS <= limit_s:
        window_s = max(window_s, cycles_s)
    converged_s = filling_s + end_of_bin_s(window_s) + end_of_bin_s(window_s / THIRDS)
    return loading_s + min(converged_s, limit_s)
