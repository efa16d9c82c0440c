"""Runs suites to their end. The command line, the Python API and the reproduction all call this.

The steps are: search the peak throughputs if a suite asks for them, carry out the runs that its
result folder lacks, and collect their rows. Each result is stored as it arrives, so the same call
resumes an interrupted suite.

Each of the first two steps is a sweep. A `Command` runs one or more suites, whose sweeps share one
progress bar, one progress file and the same processes. `run_suite` is the short way to run a
single suite.

Some sweeps do not know all their runs in advance. They have a `PeakPlan` or a `PrecisionPlan`, see
`sweep`.
"""

import shlex
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, Self

import pandas as pd
from rich.text import Text

from actors.plugins.spelling import counted
from actors.runtime.cores import available_cores
from experiments.results.estimates.peaks import TRIAL
from experiments.results.rows import Run
from experiments.results.storage import progress_file, store
from experiments.results.storage.store import RUNS_FILE, ResultsWriter
from experiments.results.storage.tables import OK, is_valid
from experiments.runner import backends
from experiments.runner.former_defaults import with_defaults_of_folder
from experiments.runner.observer import SweepObserver
from experiments.runner.on_ray.address_line import AddressLine
from experiments.runner.on_ray.ray_address import describe_place, find_cluster
from experiments.runner.open_backends import OpenBackends
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.progress.monitor import ProgressWriter
from experiments.runner.progress.progress_display import ProgressDisplay, warn_of_other_version
from experiments.runner.progress.time_estimate import Corrections, Sweep, format_duration
from experiments.runner.search.peak_search import PeakPlan, copy_trials, peak_plan
from experiments.runner.sweep import missing_runs, pending_runs, plan_of, rows_of, run_all
from experiments.signals import with_hint
from experiments.suite import RunSpec, Suite, expand
from experiments.suite.overrides import Overrides
from experiments.suite.parsing import load_possible
from experiments.suite.run_config import has_peak
from experiments.terminal import Terminal


