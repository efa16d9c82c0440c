"""Checkers of safety: rules that every `History` must satisfy, whatever the protocol and faults.

Each checker is a pure function. It returns violations, one line each, which begin with its name.
Most carry the events that prove them.
"""

from collections import Counter
from collections.abc import Callable, Iterator

from actors.checker import proofs
from actors.checker.history import History, Invocation, Moment, Response
from actors.checker.linearizability import reads, real_time, replies, state
from actors.checker.tags import Request, request_of, untag_command
from actors.checker.violations import Fact, Violation, checker, checker_of, format_bytes, proof_of
from actors.protocols.quorums import members


def check_all(history: History) -> list[str]:
    """Return all violations of safety.

    If a replica took a step that its specification forbids, that step is the likely cause. So it is
    added to the proof of the first violation.
    """
    violations = [violation for rule in SAFETY for violation in rule(history)]
    forbidden_steps = [line for line in violations if checker_of(line) == "specification"]
    if forbidden_steps:
        first = violations[0]
        violations[0] = Violation(first, [*proof_of(forbidden_steps[0]), *proof_of(first)])
    return violations


# --- Agreement ----------------------------------------------------------------------------------


@checker
def agreement(history: History) -> Iterator[str]:
    """Replicas execute the same, and settled replicas execute everything."""
    yield from _diverging_logs(history)
    yield from _lagging_logs(history)


def _diverging_logs(history: History) -> Iterator[str]:
    """Report the first position at which each log differs from the longest."""
    longest = history.longest_log
    for log in history.distinct_logs[1:]:
        pairs = zip(longest.commands, log.commands, strict=False)
        position = next(i for i, (one, other) in enumerate(pairs) if one != other)
        # If both execute the same request, only the commands show the difference.
        is_same_request = longest.requests[position] == log.requests[position]
        name = _format_command if is_same_request else request_of
        yield Violation(
            f"position {position}: {longest} executes {name(longest.commands[position])}, "
            f"{log} executes {name(log.commands[position])}",
            [
                *proofs.facts_of_execution(longest, position),
                *proofs.facts_of_execution(log, position),
            ],
        )


def _lagging_logs(history: History) -> Iterator[str]:
    """Report a settled replica that has executed less than another."""
    settled = [log for log in history.logs if log.is_settled]
    if not settled:
        return
    settled.sort(key=lambda log: len(log.commands))
    shortest, longest = settled[0], settled[-1]
    if len(shortest.commands) < len(longest.commands):
        yield Violation(
            f"{shortest} ends with {len(shortest.commands)} executed requests, "
            f"but {longest} with {len(longest.commands)}",
            [*proofs.facts_of_last_execution(shortest), *proofs.facts_of_last_execution(longest)],
        )


@checker
def quorums(history: History) -> Iterator[str]:
    """Every phase 2 quorum intersects every phase 1 quorum."""
    everyone = (1 << history.replicas) - 1
    for replicas in range(everyone + 1):  # Each set of replicas, with one bit for each member.
        others = everyone - replicas
        if history.quorums.can_decide(replicas) and history.quorums.can_promise(others):
            yield f"the quorums {members(replicas)} and {members(others)} do not intersect"
            return


@checker
def specification(history: History) -> Iterator[str]:
    """Replicas promise, accept, learn and serve reads only as their specification allows.

    Only the first wrong step counts, because others follow from it.
    """
    if (rules := history.rules()) is None:
        return
    for taken, step in enumerate(history.steps, 1):
        if what := rules.broken_by(step.host, step.record, step.at_s):
            proof = proofs.facts_of_wrong_step(history.steps[:taken], what, history.replicas)
            yield Violation(f"at {step.at_s:.6f} s, replica {step.host} {what}", proof)
            return


# --- Integrity and validity ---------------------------------------------------------------------


@checker
def integrity(history: History) -> Iterator[str]:
    """No replica executes a request twice."""
    for log in history.distinct_logs:
        for request, times in Counter(log.requests).items():
            if times > 1:
                proof = [
                    *proofs.facts_of_call(history, request),
                    *proofs.facts_of_executions(log, request),
                ]
                yield Violation(f"{log} executes {request} {times} times", proof)


