"""The backend that executes runs in the simulator, in virtual time.

`simulate` executes one run in this process. `SimulatedBackend` spreads many runs over worker
processes, and passes on their progress and their results.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Self

from actors.faults.schedule import FaultError
from actors.simulation.run import SimulationError, simulate_run
from experiments.errors import RunFailed
from experiments.metrics.run_result import RunResult, to_tables
from experiments.metrics.stopping_rule import JUDGED_SHARE, StoppingRule
from experiments.runner.events import Advanced, Ended, RunEvent, Started
from experiments.runner.execution import execute, failure
from experiments.runner.planning import simulation_cost
from experiments.runner.run_rows import with_bottleneck
from experiments.runner.simulated.bottleneck_pilots import cause
from experiments.runner.simulated.local_pool import (
    LocalWorkerPool,
    Report,
    Submitted,
    WorkerPool,
    map_unordered,
    report,
)
from experiments.runner.simulated.window_pilots import with_piloted_windows
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig


class SimulatedBackend:
    """Executes up to `at_once` runs in virtual time, by default in processes of this machine."""

    def __init__(self, workers: WorkerPool | None = None, at_once: int | None = None) -> None:
        self._workers = workers or LocalWorkerPool()
        self.at_once = at_once

    def __enter__(self) -> Self:
        self._workers.__enter__()
        return self

    def __exit__(self, *_: object) -> None:
        self._workers.__exit__(None, None, None)

    def run_all(self, runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        """Execute the runs and yield their events."""
        for run, event in map_unordered(self._workers, _simulate, runs, self.at_once):
            match event:
                case Submitted():
                    yield Started(run)
                case Report(done):
                    yield Advanced(run, done)
                case Ended():
                    yield event
                case Exception():  # The process has died.
                    yield Ended(run, execute(partial(failure, event)))


def run_parallel(configs: Sequence[RunConfig]) -> list[RunResult]:
    """Return the results of runs with these configurations, in order; raises RunFailed."""
    result_by_config = {}
    with LocalWorkerPool() as workers:
        for config, result in map_unordered(workers, simulate, configs):
            if isinstance(result, Exception):
                raise result
            if isinstance(result, RunResult):
                result_by_config[config] = result
    return [result_by_config[config] for config in configs]


def _simulate(run: RunSpec) -> Ended:
    """Choose a run's windows and simulate it, in a worker. An exception becomes a failed result."""
    config = run.config

    def measure() -> RunResult:
        nonlocal config
        if not run.has_final_windows:
            config = with_piloted_windows(config, walk=run.walk)
        return simulate_with_cause(config, report)

    result = execute(measure)
    return Ended(run._replace(config=config), result)


def simulate_with_cause(
    config: RunConfig, on_progress: Callable[[float], None] | None = None
) -> RunResult:
    """Return the result of `simulate`, with the bottleneck of the run in `limited_by`.

    Finding the bottleneck may take pilots. It is skipped in a run with faults, or if no link, CPU
    or disk is modelled.
    """
    result = simulate(config, on_progress)
    if config.faults or not config.has_costs:
        return result
    return result._replace(limited_by=cause(config, with_bottleneck(config, result)).value)


def simulate(config: RunConfig, on_progress: Callable[[float], None] | None = None) -> RunResult:
    """Execute a run in virtual time, in this process; raises RunFailed.

    `on_progress` is called repeatedly with the virtual time in seconds.
    """
    load_s, warmup_s = config.load_s, config.warmup_s
    if config.run_length == "until_steady":
        load_s, warmup_s = simulation_cost.longest_s(config), 0.0
    rule = StoppingRule.of(config, load_s)
    try:
        measured = simulate_run(
            config.workload_config(),
            load_s,
            config.fault_schedule(),
            warmup_s,
            rule.is_enough if rule else None,
            load_store_first=True,
            on_progress=on_progress,
            judged_share=JUDGED_SHARE,
        )
        return to_tables(measured, rule).with_breakdown(config, measured.traces)
    except (SimulationError, FaultError) as error:
        raise RunFailed(str(error)) from error
