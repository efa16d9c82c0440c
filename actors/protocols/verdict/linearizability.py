"""Checks linearizability: each request must appear to take effect at one instant while it runs.

The check sees requests and replies only, so it trusts no replica. It takes each key by itself.

Most workloads write every value once. Then a read identifies which write it has seen, and sorting
is enough. See Gibbons and Korach, "Testing Shared Memories", SIAM Journal on Computing, 1997. A
value must be the current one from the first reply that shows it to the last request that still gets
it. Two values of a key cannot be current at the same time. And no two requests can replace the same
value.

That is exact for reads and writes. If values repeat, or a request both reads and writes, `search`
decides.
"""

from typing import NamedTuple

import numpy as np

from actors.protocols.execution.accesses import INITIAL, NOTHING, Accesses, Numbers
from actors.protocols.verdict import search
from actors.protocols.verdict.missed_writes import missed_write
from actors.protocols.verdict.operations import Operations, Places, Times, Violation, Wording

FIRST_STEPS_PER_OPERATION = 50
"""The bound of the first search of a piece. A few hard pieces must not starve all others."""

STEPS, STEPS_PER_OPERATION = 4 * search.STEPS_MAX, 2
"""The bound of all searches of a history: a fixed part, and one that grows with the history."""


class Decision(NamedTuple):
    """What the check has found."""

    violation: Violation | None = None
    open_rows: Places = np.empty(0, np.int64)
    """The operations about which it could not decide."""


def decide(operations: Operations, *, repeats_values: bool, is_complete: bool = True) -> Decision:
    """Check operations, none of which has failed. Unless `is_complete`, some are missing.

    The search needs all operations, and that one clock has timed them.
    """
    if not repeats_values:
        if violation := _by_sorting(operations, is_complete=is_complete):
            return Decision(missed_write(operations) or violation)
        if not (operations.observes & (operations.written != NOTHING)).any():
            return Decision()
    if not (is_complete and np.isfinite(operations.sent_s).all()):
        return Decision(open_rows=np.arange(len(operations.keys)))
    return _by_search(operations)


def find_violation(
    accesses: Accesses, sent_s: Times, replied_s: Times, *, is_complete: bool = True
) -> str:
    """Return why no order explains some replies, or nothing: for programs of 0.1.0."""
    nobody, nothing = np.zeros(len(sent_s), np.int64), np.full(len(sent_s), NOTHING, np.uint64)
    operations = Operations(*accesses[:3], nothing, sent_s, replied_s, nobody, nobody)
    found, _ = decide(operations, repeats_values=accesses.repeats_values, is_complete=is_complete)
    return Wording().reason(found, operations) if found else ""


def _by_search(operations: Operations) -> Decision:
    pieces = search.doubtful_pieces(operations)
    left = STEPS + STEPS_PER_OPERATION * len(operations.keys)
    for steps_per_operation in (FIRST_STEPS_PER_OPERATION, search.STEPS_MAX):
        hard = []
        for piece in pieces:
            steps, has_order = min(left, search.STEPS_MAX), None
            if steps > 0:
                attempt = search.Search(search.listed(operations, piece.rows))
                steps = min(steps, steps_per_operation * len(piece.rows))
                has_order = attempt.has_order(piece.start, steps)
                left -= attempt.steps
            if has_order is False:
                missed = missed_write(operations)
                return Decision(missed or search.refutation(operations, piece, attempt.reached))
            if has_order is None:
                hard.append(piece)
        # A search takes longest where it fails, and most failures have a shorter proof.
        if not hard or (missed := missed_write(operations)):
            return Decision(missed if hard else None)
        pieces = hard
    return Decision(open_rows=np.concatenate([piece.rows for piece in pieces]))


def _by_sorting(operations: Operations, *, is_complete: bool) -> Violation | None:
    """Return a violation among operations that write no value twice, if sorting finds one."""
    sent_s, replied_s = operations.sent_s, operations.replied_s
    writes, reads = operations.written != NOTHING, operations.read != NOTHING
    if not (writes.any() or reads.any()):
        return None
    rows = np.concatenate((writes.nonzero()[0], reads.nonzero()[0]))
    values = np.concatenate((operations.written[writes], operations.read[reads]))
    is_read = np.arange(len(rows)) >= np.count_nonzero(writes)
    # The write of each value comes first.
    order = np.lexsort((is_read, values, operations.keys[rows]))
    rows, values, is_read = rows[order], values[order], is_read[order]
    keys, sent_s, replied_s = operations.keys[rows], sent_s[rows], replied_s[rows]
    is_first = np.ones(len(keys), np.bool_)
    is_first[1:] = (keys[1:] != keys[:-1]) | (values[1:] != values[:-1])
    first, groups = is_first.nonzero()[0], is_first.cumsum() - 1

    def violation(reason: str, places: list[int]) -> Violation:
        return Violation(reason, rows[places])

    is_unknown = is_read[first] & (values[first] != INITIAL)
    if is_complete and is_unknown.any():
        read = first[is_unknown][0]
        return violation("a client read a value of {key} that nobody wrote", [read])
    replaces = is_read & writes[rows]
    if (is_replaced_twice := np.add.reduceat(replaces, first, dtype=np.int64) > 1).any():
        both = np.flatnonzero(replaces & (groups == is_replaced_twice.argmax()))[:2]
        return violation("two requests replaced the same value of {key}", both.tolist())
    written_s = np.where(is_read[first], -np.inf, sent_s[first])[groups]
    if (is_early := replied_s < written_s).any():
        read = is_early.argmax()
        reason = "a client read a value of {key} before it was written"
        return violation(reason, [read, first[groups[read]]])
    first_reply_s = np.minimum.reduceat(replied_s, first)
    first_reply_s[values[first] == INITIAL] = -np.inf
    proof = []
    for group in _two_at_once(keys[first], first_reply_s, np.maximum.reduceat(sent_s, first)):
        same = np.flatnonzero(groups == group)
        proof.append(same[sent_s[same].argmax()])
        if values[same[0]] != INITIAL:
            proof += [same[0], same[replied_s[same].argmin()]]
    reason = "clients saw two values of {key} at the same time"
    return violation(reason, proof) if proof else None


def _two_at_once(keys: Numbers, first_reply_s: Times, last_sent_s: Times) -> list[int]:
    """Return the rows of two values of a key that must have been current at once, or no rows.

    If all requests of a value overlap, it may have been current for only a moment between these two
    times.
    """
    starts_s = np.minimum(first_reply_s, last_sent_s)
    ends_s = np.maximum(first_reply_s, last_sent_s)
    order = np.lexsort((starts_s, keys))
    keys, starts_s, ends_s = keys[order], starts_s[order], ends_s[order]
    lasts = (first_reply_s < last_sent_s)[order]
    # For each value, the one before it that lasts. As soon as two overlap, neighbours do.
    rows = np.arange(len(keys))
    before = np.maximum.accumulate(np.where(lasts, rows, -1))
    before = np.concatenate(([-1], before[:-1]))
    overlap = (before >= 0) & (keys[before] == keys) & (starts_s < ends_s[before])
    overlap &= lasts | ((starts_s[before] < starts_s) & (ends_s < ends_s[before]))
    if not overlap.any():
        return []
    row = overlap.argmax()
    return [order[before[row]], order[row]]
