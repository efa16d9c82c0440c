"""Finds slow hosts that a run cannot have, whether a setting or a fault names them."""

from collections.abc import Iterator

from actors.faults import schedule
from actors.protocols.config import WorkloadConfig
from actors.protocols.speeds import Resource, parse_slow_hosts


def slow_host_conflicts(config: WorkloadConfig, faults: str) -> Iterator[tuple[str, str]]:
    """Yield each setting that names an impossible slow host, and what it must be."""
    for who, slowdown in parse_slow_hosts(config.slow_hosts):
        if isinstance(who, int) and who >= config.replicas:
            yield "slow_hosts", f"must name hosts from 0 to {config.replicas - 1}"
        elif who in ("follower", "followers") and config.replicas == 1:
            yield "slow_hosts", "must name the leader, because a single host has no follower"
        elif slowdown.percent > 100 and not config.is_modelled:
            yield "slow_hosts", "needs modelled hosts above 100%, such as profile = srds12"
        elif lack := _lack_of(config, slowdown.resource):
            yield "slow_hosts", lack
    if config.slow_hosts and config.hosts_down:
        yield "slow_hosts", "must be left out with hosts_down; kill the hosts in faults"
    for index, event in enumerate(schedule.parse(faults)):
        if event.action.slowdown and (lack := _lack_of(config, event.action.slowdown.resource)):
            yield "faults", f"{schedule.describe_position(index, str(event))}: {lack}"


def _lack_of(config: WorkloadConfig, resource: Resource) -> str:
    """Return what the hosts lack for a resource to be slowed down, or "".

    Whether a real CPU or link has a limit shows only on its test bed.
    """
    if resource == "disk" and not (config.models_disk and config.crash_model == "full"):
        return "needs a modelled disk, such as disk = ssd, and crash_model = full"
    has_cpu = config.models_cpu or config.soft_quota_cores
    if resource == "cpu" and config.is_modelled and not has_cpu:
        return "needs a modelled CPU, such as profile = srds12"
    has_link = config.egress_mbit_s or config.ingress_mbit_s
    if resource == "link" and config.is_modelled and not has_link:
        return "needs a modelled link, such as profile = ethernet-100mbit"
    return ""
