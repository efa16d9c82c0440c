"""Searches the peak throughput of each point of a suite.

The `Search` of a point runs one trial after the other, whose settings `peak_settings` chooses.
`PeakPlan` hands out the trials of all searches of a suite.

When all searches have ended, the suite becomes an ordinary one, whose points have the settings that
were found (`suite_at_peaks`). Its repeats and its precision apply only to these points. Beside the
peak, they include *lower loads*: fewer clients with their own windows, for a curve.

For each of these points, a search first asks the folder's `History`, and the planner only if
the folder has no answer. So a new sweep and a resumed one take the same path.
"""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property, lru_cache
from itertools import chain
from operator import itemgetter
from typing import Any, NamedTuple

from msgspec.structs import asdict, replace

from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.given_loads import points_with_given_load
from experiments.runner.judge import Retry
from experiments.runner.plan import Forecast, Plan
from experiments.runner.planning import margins
from experiments.runner.planning.method import Method
from experiments.runner.planning.simulation_cost import run_s
from experiments.runner.search.peak_settings import PeakSettings
from experiments.runner.search.trials import Trial, best_rps, best_trial
from experiments.schema.peak_roles import AT, BELOW, TRIAL
from experiments.schema.questions import LOAD_SETTINGS, Question
from experiments.schema.rows import Run, cell
from experiments.schema.validity import OK, is_valid_run
from experiments.storage.history import History
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.fitted import asked_values, fit
from experiments.suite.run_config import RunConfig

TRIALS_AFTER_FIRST = margins.TRIALS_MEAN - 1
"""The expected number of remaining trials when a search runs its first trial."""

TRIALS_AFTER_LATER = 3.0
"""The expected number of remaining trials when a search runs any later trial."""


class _Stored(NamedTuple):
    """Settings with which a question was measured, and the answer of each repeat."""

    config: RunConfig
    rows: list[Run]


