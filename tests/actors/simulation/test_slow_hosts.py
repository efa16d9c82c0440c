"""Slow hosts in the simulator, against arithmetic.

A link carries 1,000 requests/s, so a leader of three hosts serves 500.
"""

import pytest

from experiments.metrics.measurement_window import replies_by_bin
from experiments.metrics.served_clients import service_by_host
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.bottleneck_names import bottleneck_name
from tests.properties.drawn import row
from tests.support.simulated import point
from tests.support.slow_hosts import RUN, SLOW, WAIT

pytestmark = pytest.mark.system


@pytest.mark.sampled(every=2, first=1)
@pytest.mark.parametrize(
    ("settings", "expected_rps", "limit"),
    [
        (WAIT, 500, "uplink of the leader"),
        # The other follower gets the three quarters of the uplink that the slow one cannot take.
        (SLOW, 750, "lagging follower, host 1"),
        (SLOW | WAIT, 250, "downlink of host 1"),
        (SLOW | WAIT | {"protocol": "raft"}, 250, "downlink of host 1"),
        (SLOW | WAIT | {"protocol": "spaxos"}, 250, "downlink of host 1"),
        (SLOW | WAIT | {"protocol": "mencius", "window": 2}, 250, "downlink of host 1"),
        ({"slow_hosts": "leader link 50%"}, 250, "uplink of host 0"),
    ],
)
def test_a_slow_link_allows_what_it_can_carry(settings, expected_rps: float, limit: str) -> None:
    run = row(point(**RUN | settings))
    one_round_rps = RUN["clients"] / RUN["duration_s"]  # These may have been sent before.
    assert run["throughput_rps"] == pytest.approx(expected_rps, abs=one_round_rps)
    assert (bottleneck_name(run), run["safety"]) == (limit, "ok")
    assert run["capacity_rps"] == pytest.approx(
        min(expected_rps, 250 if "host " in limit else 500), rel=0.03
    )


@pytest.mark.parametrize(
    ("resource", "limits"),
    [
        ("cpu", {"cpu_us_per_executed_request": 2000}),
        ("disk", {"crash_model": "full", "disk_mb_s": 2.01, "disk_sync_ms": 0.1}),
    ],
)
def test_a_leader_that_waits_has_the_pace_of_a_slow_cpu_or_disk(resource: str, limits) -> None:
    fast_links = {"egress_mbit_s": 1000, "ingress_mbit_s": 1000}
    run = row(point(**RUN | fast_links | WAIT | limits, slow_hosts=f"2 {resource} 40%"))
    assert run["throughput_rps"] == pytest.approx(200, rel=0.06)
    assert bottleneck_name(run).lower() == f"{resource} of host 2"


def test_a_limit_fault_lasts_until_it_is_healed() -> None:
    faults = "1 limit host leader link to 20%; 2 heal"
    measured = simulate(point(**RUN | {"duration_s": 3, "warmup_s": 0.5}, faults=faults))
    # What has reserved the link keeps its speed, so take the second half of each second.
    replies = replies_by_bin(measured.tables["timeline"], 0.5, 3).reshape(6, 5).sum(axis=1)[1::2]
    assert replies.tolist() == pytest.approx([250, 50, 250], abs=8)
    assert measured.tables["events"]["event"].tolist() == ["limit", "heal"]


def test_a_heal_leaves_the_slow_hosts_of_the_setting() -> None:
    run = row(point(**RUN, slow_hosts="0 link 50%", faults="0 heal"))
    assert run["throughput_rps"] == pytest.approx(250, rel=0.06)


@pytest.mark.parametrize("fault", ["kill host 1", "cut host 1"])
def test_a_leader_stops_waiting_for_a_slow_host_that_is_lost(fault: str) -> None:
    settings = RUN | SLOW | WAIT | {"suspect_timeout_ms": 300, "faults": f"0.2 {fault}"}
    measured = simulate(point(**settings))
    assert replies_by_bin(measured.tables["timeline"], 2.5, 1).sum() == pytest.approx(1000, rel=0.1)


def test_the_clients_of_a_host_that_is_left_behind_starve_unseen_by_the_percentiles() -> None:
    config = point(**RUN | SLOW | {"duration_s": 5}, protocol="spaxos")
    run = row(config)
    assert run["starved_share"] == pytest.approx(1 / 3, abs=0.05)
    served = service_by_host(simulate(config).tables["counters"], 1.5, 5).set_index("host")
    assert served["throughput_rps"].sum() == pytest.approx(run["throughput_rps"], rel=0.02)
    assert served["latency_ms_mean"][1] > 10 * run["latency_ms_p99"]


def test_a_stall_of_all_clients_is_no_starvation() -> None:
    run = row(point(**RUN | {"clients": 4}, faults="0.5 pause host 0; +0.5 resume it"))
    assert run["starved_share"] == 0


def test_a_paused_leader_sends_nothing_more_to_a_slow_follower_and_is_replaced() -> None:
    timeouts = {"suspect_timeout_ms": 300, "client_timeout_ms": 300}
    measured = simulate(point(**RUN | SLOW | timeouts, faults="0.1 pause host leader"))
    assert "view" in measured.tables["events"]["event"].tolist()


