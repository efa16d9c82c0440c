"""`leader_cpu` gives its hosts a quota where their CPUs would not be the bottleneck without one."""

import math
from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from experiments.model.link_capacity import link_capacity_rps
from experiments.runner.planning import fairness
from experiments.runner.preparation import prepare_sweep
from experiments.runner.survey.cpu_quota import with_quota
from experiments.storage import store
from experiments.suite import load_suite
from tests.experiments.reproduction.real_hosts.made_up import machines
from tests.support.fake_real_hosts import ONE_RATE
from tests.support.links import links_of

RPS_PER_CORE = {"jpaxos": 250_000, "spaxos": 600_000}
CLUSTER = [*machines(3, 2, takes_clients=False), machines(4, 8, takes_hosts=False)[3]]


def quotas(nodes, links=(), suite="leader_cpu", rps_per_core=RPS_PER_CORE, **settings):
    def pilot(run) -> float:
        cpu_rps = run.config.soft_quota_cores * rps_per_core[run.config.protocol]
        return min(cpu_rps, link_capacity_rps(run.config.workload_config(), links))

    asked = prepare_sweep(suite, None, overrides=settings).suite
    surveyed = replace(asked, survey=fairness.survey_of(nodes, 3, links=links))
    return {point.soft_quota_cores for point in with_quota(surveyed, nodes, 3, pilot).points()}


@pytest.mark.parametrize(
    ("nodes", "quota_cores"),
    [
        pytest.param(machines(1, 2), 0.2, id="two cores"),
        pytest.param(machines(1, 4), 0.5, id="four cores leave the clients too little"),
        pytest.param(machines(1, 8), 0, id="a workstation"),
        pytest.param(machines(1, 8, can_pin=False), 0.5, id="macOS"),
        pytest.param(CLUSTER, 0, id="a cluster"),
        pytest.param(machines(3, 2, has_cgroup_quota=True), 0, id="a cgroup quota per host"),
        pytest.param(machines(1, 2, has_cgroup_quota=True), 0.2, id="one container"),
        pytest.param([], 0, id="no survey"),
    ],
)
def test_hosts_without_cores_of_their_own_get_a_quota(nodes, quota_cores) -> None:
    assert quotas(nodes) == {quota_cores}


@pytest.mark.parametrize("speed", [0.3, 1, 3])
@pytest.mark.parametrize("rate_mbit_s", [10, 20, 200, 1000, 10_000])
def test_a_quota_keeps_the_links_from_filling_and_is_not_needlessly_small(rate_mbit_s, speed):
    links = links_of(*[rate_mbit_s] * 4)
    rps_per_core = {name: speed * rps for name, rps in RPS_PER_CORE.items()}
    (cores,) = quotas(CLUSTER, links, rps_per_core=rps_per_core)
    share = max(
        (cores or 1) * rps_per_core[point.protocol] / link_capacity_rps(point, links)
        for point in load_suite("leader_cpu").points()
    )
    assert share <= 0.6 or cores == 0.01
    assert share >= 0.3 or not cores


def test_failed_pilots_leave_the_share_of_the_machine() -> None:
    failing = dict.fromkeys(RPS_PER_CORE, math.nan)
    assert quotas(machines(1, 2), links_of(10, 10, 10, 10), rps_per_core=failing) == {0.2}


@pytest.mark.parametrize(
    ("settings", "quota_cores"),
    [
        ({"soft_quota_cores": [0]}, 0),
        ({"soft_quota_cores": [0.07]}, 0.07),
        ({"transport": ["ray"]}, 0),
        ({"transport": ["sockets", "ray"]}, 0),
        ({"profile": ["ethernet-10mbit"]}, 0),
        ({"suite": "leader_link"}, 0),
        ({"suite": "real_hosts"}, 0.2),
        ({"fills_cpu": "false"}, 0),
    ],
)
def test_a_quota_is_only_a_default(settings, quota_cores) -> None:
    assert quotas(machines(1, 2), **settings) == {quota_cores}


def test_a_failed_second_pilot_keeps_what_the_first_has_shown() -> None:
    suite, links = load_suite("leader_cpu"), links_of(10, 10, 10, 10)
    suite = replace(suite, survey=fairness.survey_of(CLUSTER, 3, links=links))
    rates_rps = {0.05: 14_000}

    def pilot(run) -> float:
        return rates_rps.get(run.config.soft_quota_cores, math.nan)

    assert 0 < with_quota(suite, CLUSTER, 3, pilot).quota_cores < 0.05


def test_a_large_suite_has_one_pilot_per_protocol() -> None:
    suite = prepare_sweep("leader_cpu", None, overrides={"request_bytes": [20, 200, 50]}).suite
    suite = replace(suite, survey=fairness.survey_of(CLUSTER, 3, links=links_of(*[1000] * 4)))
    pilot = Mock(return_value=1000.0)
    with_quota(suite, CLUSTER, 3, pilot)
    assert [call.args[0].config.request_bytes for call in pilot.call_args_list] == [200, 200]


@pytest.mark.system
def test_a_quota_leaves_cores_to_the_clients_and_setting_it_to_0_pins_the_hosts(hosts) -> None:
    hosts.node = machines(1, 4)[0]
    hosts.run("leader_cpu", **ONE_RATE, repeats=1)
    assert {(each.soft_quota_cores, each.cores_per_host) for each in hosts.ran} == {(0.5, 0)}
    assert store.read_suite(hosts.folder)["survey"]["client_actors_max"] == 2
    results = hosts.run("leader_cpu", **ONE_RATE, repeats=1, soft_quota_cores=0)
    assert {(each.soft_quota_cores, each.cores_per_host) for each in hosts.ran} == {(0, 1)}
    assert len(results.table()) == 1


@pytest.mark.system
def test_a_folder_keeps_its_quota_and_a_rerun_elsewhere_does_not(hosts) -> None:
    workstation, hosts.node = hosts.node, machines(1, 2)[0]
    hosts.run("leader_cpu", **ONE_RATE, repeats=1)
    assert {(each.soft_quota_cores, each.cores_per_host) for each in hosts.ran} == {(0.2, 0)}
    hosts.node = workstation
    results = hosts.run("leader_cpu", **ONE_RATE, repeats=2)
    assert {each.soft_quota_cores for each in hosts.ran} == {0.2}
    assert len(results.table()) == 1
    rerun = prepare_sweep(str(hosts.folder / store.SUITE_FILE), hosts.folder.with_name("new"))
    assert {point.soft_quota_cores for point in rerun.suite.points()} == {0}
