"""Bottlenecks of real hosts. Each case gives the samples of three hosts and their clients."""

import math
from typing import Any

import pandas as pd
import pytest

from experiments.extras.calibration.measured import hosts_of
from experiments.metrics.bottlenecks.host_resources import has_own_resources, own_capacities
from experiments.metrics.node_usage import node_columns
from experiments.schema.bottleneck_names import bottleneck_name
from experiments.schema.rows import Run, is_external
from experiments.suite.run_config import BIN_S, RunConfig
from tests.support.node_samples import BINS, QUOTA, Samples, measured_with, traffic

SHARED = {"own_node": 0.0}
FULL_QUEUE = {"send_queue_bytes": 100_000.0}
LATE_ACKS = {"delayed_bytes": 100_000.0}
BUSY_LEADER = {"cpu_s": 0.099, "send_queue_bytes": 0.0}


def run_with(*samples: Samples | None, **settings: Any) -> Run:
    return measured_with(*samples, **settings)[0]


@pytest.mark.sampled(every=19)
@pytest.mark.parametrize(
    ("samples", "limit"),
    [
        ({}, "clients"),
        ({"hosts": QUOTA}, "clients"),
        ({"hosts": QUOTA | {"quota_cpu_s": 0.0175, "quota_exhausted_s": 0.05}}, "clients"),
        # Ray has used what the actors have left of the quota.
        ({"hosts": QUOTA, "leader": {"cpu_s": 0.01, "quota_cpu_s": 0.019}}, "CPU of the leader"),
        ({"hosts": QUOTA | {"quota_cpu_s": 0, "quota_exhausted_s": 0.095}}, "CPU of every host"),
        ({"leader": {"cpu_s": 0.095}}, "CPU of the leader"),  # One thread, on eight cores.
        ({"hosts": {"link_mbit_s": 100}, "leader": traffic(97, 48)}, "uplink of the leader"),
        ({"hosts": {"link_mbit_s": 100} | traffic(66, 97)}, "downlink of every host"),
        (
            {"hosts": {"link_mbit_s": 100, "cpu_s": 0.1}, "leader": traffic(94, 47)},
            "uplink of the leader",
        ),
        # Each host is judged by its own link.
        ({"hosts": {"link_mbit_s": 10}, "leader": {"link_mbit_s": 99} | traffic(9, 5)}, "clients"),
        # The links state a rate that is not their limit, or none.
        ({"leader": {"link_mbit_s": 1e4} | traffic(97, 48) | FULL_QUEUE}, "uplink of the leader"),
        ({"hosts": traffic(66, 97), "clients_node": FULL_QUEUE}, "downlink of every host"),
        ({"leader": traffic(97, 48), "clients_node": FULL_QUEUE}, "client link"),
        ({"hosts": FULL_QUEUE, "clients_node": {"link_mbit_s": 1}}, "client link"),
        # A busy reader acknowledges late, too.
        ({"leader": traffic(97, 48) | LATE_ACKS}, "uplink of the leader"),
        ({"leader": traffic(97, 48) | LATE_ACKS | BUSY_LEADER}, "CPU of the leader"),
        # The queue is tiny, or not in front of the busiest link.
        ({"leader": traffic(5, 2) | BUSY_LEADER | {"send_queue_bytes": 1}}, "CPU of the leader"),
        ({"hosts": FULL_QUEUE, "leader": traffic(5, 2) | BUSY_LEADER}, "CPU of the leader"),
        ({"hosts": FULL_QUEUE, "leader": traffic(5, 2) | {"send_queue_bytes": 0}}, "undetermined"),
        ({"hosts": {"send_queue_bytes": math.nan}}, "undetermined"),
        ({"hosts": {"send_queue_bytes": 1e4 * (BINS % 4 > 0)}}, "undetermined"),
        ({"hosts": {"send_queue_bytes": math.nan}, "clients": 3}, "clients"),
        ({"leader": {"disk_s": 0.099}, "crash_model": "full"}, "undetermined"),
        ({"leader": {"disk_s": 0.01}, "crash_model": "full"}, "clients"),
        # The hosts share a machine or the quota of a pod, or the clients have too small a quota.
        ({"hosts": {"machine_idle_s": 0.001, "core_wait_s": 0.04}}, "machine"),
        ({"hosts": {"machine_idle_s": 0.001, "core_wait_s": 0.001}}, "clients"),
        (
            {"hosts": {"machine_idle_s": 0, "core_wait_s": 0.04, "quota_exhausted_s": 0.04}},
            "clients",
        ),
        ({"hosts": QUOTA | SHARED | {"quota_cpu_s": 0.02}, "nodes": 1}, "machine"),
        ({"clients_node": QUOTA | {"quota_cpu_s": 0.02}}, "machine"),
        ({"leader": QUOTA | {"quota_cpu_s": 0.02, "has_clients": 1}}, "machine"),
        ({"hosts": QUOTA | {"quota_cpu_s": 0.02, "quota_group": 7}}, "machine"),
        ({"hosts": QUOTA, "leader": {"quota_cpu_s": 0.02, "quota_group": 7}}, "CPU of the leader"),
        ({"leader": QUOTA | {"quota_cpu_s": 0.02}}, "CPU of host 0"),  # It is the slow host.
        # The real cores of a modelled host only execute its model.
        ({"hosts": QUOTA | {"quota_cpu_s": 0.02}, "egress_mbit_s": 1000}, "machine"),
    ],
)
def test_a_run_on_real_hosts_names_its_bottleneck(samples: dict[str, Any], limit: str) -> None:
    assert bottleneck_name(run_with(**samples)) == limit


