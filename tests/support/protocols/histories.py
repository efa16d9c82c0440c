"""Handwritten histories for the checker: a correct one, and one with each kind of violation."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from actors.checker.history import ExecutionLog, History, Invocation, Response
from actors.checker.monitor import LogStep, Proposal
from actors.checker.specification import ReplicatedLogSpecification
from actors.checker.tags import Request, tag_command
from actors.protocols.log.durable_state import AcceptRecord, LearnRecord
from actors.protocols.quorums import Majority
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import BatchId
from actors.services import kv
from tests.actors.services import store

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