@checker
def validity(history: History) -> Iterator[str]:
    """Only requests that a client sent are executed and answered, with unchanged commands."""
    yield from _invalid_events(history)
    yield from _invalid_executions(history)


def _invalid_events(history: History) -> Iterator[str]:
    for event in history.events:
        call = history.calls.get(event.request)
        if isinstance(event, Invocation):
            assert call is not None
            if request_of(event.command) != event.request:
                other = _format_command(event.command)
                yield f"{event.request} is sent with the command of {other}"
            elif event.command != call.sent.command:
                yield f"{event.request} is retransmitted with a different command"
        elif call is None:
            yield f"{event.request} gets a reply, but was never sent"
        elif event.moment <= call.sent.moment:
            yield f"{event.request} gets a reply before it is sent"


def _invalid_executions(history: History) -> Iterator[str]:
    for log in history.logs:
        executions = zip(log.requests, log.commands, log.moments, strict=True)
        for request, command, moment in executions:
            call = history.calls.get(request)
            if call is None:
                how = ", which was never sent"
            elif command != call.sent.command:
                how = " with a command that was not sent"
            elif moment <= call.sent.moment:
                how = " before it is sent"
            else:
                continue
            proof = [
                *proofs.facts_of_call(history, request),
                *proofs.facts_of_executions(log, request),
            ]
            yield Violation(f"{log} executes {request}{how}", proof)


# --- Stability and durability -------------------------------------------------------------------


@checker
def stability(history: History) -> Iterator[str]:
    """At least f + 1 replicas store each batch that is proposed."""
    for proposal in history.proposals:
        if len(proposal.holders) < history.stable_holders:
            text = f"replica {proposal.leader} proposes the batch in instance {proposal.instance}"
            yield Violation(
                f"instance {proposal.instance}: replica {proposal.leader} proposes at "
                f"{proposal.at_s:.6f} s batch {proposal.batch.sequence} of origin "
                f"{proposal.batch.origin}, which only replicas {list(proposal.holders)} hold",
                [Fact(proposal.at_s, text, proposal.leader)],
            )


@checker
def durability(history: History) -> Iterator[str]:
    """Acknowledged requests were executed before the reply, and by all settled replicas."""
    acknowledged = [
        call.replied
        for request, call in history.calls.items()
        if call.replied and request not in history.reads
    ]
    yield from _replied_too_early(history, acknowledged)
    yield from _lost_requests(history, acknowledged)


def _replied_too_early(history: History, acknowledged: list[Response]) -> Iterator[str]:
    """Report requests that were acknowledged before their first execution by any replica."""
    executed: dict[Request, Moment] = {}
    for log in history.logs:
        undone = ((request_of(command), moment) for command, moment in log.undone)
        for request, moment in [*zip(log.requests, log.moments, strict=True), *undone]:
            executed[request] = min(moment, executed.get(request, moment))
    for replied in acknowledged:
        if replied.moment < executed.get(replied.request, 0):
            proof = proofs.facts_of_call(history, replied.request)
            proof += proofs.facts_of_executions(history.longest_log, replied.request)
            what = f"{replied.request} is acknowledged before any replica executes it"
            yield Violation(what, proof)


def _lost_requests(history: History, acknowledged: list[Response]) -> Iterator[str]:
    """Report acknowledged requests that the longest log or a settled replica's log lacks."""
    longest = history.longest_log
    settled = [log for log in history.logs if log.is_settled and log is not longest]
    for log in (longest, *settled):
        executed = set(log.requests)
        for replied in acknowledged:
            if replied.request not in executed:
                yield Violation(
                    f"{replied.request}, acknowledged at {replied.at_s:.6f} s, "
                    f"is not among the {len(log.commands)} that {log} has executed",
                    [
                        *proofs.facts_of_call(history, replied.request),
                        *proofs.facts_of_last_execution(log),
                    ],
                )


def _format_command(command: bytes) -> str:
    return f"{request_of(command)} {format_bytes(untag_command(command))}"


SAFETY: tuple[Callable[[History], list[str]], ...] = (
    agreement,
    quorums,
    specification,
    integrity,
    validity,
    stability,
    durability,
    real_time,
    replies,
    reads,
    state,
)
