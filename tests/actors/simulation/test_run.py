"""Tests of complete runs in virtual time."""

import gc
import os
from itertools import count

import msgspec
import numpy as np
import pytest

from actors.faults.schedule import FaultSchedule, parse
from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import NodeId
from actors.services.null import NullService, NullWorkload
from actors.services.registry import ServiceDefinition
from actors.simulation import run as run_module
from actors.simulation.run import SimulationError, simulate_run
from tests.support.deliberate_bugs import FailingService
from tests.support.own_protocols import imported
from tests.support.simulated import measure

_instances = count(1)


def _service() -> NullService:
    """Return a broken service for the second of every three replicas, which is a follower."""
    return NullService() if next(_instances) % 3 != 2 else FailingService()


ONE_BROKEN = ServiceDefinition(
    name="one", description="one raises", service=_service, workload=NullWorkload
)


class RandomService(NullService):
    """Replies to each command with eight random bytes."""

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        return ByteStringArray.from_bytes_list([os.urandom(8) for _ in range(commands.count)])


DRAWING = ServiceDefinition(
    name="drawing", description="not deterministic", service=RandomService, workload=NullWorkload
)


def config(protocol: str, **settings: object) -> WorkloadConfig:
    """Return settings with host limits and long delays, so that runs are simulated quickly."""
    return WorkloadConfig(
        protocol=protocol, **{**PROFILES["srds12"], "network_delay_ms": 5.0}, **settings
    )


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "multipaxos"])
def test_equal_runs_have_equal_metrics(protocol: str) -> None:
    settings = config(protocol, clients=20, client_actors=2)
    one, other = (simulate_run(settings, 0.2) for _ in range(2))
    assert one.safety_violation == other.safety_violation == "ok"
    for (address, meter), (again, meter_again) in zip(
        one.actor_metrics, other.actor_metrics, strict=True
    ):
        assert (address, meter.columns) == (again, meter_again.columns)
        assert np.array_equal(meter.rows, meter_again.rows, equal_nan=True)
    for client_actor, latencies in one.latencies.items():
        for column, same in zip(latencies, other.latencies[client_actor], strict=True):
            assert np.array_equal(column, same)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_the_latency_of_an_unloaded_request_is_the_sum_of_its_hops(protocol: str) -> None:
    """CPU and bandwidth are unlimited, so each hop takes 1 ms.

    JPaxos needs a request, `Propose`, `Accept` and a reply. S-Paxos also sends the payload of the
    batch and an acknowledgement.
    """
    settings = WorkloadConfig(protocol=protocol, clients=1, network_delay_ms=1.0)
    measurements = simulate_run(settings, 1.0)
    [table] = measurements.latencies.values()
    mean_ms = table.latency_sum_s.sum() / table.completed.sum() * 1e3
    assert mean_ms == pytest.approx({"jpaxos": 4.0, "spaxos": 6.0}[protocol])


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
@pytest.mark.long
def test_clients_wait_less_than_the_timeout_for_a_new_leader(protocol: str) -> None:
    settings = config(protocol, clients=20, suspect_timeout_ms=1000, client_timeout_ms=2000)
    schedule = FaultSchedule(parse("0.5 kill host leader"), window_s=2.0, replicas=3)
    measurements = simulate_run(settings, 2.0, schedule)
    assert measurements.safety_violation == "ok"
    (kill_s, *_), (view_s, *_) = measurements.events
    [table] = measurements.latencies.values()
    after = np.flatnonzero(table.completed[7:])  # Skips replies that were sent before the kill.
    assert view_s - kill_s < 0.3
    assert (7 + after[0]) * 0.1 - kill_s < 1.0


def test_messages_on_slow_links_are_counted_at_the_sender_too() -> None:
    schedule = FaultSchedule(parse("0 slow host 0 by 1ms"), window_s=0.3, replicas=3)
    measurements = simulate_run(config("jpaxos", clients=4), 0.3, schedule)
    sent, received = (
        sum(
            meter.rows[:, meter.columns.index(f"network_bytes_{direction}")].sum()
            for _, meter in measurements.actor_metrics
        )
        for direction in ("out", "in")
    )
    assert sent >= received > 0


