"""Checkers accept correct histories and report each kind of error."""

import itertools
import re
from collections.abc import Callable, Sequence
from dataclasses import replace

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from actors.checker.checkers import SAFETY, check_all
from actors.checker.history import ExecutionLog, History, Invocation, Response
from actors.checker.linearizability import real_time, replies
from actors.checker.monitor import LogStep, Proposal
from actors.checker.progress import leadership, liveness
from actors.checker.specification import ReplicatedLogSpecification
from actors.checker.tags import Request, tag_command
from actors.protocols.log.durable_state import AcceptRecord, LearnRecord, PromiseRecord
from actors.protocols.quorums import Majority
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import BatchId
from actors.services import kv
from tests.actors.services import store
from tests.support.mentions import mentions

REPLICAS = 3


class HistoryBuilder:
    """Builds the history of a correct run of the kv service, one frame or execution at a time."""

    def __init__(self) -> None:
        self.events: list[Invocation | Response] = []
        self.commands: list[bytes] = []
        self.moments: list[int] = []
        self._service = kv.KvService()
        self._sent: dict[Request, bytes] = {}
        self._replies: dict[Request, bytes] = {}

    def send(self, client: int, sequence: int, command: bytes = b"") -> None:
        request = Request(client, sequence)
        command = self._sent.setdefault(request, command)
        moment = len(self.events)
        self.events.append(
            Invocation(moment, float(moment), request, tag_command(request, command))
        )

    def execute(self, client: int, sequence: int) -> None:
        request = Request(client, sequence)
        (self._replies[request],) = self._service.execute(
            ByteStringArray.from_bytes_list([self._sent[request]])
        ).values()
        self.commands.append(tag_command(request, self._sent[request]))
        self.moments.append(len(self.events))

    def reply(self, client: int, sequence: int) -> None:
        request = Request(client, sequence)
        moment = len(self.events)
        self.events.append(Response(moment, float(moment), request, self._replies[request]))

    def call(self, client: int, sequence: int, command: bytes) -> None:
        self.send(client, sequence, command)
        self.execute(client, sequence)
        self.reply(client, sequence)

    def history(self) -> History:
        orders = [
            ExecutionLog(host, 0, list(self.commands), list(self.moments), is_settled=True)
            for host in range(REPLICAS)
        ]
        return History(kv.KvService, 2, list(self.events), orders)


def correct_history() -> History:
    """Return a history of two clients with one key. Only their last two requests are concurrent."""
    builder = HistoryBuilder()
    builder.call(0, 1, store.put(b"k", b"one"))
    builder.call(1, 1, store.get(b"k"))
    builder.call(0, 2, store.put(b"k", b"two"))
    builder.call(1, 2, store.get(b"k"))
    builder.send(0, 3, store.put(b"k", b"three"))
    builder.send(1, 3, store.get(b"k"))
    builder.execute(1, 3)
    builder.execute(0, 3)
    builder.reply(0, 3)
    builder.reply(1, 3)
    records = [*[AcceptRecord(0, 0, b"v")] * REPLICAS, *[LearnRecord(0, b"v")] * REPLICAS]
    return replace(
        builder.history(),
        steps=[LogStep(1.0, row % REPLICAS, record) for row, record in enumerate(records)],
        proposals=[Proposal(1.0, 0, 0, BatchId(1, 1), (0, 2))],
        replicas=REPLICAS,
        quorums=Majority(REPLICAS),
        rules=lambda: ReplicatedLogSpecification(REPLICAS, Majority(REPLICAS)),
    )


def failing_checkers(history: History) -> set[str]:
    """Return the names of the checkers that report a violation."""
    return {violation.partition(":")[0] for violation in check_all(history)}


def with_logs(history: History, change: Callable[[ExecutionLog], ExecutionLog | None]) -> History:
    """Replace each execution log by the result of `change`. Remove it if that is None."""
    changed = [change(order) for order in history.logs]
    return replace(history, logs=[order for order in changed if order])


def with_rows(history: History, rows: Sequence[int], hosts: Sequence[int] = (0, 1, 2)) -> History:
    """Replace the execution logs of `hosts` by these rows, in this order."""

    def change(order: ExecutionLog) -> ExecutionLog:
        if order.host not in hosts:
            return order
        return replace(
            order,
            commands=[order.commands[row] for row in rows],
            moments=[order.moments[row] for row in rows],
        )

    return with_logs(history, change)


