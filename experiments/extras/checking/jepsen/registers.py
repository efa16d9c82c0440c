"""Turns the events of a Jepsen history into a table of operations on registers.

Events mean the same as in Knossos, Jepsen's linearizability checker. An operation is a read, a
write or a compare-and-set (`cas`). One that ends in `:ok` took effect, with the value of its
completion. One that ends in `:fail` had no effect. One that ends in `:info`, or never ends, may
take effect at any later time.

A row of the table has the value that an operation has `written`, the value that it has `read`, and
a value that it has `excluded`, which the register cannot have had. Values are stored as numbers,
and `NOTHING` stands for none. A *bare failure* is a `cas` that fails without stating why.

With keys, each value is a pair `[key value]`, or each event has a `:key`. The time of an event is
its index in the file, because several events may share a line. The checker calls its times seconds,
so names that end in `_s` hold an event index here.
"""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple, TypeGuard

import numpy as np
from msgspec.structs import replace

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict.operations import (
    FAILED_S,
    READER,
    UNKNOWN_S,
    Operations,
    Times,
    Wording,
)
from experiments.errors import brief
from experiments.extras.checking.jepsen import edn
from experiments.extras.checking.jepsen.edn import Element, LineError
from experiments.extras.checking.jepsen.events import Event


class Numbering:
    """Gives equal elements the same number. The first element has the number `INITIAL`."""

    def __init__(self, first: Element = None) -> None:
        self._numbers = {first: INITIAL}

    def number(self, element: Element) -> int:
        """Return the number of an element."""
        return self._numbers.setdefault(element, len(self._numbers))

    def text(self, number: int) -> str:
        """Return the element with a number, in EDN."""
        return brief(edn.to_text(list(self._numbers)[number]))

    def lookalikes(self) -> tuple[str, str] | None:
        """Return two elements that differ only as 1 and 1.0 do, in EDN, if there are any."""
        first_alike: dict[Element, int] = {}
        for element, number in self._numbers.items():
            other = first_alike.setdefault(edn.as_in_json(element), number)
            if other != number:
                return self.text(other), self.text(number)
        return None


class FileWording(Wording):
    """Describes operations with the keys, values, nodes and lines of their file."""

    def __init__(self, lines: Sequence[int], initial: Element) -> None:
        super().__init__()
        self._lines = lines
        self.keys = Numbering()
        self.nodes = Numbering()
        self.values = Numbering(initial)
        self.no_value = self.values.number(None)

    def name(self, number: int) -> str:
        """Return a value in EDN."""
        return self.values.text(number)

    def key(self, number: int) -> str:
        """Return the name of a register. A history without keys has only one."""
        return "the register" if number == INITIAL else f"key {self.keys.text(number)}"

    def host(self, number: int) -> str:
        """Return the name of a node."""
        return self.nodes.text(number).strip('"')

    def moment(self, time_s: float) -> str:
        """Return the line of an event."""
        return f"on line {self._lines[int(time_s)]}"


class RegisterHistory(NamedTuple):
    """The operations of a file."""

    operations: Operations
    """The operations with what the file states about them, and no more."""
    bare_failures_s: Times
    """The end time of each bare failure; NaN for other operations."""
    wording: FileWording

    def with_failures_observed(self) -> Operations:
        """Return the operations, assuming that each bare failure found an unexpected value."""
        # A bare failure wrote nothing, and excludes the value that it expected to read.
        stated = self.operations
        is_bare = np.isfinite(self.bare_failures_s)
        return stated._replace(
            written=np.where(is_bare, np.uint64(NOTHING), stated.written),
            read=np.where(is_bare, np.uint64(NOTHING), stated.read),
            excluded=np.where(is_bare, stated.read, stated.excluded),
            replied_s=np.where(is_bare, self.bare_failures_s, stated.replied_s),
        )


def to_operations(events: Sequence[Event], initial: Element) -> RegisterHistory:
    """Return the operations on registers whose first value is `initial`. Raise LineError."""
    wording = FileWording([event.line for event in events], initial)
    keyed = next((event for event in events if event.type == "invoke" and _has_key(event)), None)
    rows = [_to_row(call, wording, keyed) for call in _pair_events(events)]
    table = np.array(rows, _ROW)
    operations = Operations(*(table[column].copy() for column in Operations._fields))
    return RegisterHistory(operations, table["bare_failures_s"].copy(), wording)


# --- Invocations and completions ----------------------------------------------------------------


class _Call(NamedTuple):
    """The two events of an operation, and their times."""

    invocation: Event
    completion: Event
    invoked_s: float
    completed_s: float


def _pair_events(events: Sequence[Event]) -> Iterator[_Call]:
    """Pair each invocation with its completion. One that has none ends in `:info`."""
    pending: dict[int, int] = {}  # The index of the open invocation of each process.
    for index, event in enumerate(events):
        invocation_index = pending.pop(event.process, None)
        if event.type == "invoke":
            if invocation_index is not None:
                earlier = events[invocation_index].line
                raise LineError(event.line, f"its process must first end line {earlier}")
            pending[event.process] = index
        elif invocation_index is None or events[invocation_index].f != event.f:
            raise LineError(event.line, f"needs an :invoke of :{event.f} by its process before")
        else:
            yield _Call(events[invocation_index], event, invocation_index, index)
    for invocation_index in pending.values():
        invocation = events[invocation_index]
        yield _Call(invocation, replace(invocation, type="info"), invocation_index, UNKNOWN_S)


