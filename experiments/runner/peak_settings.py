"""Chooses the settings with which a protocol reaches its peak: a first guess, and then steps.

The first guess comes from the computed capacity and from Little's law: enough requests must be in
flight to keep the busiest resource busy for a round trip. Each step removes what `limited_by`
names. Everything here is a function of the results so far, so a search resumes by repeating it.
"""

import math
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import combinations

import numpy as np
from msgspec.structs import replace

from actors.host_limits.actor_limits import CLIENT_CPU_REQUESTS
from actors.protocols.clients import regions
from actors.protocols.config import CLIENTS_MAX, WINDOW_MAX, WorkloadConfig
from actors.protocols.traits import Trait
from actors.services.kv_filling import filling_requests
from actors.simulation.host_simulator import DISK_SYNC_MAX_S
from actors.systems.registry import find_protocol, is_system
from experiments.results import limits
from experiments.results.capacity import (
    LARGE_BATCH_BYTES,
    batch_settings,
    capacity,
    request_bytes_in_batch,
    usage_per_host,
)
from experiments.results.peaks import AT, BELOW, TRIAL, clients_first
from experiments.results.store import Row
from experiments.results.tables import OK, is_valid
from experiments.runner.time_estimate import run_s
from experiments.suite import SHOWN_CHOICES
from experiments.suite.run_config import (
    BIN_S,
    ENVELOPE_BYTES,
    SYSTEM_SETTINGS,
    RunConfig,
    Value,
    conflicts,
    in_range,
    settings_with,
    value_bytes_max,
    window_max,
)

_TIMEOUTS = {
    "retransmit_timeout_ms": 2,
    "catch_up_delay_ms": 2,
    "fetch_delay_ms": 2,
    "suspect_timeout_ms": 4,
    "client_timeout_ms": 8,
}
"""The least value of each timeout, in latencies. Shorter ones take a queue for a failure."""

TUNED = tuple(sorted(settings_with(Trait.TUNED), key=clients_first))
"""The settings that a search may choose."""

_OF_SYSTEMS = ("clients", *(key for key in TUNED if key not in SYSTEM_SETTINGS))
"""Those that it may choose for a real system, which is measured as it is configured."""

_SYSTEM_CLIENTS, _SYSTEM_RPS = 32, 1000.0
"""The first load of a real system, and the throughput that is assumed for it."""

REACHED_SHARE = 0.95
"""Share of the computed capacity at which a search ends."""

GAIN = 1.02
"""Factor by which a change must raise the throughput, or the computed capacity, to count."""

STALLS_MAX = 3
"""After so many trials in a row without a gain, a search ends."""

TRIALS_MAX = 12

SIMULATION_S_MAX = 300.0
"""A search tries no load whose simulation is expected to take longer."""

_LATENCIES_MIN = 6
"""How many latencies a run lasts at least, if the user has fixed its length."""

_BATCH_S = 0.02
"""A batch should keep the busiest resource busy for about so long at most."""

_WINDOW_ENOUGH = 64
"""Batches are enlarged until a window of this size covers a round trip."""

_UNKNOWN_RPS = 100_000.0
"""The throughput that is assumed if no capacity can be computed."""

_USUAL_BYTES = RunConfig().batch_bytes_max
_BATCH_SIZES = (
    *(1 << bits for bits in range(10, 16)),
    _USUAL_BYTES,
    *(1 << bits for bits in range(17, 21)),
)

Trial = tuple[RunConfig, Row]
"""The settings of a run, and its results."""

Step = Callable[[RunConfig, float], Iterator[RunConfig]]
"""Yields ways to change some settings, given the factor by which the throughput may grow."""


