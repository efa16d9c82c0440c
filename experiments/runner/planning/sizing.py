"""Fits the settings of a run to the number of its closed-loop clients.

More clients need larger buffers, longer timeouts and a longer run. `Sizing` derives those, and
changes only the *free* settings: those that the user has not fixed.

The estimates use the capacity and Little's law: clients that each wait for one reply see a latency
of clients / throughput.
"""

import math
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress

from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.protocols.config import CLIENTS_MAX, WINDOW_MAX, WorkloadConfig
from actors.runtime.metrics import end_of_bin_s
from actors.services.kv_filling import filling_requests
from actors.systems.registry import find_protocol, is_system
from experiments.errors import InputError
from experiments.model.capacity import (
    LARGE_BATCH_BYTES,
    batch_settings,
    can_saturate,
    capacity,
    request_bytes_in_batch,
)
from experiments.runner.planning import margins, simulation_cost
from experiments.runner.planning.method import DEFAULT_METHOD, Method
from experiments.runner.planning.path import longest_round_trip_s, request_path, sync_s
from experiments.schema.peak_roles import AT, TRIAL
from experiments.suite.run_config import (
    BIN_S,
    ENVELOPE_BYTES,
    RunConfig,
    Value,
    in_range,
    value_bytes_max,
    window_max,
)


