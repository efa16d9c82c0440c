"""Chooses the settings of each trial in a search for the peak throughput, and of the peak itself.

The first trial is the planner's guess. A trial's results name its bottleneck, such as too few
clients or a full window. The next trial takes one of the `steps` from the most promising trial so
far. The search ends near the capacity, or when steps stop helping. Real hosts have no computed
capacity, so there it ends when a step gains nothing at a saturated link, or two steps at a busy
CPU. Simulated hosts without limits have no peak, so there it ends when the client count is the only
bottleneck.

Later runs inherit the dilation that a run on Ray has needed. `Sizing` applies each change to the
settings that the user has not fixed, and derives timeouts and run times from the load.

Everything here is a function of the results so far, so an interrupted search continues from its
stored trials. The setting `peak_role` marks a run as a trial, as at the peak, or as below it.
"""

import math
from collections.abc import Collection, Sequence
from functools import cached_property
from itertools import chain

import numpy as np
from msgspec.structs import replace

from actors.protocols.traits import Trait
from actors.systems.registry import is_system
from experiments.analysis.warnings.fixes import Change
from experiments.runner.planning import margins, rates
from experiments.runner.planning.fairness import fair_settings
from experiments.runner.planning.method import DEFAULT_METHOD, Method
from experiments.runner.planning.peak import first_guess, guessed_rps
from experiments.runner.planning.sizing import Sizing, is_affordable, round_up
from experiments.runner.search.steps import Steps
from experiments.runner.search.trials import (
    Trial,
    best_trial,
    correct_for_burst,
    most_promising_index,
)
from experiments.schema.bottleneck import Cause, cause_of, is_peak
from experiments.schema.peak_roles import AT, BELOW, TRIAL, clients_first
from experiments.schema.rows import Run
from experiments.schema.validity import OK, is_valid_run
from experiments.suite import SHOWN_CHOICES
from experiments.suite.definition import without_keys
from experiments.suite.fitted import fit
from experiments.suite.run_config import (
    SYSTEM_SETTINGS,
    UNPLANNED_WINDOWS,
    WINDOWS,
    RunConfig,
    RunLength,
    conflicts,
    settings_with,
)

TUNED = tuple(sorted(settings_with(Trait.TUNED), key=clients_first))
"""The settings that a search may choose."""

_TUNED_FOR_SYSTEMS = ("clients", *(key for key in TUNED if key not in SYSTEM_SETTINGS))
"""The tunable settings of an external system, which keeps its own configuration."""

_LAGGING = "lagging_replicas"

REACHED_SHARE = 0.95
"""Share of the computed capacity at which a search ends."""

STALLS_MAX = 3
"""A search ends after this many consecutive trials without improvement."""

TRIALS_MAX = 12

BURST_RETRIES_MAX = 2
"""If this many retries with fewer clients also beat the capacity, a burst is not the reason."""

REAL_SPEEDUP_MIN = 1.1
"""The speedup that a step needs on real hosts, where equal trials differ by several percent."""