def test_a_slow_resource_that_has_room_is_not_named() -> None:
    settings = {"protocol": "spaxos", "cpu_us_per_message": 1, "duration_s": 0.5, "warmup_s": 0.3}
    run = row(point(**RUN | settings, slow_hosts="follower cpu 50%"))
    assert bottleneck_name(run) == "downlink of every host"


def test_replies_of_other_hosts_count_for_the_leader_that_was_asked() -> None:
    config = point(protocol="compartmentalized", network_delay_ms=10, clients=5, duration_s=1)
    (served,) = service_by_host(simulate(config).tables["counters"], 0.5, 1).to_dict("records")
    assert served["latency_ms_mean"] == pytest.approx(row(config)["latency_ms_mean"], rel=0.1)


def test_a_follower_lags_if_it_executes_everything_but_its_disk_falls_behind() -> None:
    disks = {"crash_model": "full", "disk_mb_s": 1, "disk_sync_ms": 0.1}
    run = row(point(**RUN | disks | {"warmup_s": 0.5}, slow_hosts="follower disk 25%"))
    assert bottleneck_name(run) == "lagging follower, host 1"
    assert run["follower_lag_share"] == pytest.approx(0.75, abs=0.25)


@pytest.mark.parametrize(("slow_hosts", "lags"), [("4 disk 10%", True), ("4 disk 90%", False)])
def test_a_lagging_disk_is_found_in_groups_of_three(slow_hosts: str, lags: bool) -> None:
    """Host 4 follows in one group of three, so it needs a third of host 2's disk bandwidth."""
    disks = {"crash_model": "full", "disk_mb_s": 0.5, "disk_sync_ms": 0.1}
    groups = {"replicas": 5, "groups": 3, "group_replicas": 3, "duration_s": 20}
    run = row(point(**RUN | disks | groups, slow_hosts=slow_hosts))
    assert (bottleneck_name(run) == "lagging follower, host 4") == lags


def test_rare_heartbeats_are_not_mistaken_for_a_growing_lag() -> None:
    """Followers report once per second, so their last report can be a second's work behind."""
    times = {"heartbeat_interval_ms": 1000, "warmup_s": 1, "duration_s": 3, "request_bytes": 16_000}
    run = row(point(**RUN | times, slow_hosts="follower link 90%"))
    assert run["follower_lag_share"] == 0


def test_a_slow_disk_that_trails_the_quorum_is_bound_by_its_bandwidth_and_not_its_syncs() -> None:
    """It writes 0.5 MB/s, or 200 requests/s. One 15 ms sync per request would allow only 50."""
    disks = {"crash_model": "full", "disk_mb_s": 2, "disk_sync_ms": 3.8}
    unbatched = {"protocol": "multipaxos", "window": 1, "request_bytes": 2500}
    run = row(point(**RUN | WAIT | disks | unbatched, slow_hosts="2 disk 25%"))
    assert 100 < run["throughput_rps"] <= run["capacity_rps"] <= 200


@pytest.mark.parametrize("slow_hosts", ["leader disk 25%", "1 disk 25%; 2 disk 25%"])
def test_a_slow_disk_that_every_decision_needs_is_bound_by_its_syncs(slow_hosts: str) -> None:
    unbatched = {"protocol": "multipaxos", "window": 1, "request_bytes": 100}
    run = row(point(**RUN | unbatched, crash_model="full", disk_sync_ms=4, slow_hosts=slow_hosts))
    assert run["capacity_rps"] == pytest.approx(1 / 0.016)
    assert run["throughput_rps"] == pytest.approx(1 / 0.016, rel=0.05)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("settings", "expected_rps", "limit"),
    [
        ({"slow_hosts": "leader link 150%"}, 750, "uplink of the leader"),
        ({"slow_hosts": "follower link 400%"}, 500, "uplink of the leader"),
        ({"slow_hosts": "leader link 400%"}, 1000, "downlink of a follower"),
        (
            {"slow_hosts": "leader cpu 200%", "cpu_us_per_client_request": 5000},
            400,
            "CPU of the leader",
        ),
    ],
)
def test_a_fast_host_helps_until_another_limits(settings, expected_rps: float, limit: str) -> None:
    run = row(point(**RUN | settings))
    assert run["throughput_rps"] == pytest.approx(expected_rps, rel=0.04)
    assert run["capacity_rps"] == pytest.approx(expected_rps, rel=0.03)
    assert (bottleneck_name(run), run["safety"]) == (limit, "ok")


def test_a_fast_leaders_proposal_still_takes_the_time_of_a_followers_link() -> None:
    run = row(point(**RUN | {"clients": 1, "duration_s": 0.2}, slow_hosts="leader link 1000%"))
    to_leader_ms, to_follower_ms, delays_ms = 0.1, 1.0, 0.4
    expected_ms = to_leader_ms + to_follower_ms + delays_ms
    assert run["latency_ms_mean"] == pytest.approx(expected_ms, rel=0.05)


def test_large_batches_keep_a_distant_slow_link_busy() -> None:
    large = {"batch_bytes_max": 65_000, "clients": 160, "window": 8, "network_delay_ms": 5}
    run = row(point(**RUN | large, slow_hosts="followers link 40%"))
    assert run["throughput_rps"] == pytest.approx(400, rel=0.03)
