"""The result of one run, and how its measurements become tables.

`to_tables` turns what the actors of a run have measured into a `RunResult`. Its tables count time
in *bins* of `BIN_S` seconds, and latencies in the *buckets* of a histogram.
"""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd
from msgspec.structs import replace

from actors.protocols.clients.latency_histogram import LatencyTable
from actors.protocols.clients.operation_latency import OperationLatencies
from actors.protocols.execution.service import OUTCOMES
from actors.protocols.types import NodeId
from actors.runtime.metrics import BIN_S, RunMetrics
from actors.runtime.tracing.join import clock_error_s
from actors.runtime.tracing.trace import Trace
from experiments.metrics.breakdown import phase_rows
from experiments.metrics.history_file import to_edn
from experiments.metrics.measurement_window import measured_window
from experiments.metrics.placement_rows import Places, measured_rows
from experiments.metrics.stopping_rule import StoppingRule
from experiments.metrics.version_mismatch import version_mismatch
from experiments.schema.phases import ALL, mean_phases
from experiments.schema.rows import as_run
from experiments.schema.tables import (
    COUNTERS_COLUMNS,
    EVENTS_COLUMNS,
    HISTORY_FILE,
    LATENCY_COLUMNS,
    LOG_FILE,
    TABLES,
)
from experiments.schema.validity import OK
from experiments.suite.run_config import RunConfig


class RunResult(NamedTuple):
    """The result of one run."""

    outcome: str
    """"ok", or why the numbers are not valid."""
    safety: str
    """"ok", or the guarantee that was broken."""
    tables: Mapping[str, pd.DataFrame]
    """The `TABLES`, and `operations`, which is not stored. Simulations have no `placement`."""
    linearizability_checked: float = 0.0
    """The share of the requests whose replies were checked."""
    nodes: int = 0
    """How many Ray nodes the hosts ran on; 0 in virtual time."""
    machines: float = math.nan
    """How many machines the hosts and the clients ran on; nan in virtual time."""
    background_cpu_share: float = math.nan
    """The share of a machine's cores that was busy with other work; nan where not measured."""
    started_at: str = ""
    """When the run began, in UTC and ISO 8601."""
    wall_s: float = 0.0
    """The run's total wall-clock time."""
    window_start_s: float = math.nan
    """When the measurement window began, in seconds under load; nan for `warmup_s`."""
    window_s: float = math.nan
    """How long the measurement window was; nan for `duration_s`."""
    limited_by: str = ""
    """The run's bottleneck if pilots have tested the suspects, else empty."""
    undecided: str = ""
    """Why the linearizability check was inconclusive."""
    frequent_error: str = ""
    """The most frequent error of an external system's clients."""
    evidence: Mapping[str, bytes] = {}
    """The files that an unsafe run keeps, by their names."""
    clock_error_ms: float = math.nan
    """The error bound of the split between the two network phases; nan without a breakdown."""
    clients_apart: float = math.nan
    """1 if each host had a dedicated Ray node without clients, else 0; nan for modelled hosts."""
    layout: str = ""
    """The Ray nodes of unmodelled hosts and their client actors, as `Layout` formats them."""
    cores_kept_awake: float = math.nan
    usual_probe_ms: float = math.nan
    """Both are nan without a soft quota; see `RunMetrics`."""
    link_capacity_rps: float = math.nan
    """The throughput that the surveyed links allow; nan if that is not known."""
    version_mismatch: str = ""
    """The package versions in which the run's Ray nodes differed, with those nodes."""

    def measured_config(self, config: RunConfig) -> RunConfig:
        """Return the configuration of the run, with the times of its measurement window."""
        planned = {"warmup_s": config.warmup_s, "duration_s": config.duration_s}
        warmup_s, duration_s = measured_window(as_run(planned | self._asdict()))
        cooldown_s = 0.0 if config.run_length == "until_steady" else config.cooldown_s
        return replace(config, warmup_s=warmup_s, duration_s=duration_s, cooldown_s=cooldown_s)

    def with_breakdown(self, config: RunConfig, traces: Sequence[Trace]) -> RunResult:
        """Return this result with the table `phases`, computed from the traces of its nodes."""
        rows = phase_rows(self.measured_config(config), self.tables, traces)
        phases = pd.DataFrame(rows, columns=list(TABLES["phases"]))
        # The sum of the legs is exact and neither is negative, which also bounds the error.
        means_ms = mean_phases(phases[phases["subset"] == ALL])
        longer_leg_ms = max(means_ms["phase_ms_to_host"], means_ms["phase_ms_to_client"])
        error_ms = min(1e3 * clock_error_s(traces), float(longer_leg_ms)) if rows else math.nan
        return self._replace(tables={**self.tables, "phases": phases}, clock_error_ms=error_ms)

    def with_placement(self, config: RunConfig, places: Places) -> RunResult:
        """Return this result of a run on Ray with the table `placement` and `version_mismatch`."""
        rows = measured_rows(self.measured_config(config), places, self.tables["counters"])
        tables = {**self.tables, "placement": pd.DataFrame(rows)}
        return self._replace(tables=tables, version_mismatch=version_mismatch(rows))

    def discarded(self, reason: str) -> RunResult:
        """Return this result without its measurements. A violation of safety stays."""
        return RunResult.failed(reason)._replace(
            safety="" if self.safety == OK else self.safety,
            evidence=self.evidence,
            started_at=self.started_at,
            wall_s=self.wall_s,
        )

    @classmethod
    def failed(cls, reason: str) -> RunResult:
        """Return a result without measurements; `reason` becomes its outcome, in one line."""
        empty = {name: pd.DataFrame(columns=list(columns)) for name, columns in TABLES.items()}
        return cls(" ".join(reason.split()), "", empty)


