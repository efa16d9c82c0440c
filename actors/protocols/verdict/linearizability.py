"""Checks linearizability: each request must appear to take effect at one instant while it runs.

The check sees requests and replies only, so it trusts no replica. It takes the time of sorting.

Most workloads write every value once. Then a read identifies which write it has seen, and no search
is needed. See Gibbons and Korach, "Testing Shared Memories", SIAM Journal on Computing, 1997.

A value must be the current one from the first reply that shows it to the last request that still
gets it. Two values of a key cannot be current at the same time. And no two requests can replace the
same value. That is all for reads and writes. Of requests that do both, more complex violations may
pass.

If a workload writes a few values again and again, a read may have seen any write of its value. One
of them must be late enough: not surely replaced before the read was sent. Other violations pass.

A write without a reply stays open for ever: its time of reply is infinite. It may take effect at
any later time, or never. This needs no search either.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.accesses import INITIAL, NOTHING, Accesses, Numbers

Times = NDArray[np.float64]
Places = NDArray[np.int64]


class Violation(NamedTuple):
    """Why no order of the requests explains their replies."""

    reason: str
    rows: Places
    """The requests that prove it, at most six. Some may be listed twice."""


def find_violation(
    accesses: Accesses, sent_s: Times, replied_s: Times, *, is_complete: bool = True
) -> str:
    """Return in one line why no order of the requests explains their replies, or nothing."""
    violation = prove_violation(accesses, sent_s, replied_s, is_complete=is_complete)
    return violation.reason if violation else ""


def prove_violation(
    accesses: Accesses, sent_s: Times, replied_s: Times, *, is_complete: bool = True
) -> Violation | None:
    """Return a violation of linearizability, if the check finds one.

    All times must be of one clock. Unless `is_complete`, some requests are missing. Repeated values
    can be checked only if the requests are complete.
    """
    if accesses.repeats_values:
        return _replaced_before(accesses, sent_s, replied_s)
    writes, reads = accesses.written != NOTHING, accesses.read != NOTHING
    if not (writes.any() or reads.any()):
        return None
    rows = np.concatenate((writes.nonzero()[0], reads.nonzero()[0]))
    values = np.concatenate((accesses.written[writes], accesses.read[reads]))
    is_read = np.arange(len(rows)) >= np.count_nonzero(writes)
    # The write of each value comes first.
    order = np.lexsort((is_read, values, accesses.keys[rows]))
    rows, values, is_read = rows[order], values[order], is_read[order]
    keys, sent_s, replied_s = accesses.keys[rows], sent_s[rows], replied_s[rows]
    is_first = np.ones(len(keys), np.bool_)
    is_first[1:] = (keys[1:] != keys[:-1]) | (values[1:] != values[:-1])
    first, groups = is_first.nonzero()[0], is_first.cumsum() - 1

    def violation(reason: str, places: list[int]) -> Violation:
        return Violation(reason.format(key=keys[places[0]]), rows[places])

    is_unknown = is_read[first] & (values[first] != INITIAL)
    if is_complete and is_unknown.any():
        read = first[is_unknown][0]
        return violation("a client read a value of key {key} that nobody wrote", [read])
    replaces = is_read & writes[rows]
    if (is_replaced_twice := np.add.reduceat(replaces, first, dtype=np.int64) > 1).any():
        both = np.flatnonzero(replaces & (groups == is_replaced_twice.argmax()))[:2]
        return violation("two requests replaced the same value of key {key}", both.tolist())
    written_s = np.where(is_read[first], -np.inf, sent_s[first])[groups]
    if (is_early := replied_s < written_s).any():
        read = is_early.argmax()
        reason = "a client read a value of key {key} before it was written"
        return violation(reason, [read, first[groups[read]]])
    first_reply_s = np.minimum.reduceat(replied_s, first)
    first_reply_s[values[first] == INITIAL] = -np.inf
    proof = []
    for group in _two_at_once(keys[first], first_reply_s, np.maximum.reduceat(sent_s, first)):
        same = np.flatnonzero(groups == group)
        proof.append(same[sent_s[same].argmax()])
        if values[same[0]] != INITIAL:
            proof += [same[0], same[replied_s[same].argmin()]]
    reason = "clients saw two values of key {key} at the same time"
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


def _replaced_before(accesses: Accesses, sent_s: Times, replied_s: Times) -> Violation | None:
    """Find a read of a value that was replaced before the read was sent, and not written again.

    All times become whole numbers on one line, on which the histories of the keys follow each
    other. Each history begins with a write of `INITIAL`.
    """
    keys, key = np.unique(accesses.keys, return_inverse=True)
    times, at = np.unique(np.concatenate((sent_s, replied_s)), return_inverse=True)
    begins = np.arange(len(keys)) * (len(times) + 1)
    sent, replied = begins[key] + 1 + at.reshape(2, -1)
    writes, reads = accesses.written != NOTHING, accesses.read != NOTHING
    initial = np.full(len(keys), INITIAL, np.uint64)
    values = np.concatenate((initial, accesses.written[writes], accesses.read[reads]))
    sent = np.concatenate((begins, sent[writes], sent[reads]))
    replied = np.concatenate((begins, replied[writes], replied[reads]))
    is_read = np.arange(len(values)) >= len(values) - np.count_nonzero(reads)
    for value in np.unique(values):
        is_same = values == value
        write, read = is_same & ~is_read, is_same & is_read
        # From when on the key surely had another value, and until when this one may be written.
        replaced = _largest_before(sent[read], replied[~is_same], sent[~is_same])
        written = _largest_before(replied[read] + 1, sent[write], replied[write])
        if (is_stale := replaced > written).any():
            row = np.flatnonzero(accesses.read == value)[is_stale.argmax()]
            return _stale_read(accesses, sent_s, replied_s, int(row))
    return None


def _stale_read(accesses: Accesses, sent_s: Times, replied_s: Times, row: int) -> Violation:
    """Return a stale read with the last write of its value, and a request that came after that."""
    keys, written, read, _ = accesses
    key, value = keys[row], read[row]
    has_other = ((written != value) & (written != NOTHING)) | ((read != value) & (read != NOTHING))
    others = np.flatnonzero((keys == key) & has_other & (replied_s < sent_s[row]))
    writes = np.flatnonzero((keys == key) & (written == value) & (sent_s <= replied_s[row]))
    last_other = others[np.argsort(sent_s[others])[-1:]]
    last_write = writes[np.argsort(replied_s[writes])[-1:]]
    rows = np.concatenate((last_write, last_other, [row]))
    return Violation(f"a client read a stale value of key {key}", rows)


def _largest_before(ends: Places, places: Places, numbers: Places) -> Places:
    """Return the largest of the `numbers` whose places are below each of `ends`, or -1."""
    order = np.argsort(places)
    largest = np.maximum.accumulate(np.concatenate(([-1], numbers[order])))
    return largest[np.searchsorted(places[order], ends)]
