"""Tests of runs on a local Ray: placement, faults, and the end of all processes."""

import asyncio
import gc
import os
import signal
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
import psutil
import pytest
import ray

from actors.cluster import actor_lifecycle
from actors.cluster.cluster import Cluster
from actors.cluster.errors import ClusterError
from actors.cluster.fault_injector import LOAD_HAS_ENDED
from actors.faults.schedule import FaultSchedule, parse
from actors.operating_system import physical_cores
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from actors.runtime.metrics import BIN_S, RunMetrics
from experiments.errors import RunFailed, Terminated
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.run_rows import with_bottleneck
from experiments.schema.bottleneck_names import bottleneck_name
from experiments.signals import signals_as_exceptions
from experiments.suite.run_config import RunConfig
from tests.support.on_ray import assert_nothing_is_left, in_event_loop, processes
from tests.support.safety import assert_safe

pytestmark = pytest.mark.ray

LONG_S = 3600.0
"""Duration of a load that never ends by itself."""

CONFIG = WorkloadConfig(
    clients=50,
    arrival_rate_rps=100.0,
    heartbeat_interval_ms=50.0,
    suspect_timeout_ms=300.0,
    client_timeout_ms=300.0,
)
"""The load leaves most of the CPU to hosts that restart, and to other tests."""


class Finished(NamedTuple):
    """A run with faults."""

    metrics: RunMetrics
    before: dict[NodeId, psutil.Process]
    after: dict[NodeId, psutil.Process]

    @property
    def events(self) -> list[tuple[str, str]]:
        """The events and their targets, without view changes."""
        return [row[1:3] for row in self.metrics.events if row[1] != "view"]


def _run(faults: str, load_s: float, **settings: Any) -> Finished:
    """Run a load with faults, and check that it is safe and that requests are answered at its end.

    On a slow machine the load may end before all faults were injected or all hosts have restarted.
    The run is then retried with more time.
    """
    for factor in (1, 3, 9):
        finished = _run_once(faults, factor * load_s, **settings)
        during_load = [row for row in finished.metrics.events if row[3] != LOAD_HAS_ENDED]
        last_s = max((row[0] for row in during_load), default=0.0)
        tables = finished.metrics.latencies.values()
        answered = sum(table.completed[int(last_s / BIN_S) + 1 :].sum() for table in tables)
        happened = Counter(row[1] for row in during_load)
        injected = happened.total() - happened["view"] - happened["recovered"]
        is_complete = (
            injected == len(parse(faults)) and happened["recovered"] == happened["restart"]
        )
        if answered > 0 and is_complete:
            return finished
    raise AssertionError(f"nothing was answered after {finished.metrics.events}")


@in_event_loop
async def _run_once(faults: str, load_s: float, **settings: Any) -> Finished:
    async with Cluster(msgspec.structs.replace(CONFIG, **settings)) as cluster:
        before, config = processes(cluster), cluster._config
        groups = ray.util.placement_group_table().values()
        reserved = sum(len(each["bundles"]) for each in groups if each["state"] == "CREATED")
        assert reserved == config.replicas + config.client_actors
        await cluster.run(load_s, _schedule(faults, load_s))
        after = processes(cluster)
        metrics = await cluster.measurements()
        assert_safe(metrics.safety_violation)
        agents = cluster._lifecycle._agents._actors.values()
        folders = ray.get([agent.run_directory.remote() for agent in agents])
        assert all(Path(folder).is_dir() for folder in folders)
    assert_nothing_is_left([*before.values(), *after.values()])
    assert not any(Path(folder).exists() for folder in folders)
    return Finished(metrics, before, after)


def _schedule(faults: str, window_s: float) -> FaultSchedule:
    return FaultSchedule(parse(faults), window_s=window_s, replicas=3)


