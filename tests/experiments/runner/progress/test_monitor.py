"""The progress and the metrics that are published while a sweep runs."""

from collections import defaultdict
from collections.abc import Callable, Mapping
from pathlib import Path
from queue import SimpleQueue
from threading import Event, Thread

import numpy as np
import pytest
import ray.util.metrics

from actors.cluster.demand import Place
from actors.cluster.telemetry import LiveMetrics, TelemetryUpdate
from actors.protocols.clients import latency_histogram
from actors.protocols.types import NodeId
from experiments.runner.progress import monitor as monitor_module
from experiments.runner.progress.monitor import (
    BOUNDS,
    EVENTS_MAX,
    MAX_SAMPLES,
    METRICS,
    RUN_LABELS,
    ProgressWriter,
    samples,
)
from experiments.storage import progress_file
from experiments.storage.progress_file import HostUsage, Progress
from experiments.storage.run_placement import PlacedNode, Placement
from experiments.suite import RunSpec, Suite, expand
from tests.support.progress_views import Broadcast, progress_of

SUITE = Suite(name="small", axes={"protocol": ["jpaxos", "spaxos"]})
RUNS = expand(SUITE)
TIMEOUT_S = 120.0

ROW = {"outcome": "ok", "safety": "ok", "wall_s": 1.0}

HOST = {"cpu_cores": 0.6, "network_bytes_out": 250_000.0, "network_bytes_in": 125_000.0}


def counted(latencies_s: list[float]) -> latency_histogram.Counts:
    return np.bincount(
        latency_histogram.buckets_of(np.array(latencies_s)), minlength=latency_histogram.BUCKETS
    )


def update(
    time_s: float, latencies_s: list[float], hosts: Mapping[int, Mapping[str, float]] | None = None
) -> TelemetryUpdate:
    return TelemetryUpdate(time_s, 1000.0, counted(latencies_s), hosts or {0: HOST})


def monitored(folder: Path, suite: Suite) -> tuple[ProgressWriter, Broadcast]:
    """Return a monitor, and an observer that passes events to it and to its state."""
    state = progress_of(suite, expand(suite))
    monitor = ProgressWriter(folder, suite.name, state)
    return monitor, Broadcast(monitor, state)


