"""Quorums: the sets of replicas that may promise a view (phase 1) or decide a value (phase 2).

Every phase 1 quorum intersects every phase 2 quorum, as Flexible Paxos requires. So a new leader
learns of each value that may be decided. Sets of replicas are integers with one bit per replica.
"""

from collections.abc import Iterable, Sequence
from math import isqrt
from typing import Protocol

from actors.protocols.types import ReplicaId


def bits(replicas: Iterable[ReplicaId]) -> int:
    """Return a set of replicas as a bitmask, in which bit i stands for replica i.

    The methods of `Quorums` take sets in this form.

    Args:
        replicas: The replica ids, each at most once.

    Example:
        >>> from paxoscope.protocol import bits
        >>> bin(bits({0, 2}))
        '0b101'
    """
    return sum(1 << replica for replica in replicas)


def members(replicas: int) -> list[ReplicaId]:
    """Return the replicas whose bits are set. This is the inverse of `bits`."""
    return [replica for replica in range(replicas.bit_length()) if replicas >> replica & 1]


class Quorums(Protocol):
    """Says which sets of replicas are enough for phase 1, and which for phase 2.

    The methods take a set of replicas as `bits` returns it. Every phase 1 quorum must intersect
    every phase 2 quorum. `Majority` and `Grid` implement this interface.
    """

    crashes_tolerated: int
    """How many replicas may crash, in the worst case, while leaving a quorum for each phase."""

    def can_promise(self, replicas: int) -> bool:
        """Return whether a candidate may lead with the promises of these replicas."""

    def can_decide(self, replicas: int) -> bool:
        """Return whether a value is decided once these replicas have accepted it in one view."""


class Majority:
    """Majority quorums: more than half of the replicas are enough for either phase.

    Args:
        replicas: The number of replicas.

    Example:
        >>> from paxoscope.protocol import Majority, bits
        >>> Majority(5).can_decide(bits({0, 3}))
        False
        >>> Majority(5).can_decide(bits({0, 3, 4}))
        True
    """

    def __init__(self, replicas: int) -> None:
        self._majority = replicas // 2 + 1
        self.crashes_tolerated = replicas - self._majority

    def can_promise(self, replicas: int) -> bool:
        """Return whether these replicas are a majority."""
        return replicas.bit_count() >= self._majority

    can_decide = can_promise


class Grid:
    """Grid quorums (Flexible Paxos): a row is a phase 1 quorum, and a column a phase 2 quorum.

    The grid is as square as possible. Replicas that do not fit into the grid only execute. Three
    replicas cannot form a grid that tolerates a crash, so any two of them are a quorum.

    Args:
        replicas: The number of replicas. They fill the grid row by row.

    Example:
        >>> from paxoscope.protocol import Grid, bits
        >>> Grid(9).can_promise(bits({0, 1, 2}))
        True
        >>> Grid(9).can_decide(bits({0, 3, 6}))
        True
    """

    def __init__(self, replicas: int) -> None:
        height = isqrt(replicas)
        width = replicas // height
        numbers = range(height * width)
        self.columns: list[Sequence[ReplicaId]] = [numbers[first::width] for first in range(width)]
        """The replicas in each column. Each column is a phase 2 quorum."""
        rows: list[Sequence[ReplicaId]] = [
            numbers[start : start + width] for start in numbers[::width]
        ]
        self.crashes_tolerated = height - 1
        if replicas == 3:
            self.columns = rows = [(0, 1), (1, 2), (2, 0)]
            self.crashes_tolerated = 1
        self._columns, self._rows = [*map(bits, self.columns)], [*map(bits, rows)]

    def can_promise(self, replicas: int) -> bool:
        """Return whether these replicas include a whole row."""
        return any(replicas & row == row for row in self._rows)

    def can_decide(self, replicas: int) -> bool:
        """Return whether these replicas include a whole column."""
        return any(replicas & column == column for column in self._columns)
