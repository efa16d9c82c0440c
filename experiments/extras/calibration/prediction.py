"""Predicts in the simulator: peak throughputs by a search, and latencies under a given load.

Each point becomes a case of one suite.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from experiments.errors import InputError, RunFailed
from experiments.metrics.health import failure_reason
from experiments.runner.preparation import prepare_sweep
from experiments.runner.suite_run import run_suite
from experiments.schema.bottleneck_names import bottleneck_name
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.suite import Suite, parse
from experiments.suite.run_config import (
    UNPLANNED_WINDOWS,
    RunConfig,
    Value,
    first_conflict,
    has_peak,
)
from experiments.terminal import Terminal

SIMULATIONS = "simulations"
"""The name of the suite that searches the peaks, and of its result folder."""

LATENCY_SIMULATIONS = "latencies"
"""The name of the suite that simulates given loads, and of its result folder."""

Settings = Mapping[str, Value]

_BACKEND = {"backend": "simulation"}


class Peak(NamedTuple):
    """The predicted peak of a point, and its bottleneck, such as "uplink of the leader"."""

    throughput_rps: float
    limit: str

    @classmethod
    def of(cls, run: Run) -> Peak:
        """Return the throughput and the bottleneck of a run."""
        return cls(float(run["throughput_rps"]), bottleneck_name(run))


def config_with(settings: Settings) -> RunConfig:
    """Return a simulation's config with these settings and the ones that their names imply."""
    return next(parse({"name": SIMULATIONS, "base": {**_BACKEND, **settings}}).points())


def simulate_peaks(
    points: Mapping[str, Settings], folder: Path, console: Terminal, address: str | None = None
) -> dict[str, Peak]:
    """Return the peak of each point by its name. The runs are stored below `folder`.

    Raise InputError for invalid settings, and RunFailed if a simulation fails.
    """
    search_options = {"name": SIMULATIONS, "peak": True, "loads_below_peak": 0}
    suite = parse({**search_options, "base": _BACKEND, "cases": points})
    for config in suite.points():
        if conflict := first_conflict(config):
            raise InputError(f"{config.case}: {conflict}")
        if not has_peak(config):
            raise InputError(f"{config.case}: has no peak; it needs limits, and no faults")
    runs = _run_cases(suite, folder, console, address)
    return {name: Peak.of(run) for name, run in runs.items()}


def simulate_loads(
    points: Mapping[str, Settings], folder: Path, console: Terminal, address: str | None = None
) -> dict[str, Run]:
    """Return the run of each point by its name. The runs are stored below `folder`.

    Raise InputError for invalid settings, and RunFailed if a simulation fails.
    """
    base = {**_BACKEND, **UNPLANNED_WINDOWS}
    suite = parse({"name": LATENCY_SIMULATIONS, "base": base, "cases": points})
    return _run_cases(suite, folder, console, address)


def _run_cases(
    suite: Suite, folder: Path, console: Terminal, address: str | None
) -> dict[str, Run]:
    """Return the run of each case of a suite. Raise RunFailed if one is not valid."""
    runs = run_suite(
        prepare_sweep(suite, folder / suite.name, console, as_stated=True), console, address=address
    ).rows.values()
    for run in runs:
        if not is_valid_run(run):
            raise RunFailed(f"{run['case']}: {failure_reason(run)}")
    return {run["case"]: run for run in runs}
