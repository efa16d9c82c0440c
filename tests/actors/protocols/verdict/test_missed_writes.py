"""A read that misses a write shows a lost write only if no host is known to have it still."""

import numpy as np
import pytest

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import NOTHING
from actors.protocols.verdict.missed_writes import missed_write
from actors.protocols.verdict.operations import Operations


def _in_turn(words: str) -> Operations:
    """Return operations such as "w2@1", a write of 2 that host 1 answers, one after the other."""
    kinds, values = zip(*((each[0], int(each[1])) for each in words.split()), strict=True)
    hosts = np.array([int(each[3:] or NO_HOST) for each in words.split()])
    is_write, nothing = np.array(kinds) == "w", np.full(len(kinds), NOTHING, np.uint64)
    numbers, sent_s = np.array(values, np.uint64), 2.0 * np.arange(len(kinds))
    written, read = np.where(is_write, numbers, nothing), np.where(is_write, nothing, numbers)
    return Operations(0 * numbers, written, read, nothing, sent_s, sent_s + 1, 0 * hosts, hosts)


@pytest.mark.parametrize(
    ("words", "is_lost"),
    [
        ("w1 w2 r1", True),  # Nothing has replaced it.
        ("w1 w2 r1 r2", False),  # It is found later.
        ("w1 w2 r1 w3", False),  # It may have been there until it was replaced.
        ("w1@0 w2@0 r1@1 w3@0", False),  # A follower lags.
        ("w1@0 w2@0 r1@0 w3@0", True),  # The host has forgotten it.
        ("w1@0 w2@0 r1@1 w3@1", True),  # A backup without it has taken over.
        ("w1@0 w2@0 r1@0 w3@0 r2@0 r3@0", False),  # The host has a stale cache.
    ],
)
def test_a_lost_write_is_told_from_a_stale_read(words: str, is_lost: bool) -> None:
    violation = missed_write(_in_turn(words))
    assert violation is not None
    assert ("lost" in violation.reason, violation.rows.tolist()) == (is_lost, [1, 0, 2])


def test_a_write_that_an_overlapping_one_may_have_replaced_is_not_lost() -> None:
    operations = _in_turn("w1 w2 r0 r1")
    operations.replied_s[0] = operations.replied_s[1]
    assert "lost" not in missed_write(operations).reason


def test_a_value_that_is_written_again_is_not_stale() -> None:
    assert missed_write(_in_turn("w1 w2 w1 r1")) is None
