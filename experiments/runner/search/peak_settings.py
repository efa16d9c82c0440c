"""Chooses the settings of each trial in a search for the peak throughput, and of the peak itself.

The first trial is the planner's guess. A trial's results name its bottleneck, such as too few
clients or a full window. The next trial takes a *step* from the most promising trial so far: it
changes the setting that should remove this bottleneck. The search ends near the capacity, or when
steps stop helping. Real hosts have no computed capacity, so there it ends when a step gains nothing
at a saturated resource. An event loop that batches is busy at almost any load, so the step from a
busy CPU raises the clients and the batch size together.
Simulated hosts without limits have no peak, so there it ends when the client count is the only
bottleneck.

Later runs inherit the dilation that a run on Ray has needed. `Sizing` applies each change to the
settings that the user has not fixed, and derives timeouts and run times from the load.

Everything here is a function of the results so far, so an interrupted search resumes by replaying
its stored trials. The setting `peak_role` marks a run as a trial, as at the peak, or as below it.
"""

import math
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cached_property, partial
from typing import assert_never

import numpy as np
from msgspec.structs import replace

from actors.protocols.traits import Trait
from actors.systems.registry import is_system
from experiments.analysis.estimates.speedups import exceeds_capacity
from experiments.analysis.warnings.fixes import Change
from experiments.metrics.bottlenecks.detection import REAL_SATURATED_SHARE
from experiments.metrics.measurement_window import measured_window
from experiments.model.capacity import LARGE_BATCH_BYTES
from experiments.runner.planning import rates
from experiments.runner.planning.fairness import fair_settings
from experiments.runner.planning.margins import CORRECTED_LENGTH_FACTOR_MAX, SPEEDUP_MIN
from experiments.runner.planning.method import DEFAULT_METHOD, Method
from experiments.runner.planning.peak import first_guess
from experiments.runner.planning.sizing import Sizing, is_affordable, round_up
from experiments.schema.bottleneck import LINKS, Cause, cause_of, is_peak
from experiments.schema.peak_roles import AT, BELOW, TRIAL, clients_first
from experiments.schema.rows import Run
from experiments.schema.validity import OK, is_valid_run
from experiments.suite import SHOWN_CHOICES
from experiments.suite.definition import without_keys
from experiments.suite.run_config import (
    SYSTEM_SETTINGS,
    RunConfig,
    conflicts,
    has_peak,
    settings_with,
)

TUNED = tuple(sorted(settings_with(Trait.TUNED), key=clients_first))
"""The settings that a search may choose."""

_TUNED_FOR_SYSTEMS = ("clients", *(key for key in TUNED if key not in SYSTEM_SETTINGS))
"""The tunable settings of an external system, which keeps its own configuration."""

REACHED_SHARE = 0.95
"""Share of the computed capacity at which a search ends."""

STALLS_MAX = 3
"""A search ends after this many consecutive trials without improvement."""

TRIALS_MAX = 12

REAL_SPEEDUP_MIN = 1.1
"""The speedup that a step needs on real hosts, where equal trials differ by several percent."""

_UTILIZATION_AIM = 1.25
"""A step aims at this utilization of the busiest resource: beyond 1, so that it saturates."""

_FULL_BATCH_SHARE = 0.8
"""Batches of this share of their maximum size would hardly get cheaper with more clients."""

_REAL_STEP_FACTOR_MIN = 4.0
"""A real CPU gains slowly from larger batches, and each trial takes real time."""

_REAL_LATENCY_S_MAX = 1.0
"""Busy real hosts get clients for at most this latency, at which batches are amply large."""

_REAL_GROWTH_MIN = 1.5
"""With a smaller step, noise would decide between two trials."""

_STEP_FACTOR_MIN = 2.0
_STEP_FACTOR_MAX = 16.0
_STEP_FACTOR_IF_IDLE = 4.0
"""The factor of a step if the trial shows no utilization to compute it from."""

_OF_BUSY_LOOPS = (Cause.CPU, Cause.MACHINE, Cause.CLIENT_ACTOR, Cause.LAGGING_FOLLOWER)
"""The causes that real event loops show far below their peak, because they make smaller batches."""

Trial = tuple[RunConfig, Run]
"""The settings of a run, and its results."""