class PeakSettings:
    """Chooses the settings for the peak of one point. Those named in `fixed` stay as `asked`."""

    def __init__(self, asked: RunConfig, fixed: Collection[str]) -> None:
        self._is_system = is_system(asked.protocol)
        tunable = _OF_SYSTEMS if self._is_system else TUNED
        self._free = [key for key in tunable if key not in fixed]
        if asked.regions and "client_actors" in self._free:  # They say where the clients are.
            self._free.remove("client_actors")
        self._asked = replace(asked, tuned=" ".join(self._free))
        length = asked.run_length if "run_length" in fixed else "fixed"
        self._trial = replace(self._asked, peak_role=TRIAL, run_length=length)
        self._names = batch_settings(asked)
        self._has_batches = find_protocol(asked.protocol).batches_requests
        self._capacities: dict[WorkloadConfig, float] = {}

    def next_trial(self, trials: Sequence[Trial]) -> RunConfig | None:
        """Return the settings to try after these trials, or None if the search has ended."""
        if not trials:
            return self._first_guess
        if not is_valid(trials[-1][1]) or len(trials) == TRIALS_MAX:
            return None
        number = _most_promising(trials)
        config, row = trials[number]
        is_reached = row["throughput_rps"] >= REACHED_SHARE * row["capacity_rps"]
        if (limits.is_peak(row) and is_reached) or len(trials) - number > STALLS_MAX:
            return None
        room = 1.25 / row["busiest_share"] if row["busiest_share"] > 0 else 4.0
        factor, tried = min(max(room, 2.0), 16.0), {_key(each) for each, _ in trials}
        for step in self._steps(row):
            for changed in step(replace(config, dilation=row["dilation"]), factor):
                # At first, clients may wait for longer than a whole run.
                expected_rps = row["throughput_rps"] or config.clients / (4 * config.load_s)
                found = self._with_room(changed, expected_rps)
                is_new = _key(found) not in tried
                if is_new and _is_affordable(found) and not any(conflicts(found)):
                    return found
        return None

    def chosen(self, trials: Sequence[Trial], *, is_precise: bool) -> RunConfig:
        """Return the settings of the peak. If it `is_precise`, runs may take longer than trials."""
        valid = [each for each in trials if is_valid(each[1])]
        config = trials[0][0]  # If it has failed, its reason is the result.
        if trials[-1][1]["safety"] not in (OK, ""):  # A violation must not hide behind a peak.
            return replace(trials[-1][0], peak_role=AT)
        if valid:
            most_rps = max(_lasting_rps(row) for _, row in valid)
            near = [each for each in valid if GAIN * _lasting_rps(each[1]) >= most_rps]
            config, row = max(near, key=lambda each: limits.is_peak(each[1]))
            config = replace(config, dilation=row["dilation"])
        config = replace(config, peak_role=AT, run_length=self._asked.run_length)
        return self._longer(config) if is_precise else config

    def lower_loads(self, peak: RunConfig, peak_rps: float, count: int) -> list[int]:
        """Return up to `count` numbers of clients: one for each host, and some around the knee."""
        if "clients" not in self._free or not count or not peak_rps > 0:
            return []
        fewest = max(peak.replicas, peak.client_actors)
        knee = peak_rps * self._unloaded_s(peak, peak_rps)
        first = max(2 * fewest, min(knee / 2, peak.clients / 8))
        loads = {fewest, *map(_round, np.geomspace(first, peak.clients, count)[:-1])}
        return sorted(each for each in loads if each < peak.clients)

    def below(self, peak: RunConfig, peak_rps: float, clients: int) -> RunConfig:
        """Return the settings of the peak with fewer clients, and the times that these need."""
        config = replace(peak, clients=clients, peak_role=BELOW)
        if not peak_rps > 0:
            return config
        config = self._with(config, self._times(config, peak_rps))
        return config if peak.run_length == "fixed" else self._longer(config)

    # --- The first guess ---

    @cached_property
    def _first_guess(self) -> RunConfig:
        if self._is_system:
            few = self._with(self._trial, {"clients": _SYSTEM_CLIENTS})
            return self._with_room(few, _SYSTEM_RPS)
        config = next(self._other_options(self._trial, 1.0), self._trial)
        voting = self._with(config, {"accept_to": "leader"})
        if self._capacity(voting) > GAIN * self._capacity(config):
            config = voting
        if self._capacity(config) == math.inf:
            return self._with_room(self._with(config, {self._names.window: 4}), _UNKNOWN_RPS)
        config = self._with_window(self._with_batches(config))
        rate, clients = self._enough_clients(config)
        while True:
            found = self._with_room(self._with(config, {"clients": _round(clients)}), rate)
            if self._needs_delay(found):
                found = next(self._longer_delay(found, 1.0), found)
            if _is_affordable(found) or clients < 2 * config.client_actors:
                return self._trial if any(conflicts(found)) else found
            clients /= 2

    def _needs_delay(self, config: RunConfig) -> bool:
        """Return whether groups would waste a CPU on the few requests that it reads at once.

        Each group sends those right away, whereas the window of a single leader holds them back.
        """
        small_rps = self._capacity(config, CLIENT_CPU_REQUESTS * request_bytes_in_batch(config))
        is_wasteful = small_rps < (1 - limits.BATCH_LOSS_SHARE_MAX) * self._capacity(config)
        return config.group_count > 1 and config.models_cpu and is_wasteful

    def _efficient_bytes(self, config: RunConfig) -> int:
        """Return the smallest size of batches that wastes hardly any capacity."""
        best_rps = self._capacity(config, LARGE_BATCH_BYTES)
        # With one open batch, no acknowledgement covers several.
        enough = (
            size for size in _BATCH_SIZES if GAIN * self._capacity(config, size, 1) >= best_rps
        )
        return next(enough, LARGE_BATCH_BYTES)

    def _with_batches(self, config: RunConfig) -> RunConfig:
        """Keep the usual size of batches, unless the hosts are too slow or too fast for it."""
        if not self._has_batches:
            return config
        rate = self._capacity(config, LARGE_BATCH_BYTES) / self._names.hosts
        bytes_per_s = rate * request_bytes_in_batch(config)
        usual = min(_USUAL_BYTES, bytes_per_s * _BATCH_S)
        least = max(usual, bytes_per_s * _open_s(config) / _WINDOW_ENOUGH)
        size = next((each for each in _BATCH_SIZES if each >= least), LARGE_BATCH_BYTES)
        return self._with(config, {self._names.size: max(size, self._efficient_bytes(config))})

    def _with_window(self, config: RunConfig) -> RunConfig:
        """Open the batches that cover a round trip, and two for each host that works on them."""
        rate = self._capacity(config)
        batches = 1.2 * rate * _open_s(config) / self._batch_requests(config)
        batches += 2 * _busy_hosts(config, rate)
        return self._with(config, {self._names.window: math.ceil(batches / self._names.hosts) + 1})

    def _enough_clients(self, config: RunConfig) -> tuple[float, float]:
        """Return the throughput that is expected, and how many clients it needs."""
        names, round_trip_s = self._names, _round_trip_s(config)
        requests, window = self._batch_requests(config), getattr(config, names.window)
        in_batches = requests * names.hosts * (window + 2)
        rate = min(self._capacity(config), in_batches / (round_trip_s or math.ulp(1)))
        efficient = min(requests, self._efficient_bytes(config) / request_bytes_in_batch(config))
        # Requests queue before the CPU, so each piece becomes a batch.
        in_pieces = config.client_groups * efficient * (config.models_cpu and efficient >= 2)
        if capacity(_ordered(config)).resource == "CPU":  # No request waits for a full batch.
            in_batches = min(in_batches, rate * _open_s(config) + 8 * names.hosts * efficient)
        elif names.disseminates:  # Batches that have left the window are still to be ordered.
            in_batches *= 2.5
        return rate, max(
            in_pieces, in_batches + rate * round_trip_s * (4 if names.disseminates else 1.5)
        )

    def _capacity(self, config: RunConfig, batch_bytes: int = 0, batches: int = 0) -> float:
        """Return the capacity with ordered reads, and by default with any number of batches."""
        changes = {"window": WINDOW_MAX, "dissemination_window": batches or 4}
        if batch_bytes:
            key = self._names.size
            most = batch_bytes if key in self._free else getattr(config, key)
            changes[key] = min(batch_bytes, most)
        changed = replace(_ordered(config), **changes)
        if changed not in self._capacities:
            self._capacities[changed] = math.inf
            with suppress(Exception):  # A user's protocol or service may fail. Its run says so.
                self._capacities[changed] = capacity(changed).throughput_rps
        return self._capacities[changed]

    def _batch_requests(self, config: RunConfig) -> int:
        if not self._has_batches:
            return 1
        return max(1, int(getattr(config, self._names.size) // request_bytes_in_batch(config)))

    def _unloaded_s(self, config: RunConfig, peak_rps: float) -> float:
        """Return about how long a request takes that waits for no other."""
        round_trips = 3 if self._names.disseminates else 2
        work_s = (
            2 * self._names.hosts / peak_rps + config.replicas * config.cpu_us_per_message * 4e-6
        )
        return round_trips * _round_trip_s(config) + 2 * config.disk_sync_ms / 1e3 + work_s

    # --- Steps ---

    def _steps(self, row: Row) -> Sequence[Step]:
        """Return the steps that may remove the limit of a run, the most likely first."""
        load, batches, options = self._more_clients, self._larger_batches, self._other_options
        delay = self._longer_delay
        if limits.is_peak(row):  # Larger batches waste less of it.
            return (delay, load, options) if row["batch_loss_share"] > 0 else (load, options)
        steps: Mapping[str, Sequence[Step]] = {
            "window": (self._wider_leader_window, load),  # Unless it is the next one.
            self._names.window: (self._wider_window, batches, options),
            limits.CLIENTS: (load, self._wider_window),
            self._names.delay: (delay, load, self._narrower_window, options),
            limits.BATCH_SIZE: (load, batches, self._narrower_window, options),
            limits.CLIENT_ACTOR: (self._more_client_actors, load),
            limits.MACHINE: (load, options),
            limits.LAGGING: (lambda config, _: self._more_clients(config, 0.5),),
            "": (lambda config, _: iter([config]),),  # Nothing was answered: run for longer.
        }
        return steps.get(row["limited_by"], ())

    def _more_clients(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        yield self._with(config, {"clients": _round(config.clients * factor)})

    def _more_client_actors(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        yield self._with(config, {"client_actors": 2 * config.client_actors})

    def _wider_window(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        if config.clients > getattr(config, self._names.window):  # Otherwise it is never full.
            yield from self._more_in_flight(config, self._names.window, factor)

    def _wider_leader_window(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        """Let the leader order the ids of more batches at once."""
        yield self._with(config, {"window": math.ceil(4 * config.window * factor)})

    def _narrower_window(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Make requests wait for each other, so that batches fill."""
        yield self._with(config, {self._names.window: getattr(config, self._names.window) // 4})

    def _longer_delay(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Let batches wait for requests. A busy CPU would otherwise serve each one by itself."""
        if self._has_batches and self._names.delay in self._free:
            latency_ms = 1e3 * config.clients / self._capacity(config)
            if delay_ms := max(2 * getattr(config, self._names.delay), latency_ms / 8):
                yield self._with(config, {self._names.delay: float(f"{delay_ms:.2g}")})

    def _larger_batches(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        if self._has_batches:
            yield from self._more_in_flight(config, self._names.size, factor)

    def _more_in_flight(self, config: RunConfig, key: str, factor: float) -> Iterator[RunConfig]:
        """Raise a setting, and add the clients that fill the new space."""
        changed = self._with(config, {key: math.ceil(getattr(config, key) * factor)})
        if (grown := getattr(changed, key) / getattr(config, key)) > 1:
            yield from self._more_clients(changed, grown)

    def _other_options(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Yield the options that a protocol offers, those with the highest capacity first."""
        offered = find_protocol(config.protocol).tuned_options
        if offered and "protocol_options" in self._free:
            configs = [replace(config, protocol_options=each) for each in ("", *offered)]
            rates = [self._capacity(each, LARGE_BATCH_BYTES) for each in configs]
            # Equal capacities do not justify another trial.
            near = [at for at, rate in enumerate(rates) if GAIN * rate >= max(rates)]
            yield from (configs[at] for at in (near if max(rates) == math.inf else near[:1]))

    # --- What follows from the load ---

    def _with_room(self, config: RunConfig, rate: float) -> RunConfig:
        """Return settings whose buffers, timeouts and times suit the load, at about this rate."""
        names, default = self._names, RunConfig()
        if "duration_s" not in self._free:  # Requests that take about as long would distort it.
            most_rps = rate if self._capacity(config) == math.inf else self._capacity(config)
            fitting = _round(most_rps * config.load_s / _LATENCIES_MIN)
            config = self._with(config, {"clients": min(config.clients, fitting)})
        in_flight = config.clients * request_bytes_in_batch(config)
        open_bytes = config.window * value_bytes_max(config) + ENVELOPE_BYTES
        needed = {
            **{key: 1e3 * times * config.clients / rate for key, times in _TIMEOUTS.items()},
            "pending_requests_max": 2 * config.clients,
            "frame_bytes_max": max(open_bytes, getattr(config, names.size) + ENVELOPE_BYTES),
            "queue_bytes_max": max(in_flight * config.replicas, 2 * open_bytes),
            "retained_log_bytes_max": 2 * in_flight,
            # A checkpoint writes all that is in flight again.
            "journal_bytes_max": 64 * in_flight * (config.crash_model == "full"),
        }
        raised = {key: _round(value) for key, value in needed.items()}
        raised = {key: max(value, getattr(default, key)) for key, value in raised.items()}
        config = self._with(config, {**raised, **self._times(config, rate)})
        return self._with(config, {"window": min(config.window, window_max(config))})

    def _times(self, config: RunConfig, rate: float) -> dict[str, float]:
        """Return the times of a run that is just long enough, with at most this throughput."""
        rate = min(
            rate, config.clients / self._unloaded_s(config, rate), config.arrival_rate_rps or rate
        )
        latency_s = config.clients / rate
        if config.arrival_rate_rps == rate:  # Most clients are idle.
            latency_s = 4 * self._unloaded_s(config, rate)
        burst = min(config.clients, self._batch_requests(config) * self._names.hosts)
        warmup_s = 4 * latency_s + filling_requests(config) / rate
        # A window counts whole batches, and its 99th percentile needs 1,000 requests.
        duration_s = max(12 * latency_s, max(50 * burst, 2000) / rate)
        shortest_s = BIN_S if config.backend == "simulation" else 1.0
        return {
            "warmup_s": _whole_bins(max(warmup_s, shortest_s)),
            "duration_s": _whole_bins(max(duration_s, 2 * shortest_s)),
            "cooldown_s": 0.0 if config.backend == "simulation" else 0.1,
        }

    def _longer(self, config: RunConfig) -> RunConfig:
        """Allow the time that a precision may need."""
        times = {key: 4 * getattr(config, key) for key in ("warmup_s", "duration_s")}
        least = self._asked if config.run_length != "fixed" else config
        return self._with(config, {key: max(s, getattr(least, key)) for key, s in times.items()})

    def _with(self, config: RunConfig, changes: Mapping[str, Value]) -> RunConfig:
        """Return the settings with those changes that are allowed, within their ranges."""
        allowed = {key: in_range(key, value) for key, value in changes.items() if key in self._free}
        changed = replace(config, **allowed)
        if "clients" in allowed:
            clients = min(changed.clients, CLIENTS_MAX // changed.group_count)
            changed = replace(changed, clients=max(clients, changed.client_actors))
        return changed


def _key(config: RunConfig) -> tuple[object, ...]:
    """Return what makes a trial a new one."""
    return tuple(getattr(config, key) for key in ("clients", *SHOWN_CHOICES))


def _most_promising(trials: Sequence[Trial]) -> int:
    """Return the number of the trial to go on from: the last with a gain, or with a new limit."""
    best, seen = 0, {trials[0][1]["limited_by"]}
    for number, (_, row) in enumerate(trials):
        rate, best_rps = _lasting_rps(row), _lasting_rps(trials[best][1])
        if rate >= GAIN * best_rps or (GAIN * rate >= best_rps and row["limited_by"] not in seen):
            best = number
            seen.add(row["limited_by"])
    return best


def _lasting_rps(row: Row) -> float:
    """Return the throughput of a run, or 0 if it has left a follower behind."""
    return 0.0 if row["limited_by"] == limits.LAGGING else float(row["throughput_rps"])


def _is_affordable(config: RunConfig) -> bool:
    return config.backend != "simulation" or run_s(config) <= SIMULATION_S_MAX


def _busy_hosts(config: RunConfig, rate: float) -> float:
    """Return how many uplinks or CPUs are busy at a throughput. Relays keep more of them busy."""
    leader, *followers = usage_per_host(_ordered(config)).values()
    used = [leader, *followers * (config.replicas - 1)]
    uplinks = sum(each.bytes_out for each in used) * 8e-6 / (config.egress_mbit_s or math.inf)
    return max(1.0, rate * uplinks, rate * sum(each.cpu_s for each in used) / config.modelled_cores)


def _round_trip_s(config: RunConfig) -> float:
    """Return the longest round trip between two hosts."""
    places = regions.parse(config.regions)
    pairs = combinations(range(len(places.names)), 2)
    far_ms = max((places.delay_ms(*pair) for pair in pairs), default=0.0)
    return 2e-3 * (config.network_delay_ms + config.jitter_ms + far_ms)


def _open_s(config: RunConfig) -> float:
    """Return for how long a batch may stay in the window: two round trips, and three syncs."""
    sync_s = 0.0
    if config.crash_model == "full":
        modelled_s = config.disk_sync_ms / 1e3 + config.write_s(config.sync_bytes_max)
        sync_s = modelled_s if config.models_disk else DISK_SYNC_MAX_S
    return 2 * _round_trip_s(config) + 3 * sync_s


def _ordered(config: RunConfig) -> WorkloadConfig:
    """Return the settings with ordered reads, whose cost is known."""
    return replace(config.workload_config(), reads_from="log")


def _round(value: float) -> int:
    """Return a number rounded up to two digits, as people would choose it."""
    unit = 10 ** max(0, math.floor(math.log10(max(1.0, value))) - 1)
    return int(math.ceil(value / unit) * unit)


def _whole_bins(seconds: float) -> float:
    return round(math.ceil(round(seconds / BIN_S, 6)) * BIN_S, 1)
