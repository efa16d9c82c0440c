from collections import Counter
from unittest.mock import MagicMock

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from actors.cluster import node_survey
from actors.cluster.inventory import Node
from actors.cluster.layout import are_clients_apart
from experiments.errors import InputError
from experiments.reproduction.real_hosts import suites, survey
from experiments.reproduction.real_hosts.hardware import Setup
from experiments.runner.on_ray import ray_backend
from experiments.runner.planning import fairness
from experiments.runner.preparation import prepare_sweep
from experiments.runner.survey.cpu_quota import are_too_small, with_quota
from experiments.suite.measured_suites import LINKS, REPLICAS
from tests.experiments.reproduction.real_hosts.made_up import (
    cluster,
    cluster_of,
    laptop,
    layout_on,
    machines,
    pretend_machine,
)
from tests.support.cloud import Cloud, Group


@pytest.mark.parametrize("is_root", [False, True])
@pytest.mark.parametrize(
    ("cores", "can_pin", "setup"),
    [
        (2, True, Setup.SOFT_QUOTA),
        (11, True, Setup.SOFT_QUOTA),
        (12, True, Setup.PINNED_CORES),
        (12, False, Setup.SOFT_QUOTA),
    ],
)
def test_hosts_get_a_soft_quota_unless_seven_can_be_pinned(
    monkeypatch: pytest.MonkeyPatch, cores: int, can_pin: bool, is_root: bool, setup: Setup
) -> None:
    pretend_machine(monkeypatch, cores, is_root=is_root, can_pin=can_pin)
    found = survey.find_hardware("local")
    assert found.setup is setup
    assert found.has_test_bed == (is_root and setup is Setup.SOFT_QUOTA)


