"""Finds reads that miss an acknowledged write, and tells lost writes from stale reads.

A read R misses a write W if W ended before R began, and every write of the value that R found ended
before W began. Then R is *stale*. Most violations are of this kind, and three operations prove it.

R may just have come too early. So W is only called *lost* if all later reads miss W, too, and one
of the following holds:

- W is the last write of its key.
- The host that acknowledged W has answered R itself, or answers no more. This rule does not apply
  to a history of lagging reads: one whose reads keep missing writes that later reads find.

Reads and writes are given by their rows in `Operations`.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING, Numbers
from actors.protocols.verdict.operations import Operations, Places, Times, Violation

NO_WRITE = -1
"""In place of the row of a write, if there is none."""


class _Groups(NamedTuple):
    """A number for each write and each read. A read is only matched with writes of its number."""

    of_writes: Places
    of_reads: Places


def missed_write(operations: Operations) -> Violation | None:
    """Return the first lost write, or else the first stale read, if there is one."""
    sent_s = operations.sent_s
    replied_s = operations.replied_s
    writes = np.flatnonzero(operations.written != NOTHING)
    reads = np.flatnonzero((operations.read != NOTHING) & np.isfinite(replied_s))
    by_key = _group_equal(operations.keys[writes], operations.keys[reads])
    expected_write = _last_ended_write(operations, writes, by_key, before_s=sent_s[reads])

    # Only a read that follows a write can miss one.
    follows_write = expected_write != NO_WRITE
    reads, expected_write = reads[follows_write], expected_write[follows_write]
    by_key = _Groups(by_key.of_writes, by_key.of_reads[follows_write])

    found_write = _last_write_of_found_value(operations, writes, reads, by_key)
    is_stale = np.where(
        found_write == NO_WRITE,
        operations.read[reads] == INITIAL,
        replied_s[found_write] < sent_s[expected_write],
    )
    if not is_stale.any():
        return None

    end_s = np.full(len(reads), np.inf)
    last_of_key = _last_ended_write(operations, writes, by_key, before_s=end_s)
    shows_loss = _shows_loss(operations, reads, expected_write, last_of_key, is_stale)
    lost_writes = len(np.unique(expected_write[shows_loss]))
    is_evidence = shows_loss if lost_writes else is_stale
    first = np.where(is_evidence, sent_s[expected_write], np.inf).argmin()
    proof = np.array([expected_write[first], found_write[first], reads[first]])
    return Violation(_reason(lost_writes), proof[proof != NO_WRITE])


def _shows_loss(
    operations: Operations,
    reads: Places,
    expected_write: Places,
    last_of_key: Places,
    is_stale: NDArray[np.bool_],
) -> NDArray[np.bool_]:
    """Return for each read whether it misses a lost write, by the rules at the head of this module.

    `last_of_key` has, for each read, the last write of its key in the whole history.
    """
    sent_s = operations.sent_s
    last_found_s = np.full(len(sent_s), -np.inf)  # By the row of a write.
    np.maximum.at(last_found_s, expected_write[~is_stale], sent_s[reads[~is_stale]])
    is_found_later = is_stale & (last_found_s[expected_write] >= sent_s[reads])

    first_stale_read_ended_s = operations.replied_s[reads[is_stale]].min()
    last_missed_write_began_s = sent_s[expected_write[is_stale]].max()
    keeps_missing_writes = last_missed_write_began_s > first_stale_read_ended_s
    has_lagging_reads = keeps_missing_writes and is_found_later.any()

    is_conclusive = expected_write == last_of_key
    if not has_lagging_reads:
        is_conclusive |= _is_gone_from_its_host(operations, reads, expected_write)
    shows_loss: NDArray[np.bool_] = is_stale & ~is_found_later & is_conclusive
    return shows_loss


def _is_gone_from_its_host(
    operations: Operations, reads: Places, expected_write: Places
) -> NDArray[np.bool_]:
    """Return for each read whether the host of its expected write answered the read, or is down."""
    hosts = operations.hosts
    answered_s = np.where(np.isfinite(operations.replied_s), operations.replied_s, -np.inf)
    last_answer_s = np.full(hosts.max() + 2, -np.inf)  # By host. The last place is for `NO_HOST`.
    np.maximum.at(last_answer_s, hosts, answered_s)
    host_of_write = hosts[expected_write]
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


# --- Matching reads with writes ---


def _group_equal(of_writes: Numbers, of_reads: Numbers) -> _Groups:
    """Return groups in which equal keys, or equal values, have the same small number."""
    _, groups = np.unique(np.append(of_writes, of_reads), return_inverse=True)
    return _Groups(groups[: len(of_writes)], groups[len(of_writes) :])


def _last_ended_write(
    operations: Operations, writes: Places, by_key: _Groups, *, before_s: Times
) -> Places:
    """Return for each read the last write to begin, among its key's writes that ended in time."""
    return _last_write(
        writes,
        by_key,
        write_times_s=operations.replied_s[writes],
        read_limits_s=before_s,
        rank_by_s=operations.sent_s[writes],
    )


def _last_write_of_found_value(
    operations: Operations, writes: Places, reads: Places, by_key: _Groups
) -> Places:
    """Return for each read the last write to end, among those whose value it may have found."""
    by_value = _group_equal(operations.written[writes], operations.read[reads])
    values_max = len(writes) + len(reads)
    by_key_and_value = _Groups(
        by_key.of_writes * values_max + by_value.of_writes,
        by_key.of_reads * values_max + by_value.of_reads,
    )
    just_after_read_s = np.nextafter(operations.replied_s[reads], np.inf)
    return _last_write(
        writes,
        by_key_and_value,
        write_times_s=operations.sent_s[writes],
        read_limits_s=just_after_read_s,
        rank_by_s=operations.replied_s[writes],
    )


def _last_write(
    writes: Places, groups: _Groups, *, write_times_s: Times, read_limits_s: Times, rank_by_s: Times
) -> Places:
    """Return for each read the highest-ranked write of its group whose time is below its limit.

    If there is none, the read gets `NO_WRITE`.
    """
    by_rank = np.argsort(rank_by_s, kind="stable")
    # The next arrays have the writes first, with ranks from 1, and then the reads, with rank 0.
    all_groups = np.append(groups.of_writes, groups.of_reads)
    times_s = np.append(write_times_s, read_limits_s)
    ranks = np.zeros(len(times_s), np.int64)
    ranks[by_rank] = np.arange(1, len(writes) + 1)

    order = np.lexsort((ranks, times_s, all_groups))
    ranks[order] = _running_max_by_group(ranks[order], all_groups[order])
    write_of_rank = np.append(NO_WRITE, writes[by_rank])
    return write_of_rank[ranks[len(writes) :]]


def _running_max_by_group(ranks: Places, sorted_groups: Places) -> Places:
    """Return the highest rank up to each position, beginning anew with each group."""
    begins_group = np.diff(sorted_groups, prepend=sorted_groups[:1]) != 0
    # With these offsets, each group lies above all earlier ones, so one pass serves all groups.
    offsets = np.cumsum(begins_group) * (ranks.max(initial=0) + 1)
    highest: Places = np.maximum.accumulate(offsets + ranks) - offsets
    return highest
