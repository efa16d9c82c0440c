"""Regions: where hosts and client actors are, and how long messages take between them.

The setting `regions` has one of three forms:

- A preset: "aws-2020".
- Some regions of a preset, in the given order: "aws-2020: california, virginia, oregon".
- A round trip in ms for each pair of regions: "paris tokyo 220, paris ohio 90, tokyo ohio 150".

Hosts and client actors are assigned to the regions round-robin: number i is in region i.
"""

import re
from collections.abc import Iterable, Sequence
from functools import cache
from itertools import combinations

from actors.notation.spelling import NUMBER, find_name, format_number, parse_number, plain
from actors.protocols.types import ReplicaId

TABLES = {
    # Average round trips of `ping`, from the authors of fantoch (https://github.com/vitorenesduarte/fantoch).
    "aws-2020": "virginia california 59.9, virginia oregon 72.5, virginia ireland 70.5, "
    "virginia tokyo 152.4, california oregon 21.1, california ireland 141.2, "
    "california tokyo 111.7, oregon ireland 127.3, oregon tokyo 100.9, ireland tokyo 204.4",
    "aws-2021": "ireland california 135.9, ireland singapore 175.7, ireland canada 72.2, "
    "ireland sao-paulo 180.6, california singapore 173.0, california canada 78.6, "
    "california sao-paulo 173.2, singapore canada 206.0, singapore sao-paulo 321.1, "
    "canada sao-paulo 124.3",
}
"""The presets: a table of round trips for each name."""

ROUND_TRIP_MS_MAX = 10_000

SAME_REGION_MS = 0.001
"""The round trip between two names for one region. A table of regions has no zeros."""

_SEPARATORS = " \t\r\n,;"
_ROUND_TRIP = re.compile(
    rf"([^\s,;]+)[\s,;]+([^\s,;]+)[\s,;]+({NUMBER}\s*(?:ms|s)?)(?![^\s,;])", re.IGNORECASE
)
"""One entry of a table: two regions and a number, which may have a unit."""


class Regions:
    """The regions of a system, and the round trips between them in ms."""

    def __init__(self, names: Sequence[str], round_trips_ms: dict[frozenset[str], float]) -> None:
        self.names = names
        self._delays_ms = [
            [round_trips_ms.get(frozenset({one, other}), 0.0) / 2 for other in names]
            for one in names
        ]

    def name(self, number: int) -> str:
        """Return the region of the host, or of the client actor, with this number."""
        return self.names[number % len(self.names)]

    def delay_ms(self, one: int, other: int) -> float:
        """Return how long a message takes between the regions of two numbers; 0 within one."""
        regions = len(self.names)
        return self._delays_ms[one % regions][other % regions]

    def nearest_among(self, client_actor: int, hosts: Sequence[ReplicaId]) -> list[int]:
        """Return the positions in `hosts` of those that are nearest to a client actor."""
        delays = [self.delay_ms(client_actor, host) for host in hosts]
        return [position for position, delay in enumerate(delays) if delay == min(delays)]

    def by_distance(self, origin: ReplicaId, hosts: Iterable[ReplicaId]) -> list[ReplicaId]:
        """Return hosts from the nearest to the farthest, whatever the order of the regions."""
        return sorted(hosts, key=lambda host: (self.delay_ms(origin, host), self.name(host), host))


@cache
def parse(text: str) -> Regions:
    """Return the regions of a setting; without text, all are in one. Raise ValueError.

    Spaces, commas, semicolons and new lines separate the words of a table in any way.
    """
    rest = TABLES.get(find_name(text, TABLES), plain(text).replace('"', "")).strip(_SEPARATORS)
    label, _, picked = rest.partition(":")
    # The name of a region in a table may have a colon, too.
    if (preset := find_name(label, TABLES)) in TABLES and not _ROUND_TRIP.match(rest):
        return _pick(preset, picked)
    if not rest:
        return Regions([""], {})
    round_trips: dict[frozenset[str], float] = {}
    names: dict[str, None] = {}  # An ordered set.
    while rest:
        match = _ROUND_TRIP.match(rest)
        if not match or match[1] == match[2]:
            bad_entry = rest.splitlines()[0][:60]
            expected = (
                "two regions (one word each) and a round-trip time in ms, as in paris tokyo 220.5"
            )
            raise ValueError(
                f"{bad_entry!r} must be {expected}, or {', '.join(TABLES)}, or a CSV file"
            )
        one, other, number = match.groups()
        pair = frozenset({one, other})
        if pair in round_trips:
            raise ValueError(f"{one} and {other} have two round trips")
        round_trips[pair] = parse_number(number, "ms")
        if not 0 < round_trips[pair] <= ROUND_TRIP_MS_MAX:
            raise ValueError(f"{number} must be a round trip from 0 to {ROUND_TRIP_MS_MAX:,} ms")
        names |= {one: None, other: None}
        rest = rest[match.end() :].strip(_SEPARATORS)
    for one, other in combinations(names, 2):
        if frozenset({one, other}) not in round_trips:
            raise ValueError(f"there is no round trip between {one} and {other}")
    return Regions([*names], round_trips)


def _pick(preset: str, picked: str) -> Regions:
    """Return the regions of a preset that a text lists between commas. Raise ValueError."""
    whole = parse(preset)
    names = [find_name(item.strip(), whole.names) for item in picked.split(",") if item.strip()]
    known = f"it has {', '.join(whole.names)}"
    for name in names:
        if name not in whole.names:
            raise ValueError(f"{preset} has no region {name!r}; {known}")
        if names.count(name) > 1:
            raise ValueError(f"{name} is chosen twice")
    if len(names) < 2:
        raise ValueError(f"must pick at least two regions of {preset}; {known}")
    round_trips_ms = {
        frozenset(pair): 2 * whole.delay_ms(*map(whole.names.index, pair))
        for pair in combinations(names, 2)
    }
    return Regions(names, round_trips_ms)


def normal_form(text: str) -> str:
    """Return the same regions in the spelling that identifies them; raise ValueError.

    A whole preset keeps its name. Any other form becomes a table of round trips.
    """
    if (name := find_name(text, TABLES)) in TABLES:
        return name
    regions = parse(text)
    pairs = combinations(enumerate(regions.names), 2)
    return ", ".join(
        f"{one} {other} {format_number(2 * regions.delay_ms(i, j))}"
        for (i, one), (j, other) in pairs
    )
