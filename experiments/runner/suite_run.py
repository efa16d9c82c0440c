"""Runs suites to their end. The command line, the Python API and the reproduction all call this.

A `Command` drives one or more plans, which share one progress state and the same processes.
`run_suite` is the short way to run a single suite. Each result is stored as it arrives, so the same
call resumes an interrupted suite.
"""

import shlex
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import chain
from pathlib import Path
from typing import NamedTuple, Self

import pandas as pd
from rich.text import Text

from actors.runtime.cores import available_cores
from experiments.runner.backends import Backends
from experiments.runner.judge import Budget
from experiments.runner.observer import SweepObserver
from experiments.runner.on_ray.address_line import AddressLine
from experiments.runner.on_ray.placement_floor import PlacementFloor
from experiments.runner.on_ray.ray_address import describe_place, find_cluster
from experiments.runner.plan import Forecast, Plan
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.preparation import PreparedSweep
from experiments.runner.progress.machine_pace import slowness
from experiments.runner.progress.monitor import ProgressWriter
from experiments.runner.progress.progress_display import ProgressDisplay
from experiments.runner.progress.state import CommandProgress
from experiments.runner.progress.time_estimate import Pace
from experiments.runner.review import placed_runs_of, rows_of
from experiments.runner.suite_plan import SuitePlan, first_stage, searches_of
from experiments.runner.survey.suite_survey import run_to_survey, with_survey
from experiments.runner.sweep import Backend, drive
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import OK, is_valid_run
from experiments.signals import with_hint
from experiments.storage import measuring_code, progress_file, store
from experiments.storage.store import RUNS_FILE, ResultsWriter
from experiments.suite import RunSpec, Suite, expand
from experiments.suite.run_config import RunConfig, has_changed_files
from experiments.terminal import Terminal
from experiments.text.survey_text import print_survey


class FinishedSuite(NamedTuple):
    """A suite whose runs have ended."""

    suite: Suite
    """The suite. If it searched for peaks, it has the settings that the searches have found."""
    folder: Path
    runs: pd.DataFrame
    """The suite's accepted runs, as readers get them."""
    rows: Mapping[str, Run]
    """The row of each run of the suite, by the run_id that the suite gives the run."""
    is_complete: bool
    """False if the user's files changed during the sweep, or a damaged run stayed damaged."""

    @classmethod
    def stored_in(cls, folder: Path, suite: Suite) -> Self:
        """Return a suite that another release has finished."""
        runs = store.asked_runs(folder)
        return cls(suite, folder, runs, {row["run_id"]: row for row in runs_in(runs)}, True)

    @property
    def has_succeeded(self) -> bool:
        """Whether no run is missing, failed or violated safety."""
        return self.is_complete and all(map(is_valid_run, self.rows.values()))


def run_suite(
    sweep: PreparedSweep,
    console: Terminal,
    *,
    address: str | None = None,
    parallel: int | None = None,
    command: str | None = None,
) -> FinishedSuite:
    """Run the missing runs of a sweep, and show the progress.

    They run on the cluster that `find_cluster(address)` returns, or else on this machine. At most
    `parallel` simulated runs run at the same time. The messages of KeyboardInterrupt,
    ConnectionFailed and OSError name the `command` that resumes the suite, by default the command
    line of this process.
    """
    suite, folder = sweep.suite, sweep.folder
    if not sweep.claim_folder(console, sweep.other_program()):
        return FinishedSuite.stored_in(folder, suite)
    with Command(
        suite.name, folder, console, address=address, parallel=parallel, resume_with=command
    ) as runner:
        finished = runner.run(suite, folder)
    if not runner.has_run:
        print_nothing_to_run(console, suite.name)
    return finished


def print_nothing_to_run(console: Terminal, name: str) -> None:
    """Say that all runs of a command were already stored."""
    console.print_progress(f"{name}: all runs are finished")