def test_every_actor_is_measured() -> None:
    measurements = simulate_run(config("spaxos", clients=4, client_actors=2), 0.3)
    assert {address for address, _ in measurements.actor_metrics} == {
        NodeId(role, number)
        for role, numbers in (("replica", 3), ("coordinator", 3), ("client_actor", 2))
        for number in range(numbers)
    }
    assert all(meter.rows[-1][0] >= 3 for _, meter in measurements.actor_metrics)


def test_the_failure_of_a_host_ends_the_run_with_its_error() -> None:
    """Even if the host is a follower, and the others could continue."""
    service = imported("tests.actors.simulation.test_run:ONE_BROKEN")
    settings = WorkloadConfig(clients=5, network_delay_ms=1.0, service=service)
    with pytest.raises(SimulationError, match="replica-1 stopped: ZeroDivisionError"):
        simulate_run(settings, 0.2)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_a_nondeterministic_service_makes_a_run_unsafe(protocol: str) -> None:
    service = imported("tests.actors.simulation.test_run:DRAWING")
    settings = WorkloadConfig(protocol=protocol, clients=5, network_delay_ms=1.0, service=service)
    assert simulate_run(settings, 0.2).safety_violation == (
        "hosts 0 and 1 gave different replies within the first 1 batches"
    )


def test_requests_that_stay_unanswered_end_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    """The network is too slow for any reply to arrive in time."""
    monkeypatch.setattr(run_module, "SETTLE_S", 1.0)
    settings = WorkloadConfig(
        clients=1, network_delay_ms=10_000, client_timeout_ms=500, suspect_timeout_ms=600_000
    )
    with pytest.raises(SimulationError, match=r"unanswered 2 s after the load$"):
        simulate_run(settings, 0.1)


BUSY_LEADER = WorkloadConfig(
    **PROFILES["srds12"],  # type: ignore[arg-type]
    clients=100_000,
    window=8,
    client_timeout_ms=60_000,
)
"""Its first requests take 1.3 s of CPU, which is longer than a leader may be silent."""

FULL_NETWORK = WorkloadConfig(
    **PROFILES["ethernet-10mbit"],  # type: ignore[arg-type]
    replicas=5,
    clients=4000,
    request_bytes=1024,
)
"""The first requests need 3.4 s to arrive at the leader."""


@pytest.mark.system
@pytest.mark.parametrize(
    "settings",
    [
        BUSY_LEADER,
        FULL_NETWORK,
        msgspec.structs.replace(FULL_NETWORK, protocol="pigpaxos"),
        msgspec.structs.replace(FULL_NETWORK, replicas=21, clients=150),
    ],
    ids=["busy leader", "full network", "full network of pigpaxos", "full network of 21 hosts"],
)
@pytest.mark.sampled(every=4, first=2)
def test_a_leader_stays_however_many_clients_it_has(settings: WorkloadConfig) -> None:
    measurements = simulate_run(settings, 2.0)
    views = [
        meter.rows[:, meter.columns.index("view")].max()
        for address, meter in measurements.actor_metrics
        if address.role == "replica"
    ]
    assert views == [0] * settings.replicas
    (table,) = measurements.latencies.values()
    assert table.completed.sum() >= settings.clients


