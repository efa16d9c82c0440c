"""Measures how costs grow with actors, clients and runs, for docs/internals. Run it by hand.

    python -m tests.benchmarks.scaling [actors collecting telemetry clients results simulator ...]

Measures the given parts, or all, and prints one line for each number. `actors` and `collecting`
start a local Ray, and `collecting` loads it for a minute. "CPU" is the CPU time of this process. It
hardly depends on other load on the machine.
"""

import argparse
import asyncio
import os
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from resource import RUSAGE_SELF, getrusage

import numpy as np
import psutil
import pytest
from ray._private import state

from actors.cluster.cluster import Cluster
from actors.cluster.run_actors import RunActor
from actors.cluster.telemetry import COUNTERS, GAUGES, POLL_INTERVAL_S
from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.clients.latency_histogram import BUCKETS
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId
from actors.services.registry import SERVICES
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.metrics.run_result import RunResult, to_tables
from experiments.runner.on_ray.ray_connection import RayConnection
from experiments.runner.progress.monitor import ProgressWriter
from experiments.runner.run_rows import row_of
from experiments.schema.rows import Run, as_run
from experiments.schema.tables import TABLES
from experiments.storage import environment, store
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec, Suite, expand, load_suite
from experiments.suite.run_config import RunConfig
from tests.benchmarks import virtual_time
from tests.support import fake_backend
from tests.support.progress_views import progress_of

RUNS = (1000, 10_000, 100_000)
RECORDED = "a run's numbers, tables and row"


@contextmanager
def print_duration(
    what: str, per: float = 1, unit: str = "ms", scale: float = 1e3
) -> Iterator[None]:
    """Print the wall time and CPU time of a block, divided by `per`."""
    began_s, cpu_s = time.perf_counter(), time.process_time()
    yield
    wall = (time.perf_counter() - began_s) / per * scale
    cpu = (time.process_time() - cpu_s) / per * scale
    print(f"{what:58} {wall:10.3f} {unit}, CPU {cpu:10.3f} {unit}", flush=True)


def print_value(what: str, value: float, unit: str) -> None:
    """Print a number with its unit."""
    print(f"{what:58} {value:10,.1f} {unit}", flush=True)


@contextmanager
def print_fsyncs(per: int) -> Iterator[None]:
    """Print how often and how long this process waits for the disk, divided by `per`."""
    fsync, waits_s = os.fsync, []

    def timed(descriptor: int) -> None:
        began_s = time.perf_counter()
        fsync(descriptor)
        waits_s.append(time.perf_counter() - began_s)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "fsync", timed)
        yield
    print_value(
        f"of that the disk: {len(waits_s) / per:.0f} times", sum(waits_s) / per * 1e3, "ms, wall"
    )


# --- On Ray -------------------------------------------------------------------------------------


def actors() -> None:
    """Measure the start, connections, calls, memory and stop of actors."""
    with RayConnection():
        asyncio.run(_actors())


async def _actors() -> None:
    for replicas in (1, 3, 5, 9):
        config = WorkloadConfig(protocol="spaxos", replicas=replicas, client_actors=2, clients=1000)
        count = 2 * replicas + 2
        cluster, began_s = Cluster(config), time.perf_counter()
        async with cluster:
            print_value(f"start of {count} actors, connected", time.perf_counter() - began_s, "s")
            group = cluster._group
            with print_duration(f"a call of each of {count} actors, at once", 20):
                for _ in range(20):
                    both = group.with_role("replica", "client_actor")
                    await group.call_all(both, RunActor.latest_metrics)
            table = state.actors()
            mine = [
                psutil.Process(table[each.handle._actor_id.hex()]["Pid"])
                for each in group.members.values()
            ]
            full = [process.memory_full_info() for process in mine]
            print_value("memory of an actor, resident", np.mean([m.rss for m in full]) / 1e6, "MB")
            print_value("memory of an actor, its own", np.mean([m.uss for m in full]) / 1e6, "MB")
            sockets = sum(len(process.net_connections("tcp")) for process in mine)
            print_value("TCP connections and listeners of all, Ray's among them", sockets, "")
            began_s = time.perf_counter()
        print_value(f"stop of {count} actors", time.perf_counter() - began_s, "s")


