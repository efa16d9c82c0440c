"""Slow hosts that a run cannot have."""

import pytest

import paxoscope
from experiments.errors import InputError
from experiments.suite.run_config import RunConfig, conflicts

LINK = {"egress_mbit_s": 10.0, "network_delay_ms": 1.0}


@pytest.mark.parametrize(
    ("key", "settings"),
    [
        ("slow_hosts", LINK | {"slow_hosts": "3 link 50%"}),
        ("slow_hosts", LINK | {"slow_hosts": "follower link 50%", "replicas": 1}),
        ("slow_hosts", LINK | {"slow_hosts": "1 cpu 50%"}),
        ("slow_hosts", {"slow_hosts": "1 link 50%", "cpu_us_per_message": 1.0}),
        ("slow_hosts", {"slow_hosts": "1 disk 50%", "crash_model": "full"}),
        ("slow_hosts", {"slow_hosts": "leader link 200%"}),
        ("faults", LINK | {"faults": "1 limit host 1 cpu to 50%"}),
        ("lagging_replicas", {"protocol": "etcd", "service": "kv", "lagging_replicas": "wait"}),
    ],
)
def test_a_setting_that_would_have_no_effect_is_refused(key: str, settings) -> None:
    assert [name for name, _ in conflicts(RunConfig(**settings))] == [key]


def test_real_hosts_may_be_slow_by_their_link_or_their_cpu() -> None:
    slow = {"slow_hosts": "leader cpu 50%", "faults": "1 limit host 2 link to 5%"}
    assert not any(conflicts(RunConfig(protocol="etcd", service="kv", **slow)))


def test_the_advice_refuses_unequal_hosts() -> None:
    with pytest.raises(InputError, match="slow_hosts"):
        paxoscope.advise(slow_hosts="1 link 50%")
