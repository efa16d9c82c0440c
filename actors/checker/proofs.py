"""Picks the few events of a history that prove a violation, and describes them.

A proof is a list of `Fact`s, each a time and a sentence, which a user reads below a violation. The
checkers assemble proofs with the functions `facts_of_...`. `add_context` then adds the snapshots
that the replicas in a proof have taken or restored.

The history of a group numbers its replicas from 0, so these numbers are translated to hosts in the
end.
"""

import re
import zlib
from collections.abc import Iterator, Sequence

from actors.checker.history import ExecutionLog, History, Invocation, Response
from actors.checker.monitor import LogStep
from actors.checker.specification import LostCopy, Rejoin
from actors.checker.tags import Request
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
from actors.protocols.quorums import members
from actors.protocols.types import Instance, ReplicaId

VOTES_MAX = 8
"""How many earlier votes in an instance a proof shows."""


def facts_of_client_event(event: Invocation | Response) -> Fact:
    """Return the fact that a client sends a request, or receives a reply."""
    verb = "sends" if isinstance(event, Invocation) else "receives the reply to"
    client, sequence = event.request
    return Fact(event.at_s, f"client {client} {verb} its request {sequence}")


def facts_of_call(history: History, request: Request) -> list[Fact]:
    """Return when a request was first sent and answered."""
    return [facts_of_client_event(event) for event in history.calls.get(request, ()) if event]


def facts_of_execution(log: ExecutionLog, position: int) -> list[Fact]:
    """Return when a replica executed a position of its log, if that was recorded."""
    text = f"{log} executes {log.requests[position]} at position {position}"
    if position >= len(log.times_s):
        return []
    return [Fact(log.times_s[position], text, log.host)]


def facts_of_executions(log: ExecutionLog, request: Request) -> list[Fact]:
    """Return the first two executions of a request by a replica."""
    positions = [position for position, other in enumerate(log.requests) if other == request]
    return [fact for position in positions[:2] for fact in facts_of_execution(log, position)]


def facts_of_last_execution(log: ExecutionLog) -> list[Fact]:
    """Return after which request a replica executes nothing more."""
    last = facts_of_execution(log, len(log.commands) - 1) if log.commands else []
    return [fact._replace(text=f"{fact.text}, and nothing after it") for fact in last]


def facts_of_stall(history: History) -> list[Fact]:
    """Return where each replica stops, and the oldest request that is never answered.

    Return nothing if all requests are answered, and all replicas have executed equally many.
    """
    latest = {log.host: log for log in history.logs if not log.is_replaced}
    facts = [fact for log in latest.values() for fact in facts_of_last_execution(log)]
    unanswered = [sent for sent, replied in history.calls.values() if replied is None]
    if unanswered:
        oldest = facts_of_client_event(unanswered[0])
        return [*facts, oldest._replace(text=f"{oldest.text}, which is never answered")]
    lengths = {len(log.commands) for log in latest.values()}
    return [] if len(lengths) == 1 else facts


def facts_of_snapshots(history: History, proof: Sequence[Fact]) -> list[Fact]:
    """Return the last two snapshots or checkpoints of each replica in a proof, before its end."""
    end_s = max((fact.at_s for fact in proof), default=0.0)
    earlier = [fact for fact in _translate_facts(history, history.snapshots) if fact.at_s <= end_s]
    latest: list[Fact] = []
    for host in dict.fromkeys(fact.host for fact in proof):
        of_host = [fact for fact in earlier if fact.host == host]
        latest += of_host[-2:]
    return latest


