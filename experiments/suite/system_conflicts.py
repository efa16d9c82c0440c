"""Finds the settings that an external system cannot have, and says what to use instead.

An external system is measured from outside. So its time, hosts and network cannot be modelled, as
they are for Paxoscope's own protocols.
"""

from collections.abc import Iterator

from actors.faults import schedule
from actors.protocols.config import HostLimits, WorkloadConfig
from actors.systems.registry import SYSTEMS

_USE_TESTBED = (
    'use `sudo "$(which paxoscope)" testbed run --rate-mbit-s RATE --cores CORES '
    "-- paxoscope run SUITE`"
)
_OWN_SOCKETS = "it manages its own sockets; run it on a cluster with that network"

_NOT_MODELLED_LIMITS = ("dilation", "soft_quota_cores", "cores_per_host")
"""The fields of `HostLimits` that are exempt from the rule against modelled limits.

The first two have messages of their own. `cores_per_host` pins a host to real cores, which works
for an external system, too.
"""

_INSTEAD_OF_FAULT = {"suspect": "pause the leader", "slow": "use cut or limit"}
"""The faults that an external system cannot have, and what to do instead."""


def system_conflicts(
    config: WorkloadConfig, backend: str, faults: str
) -> Iterator[tuple[str, str]]:
    """Yield each setting that a run's external system cannot have, and what it must be."""
    system = SYSTEMS.find(config.protocol)
    defaults = WorkloadConfig()
    reason = f"{config.protocol} is an external system"
    if backend != "ray":
        yield "backend", f"must be ray: {reason}; to simulate it, use `paxoscope calibrate`"
    if config.dilation != 1:
        yield (
            "dilation",
            f"must be 1: {reason}, which runs in real time; for slow hosts, {_USE_TESTBED}",
        )
    for key in HostLimits.__struct_fields__:
        is_modelled_limit = key not in _NOT_MODELLED_LIMITS
        if is_modelled_limit and getattr(config, key) != getattr(defaults, key):
            yield key, f"must be left out: {reason}, without modelled limits; {_USE_TESTBED}"
    for key in ("regions", "jitter_ms", "loss_fraction", "transport"):
        if getattr(config, key) != getattr(defaults, key):
            yield key, f"must be left out: {reason}, and {_OWN_SOCKETS}"
    if config.lagging_replicas != defaults.lagging_replicas:
        yield "lagging_replicas", f"must be left out: {reason}, which has its own flow control"
    if config.service not in system.services:
        yield "service", f"must be {' or '.join(system.services)} with protocol = {config.protocol}"
    for index, event in enumerate(schedule.parse(faults)):
        if instead := _INSTEAD_OF_FAULT.get(event.action.verb):
            position = schedule.describe_position(index, str(event))
            yield "faults", f"{position}: {reason}, which has no such fault; {instead} instead"
