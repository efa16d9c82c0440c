"""Checkers of what clients have seen and services hold, given the order of the longest log.

If that order explains all replies, the history is linearizable. So no search is needed. On a
correct history, all checkers but `reads` take linear time.
"""

from collections.abc import Collection, Iterator
from typing import cast

from actors.checker import proofs
from actors.checker.history import History, Invocation, Response
from actors.checker.tags import Request, untag_command, untagged
from actors.checker.violations import Fact, Violation, checker, format_bytes
from actors.protocols.execution.service import ReadableService
from actors.protocols.request_batch import ByteStringArray


@checker
def real_time(history: History) -> Iterator[str]:
    """Every request sent after the reply to another one is executed later."""
    for log in history.distinct_logs:
        latest: Invocation | None = None  # The last one sent among the requests executed so far.
        for request in log.requests:
            call = history.calls.get(request)
            if call is None:
                continue  # Never sent, which `validity` reports.
            if latest and call.replied and call.replied.moment < latest.moment:
                yield Violation(
                    f"{request} was acknowledged before {latest.request} was sent, "
                    f"but {log} executes it later",
                    [
                        proofs.facts_of_client_event(call.replied),
                        proofs.facts_of_client_event(latest),
                        *proofs.facts_of_executions(log, latest.request),
                        *proofs.facts_of_executions(log, request),
                    ],
                )
            if latest is None or call.sent.moment > latest.moment:
                latest = call.sent


@checker
def replies(history: History) -> Iterator[str]:
    """Every reply, also a repeated one, is what the service returns in the order of execution."""
    expected: dict[Request, bytes] = {}
    answers, _ = history.replayed
    for request, reply in zip(history.longest_log.requests, answers, strict=True):
        expected.setdefault(request, reply)  # `integrity` reports repeated executions.
    for event in history.events:
        # Requests that are not in the log are left to `reads` and `durability`.
        if not isinstance(event, Response) or event.request not in expected:
            continue
        if event.reply != expected[event.request]:
            executed = proofs.facts_of_executions(history.longest_log, event.request)
            yield Violation(
                f"{event.request} is answered {format_bytes(event.reply)} at {event.at_s:.6f} s, "
                f"but executing the log gives {format_bytes(expected[event.request])}",
                [
                    *proofs.facts_of_call(history, event.request),
                    *executed,
                    proofs.facts_of_client_event(event),
                ],
            )


@checker
def reads(history: History) -> Iterator[str]:
    """Each local read fits in between the requests of the log.

    It shows a state that was current at some moment between its request and its reply, and none
    that is older than what an earlier read has shown. State k is the one after k ordered requests.
    """
    if not history.reads:
        return
    local_reads = [call for request, call in history.calls.items() if request in history.reads]
    answers = _answers_by_state(history, {untag_command(call.sent.command) for call in local_reads})
    requests = history.longest_log.requests
    ordered = [
        (state, call)
        for state, request in enumerate(requests, 1)
        if (call := history.calls.get(request))
    ]
    # Pairs of a moment and a state. A read that is sent after the moment must not show an earlier
    # state.
    lower_bounds = [(call.replied.moment, state) for state, call in ordered if call.replied]
    for sent, replied in local_reads:
        if replied is None:
            continue
        # The read must see all that was answered before it was sent. It cannot see a request that
        # was sent after its reply, nor any that follow that request in the log.
        oldest = max((state for moment, state in lower_bounds if moment < sent.moment), default=0)
        future_states = (state for state, call in ordered if call.sent.moment > replied.moment)
        newest = min(future_states, default=len(requests) + 1) - 1
        command = untag_command(sent.command)
        allowed = range(oldest, newest + 1)
        matching = (state for state in allowed if answers[state][command] == replied.reply)
        state_read = next(matching, None)  # The oldest one restricts later reads least.
        if state_read is None:
            seen = proofs.facts_of_execution(history.longest_log, oldest - 1) if oldest else []
            yield Violation(
                f"{sent.request} reads {format_bytes(replied.reply)} at {replied.at_s:.6f} s, "
                f"which is not the state after {oldest} to {newest} requests",
                [*seen, *proofs.facts_of_call(history, sent.request)],
            )
            return
        lower_bounds.append((replied.moment, state_read))


def _answers_by_state(history: History, reads: Collection[bytes]) -> list[dict[bytes, bytes]]:
    """Return what the service answers to each of `reads` in each state."""
    service = cast(ReadableService, history.service())
    commands = ByteStringArray.from_bytes_list(list(reads))
    answers = [dict(zip(reads, service.read(commands).values(), strict=True))]
    for ordered in history.longest_log.commands:
        service.execute(untagged([ordered]))
        answers.append(dict(zip(reads, service.read(commands).values(), strict=True)))
    return answers


@checker
def state(history: History) -> Iterator[str]:
    """Each service has the state that its log leads to, after a snapshot and once it is settled.

    Later writes may repair a corrupt snapshot before anybody reads from it.
    """
    yield from _corrupt_snapshots(history)
    _, expected = history.replayed
    longest = history.longest_log
    for log in history.logs:
        if log.state not in (None, expected) and log.commands == longest.commands:
            actual = format_bytes(log.state)
            what = f"{log} has {actual}, but its log gives {format_bytes(expected)}"
            yield Violation(what, proofs.facts_of_last_execution(log))


def _corrupt_snapshots(history: History) -> Iterator[str]:
    """Report the first snapshot of each replica that its own commands do not explain."""
    for log in history.logs:
        for at_s, commands, installed in log.installed:
            service = history.service()
            service.execute(untagged(commands))
            if installed != (expected := service.snapshot()):
                yield Violation(
                    f"{log} has {format_bytes(installed)} after a snapshot, "
                    f"but its {len(commands)} requests give {format_bytes(expected)}",
                    [Fact(at_s, f"replica {log.host} has a wrong state", log.host)],
                )
                break
