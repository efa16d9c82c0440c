"""How fast each host is beside the others, and how the setting `slow_hosts` says that.

The setting lists hosts between semicolons, each with a resource and the share of its speed that is
left: "follower link 25%; 0 cpu 50%". The fault `limit` names a resource and a share alike.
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
SHARE = rf"{NUMBER} ?%"
"""How a share of a speed is written."""

_SLOW_HOST = re.compile(
    rf"(?:host )?(\d{{1,9}}|leader|follower) ({'|'.join(RESOURCES)}) (?:to |at )?({SHARE})",
    re.ASCII,
)


class Speeds(NamedTuple):
    """The speed of each resource of a host, as a share of what the settings give every host."""

    cpu: float = 1.0
    link: float = 1.0
    """In both directions."""
    disk: float = 1.0


FULL_SPEEDS = Speeds()

HostSpeeds = Mapping[ReplicaId, Speeds]
"""The speeds of the slow hosts. Any other host has `FULL_SPEEDS`."""


class Slowdown(NamedTuple):
    """A resource, and how much of its speed is left."""

    resource: Resource
    percent: float

    @classmethod
    def parse(cls, resource: str, share: str) -> "Slowdown":
        """Return the slowdown of one of `RESOURCES` to a `SHARE`; raise ValueError."""
        percent = float(parse_number(share.removesuffix("%").strip(), ""))
        if not PERCENT_MIN <= percent <= 100:
            raise ValueError(f"the speed must be from {PERCENT_MIN}% to 100%")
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
    """A number, or the `leader` when the load begins, or the `follower` that comes after it."""
    slowdown: Slowdown

    def __str__(self) -> str:
        return f"{self.who} {self.slowdown.resource} {self.slowdown.share}"

    @property
    def text(self) -> str:
        """Such as "leader's CPU at 50%"."""
        owner = f"host {self.who}" if isinstance(self.who, int) else self.who
        return f"{owner}'s {self.slowdown.resource_name} at {self.slowdown.share}"


@cache
def parse_slow_hosts(text: str) -> tuple[SlowHost, ...]:
    """Return the entries of the setting `slow_hosts`; raise ValueError."""
    entries = []
    for entry in filter(str.strip, plain(text).lower().split(";")):
        match = _SLOW_HOST.fullmatch(" ".join(entry.split()))
        if match is None:
            raise ValueError(
                "must be a host (a number, leader or follower), a resource (cpu, link or disk) "
                "and its speed, such as follower link 25%; separate entries with ;"
            )
        who, resource, share = match.groups()
        entries.append(
            SlowHost(int(who) if who.isdigit() else who, Slowdown.parse(resource, share))
        )
    return tuple(entries)


def speeds_of_hosts(slow_hosts: str, replicas: int, leader: ReplicaId) -> HostSpeeds:
    """Return the speeds that the setting `slow_hosts` gives the hosts of a system."""
    numbers: dict[int | str, ReplicaId] = {"leader": leader, "follower": (leader + 1) % replicas}
    speeds: HostSpeeds = {}
    for who, slowdown in parse_slow_hosts(slow_hosts):
        speeds = slowdown.applied(speeds, who if isinstance(who, int) else numbers[who])
    return speeds
