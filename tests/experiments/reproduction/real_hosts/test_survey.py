from contextlib import nullcontext

import pytest

from actors.cluster import node_survey
from experiments.errors import InputError
from experiments.reproduction.real_hosts import survey
from experiments.reproduction.real_hosts.hardware import Setup
from experiments.runner.on_ray import ray_connection
from experiments.testbed import cgroups, network
from tests.experiments.reproduction.real_hosts.made_up import machines
from tests.support.cloud import Cloud, Group


def _pretend(monkeypatch: pytest.MonkeyPatch, cores: int, *, is_root: bool) -> None:
    def check() -> None:
        if not is_root:
            raise InputError("a test bed needs root")

    monkeypatch.setattr(survey, "this_node", lambda: machines(1, cores)[0])
    monkeypatch.setattr(network, "check_prerequisites", check)
    monkeypatch.setattr(cgroups, "cgroup_root", lambda: cgroups.V1)


@pytest.mark.system
@pytest.mark.parametrize(
    ("cores", "is_root", "setup"),
    [(8, False, Setup.PINNED_CORES), (12, True, Setup.PINNED_CORES), (8, True, Setup.TEST_BED)],
)
def test_a_machine_pins_hosts_unless_a_test_bed_can_test_more(
    monkeypatch: pytest.MonkeyPatch, cores: int, is_root: bool, setup: Setup
) -> None:
    _pretend(monkeypatch, cores, is_root=is_root)
    assert survey.find_hardware("local").setup is setup


def test_a_small_machine_without_root_is_told_all_three_ways_in_one_line(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _pretend(monkeypatch, 4, is_root=False)
    with pytest.raises(InputError, match=r"^.*--address.*6 physical cores.*has 4.*root$"):
        survey.find_hardware("local")


def test_a_test_bed_without_quotas_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    _pretend(monkeypatch, 4, is_root=True)
    monkeypatch.setattr(cgroups, "cgroup_root", lambda: None)
    with pytest.raises(InputError, match="cgroups"):
        survey.find_hardware("local")


def test_a_small_cluster_is_refused_and_not_replaced_by_this_machine(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _pretend(monkeypatch, 64, is_root=True)
    monkeypatch.setattr(survey, "nodes_of_cluster", lambda *_: machines(3, 1))
    with pytest.raises(InputError, match=r"1 \+ 1 \+ 1 cores, on 3 machines"):
        survey.find_hardware("head:6379")


def test_hosts_with_unequal_quotas_are_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    head, *workers = machines(12, 8)
    nodes = [head._replace(quota_cores=0.5), *workers]
    monkeypatch.setattr(survey, "nodes_of_cluster", lambda *_: nodes)
    with pytest.raises(InputError, match=r"unequal.*client_actor"):
        survey.find_hardware("head:6379")


@pytest.mark.parametrize(("nodes_max", "hosts", "nodes"), [(20, 11, 12), (8, 7, 8)])
def test_a_cluster_without_workers_is_scaled_up_for_the_survey(
    monkeypatch: pytest.MonkeyPatch, nodes_max: int, hosts: int, nodes: int
) -> None:
    cloud = Cloud(monkeypatch)
    cloud.groups = {"any": Group(8, nodes_max)}
    monkeypatch.setattr(ray_connection, "RayConnection", nullcontext)
    monkeypatch.setattr(
        node_survey, "describe", lambda ids: dict(zip(ids, machines(len(ids), 8), strict=True))
    )
    found = survey.find_hardware("head:6379")
    assert (found.hosts_apart_max, found.machines) == (hosts, nodes)
    assert cloud.placement_groups == []
