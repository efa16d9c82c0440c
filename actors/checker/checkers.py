"""Checkers: rules that every history must satisfy, whatever the protocol, service and faults.

A `History` records one simulated run: what the clients sent and received (`events`, paired in
`calls`), and the order in which each replica executed requests (`orders`). `distinct_orders` has
the orders that are no prefix of another, so `distinct_orders[0]` is the longest log. A replica is
*settled* if it is up and had time to execute everything.

Each checker is a pure function. It returns violations, one line each, which begin with its name.
Most carry the events that prove them. On a correct history, all but `reads` take linear time.

Linearizability is checked against the order of the log. `real_time` and `replies` check that this
order explains everything that clients saw. So no search is needed, and the whole history is
checked.

Safety (`check_all`) must hold at any time. `liveness` must hold after the faults have ended.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import wraps
from itertools import pairwise
from typing import ParamSpec, cast

from actors.checker import proofs
from actors.checker.history import (
    FrameIndex,
    History,
    Invocation,
    Request,
    Response,
    request_of,
    untag_command,
    untagged,
)
from actors.checker.violations import Fact, Violation, checker_of, proof_of
from actors.protocols.execution.service import ReadableService
from actors.protocols.log.durable_state import PromiseRangeRecord, PromiseRecord, TermRecord
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import ReplicaId, leader_of

SHOWN_BYTES = 24

P = ParamSpec("P")


def checker(rule: Callable[P, Iterator[str]]) -> Callable[P, list[str]]:
    """Turn a generator of violations into a function that lists them, each after its name."""
    name = rule.__name__.replace("_", " ")

    @wraps(rule)
    def check(*arguments: P.args, **options: P.kwargs) -> list[str]:
        return [
            Violation(f"{name}: {what}", proof_of(what)) for what in rule(*arguments, **options)
        ]

    return check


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
    for order in history.distinct_orders[1:]:
        longest = history.distinct_orders[0]
        pairs = zip(longest.commands, order.commands, strict=False)
        position = next(i for i, (one, other) in enumerate(pairs) if one != other)
        # If both execute the same request, only the commands show the difference.
        is_same_request = longest.requests[position] == order.requests[position]
        name = _format_command if is_same_request else request_of
        yield Violation(
            f"position {position}: {longest} executes {name(longest.commands[position])}, "
            f"{order} executes {name(order.commands[position])}",
            [*proofs.execution(longest, position), *proofs.execution(order, position)],
        )
    settled = sorted(
        (order for order in history.orders if order.settled), key=lambda order: len(order.commands)
    )
    if settled and len(settled[0].commands) < len(settled[-1].commands):
        yield Violation(
            f"{settled[0]} ends with {len(settled[0].commands)} executed requests, "
            f"but {settled[-1]} with {len(settled[-1].commands)}",
            [*proofs.last_execution(settled[0]), *proofs.last_execution(settled[-1])],
        )


@checker
def quorums(history: History) -> Iterator[str]:
    """Every phase 2 quorum intersects every phase 1 quorum."""
    everyone = (1 << history.replicas) - 1
    for replicas in range(everyone + 1):  # Each set of replicas, with one bit for each member.
        others = everyone - replicas
        if history.quorums.can_decide(replicas) and history.quorums.can_promise(others):
            yield f"the quorums {_members(replicas)} and {_members(others)} do not intersect"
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
            proof = proofs.wrong_step(history.steps[:taken], what, history.replicas)
            yield Violation(f"at {step.at_s:.6f} s, replica {step.host} {what}", proof)
            return


# --- Integrity and validity ---------------------------------------------------------------------


@checker
def integrity(history: History) -> Iterator[str]:
    """No replica executes a request twice."""
    for order in history.distinct_orders:
        for request, times in Counter(order.requests).items():
            if times > 1:
                proof = [*proofs.call(history, request), *proofs.executions(order, request)]
                yield Violation(f"{order} executes {request} {times} times", proof)


@checker
def validity(history: History) -> Iterator[str]:
    """Only requests that a client sent are executed and answered, with unchanged commands."""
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
    for order in history.orders:
        executions = zip(order.requests, order.commands, order.moments, strict=True)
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
            proof = [*proofs.call(history, request), *proofs.executions(order, request)]
            yield Violation(f"{order} executes {request}{how}", proof)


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
    executed: dict[Request, FrameIndex] = {}
    for order in history.orders:
        undone = ((request_of(command), moment) for command, moment in order.undone)
        for request, moment in [*zip(order.requests, order.moments, strict=True), *undone]:
            executed[request] = min(moment, executed.get(request, moment))
    for replied in acknowledged:
        if replied.moment < executed.get(replied.request, 0):
            proof = proofs.call(history, replied.request)
            proof += proofs.executions(history.distinct_orders[0], replied.request)
            what = f"{replied.request} is acknowledged before any replica executes it"
            yield Violation(what, proof)


def _lost_requests(history: History, acknowledged: list[Response]) -> Iterator[str]:
    """Report acknowledged requests that the longest log or a settled replica's log lacks."""
    longest = history.distinct_orders[0]
    settled = [order for order in history.orders if order.settled and order is not longest]
    for order in (longest, *settled):
        executed = set(order.requests)
        for replied in acknowledged:
            if replied.request not in executed:
                yield Violation(
                    f"{replied.request}, acknowledged at {replied.at_s:.6f} s, "
                    f"is not among the {len(order.commands)} that {order} has executed",
                    [*proofs.call(history, replied.request), *proofs.last_execution(order)],
                )