class Finished(NamedTuple):
    """A suite whose runs have ended."""

    suite: Suite
    """The suite. If it searched for peaks, it has the settings that the searches have found."""
    folder: Path
    stored: pd.DataFrame
    """All rows of the folder, also those of other settings."""
    rows: Mapping[str, Run]
    """The row of each run of the suite, by the run_id that this version gives the run."""
    is_complete: bool
    """False if runs are missing because the user's files changed during the sweep."""

    @property
    def runs(self) -> pd.DataFrame:
        """The rows of the suite's runs, each run only once."""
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
    if suite.peak and not all(point.faults or has_peak(point) for point in suite.points()):
        notes.append(
            "Simulated hosts without a profile have no peak throughput. The search keeps their "
            "number of clients, and chooses the other settings so that none of them is the limit."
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

    They run on the cluster that `find_cluster(address)` returns, or else on this machine. At most
    `parallel` simulated runs run at the same time. The messages of KeyboardInterrupt,
    ConnectionFailed and OSError name the `command` that resumes the suite, by default the command
    line of this process.
    """
    folder = folder or suite.default_folder
    suite = with_defaults_of_folder(suite, folder)
    with Command(
        suite.name, folder, console, address=address, parallel=parallel, resume_with=command
    ) as runner:
        finished = runner.run(suite, folder, observers)
    if not runner.has_run:
        console.print_progress(f"{suite.name}: all runs are finished")
        warn_of_other_version(console, finished.runs)
    return finished


class Command:
    """Runs suites into `folder` or below it, and shows their progress as that of one task.

    Pass all suites to `plan`, and then each to `run`, while the command is entered. `name` is shown
    in the terminal and in the dashboard. `address` and `parallel` are as in `run_suite`.
    `resume_with` is the command line that the user is told to run after an interruption.
    `time_factor` scales the first estimate of the time, if the caller knows better.

    The folder is marked as unfinished from the first run on, until the command is left without an
    error and without missing runs.
    """

    def __init__(
        self,
        name: str,
        folder: Path,
        console: Terminal,
        *,
        address: str | None = None,
        parallel: int | None = None,
        resume_with: str | None = None,
        time_factor: float = 1.0,
    ) -> None:
        self._time_factor = time_factor
        self._name = name
        self._folder = folder
        self._console = console
        self._address = address
        self._is_on_cluster = find_cluster(address) is not None
        self._address_line = AddressLine(console)
        self._parallel = parallel
        self._resume_with = resume_with
        self._planned: dict[Path, Sweep] = {}
        """The missing runs of the suites that have not begun, by folder."""
        self._progress: tuple[ProgressDisplay, ProgressWriter] | None = None
        """What shows the progress in the terminal and in the dashboard, from the first sweep on."""
        self._is_complete = True
        self._backends = OpenBackends()
        self._opened = ExitStack()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        with self._opened:
            if error is None and self._is_complete:
                self._mark_finished()
            self._backends.close()

    def _mark_finished(self) -> None:
        # The folder must be marked as finished before the progress file is removed. Otherwise it
        # would briefly look like the folder of an interrupted command.
        progress_file.mark_finished(self._folder)
        if not self.has_run:  # An earlier command may have been killed after its last run.
            progress_file.ProgressFile(self._folder).remove()

    @property
    def has_run(self) -> bool:
        """Whether the command has started any sweep so far."""
        return self._progress is not None

    def plan(self, suites: Mapping[Path, Suite]) -> None:
        """Count the missing runs of these suites, given by their folders, towards the progress."""
        for folder, suite in suites.items():
            self._planned[folder] = Sweep(suite, folder, missing_runs(suite, folder))

    def run(self, suite: Suite, folder: Path, observers: Sequence[SweepObserver] = ()) -> Finished:
        """Search the peaks of a suite if it asks for them, and run its missing runs."""
        with ResultsWriter(folder, suite) as results:
            # `with_hint` adds this hint to the message of an interruption.
            resume_hint = partial(_resume_hint, suite, results, self._resume_with or this_command())
            has_unfinished_search = False
            if suite.peak:
                with with_hint(resume_hint):
                    suite, has_unfinished_search = self._search_peaks(suite, results, observers)
            if runs := pending_runs(suite, results):
                with with_hint(partial(resume_hint, runs)):
                    plan = plan_of(suite, results, runs) if suite.precision else None
                    self._sweep(Sweep(suite, folder, runs), plan, results, observers)
            self._planned.pop(folder, None)
            all_runs = expand(suite)
            rows = rows_of(all_runs, results)
            is_complete = not (_lacks_runs(suite, all_runs, rows) or has_unfinished_search)
            if not is_complete:
                self._is_complete = False
            return Finished(suite, folder, results.table(), rows, is_complete)

    def _search_peaks(
        self, suite: Suite, results: ResultsWriter, observers: Sequence[SweepObserver]
    ) -> tuple[Suite, bool]:
        """Run the trials that search for the peak throughputs of a suite.

        Return the suite with the settings that they have found, and whether a search is unfinished.
        """
        searches = peak_plan(suite, results)
        if trials := searches.expected:
            # The runs that need no search, or whose search has ended, follow the trials. The
            # progress includes them from the start.
            known_points = searches.suite_at_peaks()
            sweep_after_trials = Sweep(
                known_points, results.folder, pending_runs(known_points, results)
            )
            self._sweep(
                Sweep(suite, results.folder, trials),
                searches,
                results,
                observers,
                [sweep_after_trials],
            )
            # Rebuild the plan from the stored trials, without repeating failed ones. If the user's
            # files have changed meanwhile, no stored trial matches, so searches are unfinished.
            searches = peak_plan(suite, results, again=False)
        suite_at_peaks = searches.suite_at_peaks()
        # A simulated run at a peak would only repeat the best trial, so its result is copied.
        copy_trials(suite_at_peaks, pending_runs(suite_at_peaks, results), results)
        return suite_at_peaks, bool(searches.expected)

    def _sweep(
        self,
        sweep: Sweep,
        plan: PeakPlan | PrecisionPlan | None,
        results: ResultsWriter,
        observers: Sequence[SweepObserver],
        later_sweeps: Sequence[Sweep] = (),
    ) -> None:
        """Carry out runs on the backends that they name, and those that the plan adds.

        `later_sweeps` are the further sweeps of the same suite, which the progress includes.
        """
        begins_planned_suite = self._planned.pop(sweep.folder, None) is not None
        display, monitor = self._begin_progress(sweep, [*later_sweeps, *self._planned.values()])
        if begins_planned_suite:
            heading = Text.assemble((sweep.suite.name, "bold"), f": {sweep.suite.description}")
            self._console.print(heading)
        display.plan = plan
        if plan:
            plan.progress = display, monitor
        observers = [display, monitor, *observers]
        runs_by_backend = backends.backends_for(
            sweep.runs, self._address, monitor.telemetry, self._parallel, self._address_line
        )
        for new_backend, runs in runs_by_backend:
            # A cluster is shared and may change, so each sweep connects to it anew.
            backend_context = (
                new_backend if self._is_on_cluster else self._backends.use(new_backend, runs)
            )
            with backend_context as backend:
                run_all(
                    sweep.suite,
                    runs,
                    backend=backend,
                    results=results,
                    observers=observers,
                    plan=plan,
                )

    def _begin_progress(
        self, sweep: Sweep, later: Sequence[Sweep]
    ) -> tuple[ProgressDisplay, ProgressWriter]:
        """Start the progress bar and file with `sweep`, or continue them with it. Return both."""
        if self._progress is not None:
            for progress in self._progress:
                progress.begin_sweep(sweep, later)
            return self._progress
        options: dict[str, Any] = {"name": self._name, "at_once": self._at_once()}
        assumed = partial(Corrections.of_this_machine, self._time_factor)
        display = ProgressDisplay(self._console, sweep.suite, [], corrections=assumed(), **options)
        monitor = ProgressWriter(self._folder, sweep.suite, [], corrections=assumed(), **options)
        self._progress = display, monitor
        for progress in self._progress:
            progress.begin_sweep(sweep, later)
        announced = announcement(self._name, [sweep, *later], display)
        self._console.print_progress(f"{announced}, {describe_place(self._address)}")
        progress_file.mark_unfinished(self._folder)
        self._opened.enter_context(monitor)
        self._opened.enter_context(display)
        return self._progress

    def _at_once(self) -> int:
        """Return how many simulated runs are expected to run at the same time."""
        cores = available_cores()
        if self._parallel is None:
            return cores
        if self._is_on_cluster:  # The cores of a cluster are not known before it is connected.
            return self._parallel
        return min(self._parallel, cores)


def _lacks_runs(suite: Suite, all_runs: Sequence[RunSpec], rows: Mapping[str, Run]) -> bool:
    """Return whether a suite needs more runs than those in `rows`."""
    if suite.precision:  # Then `all_runs` is only an upper limit.
        return bool(PrecisionPlan(suite, rows).expected)
    return len(rows) < len(all_runs)


def announcement(name: str, sweeps: Sequence[Sweep], progress: ProgressDisplay) -> str:
    """Return the line that says how many runs a command has, and how long they take."""
    run_count = counted(progress.runs, "run")
    if any(map(_may_grow, sweeps)):
        run_count += " or more"
    return f"{name}: {run_count}, about {format_duration(progress.remaining_s())}"


def _may_grow(sweep: Sweep) -> bool:
    """Return whether the results of a sweep may ask for further runs."""
    return any(sweep.suite.precision or run.config.peak_role == TRIAL for run in sweep.runs)


def _resume_hint(
    suite: Suite, results: ResultsWriter, command: str, runs: Sequence[RunSpec] = ()
) -> str:
    """Return how many runs are saved, and how to resume. `runs` were missing at the start."""
    outcomes = results.outcomes()
    if outcomes and not (results.folder / RUNS_FILE).is_file():  # Someone has removed them.
        return f"no run is saved; start again with: {command}"
    if suite.precision or suite.peak:  # The total is not known in advance.
        saved = sum(outcome == OK for outcome in outcomes.values())
        return f"{saved} runs are saved; resume with: {command}"
    total = suite.repeats * len(list(suite.points()))
    missing = sum(outcomes.get(run.run_id) != OK for run in runs)
    return f"{total - missing} of {total} runs are saved; resume with: {command}"


def this_command() -> str:
    """Return the command that is being carried out, as it is typed."""
    return shlex.join(["paxoscope", *sys.argv[1:]])