class Watched:
    """Gives a monitor its latest metrics, and records what it writes and exports."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.latest: TelemetryUpdate | None = None
        self.exported: list[tuple[RunSpec, TelemetryUpdate]] = []
        self._written: SimpleQueue[Progress] = SimpleQueue()
        write = progress_file.write

        def keep(folder: Path, progress: Progress) -> None:
            write(folder, progress)
            self._written.put(progress)

        monkeypatch.setattr(progress_file, "write", keep)
        monkeypatch.setattr(monitor_module, "POLL_INTERVAL_S", 0.001)
        monkeypatch.setattr(LiveMetrics, "latest", lambda *_, models_cpu: self.latest)
        monkeypatch.setattr(
            ProgressWriter, "_export", lambda _, *metrics: self.exported.append(metrics)
        )

    def wait_for(self, is_seen: Callable[[Progress], bool]) -> Progress:
        """Return the next written progress for which `is_seen` is true."""
        while not is_seen(progress := self._written.get(timeout=TIMEOUT_S)):
            pass
        return progress


@pytest.fixture
def watched(monkeypatch: pytest.MonkeyPatch) -> Watched:
    return Watched(monkeypatch)


def test_the_progress_file_exists_only_while_a_sweep_runs(tmp_path: Path, watched: Watched) -> None:
    monitor, sweep = monitored(tmp_path, SUITE)
    with monitor:
        first = watched.wait_for(lambda progress: progress.run is None)
        watched.wait_for(lambda progress: progress.updated_at_s > first.updated_at_s)
        sweep.started(RUNS[0])
        now = watched.wait_for(lambda progress: progress.run is not None)
        assert now.run is not None
        assert (now.runs, now.ended, now.run.run_id) == (2, 0, RUNS[0].run_id)
        assert now.run.name == f"protocol={RUNS[0].config.protocol}"
        sweep.finished(RUNS[0], ROW)
        assert watched.wait_for(lambda progress: progress.ended == 1).failed == 0
        sweep.started(RUNS[1])
        sweep.finished(RUNS[1], ROW | {"outcome": "no quorum"})
        assert watched.wait_for(lambda progress: progress.ended == 2).failed == 1
    assert not list(tmp_path.iterdir())


def test_the_first_of_several_current_runs_is_shown_and_others_are_counted(
    tmp_path: Path, watched: Watched
) -> None:
    suite = Suite(name="small", repeats=2, axes={"protocol": ["jpaxos", "spaxos"]})
    runs = expand(suite)
    monitor, sweep = monitored(tmp_path, suite)
    with monitor:
        for run in runs[:3]:
            sweep.started(run)
        all_three = watched.wait_for(lambda progress: progress.other_running == 2)
        sweep.finished(runs[1], ROW)
        without_another = watched.wait_for(lambda progress: progress.other_running == 1)
        sweep.finished(runs[0], ROW)
        alone = watched.wait_for(lambda progress: progress.other_running == 0)
    shown = [each.run.run_id for each in (all_three, without_another, alone) if each.run]
    assert shown == [runs[0].run_id, runs[0].run_id, runs[2].run_id]


def test_the_placement_is_shown_before_the_first_sample_and_then_gets_its_load(
    tmp_path: Path, watched: Watched
) -> None:
    replica = NodeId("replica", 0)
    monitor, sweep = monitored(tmp_path, SUITE)
    with monitor:
        sweep.started(RUNS[0])
        assert watched.wait_for(lambda progress: bool(progress.run)).run.placement is None
        monitor.telemetry.places = {replica: Place("n0", "192.0.2.1", 4)}
        placed = watched.wait_for(lambda progress: bool(progress.run.placement)).run.placement
        node = PlacedNode(name="192.0.2.1", node_id="n0", cpus=4, replicas=(0,))
        assert placed == Placement(nodes=(node,))
        meters = {replica: {"machine_busy_s": 1.0, "machine_idle_s": 3.0}}
        watched.latest = update(1, [1e-3], {0: HOST | {"leads": 1}})._replace(nodes=meters)
        watched.wait_for(lambda progress: bool(progress.run.moments))
        loaded = progress_file.load(tmp_path).run.placement
        assert (loaded.leader, loaded.nodes[0].cpu_share) == (0, 0.25)
        watched.latest = None
        sweep.finished(RUNS[0], ROW)
        sweep.started(RUNS[1])
        later = watched.wait_for(lambda progress: progress.ended == 1 and bool(progress.run))
        assert later.run.placement is None


def test_each_sample_has_the_latencies_since_the_previous_one(
    tmp_path: Path, watched: Watched
) -> None:
    monitor, sweep = monitored(tmp_path, SUITE)
    with monitor:
        sweep.started(RUNS[0])
        found = []
        for number, latencies_s in enumerate(([1e-3], [1e-3, 1.0], [1e-3, 1.0]), start=1):
            watched.latest = update(number, latencies_s)
            run = watched.wait_for(
                lambda progress, count=number: bool(
                    progress.run and len(progress.run.moments) == count
                )
            ).run
            assert run is not None
            found.append(run.moments[-1])
        assert [run for run, _ in watched.exported] == [RUNS[0]] * 3
    assert [moment.time_s for moment in found] == [1, 2, 3]
    assert [moment.latency_ms_p50 for moment in found] == [
        pytest.approx(1.0, rel=0.01),
        pytest.approx(1000.0, rel=0.01),
        None,
    ]
    assert found[0].throughput_rps == 1000.0
    assert found[0].hosts == {0: HostUsage(0.6, 2.0, 1.0)}


def test_a_run_keeps_its_latest_samples_and_none_of_earlier_runs(
    tmp_path: Path, watched: Watched
) -> None:
    monitor, sweep = monitored(tmp_path, SUITE)
    sweep.started(RUNS[0])
    for second in range(1, MAX_SAMPLES + 6):
        watched.latest = update(second, [])
        monitor._take_sample(RUNS[0])
    full = monitor._progress(RUNS[:1]).run
    sweep.started(RUNS[1])
    empty = monitor._progress(RUNS[1:]).run
    assert full is not None
    assert [moment.time_s for moment in full.moments] == [6.0 + each for each in range(MAX_SAMPLES)]
    assert empty is not None
    assert empty.moments == ()


def test_a_sample_does_not_count_for_a_run_that_starts_meanwhile(
    tmp_path: Path, watched: Watched, monkeypatch: pytest.MonkeyPatch
) -> None:
    monitor, sweep = monitored(tmp_path, SUITE)
    next_run = Thread(target=sweep.started, args=(RUNS[1],))

    def latest(*_: object, models_cpu: bool) -> TelemetryUpdate | None:
        if next_run.ident is not None:
            return None
        next_run.start()
        next_run.join(0.05)
        return update(9.0, [])

    monkeypatch.setattr(LiveMetrics, "latest", latest)
    sweep.started(RUNS[0])
    with monitor:
        shown = watched.wait_for(lambda progress: progress.other_running == 1)
    assert shown.run is not None
    assert shown.run.moments == ()


def test_only_the_latest_events_are_shown(tmp_path: Path, watched: Watched) -> None:
    """Repeated view changes can cause very many events."""
    events = [(float(second), "view", "host-1", "") for second in range(2 * EVENTS_MAX)]
    monitor, sweep = monitored(tmp_path, SUITE)
    with monitor:
        sweep.started(RUNS[0])
        monitor.telemetry.events = events
        run = watched.wait_for(lambda progress: bool(progress.run and progress.run.events)).run
    assert run is not None
    assert run.events == tuple(events[-EVENTS_MAX:])


def test_a_sweep_continues_while_its_folder_cannot_be_written(
    tmp_path: Path,
    watched: Watched,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    write, tried = progress_file.write, Event()

    def refuse(*_: object) -> None:
        tried.set()
        raise OSError(28, "No space left on device")

    monitor, sweep = monitored(tmp_path, SUITE)
    with monitor:
        monkeypatch.setattr(progress_file, "write", refuse)
        assert tried.wait(TIMEOUT_S)
        sweep.started(RUNS[0])
        monkeypatch.setattr(progress_file, "write", write)
        watched.wait_for(lambda progress: progress.run is not None)
    assert not list(tmp_path.iterdir())


# --- Metrics for Prometheus -----------------------------------------------------------------------

Labels = frozenset[tuple[str, str]]

REPLICA = {"view": 3.0, "open_instances": 2.0}


def sampled(
    *latencies_s: float, host: dict[str, float] = HOST | REPLICA
) -> dict[str, dict[Labels, float]]:
    found: dict[str, dict[Labels, float]] = defaultdict(dict)
    for metric, value, labels in samples(update(1.5, [*latencies_s], {0: host})):
        assert set(labels) == set(METRICS[metric].labels), metric
        key = frozenset(labels.items())
        assert key not in found[metric], f"{metric} {labels} twice"
        found[metric][key] = value
    return found


def with_labels(**labels: str) -> Labels:
    return frozenset(labels.items())


def test_every_metric_comes_from_a_run_under_load() -> None:
    assert sampled(1e-3).keys() == METRICS.keys()


def test_a_run_has_67_time_series_and_5_more_for_each_host() -> None:
    """docs/reference/cluster.md#metrics states these numbers, which a database stores per run."""
    assert sum(map(len, sampled(1e-3).values())) == 67 + 5