def collecting() -> None:
    """Measure how long a run collects the measurements of 20 actors after 60 s of load."""
    config = RunConfig(
        protocol="spaxos",
        replicas=9,
        client_actors=2,
        clients=1000,
        arrival_rate_rps=1000.0,
        warmup_s=5.0,
        duration_s=54.5,
        cooldown_s=0.5,
    )
    with RayConnection():
        asyncio.run(_collecting(config))


async def _collecting(config: RunConfig) -> None:
    async with Cluster(config.workload_config()) as cluster:
        await cluster.run(config.load_s)
        group = cluster._group
        began_s = time.perf_counter()
        found = await cluster.measurements()
        collected_s = time.perf_counter() - began_s
        tables = to_tables(found)
        in_all_s = time.perf_counter() - began_s
        actor_count = len(group.with_role("replica", "coordinator", "client_actor"))
    rows = sum(len(table.rows) for _, table in found.actor_metrics)
    size = sum(table.rows.nbytes for _, table in found.actor_metrics)
    print_value(f"collecting from {actor_count} actors, {rows:,} samples", collected_s, "s")
    print_value("the same, with the tables made", in_all_s, "s")
    print_value("meters, as they come", size / 1e6, "MB")
    for name, table in tables.tables.items():
        print_value(f"rows of {name}", len(table), "")
    _measure_writing(config, tables)


def _measure_writing(config: RunConfig, tables: RunResult) -> None:
    suite, provenance = Suite(name="s"), environment.describe()
    with tempfile.TemporaryDirectory() as name, ResultsWriter(Path(name), suite) as writer:
        with print_duration("numbers of that run"):
            row = row_of(suite, expand(suite)[0]._replace(config=config), tables, provenance)
        with print_duration("tables of that run, written"):
            writer.save_run(row, tables.tables)
        size = sum(path.stat().st_size for path in Path(name).glob("*/*.parquet"))
        print_value("the same, on disk", size / 1e3, "kB")


# --- The driver ---------------------------------------------------------------------------------


def telemetry() -> None:
    """Measure what the live metrics of 101 hosts cost the driver."""
    hosts = [NodeId(role, n) for role in ("replica", "coordinator") for n in range(101)]
    actors = [*hosts, NodeId("client_actor", 0)]
    suite = Suite(name="s")
    runs = expand(suite)
    with tempfile.TemporaryDirectory() as name:
        monitor = ProgressWriter(Path(name), suite.name, progress_of(suite, runs))
        monitor.started(runs[0])
        with print_duration("a sample, recorded", 5 * len(actors), "us", 1e6):
            for time_s in range(5):
                totals = dict.fromkeys(("time_s", *COUNTERS, *GAUGES), float(time_s))
                for actor in actors:
                    latencies = np.arange(BUCKETS) if actor.role == "client_actor" else None
                    monitor.telemetry.record(actor, totals, latencies)
        with print_duration("metrics of 203 actors, put together", 50):
            for _ in range(50):
                monitor.telemetry.latest(models_cpu=False)
    print_value("samples of 203 actors a second", len(actors) / POLL_INTERVAL_S, "")


def clients() -> None:
    """Measure the memory that a client needs in a client actor, a replica and a coordinator."""
    kind, protocol = SERVICES.find("null"), PROTOCOLS.find("spaxos")
    assert protocol.coordinator is not None
    for count in (100_000, 1_000_000):
        config = WorkloadConfig(protocol="spaxos", clients=count)
        parts = {
            "its client_actor": ClientPool(
                0, config, kind.workload(config), "coordinator", "nearest"
            ),
            "a replica": protocol.replica(0, config, kind.service(), ()),
            "a coordinator": protocol.coordinator(0, config, ()),
        }
        for name, part in parts.items():
            print_value(
                f"a client of {count:,} at {name}, at most", _arrays_bytes(part) / count, "B"
            )
        evidence = 2 * np.dtype(np.uint32).itemsize
        print_value(f"evidence of {count:,} clients, of each replica", evidence * count / 1e6, "MB")


