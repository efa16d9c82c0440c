"""Publishes the progress of a command: a file for the dashboard, and metrics for Prometheus.

`ProgressWriter` publishes a `CommandProgress`, and adds samples of the active run.

A thread reads the live metrics and writes the file twice a second, even if nothing has changed. If
the file is no longer updated, the sweep was killed. An error ends this thread, but not the sweep.

Ray exports the metrics at its Prometheus endpoints. All are gauges of the driver, including the
latency buckets, for two reasons. Ray's histogram accepts only one latency per call. And Ray's
counters stay at the endpoint for ever, whereas a gauge disappears soon after it was last set, so
finished runs disappear, too. Prometheus computes rates and quantiles from any series that grow and
have a label `le`, the upper bound of a bucket ("less or equal").
"""

import time
from collections import deque
from collections.abc import Iterator, Sequence
from functools import cached_property
from pathlib import Path
from threading import Event, Lock, Thread
from typing import TYPE_CHECKING, NamedTuple, Self

import numpy as np

from actors.cluster.telemetry import GAUGES, POLL_INTERVAL_S, LiveMetrics, TelemetryUpdate
from actors.protocols.clients.latency_histogram import (
    BUCKETS,
    Counts,
    bucket_end_s,
    bucket_value_s,
    percentile_s,
)
from experiments.metrics.placement_rows import live_rows
from experiments.runner.observer import SweepObserver
from experiments.runner.progress.state import CommandProgress
from experiments.schema.rows import Run
from experiments.storage import progress_file
from experiments.storage.run_placement import to_placement
from experiments.suite import RunSpec, describe_run

if TYPE_CHECKING:  # Ray is slow to import, and not needed until a run on it is exported.
    from ray.util.metrics import Gauge

MAX_SAMPLES = 300
"""How many of the latest samples of a run are kept, unless `HOST_SAMPLES_MAX` allows fewer."""

HOST_SAMPLES_MAX = 20_000
"""Maximum of samples times hosts. Without it, many hosts would make the file too large."""

EVENTS_MAX = 1000
"""Number of a run's latest events that the file shows."""

RUN_LABELS = ("suite", "run_id", "protocol")
"""Labels of every metric."""


class Metric(NamedTuple):
    """The description of a metric, and its labels in addition to `RUN_LABELS`."""

    description: str
    labels: tuple[str, ...] = ()


METRICS = {
    "paxoscope_throughput_rps": Metric("recent throughput in requests per second"),
    "paxoscope_latency_seconds_bucket": Metric(
        "requests completed within this latency, since the clients started", ("le",)
    ),
    "paxoscope_latency_seconds_count": Metric("requests completed since the clients started"),
    "paxoscope_latency_seconds_sum": Metric("sum of their latencies, within 1%"),
    "paxoscope_cpu_cores": Metric("recent CPU usage of a host, in cores", ("host",)),
    "paxoscope_network_bytes_per_second": Metric(
        "recent bytes per second sent (out) or received (in) by a host", ("host", "direction")
    ),
    "paxoscope_view": Metric("current view of a host's replica", ("host",)),
    "paxoscope_open_instances": Metric(
        "undecided instances that a host's replica has opened as leader", ("host",)
    ),
}
"""All metrics by name. Ray adds the prefix `ray_`."""

_MBIT_PER_BYTE = 8e-6

# Prometheus gets a coarser histogram than ours, because each of its buckets is a time series.
_BUCKETS_PER_BOUND = 16
_BOUND_COUNT = 64
_LAST_BELOW_BOUND = np.append(np.arange(1, _BOUND_COUNT) * _BUCKETS_PER_BOUND, BUCKETS) - 1
"""For each upper bound of that histogram, the index of the last of our buckets below it."""
BOUNDS = (*(f"{end_s:.4g}" for end_s in bucket_end_s(_LAST_BELOW_BOUND[:-1])), "+Inf")
"""Values of `le`, in seconds: eight per decade, from 1.3 microseconds to 75 seconds."""