def with_command(
    history: History, row: int, command: bytes, hosts: Sequence[int] = (0, 1, 2)
) -> History:
    """Replace the command in one row of the execution logs of `hosts`."""

    def change(order: ExecutionLog) -> ExecutionLog:
        commands = [*order.commands[:row], command, *order.commands[row + 1 :]]
        return replace(order, commands=commands) if order.host in hosts else order

    return with_logs(history, change)


def with_state(
    history: History, values: dict[bytes, bytes], hosts: Sequence[int] = (0, 1, 2)
) -> History:
    """Set the final state of the services on `hosts` to these values."""
    service = kv.KvService()
    service.execute(
        ByteStringArray.from_bytes_list([store.put(key, value) for key, value in values.items()])
    )
    state = service.snapshot()
    return with_logs(history, lambda o: replace(o, state=state) if o.host in hosts else o)


def with_events(history: History, events: Sequence[Invocation | Response]) -> History:
    """Replace the events of the clients, and number them in this order."""
    return replace(history, events=[event._replace(moment=i) for i, event in enumerate(events)])


def with_reply(history: History, request: Request, reply: bytes) -> History:
    return with_events(
        history,
        [
            event._replace(reply=reply)
            if isinstance(event, Response) and event.request == request
            else event
            for event in history.events
        ],
    )


def ok(value: bytes = b"") -> bytes:
    return bytes([kv.Status.OK]) + value


# --- Correct histories --------------------------------------------------------------------------


def test_a_correct_history_has_no_violations() -> None:
    assert check_all(correct_history()) == []


def test_an_empty_history_has_no_violations() -> None:
    assert check_all(History(kv.KvService, 2, [], [])) == []


def test_services_may_have_the_state_that_follows_from_their_logs() -> None:
    assert check_all(with_state(correct_history(), {b"k": b"three"})) == []


def test_a_replica_may_lag_or_crash() -> None:
    history = with_rows(correct_history(), range(2), hosts=[2])
    unsettled = with_logs(history, lambda o: replace(o, is_settled=o.host != 2))
    assert check_all(unsettled) == []


def test_a_replica_may_crash_and_restart_from_a_snapshot() -> None:
    history = with_rows(correct_history(), range(2), hosts=[2])
    former = replace(history.logs[2], is_settled=False)
    restored = replace(history.logs[0], host=2, incarnation=1, moments=[10] * 6)
    assert check_all(replace(history, logs=[*history.logs[:2], former, restored])) == []


def test_an_unacknowledged_request_may_be_executed_or_not() -> None:
    history = correct_history()
    unanswered = with_events(history, [e for e in history.events if e != history.events[-1]])
    assert check_all(unanswered) == []
    assert check_all(with_rows(unanswered, [0, 1, 2, 3, 5])) == []


def test_a_request_may_be_sent_and_answered_twice() -> None:
    history = correct_history()
    again = [history.events[0], history.events[1]]
    assert check_all(with_events(history, [*history.events, *again])) == []


def test_concurrent_requests_may_execute_in_any_order_that_explains_the_replies() -> None:
    swapped = with_rows(correct_history(), [0, 1, 2, 3, 5, 4])
    assert failing_checkers(swapped) == {"replies"}
    assert check_all(with_reply(swapped, Request(1, 3), ok(b"three"))) == []


# --- Histories with one error -------------------------------------------------------------------

REQUEST_1_3 = Request(1, 3)


def with_wrong_decision(history: History) -> History:
    return replace(history, steps=[*history.steps, LogStep(2.0, 1, LearnRecord(0, b"other"))])


def moved_before(history: History, event: int, other: int) -> History:
    events = list(history.events)
    events.insert(other, events.pop(event))
    return with_events(history, events)


def executed_at(history: History, row: int, moment: int) -> History:
    return with_logs(
        history,
        lambda o: replace(o, moments=[*o.moments[:row], moment, *o.moments[row + 1 :]]),
    )