REAL_STALLS_MAX = 2
"""A search at a busy event loop ends after this many. One step may be too small for the noise."""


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
        self.has_peak = Sizing(asked, free, method).has_peak
        if not self.has_peak:  # Any further client would raise the throughput.
            free = [key for key in free if key not in ("clients", "client_actors")]
        self._sizing = Sizing(asked, free, method)
        fair = {}
        if method.is_fair and self._sizing.has_real_event_loops:
            can_pin = method.survey is not None and method.survey.can_pin
            can_pin &= not asked.soft_quota_cores
            fair = without_keys(fixed, fair_settings(can_pin=can_pin))
        self.asked = _with_accepted(replace(asked, tuned=" ".join([*free, *fair])), fair)
        """The user's point. Its `tuned` names the settings that the search chooses."""
        self.fixed = fixed
        self._method = method
        self.trial_length: RunLength = asked.run_length if "run_length" in fixed else "fixed"
        self.has_real_cpus = self._sizing.has_real_event_loops or self._sizing.is_system
        self._steps = Steps(self._sizing)
        self._speedup_min = (
            REAL_SPEEDUP_MIN if self._sizing.has_real_event_loops else margins.SPEEDUP_MIN
        )

    @property
    def _lifts_quota(self) -> bool:
        """Whether the reference rate runs without the soft quota, which the user did not set.

        With a p99 limit it keeps the quota, because all rates of the curve need the same hosts.
        """
        is_chosen = self.asked.soft_quota_cores > 0 and "soft_quota_cores" not in self.fixed
        return is_chosen and not self._method.has_limit

    @cached_property
    def _first_trial(self) -> RunConfig:
        trial = replace(self.asked, peak_role=TRIAL, run_length=self.trial_length)
        return first_guess(self._sizing, trial)

    @cached_property
    def guessed_peak_rps(self) -> float:
        """The throughput that the first trial is expected to reach."""
        return guessed_rps(self._sizing, self._first_trial)

    def next_trial(self, trials: Sequence[Trial]) -> RunConfig | None:
        """Return the settings to try after these trials, or None if the search has ended."""
        if not trials:
            return self._first_trial
        last_config, last_row = trials[-1]
        if not is_valid_run(last_row) or len(trials) >= TRIALS_MAX:
            return None
        if without_burst := self.without_burst(trials):
            return without_burst

        tried = {_trial_key(tried_config) for tried_config, _ in trials}
        promising_index = most_promising_index(trials, self._speedup_min)
        config, row = trials[promising_index]
        if self._is_final(row, stalls=len(trials) - promising_index - 1):
            return None
        if self._steps.is_at_busy_loop(row) and self._steps.is_at_busy_loop(last_row):
            config, row = last_config, last_row  # A plateau may end at a larger load.
        candidates = self._steps.after(config, row)
        if not is_peak(row):  # A slower trial may show the way on.
            candidates = chain(candidates, self._steps.after(last_config, last_row))
        for candidate in candidates:
            is_new = _trial_key(candidate) not in tried
            if is_new and is_affordable(candidate) and not any(conflicts(candidate)):
                return candidate
        return None

    @staticmethod
    def without_burst(trials: Sequence[Trial]) -> RunConfig | None:
        """Return the settings that repeat the last trial, if it counted a burst of replies."""
        config = correct_for_burst(*trials[-1])
        bursts = sum(correct_for_burst(*trial) is not None for trial in trials)
        if config is None or bursts > BURST_RETRIES_MAX or len(trials) >= TRIALS_MAX:
            return None
        return None if _trial_key(config) in {_trial_key(each) for each, _ in trials} else config

    def _is_final(self, row: Run, stalls: int) -> bool:
        """Return whether the search ends at a trial that `stalls` later trials did not beat."""
        cause = cause_of(row)
        if stalls >= STALLS_MAX or (cause is Cause.CLIENTS and not self.has_peak):
            return True
        if not self._sizing.has_real_event_loops:
            return is_peak(row) and row["throughput_rps"] >= REACHED_SHARE * row["capacity_rps"]
        # Real hosts have no computed capacity, so only a further step shows that they have no room.
        if self._steps.is_at_busy_loop(row):
            return stalls >= REAL_STALLS_MAX
        return stalls > 0 and (is_peak(row) or cause in (Cause.MACHINE, Cause.CLIENT_LINK))

    def chosen(self, trials: Sequence[Trial], *, is_precise: bool) -> RunConfig:
        """Return the settings of the peak, once the search has ended.

        With `is_precise`, the suite asks for a precision, so runs may take longer than trials.
        """
        last_config, last_row = trials[-1]
        if last_row["safety"] not in (OK, ""):  # A violation must not hide behind a peak.
            return replace(last_config, peak_role=AT)
        valid = [(config, row) for config, row in trials if is_valid_run(row)]
        if valid:
            config, row = best_trial(valid)
            config = replace(fit(config, {"dilation": row["dilation"]}), peak_role=AT)
            if (
                self._sizing.has_real_event_loops and row["throughput_rps"] > 0
            ):  # Its trials are short.
                config = self._sizing.fit_to_load(config, row["throughput_rps"])
        else:  # The first trial has failed, and its reason is the result.
            config, _ = trials[0]
        config = replace(config, peak_role=AT, run_length=self.asked.run_length)
        return self._lengthen(config) if is_precise else config

    def lower_loads(
        self, peak: RunConfig, peak_rps: float, count: int, stored: Collection[int] = ()
    ) -> set[int]:
        """Return up to `count` client counts below the peak, for a latency-throughput curve.

        The lowest is one client for each host. The others grow geometrically from below the knee
        of the curve, where requests begin to queue. `peak_rps` is nan if no trial was valid. A
        `stored` client count replaces the nearest one that has no run.
        """
        if "clients" not in self._sizing.free or not count or not peak_rps > 0:
            return set()
        fewest_clients = max(peak.replicas, peak.client_actors)
        # By Little's law, this many clients would reach the peak if no request had to queue.
        knee_clients = peak_rps * self._sizing.unloaded_latency_s(peak, peak_rps)
        second_fewest = max(2 * fewest_clients, min(knee_clients / 2, peak.clients / 8))
        up_to_peak = np.geomspace(second_fewest, peak.clients, count)[:-1]  # Without the peak.
        loads = {fewest_clients, *map(round_up, up_to_peak)}
        return prefer_stored([clients for clients in loads if clients < peak.clients], stored)

    def below(self, peak: RunConfig, peak_rps: float, clients: int) -> RunConfig:
        """Return the settings of the peak with fewer clients, and the run times that these need.

        The peak's windows suit only its long queues, so pilots choose those that are free.
        """
        windows = {key: UNPLANNED_WINDOWS[key] for key in WINDOWS if key in peak.tuned.split()}
        config = replace(peak, **windows, planned=" ".join(windows))
        config = replace(config, clients=clients, peak_role=BELOW)
        if not peak_rps > 0:  # It may be nan.
            return config
        config = self._sizing.change(config, self._sizing.run_times(config, peak_rps))
        return config if peak.run_length == "fixed" else self._lengthen(config)

    def at_rate(
        self,
        peak: RunConfig,
        peak_rps: float,
        rate_rps: float,
        *,
        is_precise: bool,
        is_brief: bool = False,
    ) -> RunConfig:
        """Return the settings of an open loop with the design of the peak.

        With `is_brief`, it ends after a fixed time, even if its p99 would need more requests.
        """
        config = rates.at_rate(peak, peak_rps, rate_rps, self._method.tail_requests)
        if is_brief and self._lifts_quota:  # Throttling would dominate a light load's latency.
            config = fit(config, {"soft_quota_cores": 0.0})
        if self._sizing.has_real_event_loops:
            config = rates.on_real_hosts(config, peak, peak_rps, is_reference=is_brief)
        if is_brief:
            duration_s = min(config.duration_s, margins.REAL_REFERENCE_DURATION_S_MAX)
            config = self._sizing.change(config, {"duration_s": duration_s})
        return self._lengthen(config) if is_precise else config

    @cached_property
    def correctable(self) -> frozenset[str]:
        """The settings that the fix of a warning may change."""
        is_open = _LAGGING not in (*self.fixed, *self.asked.tuned.split())
        lagging = [_LAGGING] if is_open and self._method.has_defaults else []
        return frozenset([*self._sizing.free, *lagging])

    def _lengthen(self, config: RunConfig) -> RunConfig:
        """Allow four times the warm-up and the duration, which a precision may need."""
        warmup_s = 4 * config.warmup_s
        duration_s = 4 * config.duration_s
        if config.run_length != "fixed":  # The run ends when it is steady, so more time is free.
            warmup_s = max(warmup_s, self.asked.warmup_s)
            duration_s = max(duration_s, self.asked.duration_s)
        return self._sizing.change(config, {"warmup_s": warmup_s, "duration_s": duration_s})


def prefer_stored(planned: Collection[int], stored: Collection[int]) -> set[int]:
    """Return the planned client counts. Any other stored count replaces the nearest missing one."""
    kept = {clients for clients in planned if clients in stored}
    missing = sorted({*planned} - kept)
    for clients in sorted({*stored} - kept)[: len(missing)]:
        distances = [abs(math.log(other / clients)) for other in missing]
        del missing[distances.index(min(distances))]
        kept.add(clients)
    return {*kept, *missing}


def _with_accepted(config: RunConfig, defaults: Change) -> RunConfig:
    """Apply each default that the protocol and the other settings accept."""
    for key, value in defaults.items():
        if not any(conflicts(changed := replace(config, **{key: value}))):
            config = changed
    return config


def _trial_key(config: RunConfig) -> tuple[object, ...]:
    """Return the values in which a new trial must differ from all earlier ones."""
    return tuple(getattr(config, key) for key in ("clients", *SHOWN_CHOICES))
