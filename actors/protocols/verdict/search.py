"""Searches for an order of the operations on each key that explains their replies.

The search follows Wing and Gong ("Testing and Verifying Concurrent Objects", 1993), with the
memory of states and the just-in-time steps of Lowe ("Testing for Linearizability", 2017). It is
complete, and may take exponential time. So it has a bound, beyond which it decides nothing.

Most operations need no search. One that overlaps no other reveals the value of its key, so the
history falls into independent *pieces* there. And the request order or the reply order usually
explains a piece.

An operation is *unknown* if its client never got a reply. It may take effect at any later time, or
never.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.accesses import INITIAL, NOTHING, Numbers
from actors.protocols.verdict.operations import UNKNOWN_S, Operations, Places

STEPS_MAX = 500_000
"""The steps of one search. They take a few seconds, and at most 300 MB."""

_OPERATIONS_PER_STEP = 16
"""A step that looks at n operations takes longer, so it counts as 1 + n // this many steps."""

OperationTuple = tuple[float, float, int, int, int]
"""The columns `replied_s`, `sent_s`, `read`, `excluded` and `written` of one operation.

This and `_State` are plain tuples, because named ones take longer to make and to unpack.
"""

_State = tuple[tuple[int, ...], int, int]
"""A state of the search: `pending`, `value` and `used`.

`pending` has the numbers of the operations that were sent and have not taken effect. The first of
them replies next. `value` is the key's value. `used` has a bit for each unknown write that has
taken effect.
"""


class Piece(NamedTuple):
    """Operations on one key, in the order of their replies."""

    rows: Places
    start: int
    """The value of the key before them."""
    anchor: Places
    """The operation that shows this value; none at the beginning of the history."""


def doubtful_pieces(operations: Operations) -> list[Piece]:
    """Return the pieces that neither the order of their requests nor of their replies explains."""
    by_request = np.lexsort((operations.sent_s, operations.keys))
    by_reply = np.lexsort((operations.replied_s, operations.keys))
    keys = operations.keys[by_reply]
    is_first_of_key = np.append(True, keys[1:] != keys[:-1])
    value_after = np.where(operations.written == NOTHING, operations.read, operations.written)
    value_after[~np.isfinite(operations.replied_s)] = NOTHING

    # If the first k replies precede request k + 1, both orders begin with the same k operations.
    is_idle_after = operations.replied_s[by_reply[:-1]] < operations.sent_s[by_request[1:]]
    is_idle_before = is_first_of_key | np.append(True, is_idle_after)
    overlaps_none = is_idle_before[:-1] & is_idle_before[1:]
    is_anchor = overlaps_none & (value_after[by_reply[:-1]] != NOTHING)
    begins = np.flatnonzero(is_first_of_key | np.append(True, is_anchor))
    ends = np.append(begins[1:], len(keys))

    is_doubtful = np.ones(len(begins), np.bool_)
    for order in (by_reply, by_request):
        value_before = _values_before(value_after[order], is_first_of_key)
        is_wrong = _contradicts(operations, order, value_before)
        is_doubtful &= np.logical_or.reduceat(is_wrong, begins)

    pieces = []
    for begin, end in zip(begins[is_doubtful].tolist(), ends[is_doubtful].tolist(), strict=True):
        anchor = by_reply[:0] if is_first_of_key[begin] else by_reply[begin - 1 : begin]
        # Where a piece begins, both orders give the key the same value.
        pieces.append(Piece(by_reply[begin:end], value_before.item(begin), anchor))
    return pieces


def _contradicts(operations: Operations, order: Places, value_before: Numbers) -> NDArray[np.bool_]:
    """Return for each operation of an order whether its reply rules out the value before it."""
    read = operations.read[order]
    has_read_another = (read != NOTHING) & (read != value_before)
    has_excluded_it = operations.excluded[order] == value_before
    has_replied = np.isfinite(operations.replied_s)[order]
    contradicts: NDArray[np.bool_] = (has_read_another | has_excluded_it) & has_replied
    return contradicts


def _values_before(value_after: Numbers, is_first_of_key: NDArray[np.bool_]) -> Numbers:
    """Return the value of its key before each operation, given the value after each.

    If that is `NOTHING`, the operation leaves the value as it was.
    """
    before = np.where(is_first_of_key, np.uint64(INITIAL), np.roll(value_after, 1))
    last_known = np.maximum.accumulate(np.where(before != NOTHING, np.arange(len(before)), 0))
    return before[last_known]


