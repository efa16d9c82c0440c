"""Asks the simulator for the peaks of some points."""

import math
from collections.abc import Mapping
from operator import itemgetter
from pathlib import Path
from typing import NamedTuple

from actors.protocols.config import CLIENTS_MAX
from experiments.errors import InputError, RunFailed
from experiments.results.limits import limit_name
from experiments.results.store import Row
from experiments.results.tables import failure_reason, is_valid
from experiments.runner.peak_settings import REACHED_SHARE
from experiments.runner.suite_run import run_suite
from experiments.suite import parse
from experiments.suite.run_config import RunConfig, Value, conflicts, has_peak
from experiments.terminal import Terminal

SIMULATIONS = "simulations"
"""The name of the suite, and of its result folder."""

Settings = Mapping[str, Value]

_BACKEND = {"backend": "simulation"}

_CROWD = 8
"""A search that ended below the computed capacity is repeated with so many times its clients."""


class Peak(NamedTuple):
    """The highest throughput of a point, and its limit, such as "uplink of the leader"."""

    throughput_rps: float
    limit: str


def config_with(settings: Settings) -> RunConfig:
    """Return a simulated run with these settings, and with those that their names imply."""
    return next(parse({"name": SIMULATIONS, "base": {**_BACKEND, **settings}}).points())


def simulate_peaks(
    points: Mapping[str, Settings], folder: Path, console: Terminal, address: str | None = None
) -> dict[str, Peak]:
    """Return the peak of each point by its name. The runs are stored below `folder`.

    Raise InputError for invalid settings, and RunFailed if a simulation fails.
    """
    runs = _search(points, folder, console, address)
    # With few clients on a busy CPU, doubling them may gain so little that a search ends early.
    crowded = {
        name: {"clients": min(_CROWD * run["clients"], CLIENTS_MAX), **points[name]}
        for name, run in runs.items()
        if run["throughput_rps"] < REACHED_SHARE * run["capacity_rps"] < math.inf
    }
    again = _search({**points, **crowded}, folder, console, address) if crowded else runs
    best = {name: max(runs[name], again[name], key=itemgetter("throughput_rps")) for name in runs}
    return {name: Peak(float(run["throughput_rps"]), limit_name(run)) for name, run in best.items()}


def _search(
    points: Mapping[str, Settings], folder: Path, console: Terminal, address: str | None
) -> dict[str, Row]:
    """Return the run at the peak of each point."""
    parts = {"name": SIMULATIONS, "peak": True, "loads_below_peak": 0}
    suite = parse({**parts, "base": _BACKEND, "cases": points})
    for config in suite.points():
        for key, right in conflicts(config):
            raise InputError(f"{config.case}: {key} = {getattr(config, key)!r}: {right}")
        if not has_peak(config):
            raise InputError(f"{config.case}: has no peak; it needs limits, and no faults")
    rows = run_suite(suite, folder / SIMULATIONS, console, address=address).rows.values()
    for run in rows:
        if not is_valid(run):
            raise RunFailed(f"{run['case']}: {failure_reason(run)}")
    return {run["case"]: run for run in rows}
