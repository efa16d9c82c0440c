"""Finds the best settings of each protocol without running a whole suite.

The axes of a suite are the values to choose from. The runs of each trial are stored like those of
any suite. So finished runs are never repeated, and an interrupted search resumes.
"""

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
import optuna
from msgspec.structs import replace

from actors.runtime.cores import available_cores
from actors.systems.registry import find_protocol
from experiments.errors import InputError
from experiments.results.store import ResultsWriter, Row
from experiments.runner.backends import backends_for
from experiments.runner.signals import with_hint
from experiments.runner.suite_run import this_command
from experiments.runner.sweep import Backend, is_valid, pending_runs, plan_of, rows_of, run_all
from experiments.suite import Suite, expand, repeats
from experiments.suite.run_config import KINDS, Value

SEED = 1
"""Random seed of the search. Equal results and numbers of trials at once lead to equal choices."""

ROUNDS_MIN = 10
"""Least number of times that the search learns from earlier trials."""


class Trial(NamedTuple):
    """A point that was tried: medians over its valid runs, or nan."""

    settings: dict[str, Value]
    throughput_rps: float
    latency_ms_p99: float


class Search(NamedTuple):
    """The trials of one protocol in one case. The axes of its suite are the choices."""

    suite: Suite
    trials: list[Trial]

    @property
    def best(self) -> Trial | None:
        """The trial with the highest throughput among those within the latency limit."""
        fast = [each for each in self.trials if each.latency_ms_p99 <= self.suite.p99_ms_max]
        return max(fast, key=lambda each: (each.throughput_rps, -each.latency_ms_p99), default=None)


def tune(
    suite: Suite,
    folder: Path,
    *,
    p99_ms: float,
    trials: int,
    address: str | None,
    on_trial: Callable[[Search], None],
) -> list[Search]:
    """Search each protocol and case of a suite, and call `on_trial` after each trial.

    Raise InputError if the suite leaves nothing to choose, and RunFailed if no run can start.
    """
    suite = replace(suite, p99_ms_max=p99_ms, peak=False)
    if "backend" in suite.axes:
        raise InputError(f"{suite.name}: backend: must be one value, not a list")
    searches = [Search(part, []) for part in _parts(suite)]
    if not all(search.suite.axes for search in searches):
        example = "--set 'window=[1, 10, 50]'"
        raise InputError(f"{suite.name}: has no settings to choose from; add some: {example}")
    with (
        with_hint(lambda: f"all finished runs are saved; resume with: {this_command()}"),
        ResultsWriter(folder, suite) as results,
    ):
        for search in searches:
            for trial in _search(search.suite, results, p99_ms, trials, address):
                search.trials.append(trial)
                on_trial(search)
    return searches


def _parts(suite: Suite) -> Iterator[Suite]:
    """Yield a suite for each case and protocol, with the axes to choose from."""
    for case, settings in (suite.cases or {"": {}}).items():
        for protocol in suite.axes.get("protocol", [""]):
            part = replace(
                suite,
                base=suite.base | ({"protocol": protocol} if protocol else {}),
                axes={
                    key: values
                    for key, values in suite.axes.items()
                    if key != "protocol" and key not in settings
                },
                cases={case: settings} if suite.cases else {},
            )
            yield _with_own_batches(part)


def _with_own_batches(suite: Suite) -> Suite:
    """Replace the settings of batches by those with the same effect in the protocol of a suite.

    S-Paxos and Mandator batch requests when they disseminate them, and order only the ids of these
    batches. So a window of 10 becomes a `dissemination_window` of 10.
    """
    if not find_protocol(next(suite.points()).protocol).orders_ids:
        return suite
    free = KINDS.keys() - suite.axes.keys()
    axes = {
        own if (own := f"dissemination_{key}") in free else key: values
        for key, values in suite.axes.items()
    }
    return replace(suite, axes=axes)


def _search(
    suite: Suite, results: ResultsWriter, p99_ms: float, trials: int, address: str | None
) -> Iterator[Trial]:
    """Try points of a suite, and prefer those that are likely to have a high throughput."""
    optuna.logging.set_verbosity(optuna.logging.ERROR)
    study = optuna.create_study(direction="maximize", sampler=optuna.samplers.TPESampler(seed=SEED))
    point = next(suite.points())
    ((backend, _),) = backends_for(repeats(suite, point), address)
    cores = available_cores() if point.backend == "simulation" else 1
    at_once = max(1, min(cores, trials // ROUNDS_MIN))  # Guesses cost more than idle cores.
    with backend:
        for first in range(0, trials, at_once):
            asked = [study.ask() for _ in range(min(at_once, trials - first))]
            choices = [
                {
                    key: values[trial.suggest_int(key, 0, len(values) - 1)]
                    for key, values in suite.axes.items()
                }
                for trial in asked
            ]
            found = _measure(suite, choices, backend, results)
            for trial, measured in zip(asked, found, strict=True):
                if np.isfinite(measured.latency_ms_p99):
                    trial.set_constraint("p99_ms", measured.latency_ms_p99 - p99_ms)
                    study.tell(trial, measured.throughput_rps)
                else:
                    study.tell(trial, state=optuna.trial.TrialState.FAIL)
                yield measured


def _measure(
    suite: Suite, choices: Sequence[dict[str, Value]], backend: Backend, results: ResultsWriter
) -> list[Trial]:
    """Run the unfinished runs of some points of a suite, and return all of these points."""
    points = [replace(suite, base=suite.base | settings, axes={}) for settings in choices]
    # Several trials may choose the same point.
    missing = {run.run_id: run for point in points for run in pending_runs(point, results)}
    while missing:
        run_all(suite, list(missing.values()), backend=backend, results=results)
        inexact = points if suite.precision else []
        missing = {run.run_id: run for point in inexact for run in plan_of(point, results).expected}
    return [
        _summarise(settings, [*rows_of(expand(point), results).values()])
        for settings, point in zip(choices, points, strict=True)
    ]


def _summarise(settings: dict[str, Value], rows: Sequence[Row]) -> Trial:
    valid = [row for row in rows if is_valid(row)]
    medians = (
        float(np.median([row[key] for row in valid])) if valid else float("nan")
        for key in ("throughput_rps", "latency_ms_p99")
    )
    return Trial(settings, *medians)
