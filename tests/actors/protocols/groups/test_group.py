"""Tests of where groups are, and of what their replicas see."""

from collections import Counter

import pytest

from actors.protocols.clients.regions import parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.group import Group, groups_of, groups_on
from actors.protocols.types import NodeId, RemoteProtocolError


def test_with_a_group_per_host_each_host_leads_one_and_follows_in_two() -> None:
    config = WorkloadConfig(replicas=7, groups=0, group_replicas=3)
    assert [group.hosts[0] for group in groups_of(config)] == [*range(7)]
    assert Counter(len(groups_on(host, config)) for host in range(7)) == {3: 7}


def test_a_host_outside_a_group_cannot_send_to_it() -> None:
    group = Group(3, WorkloadConfig(replicas=5, groups=5, group_replicas=3))
    assert group.to_member(NodeId("replica", 0)) == NodeId("replica", 2)
    with pytest.raises(RemoteProtocolError):
        group.to_member(NodeId("replica", 1))


def test_members_are_as_far_apart_as_their_hosts() -> None:
    config = WorkloadConfig(replicas=7, groups=7, regions="aws-2020")  # Five regions.
    group = Group(4, config)
    of_hosts, of_members = parse(config.regions), parse(group.member_config().regions)
    for one, host in enumerate(group.hosts):
        for other, other_host in enumerate(group.hosts):
            expected = pytest.approx(of_hosts.delay_ms(host, other_host), abs=0.001)
            assert of_members.delay_ms(one, other) == expected


def test_groups_share_the_limits_on_memory_and_draw_other_timeouts() -> None:
    config = WorkloadConfig(groups=4, retained_log_bytes_max=4000)
    members = [group.member_config() for group in groups_of(config)]
    assert sum(each.retained_log_bytes_max for each in members) == 4000
    assert len({each.seed for each in members}) == 4
