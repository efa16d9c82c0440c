"""Runs a suite to its end. The command line, the Python API and the reproduction all call this.

The steps are: search the peaks if the suite asks for them, run what is missing, and collect the
rows. Each result is stored as it arrives, so the same call resumes an interrupted suite.
"""

import shlex
import sys
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd

from actors.plugins.spelling import counted
from actors.runtime.cores import available_cores
from experiments.results import store
from experiments.results.peaks import TRIAL
from experiments.results.store import RUNS_FILE, ResultsWriter, Row
from experiments.results.tables import OK, is_valid
from experiments.runner import backends
from experiments.runner.monitor import ProgressWriter
from experiments.runner.observer import SweepObserver
from experiments.runner.peak_search import PeakPlan, copy_trials, peak_plan
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.progress_display import ProgressDisplay, warn_of_other_version
from experiments.runner.signals import with_hint
from experiments.runner.sweep import pending_runs, plan_of, rows_of, run_all
from experiments.runner.time_estimate import Corrections, format_duration
from experiments.suite import RunSpec, Suite, expand
from experiments.suite.overrides import Overrides
from experiments.suite.parsing import load_possible
from experiments.suite.run_config import has_peak
from experiments.terminal import Terminal


class Finished(NamedTuple):
    """A suite whose runs have ended."""

    suite: Suite
    """With `peak`, its points are those that the searches have found."""
    folder: Path
    stored: pd.DataFrame
    """All rows of the folder, also those of other settings."""
    rows: Mapping[str, Row]
    """The row of each run of the suite, by its run_id today."""
    is_complete: bool
    """False if runs are missing because the user's files changed during the sweep."""

    @property
    def runs(self) -> pd.DataFrame:
        """The runs of the suite that count."""
        run_ids = [row["run_id"] for row in self.rows.values()]
        return store.distinct(self.stored[self.stored["run_id"].isin(run_ids)])

    @property
    def has_succeeded(self) -> bool:
        """Whether no run is missing, failed or violated safety."""
        return self.is_complete and all(map(is_valid, self.rows.values()))


def load_runnable(path_or_name: str, overrides: Overrides, console: Terminal) -> Suite:
    """Load a suite, and warn about the parts of it that cannot run as asked. Raise InputError."""
    suite, reasons = load_possible(path_or_name, overrides)
    notes = [f"left out: {reason}" for reason in reasons]
    if suite.peak and not all(map(has_peak, suite.points())):
        notes.append(
            "Runs with faults and simulated hosts without a profile have no peak throughput. They "
            "use the defaults of the settings that the suite does not set, such as window = 2."
        )
    for note in notes:
        console.print(note, style="yellow", soft_wrap=True)
    return suite


def run_suite(
    suite: Suite,
    folder: Path | None,
    console: Terminal,
    *,
    address: str | None = None,
    parallel: int | None = None,
    command: str | None = None,
    observers: Sequence[SweepObserver] = (),
) -> Finished:
    """Run the missing runs of a suite into a folder, by default its own, and show the progress.

    They use the Ray cluster at `address`, or this machine. At most `parallel` simulated runs run at
    the same time. KeyboardInterrupt, ConnectionFailed and OSError name the `command` that resumes
    the suite, by default that of this process.
    """
    folder, cores = folder or suite.default_folder, available_cores()
    # The cores of a cluster are not known before it is connected.
    at_once = (parallel if address else min(parallel or cores, cores)) or cores
    estimate: dict[str, Any] = {"at_once": at_once, "corrections": Corrections()}

    def sweep(suite: Suite, runs: Sequence[RunSpec], plan: PeakPlan | PrecisionPlan | None) -> None:
        """Carry out runs on the backends that they name, and those that the plan adds."""
        display = ProgressDisplay(console, suite, runs, plan, **estimate)
        console.print_progress(announcement(suite, runs, display.remaining_s()))
        with ProgressWriter(results.folder, suite, runs, **estimate) as monitor, display:
            shown = display, monitor
            told = [*shown, *observers]
            if plan:
                plan.progress = shown
            for backend, own in backends.backends_for(runs, address, monitor.telemetry, parallel):
                with backend:
                    run_all(suite, own, backend=backend, results=results, observers=told, plan=plan)

    with ResultsWriter(folder, suite) as results:
        hint = partial(_resume_hint, suite, results, command or this_command())
        trials: list[RunSpec] = []
        is_searching = False
        if suite.peak:
            with with_hint(hint):
                searches = peak_plan(suite, results)
                if trials := searches.expected:
                    sweep(suite, trials, searches)
                    # It starts anew if the user's files have changed meanwhile.
                    searches = peak_plan(suite, results, again=False)
                suite, is_searching = searches.suite_at_peaks(), bool(searches.expected)
                copy_trials(suite, pending_runs(suite, results), results)
        if runs := pending_runs(suite, results):
            with with_hint(partial(hint, runs)):
                sweep(suite, runs, plan_of(suite, results, runs) if suite.precision else None)
        rows = rows_of(planned := expand(suite), results)
        lacks = PrecisionPlan(suite, rows).expected if suite.precision else len(rows) < len(planned)
        ended = Finished(suite, folder, results.table(), rows, not (lacks or is_searching))
    if not (trials or runs):
        console.print_progress(f"{suite.name}: all runs are finished")
        warn_of_other_version(console, ended.runs)
    return ended


def announcement(suite: Suite, runs: Sequence[RunSpec], left_s: float) -> str:
    """Return the line that says how many of the runs of a suite are left, and for how long."""
    what = counted(len(runs), "run") + " or more" * bool(suite.precision)
    if runs[0].config.peak_role == TRIAL:
        what = f"searching {counted(len(runs), 'peak')}"
    return f"{suite.name}: {what}, about {format_duration(left_s)}"


def _resume_hint(
    suite: Suite, results: ResultsWriter, command: str, runs: Sequence[RunSpec] = ()
) -> str:
    """Return how many runs are saved, given those that were missing, and how to resume."""
    outcomes, resume = results.outcomes(), f"resume with: {command}"
    if outcomes and not (results.folder / RUNS_FILE).is_file():  # Someone has removed them.
        return f"no run is saved; start again with: {command}"
    if suite.precision or suite.peak:
        return f"{sum(each == OK for each in outcomes.values())} runs are saved; {resume}"
    count = suite.repeats * sum(1 for _ in suite.points())
    saved = count - sum(outcomes.get(run.run_id) != OK for run in runs)
    return f"{saved} of {count} runs are saved; {resume}"


def this_command() -> str:
    """Return the command that is being carried out, as it is typed."""
    return shlex.join(["paxoscope", *sys.argv[1:]])
