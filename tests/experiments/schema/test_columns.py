"""Every column that a run writes has a description, and no description outlives its column."""

import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest

from actors.cluster.node_actors import ClientActor, CoordinatorActor, NodeActor, ReplicaActor
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId
from actors.runtime import host_meter
from actors.runtime.soft_quota import SoftQuota
from experiments.runner.run_rows import row_of
from experiments.schema.bottleneck import Cause
from experiments.schema.columns import CAUSES, described_tables
from experiments.schema.measures import MEASURES, SURVEYED_LINK
from experiments.schema.tables import COUNTERS_COLUMNS, TABLES
from experiments.storage import environment
from experiments.suite import Suite, expand
from experiments.suite.run_config import RunConfig
from tests.support import loopback
from tests.support.fake_backend import FakeBackend
from tests.support.fake_ray_actors import Called
from tests.support.links import links_of
from tests.support.node_samples import measured_with


def described(table: str) -> list[str]:
    return [name for names in described_tables()[table].columns for name in names.split()]


def test_every_column_of_the_table_of_runs_is_described() -> None:
    suite = Suite(name="docs", base={"clients": 1, "duration_s": 0.1})
    (run,) = expand(suite)
    with FakeBackend() as backend:
        *_, ended = backend.run_all([run])
    row = row_of(suite, run, ended.result, environment.describe())
    columns = [key for key in row if key not in RunConfig.__struct_fields__]
    assert sorted(described("runs")) == sorted({*columns, "checksums", "in_last_suite"})


@pytest.mark.parametrize("table", ["timeline", "latency", "events", "placement"])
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
    for name, protocol in PROTOCOLS.built_in().items():
        limits = {"egress_mbit_s": 1, "disk_mb_s": 1, "cpu_us_per_executed_request": 1}
        config = WorkloadConfig(
            protocol=name, replicas=1, clients=1, crash_model="full", modelled_cores=2, **limits
        )
        actors = [ReplicaActor(0, config, b"", str(folder / name)), ClientActor(0, config, b"")]
        if protocol.coordinator:
            actors.append(CoordinatorActor(0, config, b"", str(folder / "coordinator")))
        for actor in actors:
            found.update(asyncio.run(columns(actor)))
    config = WorkloadConfig(replicas=1, soft_quota_cores=0.5)
    found.update(asyncio.run(columns(ReplicaActor(0, config, b"", str(folder)))))
    return found | asyncio.run(ray_transport_columns())


async def ray_transport_columns() -> set[str]:
    """Return the columns of the Ray transport, which can be read without Ray."""
    replica = NodeId("replica", 0)
    return set(Called(replica).transport.counts())


def meter_columns(monkeypatch: pytest.MonkeyPatch, folder: Path) -> set[str]:
    """Return the columns of a node that has an interface, and either kind of quota."""
    usage = dict.fromkeys(("quota_cpu_s", "quota_exhausted_s", "throttled_s"), 0.0)
    traffic = dict.fromkeys(("network_bytes_out", "network_bytes_in"), 0.0)
    monkeypatch.setattr(host_meter, "QuotaUsage", lambda: Mock(cores=1.0, totals=lambda: usage))
    monkeypatch.setattr(host_meter, "Interface", lambda _: Mock(counts=lambda: traffic))
    gauges, counts = host_meter.HostMeter("192.0.2.1", is_alone=True).sample()
    quota = SoftQuota(0.01, folder, 0, speed=lambda: 1.0)
    soft = host_meter.HostMeter("192.0.2.1", is_alone=True, soft_quota=quota).sample()
    quota.close()
    return {*gauges, *counts}.union(*soft)


def test_every_column_of_the_counters_is_described(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    written = counter_columns(tmp_path) | meter_columns(monkeypatch, tmp_path)
    written |= set(measured_with(links=links_of(80, 80, 80, 80))[1]["counters"]) & {*SURVEYED_LINK}
    documented = described("counters")
    by_type = {name for name in documented if name.endswith(".<Type>")}
    by_host = {"outstanding_at.<Host>", "answered_by.<Host>"}
    assert by_host < set(documented)
    assert set(documented) - by_type - by_host == {"run_id", *COUNTERS_COLUMNS, *written}
    assert by_type == {
        f"{reach}_{what}_{direction}.<Type>"
        for reach in ("network", "local")
        for what in ("messages", "bytes")
        for direction in ("in", "out")
    }


def test_a_phase_with_a_compound_in_its_label_gets_no_second_hyphen() -> None:
    assert "in-order execution latency" in MEASURES["phase_ms_execution"]


def test_every_cause_of_a_bottleneck_is_described_once() -> None:
    described = [name.strip("`") for names, *_ in CAUSES for name in names.split(", ")]
    assert sorted([*described, Cause.UNKNOWN]) == sorted(Cause)
