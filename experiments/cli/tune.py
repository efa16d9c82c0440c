"""`paxoscope tune`: print the trials of a search for the best settings, and its results."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path

from rich.table import Column, Table

from experiments.cli.run import write_report
from experiments.errors import EXIT_FAILED
from experiments.results.estimate import Estimate
from experiments.results.measures import MEASURES
from experiments.runner.progress_display import brief
from experiments.runner.ray_address import describe_place
from experiments.runner.tuning import Search, Trial, tune
from experiments.suite import Suite, load_suite
from experiments.suite.overrides import Overrides
from experiments.suite.run_config import format_value
from experiments.terminal import Terminal, numbers, titled_table

_SHOWN = "throughput_rps", "latency_ms_p99"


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
    suite = load_suite(path_or_name, overrides)
    folder = out or suite.default_folder
    console = Terminal()
    show = partial(_print_trial, console)
    console.print_progress(f"{suite.name}: tuning {describe_place(address)}")
    searches = tune(suite, folder, p99_ms=p99_ms, trials=trials, address=address, on_trial=show)
    console.print(_table(searches, p99_ms))
    write_report(folder)
    return 0 if all(search.best for search in searches) else EXIT_FAILED


def _print_trial(console: Terminal, search: Search) -> None:
    trial = search.trials[-1]
    mark = " (best so far)" if search.best is trial else ""
    console.print(f"{_name(search.suite)}: {_describe(trial)}{mark}", soft_wrap=True)


def _name(suite: Suite) -> str:
    point = next(suite.points())
    return f"{point.protocol}, {point.case}" if point.case else point.protocol


def _describe(trial: Trial) -> str:
    settings = " ".join(f"{key}={format_value(value)}" for key, value in trial.settings.items())
    if Estimate.of(trial.point, "latency_ms_p99").is_overloaded:
        latency = "overloaded"
    else:
        latency = f"p99 {brief(trial.point, 'latency_ms_p99')} ms"
    return f"{settings}: {brief(trial.point, 'throughput_rps')} req/s, {latency}"


def _table(searches: Sequence[Search], p99_ms: float) -> Table:
    title = f"Highest throughput found with a 99th percentile of at most {p99_ms:g} ms"
    shown = numbers(*(MEASURES[key].brief for key in _SHOWN))
    table = titled_table(title, "protocol", *shown, Column("settings", overflow="fold"), "tried")
    for search in searches:
        tried = len(search.trials)
        points = len(list(search.suite.points()))
        if best := search.best:
            measures = [brief(best.point, key) for key in _SHOWN]
            lines = [f"{key} = {format_value(value)}" for key, value in best.settings.items()]
            settings = "\n".join(lines)
        else:
            measures = ["", ""]
            settings = "none meets the latency limit"
        table.add_row(_name(search.suite), *measures, settings, f"{tried:,} of {points:,}")
        if tried < points:
            table.caption = "Points that were not tried may be better. Raise --trials to try more."
    return table
