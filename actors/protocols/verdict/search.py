"""Searches for an order of the operations on each key that explains their replies.

The search is that of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993), with the
memory of states and the just-in-time steps of Lowe ("Testing for Linearizability", 2017). It is
complete, and may take exponential time. So it has a bound, beyond which it decides nothing.

Most operations need no search. One that overlaps no other reveals the value of its key, so the
history falls into independent pieces there. And the order of the requests, or that of the replies,
usually explains a piece.
"""

import math
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.accesses import INITIAL, NOTHING, Numbers
from actors.protocols.verdict.operations import UNKNOWN_S, Operations, Places, Violation

STEPS_MAX = 500_000
"""The steps of one search. They take a few seconds, and at most 300 MB."""

PROOF_STEPS_MAX = 20_000
"""The steps to find out whether a shorter proof holds."""

PROOF_ROWS_MAX = 12

_OPERATIONS_PER_STEP = 16
"""A step counts once more for so many operations that are under way."""

Operation = tuple[float, float, int, int, int]
"""When it replied and was sent, what it read, excluded and wrote. Pieces are sorted by replies."""

_State = tuple[tuple[int, ...], int, int]
"""The operations that are under way and have not taken effect, of which the first replies next;
the value of the key; and a bit for each unknown operation that has taken effect.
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
    is_first = np.append(True, keys[1:] != keys[:-1])
    # If the first k replies precede request k + 1, both orders begin with the same k operations.
    is_idle = operations.replied_s[by_reply[:-1]] < operations.sent_s[by_request[1:]]
    is_cut = is_first | np.append(True, is_idle)
    is_known = np.isfinite(operations.replied_s)
    leaves = np.where(operations.written == NOTHING, operations.read, operations.written)
    leaves[~is_known] = NOTHING
    is_anchor = is_cut[:-1] & is_cut[1:] & (leaves[by_reply[:-1]] != NOTHING)
    starts = np.flatnonzero(is_first | np.append(True, is_anchor))
    is_doubtful = np.ones(len(starts), np.bool_)
    for order in (by_reply, by_request):
        before = _values_before(leaves[order], is_first)
        read = operations.read[order]
        is_wrong = ((read != NOTHING) & (read != before)) | (operations.excluded[order] == before)
        is_doubtful &= np.logical_or.reduceat(is_wrong & is_known[order], starts)
    ends = np.append(starts[1:], len(keys))
    return [
        Piece(by_reply[at:end], before.item(at), by_reply[at - (not is_first[at]) : at])
        for at, end in zip(starts[is_doubtful].tolist(), ends[is_doubtful].tolist(), strict=True)
    ]


def _values_before(leaves: Numbers, is_first: NDArray[np.bool_]) -> Numbers:
    """Return the value of its key before each operation, given the value that each leaves."""
    before = np.where(is_first, np.uint64(INITIAL), np.roll(leaves, 1))
    last_known = np.maximum.accumulate(np.where(before != NOTHING, np.arange(len(before)), 0))
    return before[last_known]


def listed(operations: Operations, rows: Places) -> list[Operation]:
    """Return rows in the form that the search takes."""
    of = operations
    columns = of.replied_s, of.sent_s, of.read, of.excluded, of.written
    return [*zip(*(column[rows].tolist() for column in columns), strict=True)]


class Search:
    """A depth-first search through the operations of one piece.

    An operation takes effect only when a reply forces it to. Two rules prune the search: a read
    takes effect as soon as it can, and of equal writes the one that replies first goes first.
    """

    def __init__(self, operations: Sequence[Operation]) -> None:
        self.steps = 0
        self.reached = 0
        """The first operation up to whose reply no order was found."""
        self._replies_s = [each[0] for each in operations if each[0] != UNKNOWN_S]
        self._effects = [each[2:] for each in operations]
        self._arrivals: list[list[int]] = [[] for _ in self._replies_s]
        """The operations that were sent before each reply, and after the one before it."""
        self._unknown: list[tuple[int, int]] = []
        """The first reply that each unknown write may precede, and its number."""
        for number, (replied_s, sent_s, *_, written) in enumerate(operations):
            first = bisect_left(self._replies_s, sent_s)
            if replied_s != UNKNOWN_S:
                self._arrivals[first].append(number)
            elif written != NOTHING:
                self._unknown.append((first, number))
        self._unknown.sort()

    def has_order(self, start: int, steps_max: int) -> bool | None:
        """Return whether an order from the value `start` exists, or None if the steps run out."""
        tried: dict[tuple[tuple[int, ...], int], list[int]] = {}
        stack = [iter([(self._advance(-1, (), start), start, 0)])]
        while stack:
            if (state := next(stack[-1], None)) is None:
                stack.pop()
                continue
            pending, value, used = state
            if not pending:
                return True
            earlier = tried.setdefault((pending, value), [])
            self.steps += 1 + (len(pending) + len(earlier)) // _OPERATIONS_PER_STEP
            if self.steps > steps_max:
                return None
            # Unknown writes may also never take effect. So using more of them cannot help.
            if not (earlier and any(each & used == each for each in earlier)):
                earlier.append(used)
                self.reached = max(self.reached, pending[0])
                stack.append(self._successors(state))
        return False

    def _successors(self, state: _State) -> Iterator[_State]:
        """Yield the states after one more write, the most promising first."""
        pending, value, used = state
        head, kinds = pending[0], set()
        for number in self._candidates(pending, value, used):
            read, excluded, written = kind = self._effects[number]
            is_possible = written != NOTHING and read in (NOTHING, value) and excluded != value
            if is_possible and kind not in kinds:
                kinds.add(kind)
                rest = [each for each in pending if each != number]
                bit = 1 << number - len(self._replies_s) if len(rest) == len(pending) else 0
                yield self._advance(head, rest, written), written, used | bit

    def _candidates(self, pending: tuple[int, ...], value: int, used: int) -> Iterator[int]:
        """Yield the operation that replies next, those that it needs, and then all others."""
        yield pending[0]
        read = self._effects[pending[0]][0]
        if read not in (NOTHING, value):
            yield from (each for each in pending if self._effects[each][2] == read)
        yield from pending
        self.steps += len(self._unknown) // _OPERATIONS_PER_STEP
        for first, number in self._unknown:
            if first <= pending[0] and not used >> number - len(self._replies_s) & 1:
                yield number

    def _advance(self, reply: int, pending: Sequence[int], value: int) -> tuple[int, ...]:
        """Return what is pending at the first reply whose operation has not taken effect."""
        effects, arriving = self._effects, pending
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


def refutation(operations: Operations, piece: Piece, last: int) -> Violation:
    """Return few operations of a piece that no order explains, up to the reply `last`."""
    whole, count = listed(operations, piece.rows), 1
    while count <= last and not _is_impossible(_window(whole, last + 1 - count, last)):
        count *= 2
    first = max(0, last + 1 - count)
    window, start = _window(whole, first, last), None if count <= last else piece.start
    reads = [number for number, each in window.items() if each[4] == NOTHING and number != last]
    for number in reads[-PROOF_ROWS_MAX * 4 :]:
        fewer = {other: each for other, each in window.items() if other != number}
        window = fewer if _is_impossible(fewer, start) else window
    by_importance = sorted(window, key=lambda number: window[number][0] != UNKNOWN_S)
    shown = np.append(piece.anchor[: start is not None], piece.rows[by_importance])[
        -PROOF_ROWS_MAX:
    ]
    others = np.setdiff1d(piece.rows[[*window]], shown).size
    rest = f" together with {others} more that overlap or precede them" if others else ""
    return Violation(f"no order explains these operations on {{key}}{rest}", shown)


def _window(operations: Sequence[Operation], first: int, last: int) -> dict[int, Operation]:
    """Return the operations between two replies. Writes that reach beyond these become unknown."""
    begin_s, end_s = operations[first - 1][0] if first else -math.inf, operations[last][0]
    window = {}
    for number, each in enumerate(operations[first:], first):
        if number <= last and each[1] > begin_s:
            window[number] = each
        elif each[1] <= end_s and each[4] != NOTHING:
            window[number] = (UNKNOWN_S, *each[1:])
    return window


def _is_impossible(window: dict[int, Operation], start: int | None = None) -> bool:
    """Return whether operations surely have no order from `start`, by default from any value."""
    search = Search(sorted(window.values()))
    any_value = {NOTHING - 1, *(each[2] for each in window.values())} - {NOTHING}
    starts = any_value if start is None else [start]
    return all(search.has_order(each, PROOF_STEPS_MAX) is False for each in starts)
