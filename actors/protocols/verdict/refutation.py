"""Shortens a failed search to a proof: a few operations that no order explains.

The proof starts from the reply at which the search got stuck. It takes in earlier operations until
they contradict each other, and then drops the reads that the contradiction does not need.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from actors.protocols.execution.accesses import NOTHING
from actors.protocols.verdict.operations import UNKNOWN_S, Operations, Violation
from actors.protocols.verdict.search import Piece, Search, to_tuples

PROOF_STEPS_MAX = 20_000
"""The steps to find out whether a shorter proof holds."""

PROOF_ROWS_MAX = 12
"""The most operations that a proof shows."""

_TRIED_READS_MAX = 4 * PROOF_ROWS_MAX
"""The most reads that are tried for dropping. Each costs a search."""

_UNREAD_VALUE = NOTHING - 1
"""Stands for all first values of a key that no operation has read."""


class _Operation(NamedTuple):
    """The fields of an `OperationTuple` by their names."""

    replied_s: float
    sent_s: float
    read: int
    excluded: int
    written: int


_Window = dict[int, _Operation]
"""Some operations of a piece, by their numbers in it."""


def refute(operations: Operations, piece: Piece, last: int) -> Violation:
    """Return few operations of a piece that no order explains, up to the reply `last`."""
    whole = [_Operation(*fields) for fields in to_tuples(operations, piece.rows)]
    window, start = _find_impossible_window(whole, last, piece.start)
    window = _drop_needless_reads(window, last, start)

    # Only the end of this list is shown, so operations with an unknown outcome come first.
    by_importance = sorted(window, key=lambda number: window[number].replied_s != UNKNOWN_S)
    rows = piece.rows[by_importance]
    if start is not None:
        rows = np.append(piece.anchor, rows)
    shown = rows[-PROOF_ROWS_MAX:]

    reason = "no order explains these operations on {key}"
    if hidden := np.setdiff1d(piece.rows[list(window)], shown).size:
        reason += f" together with {hidden} more that overlap or precede them"
    return Violation(reason, shown)


def _find_impossible_window(
    operations: Sequence[_Operation], last: int, start: int
) -> tuple[_Window, int | None]:
    """Return a short window without an order that ends at the reply `last`, and its first value.

    That value is None if the window has no order from any value. Otherwise the window reaches back
    to the beginning of the piece, where the key has the value `start`.
    """
    replies = 1
    while replies <= last:
        window = _window(operations, last + 1 - replies, last)
        if _is_impossible(window, start=None):
            return window, None
        replies *= 2
    return _window(operations, 0, last), start


def _drop_needless_reads(window: _Window, last: int, start: int | None) -> _Window:
    """Return a window that is still impossible, with fewer reads. The operation `last` stays."""
    reads = [
        number
        for number, operation in window.items()
        if operation.written == NOTHING and number != last
    ]
    for read in reads[-_TRIED_READS_MAX:]:
        fewer = {number: operation for number, operation in window.items() if number != read}
        if _is_impossible(fewer, start):
            window = fewer
    return window


def _window(operations: Sequence[_Operation], first: int, last: int) -> _Window:
    """Return the operations between two replies. Writes that reach beyond these become unknown."""
    begin_s = operations[first - 1].replied_s if first > 0 else -math.inf
    end_s = operations[last].replied_s
    window = {}
    for number, operation in enumerate(operations[first:], first):
        if number <= last and operation.sent_s > begin_s:
            window[number] = operation
        elif operation.sent_s <= end_s and operation.written != NOTHING:
            window[number] = operation._replace(replied_s=UNKNOWN_S)
    return window


def _is_impossible(window: _Window, start: int | None) -> bool:
    """Return whether a window surely has no order from `start`, or from any value if it is None."""
    search = Search(sorted(window.values()))
    if start is None:
        starts = {_UNREAD_VALUE, *(operation.read for operation in window.values())} - {NOTHING}
    else:
        starts = {start}
    return all(search.has_order(value, PROOF_STEPS_MAX) is False for value in starts)