def test_each_host_has_metrics_of_its_cpu_network_and_replica() -> None:
    found = sampled()
    host = with_labels(host="0")
    assert found["paxoscope_throughput_rps"] == {with_labels(): 1000.0}
    assert found["paxoscope_cpu_cores"] == {host: pytest.approx(0.6)}
    assert found["paxoscope_network_bytes_per_second"] == {
        with_labels(host="0", direction="out"): 250_000.0,
        with_labels(host="0", direction="in"): 125_000.0,
    }
    assert found["paxoscope_view"] == {host: 3.0}
    assert found["paxoscope_open_instances"] == {host: 2.0}


def test_a_host_without_a_replica_has_no_view() -> None:
    """This happens when its replica is killed before its coordinator."""
    found = sampled(host=HOST)
    assert not found.keys() & {"paxoscope_view", "paxoscope_open_instances"}


def test_each_bucket_counts_all_latencies_up_to_its_bound() -> None:
    latencies_s = np.geomspace(2e-6, 300.0, 500)
    found = sampled(*latencies_s)
    buckets = found["paxoscope_latency_seconds_bucket"]
    within = [buckets[with_labels(le=bound)] for bound in BOUNDS]
    for bound, count in zip(BOUNDS, within, strict=True):
        # Bounds are written with four digits.
        assert (latencies_s < float(bound) * 0.999).sum() <= count
        assert count <= (latencies_s < float(bound) * 1.001).sum()
    assert within == sorted(within)
    assert BOUNDS[-1] == "+Inf"
    assert within[-1] == 500 == found["paxoscope_latency_seconds_count"][with_labels()]