BAD: dict[str, tuple[Callable[[History], History], set[str]]] = {
    "a decision that no quorum has accepted": (with_wrong_decision, {"specification"}),
    "two swapped at one replica": (
        lambda h: with_rows(h, [0, 1, 2, 3, 5, 4], hosts=[1]),
        {"agreement"},
    ),
    "one dropped in the middle at one replica": (
        lambda h: with_rows(h, [0, 2, 3, 4, 5], hosts=[1]),
        # The request is also missing there.
        {"agreement", "durability"},
    ),
    "another command at one replica": (
        lambda h: with_command(h, 5, tag_command(Request(0, 3), b"x"), hosts=[1]),
        {"agreement", "validity"},
    ),
    "a former life that executed otherwise": (
        lambda h: replace(
            h,
            logs=[
                ExecutionLog(0, 0, h.logs[0].commands[:1] + h.logs[0].commands[2:3], [9, 9]),
                *h.logs,
            ],
        ),
        {"agreement"},
    ),
    "a settled replica that lacks the last": (
        lambda h: with_rows(h, range(5), hosts=[1]),
        {"agreement", "durability"},
    ),
    "one executed twice in a row": (lambda h: with_rows(h, [0, 0, 1, 2, 3, 4, 5]), {"integrity"}),
    "one executed again later": (
        lambda h: with_rows(h, [0, 1, 2, 3, 4, 5, 5]),
        {"integrity"},
    ),
    "a read executed again when the next one of its client was sent": (
        lambda h: with_rows(h, [0, 1, 2, 1, 3, 4, 5]),
        {"integrity", "real time"},
    ),
    "one executed that nobody sent": (
        lambda h: with_command(h, 5, tag_command(Request(7, 1), store.put(b"k", b"v"))),
        # It replaces an acknowledged request.
        {"validity", "durability"},
    ),
    "one executed that is not what was sent": (
        lambda h: with_command(h, 5, tag_command(Request(0, 3), store.put(b"k", b"four"))),
        {"validity"},
    ),
    "one executed that has lost its stamp": (
        lambda h: with_command(h, 5, b"abc"),
        {"validity", "durability"},
    ),
    "one executed before it is sent": (lambda h: executed_at(h, 2, 4), {"validity"}),
    "a reply before the request": (
        lambda h: moved_before(h, event=11, other=9),
        {"validity"},
    ),
    "a reply to what nobody sent": (
        lambda h: with_events(h, [*h.events, Response(0, 0.0, Request(9, 9), b"")]),
        {"validity"},
    ),
    "a retry that asks for something else": (
        lambda h: with_events(
            h, [*h.events, Invocation(0, 0.0, Request(0, 1), tag_command(Request(0, 1), b"x"))]
        ),
        {"validity"},
    ),
    "a request with the stamp of another": (
        lambda h: with_events(
            h, [*h.events, Invocation(0, 0.0, Request(0, 4), tag_command(Request(1, 4), b"x"))]
        ),
        {"validity"},
    ),
    "a batch proposed that one replica holds": (
        lambda h: replace(h, proposals=[Proposal(1.0, 0, 4, BatchId(4, 7), (1,))]),
        {"stability"},
    ),
    "an acknowledged request that is nowhere": (
        lambda h: with_rows(h, [0, 1, 2, 3, 5]),
        {"durability"},
    ),
    "an acknowledged request that nobody has settled with": (
        lambda h: with_logs(with_rows(h, [0, 1, 2, 3, 5]), lambda o: replace(o, is_settled=False)),
        {"durability"},
    ),
    "an acknowledged request that only a replica which crashed has executed": (
        lambda h: replace(
            with_rows(h, range(5)),
            logs=[replace(h.logs[0], is_settled=False)]
            + [o for o in with_rows(h, range(5)).logs if o.host],
        ),
        {"durability"},
    ),
    "an acknowledged request that is executed later": (
        lambda h: executed_at(h, 0, 12),
        {"durability"},
    ),
    "two in the wrong order, which the replies cannot tell": (
        lambda _: with_two_reads_swapped(),
        # The first request is also answered before it is executed.
        {"real time", "durability"},
    ),
    "the requests of one client in the wrong order": (
        lambda h: with_rows(with_reply(h, Request(0, 3), ok()), [0, 1, 4, 3, 5, 2]),
        {"real time", "replies"},
    ),
    "a wrong reply": (lambda h: with_reply(h, REQUEST_1_3, ok(b"four")), {"replies"}),
    "a read of what was there before": (
        lambda h: with_reply(h, Request(1, 2), ok(b"one")),
        {"replies"},
    ),
    "a read of what is written later": (
        lambda h: with_reply(h, REQUEST_1_3, ok(b"three")),
        {"replies"},
    ),
    "a replica whose service has another state than its order leads to": (
        lambda h: with_state(h, {b"k": b"two"}, hosts=[1]),
        {"state"},
    ),
    "a second reply that differs from the first": (
        lambda h: with_events(h, [*h.events, Response(0, 0.0, Request(1, 1), ok(b"two"))]),
        {"replies"},
    ),
}