def facts_of_wrong_step(steps: Sequence[LogStep], reason: str, replicas: int) -> list[Fact]:
    """Return the last of `steps`, which a specification forbids for `reason`, with its context.

    The context is the votes and the skip in the same instance, and the latest promise of the same
    replica. For a vote or a rejoin, the latest promises of all replicas are included.
    """
    *earlier, wrong = steps
    instance = _instance_of(wrong, reason)
    votes: list[LogStep] = []
    promises: dict[ReplicaId, LogStep] = {}
    for step in earlier:
        match step.record:
            case AcceptRecord(voted) if voted == instance:
                votes.append(step)
            case SkipRecord(first, end) | AcceptNoOpsRecord(_, first, end):
                if instance is not None and instance in range(first, end, replicas):
                    votes.append(step)
            case PromiseRangeRecord(_, end):  # It covers only the instances of one owner.
                has_same_owner = instance is None or end % replicas == instance % replicas
                if has_same_owner:
                    promises[step.host] = step
            case PromiseRecord() | StartRecord():
                promises[step.host] = step
    concerns_all = isinstance(wrong.record, AcceptRecord | AcceptNoOpsRecord | Rejoin | LostCopy)
    relevant = [step for step in promises.values() if concerns_all or step.host == wrong.host]
    return list(_describe_steps([*relevant, *votes[-VOTES_MAX:], wrong]))


def _instance_of(step: LogStep, reason: str) -> Instance | None:
    """Return the instance that `reason` names, or else the step's instance. A promise has none."""
    if named := re.search(r"instance (\d+)", reason):
        return int(named[1])
    return getattr(step.record, "instance", None)


def complete_violation(history: History, violation: str) -> str:
    """Return a violation with the context of its proof, and with its group if it has one."""
    proof = add_context(history, proof_of(violation))
    if group := history.group:
        violation = _translate_text(violation, group).replace(
            ": ", f": in group {group.number}: ", 1
        )
    return Violation(violation, proof)


def add_context(history: History, proof: Sequence[Fact]) -> list[Fact]:
    """Return a proof with its snapshots, and with hosts in place of the members of a group."""
    proof = _translate_facts(history, proof)
    return [*facts_of_snapshots(history, proof), *proof]


def _translate_facts(history: History, proof: Sequence[Fact]) -> Sequence[Fact]:
    """Return the facts of a group's history with the group's number, and hosts for replicas."""
    if (group := history.group) is None:
        return proof
    hosts: dict[ReplicaId | None, ReplicaId] = dict(enumerate(group.hosts))
    return [
        Fact(at_s, f"group {group.number}: {_translate_text(text, group)}", hosts.get(member))
        for at_s, text, member in proof
    ]


def _translate_text(text: str, group: Group) -> str:
    return re.sub(r"replica (\d+)", lambda member: f"host {group.hosts[int(member[1])]}", text)


def _describe_steps(steps: Sequence[LogStep]) -> Iterator[Fact]:
    for step in steps:
        match step.record:
            case TermRecord(term, None):
                text = f"enters term {term}"
            case TermRecord(term, candidate):
                text = f"votes for replica {candidate} in term {term}"
            case PromiseRecord(view):
                text = f"promises view {view}"
            case AcceptRecord(instance, view, value):
                text = f"accepts {_name_value(value)} in instance {instance}, view {view}"
            case SkipRecord(first, end):
                text = f"skips its instances from {first} on, below {end}"
            case PromiseRangeRecord(ballot, end):
                text = f"promises ballot {ballot} for an owner's instances below {end}"
            case AcceptNoOpsRecord(ballot, first, end):
                text = f"accepts no-ops in instances from {first} on, below {end}, ballot {ballot}"
            case LearnRecord(instance, value):
                text = f"learns {_name_value(value)} in instance {instance}"
            case CommitRecord(undecided):
                text = f"treats all instances below {undecided} as chosen"
            case StartRecord():
                text = "restarts without its votes"
            case other:
                text = _describe_other(other)
        yield Fact(step.at_s, f"replica {step.host} {text}", step.host)


def _describe_other(step: object) -> str:
    if isinstance(step, LostCopy):
        return str(step)
    if isinstance(step, Rejoin):
        return f"rejoins with current responses of replicas {members(step.responders)}"
    return f"{'sends' if isinstance(step, Message) else 'stores'} {outline(step)}"


def _name_value(value: bytes) -> str:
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