class ProgressWriter(SweepObserver):
    """Writes the progress of the command `name` into its folder, while entered.

    The attribute `telemetry` receives the live metrics of the runs.
    """

    def __init__(self, folder: Path, name: str, state: CommandProgress) -> None:
        self.telemetry = LiveMetrics()
        self._file = progress_file.ProgressFile(folder)
        self._name = name
        self._state = state
        self._retry_reasons: dict[str, str] = {}  # By run_id.
        self._last_with_lines: progress_file.CurrentRun | None = None
        self._samples: deque[progress_file.ProgressSample] = deque()
        self._update: TelemetryUpdate | None = None  # The one behind the last sample.
        self._latencies: Counts  # The histogram of the current run at its last sample.
        self._lock = Lock()  # Keeps a late sample of one run out of the samples of the next run.
        self._is_stopping = Event()
        self._writer = Thread(target=self._keep_writing, name="monitor", daemon=True)

    def __enter__(self) -> Self:
        self._writer.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_stopping.set()
        self._writer.join()
        self._file.remove()

    def started(self, run: RunSpec) -> None:
        """Discard all earlier samples. Call it before the state shows `run`."""
        with self._lock:
            self.telemetry.reset()
            samples_max = min(MAX_SAMPLES, HOST_SAMPLES_MAX // run.config.replicas)
            self._samples = deque(maxlen=samples_max)
            self._update = None
            self._latencies = np.zeros(BUCKETS, np.int64)

    def retried(self, run: RunSpec, reason: str) -> None:
        """Show why `run` is retried."""
        self._retry_reasons[run.run_id] = reason

    def finished(self, run: RunSpec, _row: Run) -> None:
        """Forget why `run` was retried."""
        self._retry_reasons.pop(run.run_id, None)

    # --- The thread -----------------------------------------------------------------------------

    def _keep_writing(self) -> None:
        while not self._is_stopping.wait(POLL_INTERVAL_S):
            with self._lock:
                under_way = list(self._state.under_way.values())
                if under_way:
                    self._take_sample(under_way[0])
                progress = self._progress(under_way)
            self._file.write(progress)

    def _take_sample(self, run: RunSpec) -> None:
        """Add a sample of the latest metrics, if the clients have reported since the last one."""
        update = self.telemetry.latest(models_cpu=run.config.models_cpu)
        if update is None or (self._samples and update.time_s <= self._samples[-1].time_s):
            return
        self._update = update
        new_latencies = update.latencies - self._latencies
        self._latencies = update.latencies
        hosts = {
            number: progress_file.HostUsage(
                cpu_cores=host["cpu_cores"],
                network_mbit_s_out=_MBIT_PER_BYTE * host["network_bytes_out"],
                network_mbit_s_in=_MBIT_PER_BYTE * host["network_bytes_in"],
            )
            for number, host in update.hosts.items()
        }
        sample = progress_file.ProgressSample(
            time_s=update.time_s,
            throughput_rps=update.throughput_rps,
            latency_ms_p50=_percentile_ms(new_latencies, 50),
            latency_ms_p99=_percentile_ms(new_latencies, 99),
            hosts=hosts,
        )
        self._samples.append(sample)
        self._export(run, update)

    def _progress(self, under_way: Sequence[RunSpec]) -> progress_file.Progress:
        run = self._describe_current_run(under_way[0]) if under_way else None
        if run and run.has_lines:
            self._last_with_lines = run
        return progress_file.Progress(
            suite=self._state.plan.suite.name,
            name=self._name,
            sweep_folder=self._state.folder,
            runs=self._state.runs,
            ended=self._state.ended,
            uncounted=self._state.uncounted,
            failed=self._state.failed,
            updated_at_s=time.time(),
            remaining_s=self._state.remaining_s(),
            run=run,
            other_running=max(0, len(under_way) - 1),
            previous_run=None if self._last_with_lines is run else self._last_with_lines,
            waiting_for=self.telemetry.waiting_for,
        )

    def _describe_current_run(self, run: RunSpec) -> progress_file.CurrentRun:
        places = dict(self.telemetry.places)
        return progress_file.CurrentRun(
            run_id=run.run_id,
            name=describe_run(self._state.plan.suite, run),
            config=run.config,
            moments=tuple(self._samples),
            events=tuple(self.telemetry.events[-EVENTS_MAX:]),
            repeat_reason=self._repeat_reason(run),
            placement=to_placement(live_rows(run.config, places, self._update)),
        )

    def _repeat_reason(self, run: RunSpec) -> str:
        if run.run_id in self._retry_reasons:
            return self._retry_reasons[run.run_id]
        suite = self._state.plan.suite
        if suite.precision and run.repeat >= suite.repeats_min:
            return f"the point is repeated for a precision of {suite.precision:g}%"
        return ""

    def _export(self, run: RunSpec, update: TelemetryUpdate) -> None:
        """Set the Prometheus metrics of `run`."""
        label_values = (self._state.plan.suite.name, run.run_id, run.config.protocol)
        run_labels = dict(zip(RUN_LABELS, label_values, strict=True))
        for metric, value, labels in samples(update):
            self._gauges[metric].set(value, run_labels | labels)

    @cached_property
    def _gauges(self) -> dict[str, Gauge]:
        from ray.util.metrics import Gauge  # noqa: PLC0415 # Ray is slow to import.

        return {
            name: Gauge(name, metric.description, RUN_LABELS + metric.labels)
            for name, metric in METRICS.items()
        }


def _percentile_ms(latencies: Counts, percent: int) -> float | None:
    """Return a percentile of a histogram of latencies, or None if it is empty."""
    return 1000 * percentile_s(latencies, percent) if latencies.any() else None


def samples(update: TelemetryUpdate) -> Iterator[tuple[str, float, dict[str, str]]]:
    """Yield the name, the value and the labels of each metric, without `RUN_LABELS`."""
    yield "paxoscope_throughput_rps", update.throughput_rps, {}
    cumulative_counts = np.cumsum(update.latencies)
    # Each request counts with the latency that its bucket stands for.
    sum_s = update.latencies @ bucket_value_s(np.arange(BUCKETS))
    yield "paxoscope_latency_seconds_count", float(cumulative_counts[-1]), {}
    yield "paxoscope_latency_seconds_sum", float(sum_s), {}
    for bound, count in zip(BOUNDS, cumulative_counts[_LAST_BELOW_BOUND].tolist(), strict=True):
        yield "paxoscope_latency_seconds_bucket", count, {"le": bound}
    for number, host in update.hosts.items():
        labels = {"host": str(number)}
        yield "paxoscope_cpu_cores", host["cpu_cores"], labels
        for direction in ("out", "in"):
            rate = host[f"network_bytes_{direction}"]
            yield "paxoscope_network_bytes_per_second", rate, labels | {"direction": direction}
        for gauge in GAUGES:
            if gauge in host:
                yield f"paxoscope_{gauge}", host[gauge], labels
