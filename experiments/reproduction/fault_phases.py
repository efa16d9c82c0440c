"""Reads what a fault cost a run: the throughput before, during and after it, and the downtime.

The same function reads real runs and simulated ones. For a result folder of the suite
`real_faults`, `python -m experiments.reproduction.fault_phases FOLDER` prints these values.
"""

import sys
from collections import defaultdict
from pathlib import Path
from statistics import fmean

import pandas as pd

from experiments.errors import RunFailed
from experiments.metrics.failover import REPAIRS
from experiments.metrics.health import FAULTS, failure_reason
from experiments.metrics.measurement_window import in_window
from experiments.model.model_errors import FaultMeasure
from experiments.output_streams import tolerant_output
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import is_valid_run
from experiments.storage import store
from experiments.storage.table_files import ResultsError
from experiments.suite.run_config import BIN_S

PHASE_S = 5.0
"""The length of the phases during and after a fault."""

Costs = dict[FaultMeasure, float]


def costs_by_point(folder: Path, runs: list[Run]) -> dict[tuple[str, str], Costs]:
    """Return the means over the repeats, by protocol and case. Raise RunFailed or ResultsError."""
    repeats: defaultdict[tuple[str, str], list[Costs]] = defaultdict(list)
    for run in runs:
        if not is_valid_run(run):
            raise RunFailed(f"{run['protocol']}, {run['case']}: {failure_reason(run)}")
        tables = store.timeline(folder, [run["run_id"]]), store.events(folder, [run["run_id"]])
        repeats[run["protocol"], run["case"]].append(costs_of(run, *tables))
    return {
        point: {measure: fmean(run[measure] for run in costs) for measure in FaultMeasure}
        for point, costs in sorted(repeats.items())
    }


def costs_of(run: Run, timeline: pd.DataFrame, events: pd.DataFrame) -> Costs:
    """Return what the first fault of a run has cost. Raise RunFailed if a phase is missing.

    The phases begin when the events took effect, because a real process takes seconds to restart.
    """
    name = f"{run['protocol']}, {run['case']}"
    faults_s = events.loc[events["event"].isin(FAULTS), "time_s"]
    if faults_s.empty or _nearest_bin_s(faults_s.min()) <= run["warmup_s"]:
        raise RunFailed(f"{name}: needs a fault inside the measurement window")
    fault_s = _nearest_bin_s(faults_s.min())
    repairs_s = events.loc[events["event"].isin(REPAIRS), "time_s"]
    after_s = fault_s + PHASE_S if repairs_s.empty else _nearest_bin_s(repairs_s.min())
    if after_s + PHASE_S > run["warmup_s"] + run["duration_s"] + BIN_S / 2:
        raise RunFailed(
            f"{name}: it ends less than {PHASE_S:g} s after its fault; raise duration_s"
        )

    def throughput_rps(start_s: float, length_s: float) -> float:
        return float(in_window(timeline, start_s, length_s)["completed"].sum()) / length_s

    return {
        FaultMeasure.BEFORE: throughput_rps(run["warmup_s"], fault_s - run["warmup_s"]),
        FaultMeasure.DURING: throughput_rps(fault_s, PHASE_S),
        FaultMeasure.AFTER: throughput_rps(after_s, PHASE_S),
        FaultMeasure.WAIT: float(run["unavailability_s"]),
    }


def _nearest_bin_s(time_s: float) -> float:
    return round(time_s / BIN_S) * BIN_S


def main(folder: Path) -> int:
    """Print the costs of each point of a result folder, and return the exit code."""
    try:
        by_point = costs_by_point(folder, runs_in(store.read_runs(folder)))
    except (ResultsError, RunFailed) as error:
        print(error, file=sys.stderr)
        return 2
    for (protocol, case), costs in by_point.items():
        values = ", ".join(f"{measure.key} = {value:.4g}" for measure, value in costs.items())
        print(f"{protocol}, {case}: {values}")
    return 0


if __name__ == "__main__":
    with tolerant_output():
        sys.exit(main(Path(sys.argv[1] if sys.argv[1:] else "results/real_faults")))
