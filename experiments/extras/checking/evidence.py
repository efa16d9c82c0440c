"""Explains a failing test case in a few lines: the proof of its worst violation, and its causes.

A proof is a list of `Fact`s, which are the timed events that break a rule. The trace has every
event of the simulated run. It supplies the crashes, and the message or timer behind each fact.
"""

from collections.abc import Iterator, Sequence

from actors.checker.proofs import outline
from actors.checker.violations import Fact
from actors.protocols.types import NodeId
from actors.simulation.trace import Event
from experiments.errors import brief


def with_causes(proof: Sequence[Fact], trace: Sequence[Event]) -> list[Fact]:
    """Return a proof with the crashes before its end, and the trigger of each replica's step."""
    if not proof:
        return []
    triggers = {
        (event.time_s, event.address): event
        for event in trace
        if event.verb in ("receive", "timer")
    }
    facts = list(_crashes(trace, until_s=proof[-1].at_s))
    for fact in proof:
        if fact.host is not None:
            # A trigger is removed, so that it is shown once even if it causes several facts.
            trigger = triggers.pop((fact.at_s, NodeId("replica", fact.host)), None)
            if trigger is not None:
                facts.append(
                    fact._replace(text=f"replica {fact.host} {_describe_trigger(trigger)}")
                )
        facts.append(fact)
    return sorted(facts, key=lambda fact: fact.at_s)


def as_lines(facts: Sequence[Fact]) -> list[str]:
    """Return a line for each fact, with its time in seconds as the trace prints it."""
    return [f"{fact.at_s:12.6f} s  {brief(fact.text)}" for fact in facts]


def _crashes(trace: Sequence[Event], until_s: float) -> Iterator[Fact]:
    """Yield the crashes and restarts of replicas. A start at time 0 is no restart."""
    for time_s, verb, address, *_ in trace:
        words = {"crash": "crashes", "start": "restarts"}.get(verb)
        if words and 0 < time_s <= until_s and address and address.role == "replica":
            yield Fact(time_s, f"host {address.number} {words}", address.number)


def _describe_trigger(event: Event) -> str:
    if event.sender is None:
        return f"handles its timer {event.subject!r}"
    sender = str(event.sender).replace("-", " ")
    return f"receives {outline(event.subject)} from {sender}"