def with_two_reads_swapped() -> History:
    builder = HistoryBuilder()
    builder.call(0, 1, store.get(b"k"))
    builder.call(1, 1, store.get(b"k"))
    return with_logs(
        builder.history(),
        lambda o: replace(o, commands=o.commands[::-1], moments=[4, 4]),
    )


@pytest.mark.parametrize("name", BAD)
def test_checkers_report(name: str) -> None:
    corrupt, checkers = BAD[name]
    assert failing_checkers(corrupt(correct_history())) == checkers


def test_a_violation_names_the_request_or_the_instance_and_replicas() -> None:
    (learned,) = check_all(with_wrong_decision(correct_history()))
    assert learned.startswith("specification: at 2.000000 s")
    assert mentions(learned) == {"replica 1", "instance 0"}
    (wrong,) = check_all(with_reply(correct_history(), REQUEST_1_3, bytes(30)))
    assert wrong.startswith("replies: ")
    assert mentions(wrong) == {"request 3", "client 1"}
    for fact in (f"0x{bytes(24).hex()}... (30 bytes)", "at 11.000000 s", "0x0074776f"):
        assert fact in wrong


def test_liveness_names_the_clients_without_progress_after_the_faults() -> None:
    history = correct_history()
    assert liveness(history, range(2), healed_at_s=3.0, bound_s=10.0, requests=2) == []
    stuck = liveness(history, range(3), healed_at_s=6.0, bound_s=4.5, requests=2)
    assert [violation.split(", not 2")[0] for violation in stuck] == [
        "liveness: client 0 has 1 requests acknowledged",
        "liveness: client 1 has 1 requests acknowledged",
        "liveness: client 2 has 0 requests acknowledged",
    ]
    assert "liveness" not in {checker.__name__ for checker in SAFETY}


class Disjoint(Majority):
    """Quorums of which two need not share a replica."""

    def can_promise(self, replicas: int) -> bool:
        return bool(replicas & 0b100)


def test_quorums_that_share_no_replica_are_named() -> None:
    (violation,) = check_all(replace(correct_history(), quorums=Disjoint(REPLICAS)))
    assert re.match(r"quorums: .*\[0, 1\].*\[2\]", violation)


def test_a_needless_change_of_leader_is_named() -> None:
    steps = [
        *(LogStep(1.0, 1, PromiseRecord(1)), LogStep(1.1, 2, PromiseRecord(1))),
        *(LogStep(5.0, 1, PromiseRecord(4)), LogStep(9.0, 2, PromiseRecord(5))),
    ]
    history = replace(correct_history(), steps=steps)
    (violation,) = leadership(history, 2.0, 9.0)
    assert re.match(r"leadership: .*at 5\.000000 s", violation)
    assert mentions(violation) == {"replica 1", "view 4"}


# --- Reads that are not ordered -----------------------------------------------------------------


def with_local_reads(**values: bytes) -> History:
    """Return the correct history, whose gets were not ordered. Replace the replies to some."""
    history = with_rows(correct_history(), [0, 2, 5])
    reads = [Request(1, 1), Request(1, 2), REQUEST_1_3]
    for request, value in zip(reads, [values.get(f"read_{i}") for i in (1, 2, 3)], strict=True):
        history = with_reply(history, request, ok(value)) if value else history
    return replace(history, reads=reads)


@pytest.mark.parametrize("value", [b"two", b"three"])
def test_a_read_may_see_a_concurrent_write(value: bytes) -> None:
    assert check_all(with_local_reads(read_3=value)) == []


@pytest.mark.parametrize(
    "values", [{"read_1": b"two"}, {"read_2": b"one"}, {"read_2": b"three"}, {"read_3": b"one"}]
)
def test_a_read_sees_the_last_write_before_it(values: dict[str, bytes]) -> None:
    assert failing_checkers(with_local_reads(**values)) == {"reads"}