class Command:
    """Runs suites into `folder` or below it, and shows their progress as that of one task.

    Pass all suites to `plan`, and then each to `run`, while the command is entered. `name` is shown
    in the terminal and in the dashboard. `address` and `parallel` are as in `run_suite`.
    `resume_with` is the command line that the user is told to run after an interruption.
    `is_tuning` omits the line per run, and keeps the dashboard from resuming the folder as a full
    sweep.

    A suite's record says that it is unfinished from its first run until `finish`. From the first
    run on, the folder also awaits no job any more.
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
        is_tuning: bool = False,
    ) -> None:
        measuring_code.require_unedited()
        self._name = name
        self._folder = folder
        self._console = console
        # Resolved once, because `find_cluster` would later find the command's own connection.
        self._address = find_cluster(address) or address
        self._is_on_cluster = find_cluster(address) is not None
        self._floor = PlacementFloor()
        self._is_tuning = is_tuning
        self._resume_with = resume_with or this_command()
        self._planned: dict[Path, list[Forecast]] = {}
        """The missing runs of the suites that have not begun, by folder."""
        self._progress = CommandProgress(
            at_once=simulations_at_once(parallel, address),
            pace=Pace(slowness()),
        )
        self._display = ProgressDisplay(console, name, self._progress, lists_runs=not is_tuning)
        self._monitor = ProgressWriter(folder, name, self._progress)
        self.has_run = False
        """Whether the command has started any run so far."""
        self._with_own_files: set[RunConfig] = set()
        """The runs that must be repeated if the user's files change."""
        self._backends = Backends(
            self._address,
            self._monitor.telemetry,
            parallel,
            AddressLine(console),
            self._floor,
            name,
        )
        wait_for_quiet = partial(self._backends.provider.wait_for_quiet, self._address)
        self._budget = Budget(wait_for_quiet)
        self._opened = ExitStack()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        with self._opened:
            if error is None and not self.has_run:
                # An earlier command may have been killed after its last run.
                progress_file.ProgressFile(self._folder).remove()
            self._backends.close()

    def finish(self, results: ResultsWriter) -> None:
        """Record that a suite has tried all its runs, unless the user's files have changed."""
        if not any(map(has_changed_files, self._with_own_files)):
            results.decide(unfinished="")

    def plan(self, suites: Mapping[Path, Suite]) -> None:
        """Count the missing runs of these suites, given by their folders, towards the progress."""
        for folder, suite in suites.items():
            with ResultsWriter(folder, suite) as results:
                self._backends.usual_speed.resume(results.usual_probes_ms())
                self._planned[folder] = first_stage(suite, results).forecast()
                self._progress.resume(results, self._planned[folder], self._name_of(folder))
                if self._planned[folder]:
                    results.decide(unfinished="run")

    def run(
        self, suite: Suite, folder: Path, observers: Sequence[SweepObserver] = ()
    ) -> FinishedSuite:
        """Search the peaks of a suite if it asks for them, and run its missing runs."""
        measuring_code.require_unedited()
        with ResultsWriter(folder, suite) as results:
            suite = self.surveyed(suite, results)
            plan = SuitePlan(suite, results)
            self.drive(plan, results, observers)
            all_runs = expand(plan.suite)
            rows = rows_of(all_runs, results.history)
            # If the user's files have changed meanwhile, no stored run matches.
            lacks_trials = suite.searches_peaks and searches_of(suite, results.history).ready()
            is_damaged = any(map(results.damaged_table, filter(is_valid_run, rows.values())))
            lacks_runs = lacks_trials or _lacks_runs(plan.suite, all_runs, rows)
            is_complete = not (lacks_runs or is_damaged)
            if is_complete:
                self.finish(results)
            return FinishedSuite(plan.suite, folder, _accepted(rows, results), rows, is_complete)

    def drive(
        self, plan: Plan, results: ResultsWriter, observers: Sequence[SweepObserver] = ()
    ) -> None:
        """Run a plan to its end, on the backends that its runs name."""
        self._floor.note_runs(placed_runs_of(plan.suite, results.history))
        self._backends.usual_speed.resume(results.usual_probes_ms())
        grid = plan.ready() if plan.is_fixed else None
        observers = [self._monitor, self._progress, self._display, *observers]
        with with_hint(partial(_resume_hint, plan.suite, results, self._resume_with, grid)):
            prepare = partial(self._prepare, plan, results)
            try:
                drive(plan, prepare, results, observers, self._budget)
            except BaseException:
                self._backends.close()  # Here, so that a second Ctrl-C also gets the hint.
                raise
            if self._is_on_cluster:  # It is shared and may change, so each plan connects anew.
                self._backends.close()
        self._planned.pop(results.folder, None)

    def surveyed(self, suite: Suite, results: ResultsWriter) -> Suite:
        """Survey the nodes if a suite's searches need that, and store the result in its folder."""
        if (run := run_to_survey(suite)) is None:
            return suite
        self._floor.note_runs(placed_runs_of(suite, results.history))
        self._show(first_stage(suite, results), results, "surveying the hardware")
        with with_hint(partial(_resume_hint, suite, results, self._resume_with, None)):
            surveyed = with_survey(suite, self._backends.open_live(run), run.config)
        results.save_suite(surveyed)
        print_survey(self._console, suite, surveyed)
        self._show(first_stage(surveyed, results), results)
        self._console.print_progress(f"{self._name}: {self._progress.summary}")
        return surveyed

    def _prepare(
        self, plan: Plan, results: ResultsWriter, ready: list[RunSpec]
    ) -> tuple[Backend, list[RunSpec]]:
        """Show a plan's progress. Return the first backend that its ready runs need, with those."""
        self._progress.resume(results, plan.forecast(), self._name_of(results.folder))
        self._show(plan, results)
        backend, runs = self._backends.open_next(ready)
        self._with_own_files.update(run.config for run in runs if run.config.own_files)
        return backend, runs

    def _name_of(self, folder: Path) -> str:
        return folder.relative_to(self._folder).as_posix()

    def _show(self, plan: Plan, results: ResultsWriter, activity: str = "") -> None:
        """Start the progress bar and file with a plan, or continue them with it.

        The command's first line has the plan's estimate, or an `activity` that must precede that.
        """
        folder = results.folder
        results.decide(unfinished="tune" if self._is_tuning else "run")
        begins_planned_suite = self._planned.pop(folder, None) is not None
        later = chain.from_iterable(self._planned.values())
        self._progress.follow(plan, later, self._name_of(folder))
        if not self.has_run:
            self.has_run = True
            summary, place = activity or self._progress.summary, describe_place(self._address)
            self._console.print_progress(f"{self._name}: {summary}, {place}")
            progress_file.forget_jobs(self._folder)
            self._opened.enter_context(self._monitor)
            self._opened.enter_context(self._display)
        if begins_planned_suite:
            suite = plan.suite
            self._console.print(Text.assemble((suite.name, "bold"), f": {suite.description}"))