class Search:
    """The search for the peak of one point.

    `loads` are the client counts that the user has asked for. They are measured after the
    search, like the lower loads.
    """

    def __init__(
        self,
        suite: Suite,
        settings: PeakSettings,
        loads: Sequence[int],
        corrections: Corrections,
        *,
        retries_trials: bool = False,
    ) -> None:
        self._suite = suite
        self._settings = settings
        self._loads = loads
        self._corrections = corrections
        self._history = corrections.history
        self.trials = self._stored_trials(retries_failure=retries_trials)
        self.next: RunSpec | None = None
        """The trial that runs next or is under way; None when the search has ended."""
        self._plan_next_trial()

    def _stored_trials(self, *, retries_failure: bool) -> list[Trial]:
        """Return the stored trials. A failure ends a search, until the next command retries it."""
        trial = replace(self._settings.asked, peak_role=TRIAL)
        stored = self._stored(replace(trial, run_length=self._settings.trial_length))
        trials = [(each.config, each.rows[-1]) for each in stored]
        return [
            (config, row)
            for config, row in trials
            if row["outcome"] == OK
            or (row is trials[-1][1] and (self._history.was_tried(row) or not retries_failure))
        ]

    def _stored(self, asked: RunConfig) -> list[_Stored]:
        """Return the settings with which a question was measured, the latest last."""
        attempts = self._history.at(Question.of(asked))
        by_settings: dict[str, list[Run]] = {}
        for row in self._history.answers_among(attempts):
            if row["run_length"] in ("fixed", asked.run_length):
                by_settings[row["settings_id"]] = [*by_settings.pop(row["settings_id"], ()), row]
        # A retry may have raised the dilation, so the first attempt shows what was planned.
        first = {row["settings_id"]: row for row in reversed(attempts)}
        return [_Stored(_with_choices(asked, first[key]), by_settings[key]) for key in by_settings]

    def stored_loads(self, role: str) -> set[float]:
        """Return the client counts, or the request rates, that have a finished run."""
        rows = self._history.in_role(Question.of(replace(self._settings.asked, peak_role=role)))
        answers = self._history.answers_among(rows)
        return {cell(row, LOAD_SETTINGS[role]) for row in answers if row["outcome"] == OK}

    def correction(self, row: Run) -> Retry | None:
        """Return the retry that the result of the `next` trial will cause, if any."""
        assert self.next is not None
        if config := self._settings.without_burst([*self.trials, (self.next.config, row)]):
            reason = "a burst of replies took it above the computed capacity"
            return Retry(reason, {"clients": config.clients})
        return None

    def add(self, row: Run) -> None:
        """Record the result of the `next` trial."""
        assert self.next is not None
        self.trials.append((self.next.config, row))
        for cached in ("peak", "peak_rps"):
            self.__dict__.pop(cached, None)
        self._plan_next_trial()

    def _plan_next_trial(self) -> None:
        config = self._settings.next_trial(self.trials)
        self.next = run_of(self._suite, config) if config else None

    @property
    def has_peak(self) -> bool:
        """Whether any resource can saturate. Otherwise `peak` is only a lower bound."""
        return self._settings.has_peak

    @property
    def has_real_cpus(self) -> bool:
        """Whether the planner knows neither the limits of its hosts nor their costs."""
        return self._settings.has_real_cpus

    @property
    def guessed_peak_rps(self) -> float:
        """The peak that is expected before the first trial, for the estimate of the time."""
        return self._settings.guessed_peak_rps

    @cached_property
    def peak(self) -> RunConfig:
        """The settings of the peak: the stored ones, or else those of the best trial so far."""
        return self._answer(self._chosen) if self.trials else self._chosen

    @property
    def _chosen(self) -> RunConfig:
        """The settings of the best trial so far or, before any, of the first."""
        if not self.trials:
            assert self.next is not None
            return self.next.config
        return self._settings.chosen(self.trials, is_precise=self._suite.precision > 0)

    @cached_property
    def peak_rps(self) -> float:
        """The throughput of the earliest run at the peak, or else of the best trial; maybe nan.

        The best of several short trials is biased upwards. Further repeats do not count, nor do the
        longer runs of a precision, so that adding either changes no rate.
        """
        if not self.trials:
            return math.nan
        stored = self._measured(self._chosen)
        too_short = [each.config for each in stored if self._is_too_short(each, self._chosen)]
        rows = (row for peak in (self.peak, *too_short[-1:]) for row in self.valid_rows(peak))
        confirmed = min(rows, key=itemgetter("round", "repeat"), default=None)
        return (confirmed and confirmed["throughput_rps"]) or best_rps(self.trials)

    def valid_rows(self, point: RunConfig) -> list[Run]:
        """Return the valid runs of one of its points, up to the suite's `repeats`."""
        return list(self._corrections.valid_rows(point))

    def points(self) -> Iterator[RunConfig]:
        """Yield the lower loads and then the peak, once the search has ended."""
        peak = self._chosen
        rates = [row["throughput_rps"] for _, row in self.trials if is_valid_run(row)]
        most_rps = max(rates, default=math.nan)
        stored = [int(clients) for clients in self.stored_loads(BELOW)]
        loads = self._settings.lower_loads(peak, most_rps, self._suite.loads_below_peak, stored)
        for clients in sorted({*loads, *self._loads} - {peak.clients}):
            yield self._answer(self._settings.below(peak, most_rps, clients), kept=["clients"])
        yield self.peak

    def at_rate(self, peak_rps: float, rate_rps: float, *, is_reference: bool = False) -> RunConfig:
        """Return the settings of an open loop with the design of the `peak`.

        A light reference rate may be very low, so on real hosts its length is bounded.
        """
        is_brief = is_reference and self.has_real_cpus
        planned = self._settings.at_rate(
            self.peak, peak_rps, rate_rps, is_precise=self._suite.precision > 0, is_brief=is_brief
        )
        return self._answer(planned, kept=["duration_s"] if is_brief else [])

    def _answer(self, planned: RunConfig, kept: Collection[str] = ()) -> RunConfig:
        """Return the settings that answer the same question as the `planned` ones.

        They are the latest stored ones, if there are any. A warning may correct them,
        except for the `kept` settings.
        """
        stored = [each for each in self._measured(planned) if not self._is_too_short(each, planned)]
        *replaced, latest = [each.config for each in stored] or [planned]
        open_keys = self._settings.correctable.difference(kept)
        return self._corrections.latest(latest, open_keys, made=len(replaced))

    def _measured(self, planned: RunConfig) -> list[_Stored]:
        """Return the settings that gave an answer to the question of `planned`, unless outdated.

        A search continues if it retries a failed trial. If it then finds a better peak, the runs
        that followed from the old peak no longer describe it.
        """
        asked = replace(self._settings.asked, peak_role=planned.peak_role)
        if load_key := LOAD_SETTINGS.get(planned.peak_role):
            asked = replace(asked, **{load_key: getattr(planned, load_key)})
        stored = [
            each for each in self._stored(asked) if any(row["outcome"] == OK for row in each.rows)
        ]
        valid = [trial for trial in self.trials if is_valid_run(trial[1])]
        if not (stored and valid):
            return stored
        _, best = best_trial(valid)
        return [each for each in stored if each.rows[-1]["round"] > best["round"]]

    def _is_too_short(self, stored: _Stored, planned: RunConfig) -> bool:
        """Return whether the suite has gained a precision, which needs longer runs."""
        return self._suite.precision > 0 and stored.config.duration_s < planned.duration_s

    def urgency(self) -> float:
        """Return the priority of the `next` trial.

        A long simulation would leave cores idle if it started last. Live trials take turns, so that
        a drifting machine favours no protocol.
        """
        assert self.next is not None
        config = self.next.config
        return run_s(config) if config.backend == "simulation" else -len(self.trials)

    def forecast(self) -> Forecast:
        """Return the next trial, which also stands for later trials and the runs of `points`."""
        assert self.next is not None
        chosen_loads = 1 + self._suite.loads_below_peak if self.has_peak else 1
        runs = self._suite.repeats_min * (len(self._loads) or chosen_loads)
        trials = TRIALS_AFTER_LATER if self.trials else TRIALS_AFTER_FIRST
        if self.next.config.backend != "simulation":  # A simulated trial is also a run of `points`.
            trials += 1
        if self.has_real_cpus:  # Their trials are shorter than the runs that follow.
            trials = TRIALS_AFTER_LATER + runs * (1 / margins.REAL_TRIAL_SHARE - 1)
        return Forecast(self.next, runs, trials, may_grow=True, may_be_stored=True)

    def runs_after_trials(self) -> list[RunSpec]:
        """Return the runs of `points` that no trial has already executed."""
        runs = [
            run_of(self._suite, point, repeat)
            for point in self.points()
            for repeat in range(self._suite.repeats_min)
        ]
        return [run for run in runs if not repeats_a_trial(run)]


