"""Finds reads that miss an acknowledged write, and tells lost writes from stale reads.

A read misses a write that ended before the read began, if every write of the value that it found
ended before that write began. Most violations are of this kind, and three operations prove it.

A stale read may just have come too early. So the write is only called lost if all later reads miss
it, too, and one of the following holds:

- It is the last write of its key.
- The host that acknowledged it has answered the stale read itself, or answers no more. This does
  not count in a history whose reads keep missing writes that turn up later.
"""

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING, Numbers
from actors.protocols.verdict.operations import Operations, Places, Times, Violation


def missed_write(operations: Operations) -> Violation | None:
    """Return the first lost write, or else the first stale read, if there is one."""
    sent_s = operations.sent_s
    replied_s = operations.replied_s
    writes = np.flatnonzero(operations.written != NOTHING)
    reads = np.flatnonzero((operations.read != NOTHING) & np.isfinite(replied_s))
    by_key = _number_groups(operations.keys[np.append(writes, reads)])
    by_value = _number_groups(np.append(operations.written[writes], operations.read[reads]))
    by_key_and_value = by_key * len(by_key) + by_value

    # For each read, the last write of its key that surely precedes it.
    latest = _last_write(writes, by_key, times_s=replied_s, before_s=sent_s[reads], order_s=sent_s)
    # For each read, the last write whose value it may have found.
    until_s = np.nextafter(replied_s[reads], np.inf)
    source = _last_write(
        writes, by_key_and_value, times_s=sent_s, before_s=until_s, order_s=replied_s
    )
    has_read_initial = operations.read[reads] == INITIAL
    is_replaced = np.where(source < 0, has_read_initial, replied_s[source] < sent_s[latest])
    is_stale = (latest >= 0) & is_replaced
    if not is_stale.any():
        return None

    end_s = np.full(len(reads), np.inf)
    last_of_key = _last_write(writes, by_key, times_s=replied_s, before_s=end_s, order_s=sent_s)
    shows_loss = _shows_loss(operations, reads, latest, last_of_key, is_stale)
    lost_writes = len(np.unique(latest[shows_loss]))
    is_evidence = shows_loss if lost_writes else is_stale
    first = np.where(is_evidence, sent_s[latest], np.inf).argmin()
    proof = np.array([latest[first], source[first], reads[first]])
    return Violation(_reason(lost_writes), proof[proof >= 0])


def _shows_loss(
    operations: Operations,
    reads: Places,
    latest: Places,
    last_of_key: Places,
    is_stale: NDArray[np.bool_],
) -> NDArray[np.bool_]:
    """Return for each read whether it misses a lost write, by the rules at the head of this module.

    For each read, `latest` is the write that it should have found, and `last_of_key` is the last
    write of its key in the whole history.
    """
    sent_s = operations.sent_s
    is_fresh = (latest >= 0) & ~is_stale
    last_found_s = np.full(len(sent_s), -np.inf)  # By the row of a write.
    np.maximum.at(last_found_s, latest[is_fresh], sent_s[reads[is_fresh]])
    is_found_later = is_stale & (last_found_s[latest] >= sent_s[reads])

    is_conclusive = latest == last_of_key
    # Reads keep missing writes if they miss one that was sent after a stale read had ended.
    keeps_missing = sent_s[latest[is_stale]].max() > operations.replied_s[reads[is_stale]].min()
    if not (keeps_missing and is_found_later.any()):
        is_conclusive |= _is_gone_from_its_host(operations, reads, latest)
    shows_loss: NDArray[np.bool_] = is_stale & ~is_found_later & is_conclusive
    return shows_loss


def _is_gone_from_its_host(
    operations: Operations, reads: Places, missed: Places
) -> NDArray[np.bool_]:
    """Return for each read whether the host of the write that it missed answered it, or is down."""
    hosts = operations.hosts
    answered_s = np.where(np.isfinite(operations.replied_s), operations.replied_s, -np.inf)
    last_answer_s = np.full(hosts.max() + 2, -np.inf)  # By host. The last place is for `NO_HOST`.
    np.maximum.at(last_answer_s, hosts, answered_s)
    host_of_write = hosts[missed]
    has_answered_read = host_of_write == hosts[reads]
    answers_no_more = last_answer_s[host_of_write] < operations.sent_s[reads]
    is_gone: NDArray[np.bool_] = (host_of_write != NO_HOST) & (has_answered_read | answers_no_more)
    return is_gone


def _reason(lost_writes: int) -> str:
    """Return the template for the reason of a `Violation`."""
    if lost_writes == 0:
        return "a client read a stale value of {key}"
    reason = "the acknowledged write of {value} to {key} was lost"
    if lost_writes > 1:
        reason += f" (the first of {lost_writes:,} lost writes)"
    return reason


def _number_groups(values: Numbers) -> Places:
    """Return a small number for each value. Equal values get the same number."""
    _, groups = np.unique(values, return_inverse=True)
    return groups


def _last_write(
    writes: Places, groups: Places, *, times_s: Times, before_s: Times, order_s: Times
) -> Places:
    """Return for each read the row of the last write in its group that is early enough, or -1.

    `groups` has a number for each write, and then for each read. A write is early enough if its
    `times_s` lies below the `before_s` of the read. Of these, the last has the highest `order_s`.
    """
    ranked_writes = writes[np.argsort(order_s[writes], kind="stable")]
    rank_of_row = np.zeros(len(times_s), np.int64)
    rank_of_row[ranked_writes] = np.arange(1, len(writes) + 1)
    # Reads have rank 0. In the order of time, each then takes the highest rank before it.
    ranks = np.append(rank_of_row[writes], np.zeros(len(before_s), np.int64))
    order = np.lexsort((ranks, np.append(times_s[writes], before_s), groups))
    # Each group is lifted above those before it, so that one running maximum serves all.
    begins_group = np.diff(groups[order], prepend=groups[order[:1]]) != 0
    lift = np.cumsum(begins_group) * (len(writes) + 1)
    ranks[order] = np.maximum.accumulate(lift + ranks[order]) - lift
    row_of_rank = np.append(-1, ranked_writes)
    return row_of_rank[ranks[len(writes) :]]