def _arrays_bytes(thing: object, seen: set[int] | None = None) -> int:
    """Return the size of all arrays in `thing` and in the project's objects that it refers to."""
    seen = set() if seen is None else seen
    if id(thing) in seen:
        return 0
    seen.add(id(thing))
    if isinstance(thing, np.ndarray):
        return thing.nbytes
    if isinstance(thing, list | tuple | dict):
        parts = thing.values() if isinstance(thing, dict) else thing
    elif type(thing).__module__.startswith("actors."):
        parts = getattr(thing, "__dict__", {}).values()
    else:
        return 0
    return sum(_arrays_bytes(part, seen) for part in parts)


def results_of_many() -> None:
    """Measure the overhead of a sweep with many runs, without the runs."""
    for count in RUNS:
        axis = str(list(range(1, count // 10 + 1)))
        overrides = [f"clients={axis}", "repeats=10", "protocol=jpaxos"]
        with print_duration(f"a suite of {count:,} runs, read and checked"):
            suite = load_suite("throughput", overrides)
        with print_duration(f"{count:,} runs, named and shuffled"):
            runs = expand(suite)
        with print_duration("the time that is left, corrected, a run", count, "us", 1e6):
            countdown = progress_of(suite, runs)
            for run in runs:
                countdown.started(run)
                countdown.finished(run, as_run({"wall_s": 1.0, "outcome": "ok", "safety": "ok"}))
        tables = fake_backend.measured(RunConfig(duration_s=5.0))
        first = row_of(suite, runs[0], tables, environment.describe())
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            _save_rows(folder, suite, runs, first)
            with print_duration(f"the table of {count:,} runs, read"):
                table = store.read_runs(folder)
            with print_duration("points and their medians"):
                aggregate_repeats(table)
            with print_duration("warnings"):
                check_results(table, NO_SUITE)
            size = (folder / store.RUNS_FILE).stat().st_size
            print_value(f"the table of {count:,} runs, on disk", size / 1e3, "kB")
            print_value("memory so far, at most", getrusage(RUSAGE_SELF).ru_maxrss / 1e3, "MB")
            if count == RUNS[0]:
                _read_tables(folder, suite, runs[:20], tables)


def _save_rows(folder: Path, suite: Suite, runs: Sequence[RunSpec], first: Run) -> None:
    """Save the rows of a sweep as it does, and print what the last ones cost."""
    rows = [
        first | {"run_id": run.run_id, "seed": run.config.seed, "throughput_rps": index / 7}
        for index, run in enumerate(runs)
    ]
    # Enough for the table of runs to be written again once.
    last = len(rows) // 8
    files = dict.fromkeys(TABLES, b"")
    with ResultsWriter(folder, suite) as writer:
        writer._merge([dict(row) for row in rows[:-last]])
        with (
            pytest.MonkeyPatch.context() as patch,
            print_duration(f"the row of a run, saved, after {len(rows) - last:,}", last),
        ):
            patch.setattr(store, "replace_files", lambda *_: None)  # Its tables.
            for row in rows[-last:]:
                writer.save_files([(row, files)])


def _read_tables(folder: Path, suite: Suite, runs: Sequence[RunSpec], tables: RunResult) -> None:
    provenance = environment.describe()
    with ResultsWriter(folder, suite) as writer:
        writer.ask(runs)  # As a sweep does. Otherwise each run would also rewrite the record.
        with print_fsyncs(len(runs)), print_duration(RECORDED, len(runs)):
            for run in runs:
                writer.save_run(row_of(suite, run, tables, provenance), tables.tables)
    with print_duration("all counters of a run, read", len(runs)):
        store.counters(folder, [run.run_id for run in runs])


PARTS: Mapping[str, Callable[[], None]] = {
    "actors": actors,
    "collecting": collecting,
    "telemetry": telemetry,
    "clients": clients,
    "results": results_of_many,
    "simulator": virtual_time.print_costs,
}


def main() -> None:
    """Measure the given parts, or all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", choices=[*PARTS, []], help="what to measure")
    for name in parser.parse_args().parts or PARTS:
        print(f"--- {name}")
        PARTS[name]()


if __name__ == "__main__":
    main()
