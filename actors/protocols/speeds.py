"""How fast each host is beside the others, and how the setting `slow_hosts` says that.

The setting lists hosts between semicolons, each with a resource and its speed: "follower link 25%;
0 cpu 400%". The fault `limit` names a resource and a speed alike, but only up to 100%.
"""

import re
from collections.abc import Mapping
from functools import cache
from typing import Literal, NamedTuple, cast, get_args

from actors.notation.spelling import NUMBER, format_number, parse_number, plain
from actors.protocols.types import ReplicaId

Resource = Literal["cpu", "link", "disk"]
RESOURCES: tuple[Resource, ...] = get_args(Resource)

PERCENT_MIN = 1
PERCENT_MAX = 10_000
SHARE = rf"{NUMBER} ?%"
"""How a share of a speed is written."""

_SLOW_HOST = re.compile(
    rf"(?:host )?(\d{{1,9}}|leader|followers?) ({'|'.join(RESOURCES)}) (?:to |at )?({SHARE})",
    re.ASCII,
)


class Speeds(NamedTuple):
    """The speed of each resource of a host, as a share of what the settings give every host."""

    cpu: float = 1.0
    link: float = 1.0
    """In both directions."""
    disk: float = 1.0

    def lags(self, other: Speeds) -> bool:
        """Return whether any resource is slower than the other's."""
        return any(own < others for own, others in zip(self, other, strict=True))


FULL_SPEEDS = Speeds()

HostSpeeds = Mapping[ReplicaId, Speeds]
"""The speeds of the slow and the fast hosts. Any other host has `FULL_SPEEDS`."""


class Slowdown(NamedTuple):
    """A resource, and its speed. Above 100%, that is a speedup."""

    resource: Resource
    percent: float

    @classmethod
    def parse(cls, resource: str, share: str, percent_max: int = 100) -> Slowdown:
        """Return the slowdown of one of `RESOURCES` to a `SHARE`; raise ValueError."""
        percent = float(parse_number(share.removesuffix("%").strip(), ""))
        if not PERCENT_MIN <= percent <= percent_max:
            raise ValueError(f"the speed must be from {PERCENT_MIN}% to {percent_max:,}%")
        return cls(cast(Resource, resource), percent)

    @property
    def resource_name(self) -> str:
        """The resource within a sentence."""
        return self.resource.replace("cpu", "CPU")

    @property
    def share(self) -> str:
        """The speed as it is written."""
        return f"{format_number(self.percent)}%"

    def applied(self, speeds: HostSpeeds, host: ReplicaId) -> HostSpeeds:
        """Return the speeds of all hosts after this has happened to one."""
        slowed = speeds.get(host, FULL_SPEEDS)._replace(**{self.resource: self.percent / 100})
        return {key: each for key, each in {**speeds, host: slowed}.items() if each != FULL_SPEEDS}


class SlowHost(NamedTuple):
    """An entry of `slow_hosts`."""

    who: int | str
    """A number, the `leader` when the load begins, the `follower` after it, or all `followers`."""
    slowdown: Slowdown

    def __str__(self) -> str:
        return f"{self.who} {self.slowdown.resource} {self.slowdown.share}"

    @property
    def text(self) -> str:
        """Such as "leader's CPU at 50%"."""
        owner = f"host {self.who}" if isinstance(self.who, int) else self.who
        owners = f"{owner}'" if self.who == "followers" else f"{owner}'s"
        return f"{owners} {self.slowdown.resource_name} at {self.slowdown.share}"


@cache
def parse_slow_hosts(text: str) -> tuple[SlowHost, ...]:
    """Return the entries of the setting `slow_hosts`; raise ValueError."""
    entries = []
    for entry in filter(str.strip, plain(text).lower().split(";")):
        match = _SLOW_HOST.fullmatch(" ".join(entry.split()))
        if match is None:
            raise ValueError(
                "must be a host (a number, leader, follower or followers), a resource (cpu, link "
                "or disk) and its speed, such as follower link 25%; separate entries with ;"
            )
        who, resource, share = match.groups()
        slowdown = Slowdown.parse(resource, share, PERCENT_MAX)
        entries.append(SlowHost(int(who) if who.isdigit() else who, slowdown))
    return tuple(entries)


def speeds_of_hosts(slow_hosts: str, replicas: int, leader: ReplicaId) -> HostSpeeds:
    """Return the speeds that the setting `slow_hosts` gives the hosts of a system."""
    roles = {
        "leader": [leader],
        "follower": [(leader + 1) % replicas],
        "followers": [host for host in range(replicas) if host != leader],
    }
    speeds: HostSpeeds = {}
    for who, slowdown in parse_slow_hosts(slow_hosts):
        for host in [who] if isinstance(who, int) else roles[who]:
            speeds = slowdown.applied(speeds, host)
    return speeds


def top_speeds(speeds: HostSpeeds) -> Speeds:
    """Return the highest speed of each resource on any host, and at least `FULL_SPEEDS`."""
    return Speeds(*map(max, zip(FULL_SPEEDS, *speeds.values(), strict=True)))
