"""Every column that a run writes has a description, and no description outlives its column."""

import asyncio
from pathlib import Path

import pytest

from actors.cluster.node_actors import ClientActor, CoordinatorActor, NodeActor, ReplicaActor
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId
from experiments.results.columns import described_tables
from experiments.results.store import COUNTERS_COLUMNS, TABLES, Row
from experiments.runner.sweep import run_all
from experiments.suite import Suite, expand
from experiments.suite.run_config import RunConfig
from tests.support import loopback
from tests.support.fake_backend import FakeBackend
from tests.support.fake_ray_actors import Called


def described(table: str) -> list[str]:
    return [name for names in described_tables()[table].columns for name in names.split()]


class LastRow:
    """Stores the row of the last run."""

    def __init__(self) -> None:
        self.row: Row = {}

    def save_run(self, row: Row, tables: object) -> None:
        self.row = row


def test_every_column_of_the_table_of_runs_is_described() -> None:
    suite, last_row = Suite(name="docs", base={"clients": 1, "duration_s": 0.1}), LastRow()
    with FakeBackend() as backend:
        run_all(suite, expand(suite), backend=backend, results=last_row)
    columns = [key for key in last_row.row if key not in RunConfig.__struct_fields__]
    assert sorted(described("runs")) == sorted({*columns, "checksums"})


@pytest.mark.parametrize("table", ["timeline", "latency", "events"])
def test_every_column_of_a_table_over_time_is_described(table: str) -> None:
    assert described(table) == ["run_id", *TABLES[table]]


def test_service_times_have_the_same_columns_as_latencies() -> None:
    assert described_tables().keys() == {"runs", *TABLES}
    assert TABLES["service"] == TABLES["latency"]


def counter_columns(folder: Path) -> set[str]:
    """Return all columns that actors add to the counters, except those by message type."""

    async def columns(actor: NodeActor) -> tuple[str, ...]:
        await actor.listen("127.0.0.1")
        await actor.start_measuring()
        table, _ = await actor.measurements()
        await loopback.stop(actor)
        return table.columns

    found: set[str] = set()
    for name, protocol in PROTOCOLS.shipped().items():
        config = WorkloadConfig(
            protocol=name, replicas=1, clients=1, crash_model="full", egress_mbit_s=1, disk_mb_s=1
        )
        actors = [ReplicaActor(0, config, b"", str(folder / name)), ClientActor(0, config, b"")]
        if protocol.coordinator:
            actors.append(CoordinatorActor(0, config, b"", str(folder / "coordinator")))
        for actor in actors:
            found.update(asyncio.run(columns(actor)))
    return found | asyncio.run(ray_transport_columns())


async def ray_transport_columns() -> set[str]:
    """Return the columns of the Ray transport, which can be read without Ray."""
    replica = NodeId("replica", 0)
    return set(Called(replica).transport.counts())


def test_every_column_of_the_counters_is_described(tmp_path: Path) -> None:
    documented = described("counters")
    by_type = {name for name in documented if name.endswith(".<Type>")}
    assert set(documented) - by_type == {"run_id", *COUNTERS_COLUMNS, *counter_columns(tmp_path)}
    assert by_type == {
        f"{reach}_{what}_{direction}.<Type>"
        for reach in ("network", "local")
        for what in ("messages", "bytes")
        for direction in ("in", "out")
    }
