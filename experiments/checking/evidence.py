"""Tells a failing case in a few lines: the proof of its worst violation, and what led to it."""

from collections.abc import Iterator, Sequence

from actors.checker.proofs import outline
from actors.checker.violations import Fact
from actors.protocols.types import NodeId
from actors.simulation.trace import Event
from experiments.errors import brief


def with_causes(proof: Sequence[Fact], trace: Sequence[Event]) -> list[Fact]:
    """Return a proof with the crashes before its end, and the event behind each replica's step."""
    if not proof:
        return []
    handled = {
        (event.time_s, event.address): event
        for event in trace
        if event.verb in ("receive", "timer")
    }
    facts = [*_crashes(trace, until_s=proof[-1].at_s)]
    for fact in proof:
        replica = None if fact.host is None else NodeId("replica", fact.host)
        if replica and (cause := handled.pop((fact.at_s, replica), None)):
            facts.append(fact._replace(text=f"replica {fact.host} {_in_words(cause)}"))
        facts.append(fact)
    return sorted(facts, key=lambda fact: fact.at_s)


def as_lines(facts: Sequence[Fact]) -> list[str]:
    """Return a line for each fact, with its time in the unit of the trace."""
    return [f"{fact.at_s:12.6f} s  {brief(fact.text)}" for fact in facts]


def _crashes(trace: Sequence[Event], until_s: float) -> Iterator[Fact]:
    for time_s, verb, address, *_ in trace:
        words = {"crash": "crashes", "start": "restarts"}.get(verb)
        if words and 0 < time_s <= until_s and address and address.role == "replica":
            yield Fact(time_s, f"host {address.number} {words}", address.number)


def _in_words(event: Event) -> str:
    if event.sender is None:
        return f"handles its timer {event.subject!r}"
    sender = str(event.sender).replace("-", " ")
    return f"receives {outline(event.subject)} from {sender}"