@pytest.mark.parametrize(
    ("idle_s", "waits", "limit"),
    [
        (0.0, LATE_ACKS, "machine"),
        (0.1, LATE_ACKS, "undetermined"),
        (0.0, FULL_QUEUE, "uplink of the leader"),
    ],
)
def test_late_acknowledgements_of_a_reader_without_a_core_do_not_blame_a_link(
    idle_s: float, waits: Samples, limit: str
) -> None:
    hosts = {"machine_idle_s": idle_s, "core_wait_s": 0.03}
    assert bottleneck_name(run_with(hosts, traffic(532, 266) | waits)) == limit


@pytest.mark.parametrize(
    ("of_host_0", "limit"),
    [({}, "uplink of every host"), (QUOTA | {"quota_cpu_s": 0.02}, "lagging follower, host 0")],
)
def test_behind_full_links_only_a_slow_host_is_blamed_for_its_lag(
    of_host_0: Samples, limit: str
) -> None:
    hosts = {"link_mbit_s": 100, "role": "replica", "batches_executed": 100} | traffic(97, 60)
    assert bottleneck_name(run_with(hosts, of_host_0 | {"batches_executed": 70})) == limit


def test_a_run_records_what_its_hosts_have_and_use() -> None:
    throttled = {
        "cpu_s": 0.016,
        "quota_cpu_s": 0.02,
        "quota_exhausted_s": 0.09,
        "throttled_s": 0.07,
    }
    run = run_with(QUOTA | {"link_mbit_s": 100}, throttled | traffic(50, 25))
    assert (run["host_cores"], run["link_mbit_s"], run["own_node"]) == (0.2, 100, 1)
    assert (run["throttled_share"], run["throttled_s"]) == pytest.approx((0.9, 1.4))
    assert run["ray_cores"] == pytest.approx(0.03)
    assert own_capacities(run)["cpu_cores"] == pytest.approx(0.17)
    assert run["network_mbit_s_out_leader_host"] == pytest.approx(50), "once for its two actors"


def mixed_cluster() -> pd.DataFrame:
    """Return the counters of a run whose host 0 differs from the others in every way."""
    weak = {"host_cores": 2.0, "link_mbit_s": 100.0, "host_cpu_id": 5.0, "own_node": 0.0}
    return measured_with({"link_mbit_s": 1000.0, "host_cpu_id": 7.0}, weak)[1]["counters"]


def hardware_of(counters: pd.DataFrame, **settings: Any) -> list[float]:
    columns = node_columns(RunConfig(warmup_s=1, duration_s=2, **settings), counters)
    return [columns[key] for key in ("host_cores", "link_mbit_s", "host_cpu_id", "own_node")]


@pytest.mark.parametrize("last_sample_s", [1.0, 1.1, 3.0])
def test_a_killed_host_counts_as_hardware_without_a_sample_in_the_window(
    last_sample_s: float,
) -> None:
    counters = mixed_cluster()
    is_dead = (counters["host"] == 0) & (counters["time_s"] > last_sample_s + BIN_S / 2)
    assert hardware_of(counters[~is_dead], faults="0 kill host 0") == [2, 100, 5 + 7, 0]


@pytest.mark.parametrize("hosts", [[0], [1], [0, 1, 2]])
def test_a_limit_fault_does_not_change_the_hardware(hosts: list[int]) -> None:
    counters = mixed_cluster()
    is_limited = counters["host"].isin(hosts) & (counters["time_s"] > 1)
    counters.loc[is_limited, ["host_cores", "link_mbit_s"]] *= 0.05
    faults = "; ".join(f"0 limit host {host} cpu to 5%" for host in hosts)
    assert hardware_of(counters, faults=faults) == [2, 100, 5 + 7, 0]


def test_a_link_without_a_known_rate_gets_none_from_a_limit_fault() -> None:
    counters = measured_with()[1]["counters"]
    counters.loc[(counters["host"] == 1) & (counters["time_s"] > 1), "link_mbit_s"] = 5.0
    _, link_mbit_s, *_ = hardware_of(counters, faults="0 limit host 1 link to 5%")
    assert math.isnan(link_mbit_s)


def test_a_run_with_slow_hosts_records_the_limits_of_the_others() -> None:
    assert hardware_of(mixed_cluster(), slow_hosts="0 cpu 25%")[:2] == [8, 1000]


def test_a_protocol_on_real_hosts_is_not_an_external_system() -> None:
    run = run_with(QUOTA)
    assert has_own_resources(run)
    assert not is_external(run)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("run", [{"hosts": SHARED, "nodes": 1}, {"egress_mbit_s": 1000}])
def test_shared_or_modelled_cores_are_not_a_hosts_own_capacity(run: dict[str, Any]) -> None:
    assert own_capacities(run_with(**run))["cpu_cores"] == math.inf


def test_clients_on_the_node_of_a_host_count_for_its_link_but_not_for_its_traffic() -> None:
    own = {"has_clients": 1, "link_mbit_s": 100, "network_bytes_out": 10 * BIN_S * 1e6 / 8}
    run = run_with(leader=own | traffic(97, 48))
    assert run["network_mbit_s_out_leader_host"] == pytest.approx(10)
    assert bottleneck_name(run) == "uplink of the leader"


@pytest.mark.parametrize(("protocol", "cores"), [("jpaxos", 1), ("spaxos", 2)])
def test_a_calibration_gives_a_protocol_one_core_for_each_actor(protocol: str, cores: int) -> None:
    assert hosts_of(pd.DataFrame([run_with(protocol=protocol)])).cores == cores
