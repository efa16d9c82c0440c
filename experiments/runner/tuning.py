"""Finds the settings with the highest throughput under a latency limit, for each protocol.

Instead of running all points of a suite, a search lets Optuna, a library for black-box
optimization, choose some of them: the trials. Each protocol and each case of the suite has a
search of its own.

`TuningPlan` takes the searches in turn. Each of its stages is a round: a `_Sampler` chooses a few
points, and learns from their results before it chooses the next ones.

With `load = "auto"`, a trial is an automatic sweep of one point, with the latency limit. Its result
is the highest request rate within that limit.

The runs of each trial are stored like those of any suite. So finished runs are never repeated, and
an interrupted search resumes.
"""

import math
from collections import deque
from collections.abc import Callable, Generator, Iterator, Sequence
from functools import partial
from itertools import product
from operator import attrgetter
from typing import Final, NamedTuple

import optuna
from msgspec.structs import replace

from actors.runtime.cores import available_cores
from actors.systems.registry import find_protocol
from experiments.analysis.best_trials import TIE_BREAKERS, trial_rank
from experiments.analysis.curves.curve import Curve
from experiments.analysis.estimates.estimate import is_at_most
from experiments.analysis.estimates.points import summarise
from experiments.errors import InputError
from experiments.runner.plan import Forecast, Plan, StagedPlan
from experiments.runner.review import rows_of
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.runner.search.peak_search import with_points
from experiments.runner.suite_plan import SuitePlan, resolved
from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import Point
from experiments.schema.validity import is_valid_run
from experiments.storage.counting import kept_attempts
from experiments.storage.history import History
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec, Suite, repeats
from experiments.suite.run_config import RunConfig, Value

SEED = 1
"""The seed of Optuna. Given the same results and round size, a search repeats its choices."""

ROUNDS_MIN = 10
"""The fewest rounds that a search aims at. A round is a set of trials that run in parallel."""

_LATENCY: Final = "latency_ms_p99"

_Round = Generator[Plan, None, Sequence[Point]]
"""Yields the plan for some trials, and then returns the medians of each."""


class TuningTrial(NamedTuple):
    """A point that was tried, with the medians of its valid runs. They are nan if it has none."""

    settings: dict[str, Value]
    throughput_rps: float
    latency_ms_p99: float
    point: Point
    """The medians of all its measures, and the columns that show if one is only a lower bound."""
    config: RunConfig

    @property
    def rank(self) -> tuple[Value, ...]:
        """Its `trial_rank`."""
        return trial_rank(self.point, attrgetter(*TIE_BREAKERS)(self.config))

    def is_within(self, p99_ms: float) -> bool:
        """Return whether the p99 latency is known to be at most `p99_ms`."""
        return is_at_most(self.point, _LATENCY, p99_ms)


