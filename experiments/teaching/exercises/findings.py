"""What the judge tells a student about a failed test case."""

from collections.abc import Iterable
from typing import NamedTuple

from actors.protocols.types import ReplicaId


class Finding(NamedTuple):
    """What goes wrong, in sentences, and the moment at which the replay shows it."""

    text: str
    at_s: float | None


def replicas(hosts: Iterable[ReplicaId]) -> str:
    """Return "replica 1", or "replicas 1, 2 and 4"."""
    *others, last = map(str, sorted(hosts))
    return f"replicas {', '.join(others)} and {last}" if others else f"replica {last}"