def test_the_sum_of_latencies_is_within_one_percent() -> None:
    found = sampled(0.001, 0.002, 0.5)
    assert found["paxoscope_latency_seconds_sum"][with_labels()] == pytest.approx(0.503, rel=0.01)


def test_metrics_are_labelled_with_their_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    recorded: dict[tuple[str, Labels], float] = {}

    class Gauge:
        def __init__(self, name: str, description: str, tag_keys: tuple[str, ...]) -> None:
            assert description
            self._name, self._keys = name, set(tag_keys)

        def set(self, value: float, tags: dict[str, str]) -> None:
            assert set(tags) == self._keys
            assert isinstance(value, int | float)  # Ray refuses others.
            recorded[self._name, frozenset(tags.items())] = value

    monkeypatch.setattr(ray.util.metrics, "Gauge", Gauge)
    monitor, _ = monitored(tmp_path, SUITE)
    for run in RUNS:
        monitor._export(run, update(1.5, [1e-3], {0: HOST | REPLICA}))
    of_runs = {tuple(dict(labels)[label] for label in RUN_LABELS) for _, labels in recorded}
    assert of_runs == {("small", run.run_id, run.config.protocol) for run in RUNS}


def test_the_previous_run_is_kept_until_the_current_one_has_lines(
    tmp_path: Path, watched: Watched
) -> None:
    def sample_twice(run: RunSpec) -> Progress:
        for count in (1, 2):
            watched.latest = update(count, [1e-3])
            seen = watched.wait_for(
                lambda now, count=count: bool(
                    now.run and (now.run.run_id, len(now.run.moments)) == (run.run_id, count)
                )
            )
        watched.latest = None
        return seen

    monitor, sweep = monitored(tmp_path, SUITE)
    with monitor:
        sweep.started(RUNS[0])
        first = sample_twice(RUNS[0])
        sweep.finished(RUNS[0], ROW)
        sweep.started(RUNS[1])
        starting = watched.wait_for(lambda now: bool(now.run and not now.run.moments))
        second = sample_twice(RUNS[1])
    assert starting.previous_run == first.run
    assert first.previous_run is second.previous_run is None


def test_a_retried_run_has_its_reason(tmp_path: Path, watched: Watched) -> None:
    suite = Suite(name="small", repeats=1, precision=5.0)
    first, second, *_ = expand(suite)
    monitor, sweep = monitored(tmp_path, suite)
    with monitor:
        sweep.started(first)
        watched.wait_for(lambda now: bool(now.run and not now.run.repeat_reason))
        monitor.retried(first, "too slow")
        sweep.started(first)
        watched.wait_for(lambda now: bool(now.run and now.run.repeat_reason == "too slow"))
        sweep.finished(first, ROW)
        sweep.started(second)
        watched.wait_for(lambda now: bool(now.run and "5%" in now.run.repeat_reason))