@pytest.mark.long
def test_a_run_whose_leaders_are_too_busy_says_how_to_keep_them(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """To execute a batch takes longer than a leader may be silent."""
    monkeypatch.setattr(run_module, "SETTLE_S", 1.0)
    settings = msgspec.structs.replace(
        FULL_NETWORK,
        suspect_timeout_ms=100,
        heartbeat_interval_ms=50,
        cpu_us_per_executed_request=5000,
    )
    with pytest.raises(SimulationError, match="suspect_timeout_ms=8000"):
        simulate_run(settings, 2.0)


@pytest.mark.parametrize(("protocol", "replicas"), [("jpaxos", 101), ("spaxos", 31)])
@pytest.mark.long
def test_many_replicas_agree(protocol: str, replicas: int) -> None:
    # All clients move together, so that the last sample of metrics sees the last execution.
    load = {"clients": 3, "client_groups": 1}
    hosts = WorkloadConfig(protocol=protocol, replicas=replicas, network_delay_ms=20.0, **load)
    measurements = simulate_run(hosts, 0.3)
    assert measurements.safety_violation == "ok"
    executed = {
        address.number: meter.rows[:, meter.columns.index("requests_executed")].sum()
        for address, meter in measurements.actor_metrics
        if address.role == "replica"
    }
    assert len(executed) == replicas
    answered = sum(table.completed.sum() for table in measurements.latencies.values())
    assert set(executed.values()) == {answered}
    assert answered >= 3 * 2, "each client had two replies, at least"


def test_garbage_collection_is_enabled_again_after_a_run() -> None:
    simulate_run(config("jpaxos", clients=1), 0.1)
    assert gc.isenabled()


def _mean_ms(load_s: float, **noise: float) -> float:
    """Return the mean latency of a client whose requests take a round trip of 10 ms."""
    settings = WorkloadConfig(
        protocol="unreplicated", replicas=1, clients=1, network_delay_ms=5, **noise
    )
    (table,) = simulate_run(settings, load_s).latencies.values()
    return float(1e3 * table.latency_sum_s.sum() / table.completed.sum())


@pytest.mark.long
def test_jitter_delays_requests_and_replies() -> None:
    assert _mean_ms(60.0, jitter_ms=2) == pytest.approx(10 + 2 * 2, rel=0.05)


@pytest.mark.long
def test_a_single_client_waits_for_the_timer_of_tcp_if_a_message_is_lost() -> None:
    """Of five messages, one is lost, and one in five of these again: 0.25 losses a message.

    Each costs the timer of 200 ms and a round trip. A request is two messages.
    """
    assert _mean_ms(600.0, loss_fraction=0.2) == pytest.approx(10 + 2 * 0.25 * 210, rel=0.05)


@pytest.mark.system
@pytest.mark.parametrize("cost", ["cpu_us_per_client_request", "cpu_us_per_executed_request"])
def test_eight_cores_serve_eight_times_as_many_requests(cost: str) -> None:
    """With a few large batches, the leader would idle while its followers execute them."""
    load = {"clients": 4000, "window": 8, "batch_bytes_max": 8000}
    hosts = {"protocol": "raft", "network_delay_ms": 0.1, "modelled_cores": 8, cost: 100}
    run = measure(**hosts, **load, execution_threads=8, warmup_s=0.2, duration_s=0.5)
    assert run["throughput_rps"] == pytest.approx(80_000, rel=0.1)


@pytest.mark.long
@pytest.mark.parametrize("cores", [2, 4])
def test_with_several_cores_raft_reaches_the_peak_that_its_uplink_allows(cores: int) -> None:
    """If a small entry overtook a large one on another core, followers would reject it."""
    load = {"clients": 1000, "request_bytes": 1000, "warmup_s": 0.1, "duration_s": 0.2}
    run = measure(**load, protocol="raft", window=10, profile="srds12", modelled_cores=cores)
    two_copies_rps = 1e9 / 8 / (2 * 1000)
    assert run["throughput_rps"] == pytest.approx(two_copies_rps, rel=0.05)


@pytest.mark.long
def test_the_latency_under_an_open_loop_does_not_depend_on_how_often_clients_are_reused() -> None:
    """If the clients of one host came to follow each other, that host would get bursts."""
    hosts = {"protocol": "spaxos", "network_delay_ms": 0.1, "cpu_us_per_client_request": 1000}
    load = {"arrival_rate_rps": 2200, "arrival_tick_ms": 1, "warmup_s": 0.1, "duration_s": 3}
    settings = hosts | load | {"dissemination_batch_delay_ms": 10}
    reused, fresh = (measure(**settings, clients=clients) for clients in (300, 12_000))
    assert reused["latency_ms_p99"] == pytest.approx(fresh["latency_ms_p99"], rel=0.1)


def test_a_tick_of_arrivals_adds_half_of_itself_to_the_latency() -> None:
    load = {"arrival_rate_rps": 2000, "window": 64, "warmup_s": 0.1, "duration_s": 0.5}
    run = measure(**load, protocol="raft", network_delay_ms=5, arrival_tick_ms=10)
    assert run["latency_ms_mean"] == pytest.approx(4 * 5 + 10 / 2, rel=0.03)


@pytest.mark.long
def test_a_request_does_not_queue_while_a_core_is_idle() -> None:
    """The load keeps three of eight cores busy."""
    load = {"arrival_rate_rps": 3000, "window": 64, "warmup_s": 0.1, "duration_s": 0.3}
    hosts = {"network_delay_ms": 0.1, "modelled_cores": 8, "cpu_us_per_client_request": 1000}
    assert measure(**hosts, **load, protocol="raft")["latency_ms_p99"] < 3
