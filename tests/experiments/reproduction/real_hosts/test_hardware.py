import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.cluster.inventory import Node
from experiments.reproduction.real_hosts import hardware
from experiments.reproduction.real_hosts.hardware import Setup, cores_needed
from tests.experiments.reproduction.real_hosts.made_up import cluster, laptop, machines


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
    assert hardware.on_nodes(machines(count, cores), Setup.CLUSTER) is None


def test_a_fourth_machine_adds_links_and_takes_no_hosts_away() -> None:
    found = cluster(4, 16)
    assert (found.hosts_max, found.hosts_apart_max) == (cluster(3, 16).hosts_max, 3)


def test_clients_cannot_use_idle_cores_of_host_nodes() -> None:
    (head,) = machines(1, 4, takes_hosts=False)
    workers = machines(4, 16, takes_clients=False)[1:]
    found = hardware.on_nodes([head, *workers], Setup.CLUSTER)
    assert found is not None
    assert (found.hosts_max, found.client_actors(found.hosts_max)) == (5, 4)


def test_pods_with_cores_of_their_own_add_up() -> None:
    (machine,) = machines(1, 0)
    pods = [machine._replace(core_ids=frozenset({2 * pod, 2 * pod + 1})) for pod in range(12)]
    found = hardware.on_nodes(pods, Setup.CLUSTER)
    assert found is not None
    assert (found.hosts_max, found.cores) == (9, 24)


def test_a_fractional_core_holds_no_extra_actor() -> None:
    pods = [pod._replace(quota_cores=2.5) for pod in machines(4, 16)]
    found = hardware.on_nodes(pods, Setup.CLUSTER)
    assert (found.hosts_max, found.client_actors_apart) == (3, 2)


def test_a_spare_machine_makes_no_difference() -> None:
    assert cluster(30).differences(cluster(29)) == []
    assert "hosts_max" in cluster(12).differences(cluster(11))


def _nodes_of_a_test_bed(hosts: int, quota: float) -> list[Node]:
    (machine,) = machines(1, 2)
    host = machine._replace(quota_cores=quota, takes_clients=False, link_mbit_s=100.0)
    return [machine._replace(takes_hosts=False), *[host] * hosts]


def test_nodes_on_one_machine_do_not_count_its_cores_twice() -> None:
    assert hardware.on_nodes(_nodes_of_a_test_bed(7, 1.0), Setup.CLUSTER) is None
    found = hardware.on_nodes(_nodes_of_a_test_bed(7, 0.2), Setup.CLUSTER)
    assert found is not None
    assert (found.hosts_max, found.host_cores, found.link_mbit_s) == (5, 0.2, 100)
    assert (found.machines, found.cores) == (1, 2)


def test_an_unknown_link_speed_is_none() -> None:
    assert cluster().link_mbit_s is None
    assert cluster(link_mbit_s=1000.0).link_mbit_s == 1000


@pytest.mark.parametrize(("slowness", "hosts"), [(1, 11), (2, 9), (2.5, 7), (3, 5), (4, 3), (9, 3)])
def test_a_slower_machine_fits_fewer_cpu_bound_hosts_but_as_many_link_bound_ones(
    slowness, hosts
) -> None:
    found = laptop(2, slowness, is_root=True)
    assert (found.hosts_max, found.hosts_apart_max) == (hosts, 7)
    assert hardware.are_too_small(found.host_cores, slowness) == (slowness == 9)


@given(st.integers(1, 64), st.floats(0.3, 5))
def test_the_quotas_leave_room_for_the_clients_with_or_without_root(cores: int, slowness) -> None:
    found, of_root = laptop(cores, slowness), laptop(cores, slowness, is_root=True)
    assert 0.01 <= found.host_cores < 1
    assert found.host_cores * cores_needed(found.hosts_max) <= 0.8 * cores + 1e-9
    assert (found.host_cores, found.hosts_max) == (of_root.host_cores, of_root.hosts_max)
