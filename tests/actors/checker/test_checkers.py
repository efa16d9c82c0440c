"""Checkers accept correct histories and report each kind of error."""

import itertools
import re
from collections.abc import Sequence
from dataclasses import replace

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from actors.checker.checkers import SAFETY, check_all
from actors.checker.history import ExecutionLog, History, Invocation, Response
from actors.checker.linearizability import real_time, replies
from actors.checker.monitor import LogStep
from actors.checker.progress import leadership, liveness
from actors.checker.tags import Request, tag_command
from actors.protocols.log.durable_state import PromiseRecord
from actors.protocols.quorums import Majority
from actors.services import kv
from tests.actors.services import store
from tests.support.mentions import mentions
from tests.support.protocols.histories import (
    BAD,
    REPLICAS,
    REQUEST_1_3,
    HistoryBuilder,
    correct_history,
    ok,
    with_command,
    with_events,
    with_logs,
    with_reply,
    with_rows,
    with_state,
    with_wrong_decision,
)


def failing_checkers(history: History) -> set[str]:
    """Return the names of the checkers that report a violation."""
    return {violation.partition(":")[0] for violation in check_all(history)}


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