# --- Linearizability ----------------------------------------------------------------------------


@checker
def real_time(history: History) -> Iterator[str]:
    """Every request sent after the reply to another one is executed later."""
    for order in history.distinct_orders:
        latest: Invocation | None = None  # The last one sent among the requests executed so far.
        for request in order.requests:
            call = history.calls.get(request)
            if call is None:
                continue  # Never sent, which `validity` reports.
            if latest and call.replied and call.replied.moment < latest.moment:
                yield Violation(
                    f"{request} was acknowledged before {latest.request} was sent, "
                    f"but {order} executes it later",
                    [
                        proofs.client_event(call.replied),
                        proofs.client_event(latest),
                        *proofs.executions(order, latest.request),
                        *proofs.executions(order, request),
                    ],
                )
            if latest is None or call.sent.moment > latest.moment:
                latest = call.sent


@checker
def replies(history: History) -> Iterator[str]:
    """Every reply, also a repeated one, is what the service returns in the order of execution."""
    expected: dict[Request, bytes] = {}
    answers, _ = history.replayed
    for request, reply in zip(history.distinct_orders[0].requests, answers, strict=True):
        expected.setdefault(request, reply)  # `integrity` reports repeated executions.
    for event in history.events:
        # Requests that are not in the log are left to `reads` and `durability`.
        if not isinstance(event, Response) or event.request not in expected:
            continue
        if event.reply != expected[event.request]:
            executed = proofs.executions(history.distinct_orders[0], event.request)
            yield Violation(
                f"{event.request} is answered {_format_bytes(event.reply)} at {event.at_s:.6f} s, "
                f"but executing the log gives {_format_bytes(expected[event.request])}",
                [*proofs.call(history, event.request), *executed, proofs.client_event(event)],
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
    requests = history.distinct_orders[0].requests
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
            seen = proofs.execution(history.distinct_orders[0], oldest - 1) if oldest else []
            yield Violation(
                f"{sent.request} reads {_format_bytes(replied.reply)} at {replied.at_s:.6f} s, "
                f"which is not the state after {oldest} to {newest} requests",
                [*seen, *proofs.call(history, sent.request)],
            )
            return
        lower_bounds.append((replied.moment, state_read))


def _answers_by_state(history: History, reads: Collection[bytes]) -> list[dict[bytes, bytes]]:
    """Return what the service answers to each of `reads` in each state."""
    service = cast(ReadableService, history.service())
    commands = ByteStringArray.from_bytes_list(list(reads))
    answers = [dict(zip(reads, service.read(commands).values(), strict=True))]
    for ordered in history.distinct_orders[0].commands:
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
    longest = history.distinct_orders[0]
    for order in history.orders:
        if order.state not in (None, expected) and order.commands == longest.commands:
            actual = _format_bytes(order.state)
            what = f"{order} has {actual}, but its log gives {_format_bytes(expected)}"
            yield Violation(what, proofs.last_execution(order))


def _corrupt_snapshots(history: History) -> Iterator[str]:
    """Report the first snapshot of each replica that its own commands do not explain."""
    for order in history.orders:
        for at_s, commands, installed in order.installed:
            service = history.service()
            service.execute(untagged(commands))
            if installed != (expected := service.snapshot()):
                yield Violation(
                    f"{order} has {_format_bytes(installed)} after a snapshot, "
                    f"but its {len(commands)} requests give {_format_bytes(expected)}",
                    [Fact(at_s, f"replica {order.host} has a wrong state", order.host)],
                )
                break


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


# --- Liveness -----------------------------------------------------------------------------------


@checker
def liveness(
    history: History, clients: Iterable[int], healed_at_s: float, bound_s: float, requests: int
) -> Iterator[str]:
    """Each client gets `requests` replies within `bound_s` after the faults have ended.

    One reply would prove little, because it may have been sent before.
    """
    acknowledged = Counter(
        call.replied.request.client
        for call in history.calls.values()
        if call.replied and healed_at_s <= call.replied.at_s <= healed_at_s + bound_s
    )
    for client in clients:
        if acknowledged[client] < requests:
            yield (
                f"client {client} has {acknowledged[client]} requests acknowledged, "
                f"not {requests}, within {bound_s:g} s after {healed_at_s:.6f} s"
            )


@checker
def leadership(history: History, since_s: float, until_s: float) -> Iterator[str]:
    """Nobody replaces a leader or owner in this interval, in which it is connected to a quorum."""
    for at_s, host, record in history.steps:
        match record:
            case PromiseRecord(view) | PromiseRangeRecord(view) if since_s <= at_s < until_s:
                owner = leader_of(view, history.replicas)
                # A replica starts a view if it promises itself: in Raft, by its own vote.
                candidate = record.voted_for if isinstance(record, TermRecord) else owner
                if host == candidate:
                    starts = f"replica {host} starts view {view}"
                    yield Violation(
                        f"{starts} at {at_s:.6f} s, although the leader is connected to a quorum",
                        [Fact(at_s, starts, host)],
                    )


@checker
def availability(history: History, since_s: float, until_s: float, gap_s: float) -> Iterator[str]:
    """In this interval, in which nothing disturbs the leader, no `gap_s` passes without a reply."""
    if since_s >= until_s:
        return
    replies_s = [call.replied.at_s for call in history.calls.values() if call.replied]
    within_s = sorted(at_s for at_s in replies_s if since_s < at_s < until_s)
    for begin_s, end_s in pairwise([since_s, *within_s, until_s]):
        if end_s - begin_s > gap_s:
            yield (
                f"no client gets a reply from {begin_s:.6f} s to {end_s:.6f} s, "
                "although the leader is connected to a quorum"
            )


def _members(replicas: int) -> list[ReplicaId]:
    """Return the replicas whose bits are set."""
    return [replica for replica in range(replicas.bit_length()) if replicas >> replica & 1]


def _format_command(command: bytes) -> str:
    return f"{request_of(command)} {_format_bytes(untag_command(command))}"


def _format_bytes(value: bytes) -> str:
    rest = f"... ({len(value)} bytes)" if len(value) > SHOWN_BYTES else ""
    return f"0x{value[:SHOWN_BYTES].hex()}{rest}"