def test_reads_do_not_go_back_in_time() -> None:
    builder = HistoryBuilder()
    builder.send(0, 1, store.put(b"k", b"one"))
    builder.execute(0, 1)
    builder.call(1, 1, store.get(b"k"))
    builder.call(1, 2, store.get(b"k"))
    builder.reply(0, 1)
    history = replace(
        with_rows(builder.history(), [0]), reads=[first := Request(1, 1), second := Request(1, 2)]
    )
    absent = bytes([kv.Status.NOT_FOUND])
    assert check_all(history) == check_all(with_reply(history, first, absent)) == []
    assert failing_checkers(with_reply(history, second, absent)) == {"reads"}


# --- Random histories ---------------------------------------------------------------------------

COMMANDS = [
    store.get(b"a"),
    store.get(b"b"),
    store.put(b"a", b"1"),
    store.put(b"b", b"2"),
    store.delete(b"a"),
    store.compare_and_set(b"a", b"1", b"2"),
]


@st.composite
def correct_histories(draw: st.DrawFn, steps_min: int = 0) -> History:
    """Draw a correct history. Clients take turns, and each turn is the next step of a request."""
    builder = HistoryBuilder()
    sequences = [0, 0, 0]
    stages = [0, 0, 0]
    turn = st.tuples(st.integers(0, 2), st.sampled_from(COMMANDS), st.integers(0, 4))
    for client, command, choice in draw(st.lists(turn, min_size=steps_min, max_size=40)):
        if stages[client] == 0:
            sequences[client] += 1
            builder.send(client, sequences[client], command)
        elif choice == 0:  # The client resends its request.
            builder.send(client, sequences[client])
            continue
        elif stages[client] == 1:
            builder.execute(client, sequences[client])
        else:
            builder.reply(client, sequences[client])
            if choice == 1:
                builder.reply(client, sequences[client])
        stages[client] = (stages[client] + 1) % 3
    return builder.history()


@given(correct_histories())
def test_random_correct_histories_pass(history: History) -> None:
    assert check_all(history) == []


@given(correct_histories(), st.data())
def test_lagging_replicas_pass_if_they_have_not_settled(
    history: History, data: st.DataObject
) -> None:
    length = data.draw(st.integers(0, len(history.logs[0].commands)))
    lagging = with_rows(history, range(length), hosts=[1])
    assert check_all(with_logs(lagging, lambda o: replace(o, is_settled=o.host != 1))) == []


def draw_row(history: History, data: st.DataObject) -> int:
    """Draw a row of the execution log. Skip histories with an empty log."""
    length = len(history.logs[0].commands)
    assume(length)
    return data.draw(st.integers(0, length - 1))


@given(correct_histories(steps_min=6), st.data())
def test_a_repeated_execution_is_always_caught(history: History, data: st.DataObject) -> None:
    row, at = draw_row(history, data), draw_row(history, data)
    rows = list(range(len(history.logs[0].commands)))
    assert "integrity" in failing_checkers(with_rows(history, [*rows[:at], row, *rows[at:]]))


@given(correct_histories(steps_min=6), st.data())
def test_a_lost_acknowledged_request_is_always_caught(
    history: History, data: st.DataObject
) -> None:
    acknowledged = [request for request, call in history.calls.items() if call.replied]
    assume(acknowledged)
    lost = history.logs[0].requests.index(data.draw(st.sampled_from(acknowledged)))
    hosts = data.draw(st.sampled_from([(0,), (2,), (0, 1, 2)]))
    rows = [row for row in range(len(history.logs[0].commands)) if row != lost]
    assert "durability" in failing_checkers(with_rows(history, rows, hosts))


@given(correct_histories(steps_min=6), st.data())
def test_an_altered_command_is_always_caught(history: History, data: st.DataObject) -> None:
    row = draw_row(history, data)
    position = data.draw(st.integers(0, len(history.logs[0].commands[row]) - 1))
    altered = bytearray(history.logs[0].commands[row])
    altered[position] ^= data.draw(st.integers(1, 255))
    assume(bytes(altered) not in {e.command for e in history.events if isinstance(e, Invocation)})
    assert "validity" in failing_checkers(with_command(history, row, bytes(altered)))
    assert "agreement" in failing_checkers(with_command(history, row, bytes(altered), hosts=[1]))


@given(correct_histories(steps_min=6), st.data(), st.binary(max_size=4))
def test_an_altered_reply_is_always_caught(
    history: History, data: st.DataObject, reply: bytes
) -> None:
    rows = [row for row, event in enumerate(history.events) if isinstance(event, Response)]
    assume(rows)
    events = list(history.events)
    row = data.draw(st.sampled_from(rows))
    assume(events[row].reply != reply)
    events[row] = events[row]._replace(reply=reply)
    assert "replies" in failing_checkers(with_events(history, events))


