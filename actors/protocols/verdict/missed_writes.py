"""Finds reads that miss an acknowledged write, and tells lost writes from stale reads.

A read misses a write that ended before the read began, if every write of the value that it found
ended before that write began. Most violations are of this kind, and three operations prove it.

A stale read may just have come too early. So the write is only called lost if all later reads miss
it, too, and it is the last write of its key. Unless reads keep missing writes that turn up later,
it is enough that the host which acknowledged it has answered the read, or answers no more.
"""

import numpy as np

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict.operations import Operations, Places, Times, Violation


def missed_write(operations: Operations) -> Violation | None:
    """Return the first lost write, or else the first stale read, if there is one."""
    keys, written, read, _, sent_s, replied_s, _, hosts = operations
    writes = np.flatnonzero(written != NOTHING)
    reads = np.flatnonzero((read != NOTHING) & np.isfinite(replied_s))
    rows, values = np.append(writes, reads), np.append(written[writes], read[reads])
    key, value = (np.unique(each, return_inverse=True)[1] for each in (keys[rows], values))
    # For each read: the last write that surely precedes it, and the last that it may have found.
    latest = _last(writes, key, replied_s, sent_s[reads], sent_s)
    until_s = np.nextafter(replied_s[reads], np.inf)
    source = _last(writes, key * len(rows) + value, sent_s, until_s, replied_s)
    is_replaced = np.where(source < 0, read[reads] == INITIAL, replied_s[source] < sent_s[latest])
    is_stale = (latest >= 0) & is_replaced
    if not is_stale.any():
        return None
    is_fresh = (latest >= 0) & ~is_stale
    found_s, answered_s = np.full(len(keys), -np.inf), np.full(hosts.max() + 2, -np.inf)
    np.maximum.at(found_s, latest[is_fresh], sent_s[reads[is_fresh]])
    np.maximum.at(answered_s, hosts, np.where(np.isfinite(replied_s), replied_s, -np.inf))
    is_gone = (hosts[latest] == hosts[reads]) | (answered_s[hosts[latest]] < sent_s[reads])
    is_found_later = is_stale & (found_s[latest] >= sent_s[reads])
    keeps_missing = sent_s[latest[is_stale]].max() > replied_s[reads[is_stale]].min()
    is_gone &= (hosts[latest] != NO_HOST) & ~(keeps_missing and is_found_later.any())
    is_last = latest == _last(writes, key, replied_s, np.full(len(reads), np.inf), sent_s)
    is_lost = is_stale & ~is_found_later & (is_gone | is_last)
    reason = "a client read a stale value of {key}"
    if lost := len(np.unique(latest[is_lost])):
        more = f" (the first of {lost:,} lost writes)" if lost > 1 else ""
        reason = f"the acknowledged write of {{value}} to {{key}} was lost{more}"
    first = np.where(is_lost if lost else is_stale, sent_s[latest], np.inf).argmin()
    proof = np.array([latest[first], source[first], reads[first]])
    return Violation(reason, proof[proof >= 0])


def _last(
    writes: Places, groups: Places, times_s: Times, before_s: Times, order_s: Times
) -> Places:
    """Return for each read the last write by `order_s`, of those in its group before it, or -1.

    `groups` has the writes and then the reads. The `times_s` of writes are compared with `before_s`
    of reads.
    """
    ranked = writes[np.argsort(order_s[writes], kind="stable")]
    rank = np.zeros(len(times_s), np.int64)
    rank[ranked] = np.arange(1, len(writes) + 1)
    ranks = np.append(rank[writes], np.zeros(len(before_s), np.int64))
    order = np.lexsort((ranks, np.append(times_s[writes], before_s), groups))
    # Each group lies above those before it, so that one running maximum serves all.
    floor = np.cumsum(np.diff(groups[order], prepend=groups[order[:1]]) != 0) * (len(writes) + 1)
    ranks[order] = np.maximum.accumulate(floor + ranks[order]) - floor
    return np.append(-1, ranked)[ranks[len(writes) :]]
