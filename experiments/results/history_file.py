"""Writes the history of an unsafe run in Jepsen's EDN, which `paxoscope judge` reads.

Each completion states what its operation has observed, so no option of `judge` changes the verdict:

- A `:fail` has either an `:error`, or `:compared true` if it has found another value.
- A write that has replaced some value has `:existed true`.
- A read that reveals no value, such as a scan, ends in `:info`. An `:ok` with nil has found none.
"""

import math
from typing import NamedTuple

import numpy as np

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict.operations import READER, Operations


class _Operation(NamedTuple):
    """A row of `Operations`."""

    key: int
    written: int
    read: int
    excluded: int
    sent_s: float
    replied_s: float
    client: int
    host: int

    @property
    def is_mismatch(self) -> bool:
        """Whether it has only found that its key lacks a certain value."""
        return self.written == self.read == NOTHING and self.excluded != NOTHING


def to_edn(operations: Operations) -> str:
    """Return operations as a history with keys. A write that has found a value is a `:cas`."""
    events = []
    spare = int(operations.clients.max()) + 1  # A process has one operation under way at most.
    times_s = np.append(operations.sent_s, operations.replied_s)
    first_s, last_s = np.quantile(times_s[np.isfinite(times_s)], [0, 1]).tolist()
    rows = zip(*(column.tolist() for column in operations), strict=True)
    for row, operation in enumerate(map(_Operation._make, rows)):
        is_answered = _is_answered(operation)
        has_ended = is_answered or math.isnan(operation.replied_s)
        is_of_client = operation.client != READER and math.isfinite(operation.sent_s)
        process = operation.client if is_of_client and has_ended else spare + row
        invocation, completion = _fields(operation)
        completed_s = operation.replied_s if is_answered else operation.sent_s
        # Lines are sorted by time. At the same time, invocations come before replies.
        for time_s, is_end in ((operation.sent_s, False), (completed_s, True)):
            # What another clock has timed lasts from the first line to the last.
            time_ns = round(1e9 * (min(max(time_s, first_s), last_s) - first_s))
            fields = completion if is_end else invocation
            line = f"{{:process {process}, :time {time_ns}, {fields}}}\n"
            events.append((time_s, is_end and is_answered, row, is_end, line))
    return "".join(line for *_, line in sorted(events))


def _is_answered(operation: _Operation) -> bool:
    """Return whether an operation has a reply that says something about its key."""
    if operation.written == operation.read == operation.excluded == NOTHING:
        return False
    if math.isfinite(operation.sent_s):
        return math.isfinite(operation.replied_s)
    return operation.read != NOTHING and not math.isnan(operation.replied_s)


def _fields(operation: _Operation) -> tuple[str, str]:
    """Return the fields of the invocation and of the completion, but for process and time."""
    function, asked, found = _function_and_values(operation)
    if math.isnan(operation.replied_s):
        outcome, notes = "fail", [":error :refused"]
    elif not _is_answered(operation):
        outcome, notes = "info", []
    elif operation.is_mismatch:
        outcome, notes = "fail", [":compared true"]
    elif operation.excluded == INITIAL:
        outcome, notes = "ok", [":existed true"]
    else:
        outcome, notes = "ok", []
    if operation.host != NO_HOST:
        notes.append(f':node "host {operation.host}"')
    if operation.client == READER:
        notes.append(":final? true")
    invocation = f":type :invoke, :f :{function}, :value [{operation.key} {asked}]"
    completion = f":type :{outcome}, :f :{function}, :value [{operation.key} {found}]"
    return invocation, ", ".join([completion, *notes])


def _function_and_values(operation: _Operation) -> tuple[str, str, str]:
    """Return the function of an operation, the value of its invocation and that of its end."""
    if operation.is_mismatch:  # The value that it would have written is not known.
        pair = f"[{_value(operation.excluded)} {_value(operation.excluded)}]"
        return "cas", pair, pair
    if operation.written == NOTHING:
        return "read", "nil", _value(operation.read)
    if operation.read == NOTHING:
        return "write", _value(operation.written), _value(operation.written)
    pair = f"[{_value(operation.read)} {_value(operation.written)}]"
    return "cas", pair, pair


def _value(number: int) -> str:
    return "nil" if number in (INITIAL, NOTHING) else str(number)