def test_an_option_pins_fewer_hosts_if_three_fit(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend_machine(monkeypatch, 6, is_root=False)
    found = survey.find_hardware("local", pin_cores=True)
    assert (found.setup, found.hosts_max) == (Setup.PINNED_CORES, 3)
    pretend_machine(monkeypatch, 4, is_root=False)
    with pytest.raises(InputError, match=r"^--pin-cores.*6 physical cores.*has 4.*$"):
        survey.find_hardware("local", pin_cores=True)


@pytest.mark.parametrize(
    ("slowness", "hosts", "cores"),
    [(1, 11, 0.08), (2, 9, 0.1), (3, 5, 0.15), (4, 3, 0.2), (9, 3, 0.2)],
)
def test_a_slower_machine_fits_fewer_cpu_bound_hosts_but_as_many_link_bound_ones(
    slowness: float, hosts: int, cores: float
) -> None:
    found = laptop(2, slowness, is_root=True)
    assert (found.hosts_max, found.host_cores, found.hosts_apart_max) == (hosts, cores, 7)
    assert are_too_small(found.host_cores, slowness) == (slowness == 9)


@given(st.integers(1, 64), st.floats(0.3, 5))
def test_the_quotas_leave_room_for_the_clients_with_or_without_root(cores: int, slowness) -> None:
    found, of_root = laptop(cores, slowness), laptop(cores, slowness, is_root=True)
    usable_cores = 0.8 * cores if found.has_quota else cores
    assert found.host_cores * fairness.cores_needed(found.hosts_max) <= usable_cores + 1e-9
    assert (found.host_cores, found.hosts_max) == (of_root.host_cores, of_root.hosts_max)


@pytest.mark.parametrize("suite", ["leader_cpu", "real_hosts"])
@pytest.mark.parametrize("slowness", [1, 2, 3, 4])
@pytest.mark.parametrize(
    "machine",
    [
        *machines(1, 2),
        *machines(1, 4),
        *machines(1, 10, unlike_core_ids=frozenset({8, 9})),
        machines(1, 16, has_cgroup_quota=True)[0]._replace(quota_cores=2),
    ],
    ids=["two cores", "four cores", "two kinds of cores", "a container"],
)
def test_a_sweep_gives_as_many_hosts_the_same_quota(
    machine: Node, slowness: float, suite: str
) -> None:
    found = survey.of_machine(machine, slowness)
    hosts = found.hosts_max
    asked = prepare_sweep(suite, None, overrides={"replicas": [hosts]}).suite
    surveyed = replace(asked, survey=fairness.survey_of([machine], hosts))
    assert with_quota(surveyed, [machine], hosts, MagicMock()).quota_cores == found.host_cores


def test_hosts_with_a_quota_get_only_equal_cores() -> None:
    (hybrid,) = machines(1, 6, unlike_core_ids=frozenset({4, 5}))
    assert survey.of_machine(hybrid, slowness=1).host_cores == laptop(4).host_cores


def test_a_tiny_container_is_refused_in_one_line(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend_machine(monkeypatch, 4, is_root=False, quota_cores=0.05)
    with pytest.raises(InputError, match=r"^.*0\.05 cores.*--address.*$"):
        survey.find_hardware("local")


def test_a_small_cluster_is_refused_and_not_replaced_by_this_machine(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    pretend_machine(monkeypatch, 64, is_root=True)
    monkeypatch.setattr(survey, "survey_cluster", lambda *_: {3: []})
    with pytest.raises(InputError, match="too small"):
        survey.find_hardware("head:6379")


def test_hosts_with_unequal_quotas_are_refused() -> None:
    head, *workers = machines(12, 8)
    with pytest.raises(InputError, match=r"unequal.*client_actor"):
        cluster_of([head._replace(quota_cores=0.5), *workers])


@pytest.mark.parametrize(("nodes_max", "hosts", "nodes"), [(20, 11, 12), (8, 7, 8)])
def test_a_cluster_without_workers_is_scaled_up_for_the_survey(
    monkeypatch: pytest.MonkeyPatch, nodes_max: int, hosts: int, nodes: int
) -> None:
    cloud = Cloud(monkeypatch)
    cloud.groups = {"any": Group(8, nodes_max)}
    monkeypatch.setattr(ray_backend, "RayConnection", lambda _: MagicMock(is_own=False))
    monkeypatch.setattr(
        node_survey, "describe", lambda ids: dict(zip(ids, machines(len(ids), 8), strict=True))
    )
    found = survey.find_hardware("head:6379")
    assert (found.hosts_apart_max, found.machines) == (hosts, nodes)
    assert cloud.placement_groups == []


@pytest.mark.parametrize(
    ("count", "cores", "hosts"), [(12, 16, 11), (30, 8, 11), (11, 16, 9), (8, 16, 7), (12, 1, 7)]
)
def test_hosts_get_nodes_of_their_own_and_leave_others_to_the_clients(
    count: int, cores: int, hosts: int
) -> None:
    found = cluster(count, cores)
    assert (found.hosts_max, found.host_cores, found.hosts_apart_max) == (hosts, 1, hosts)


@pytest.mark.parametrize(
    ("count", "cores", "hosts"), [(3, 2, 3), (1, 6, 3), (1, 12, 7), (2, 64, 11)]
)
def test_too_few_nodes_are_shared_by_pinned_hosts(count: int, cores: int, hosts: int) -> None:
    found = cluster(count, cores)
    assert (found.hosts_max, found.host_cores, found.hosts_apart_max) == (hosts, 1, 0)


@pytest.mark.parametrize(("count", "cores"), [(0, 1), (1, 5), (3, 1)])
def test_nothing_fits_without_cores_for_the_clients(count: int, cores: int) -> None:
    with pytest.raises(InputError, match="too small"):
        cluster_of(machines(count, cores))


def test_a_fourth_machine_adds_links_and_takes_no_hosts_away() -> None:
    found = cluster(4, 16)
    assert (found.hosts_max, found.hosts_apart_max) == (cluster(3, 16).hosts_max, 3)


def test_clients_cannot_use_idle_cores_of_host_nodes() -> None:
    (head,) = machines(1, 4, takes_hosts=False)
    workers = machines(4, 16, takes_clients=False)[1:]
    found = cluster_of([head, *workers])
    assert (found.hosts_max, found.client_actors(found.hosts_max)) == (5, 4)


def test_pods_with_cores_of_their_own_add_up() -> None:
    (machine,) = machines(1, 0)
    pods = [machine._replace(core_ids=frozenset({2 * pod, 2 * pod + 1})) for pod in range(12)]
    found = cluster_of(pods)
    assert (found.hosts_max, found.cores) == (9, 24)


def test_a_fractional_core_holds_no_extra_actor() -> None:
    pods = [pod._replace(quota_cores=2.5) for pod in machines(4, 16)]
    found = cluster_of(pods)
    assert found.hosts_max == 3


def test_a_spare_machine_makes_no_difference() -> None:
    assert cluster(30).differences(cluster(29)) == []
    assert "hosts_max" in cluster(12).differences(cluster(11))


def _nodes_of_a_test_bed(hosts: int, quota: float) -> list[Node]:
    (machine,) = machines(1, 2)
    host = machine._replace(quota_cores=quota, takes_clients=False, link_mbit_s=100.0)
    return [machine._replace(takes_hosts=False), *[host] * hosts]


def test_nodes_on_one_machine_do_not_count_its_cores_twice() -> None:
    with pytest.raises(InputError, match="too small"):
        cluster_of(_nodes_of_a_test_bed(7, 1.0))
    found = cluster_of(_nodes_of_a_test_bed(7, 0.2))
    assert (found.hosts_max, found.host_cores, found.link_mbit_s) == (5, 0.2, 100)
    assert (found.machines, found.cores) == (1, 2)


def test_an_unknown_link_speed_is_none() -> None:
    assert cluster().link_mbit_s is None
    assert cluster(link_mbit_s=1000.0).link_mbit_s == 1000


@pytest.mark.parametrize(
    "nodes",
    [
        machines(1, 16, unlike_core_ids=frozenset(range(10, 16))),
        machines(1, 12, unlike_core_ids=frozenset(range(6, 12))),
        machines(4, 2),
        machines(8, 4),
        machines(12, 16),
    ],
)
def test_the_runner_can_place_each_run_as_planned(nodes: list[Node]) -> None:
    found = cluster_of(nodes)
    planned = suites.suites_for(found, quick=True)
    for name in planned.keys() & {REPLICAS, LINKS}:
        for run in planned[name].points():
            layout = layout_on(nodes, run.replicas, run.client_actors)
            for index, hosts in Counter(layout.hosts).items():
                assert hosts <= nodes[int(index)].with_equal_cores().cores
            assert are_clients_apart([layout]) == (run.replicas <= found.hosts_apart_max)


def test_four_small_instances_measure_their_links() -> None:
    assert LINKS in suites.suites_for(cluster(4, 2), quick=True)