# A row of the table: the fields of `Operations`, and the time of a bare failure.
_ROW = np.dtype(
    [
        *((column, np.uint64) for column in ("keys", "written", "read", "excluded")),
        *((column, np.float64) for column in ("sent_s", "replied_s")),
        *((column, np.int64) for column in ("clients", "hosts")),
        ("bare_failures_s", np.float64),
    ]
)


def _to_row(call: _Call, wording: FileWording, keyed: Event | None) -> tuple[float, ...]:
    """Return an operation as a `_ROW`. `keyed` is the first event that shows a key, if any."""
    invocation, completion, sent_s, completed_s = call
    key, value, source = _key_and_value(invocation, completion, keyed)
    written = read = excluded = NOTHING
    if invocation.f == "cas":
        read, written = map(wording.values.number, _require_pair(value, source, keyed))
    elif invocation.f == "write":
        written = wording.values.number(value)
    elif completion.type == "ok":
        read = wording.values.number(value)

    # `FAILED_S` marks an operation without effect, and `UNKNOWN_S` one that may yet take effect.
    replied_s = FAILED_S if completion.type == "fail" else UNKNOWN_S
    bare_failure_s = math.nan
    if completion.type == "ok":
        replied_s = completed_s
        if completion.has_existed:  # The write has replaced a value, so the register was not nil.
            excluded = wording.no_value
    elif completion.type == "fail" and invocation.f == "cas":
        if completion.has_compared:  # It shows only that the expected value was not there.
            replied_s = completed_s
            excluded = read
            written = read = NOTHING
        elif not _has_cause(completion):
            bare_failure_s = completed_s

    register = wording.keys.number(key)
    # The final reads, which follow the load, all belong to one special client.
    client = READER if completion.is_final else invocation.process
    host = NO_HOST if completion.node is None else wording.nodes.number(completion.node)
    return register, written, read, excluded, sent_s, replied_s, client, host, bare_failure_s


def _has_cause(failure: Event) -> bool:
    """Return whether a failure names an error. Early Jepsen tests put it in the value."""
    return failure.has_error or isinstance(failure.value, edn.Keyword | str)


# --- Keys and values ----------------------------------------------------------------------------


def _has_key(invocation: Event) -> bool:
    """Return whether an invocation shows that the values of its history are `[key value]`.

    A write never shows that, because it may write a pair. A `cas` does with `[key [expected new]]`.
    """
    if invocation.f == "write" or not _is_pair(invocation.value):
        return False
    if invocation.f == "read":
        return True
    key, value = invocation.value
    return _is_pair(value) and key is not None and not _is_pair(key)


def _key_and_value(
    invocation: Event, completion: Event, keyed: Event | None
) -> tuple[Element, Element, Event]:
    """Return the key and the value of an operation, and the event that has this value.

    The value comes from the completion if the operation is `:ok` and the completion states one, and
    otherwise from the invocation.
    """

    def split(event: Event) -> tuple[Element, Element]:
        if keyed is not None:
            return _require_pair(event.value, event, keyed)
        return invocation.key, event.value

    if completion.type != "ok":
        return *split(invocation), invocation
    if invocation.f == "read":
        return *split(completion), completion
    key, invoked_value = split(invocation)
    if completion.value is None or completion.value == invocation.value:
        return key, invoked_value, invocation
    completed_key, completed_value = split(completion)
    if _adds_version(invocation.value, completion.value) or _adds_version(
        invoked_value, completed_value
    ):
        change = f"{edn.to_text(invocation.value)} completes as {edn.to_text(completion.value)}"
        advice = "registers with versions cannot be checked, so remove the versions"
        raise LineError(completion.line, f"the :{invocation.f} of {change}; {advice}")
    if completed_key != key:
        raise LineError(completion.line, f"must have the key of line {invocation.line}")
    if completed_value is None:
        return key, invoked_value, invocation
    return key, completed_value, completion


def _adds_version(asked: Element, completed: Element) -> bool:
    """Return whether `[nil value]` has become `[version value]`, as in Jepsen's etcd test.

    That history needs its own model. Checked as plain registers, it shows false violations.
    """
    if not (_is_pair(asked) and _is_pair(completed)):
        return False
    asked_version, asked_value = asked
    version, value = completed
    return asked_version is None and version is not None and asked_value == value


def _is_pair(value: Element) -> TypeGuard[tuple[Element, Element]]:
    return isinstance(value, tuple) and len(value) == 2


def _require_pair(value: Element, event: Event, keyed: Event | None) -> tuple[Element, Element]:
    """Return `value` if it is a pair. Otherwise raise LineError with the expected form."""
    if _is_pair(value):
        return value
    if keyed is None:
        form = "[expected new], or with a key [key [expected new]]"
    else:
        with_key = "[key [expected new]]" if event.f == "cas" else "[key value]"
        form = f"{with_key}, because line {keyed.line} has a key"
    raise LineError(
        event.line, f"the value {edn.to_text(event.value)} of :{event.f} must be {form}"
    )
