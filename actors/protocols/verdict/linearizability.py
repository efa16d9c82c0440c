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
"""

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.accesses import INITIAL, NOTHING, Accesses, Numbers

Times = NDArray[np.float64]
Places = NDArray[np.int64]


def find_violation(
    accesses: Accesses, sent_s: Times, replied_s: Times, *, is_complete: bool = True
) -> str:
    """Return in one line why no order of the requests explains their replies, or nothing.

    All times must be of one clock. Unless `is_complete`, some requests are missing. Repeated values
    can be checked only if the requests are complete.
    """
    if accesses.repeats_values:
        return _replaced_before(accesses, sent_s, replied_s)
    writes, reads = accesses.written != NOTHING, accesses.read != NOTHING
    if not (writes.any() or reads.any()):
        return ""
    values = np.concatenate((accesses.written[writes], accesses.read[reads]))
    keys = np.concatenate((accesses.keys[writes], accesses.keys[reads]))
    is_read = np.arange(len(keys)) >= np.count_nonzero(writes)
    order = np.lexsort((is_read, values, keys))  # The write of each value comes first.
    keys, values, is_read = keys[order], values[order], is_read[order]
    sent_s = np.concatenate((sent_s[writes], sent_s[reads]))[order]
    replied_s = np.concatenate((replied_s[writes], replied_s[reads]))[order]
    is_first = np.ones(len(keys), np.bool_)
    is_first[1:] = (keys[1:] != keys[:-1]) | (values[1:] != values[:-1])
    first = is_first.nonzero()[0]
    is_unknown = is_read[first] & (values[first] != INITIAL)
    if is_complete and is_unknown.any():
        return f"a client read a value of key {keys[first[is_unknown][0]]} that nobody wrote"
    replaces = np.concatenate((np.zeros(np.count_nonzero(writes)), writes[reads]))[order]
    if (is_replaced_twice := np.add.reduceat(replaces, first) > 1).any():
        return f"two requests replaced the same value of key {keys[first[is_replaced_twice][0]]}"
    written_s = np.where(is_read[first], -np.inf, sent_s[first])[is_first.cumsum() - 1]
    if (is_early := replied_s < written_s).any():
        return f"a client read a value of key {keys[is_early][0]} before it was written"
    first_reply_s = np.minimum.reduceat(replied_s, first)
    first_reply_s[values[first] == INITIAL] = -np.inf
    return _two_at_once(keys[first], first_reply_s, np.maximum.reduceat(sent_s, first))


def _two_at_once(keys: Numbers, first_reply_s: Times, last_sent_s: Times) -> str:
    """Find two values of a key that must have been current at the same time.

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
        return ""
    row = int(overlap.argmax())
    return f"clients saw two values of key {keys[row]} at the same time"


def _replaced_before(accesses: Accesses, sent_s: Times, replied_s: Times) -> str:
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
            number = np.searchsorted(begins, sent[read][is_stale][0]) - 1
            return f"a client read a stale value of key {keys[number]}"
    return ""


def _largest_before(ends: Places, places: Places, numbers: Places) -> Places:
    """Return the largest of the `numbers` whose places are below each of `ends`, or -1."""
    order = np.argsort(places)
    largest = np.maximum.accumulate(np.concatenate(([-1], numbers[order])))
    return largest[np.searchsorted(places[order], ends)]
