"""Converts positions in the log to numbers of batches.

Replicas report their progress in instances, but an instance may hold no batch (a no-op) or hundreds
(S-Paxos). Lag and work are therefore measured in batches.
"""

from bisect import bisect_right
from collections import deque
from operator import attrgetter
from typing import NamedTuple

from actors.protocols.log.log import ENTRY_BYTES, Log
from actors.protocols.types import Instance


class BatchCounts:
    """Counts the executed batches below each instance.

    Counts are exact for the last `exact_batches`, and for what `log` retains within
    `log_bytes_max`. Older ones, and those that a snapshot has skipped, are interpolated.
    """

    def __init__(self, log: Log, log_bytes_max: int, exact_batches: int) -> None:
        self.total = 0
        """The batches that this replica has executed."""
        self._log = log
        self._exact_batches = exact_batches
        # Each value may be followed by a run of no-ops, which takes a second prefix.
        values_max = max(exact_batches, log_bytes_max // ENTRY_BYTES) + 2
        self._prefixes = deque([_EMPTY], maxlen=2 * values_max)

    def record(self, executed: Instance, batches: int) -> None:
        """Record that the instances below `executed` hold `batches` in total."""
        prefixes = self._prefixes
        if len(prefixes) > 1 and prefixes[-2].batches == batches:
            prefixes.pop()  # A run of no-ops needs only its two ends.
        prefixes.append(_Prefix(executed, batches))
        self.total = batches
        oldest_batches = batches - self._exact_batches
        while prefixes[1].batches < oldest_batches and prefixes[1].end <= self._log.first_retained:
            prefixes.popleft()

    def below(self, instance: Instance) -> int:
        """Return the number of executed batches in the instances below `instance`."""
        prefixes = self._prefixes
        index = bisect_right(prefixes, instance, key=attrgetter("end"))
        if index == len(prefixes):
            return self.total
        low, high = prefixes[index - 1] if index else _EMPTY, prefixes[index]
        between = high.batches - low.batches
        return low.batches + between * (instance - low.end) // (high.end - low.end)


class _Prefix(NamedTuple):
    """The instances below `end`, and the number of batches in them."""

    end: Instance
    batches: int


_EMPTY = _Prefix(0, 0)
