"""The latency breakdown of simulated runs agrees with arithmetic, and locates injected causes."""

from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.registry import replicated_protocols
from actors.runtime.tracing import priority_sample, sampling_tracer, traced_clients
from actors.runtime.tracing.sampling_tracer import SamplingTracer
from actors.simulation.run import simulate_run
from experiments.metrics.run_result import RunResult, to_tables
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.phases import ALL, SLOWEST
from experiments.storage import store
from tests.properties.drawn import stored
from tests.support.breakdowns import IDLE_HOSTS, IDLE_PHASES_MS, phases_ms
from tests.support.own_protocols import imported
from tests.support.simulated import point

ONLY_DELAY = {"clients": 1, "network_delay_ms": 5, "warmup_s": 0.1, "duration_s": 0.3}
ONE_ROUND_TRIP_MS = {
    **dict.fromkeys(("client", "batching", "dissemination", "execution"), 0),
    "to_host": 5,
    "ordering": 10,
    "to_client": 5,
}


def run(**settings: object) -> RunResult:
    return simulate(point(**ONLY_DELAY | settings))


def one_round_trip_with(**changes_ms: float) -> object:
    return pytest.approx(ONE_ROUND_TRIP_MS | changes_ms, abs=0.05)


@pytest.fixture
def small_samples(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make short runs drop most requests, as long ones do."""
    monkeypatch.setattr(priority_sample, "KEPT_MARKS", 200)
    monkeypatch.setattr(sampling_tracer, "BACKLOG_BYTES", 8000)
    monkeypatch.setattr(sampling_tracer, "BUFFERED_BATCHES", 64)
    monkeypatch.setattr(sampling_tracer, "BLOCK_BYTES", 2000)


@pytest.mark.parametrize("protocol", IDLE_PHASES_MS)
def test_idle_hosts_match_delay_bandwidth_and_sync_time(protocol: str) -> None:
    result = run(protocol=protocol, **IDLE_HOSTS)
    assert phases_ms(result) == pytest.approx(IDLE_PHASES_MS[protocol], abs=0.05)
    assert result.clock_error_ms == 0


@pytest.mark.parametrize("protocol", sorted({*replicated_protocols()} - {"compartmentalized"}))
def test_each_layer_of_a_protocol_takes_one_round_trip(protocol: str) -> None:
    dissemination_ms = 10 if protocol in ("spaxos", "mandator", "sraft") else 0
    assert phases_ms(run(protocol=protocol)) == one_round_trip_with(dissemination=dissemination_ms)


def test_the_leader_serves_a_request_that_its_proxy_answers() -> None:
    result = run(protocol="compartmentalized")
    phases = phases_ms(result)
    assert set(result.tables["phases"]["host"]) == {0}
    assert 5 < phases["ordering"] < 20  # One to four hops, depending on the proxy and its column.
    assert phases == one_round_trip_with(ordering=phases["ordering"])


def test_spaxos_followers_learn_the_decision_together_with_stability() -> None:
    """With three hosts, the leader's copy makes a follower's batch stable: it proposes at once."""
    result = run(protocol="spaxos", clients=3)
    ordering_ms = [phases_ms(result, host=host)["ordering"] for host in range(3)]
    assert ordering_ms == pytest.approx([10, 0, 0], abs=0.05)
    assert set(result.tables["phases"].query("leads")["host"]) == {0}


def test_each_group_is_served_by_its_leader() -> None:
    result = run(groups=3, duration_s=1)
    assert [phases_ms(result, host=host) for host in range(3)] == [one_round_trip_with()] * 3


@pytest.mark.parametrize(("reads_from", "ordering_ms"), [("leader", 0), ("any_replica", 10)])
def test_a_local_read_is_ordered_by_finding_its_index(reads_from: str, ordering_ms: int) -> None:
    result = run(workload="ycsb-c", kv_keys=2, reads_from=reads_from)
    assert phases_ms(result) == one_round_trip_with(ordering=ordering_ms)


@pytest.mark.parametrize(
    ("cause", "changes_ms"),
    [
        ({"batch_delay_ms": 7}, {"batching": 7}),
        ({"crash_model": "full", "disk_sync_ms": 7}, {"ordering": 17}),
        ({"overhead_bytes_per_reply": 70_000, "egress_mbit_s": 80}, {"to_client": 12}),
        ({"cpu_us_per_client_request": 7000}, {"to_host": 12}),
        (
            {"protocol": "unreplicated", "replicas": 1, "cpu_us_per_executed_request": 7000},
            {"ordering": 0, "execution": 7},
        ),
    ],
    ids=["batch delay", "slow disk", "slow reply link", "slow admission", "slow service"],
)
def test_a_cause_appears_only_in_its_phase(
    cause: dict[str, object], changes_ms: dict[str, float]
) -> None:
    assert phases_ms(run(**cause)) == one_round_trip_with(**changes_ms)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_execution_takes_the_cpu_time_of_the_service(protocol: str) -> None:
    phases = phases_ms(run(protocol=protocol, cpu_us_per_executed_request=3000))
    assert (phases["execution"], phases["to_client"]) == pytest.approx((3, 5), abs=0.05)


def test_requests_in_frames_of_their_own_are_all_traced() -> None:
    result = run(clients=20, requests_per_frame_max=1, window=20)
    assert phases_ms(result) == one_round_trip_with()
    assert result.tables["phases"]["samples"][0] == result.tables["phases"]["requests"][0].round()


@pytest.mark.system
def test_the_stored_breakdown_stays_small_and_is_bundled(tmp_path: Path) -> None:
    folder = tmp_path / "results"
    stored(folder, {"clients": 1, "network_delay_ms": 5}, axes={"duration_s": [0.3, 3]})
    assert list(paxoscope.measurements(folder, "phases")["subset"]) == [ALL, SLOWEST] * 2
    assert {*folder.glob("phases/*")} < {*store.read_measurement_files(folder)}


def test_waiting_for_the_slots_of_a_distant_owner_is_execution() -> None:
    phases = phases_ms(run(protocol="mencius", faults="0 slow host 2 by 20ms", duration_s=1))
    assert phases["ordering"] == pytest.approx(10)
    assert phases["execution"] > 15


def test_open_loop_requests_queue_at_a_busy_client() -> None:
    phases = phases_ms(run(arrival_rate_rps=1000))
    # The client answers 50 requests/s, so one that is sent at 230 ms arrived at about 12 ms.
    assert phases["client"] == pytest.approx(218, rel=0.1)
    assert phases == one_round_trip_with(client=phases["client"])


@pytest.mark.usefixtures("small_samples")
@pytest.mark.parametrize(
    ("faults", "phase"),
    [
        ("1 kill host leader", "client"),
        ("1 pause host 1; 1 pause host 2; 1.3 resume host 1; 1.3 resume host 2", "ordering"),
    ],
)
def test_the_one_request_that_waits_for_a_fault_is_sampled(faults: str, phase: str) -> None:
    result = run(faults=faults, duration_s=8)
    requests, samples = (
        result.tables["phases"].query("subset == @ALL")[["requests", "samples"]].sum()
    )
    assert samples < requests / 3
    timeline = result.tables["timeline"]
    outage_ms = (timeline["latency_ms_sum"] - 20 * timeline["completed"]).sum()
    for subset, count in ((ALL, requests), (SLOWEST, requests / 100)):
        extra_ms = count * (pd.Series(phases_ms(result, subset)) - pd.Series(ONE_ROUND_TRIP_MS))
        assert extra_ms.sum() == pytest.approx(outage_ms)
        # No other phase grows. Ordering may shrink, if a new leader has the reply cached.
        assert list(extra_ms.index[extra_ms > 0.01]) == [phase]
    assert outage_ms > 200


def test_a_reply_that_is_lost_in_a_crash_is_client_wait() -> None:
    slow_replies = {"overhead_bytes_per_reply": 100_000, "egress_mbit_s": 8}  # 100 ms each.
    crash = {"crash_model": "full", "faults": "0.2 kill host 0; 0.7 restart host 0"}
    slowest = phases_ms(run(replicas=1, duration_s=3, **slow_replies, **crash), SLOWEST)
    assert slowest["client"] > 500
    assert slowest["to_client"] == pytest.approx(105, abs=3)


@pytest.mark.parametrize(
    "workload", [{}, {"workload": "ycsb-c", "kv_keys": 2, "reads_from": "any_replica"}]
)
def test_a_needless_retransmission_is_no_client_wait(workload: dict[str, object]) -> None:
    pause = {"faults": "0.1 pause host 0; 0.6 resume host 0", "client_timeout_ms": 100}
    result = run(replicas=1, duration_s=1, **pause, **workload)
    assert result.tables["timeline"]["retried"].sum() > 0
    assert phases_ms(result)["client"] == 0


@pytest.mark.long
@pytest.mark.parametrize(
    "system",
    [
        {"protocol": "spaxos", "profile": "srds12", "clients": 2000, "slow_hosts": "1 cpu 25%"},
        {"protocol": "multipaxos", "clients": 100, "window": 10, "network_delay_ms": 0.5},
    ],
    ids=["batched", "unbatched"],
)
def test_a_thinned_sample_agrees_with_tracing_every_request(
    system: dict[str, object], monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = system | {"duration_s": 3, "faults": "1 kill host leader"}
    sampled = run(**settings)
    monkeypatch.setattr(priority_sample, "KEPT_MARKS", 10**9)
    monkeypatch.setattr(traced_clients, "SPARE_MARKS", 10**9)
    monkeypatch.setattr(priority_sample, "OPEN_MARKS_MAX", 10**9)
    complete = run(**settings)
    assert (
        3 * sampled.tables["phases"]["samples"].sum() < complete.tables["phases"]["samples"].sum()
    )
    for subset in (ALL, SLOWEST):
        exact_ms = phases_ms(complete, subset)
        error_ms = 0.03 * sum(exact_ms.values())
        assert phases_ms(sampled, subset) == pytest.approx(exact_ms, abs=error_ms)


def test_a_sample_that_lacks_the_slow_requests_is_not_shown() -> None:
    config = point(**ONLY_DELAY | {"faults": "0.2 kill host 0", "duration_s": 1})
    measured = simulate_run(config.workload_config(), config.load_s, config.fault_schedule())
    without_new_leader = [trace for trace in measured.traces if trace.node.number == 0]
    assert to_tables(measured).with_breakdown(config, without_new_leader).tables["phases"].empty


@pytest.mark.parametrize("module", ["chain", "primary_backup", "turns"])
def test_a_users_protocol_has_a_breakdown_if_it_extends_a_built_in_replica(module: str) -> None:
    phases = phases_ms(run(protocol=imported(f"tests.released.program.{module}:PROTOCOL")))
    assert phases["ordering"] > 9.9


def test_a_protocol_that_skips_a_milestone_has_no_breakdown(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(JPaxosReplica, "_trace_decision", lambda *_: None)
    assert run().tables["phases"].empty


def test_tracing_changes_no_simulated_result(monkeypatch: pytest.MonkeyPatch) -> None:
    settings = {"protocol": "spaxos", "profile": "srds12", "faults": "0.1 kill host leader"}
    traced = run(clients=9, **settings)
    monkeypatch.setattr(SamplingTracer, "attach_to", lambda *_: None)
    untraced = run(clients=9, **settings)
    for name in traced.tables.keys() - {"phases"}:
        pd.testing.assert_frame_equal(traced.tables[name], untraced.tables[name], check_exact=True)
