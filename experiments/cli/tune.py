"""`paxoscope tune`: search the settings with the highest throughput under a latency limit.

Each protocol and case of the suite has its own `TuningSearch`, which tries combinations of settings
in turn. This module prints a line per `Trial`, and then a table of the best trials.
"""

import sys
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from msgspec.structs import replace
from rich.table import Column, Table

from actors.notation.formatting import format_value
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.sweep import Sweep
from experiments.cli import options
from experiments.cli.report import write_report
from experiments.errors import EXIT_FAILED, InputError
from experiments.runner.outcome import print_outcome
from experiments.runner.preparation import prepare_sweep
from experiments.runner.progress.progress_display import brief
from experiments.runner.rerun import warn_of_other_hardware
from experiments.runner.suite_run import Command, print_nothing_to_run
from experiments.runner.tuning import TuningPlan, TuningSearch, TuningTrial, searches_of
from experiments.schema.measures import MEASURES
from experiments.schema.peak_roles import design_numbers
from experiments.storage.former_defaults import restate
from experiments.storage.placements import point_numbers
from experiments.storage.store import ResultsWriter, read_runs
from experiments.suite import Suite, load_suite
from experiments.suite.overrides import Overrides
from experiments.suite.parsing import check_top_level_value
from experiments.terminal import Terminal, numbers, titled_table

_SHOWN_MEASURES = "throughput_rps", "latency_ms_p99"


def run(
    path_or_name: str,
    overrides: Overrides,
    *,
    p99_ms: float,
    trials: int,
    out: Path | None,
    address: str | None,
) -> int:
    """Tune each protocol and case of a suite, and print the best settings; return the exit code."""
    if check_top_level_value("peak", overrides.get("peak", False)):
        reason = "does not apply to tune; use `paxoscope run --peak`"
        options.refuse_settings(overrides, ["peak"], reason)
    for key in ("p99_ms_max", "p99_limit_ms"):
        if key in overrides:
            options.note(f"--set {key} is ignored, because --p99-ms replaces it")
    console = Terminal()
    load = overrides.get("load", _load_of(path_or_name, overrides))
    of_tune = {"peak": False, "load": load, "p99_limit_ms": 0}
    sweep = prepare_sweep(path_or_name, out, console, {**overrides, **of_tune}, as_stated=True)
    sweep = sweep._replace(suite=replace(sweep.suite, p99_ms_max=p99_ms))
    suite, folder = sweep.suite, sweep.folder
    options.note_unused(suite, overrides)
    warn_of_other_hardware(console, sweep, sys.argv[1:], address)
    searches = searches_of(suite, trials)
    if (other := sweep.other_program()) and not _has_tried(folder, suite, searches):
        other = other._replace(has_answer=False)
    if not sweep.claim_folder(console, other):
        stored = Sweep.read(folder)
        print_outcome(console, stored)
        write_report(folder)
        return EXIT_FAILED if stored.points.empty else 0
    runs_per_round = suite.runs_per_point * max(search.round_size for search in searches)
    command = Command(
        suite.name, folder, console, address=address, parallel=runs_per_round, is_tuning=True
    )
    with command, ResultsWriter(folder, suite) as results:
        searches = searches_of(command.surveyed(suite, results), trials)
        command.drive(TuningPlan(searches, results, partial(_print_trial, console)), results)
        command.finish(results)
        if not command.has_run:
            print_nothing_to_run(console, suite.name)
    console.print(_best_settings_table(searches, p99_ms))
    write_report(folder)
    return 0 if all(search.best for search in searches) else EXIT_FAILED


def _load_of(path_or_name: str, overrides: Overrides) -> str:
    """Return "auto" if a suite leaves its rates to Paxoscope, and all its points have a peak."""
    try:
        suite = load_suite(path_or_name, overrides, restate)
    except InputError:  # Any other problem shows again with a fixed load.
        return ""
    return "" if any(point.arrival_rate_rps for point in suite.points()) else suite.load


def _has_tried(folder: Path, suite: Suite, searches: Sequence[TuningSearch]) -> bool:
    """Return whether a folder has at least as many trials as the searches would make."""
    runs = read_runs(folder)
    trial_numbers = design_numbers(runs) if suite.load else point_numbers(runs)
    return trial_numbers.nunique() >= sum(search.trials_max for search in searches)


def _print_trial(console: Terminal, search: TuningSearch) -> None:
    trial = search.trials[-1]
    mark = " (best so far)" if search.best is trial else ""
    console.print(f"{_search_name(search.suite)}: {_describe_trial(trial)}{mark}", soft_wrap=True)


def _search_name(suite: Suite) -> str:
    """Return the protocol of a search, and its case if it has one. All its points share both."""
    point = next(suite.points())
    return f"{point.protocol}, {point.case}" if point.case else point.protocol


def _describe_trial(trial: TuningTrial) -> str:
    settings = " ".join(f"{key}={format_value(value)}" for key, value in trial.settings.items())
    if Estimate.of(trial.point, "latency_ms_p99").is_overloaded:
        latency = "overloaded"
    else:
        latency = f"p99 {brief(trial.point, 'latency_ms_p99')} ms"
    result = f"{brief(trial.point, 'throughput_rps')} req/s, {latency}"
    return f"{settings}: {result}" if settings else result


def _best_settings_table(searches: Sequence[TuningSearch], p99_ms: float) -> Table:
    title = f"Highest throughput found with a p99 of at most {p99_ms:g} ms"
    measure_columns = numbers(*(MEASURES[key].brief for key in _SHOWN_MEASURES))
    columns = *measure_columns, Column("settings", overflow="fold")
    table = titled_table(title, "protocol", *columns, "tried", min_width=len(title))
    for search in searches:
        trial_count = len(search.trials)
        combination_count = len(list(search.suite.points()))
        if best := search.best:
            measures = [brief(best.point, key) for key in _SHOWN_MEASURES]
            lines = [f"{key} = {format_value(value)}" for key, value in best.settings.items()]
            settings = "\n".join(lines)
        else:
            measures = ["", ""]
            settings = "none meets the latency limit"
        table.add_row(
            _search_name(search.suite),
            *measures,
            settings,
            f"{trial_count:,} of {combination_count:,}",
        )
        if trial_count < combination_count:
            table.caption = "Untried points may be better. Raise --trials to try more."
    return table
