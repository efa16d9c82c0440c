"""The measured links of Ray nodes, and what their rates show. This module does not import Ray."""

from collections.abc import Iterator, Sequence
from statistics import median_low
from typing import Annotated

import msgspec

CLEARLY_SLOWER_FACTOR = 1.25
"""A link is named as slower if the others are this many times as fast."""


class Rate(msgspec.Struct, frozen=True, omit_defaults=True):
    """The traffic that one direction of a link carries, as its network interface counts it."""

    mbit_s: Annotated[float, msgspec.Meta(gt=0)]
    is_lower_bound: bool = False
    """Whether something else may have limited the measurement, such as a CPU."""


class Link(msgspec.Struct, frozen=True):
    """The link at one IP address, and the actors behind it."""

    address: str
    hosts: tuple[int, ...]
    has_clients: bool
    up: Rate
    down: Rate
    round_trip_ms: float
    """The median round trip to other nodes, while the links are idle."""


def slower_links(links: Sequence[Link]) -> Iterator[tuple[Link, float]]:
    """Yield each link that is clearly slower than most others, with its share of their rate."""
    for link in links if len(links) > 1 else ():
        others = [each for each in links if each is not link]
        directions = [
            (link.up, median_low(each.up.mbit_s for each in others)),
            (link.down, median_low(each.down.mbit_s for each in others)),
        ]
        shares = [rate.mbit_s / usual for rate, usual in directions if not rate.is_lower_bound]
        if CLEARLY_SLOWER_FACTOR * (share := min(shares, default=1.0)) < 1:
            yield link, share