class TuningSearch(NamedTuple):
    """The trials of one protocol in one case. The axes of its suite are the choices."""

    suite: Suite
    trials: list[TuningTrial]
    trials_max: int

    @property
    def round_size(self) -> int:
        """The trials per round. They cannot learn from each other, so cores may be left idle."""
        is_parallel = next(self.suite.points()).backend == "simulation" and not self.suite.load
        cores = available_cores() if is_parallel else 1
        return max(1, min(cores, self.trials_max // ROUNDS_MIN))

    @property
    def best(self) -> TuningTrial | None:
        """The trial with the lowest `rank` among those within the latency limit."""
        allowed = [trial for trial in self.trials if trial.is_within(self.suite.p99_ms_max)]
        return min(allowed, key=attrgetter("rank"), default=None)


def searches_of(suite: Suite, trials: int) -> list[TuningSearch]:
    """Return a search of at most `trials` trials per protocol and case. Raise InputError."""
    if "backend" in suite.axes:
        raise InputError(f"{suite.name}: backend: must be one value, not a list")
    searches = [
        TuningSearch(part, [], min(trials, math.prod(map(len, part.axes.values()))))
        for part in _suites_to_search(suite)
    ]
    if not (suite.load or all(search.suite.axes for search in searches)):
        example = "--set 'window=[1, 10, 50]'"
        raise InputError(f"{suite.name}: has no settings to tune; add some: {example}")
    return searches


class TuningPlan(StagedPlan):
    """Fills in the trials of some searches, and calls `on_trial` after each trial."""

    def __init__(
        self,
        searches: Sequence[TuningSearch],
        results: ResultsWriter,
        on_trial: Callable[[TuningSearch], None],
    ) -> None:
        super().__init__(searches[0].suite, self._passes())
        self._searches = searches
        self._results = results
        self._is_resumed = bool(results.history.rows)
        self._on_trial = on_trial
        self._unchosen = [search.trials_max for search in searches]

    def forecast(self) -> list[Forecast]:
        """Return the current round. The middle of each axis stands for the unchosen trials."""
        forecast = super().forecast()
        for index, trials in enumerate(self._unchosen):
            suite = self._searches[index].suite
            middle = {key: values[len(values) // 2] for key, values in suite.axes.items()}
            sample = RunSpec(f"unchosen-{index}", _point_with(suite, middle), repeat=0)
            if suite.load:
                of_trial = EqualLoadPlan(_rate_search(suite, middle), History()).forecast()
            else:
                of_trial = [Forecast(sample, may_be_stored=self._is_resumed)] * suite.repeats_min
            forecast += trials * of_trial
        return forecast

    def _passes(self) -> Iterator[Plan]:
        """Yield all rounds, and again if a growing cluster has left the early trials misplaced."""
        history = self._results.history

        def misplaced() -> set[str]:
            kept = kept_attempts(history.rows.values())
            return {row["run_id"] for row in filter(history.is_misplaced, kept)}

        seen = misplaced()
        yield from self._rounds()
        while not misplaced() <= seen:
            seen |= misplaced()
            self._unchosen = [search.trials_max for search in self._searches]
            yield from self._rounds()

    def _rounds(self) -> Iterator[Plan]:
        for index, search in enumerate(self._searches):
            suite = search.suite
            sampler = _Sampler(suite)
            search.trials.clear()
            while size := min(search.round_size, self._unchosen[index]):
                self._unchosen[index] -= size
                choices = [sampler.choose() for _ in range(size)]
                measure = self._at_highest_rates if suite.load else self._at_given_loads
                points = yield from measure(suite, choices)
                for settings, point in zip(choices, points, strict=True):
                    config = _point_with(suite, settings)
                    trial = TuningTrial(settings, point[THROUGHPUT], point[_LATENCY], point, config)
                    sampler.learn(trial)
                    search.trials.append(trial)
                    self._on_trial(search)

    def _at_given_loads(self, suite: Suite, choices: Sequence[dict[str, Value]]) -> _Round:
        points = [_point_with(suite, settings) for settings in choices]
        yield SuitePlan(with_points(_with_protocol_axis(suite), points), self._results)
        return self._medians(suite, points)

    def _at_highest_rates(self, suite: Suite, choices: Sequence[dict[str, Value]]) -> _Round:
        (settings,) = choices
        sweep = _rate_search(suite, settings)
        yield SuitePlan(sweep, self._results)
        loads = sorted(resolved(sweep, self._results).points(), key=attrgetter("arrival_rate_rps"))
        curve = Curve(self._medians(suite, loads))
        met = curve.within(suite.p99_ms_max).met
        return [met] if met else curve.sustained[:1] or summarise([[]])

    def _medians(self, suite: Suite, points: Sequence[RunConfig]) -> Sequence[Point]:
        rows_by_point = [rows_of(repeats(suite, point), self._results.history) for point in points]
        return summarise([list(filter(is_valid_run, rows.values())) for rows in rows_by_point])


def _suites_to_search(suite: Suite) -> Iterator[Suite]:
    """Yield a suite for each case and protocol, with the axes to choose from."""
    # The name "" stands in for the case, or the protocol, of a suite that does not list several.
    for case, case_settings in (suite.cases or {"": {}}).items():
        cases = {case: case_settings} if suite.cases else {}
        fixed_keys = {"protocol", *case_settings}
        axes = {key: values for key, values in suite.axes.items() if key not in fixed_keys}
        for protocol in suite.axes.get("protocol", [""]):
            base = (suite.base | {"protocol": protocol}) if protocol else suite.base
            yield _with_dissemination_axes(replace(suite, base=base, axes=axes, cases=cases))


def _with_dissemination_axes(suite: Suite) -> Suite:
    """Return a suite whose axis `window` limits the request batches of its protocol.

    S-Paxos and Mandator batch requests when they disseminate them, and order only the ids of these
    batches. For them, the axis is renamed to `dissemination_window`.
    """
    if not find_protocol(next(suite.points()).protocol).orders_ids:
        return suite
    if "dissemination_window" in suite.axes:
        return suite
    renamed = {"window": "dissemination_window"}
    axes = {renamed.get(key, key): values for key, values in suite.axes.items()}
    return replace(suite, axes=axes)


def _with_protocol_axis(suite: Suite) -> Suite:
    """Add the protocol to the axes of a search, by which its runs are named."""
    return replace(suite, axes={"protocol": [next(suite.points()).protocol], **suite.axes})


def _rate_search(suite: Suite, settings: dict[str, Value]) -> Suite:
    axes = {key: [value] for key, value in settings.items()}
    return _with_protocol_axis(replace(suite, axes=axes, p99_limit_ms=suite.p99_ms_max))


def _point_with(suite: Suite, settings: dict[str, Value]) -> RunConfig:
    return next(replace(suite, base=suite.base | settings, axes={}).points())


class _Sampler:
    """Chooses the next point of a suite, and prefers those likely to have a high throughput.

    It uses Optuna's ask-and-tell interface. `choose` asks the sampler for an `optuna.Trial`, which
    picks an index on each axis. `learn` tells it the results, in the order of the choices.
    """

    def __init__(self, suite: Suite) -> None:
        optuna.logging.set_verbosity(optuna.logging.ERROR)
        sampler = optuna.samplers.TPESampler(seed=SEED)
        self._sweep = optuna.create_study(direction="maximize", sampler=sampler)
        self._suite = suite
        self._tried: set[tuple[int, ...]] = set()
        """Each choice so far, as the index of its value on each axis."""
        self._under_way: deque[optuna.Trial] = deque()
        """Optuna's trials that have no result yet, the oldest first."""

    def choose(self) -> dict[str, Value]:
        """Return settings that were not tried yet: the sampler's choice, or the nearest to it."""
        axes = self._suite.axes
        optuna_trial, indexes = self._ask()
        if indexes in self._tried:
            # Discard the duplicate, and make Optuna pick the nearest untried point instead.
            self._sweep.tell(optuna_trial, state=optuna.trial.TrialState.FAIL)
            nearest = self._nearest_untried(indexes)
            self._sweep.enqueue_trial(dict(zip(axes, nearest, strict=True)))
            optuna_trial, indexes = self._ask()
        self._tried.add(indexes)
        self._under_way.append(optuna_trial)
        return {key: axes[key][index] for key, index in zip(axes, indexes, strict=True)}

    def _ask(self) -> tuple[optuna.Trial, tuple[int, ...]]:
        """Return a new trial of the sampler, and the index that it chooses on each axis."""
        trial = self._sweep.ask()
        axes = self._suite.axes.items()
        return trial, tuple(trial.suggest_int(key, 0, len(values) - 1) for key, values in axes)

    def _nearest_untried(self, indexes: tuple[int, ...]) -> tuple[int, ...]:
        grid = product(*(range(len(values)) for values in self._suite.axes.values()))
        untried = (choice for choice in grid if choice not in self._tried)
        return min(untried, key=partial(math.dist, indexes))

    def learn(self, measured: TuningTrial) -> None:
        """Tell the sampler the result of the oldest choice that has no result yet."""
        optuna_trial = self._under_way.popleft()
        if math.isnan(measured.throughput_rps):
            self._sweep.tell(optuna_trial, state=optuna.trial.TrialState.FAIL)
            return
        limit_ms = self._suite.p99_ms_max
        excess_ms = measured.latency_ms_p99 - limit_ms
        # Optuna takes a constraint above 0 as violated.
        if measured.is_within(limit_ms) or excess_ms > 0:
            optuna_trial.set_constraint("p99_ms", excess_ms)
        else:  # The latency is nan, or only a lower bound. It counts as twice the limit.
            optuna_trial.set_constraint("p99_ms", limit_ms)
        self._sweep.tell(optuna_trial, measured.throughput_rps)
