"""Carries out each run on the backend that its configuration names."""

import shlex
import sys
from collections.abc import Sequence

from actors.cluster.telemetry import LiveMetrics
from actors.faults import schedule
from experiments.errors import InputError
from experiments.results.peaks import TRIAL
from experiments.results.store import RUNS_FILE, ResultsWriter
from experiments.results.tables import OK
from experiments.runner.local_pool import LocalWorkerPool, WorkerPool
from experiments.runner.monitor import ProgressWriter
from experiments.runner.peak_search import PeakPlan, at_peaks, copy_trials, peak_plan
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.progress_display import ProgressDisplay
from experiments.runner.signals import with_hint
from experiments.runner.simulated_backend import SimulatedBackend
from experiments.runner.sweep import Backend, SweepObserver, pending_runs, plan_of, run_all
from experiments.runner.time_estimate import expected_s, format_duration
from experiments.suite import RunSpec, Suite
from experiments.terminal import Terminal

TRIALS_EXPECTED = 1.5
"""How many trials a search for a peak takes on average."""


def backends_for(
    runs: Sequence[RunSpec],
    address: str | None,
    telemetry: LiveMetrics | None = None,
    at_once: int | None = None,
) -> list[tuple[Backend, list[RunSpec]]]:
    """Return the backends that `runs` need, in order, each with its runs.

    They use the Ray cluster at `address`, or this machine. `telemetry` receives metrics of live
    runs. At most `at_once` simulated runs run at the same time. Raises InputError if a run needs a
    cluster.
    """
    simulated = [run for run in runs if run.config.backend == "simulation"]
    live = [run for run in runs if run.config.backend != "simulation"]
    backends: list[tuple[Backend, list[RunSpec]]] = []
    # Ray is slow to import, and not always needed.
    if simulated:  # First, since nothing else may use the machine during a live run.
        backends.append((SimulatedBackend(worker_pool(address), at_once), simulated))
    if live:
        if address is None:
            _check_nodes(live)
        from experiments.runner.ray_backend import RayBackend  # noqa: PLC0415

        backends.append((RayBackend(address, telemetry), live))
    return backends


def worker_pool(address: str | None) -> WorkerPool:
    """Return workers on the Ray cluster at `address`, or processes of this machine."""
    if address is None:
        return LocalWorkerPool()
    from experiments.runner.ray_pool import RayWorkerPool  # noqa: PLC0415 - Slow to import.

    return RayWorkerPool(address)


def _check_nodes(runs: Sequence[RunSpec]) -> None:
    """Raise InputError if a fault needs more nodes than a local Ray has."""
    for run in runs:
        for event in schedule.parse(run.config.faults):
            if event.action.verb == "kill" and event.action.targets[0].part == "node":
                reason = "needs a Ray cluster of several nodes: give its --address"
                raise InputError(f"faults: {event.action} {reason}")


def run_with_progress(
    suite: Suite,
    runs: Sequence[RunSpec],
    results: ResultsWriter,
    console: Terminal,
    *,
    address: str | None,
    parallel: int | None = None,
    command: str | None = None,
) -> None:
    """Carry out runs of a suite on the backends that they name, and show the progress.

    KeyboardInterrupt and ConnectionFailed contain the `command` that resumes the sweep, by default
    that of this process.
    """
    command = command or this_command()

    def sweep(suite: Suite, runs: Sequence[RunSpec], plan: PeakPlan | PrecisionPlan | None) -> None:
        with (
            ProgressWriter(results.folder, suite, runs) as monitor,
            ProgressDisplay(console, suite, runs, plan) as display,
        ):
            observers: list[SweepObserver] = [display, monitor]
            if plan:
                plan.progress = display, monitor
                observers.insert(0, plan)
            for backend, its_own in backends_for(runs, address, monitor.telemetry, parallel):
                with backend:
                    for part in plan.parts(its_own) if plan else [its_own]:
                        run_all(suite, part, backend=backend, results=results, observers=observers)

    with with_hint(lambda: _resume_hint(suite, runs, results, command)):
        found = suite
        if suite.peak:
            searches = peak_plan(suite, results)
            if trials := searches.expected:
                sweep(suite, trials, searches)
            found = at_peaks(suite, results)
            copy_trials(found, pending_runs(found, results), results)
            if (runs := pending_runs(found, results)) and trials:
                console.print_progress(announcement(found, runs, parallel))
        sweep(found, runs, plan_of(found, results, runs) if suite.precision else None)


def announcement(suite: Suite, runs: Sequence[RunSpec], at_once: int | None = None) -> str:
    """Return the line that says how many of the runs of a suite are left, and for how long."""
    count, seconds = len(runs), expected_s(runs, at_once)
    what = f"{count} {'run' if count == 1 else 'runs'}{' or more' if suite.precision else ''}"
    if runs[0].config.peak_role == TRIAL:
        what = f"searching {count} {'peak' if count == 1 else 'peaks'}"
        seconds *= TRIALS_EXPECTED + suite.repeats * (1 + suite.loads_below_peak) - 1
    return f"{suite.name}: {what}, about {format_duration(seconds)}"


def _resume_hint(
    suite: Suite, runs: Sequence[RunSpec], results: ResultsWriter, command: str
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
