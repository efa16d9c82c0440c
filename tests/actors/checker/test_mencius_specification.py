"""The specification of Mencius allows the steps of the protocol, and names each wrong one."""

import pytest

from actors.checker.mencius_specification import MenciusSpecification
from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.durable_state import (
    AcceptNoOpsRecord,
    AcceptRecord,
    AnyRecord,
    LearnRecord,
    PromiseRangeRecord,
    SkipRecord,
)
from actors.protocols.quorums import Majority

Steps = list[tuple[int, AnyRecord]]

SUGGESTED: Steps = [(0, AcceptRecord(0, 0, b"a"))]
CHOSEN: Steps = [*SUGGESTED, (2, AcceptRecord(0, 0, b"a"))]
PROMISED: Steps = [(1, PromiseRangeRecord(4, 9)), (2, PromiseRangeRecord(4, 9))]
REVOKED: Steps = [*PROMISED, (1, AcceptNoOpsRecord(4, 0, 9)), (2, AcceptNoOpsRecord(4, 0, 9))]

ALLOWED: dict[str, Steps] = {
    "a quorum decides": [*CHOSEN, (1, LearnRecord(0, b"a"))],
    "a skip needs no votes": [(0, SkipRecord(0, 6)), (1, LearnRecord(3, NO_OP))],
    "a suggestion without a quorum is revoked": [*SUGGESTED, *REVOKED, (0, LearnRecord(0, NO_OP))],
    "a revoker keeps a suggestion": [*CHOSEN, *PROMISED, (1, AcceptRecord(0, 4, b"a"))],
    "a promise ends": [*PROMISED, (0, AcceptRecord(9, 0, b"a")), (1, AcceptRecord(9, 0, b"a"))],
}
FORBIDDEN: dict[str, Steps] = {
    "a suggestion in the instance of another": [(1, AcceptRecord(0, 0, b"a"))],
    "two suggestions in an instance": [*SUGGESTED, (0, AcceptRecord(0, 0, b"b"))],
    "a suggestion after a skip": [(0, SkipRecord(0, 3)), *SUGGESTED],
    "a skip after a suggestion": [*SUGGESTED, (0, SkipRecord(0, 3))],
    "a skip for another": [(1, SkipRecord(0, 3))],
    "a no-op that nobody has decided": [(1, LearnRecord(0, NO_OP))],
    "a decision without a quorum": [*SUGGESTED, (0, LearnRecord(0, b"a"))],
    "a vote below a promise": [*SUGGESTED, *PROMISED, (1, AcceptRecord(0, 0, b"a"))],
    "a shorter promise": [*PROMISED, (1, PromiseRangeRecord(7, 6))],
    "a revocation without promises": [PROMISED[0], (1, AcceptNoOpsRecord(4, 0, 9))],
    "a revocation beyond the promises": [*PROMISED, (1, AcceptNoOpsRecord(4, 0, 12))],
    "a revocation of a chosen value": [*CHOSEN, *REVOKED[:3]],
    "a request of the revoker": [*PROMISED, (1, AcceptRecord(0, 4, b"b"))],
}


def wrong_steps(steps: Steps) -> list[int]:
    rules = MenciusSpecification(3, Majority(3))
    return [number for number, step in enumerate(steps) if rules.broken_by(*step)]


@pytest.mark.parametrize("name", ALLOWED)
def test_these_steps_are_allowed(name: str) -> None:
    assert wrong_steps(ALLOWED[name]) == []


@pytest.mark.parametrize("name", FORBIDDEN)
def test_the_last_of_these_steps_is_wrong(name: str) -> None:
    assert wrong_steps(FORBIDDEN[name]) == [len(FORBIDDEN[name]) - 1]