class Sizing:
    """Changes the `free` settings of one point of a suite, and estimates what it can achieve."""

    def __init__(
        self, point: RunConfig, free: Collection[str], method: Method = DEFAULT_METHOD
    ) -> None:
        self.free = free
        # A survey limits the actors to the nodes' cores, but modelled actors may share cores.
        self.survey = None if point.is_modelled else method.survey
        self.batch_settings = batch_settings(point)
        """The names of the settings that limit the batches of the point's protocol."""
        self.has_batches = find_protocol(point.protocol).batches_requests
        self.is_system = is_system(point.protocol)
        self.has_real_event_loops = has_real_event_loops(point)
        self.has_peak = can_saturate(point)
        self._capacities: dict[WorkloadConfig, float] = {}

    def change(self, config: RunConfig, changes: Mapping[str, Value]) -> RunConfig:
        """Return `config` with the changes to free settings, each clipped to its range."""
        allowed = {key: in_range(key, value) for key, value in changes.items() if key in self.free}
        changed = replace(config, **allowed)
        if "client_actors" in allowed and self.survey:
            actors = min(changed.client_actors, self.survey.client_actors_max)
            changed = replace(changed, client_actors=actors)
        if "clients" in allowed:
            clients = min(changed.clients, CLIENTS_MAX // changed.group_count)
            changed = replace(changed, clients=max(clients, changed.client_actors))
        return changed

    def fit_to_load(self, config: RunConfig, rate_rps: float) -> RunConfig:
        """Return `config` with buffers, timeouts and run times for about this throughput."""
        if "duration_s" not in self.free:
            config = self._fit_clients_to_duration(config, rate_rps)
        defaults = RunConfig()
        timeouts_and_buffers = {
            key: max(round_up(needed), getattr(defaults, key))
            for key, needed in self.timeouts_and_buffers(config, rate_rps).items()
        }
        config = self.change(config, {**timeouts_and_buffers, **self.run_times(config, rate_rps)})
        return self.change(config, {"window": min(config.window, window_max(config))})

    def _fit_clients_to_duration(self, config: RunConfig, rate_rps: float) -> RunConfig:
        """Remove clients until the latency is short compared with the fixed length of the run."""
        capacity_rps = self.capacity_rps(config)
        most_rps = rate_rps if capacity_rps == math.inf else capacity_rps
        clients_max = round_up(most_rps * config.load_s / margins.FIXED_RUN_LATENCIES)
        return self.change(config, {"clients": min(config.clients, clients_max)})

    def timeouts_and_buffers(self, config: RunConfig, rate_rps: float) -> dict[str, float]:
        """Return the minimum of each timeout and buffer size that this load needs."""
        timeouts_ms = {
            key: 1e3 * latencies * config.clients / rate_rps
            for key, latencies in margins.TIMEOUT_LATENCIES.items()
        }
        in_flight_bytes = config.clients * request_bytes_in_batch(config)
        window_bytes = config.window * value_bytes_max(config) + ENVELOPE_BYTES
        batch_bytes = getattr(config, self.batch_settings.size) + ENVELOPE_BYTES
        journaled_bytes = in_flight_bytes if config.crash_model == "full" else 0
        return {
            **timeouts_ms,
            "pending_requests_max": margins.BUFFER_FACTOR * config.clients,
            "frame_bytes_max": max(window_bytes, batch_bytes),
            "queue_bytes_max": max(
                in_flight_bytes * config.replicas, margins.BUFFER_FACTOR * window_bytes
            ),
            "retained_log_bytes_max": margins.BUFFER_FACTOR * in_flight_bytes,
            "journal_bytes_max": margins.JOURNAL_FACTOR * journaled_bytes,
        }

    def run_times(self, config: RunConfig, most_rps: float) -> dict[str, float]:
        """Return the shortest warm-up, duration and cool-down, given the highest throughput."""
        unloaded_rps = config.clients / self.unloaded_latency_s(config, most_rps)
        rate_rps = min(most_rps, unloaded_rps, config.arrival_rate_rps or math.inf)
        if rate_rps == config.arrival_rate_rps:
            # Requests arrive at a fixed rate that the system can serve, so most clients are idle
            # and Little's law does not apply to them.
            latency_s = margins.OPEN_LOOP_LATENCY_FACTOR * self.unloaded_latency_s(config, rate_rps)
        else:
            latency_s = config.clients / rate_rps

        warmup_s = margins.WARMUP_LATENCIES * latency_s
        batched_requests = self.requests_per_batch(config) * self.batch_settings.hosts
        requests_per_burst = min(config.clients, batched_requests)
        bursts = margins.REAL_BURSTS if self.has_real_event_loops else margins.MEASURED_BURSTS
        requests = max(bursts * requests_per_burst, margins.MEASURED_REQUESTS)
        duration_s = max(margins.MEASURED_LATENCIES * latency_s, requests / rate_rps)
        if self.has_real_event_loops and config.peak_role == TRIAL:
            warmup_s *= margins.REAL_TRIAL_SHARE
            duration_s *= margins.REAL_TRIAL_SHARE
        elif self.has_real_event_loops and config.peak_role == AT:
            duration_s = max(duration_s, margins.REAL_POINT_DURATION_S)
        warmup_s += filling_requests(config) / rate_rps
        is_simulated = config.backend == "simulation"
        shortest_s = BIN_S if is_simulated else margins.REAL_WARMUP_S_MIN
        return {
            "warmup_s": end_of_bin_s(max(warmup_s, shortest_s)),
            "duration_s": end_of_bin_s(max(duration_s, 2 * shortest_s)),
            "cooldown_s": 0.0 if is_simulated else margins.REAL_COOLDOWN_S,
        }

    def longer_delay(self, config: RunConfig) -> Iterator[RunConfig]:
        """Yield `config` with a longer batch delay, if the protocol has one and it is free.

        The delay at least doubles. Without one, a busy CPU serves each request by itself.
        """
        if not self.has_batches or self.batch_settings.delay not in self.free:
            return
        latency_ms = 1e3 * config.clients / self.capacity_rps(config)
        doubled_ms = 2 * getattr(config, self.batch_settings.delay)
        delay_ms = max(doubled_ms, margins.DELAY_LATENCY_SHARE * latency_ms)
        if delay_ms:
            rounded_ms = round_significant(delay_ms, 2)
            yield self.change(config, {self.batch_settings.delay: rounded_ms})

    def best_options(self, config: RunConfig) -> Iterator[RunConfig]:
        """Yield `config` with those `protocol_options` of its protocol that deserve a trial."""
        offered = find_protocol(config.protocol).tuned_options
        if not offered or "protocol_options" not in self.free:
            return
        variants = [replace(config, protocol_options=options) for options in ("", *offered)]
        capacities = {
            variant: self.capacity_rps(variant, LARGE_BATCH_BYTES) for variant in variants
        }
        highest_rps = max(capacities.values())
        best = [
            variant
            for variant in variants
            if margins.SPEEDUP_MIN * capacities[variant] >= highest_rps
        ]
        if highest_rps == math.inf:  # The capacities are unknown, so each variant must be run.
            yield from best
        else:  # Equal capacities do not justify another trial.
            yield best[0]

    # --- Estimates ---

    def capacity_rps(
        self,
        config: RunConfig,
        batch_bytes: int = 0,
        open_batches: int = margins.OPEN_BATCHES_ASSUMED,
    ) -> float:
        """Return the computed capacity, with the widest window; inf if it is not known.

        `batch_bytes` replaces the batch size, as far as the user allows. `open_batches` is the
        dissemination window.
        """
        changes = {"window": WINDOW_MAX, "dissemination_window": open_batches}
        size_key = self.batch_settings.size
        if batch_bytes and size_key in self.free:
            changes[size_key] = batch_bytes
        elif batch_bytes:
            changes[size_key] = min(batch_bytes, getattr(config, size_key))
        changed = replace(config.workload_config(), **changes)
        if changed not in self._capacities:
            self._capacities[changed] = math.inf
            with suppress(InputError):  # A user's code has failed, which its run will report.
                self._capacities[changed] = capacity(changed).throughput_rps
        return self._capacities[changed]

    def requests_per_batch(self, config: RunConfig) -> int:
        """Return how many requests a full batch holds."""
        if not self.has_batches:
            return 1
        return max(
            1, int(getattr(config, self.batch_settings.size) // request_bytes_in_batch(config))
        )

    def unloaded_latency_s(self, config: RunConfig, peak_rps: float) -> float:
        """Return about how long a request takes below the peak: its path, and the hosts' work."""
        waits = request_path(config).total.plus(margins.UNDER_LOAD)
        path_s = waits.seconds(longest_round_trip_s(config), sync_s(config))
        # Each host that makes batches serves a request in hosts / peak_rps.
        service_s = margins.SERVICE_TIME_FACTOR * self.batch_settings.hosts / peak_rps
        messages = margins.MESSAGES_PER_REPLICA * config.replicas
        return path_s + service_s + messages * config.cpu_us_per_message * 1e-6


def has_real_event_loops(config: RunConfig) -> bool:
    """Return whether the real CPU time of our own event loops limits a run, so only trials tell."""
    return config.soft_quota_cores > 0 or (config.has_real_hosts and not is_system(config.protocol))


def is_affordable(config: RunConfig) -> bool:
    """Return whether a search may spend the time that this run is expected to take."""
    if config.backend != "simulation":
        return True
    return simulation_cost.cpu_s(config) <= margins.SIMULATION_S_MAX


def short_times_s(trial: RunConfig) -> tuple[float, float]:
    """Return the shortest warm-up and duration with which a trial still measures its throughput."""
    rate_rps = capacity(trial).throughput_rps
    latency_s = trial.clients / rate_rps
    warmup_s = margins.SHORT_WARMUP_LATENCIES * latency_s + filling_requests(trial) / rate_rps
    latencies_s = margins.SHORT_MEASURED_LATENCIES * latency_s
    return warmup_s, max(latencies_s, margins.SHORT_MEASURED_SHARE * trial.duration_s)


def round_up(value: float) -> int:
    """Return a number rounded up to two significant digits, as people would choose it."""
    digits = math.floor(math.log10(max(1.0, value))) + 1
    unit = 10 ** max(0, digits - 2)
    return int(math.ceil(value / unit) * unit)
