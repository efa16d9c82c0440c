"""Picks the few events of a history that prove a violation, and puts them into words."""

import re
import zlib
from collections.abc import Iterator, Sequence

from actors.checker.history import ExecutionLog, History, Invocation, Request, Response
from actors.checker.monitor import LogStep
from actors.checker.violations import Fact, Violation, proof_of
from actors.protocols.groups.group import Group
from actors.protocols.log.durable_state import (
    AcceptNoOpsRecord,
    AcceptRecord,
    CommitRecord,
    LearnRecord,
    PromiseRangeRecord,
    PromiseRecord,
    SkipRecord,
    StartRecord,
    TermRecord,
)
from actors.protocols.messages import Message
from actors.protocols.types import ReplicaId

VOTES_MAX = 8
"""How many earlier votes in an instance a proof shows."""


def client_event(event: Invocation | Response) -> Fact:
    """Return that a client sends a request, or receives a reply."""
    verb = "sends" if isinstance(event, Invocation) else "receives the reply to"
    client, sequence = event.request
    return Fact(event.at_s, f"client {client} {verb} its request {sequence}")


def call(history: History, request: Request) -> list[Fact]:
    """Return when a request was first sent and answered."""
    return [client_event(event) for event in history.calls.get(request, ()) if event]


def execution(order: ExecutionLog, position: int) -> list[Fact]:
    """Return when a replica executed a position of its log, if that was recorded."""
    text = f"{order} executes {order.requests[position]} at position {position}"
    return [Fact(at_s, text, order.host) for at_s in order.times_s[position : position + 1]]


def executions(order: ExecutionLog, request: Request) -> list[Fact]:
    """Return the first two executions of a request by a replica."""
    positions = [position for position, each in enumerate(order.requests) if each == request]
    return [fact for position in positions[:2] for fact in execution(order, position)]


def last_execution(order: ExecutionLog) -> list[Fact]:
    """Return after which request a replica executes nothing more."""
    last = execution(order, len(order.commands) - 1) if order.commands else []
    return [fact._replace(text=f"{fact.text}, and nothing after it") for fact in last]


def stall(history: History) -> list[Fact]:
    """Return where each replica stops, and the oldest request that is never answered.

    Return nothing if all requests are answered, and all replicas have executed equally many.
    """
    latest = {order.host: order for order in history.orders if not order.is_replaced}
    facts = [fact for order in latest.values() for fact in last_execution(order)]
    unanswered = [each.sent for each in history.calls.values() if each.replied is None]
    if not unanswered and len({len(order.commands) for order in latest.values()}) == 1:
        return []
    oldest = map(client_event, unanswered[:1])
    return facts + [fact._replace(text=f"{fact.text}, which is never answered") for fact in oldest]


def snapshots(history: History, proof: Sequence[Fact]) -> list[Fact]:
    """Return the last two snapshots or checkpoints of each replica in a proof, before its end."""
    end_s = max((fact.at_s for fact in proof), default=0.0)
    earlier = [fact for fact in _on_hosts(history, history.snapshots) if fact.at_s <= end_s]
    hosts = dict.fromkeys(fact.host for fact in proof)
    return [fact for host in hosts for fact in [f for f in earlier if f.host == host][-2:]]


def wrong_step(steps: Sequence[LogStep], reason: str, replicas: int) -> list[Fact]:
    """Return the last of these steps, which a specification forbids, and those that it rests on.

    These are the votes and the skip in its instance, and the latest promises: that of its replica,
    and for a vote those of all replicas.
    """
    *earlier, wrong = steps
    named = re.search(r"instance (\d+)", reason)
    instance = int(named[1]) if named else getattr(wrong.record, "instance", -1)
    votes: list[LogStep] = []
    promises: dict[ReplicaId, LogStep] = {}
    for step in earlier:
        match step.record:
            case AcceptRecord(voted) if voted == instance:
                votes.append(step)
            case SkipRecord(first, end) | AcceptNoOpsRecord(_, first, end):
                if instance in range(first, end, replicas):
                    votes.append(step)
            case PromiseRangeRecord(_, end) if (end - instance) % replicas and instance >= 0:
                pass  # It is about another owner.
            case PromiseRecord() | PromiseRangeRecord() | StartRecord():
                promises[step.host] = step
    is_vote = isinstance(wrong.record, AcceptRecord | AcceptNoOpsRecord)
    relevant = [step for step in promises.values() if is_vote or step.host == wrong.host]
    return [*_in_words([*relevant, *votes[-VOTES_MAX:], wrong])]


def completed(history: History, violation: str) -> str:
    """Return a violation with its `explained` proof, and with its group if it has one."""
    proof = explained(history, proof_of(violation))
    if group := history.group:
        violation = _with_hosts(violation, group).replace(": ", f": in group {group.number}: ", 1)
    return Violation(violation, proof)


def explained(history: History, proof: Sequence[Fact]) -> list[Fact]:
    """Return a proof with its `snapshots`, and with hosts in place of the members of a group."""
    proof = _on_hosts(history, proof)
    return [*snapshots(history, proof), *proof]


def _on_hosts(history: History, proof: Sequence[Fact]) -> Sequence[Fact]:
    if (group := history.group) is None:
        return proof
    hosts: dict[ReplicaId | None, ReplicaId] = dict(enumerate(group.hosts))
    return [
        Fact(at_s, f"group {group.number}: {_with_hosts(text, group)}", hosts.get(member))
        for at_s, text, member in proof
    ]


def _with_hosts(text: str, group: Group) -> str:
    return re.sub(r"replica (\d+)", lambda member: f"host {group.hosts[int(member[1])]}", text)


def _in_words(steps: Sequence[LogStep]) -> Iterator[Fact]:
    for step in steps:
        match step.record:
            case TermRecord(term, None):
                text = f"enters term {term}"
            case TermRecord(term, candidate):
                text = f"votes for replica {candidate} in term {term}"
            case PromiseRecord(view):
                text = f"promises view {view}"
            case AcceptRecord(instance, view, value):
                text = f"accepts {_value(value)} in instance {instance}, view {view}"
            case SkipRecord(first, end):
                text = f"skips its instances from {first} to {end}"
            case PromiseRangeRecord(ballot, end):
                text = f"promises ballot {ballot} for an owner's instances below {end}"
            case AcceptNoOpsRecord(ballot, first, end):
                text = f"accepts no-ops in instances {first} to {end}, ballot {ballot}"
            case LearnRecord(instance, value):
                text = f"learns {_value(value)} in instance {instance}"
            case CommitRecord(undecided):
                text = f"treats all instances below {undecided} as chosen"
            case StartRecord():
                text = "restarts without its votes"
            case other:
                text = f"{'sends' if isinstance(other, Message) else 'stores'} {outline(other)}"
        yield Fact(step.at_s, f"replica {step.host} {text}", step.host)


def _value(value: bytes) -> str:
    """Name a value by a checksum, so that a reader can tell two apart."""
    return f"value {zlib.crc32(value) >> 16:04x}" if value else "a no-op"


def outline(value: object) -> str:
    """Return a message as its code would write it, but without payloads and long lists."""
    if isinstance(value, bytes):
        return f"<{len(value)} bytes>"
    if fields := getattr(value, "__struct_fields__", None):
        shown = (f"{name}={outline(getattr(value, name))}" for name in fields)
        return f"{type(value).__name__}({', '.join(shown)})"
    if isinstance(value, list | tuple):
        items = ", ".join(map(outline, value[:3]))
        if len(value) > 3:
            items += ", ..."
        return f"[{items}]" if isinstance(value, list) else f"({items})"
    return repr(value)