@pytest.mark.long
def test_a_run_survives_the_loss_of_a_leader_and_a_client_actor(
    live: RayBackend,
) -> None:
    faults = """
        0.3 pause host leader
        +0.6 resume it
        +0.2 suspect replica follower
        +0.2 cut host leader
        +0.6 heal
        +0.1 slow host 0 to host 1 by 5ms
        +0.1 kill client_actor 1
        +0.1 kill host leader
    """
    run = _run(faults, 6.0, protocol="spaxos", client_actors=2)
    assert [event for event, _ in run.events] == [
        *("pause", "resume", "suspect", "cut", "heal", "slow", "kill", "kill", "heal")
    ]
    killed = run.before.keys() - run.after.keys()
    *_, (_, host), _ = run.events
    assert {str(address).replace("replica", "host") for address in killed} > {
        "client_actor-1",
        host,
    }
    assert {address.role for address in killed} == {"replica", "coordinator", "client_actor"}
    assert all(run.before[address] == process for address, process in run.after.items())
    assert {address for address, _ in run.metrics.actor_metrics} == run.before.keys()
    assert run.metrics.latencies.keys() == {NodeId("client_actor", 0), NodeId("client_actor", 1)}
    assert any(row[1] == "view" for row in run.metrics.events)


def test_acknowledged_requests_survive_a_restart_of_all_hosts(live: RayBackend) -> None:
    kills = "; ".join(f"0.5 kill host {host}" for host in range(3))
    restarts = "; ".join(f"0.6 restart host {host}" for host in range(3))
    run = _run(f"{kills}; {restarts}", 7.0, protocol="jpaxos", crash_model="full")
    assert Counter(event for event, _ in run.events) == {"kill": 3, "restart": 3, "recovered": 3}
    assert run.before.keys() == run.after.keys()
    restarted = {each for each in run.before if run.before[each] != run.after[each]}
    assert {address.role for address in restarted} == {"replica"}
    incarnations = Counter(address for address, _ in run.metrics.actor_metrics)
    assert {address for address, count in incarnations.items() if count == 2} == restarted


@pytest.mark.long
def test_a_modelled_uplink_carries_nothing_for_a_paused_or_a_dead_host(live: RayBackend) -> None:
    faults = "0.2 pause host 1; +1.5 resume it; +0.5 kill host 2"
    settings = {"egress_mbit_s": 100.0, "request_bytes": 10_000, "suspect_timeout_ms": 30_000.0}
    run = _run(faults, 4.0, protocol="jpaxos", **settings)
    (table,) = (table for actor, table in run.metrics.actor_metrics if str(actor) == "replica-0")
    leader = dict(zip(table.columns, table.rows.T, strict=True))
    modelled, proposed = leader["modelled_bytes_out"], leader["network_bytes_out.Propose"]
    resumed_s = next(row[0] for row in run.metrics.events if row[1] == "resume")
    until_resume = leader["time_s"] < resumed_s - 2 * BIN_S
    assert modelled[until_resume].sum() < 0.85 * proposed[until_resume].sum()
    assert modelled.sum() == pytest.approx(leader["network_bytes_out"].sum(), rel=0.05)


@pytest.mark.long
@pytest.mark.alone  # A run whose actors are late is invalid, and `run` does not repeat it.
def test_a_modelled_leader_gives_the_others_what_a_slow_host_cannot_take(live: RayBackend) -> None:
    links = {"egress_mbit_s": 8.0, "ingress_mbit_s": 8.0, "slow_hosts": "1 link 25%"}
    load = {"request_bytes": 4000, "clients": 16, "batch_bytes_max": 8192, "window": 4}
    times = {"warmup_s": 1.0, "duration_s": 2.0, "client_timeout_ms": 30_000.0, "dilation": 3.0}
    config = RunConfig(**links, **load, **times)
    result = live.run(config)
    assert result.outcome == "ok"
    run = with_bottleneck(config, result)
    assert run["throughput_rps"] == pytest.approx(0.75 * 250, rel=0.1)
    assert bottleneck_name(run) == "lagging follower, host 1"


def test_real_hosts_that_cannot_be_slowed_down_fail_their_run(live: RayBackend) -> None:
    with pytest.raises(RunFailed, match="test bed"):
        live.run(RunConfig(slow_hosts="1 link 25%"))