def to_tuples(operations: Operations, rows: Places) -> list[OperationTuple]:
    """Return some rows of a history in the form that a `Search` takes."""
    columns = (
        operations.replied_s,
        operations.sent_s,
        operations.read,
        operations.excluded,
        operations.written,
    )
    return list(zip(*(column[rows].tolist() for column in columns), strict=True))


class Search:
    """A depth-first search through the operations of one piece.

    The operations are numbered in the order of their replies, so the unknown ones come last.

    An operation takes effect only when a reply forces it to. Two rules prune the search: a read
    takes effect as soon as it can, and of equal writes the one that replies first goes first.
    """

    def __init__(self, operations: Sequence[OperationTuple]) -> None:
        self.steps = 0
        self.reached = 0
        """The first operation up to whose reply no order was found."""
        replies_s = [replied_s for replied_s, _, _, _, _ in operations if replied_s != UNKNOWN_S]
        self._first_unknown = len(replies_s)
        """The number of the first unknown operation. It has the lowest bit of `used`."""
        self._effects = [(read, excluded, written) for _, _, read, excluded, written in operations]
        self._written = [written for _, _, written in self._effects]
        self._arrivals: list[list[int]] = [[] for _ in replies_s]
        """The operations that were sent before each reply, and after the one before it."""
        self._unknown_writes: list[tuple[int, int]] = []
        """The first reply that each unknown write may precede, and the number of that write."""
        for number, (replied_s, sent_s, _, _, written) in enumerate(operations):
            next_reply = bisect_left(replies_s, sent_s)
            if replied_s != UNKNOWN_S:
                self._arrivals[next_reply].append(number)
            elif written != NOTHING:
                self._unknown_writes.append((next_reply, number))
        self._unknown_writes.sort()

    def has_order(self, start: int, steps_max: int) -> bool | None:
        """Return whether an order from the value `start` exists, or None if the steps run out."""
        tried: dict[tuple[tuple[int, ...], int], list[int]] = {}  # `used` by `pending` and `value`.
        first_state = (self._advance(-1, (), start), start, 0)
        stack = [iter([first_state])]
        while stack:
            state = next(stack[-1], None)
            if state is None:
                stack.pop()
                continue
            pending, value, used = state
            if not pending:
                return True
            used_before = tried.setdefault((pending, value), [])
            self.steps += 1 + (len(pending) + len(used_before)) // _OPERATIONS_PER_STEP
            if self.steps > steps_max:
                return None
            # Unknown writes may also never take effect. So if this state was tried with a subset of
            # them, using more cannot help.
            if used_before and any((earlier & used) == earlier for earlier in used_before):
                continue
            used_before.append(used)
            self.reached = max(self.reached, pending[0])
            stack.append(self._successors(state))
        return False

    def _successors(self, state: _State) -> Iterator[_State]:
        """Yield the states after one more write, the most promising first."""
        pending, value, used = state
        tried_effects = set()
        for number in self._candidates(pending, value, used):
            effect = self._effects[number]
            read, excluded, written = effect
            can_write = written != NOTHING and read in (NOTHING, value) and excluded != value
            if not can_write or effect in tried_effects:
                continue
            tried_effects.add(effect)
            rest = [other for other in pending if other != number]
            used_after = used
            if number >= self._first_unknown:
                used_after |= 1 << (number - self._first_unknown)
            yield self._advance(pending[0], rest, written), written, used_after

    def _candidates(self, pending: tuple[int, ...], value: int, used: int) -> Iterator[int]:
        """Yield the operation that replies next, the writes of what it has read, and all others."""
        replies_next = pending[0]
        yield replies_next
        read, _, _ = self._effects[replies_next]
        if read not in (NOTHING, value):
            yield from (number for number in pending if self._written[number] == read)
        yield from pending
        self.steps += len(self._unknown_writes) // _OPERATIONS_PER_STEP
        for first_reply, number in self._unknown_writes:
            if first_reply <= replies_next:
                is_used = (used >> (number - self._first_unknown)) & 1
                if not is_used:
                    yield number

    def _advance(self, reply: int, pending: Sequence[int], value: int) -> tuple[int, ...]:
        """Return what is pending at the first reply whose operation has not taken effect.

        On the way from `reply` to that one, every read that agrees with `value` takes effect.
        """
        effects = self._effects
        arriving = pending
        waiting: list[int] = []
        while True:
            for number in arriving:
                read, excluded, written = effects[number]
                if written != NOTHING or read not in (NOTHING, value) or excluded == value:
                    waiting.append(number)
            waiting.sort()
            if (waiting and waiting[0] == reply) or reply + 1 == len(self._arrivals):
                return tuple(waiting)
            reply += 1
            arriving = self._arrivals[reply]
