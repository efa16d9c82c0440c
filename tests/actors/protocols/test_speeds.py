"""The setting `slow_hosts`, and the limits that it gives each host."""

import pytest

from actors.protocols.config import Config
from actors.protocols.speeds import Speeds, parse_slow_hosts

HOSTS = {"egress_mbit_s": 100, "ingress_mbit_s": 40, "cpu_us_per_message": 5}
HOSTS |= {"disk_mb_s": 80, "disk_sync_ms": 1}


@pytest.mark.parametrize("text", ["2 link 25%", " Host 2  LINK to 25 % ;", "2 link at 25.0%"])
def test_a_slow_host_has_one_spelling(text: str) -> None:
    assert [*map(str, parse_slow_hosts(text))] == ["2 link 25%"]


@pytest.mark.parametrize(
    "text", ["2", "2 link", "2 link 0.25", "2 ram 5%", "2 cpu 0%", "0 cpu 10001%"]
)
def test_anything_else_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="must be"):
        parse_slow_hosts(text)


def test_only_the_named_resources_of_the_named_hosts_are_slower() -> None:
    config = Config(**HOSTS, slow_hosts="1 link 25%; 1 disk 50%; leader cpu 10%")
    leader, slow, other = map(config.limits_of, range(3))
    assert other is config
    assert (slow.egress_mbit_s, slow.ingress_mbit_s, slow.cpu_us_per_message) == (25, 10, 5)
    assert (slow.disk_mb_s, slow.disk_sync_ms) == (40, 2)
    assert (leader.egress_mbit_s, leader.cpu_us_per_message) == (100, 50)


def test_leader_and_follower_mean_the_initial_roles() -> None:
    config = Config(slow_hosts="leader cpu 50%; follower link 50%; 1 link 100%")
    assert config.host_speeds(leader=2) == {2: Speeds(cpu=0.5), 0: Speeds(link=0.5)}


def test_a_fast_leader_equals_slow_followers_on_faster_links() -> None:
    fast = Config(egress_mbit_s=10, slow_hosts="leader link 400%")
    slow = Config(egress_mbit_s=40, slow_hosts="followers link 25%")
    for config in (fast, slow):
        assert [config.limits_of(host).egress_mbit_s for host in range(3)] == [40, 10, 10]
