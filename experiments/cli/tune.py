"""`paxoscope tune`: find the best settings of each protocol without running a whole suite.

The axes of a suite are the values to choose from. The runs of each trial are stored like those of
`paxoscope run`. So finished runs are never repeated, and an interrupted search continues where it
ended.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
import optuna
from msgspec.structs import replace
from rich import box
from rich.table import Table

from actors.protocols.registry import PROTOCOLS
from actors.runtime.cores import available_cores
from experiments.cli.run import write_report
from experiments.errors import EXIT_FAILED, InputError
from experiments.results.store import ResultsWriter, Row
from experiments.runner.backends import backends_for, this_command
from experiments.runner.progress_display import format_measure
from experiments.runner.signals import with_hint
from experiments.runner.sweep import Backend, is_valid, pending_runs, plan_of, rows_of, run_all
from experiments.suite import Suite, expand, load_suite, repeats
from experiments.suite.run_config import KINDS, Value, format_value
from experiments.terminal import Terminal

SEED = 1
"""Random seed of the search. Equal results and numbers of trials at once lead to equal choices."""

ROUNDS_MIN = 10
"""Least number of times that the search learns from earlier trials."""


class Trial(NamedTuple):
    """A point that was tried: medians over its valid runs, or nan."""

    settings: dict[str, Value]
    throughput_rps: float
    latency_ms_p99: float


def run(
    path_or_name: str,
    overrides: Sequence[str],
    *,
    p99_ms: float,
    trials: int,
    out: Path | None,
    address: str | None,
) -> int:
    """Tune each protocol and case of a suite, and print the best settings; return the exit code.

    Raises InputError if the suite leaves nothing to choose, and RunFailed if nothing can be run.
    """
    suite = replace(load_suite(path_or_name, overrides), p99_ms_max=p99_ms, peak=False)
    if "backend" in suite.axes:
        raise InputError(f"{path_or_name}: backend: must be one value, not a list")
    parts = list(_parts(suite))
    if not all(part.axes for part in parts):
        example = "--set 'window=[1, 10, 50]'"
        raise InputError(f"{path_or_name}: has no settings to choose from; add some: {example}")
    console = Terminal()
    found: list[tuple[Suite, list[Trial]]] = []
    with (
        with_hint(lambda: f"all finished runs are saved; resume with: {this_command()}"),
        ResultsWriter(out or suite.default_folder, suite) as results,
    ):
        for part in parts:
            tried: list[Trial] = []
            found.append((part, tried))
            for trial in _search(part, results, p99_ms, trials, address):
                tried.append(trial)
                mark = " (best)" if _best(tried, p99_ms) is trial else ""
                console.print(f"{_name(part)}: {_describe(trial)}{mark}", soft_wrap=True)
    console.print(_table(found, p99_ms))
    write_report(results.folder)
    return 0 if all(_best(tried, p99_ms) for _, tried in found) else EXIT_FAILED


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
    if PROTOCOLS.find(next(suite.points()).protocol).coordinator is None:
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


def _best(tried: Sequence[Trial], p99_ms: float) -> Trial | None:
    """Return the trial with the highest throughput among those that are fast enough."""
    fast = [trial for trial in tried if trial.latency_ms_p99 <= p99_ms]
    return max(fast, key=lambda trial: (trial.throughput_rps, -trial.latency_ms_p99), default=None)


# --- Output -------------------------------------------------------------------------------------


def _name(suite: Suite) -> str:
    point = next(suite.points())
    return f"{point.protocol}, {point.case}" if point.case else point.protocol


def _describe(trial: Trial) -> str:
    settings = " ".join(f"{key}={format_value(value)}" for key, value in trial.settings.items())
    rate, p99 = (format_measure(key, getattr(trial, key)) for key in Trial._fields[1:])
    return f"{settings}: {rate} req/s, p99 {p99} ms"


def _table(found: Sequence[tuple[Suite, Sequence[Trial]]], p99_ms: float) -> Table:
    title = f"Highest throughput with a 99th percentile of at most {p99_ms:g} ms"
    table = Table(title=title, title_justify="left", box=box.SIMPLE_HEAD)
    table.add_column("protocol")
    for header in ("req/s", "p99 ms"):
        table.add_column(header, justify="right", no_wrap=True)
    table.add_column("settings", overflow="fold")
    table.add_column("tried", justify="right")
    for suite, tried in found:
        points = len(list(suite.points()))
        distinct = len({tuple(trial.settings.values()) for trial in tried})
        if best := _best(tried, p99_ms):
            measures = [format_measure(key, getattr(best, key)) for key in Trial._fields[1:]]
            settings = "\n".join(f"{k} = {format_value(v)}" for k, v in best.settings.items())
        else:
            measures, settings = ["", ""], "none is fast enough"
        table.add_row(_name(suite), *measures, settings, f"{distinct:,} of {points:,}")
    return table