Step = Callable[[RunConfig, float], Iterator[RunConfig]]
"""Yields ways to change some settings, given the factor by which the throughput may grow."""


class PeakSettings:
    """Chooses the settings for the peak of one point. Those named in `fixed` stay as `asked`."""

    def __init__(
        self, asked: RunConfig, fixed: Collection[str], method: Method = DEFAULT_METHOD
    ) -> None:
        tunable = _TUNED_FOR_SYSTEMS if is_system(asked.protocol) else TUNED
        free = [key for key in tunable if key not in fixed]
        # With regions, the number of client actors decides in which regions there are clients.
        if asked.regions and "client_actors" in free:
            free.remove("client_actors")
        if not has_peak(asked):  # Any further client would raise the throughput.
            free = [key for key in free if key not in ("clients", "client_actors")]
        self._sizing = Sizing(asked, free, method)
        fair = {}
        if method.is_fair and self._sizing.has_real_hosts:
            can_pin = method.survey is not None and method.survey.can_pin
            fair = without_keys(fixed, fair_settings(can_pin=can_pin))
        self._asked = _with_accepted(replace(asked, tuned=" ".join([*free, *fair])), fair)
        self._trial_length = asked.run_length if "run_length" in fixed else "fixed"
        self._batch_settings = self._sizing.batch_settings
        self._speedup_min = REAL_SPEEDUP_MIN if self._sizing.has_real_hosts else SPEEDUP_MIN

    @cached_property
    def _first_trial(self) -> RunConfig:
        trial = replace(self._asked, peak_role=TRIAL, run_length=self._trial_length)
        return first_guess(self._sizing, trial)

    def next_trial(self, trials: Sequence[Trial]) -> RunConfig | None:
        """Return the settings to try after these trials, or None if the search has ended."""
        if not trials:
            return self._first_trial
        last_config, last_row = trials[-1]
        if not is_valid_run(last_row) or len(trials) >= TRIALS_MAX:
            return None
        tried = {_trial_key(tried_config) for tried_config, _ in trials}
        without_burst = _correct_for_burst(last_config, last_row)
        if without_burst is not None and _trial_key(without_burst) not in tried:
            return without_burst
        promising_index = _most_promising_index(trials, self._speedup_min)
        config, row = trials[promising_index]
        if self._is_final(config, row, stalls=len(trials) - promising_index - 1):
            return None
        for candidate in self._candidates_after(config, row):
            is_new = _trial_key(candidate) not in tried
            if is_new and is_affordable(candidate) and not any(conflicts(candidate)):
                return candidate
        return None

    def _is_final(self, config: RunConfig, row: Run, stalls: int) -> bool:
        """Return whether the search ends at a trial that `stalls` later trials did not beat."""
        cause = cause_of(row)
        if stalls >= STALLS_MAX or (cause is Cause.CLIENTS and not has_peak(config)):
            return True
        if not self._sizing.has_real_hosts:
            return is_peak(row) and row["throughput_rps"] >= REACHED_SHARE * row["capacity_rps"]
        # Real hosts have no computed capacity, so only a further step shows that they have no room.
        if stalls:
            return is_peak(row) or cause in (Cause.MACHINE, Cause.CLIENT_LINK)
        if self._sizing.checks_real_hosts:
            return False
        full_bytes = _FULL_BATCH_SHARE * getattr(config, self._batch_settings.size)
        is_cpu_used_up = cause is Cause.CPU and row["busiest_share"] >= REACHED_SHARE
        return is_cpu_used_up and row["batch_bytes_mean"] >= full_bytes

    def chosen(self, trials: Sequence[Trial], *, is_precise: bool) -> RunConfig:
        """Return the settings of the peak, once the search has ended.

        With `is_precise`, the suite asks for a precision, so runs may take longer than trials.
        """
        last_config, last_row = trials[-1]
        if last_row["safety"] not in (OK, ""):  # A violation must not hide behind a peak.
            return replace(last_config, peak_role=AT)
        valid = [(config, row) for config, row in trials if is_valid_run(row)]
        if valid:
            config, row = _best_trial(valid)
            config = replace(config, dilation=row["dilation"], peak_role=AT)
            if self._sizing.has_real_hosts and row["throughput_rps"] > 0:  # Its trials are short.
                config = self._sizing.fit_to_load(config, row["throughput_rps"])
        else:  # The first trial has failed, and its reason is the result.
            config, _ = trials[0]
        config = replace(config, peak_role=AT, run_length=self._asked.run_length)
        return self._lengthen(config) if is_precise else config

    def lower_loads(self, peak: RunConfig, peak_rps: float, count: int) -> list[int]:
        """Return up to `count` client counts below the peak, for a latency-throughput curve.

        The lowest is one client for each host. The others grow geometrically from below the knee
        of the curve, where requests begin to queue. `peak_rps` is nan if no trial was valid.
        """
        if "clients" not in self._sizing.free or not count or not peak_rps > 0:
            return []
        fewest_clients = max(peak.replicas, peak.client_actors)
        # By Little's law, this many clients would reach the peak if no request had to queue.
        knee_clients = peak_rps * self._sizing.unloaded_latency_s(peak, peak_rps)
        second_fewest = max(2 * fewest_clients, min(knee_clients / 2, peak.clients / 8))
        up_to_peak = np.geomspace(second_fewest, peak.clients, count)[:-1]  # Without the peak.
        loads = {fewest_clients, *map(round_up, up_to_peak)}
        return sorted(clients for clients in loads if clients < peak.clients)

    def below(self, peak: RunConfig, peak_rps: float, clients: int) -> RunConfig:
        """Return the settings of the peak with fewer clients, and the run times that these need."""
        config = replace(peak, clients=clients, peak_role=BELOW)
        if not peak_rps > 0:  # It may be nan.
            return config
        config = self._sizing.change(config, self._sizing.run_times(config, peak_rps))
        return config if peak.run_length == "fixed" else self._lengthen(config)

    def at_rate(
        self, peak: RunConfig, peak_rps: float, rate_rps: float, *, is_precise: bool
    ) -> RunConfig:
        """Return the settings of an open loop with the design of the peak."""
        config = rates.at_rate(peak, peak_rps, rate_rps)
        if self._sizing.checks_real_hosts:
            config = rates.on_real_hosts(config, peak, peak_rps)
        return self._lengthen(config) if is_precise else config

    def corrected(self, config: RunConfig, change: Change) -> RunConfig | None:
        """Return a point with its free settings changed; None if that is impossible or too slow."""
        if config.peak_role == BELOW:  # The client count is what it measures.
            change = without_keys(["clients"], change)
        changed = self._sizing.change(config, change)
        is_short = changed.load_s <= CORRECTED_LENGTH_FACTOR_MAX * config.load_s
        can_run = is_short and is_affordable(changed) and not any(conflicts(changed))
        return changed if can_run and changed != config else None

    def _lengthen(self, config: RunConfig) -> RunConfig:
        """Allow four times the warm-up and the duration, which a precision may need."""
        warmup_s = 4 * config.warmup_s
        duration_s = 4 * config.duration_s
        if config.run_length != "fixed":  # The run ends when it is steady, so more time is free.
            warmup_s = max(warmup_s, self._asked.warmup_s)
            duration_s = max(duration_s, self._asked.duration_s)
        return self._sizing.change(config, {"warmup_s": warmup_s, "duration_s": duration_s})

    # --- Steps ---

    def _candidates_after(self, config: RunConfig, row: Run) -> Iterator[RunConfig]:
        """Yield settings that may remove the bottleneck of a trial, the most likely first."""
        utilization = row["busiest_share"]
        headroom = _UTILIZATION_AIM / utilization if utilization > 0 else _STEP_FACTOR_IF_IDLE
        needs_large_step = self._sizing.has_real_hosts and cause_of(row) not in LINKS
        factor_min = _REAL_STEP_FACTOR_MIN if needs_large_step else _STEP_FACTOR_MIN
        factor = min(max(headroom, factor_min), _STEP_FACTOR_MAX)
        # If nothing was answered, the latency is longer than the run (`load_s`). Assume that it is
        # four times as long. By Little's law, the throughput is then clients / latency.
        expected_rps = row["throughput_rps"] or config.clients / (4 * config.load_s)
        config = replace(config, dilation=row["dilation"])
        steps = self._steps_for_bottleneck(row)
        if self._sizing.checks_real_hosts and cause_of(row) in _OF_BUSY_LOOPS:
            steps = (partial(self._more_of_everything, row), self._other_options)
        for step in steps:
            for changed in step(config, factor):
                yield self._sizing.fit_to_load(changed, expected_rps)

    def _steps_for_bottleneck(self, row: Run) -> Sequence[Step]:
        """Return the steps that may remove the bottleneck of a run, the most likely first."""
        more_clients = self._more_clients
        larger_batches = self._larger_batches
        other_options = self._other_options
        longer_delay = self._longer_delay
        steps: Sequence[Step]
        match cause := cause_of(row):
            case Cause.UPLINK | Cause.DOWNLINK | Cause.CPU | Cause.EXECUTION | Cause.DISK:
                # If small batches waste some of the saturated resource, fill them first.
                fill_batches = [longer_delay] if row["batch_loss_share"] > 0 else []
                steps = (*fill_batches, more_clients, other_options)
            case Cause.WINDOW if self._batch_settings.window != "window":
                # The protocol has one window for dissemination, and another for ordering.
                steps = (self._wider_leader_window, more_clients)
            case Cause.WINDOW | Cause.DISSEMINATION_WINDOW:
                steps = (self._wider_window, larger_batches, other_options)
            case Cause.CLIENTS | Cause.UNDETERMINED:
                steps = (more_clients, self._wider_window)
            case Cause.BATCH_DELAY | Cause.DISSEMINATION_BATCH_DELAY:
                steps = (longer_delay, more_clients, self._narrower_window, other_options)
            case Cause.BATCH_SIZE:
                steps = (more_clients, larger_batches, self._narrower_window, other_options)
            case Cause.CLIENT_ACTOR:
                steps = (self._more_client_actors, more_clients)
            case Cause.MACHINE | Cause.CLIENT_LINK:
                steps = (more_clients, other_options)
            case Cause.LAGGING_FOLLOWER:
                # A protocol that is not set to wait for the follower has the peak of its quorum.
                steps = (self._fewer_clients if is_system(self._asked.protocol) else more_clients,)
            case Cause.UNKNOWN:
                steps = (self._same_settings,)
            case Cause.BACKPRESSURE | Cause.OFFERED_RATE:  # The user has set these.
                steps = ()
            case _:
                assert_never(cause)
        return steps

    def _same_settings(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Change nothing after a run without replies: `fit_to_load` makes the next one longer."""
        yield config

    def _more_clients(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        yield self._sizing.change(config, {"clients": round_up(config.clients * factor)})

    def _more_of_everything(
        self, row: Run, config: RunConfig, factor: float
    ) -> Iterator[RunConfig]:
        """Raise the clients and the batch size together, and relieve a busy client actor."""
        if row["cpu_cores_busiest_client_actor"] >= REAL_SATURATED_SHARE:
            config = next(self._more_client_actors(config, factor))
        factor = min(factor, _REAL_LATENCY_S_MAX * row["throughput_rps"] / config.clients)
        if factor < _REAL_GROWTH_MIN:
            yield config
            return
        if self._sizing.has_batches:
            size_bytes = getattr(config, self._batch_settings.size)
            larger_bytes = min(2 ** round(math.log2(factor * size_bytes)), LARGE_BATCH_BYTES)
            config = self._sizing.change(config, {self._batch_settings.size: larger_bytes})
        yield from self._more_clients(config, factor)

    def _fewer_clients(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        yield self._sizing.change(config, {"clients": round_up(config.clients / 2)})

    def _more_client_actors(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        yield self._sizing.change(config, {"client_actors": 2 * config.client_actors})

    def _wider_window(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        window = getattr(config, self._batch_settings.window)
        if config.clients > window:  # Otherwise it is never full.
            yield from self._more_in_flight(config, self._batch_settings.window, factor)

    def _wider_leader_window(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        """Let the leader order the ids of more batches at once."""
        yield self._sizing.change(config, {"window": math.ceil(4 * config.window * factor)})

    def _narrower_window(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Make requests wait for each other, so that batches fill."""
        window = getattr(config, self._batch_settings.window)
        yield self._sizing.change(config, {self._batch_settings.window: window // 4})

    def _longer_delay(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        return self._sizing.longer_delay(config)

    def _other_options(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        return self._sizing.best_options(config)

    def _larger_batches(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        if self._sizing.has_batches:
            yield from self._more_in_flight(config, self._batch_settings.size, factor)

    def _more_in_flight(self, config: RunConfig, key: str, factor: float) -> Iterator[RunConfig]:
        """Raise a setting, and add the clients that fill the new space."""
        changed = self._sizing.change(config, {key: math.ceil(getattr(config, key) * factor)})
        growth = getattr(changed, key) / getattr(config, key)
        if growth > 1:
            yield from self._more_clients(changed, growth)


def _with_accepted(config: RunConfig, defaults: Change) -> RunConfig:
    """Apply each default that the protocol and the other settings accept."""
    for key, value in defaults.items():
        if not any(conflicts(changed := replace(config, **{key: value}))):
            config = changed
    return config


def _trial_key(config: RunConfig) -> tuple[object, ...]:
    """Return the values in which a new trial must differ from all earlier ones."""
    return tuple(getattr(config, key) for key in ("clients", *SHOWN_CHOICES))


def _most_promising_index(trials: Sequence[Trial], speedup_min: float) -> int:
    """Return the index of the trial from which to take the next step.

    That is the last one that raised the throughput, or that kept it and met a new bottleneck.
    """
    best_index = 0
    _, first_row = trials[0]
    seen_bottlenecks = {cause_of(first_row)}
    for index, (config, row) in enumerate(trials):
        rate_rps = _sustainable_rps(config, row)
        most_rps = _sustainable_rps(*trials[best_index])
        # Throughputs that differ by less than the factor `speedup_min` are a tie.
        is_faster = rate_rps >= speedup_min * most_rps
        is_as_fast = speedup_min * rate_rps >= most_rps
        if is_faster or (is_as_fast and cause_of(row) not in seen_bottlenecks):
            best_index = index
            seen_bottlenecks.add(cause_of(row))
    return best_index


def best_rps(trials: Sequence[Trial]) -> float:
    """Return the throughput of the trial that becomes the peak; nan if none has one."""
    valid = [(config, row) for config, row in trials if is_valid_run(row)]
    rate_rps = _best_trial(valid)[1]["throughput_rps"] if valid else 0.0
    return rate_rps or math.nan


def _best_trial(trials: Sequence[Trial]) -> Trial:
    """Return the first trial with about the highest throughput, preferring one that saturates."""
    most_rps = max(_sustainable_rps(*trial) for trial in trials)
    fastest = [trial for trial in trials if SPEEDUP_MIN * _sustainable_rps(*trial) >= most_rps]
    saturating = [(config, row) for config, row in fastest if is_peak(row)]
    return saturating[0] if saturating else fastest[0]


def _sustainable_rps(config: RunConfig, row: Run) -> float:
    """Return a trial's throughput; 0 after a burst, or if an external system cannot sustain it."""
    has_counted_a_burst = _correct_for_burst(config, row) is not None
    is_lagging = cause_of(row) is Cause.LAGGING_FOLLOWER and is_system(config.protocol)
    if has_counted_a_burst or is_lagging:
        return 0.0
    return float(row["throughput_rps"])


def _correct_for_burst(config: RunConfig, row: Run) -> RunConfig | None:
    """Return settings with fewer clients if a trial beat the capacity only by a burst of replies.

    Hosts may have done the work for one request of each client before the measurement begins, so it
    can count that many replies beyond the capacity. In a round, each client gets one reply, and
    often all get it at once. A measurement that lasts 4.2 rounds then counts five. With the new
    client count, it lasts as many whole rounds as were begun. Return None if there is no
    correction.
    """
    if "clients" not in config.tuned.split() or config.arrival_rate_rps:
        return None
    if not exceeds_capacity(row):
        return None
    _, measured_s = measured_window(row)
    possible_replies = row["capacity_rps"] * measured_s
    if row["completed"] > possible_replies + config.clients:  # Then the capacity is too low.
        return None
    begun_rounds = math.ceil(row["completed"] / config.clients)
    clients = min(math.ceil(possible_replies / begun_rounds), config.clients - 1)
    if clients < config.client_actors:
        return None
    return replace(config, clients=clients, dilation=row["dilation"])