@given(correct_histories(steps_min=6), st.data())
def test_swapping_two_sequential_requests_is_always_caught(
    history: History, data: st.DataObject
) -> None:
    calls = [history.calls[request] for request in history.logs[0].requests]
    sequential_pairs = [
        (i, j)
        for (i, one), (j, other) in itertools.combinations(enumerate(calls), 2)
        if one.replied and one.replied.moment < other.sent.moment
    ]
    assume(sequential_pairs)
    i, j = data.draw(st.sampled_from(sequential_pairs))
    rows = list(range(len(calls)))
    rows[i], rows[j] = j, i
    assert "real time" in failing_checkers(with_rows(history, rows))


# --- Comparison with brute force ----------------------------------------------------------------


@st.composite
def tiny_histories(draw: st.DrawFn) -> History:
    """Draw up to four requests on one key, with random overlaps and replies. No logs."""
    commands = [store.get(b"k"), store.put(b"k", b"1"), store.put(b"k", b"2")]
    answers = [ok(), ok(b"1"), ok(b"2"), bytes([kv.Status.NOT_FOUND])]
    events: list[Invocation | Response] = []
    for client in range(draw(st.integers(1, 4))):
        request = Request(client, 1)
        at = draw(st.integers(0, len(events)))
        command = draw(st.sampled_from(commands))
        events.insert(at, Invocation(0, 0.0, request, tag_command(request, command)))
        if draw(st.integers(0, 4)):
            reads = command == commands[0]
            reply = draw(st.sampled_from(answers[1:] if reads else answers[:1]))
            at = draw(st.integers(at + 1, len(events)))
            events.insert(at, Response(0, 0.0, request, reply))
    return with_events(History(kv.KvService, 2, [], []), events)


def is_linearizable(history: History) -> bool:
    """Search for a valid order with the algorithm of Wing and Gong.

    The next request is any one that no remaining request must precede.
    """

    def search(remaining: frozenset[Request], state: bytes | None) -> bool:
        open_calls = [history.calls[request] for request in remaining]
        deadlines = [call.replied.moment for call in open_calls if call.replied]
        if not deadlines:
            return True
        for call in open_calls:
            if call.sent.moment < min(deadlines):
                command = call.sent.command[8:]
                written = command[-1:] if command[0] == kv.Operation.PUT else None
                if written is not None:
                    reply = ok()
                else:
                    reply = bytes([kv.Status.NOT_FOUND]) if state is None else ok(state)
                if call.replied is None or call.replied.reply == reply:
                    rest = remaining - {call.sent.request}
                    if search(rest, state if written is None else written):
                        return True
        return False

    return search(frozenset(history.calls), None)


def orders_of(history: History) -> list[tuple[Request, ...]]:
    """Return all orders of the acknowledged requests together with any subset of the others."""
    calls = history.calls.items()
    acknowledged = [request for request, call in calls if call.replied]
    others = [request for request, call in calls if not call.replied]
    return [
        order
        for count in range(len(others) + 1)
        for some in itertools.combinations(others, count)
        for order in itertools.permutations([*acknowledged, *some])
    ]


def executed(history: History, requests: Sequence[Request]) -> History:
    commands = [history.calls[request].sent.command for request in requests]
    return replace(
        history, logs=[ExecutionLog(0, 0, commands, [len(history.events)] * len(commands))]
    )


@given(tiny_histories())
def test_an_order_passes_exactly_if_the_history_is_linearizable(history: History) -> None:
    passing = [
        order
        for order in orders_of(history)
        if not real_time(executed(history, order)) and not replies(executed(history, order))
    ]
    assert bool(passing) == is_linearizable(history)


@given(tiny_histories(), st.data())
def test_real_time_agrees_with_a_comparison_of_all_pairs(
    history: History, data: st.DataObject
) -> None:
    order = data.draw(st.sampled_from(orders_of(history)))
    calls = [history.calls[request] for request in order]
    too_late = any(
        later.replied and later.replied.moment < earlier.sent.moment
        for earlier, later in itertools.combinations(calls, 2)
    )
    assert bool(real_time(executed(history, order))) == bool(too_late)
