"""Violations, the events that prove them, and their order: the worst first.

A violation is one line that begins with the name of its checker. Safety comes first, because a
protocol whose replicas have diverged often stalls too, and then the stall is only a symptom.
"""

from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from functools import wraps
from typing import NamedTuple, Self

from actors.protocols.types import ReplicaId

SHOWN_BYTES = 24
"""How much of a command, a reply or a state a violation shows."""


class Severity(IntEnum):
    """The kinds of violations, the worst first."""

    SAFETY = 0
    ERROR = 1
    """The protocol has raised an exception."""
    LIVENESS = 2
    MEMORY = 3
    """Memory or work is not bounded."""


_NOT_SAFETY = {
    "error": Severity.ERROR,
    "liveness": Severity.LIVENESS,
    "leadership": Severity.LIVENESS,
    "availability": Severity.LIVENESS,
    "memory": Severity.MEMORY,
    "backpressure": Severity.MEMORY,
    "quiet": Severity.MEMORY,
}


class Fact(NamedTuple):
    """An event of a proof, as a sentence. `host` is the replica that acts, if one does."""

    at_s: float
    text: str
    host: ReplicaId | None = None


class Violation(str):
    """The line of a violation, with its proof. Callers compare and print it like any string."""

    proof: tuple[Fact, ...]
    """The few events that break the rule, in order of time."""

    def __new__(cls, line: str, proof: Iterable[Fact] = ()) -> Self:
        """Return the line with its proof."""
        violation = super().__new__(cls, line)
        violation.proof = tuple(sorted(dict.fromkeys(proof), key=lambda fact: fact.at_s))
        return violation


def proof_of(violation: str) -> tuple[Fact, ...]:
    """Return the events that prove a violation. Some need none, such as an exception."""
    return violation.proof if isinstance(violation, Violation) else ()


def checker_of(violation: str) -> str:
    """Return the name of the checker that has found a violation."""
    return violation.partition(":")[0]


def severity(violation: str) -> Severity:
    """Return how bad a violation is."""
    return _NOT_SAFETY.get(checker_of(violation), Severity.SAFETY)


def worst_first(violations: Iterable[str]) -> list[str]:
    """Sort violations by severity. Equally severe ones keep their order."""
    return sorted(violations, key=severity)


def checker[**P](rule: Callable[P, Iterator[str]]) -> Callable[P, list[str]]:
    """Turn a generator of violations into a function that lists them, each after its name."""
    name = rule.__name__.replace("_", " ")

    @wraps(rule)
    def check(*arguments: P.args, **options: P.kwargs) -> list[str]:
        return [
            Violation(f"{name}: {what}", proof_of(what)) for what in rule(*arguments, **options)
        ]

    return check


def format_bytes(value: bytes) -> str:
    """Return the beginning of a value as hexadecimal digits."""
    rest = f"... ({len(value)} bytes)" if len(value) > SHOWN_BYTES else ""
    return f"0x{value[:SHOWN_BYTES].hex()}{rest}"
