"""Turns a result into a row of the table of runs: its settings, metrics and bottleneck."""

import logging
import math
from collections.abc import Mapping
from typing import Any

import msgspec

from actors.runtime.cores import available_cores
from actors.systems.registry import known_version
from experiments.errors import InputError
from experiments.metrics import health
from experiments.metrics.bottlenecks.detection import limited_by
from experiments.metrics.bottlenecks.evidence import evidence
from experiments.metrics.disturbance import disturbance
from experiments.metrics.group_leaders import imbalance
from experiments.metrics.redundancy import replicas_behind
from experiments.metrics.run_metrics import run_metrics
from experiments.metrics.run_result import RunResult
from experiments.model.capacity import capacity
from experiments.runner.judge import Verdict
from experiments.schema.questions import Question, settings_id
from experiments.schema.rows import Run, as_run
from experiments.schema.tables import REVISION
from experiments.schema.validity import OK
from experiments.storage.store import (
    CONFIGURATION_COLUMNS,
    FIRST_COLUMNS,
    RESULTS_FORMAT,
)
from experiments.suite import RunSpec, Suite
from experiments.suite.fitted import unfitted
from experiments.suite.run_config import RunConfig

_FIELDS_STORED_AS_FILES = ("tables", "evidence")
"""The fields of a `RunResult` that are stored in files, and not as columns of its row."""

_UNJUDGED = {"attempt": 1, "round": 1, "verdict": "", "reason": "", "retry_reason": ""}
"""The columns that `with_verdict` and `History.numbered` fill in."""

_log = logging.getLogger(__name__)


def row_of(
    suite: Suite, run: RunSpec, measured: RunResult, provenance: Mapping[str, str | int]
) -> Run:
    """Return the row of a run. `provenance` describes the machine, with its `cores`."""
    columns = {
        **_measured_columns(run.config, measured),
        "suite": suite.name,
        "precision": suite.precision,
        "former_rate": 0.0,
        "repeat": run.repeat,
        "run_id": run.run_id,
        "question_id": Question.of_run(run).id,
        "settings_id": settings_id(run.config),
        **_UNJUDGED,
        "fitted": unfitted(run.config, ["dilation"]).fitted,  # Repeats may differ in dilation.
        "system_version": known_version(run.config),
        "own_digests": run.config.own_files,
        "results_format": RESULTS_FORMAT,
        "revision": REVISION,
        **provenance,
    }
    columns |= _bottleneck_columns(run.config, measured, as_run(columns))
    columns["disturbance"] = columns["badness"] = disturbance(as_run(columns))
    column_order = dict.fromkeys([*FIRST_COLUMNS, *CONFIGURATION_COLUMNS, *columns])
    return as_run({key: columns[key] for key in column_order})


def with_verdict(row: Run, verdict: Verdict, retry_reason: str) -> Run:
    """Return a row with its verdict, and with why an earlier attempt was not enough."""
    return row | {"verdict": verdict.name, "reason": verdict.reason, "retry_reason": retry_reason}


def with_bottleneck(config: RunConfig, measured: RunResult) -> Run:
    """Return the measured columns of a run on this machine, with `limited_by` and its evidence."""
    columns = _measured_columns(config, measured) | {"cores": available_cores()}
    return as_run(columns | _bottleneck_columns(config, measured, as_run(columns)))


def _measured_columns(config: RunConfig, measured: RunResult) -> dict[str, Any]:
    """Return the columns with the settings, the metrics and the outcome of a run."""
    measured_config = measured.measured_config(config)
    metrics = run_metrics(measured_config, measured.tables)
    outage = ""
    if measured.outcome == OK:
        outage = health.outage(measured_config, measured.tables, measured.frequent_error)
    # An outage after a fault is a result. Without a fault, it means that the run has failed.
    if outage and not config.faults and measured.safety == OK:
        measured = measured._replace(outcome=outage, safety="")
    if measured.outcome != OK:
        metrics = dict.fromkeys(metrics, math.nan)
    if measured.safety not in (OK, ""):  # A violation is a result, whatever else went wrong.
        measured = measured._replace(outcome=OK)
    return {
        **msgspec.structs.asdict(config),
        **metrics,
        **_capacity_columns(config),
        **{
            key: value
            for key, value in measured._asdict().items()
            if key not in _FIELDS_STORED_AS_FILES
        },
        "outage": outage,
        "speed_probe_ms": math.nan,  # Only a quota of CPU time had it.
        "replicas_behind": replicas_behind(measured_config, measured.tables),
    }


def _bottleneck_columns(config: RunConfig, measured: RunResult, row: Run) -> dict[str, Any]:
    """Return the column `limited_by`, which names a run's bottleneck.

    The result also has the evidence, such as the utilization of the busiest resource.
    `row` has all other columns.
    """
    measured_config = measured.measured_config(config)
    tables = measured.tables
    counter_evidence = evidence(measured_config, tables["counters"], row)
    evidence_columns = counter_evidence | imbalance(measured_config, tables, row)
    # The simulator may have found the bottleneck by pilots. Otherwise the evidence decides.
    cause = measured.limited_by or limited_by(as_run({**row, **evidence_columns})).value
    return evidence_columns | {"limited_by": cause}


def _capacity_columns(config: RunConfig) -> dict[str, Any]:
    """Return the highest throughput that the limits of the hosts allow, and its bottleneck."""
    if config.is_modelled:
        try:
            bound = capacity(config)
        except InputError as error:
            _log.warning("cannot compute the capacity: %s", error)
        else:
            if math.isfinite(bound.throughput_rps):
                return {"capacity_rps": bound.throughput_rps, "bottleneck": bound.stored_name}
    return {"capacity_rps": math.nan, "bottleneck": ""}