@pytest.mark.long
def test_a_run_waits_for_a_replica_that_needs_several_timeouts_to_catch_up(
    live: RayBackend, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The link needs about 3 s for what the pause has held back."""
    monkeypatch.setattr("actors.cluster.cluster.SETTLE_TIMEOUT_S", 1.0)
    settings = {"egress_mbit_s": 8.0, "request_bytes": 2000, "suspect_timeout_ms": 30_000.0}
    _run("0.1 pause host 1; +3 resume it", 3.5, protocol="jpaxos", **settings)  # Checks safety.


@pytest.mark.long
def test_link_faults_and_restarts_work_with_the_ray_transport(live: RayBackend) -> None:
    run = _run(
        "0.3 cut host leader; +0.8 heal; +0.5 kill host 1; +0 restart it",
        8.0,
        protocol="spaxos",
        transport="ray",
        crash_model="epoch",
        suspect_timeout_ms=600.0,
        client_timeout_ms=600.0,
    )
    assert [event for event, _ in run.events] == ["cut", "heal", "kill", "restart", "recovered"]
    counts: Counter[tuple[NodeId, str]] = Counter()  # A new incarnation may be idle.
    for address, table in run.metrics.actor_metrics:
        for column in ("calls_in", "calls_out", "frames_rejected"):
            counts[address, column] += table.rows[:, table.columns.index(column)].sum()
    for address in run.after:
        assert counts[address, "calls_in"] > 0, address
        assert counts[address, "calls_out"] > 0, address
        assert counts[address, "frames_rejected"] == 0, address


# --- Runs that fail -------------------------------------------------------------------------------


def _fail(
    act: Callable[[dict[NodeId, psutil.Process]], object], faults: str, replicas: int
) -> None:
    """Start a load with faults, and call `act` with all processes when any replica is paused."""
    actors: dict[NodeId, psutil.Process] = {}

    async def act_when_paused() -> None:
        while not any(map(_is_paused, actors.values())):
            await asyncio.sleep(0.01)
        act(actors)

    async def run() -> None:
        async with Cluster(msgspec.structs.replace(CONFIG, replicas=replicas)) as cluster:
            actors.update(processes(cluster))
            load = cluster.run(LONG_S, _schedule(faults, LONG_S))
            await asyncio.gather(load, act_when_paused())

    try:
        asyncio.run(run())
    finally:
        assert_nothing_is_left(actors.values())


def _is_paused(actor: psutil.Process) -> bool:
    with suppress(psutil.NoSuchProcess):  # A fault has killed it.
        return actor.status() == psutil.STATUS_STOPPED
    return False


@pytest.mark.long
def test_an_unexpected_death_of_an_actor_ends_the_run_and_names_it(live: RayBackend) -> None:
    """Paused processes end too, although Ray cannot end them."""
    with pytest.raises(ClusterError, match=r"^replica-1 died: its process has crashed") as raised:
        _fail(
            lambda actors: actors[NodeId("replica", 1)].kill(),
            "0.2 pause host 2; 0.3 kill host 0",
            replicas=3,
        )
    assert str(raised.value).isprintable()


@pytest.mark.long
def test_a_signal_ends_the_run(live: RayBackend) -> None:
    with pytest.raises(Terminated), signals_as_exceptions():
        _fail(lambda _: signal.raise_signal(signal.SIGTERM), "0.2 pause host 0", replicas=1)
    # The interrupted task logs its traceback when it is collected. For that Python parses code,
    # which raises SystemError if Python is already parsing (CPython issue 106905).
    gc.collect()


@in_event_loop
async def test_a_cluster_that_cannot_start_names_the_reason(live: RayBackend) -> None:
    with pytest.raises(ClusterError) as raised:
        async with Cluster(WorkloadConfig(replicas=1, service="nowhere:SERVICE")):
            pass
    missing = "ModuleNotFoundError: No module named 'nowhere'"
    reason = f"LookupError: no service 'nowhere:SERVICE': {missing}"
    assert str(raised.value).endswith(f"-0 died: {reason}")
    assert_nothing_is_left()


@pytest.mark.long
@in_event_loop
async def test_actors_refuse_to_run_if_their_code_differs_from_the_driver(
    live: RayBackend, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(actor_lifecycle, "code_digest", lambda: "of another version")
    with pytest.raises(ClusterError, match="its code differs from that of this command"):
        async with Cluster(WorkloadConfig(replicas=1)):
            pass
    assert_nothing_is_left()


@pytest.mark.long
@in_event_loop
async def test_pinned_hosts_leave_the_other_cores_to_the_clients() -> None:
    first_core, *other_cores = physical_cores()
    if not other_cores:
        pytest.skip("this machine has only one core")
    config = msgspec.structs.replace(CONFIG, replicas=1, cores_per_host=1)
    async with Cluster(config) as cluster:
        cores = {
            actor.role: min(
                (os.sched_getaffinity(thread.id) for thread in process.threads()), key=len
            )
            for actor, process in processes(cluster).items()
        }
    assert cores == {"replica": {min(first_core)}, "client_actor": set().union(*other_cores)}
