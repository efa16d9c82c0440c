"""The measured links of Ray nodes, and what their rates show. This module does not import Ray."""

from collections.abc import Iterator, Sequence
from itertools import starmap
from statistics import median_low
from typing import Annotated

import msgspec

_CLEARLY_FASTER_FACTOR = 1.25
"""Surveyed rates are noisy, so rates that differ by a smaller factor count as equal."""


class Rate(msgspec.Struct, frozen=True, omit_defaults=True):
    """The traffic that one direction of a link carries, as its network interface counts it."""

    mbit_s: Annotated[float, msgspec.Meta(gt=0)]
    is_lower_bound: bool = False
    """Whether a resource other than the link, such as a CPU, may have limited the rate."""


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
    """Yield each slow link of a survey, with its `relative_speed` in the slower direction."""
    for link in links:
        others = [each for each in links if each is not link]
        directions = [
            (link.up, [each.up.mbit_s for each in others]),
            (link.down, [each.down.mbit_s for each in others]),
        ]
        exact = [(rate.mbit_s, peers) for rate, peers in directions if not rate.is_lower_bound]
        if (speed := min(starmap(relative_speed, exact), default=1.0)) < 1:
            yield link, speed


def relative_speed(mbit_s: float, others_mbit_s: Sequence[float]) -> float:
    """Return a surveyed rate relative to the median of other rates; 1 unless clearly slower.

    A link is *slow* if its relative speed in either direction is below 1.
    """
    usual_mbit_s = median_low(others_mbit_s or [mbit_s])
    return mbit_s / usual_mbit_s if _CLEARLY_FASTER_FACTOR * mbit_s < usual_mbit_s else 1.0