def simulations_at_once(parallel: int | None, address: str | None) -> int:
    """Return how many simulated runs are expected to run at the same time."""
    if parallel is None:
        return available_cores()
    if find_cluster(address):  # The cores of a cluster are not known before it is connected.
        return parallel
    return min(parallel, available_cores())


def _accepted(rows: Mapping[str, Run], results: ResultsWriter) -> pd.DataFrame:
    """Return the runs that count and stand for some kept attempts."""
    if not results.history.rows:
        return pd.DataFrame({"run_id": []})
    runs = store.read_runs(results.folder)
    # A simulation may be represented by its twin, which has another id.
    keys = {(row["settings_id"], row["seed"]) for row in rows.values()}
    is_asked = [key in keys for key in zip(runs["settings_id"], runs["seed"], strict=True)]
    return runs.loc[is_asked].reset_index(drop=True)


def _lacks_runs(suite: Suite, all_runs: Sequence[RunSpec], rows: Mapping[str, Run]) -> bool:
    """Return whether a suite needs more runs than those in `rows`."""
    if suite.precision:  # Then `all_runs` is only an upper bound.
        return bool(PrecisionPlan(suite, rows).ready())
    return len(rows) < len(all_runs)


def _resume_hint(
    suite: Suite, results: ResultsWriter, command: str, runs: Sequence[RunSpec] | None
) -> str:
    """Return how many runs are saved, and how to resume. `runs` were missing at the start."""
    history = results.history
    if history.rows and not (results.folder / RUNS_FILE).is_file():  # Someone has removed them.
        return f"no run is saved; start again with: {command}"
    if runs is None:  # The total is not known in advance.
        saved = sum(row["outcome"] == OK for row in history.answers_among(history.rows.values()))
        return f"{saved} runs are saved; resume with: {command}"
    total = suite.repeats_min * len(list(suite.points()))
    missing = sum(not (row and row["outcome"] == OK) for row in map(history.answer, runs))
    return f"{total - missing} of {total} runs are saved; resume with: {command}"


def this_command() -> str:
    """Return the current command line, as it is typed."""
    return shlex.join(["paxoscope", *sys.argv[1:]])