def to_tables(measurements: RunMetrics, steady: StoppingRule | None = None) -> RunResult:
    """Return the measurements as tables, which `experiments.storage.store` describes.

    `steady` has the measurement window of a run that ended as soon as it was steady.
    `RunResult.with_breakdown` adds the table `phases`.
    """
    window = steady.found if steady else None
    tables = {
        "timeline": _timeline_table(measurements),
        "latency": _latency_table([*measurements.latencies.items(), *measurements.unsent.items()]),
        "service": _latency_table(list(measurements.service_times.items())),
        "counters": _counters_table(measurements),
        "events": pd.DataFrame(list(measurements.events), columns=list(EVENTS_COLUMNS)),
        "operations": _operations_table(measurements.operations),
    }
    verdict = measurements.verdict
    evidence = {LOG_FILE.format(host): log for host, log in measurements.logs.items()}
    if verdict.history:
        evidence[HISTORY_FILE] = to_edn(verdict.history).encode()
    return RunResult(
        OK,
        measurements.safety_violation,
        tables,
        linearizability_checked=measurements.linearizability_checked,
        nodes=measurements.nodes,
        machines=measurements.machines,
        background_cpu_share=measurements.background_cpu_share,
        window_start_s=window.start_s if window else measurements.window_start_s,
        window_s=window.length_s if window else math.nan,
        undecided=verdict.reason if verdict.decision == "undecided" else "",
        frequent_error=measurements.frequent_error,
        evidence=evidence,
        cores_kept_awake=measurements.cores_kept_awake,
        usual_probe_ms=measurements.usual_probe_ms,
    )


def _timeline_table(measurements: RunMetrics) -> pd.DataFrame:
    """Return a row for each client actor and bin."""
    actor_tables = []
    meters = dict(measurements.actor_metrics)  # A client actor has one incarnation.
    for client_actor, table in measurements.latencies.items():
        bins = np.arange(len(table.completed))
        meter = meters[client_actor]
        samples = pd.DataFrame(meter.rows, columns=meter.columns)
        samples.index = samples["bin"].astype(np.int64) - 1  # The bin that a sample closes.
        actor_table = pd.DataFrame(
            {
                "client_actor": client_actor.number,
                "bin": bins,
                "time_s": (bins + 1) * BIN_S,
                "completed": table.completed,
                "retried": samples["retried"].reindex(bins, fill_value=0),
                **samples[["outstanding", "waiting"]].reindex(bins, method="bfill").fillna(0),
                "latency_ms_sum": table.latency_sum_s * 1e3,
            }
        )
        actor_tables.append(actor_table)
    return pd.concat(actor_tables, ignore_index=True)


def _latency_table(latencies: Sequence[tuple[NodeId, LatencyTable]]) -> pd.DataFrame:
    """Return a row for each client actor, bin and bucket that is not empty."""
    if not latencies:
        return pd.DataFrame(columns=list(LATENCY_COLUMNS))
    actor_tables = []
    for client_actor, table in latencies:
        cells = {"bin": table.bins, "bucket": table.buckets, "count": table.counts}
        actor_tables.append(pd.DataFrame({"client_actor": client_actor.number, **cells}))
    return pd.concat(actor_tables).groupby(["client_actor", "bin", "bucket"], as_index=False).sum()


def _operations_table(latencies: Sequence[OperationLatencies]) -> pd.DataFrame:
    """Return rows with a number of requests, by bin, operation and bucket of their latency."""
    fields = {"bin": "bins", "operation": "operations", "bucket": "buckets", "count": "counts"}
    table = pd.DataFrame()
    for column, field in fields.items():
        arrays = [getattr(actor_latencies, field) for actor_latencies in latencies]
        table[column] = np.concatenate([np.empty(0, np.int64), *arrays])
    return table.assign(operation=np.array(OUTCOMES)[table["operation"]])


def _counters_table(measurements: RunMetrics) -> pd.DataFrame:
    """Return a row for each actor and sample, with the columns of all actors."""
    actor_tables = [
        pd.DataFrame(meter.rows, columns=meter.columns).assign(
            actor=str(address),
            role=address.role,
            host=-1 if address.role == "client_actor" else address.number,
        )
        for address, meter in measurements.actor_metrics
    ]
    counters = pd.concat(actor_tables, ignore_index=True).astype({"bin": int})
    common_columns_first = list(dict.fromkeys([*COUNTERS_COLUMNS, *counters]))
    return counters[common_columns_first]
