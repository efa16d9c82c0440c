"""Quorums: the sets of replicas that may promise a view (phase 1) or decide a value (phase 2).

Every phase 1 quorum intersects every phase 2 quorum, as Flexible Paxos requires. So a new leader
learns of each value that may be decided. Sets of replicas are integers with one bit per replica.
"""

from collections.abc import Iterable, Sequence
from math import isqrt
from typing import Protocol

from actors.protocols.types import ReplicaId


def bits(replicas: Iterable[ReplicaId]) -> int:
    """Return a set of replicas as an integer."""
    return sum(1 << replica for replica in replicas)


class Quorums(Protocol):
    """The quorums of a system."""

    crashes_tolerated: int
    """However so many replicas crash, a quorum of each kind stays."""

    def can_promise(self, replicas: int) -> bool:
        """Return whether a candidate may lead with the promises of these replicas."""

    def can_decide(self, replicas: int) -> bool:
        """Return whether a value is decided that these replicas have accepted in one view."""


class Majority:
    """Every majority of the replicas may promise and decide."""

    def __init__(self, replicas: int) -> None:
        self._majority = replicas // 2 + 1
        self.crashes_tolerated = replicas - self._majority

    def can_promise(self, replicas: int) -> bool:
        """Return whether they are a majority."""
        return replicas.bit_count() >= self._majority

    can_decide = can_promise


class Grid:
    """Grid quorums (Flexible Paxos): a row is a phase 1 quorum, and a column a phase 2 quorum.

    The grid is as square as possible. Replicas that do not fit into the grid only execute. Three
    replicas make no grid that tolerates a crash, so any two of them are a quorum.
    """

    def __init__(self, replicas: int) -> None:
        height = isqrt(replicas)
        width = replicas // height
        numbers = range(height * width)
        self.columns: list[Sequence[ReplicaId]] = [numbers[first::width] for first in range(width)]
        """The sets that decide."""
        rows: list[Sequence[ReplicaId]] = [numbers[i : i + width] for i in numbers[::width]]
        self.crashes_tolerated = height - 1
        if replicas == 3:
            self.columns = rows = [(0, 1), (1, 2), (2, 0)]
            self.crashes_tolerated = 1
        self._columns, self._rows = [*map(bits, self.columns)], [*map(bits, rows)]

    def can_promise(self, replicas: int) -> bool:
        """Return whether they include a row."""
        return any(replicas & row == row for row in self._rows)

    def can_decide(self, replicas: int) -> bool:
        """Return whether they include a column."""
        return any(replicas & column == column for column in self._columns)
