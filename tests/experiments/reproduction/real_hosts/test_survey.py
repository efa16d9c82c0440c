from contextlib import nullcontext

import pytest

from actors.cluster import node_survey
from experiments.errors import InputError
from experiments.reproduction.real_hosts import survey
from experiments.reproduction.real_hosts.hardware import Setup
from experiments.runner.on_ray import ray_connection
from tests.experiments.reproduction.real_hosts.made_up import laptop, machines, pretend_machine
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


@pytest.mark.parametrize(("cores", "differences"), [(8, []), (9, ["cores"])])
def test_a_measurement_resumes_at_another_speed_and_as_root_but_not_on_other_cores(
    monkeypatch: pytest.MonkeyPatch, cores: int, differences: list[str]
) -> None:
    pretend_machine(monkeypatch, cores, is_root=True, slowness=20)
    earlier = laptop(8)
    assert earlier.differences(survey.find_hardware("local", earlier)) == differences


def test_a_tiny_container_is_refused_in_one_line(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend_machine(monkeypatch, 4, is_root=False, quota_cores=0.05)
    with pytest.raises(InputError, match=r"^.*0\.05 cores.*--address.*$"):
        survey.find_hardware("local")


def test_a_small_cluster_is_refused_and_not_replaced_by_this_machine(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    pretend_machine(monkeypatch, 64, is_root=True)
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
