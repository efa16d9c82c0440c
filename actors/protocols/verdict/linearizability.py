"""Checks linearizability: each request must appear to take effect at one instant while it runs.

The check sees requests and replies only, so it trusts no replica. It takes each key by itself.

Most workloads write every value once. Then a read identifies which write it has seen, and sorting
is enough. See Gibbons and Korach, "Testing Shared Memories", SIAM Journal on Computing, 1997. A
value must be the current one from the first reply that shows it to the last request that still gets
it. Two values of a key cannot be current at the same time. And no two requests can replace the same
value.

That is exact for reads and writes. If values repeat, or a request both reads and writes, `search`
decides. It splits the history of a key into independent pieces, and tries orders within each.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.accesses import INITIAL, NOTHING, Numbers
from actors.protocols.verdict import search
from actors.protocols.verdict.missed_writes import missed_write
from actors.protocols.verdict.operations import Operations, Places, Times, Violation
from actors.protocols.verdict.refutation import refute

FIRST_STEPS_PER_OPERATION = 50
"""The bound of the first search of a piece. A few hard pieces must not starve all others."""

STEPS = 4 * search.STEPS_MAX
STEPS_PER_OPERATION = 2
"""The bound of all searches of a history: a fixed part, and one that grows with the history."""


class Decision(NamedTuple):
    """What the check has found."""

    violation: Violation | None = None
    open_rows: Places = np.empty(0, np.int64)
    """The operations about which it could not decide."""


def decide(operations: Operations, *, repeats_values: bool, is_complete: bool = True) -> Decision:
    """Check operations, none of which has failed. Unless `is_complete`, some are missing."""
    if not repeats_values:
        if violation := _by_sorting(operations, is_complete=is_complete):
            return Decision(missed_write(operations) or violation)
        both_reads_and_writes = operations.observes & (operations.written != NOTHING)
        if not both_reads_and_writes.any():
            return Decision()
    if not can_search(operations, is_complete=is_complete):
        return Decision(open_rows=np.arange(len(operations.keys)))
    return _by_search(operations)


def can_search(operations: Operations, *, is_complete: bool) -> bool:
    """Return whether a search is possible. It needs all operations, timed by a single clock."""
    return is_complete and bool(np.isfinite(operations.sent_s).all())


def _by_search(operations: Operations) -> Decision:
    """Search each piece that may hide a violation: first briefly, then at length if undecided."""
    pieces = search.doubtful_pieces(operations)
    steps_left = STEPS + STEPS_PER_OPERATION * len(operations.keys)
    for steps_per_operation in (FIRST_STEPS_PER_OPERATION, search.STEPS_MAX):
        open_pieces = []
        for piece in pieces:
            steps_max = min(steps_left, search.STEPS_MAX, steps_per_operation * len(piece.rows))
            if steps_max <= 0:
                open_pieces.append(piece)
                continue
            attempt = search.Search(search.to_tuples(operations, piece.rows))
            has_order = attempt.has_order(piece.start, steps_max)
            steps_left -= attempt.steps
            if has_order is None:
                open_pieces.append(piece)
            elif not has_order:
                missed = missed_write(operations)
                return Decision(missed or refute(operations, piece, attempt.reached))
        if not open_pieces:
            return Decision()
        # A search takes longest where it fails, and most failures have a shorter proof.
        if missed := missed_write(operations):
            return Decision(missed)
        pieces = open_pieces
    return Decision(open_rows=np.concatenate([piece.rows for piece in pieces]))


def _by_sorting(operations: Operations, *, is_complete: bool) -> Violation | None:
    """Return a violation among operations that write no value twice, if sorting finds one."""
    writes = operations.written != NOTHING
    reads = operations.read != NOTHING
    if not (writes.any() or reads.any()):
        return None
    accesses = _SortedAccesses(operations, writes, reads)
    # In an incomplete history, the write of a value may be among the missing operations.
    if is_complete and (violation := accesses.find_read_of_unwritten_value()):
        return violation
    return (
        accesses.find_value_replaced_twice()
        or accesses.find_read_before_write()
        or accesses.find_two_current_values()
    )


class _SortedAccesses:
    """The accesses of some operations, sorted into groups.

    An *access* is a write or a read of a value. An operation that does both has two accesses. A
    *group* has all accesses to one value of one key. Its write, if it has one, comes first.

    `writes` and `reads` say of each operation whether it writes a value, and whether it reads one.
    """

    def __init__(
        self, operations: Operations, writes: NDArray[np.bool_], reads: NDArray[np.bool_]
    ) -> None:
        rows = np.concatenate((writes.nonzero()[0], reads.nonzero()[0]))
        values = np.concatenate((operations.written[writes], operations.read[reads]))
        is_read = np.arange(len(rows)) >= np.count_nonzero(writes)
        order = np.lexsort((is_read, values, operations.keys[rows]))  # By key, value, write first.
        rows, values, is_read = rows[order], values[order], is_read[order]
        keys = operations.keys[rows]
        begins_group = np.ones(len(keys), np.bool_)
        begins_group[1:] = (keys[1:] != keys[:-1]) | (values[1:] != values[:-1])

        # These arrays have an element for each access.
        self._rows = rows  # The row of its operation.
        self._sent_s = operations.sent_s[rows]
        self._replied_s = operations.replied_s[rows]
        self._replaces = is_read & writes[rows]  # Its operation reads this value and overwrites it.
        self._group_of_access = begins_group.cumsum() - 1

        # These have an element for each group.
        self._first_access = begins_group.nonzero()[0]
        self._key_of_group = keys[self._first_access]
        self._has_no_write = is_read[self._first_access]
        self._is_initial = values[self._first_access] == INITIAL

    def find_read_of_unwritten_value(self) -> Violation | None:
        """Find a read of a value that is neither written nor the initial one."""
        is_unwritten = self._has_no_write & ~self._is_initial
        if not is_unwritten.any():
            return None
        read = self._first_access[is_unwritten][0]
        return Violation("a client read a value of {key} that nobody wrote", self._rows[[read]])

    def find_value_replaced_twice(self) -> Violation | None:
        """Find two operations that read and overwrite one value. The later cannot have seen it."""
        replacements = np.add.reduceat(self._replaces, self._first_access, dtype=np.int64)
        is_replaced_twice = replacements > 1
        if not is_replaced_twice.any():
            return None
        is_in_group = self._group_of_access == is_replaced_twice.argmax()
        first_two = np.flatnonzero(self._replaces & is_in_group)[:2]
        return Violation("two requests replaced the same value of {key}", self._rows[first_two])

    def find_read_before_write(self) -> Violation | None:
        """Find a read that was answered before the write of its value was sent."""
        write_sent_s = np.where(self._has_no_write, -np.inf, self._sent_s[self._first_access])
        is_early = self._replied_s < write_sent_s[self._group_of_access]
        if not is_early.any():
            return None
        read = is_early.argmax()
        write = self._first_access[self._group_of_access[read]]
        reason = "a client read a value of {key} before it was written"
        return Violation(reason, self._rows[[read, write]])

    def find_two_current_values(self) -> Violation | None:
        """Find two values of a key that must both have been current at the same time."""
        first_reply_s = np.minimum.reduceat(self._replied_s, self._first_access)
        first_reply_s[self._is_initial] = -np.inf  # The initial value is current from the start.
        last_sent_s = np.maximum.reduceat(self._sent_s, self._first_access)
        proof = []
        for group in _two_at_once(self._key_of_group, first_reply_s, last_sent_s):
            # The proof shows until when the value was current, who wrote it, and since when.
            accesses = np.flatnonzero(self._group_of_access == group)
            sent_last = accesses[self._sent_s[accesses].argmax()]
            proof.append(sent_last)
            if not self._is_initial[group]:
                answered_first = accesses[self._replied_s[accesses].argmin()]
                proof += [accesses[0], answered_first]
        if not proof:
            return None
        return Violation("clients saw two values of {key} at the same time", self._rows[proof])


def _two_at_once(keys: Numbers, first_reply_s: Times, last_sent_s: Times) -> list[int]:
    """Return the rows of two values of a key that must have been current at once, or no rows.

    The arguments have a row for each value. A value *lasts* from its first reply until its last
    request is sent. If all its requests overlap, these times are the other way round, and it may
    have been current for only a moment between them.
    """
    starts_s = np.minimum(first_reply_s, last_sent_s)
    ends_s = np.maximum(first_reply_s, last_sent_s)
    order = np.lexsort((starts_s, keys))
    keys, starts_s, ends_s = keys[order], starts_s[order], ends_s[order]
    lasts = (first_reply_s < last_sent_s)[order]
    # Compare each value only with the last lasting one that starts before it; -1 if there is none.
    # That is enough: in this order, if any two lasting values overlap, then two neighbours do.
    rows = np.arange(len(keys))
    previous = np.maximum.accumulate(np.where(lasts, rows, -1))
    previous = np.concatenate(([-1], previous[:-1]))
    overlap = (previous >= 0) & (keys[previous] == keys) & (starts_s < ends_s[previous])
    # A value that does not last needs only one free moment. It has none if the other encloses it.
    is_enclosed = (starts_s[previous] < starts_s) & (ends_s < ends_s[previous])
    overlap &= lasts | is_enclosed
    if not overlap.any():
        return []
    row = overlap.argmax()
    return [order[previous[row]], order[row]]