def _with_choices(asked: RunConfig, row: Run) -> RunConfig:
    """Return the settings of a question with the values that were chosen for one of its runs."""
    keys = {*asked.tuned.split(), "fitted", *asked_values(row["fitted"])}
    chosen = {key: cell(row, key) for key in keys.difference(row["planned"].split())}
    return fit(replace(asked, **chosen, planned=row["planned"]), {"dilation": row["dilation"]})


class SuiteAtPeaks(Suite, frozen=True, kw_only=True):
    """A suite whose points are those that its plan has found."""

    found: tuple[RunConfig, ...]

    def points(self) -> Iterator[RunConfig]:
        """Yield the points of each search, its peak last."""
        return iter(self.found)


def with_points(suite: Suite, points: Iterable[RunConfig]) -> Suite:
    """Return a suite that has these points instead of its own, and searches no peaks."""
    fields: dict[str, Any] = asdict(suite) | {"peak": False, "load": ""}
    return SuiteAtPeaks(**fields, found=tuple(points))


class PeakPlan(Plan):
    """The searches of a suite, continued from the `history` of its folder.

    With `retries_trials`, a search whose trial has failed in an earlier command goes on.
    """

    def __init__(self, suite: Suite, history: History, *, retries_trials: bool = False) -> None:
        self.suite = suite
        self.corrections = Corrections(suite, history)
        self.searches = [
            Search(suite, settings, loads, self.corrections, retries_trials=retries_trials)
            for settings, loads in _searched_points(suite)
        ]
        self._under_way: dict[str, Search] = {}
        self.next_stage: list[Forecast] = []
        """The runs that are known to follow the trials."""

    def ready(self) -> list[RunSpec]:
        """Return the next trial of each search that has not ended."""
        return [search.next for search in self.searches if search.next is not None]

    def steps(self) -> list[list[RunConfig]]:
        """Return the points of the finished searches, in groups that depend only on earlier ones.

        Points with faults have no search.
        """
        finished = [search for search in self.searches if search.next is None]
        found_points = [point for search in finished for point in search.points()]
        return [found_points + list(points_with_given_load(self.suite, self.corrections))]

    def known_points(self) -> Iterator[RunConfig]:
        """Yield a trial of each search, and the points that are known or expected to follow."""
        for search in self.searches:
            yield search.next.config if search.next else search.trials[0][0]
        yield from chain(*self.steps())

    @property
    def reference_rate_rps(self) -> float:
        """The rate at which readers are to compare latency; 0 if they need not be told."""
        return 0.0

    def after_steps(self) -> Iterator[Forecast]:
        """Yield the runs that the results of the `steps` are expected to add."""
        return iter(())

    def suite_at_peaks(self) -> Suite:
        """Return the suite with the points of all `steps`."""
        return with_points(self.suite, chain(*self.steps()))

    def with_earlier_results(self, runs: Iterable[RunSpec]) -> list[RunSpec]:
        """Return runs of the `steps`, with what they need to know of earlier steps."""
        return list(runs)

    def ask(self, backends: Collection[str]) -> RunSpec | None:
        """Hand out the most urgent pending trial."""
        waiting = [
            search
            for search in self.searches
            if (trial := search.next) and trial.run_id not in self._under_way
            if trial.config.backend in backends
        ]
        if not waiting:
            return None
        search = max(waiting, key=Search.urgency)
        assert search.next is not None
        self._under_way[search.next.run_id] = search
        return search.next

    def correction(self, run: RunSpec, row: Run, /) -> Retry | None:
        """Return the correction of a trial by its search."""
        return self._under_way[run.run_id].correction(row)

    def tell(self, run: RunSpec, row: Run) -> None:
        """Let the search of this trial choose its next trial, or end."""
        search = self._under_way.pop(run.run_id)
        search.add(row)
        if search.next is None:
            self.next_stage += map(Forecast, search.runs_after_trials())

    def forecast(self) -> list[Forecast]:
        """Return the unfinished searches, and the runs that follow the finished ones."""
        return [search.forecast() for search in self.searches if search.next] + self.next_stage


_cached_settings = lru_cache(maxsize=4096)(PeakSettings)
"""A cache, because choosing a first trial is slow, and the plan of a suite is built many times."""


def _searched_points(suite: Suite) -> Iterator[tuple[PeakSettings, list[int]]]:
    """Yield each search with the user's client counts. These alone make no further search."""
    # The key is a point with a placeholder for its clients, and the settings that the user fixed.
    client_counts_by_point: dict[tuple[RunConfig, frozenset[str]], list[int]] = {}
    for point, fixed_keys in suite.asked():
        if not point.faults:
            without_clients = replace(point, clients=1)
            key = without_clients, fixed_keys
            client_counts_by_point.setdefault(key, []).append(point.clients)
    for (point, fixed_keys), client_counts in client_counts_by_point.items():
        asked = replace(point, clients=max(client_counts))
        settings = _cached_settings(asked, fixed_keys, Method.of(suite))
        asked_loads = client_counts if "clients" in fixed_keys else []
        yield settings, asked_loads


def repeats_a_trial(run: RunSpec) -> bool:
    """Return whether a run is the first repeat at a simulated peak.

    It has the settings and the seed of the best trial, so it would have the same result.
    """
    return run.config.peak_role == AT and run.config.backend == "simulation" and not run.repeat
