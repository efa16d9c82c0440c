"""Writes the history of a run that violated safety in Jepsen's format, for `paxoscope judge`.

The format is EDN, with two lines for each operation: its invocation and its completion. The type
of a completion is `:ok`, `:fail` (no effect) or `:info` (unknown outcome). Each completion states
what its operation has observed, so no option of `judge` changes the verdict:

- A `:fail` has an `:error`, or `:compared true` if a compare-and-set has found another value.
- A write that has replaced some value has `:existed true`.
- A read that reveals no value, such as a scan, ends in `:info`. An `:ok` with nil means that the
  key had no value.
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
    """A value that the key did not have. This and the two above are `NOTHING` if there is none."""
    sent_s: float
    """Minus infinity if the operation was timed by another clock, so its times are unknown."""
    replied_s: float
    """nan if the operation has failed, and infinity if the time of a reply is unknown."""
    client: int
    """`READER` for the reads of all keys at the end of the run."""
    host: int

    @property
    def is_mismatch(self) -> bool:
        """Whether this is a compare-and-set that did not find the value that it expected."""
        return self.written == self.read == NOTHING and self.excluded != NOTHING


class _Line(NamedTuple):
    """A line of the history. The fields before `text` determine the order of the lines."""

    time_s: float
    is_reply: bool
    """At the same time, invocations come before replies."""
    row: int
    is_completion: bool
    text: str


def to_edn(operations: Operations) -> str:
    """Return operations as a history with keys. A write that has found a value is a `:cas`."""
    lines = []
    first_unused_process = int(operations.clients.max()) + 1
    times_s = np.append(operations.sent_s, operations.replied_s)
    first_s, last_s = np.quantile(times_s[np.isfinite(times_s)], [0, 1]).tolist()
    rows = zip(*(column.tolist() for column in operations), strict=True)
    for row, operation in enumerate(map(_Operation._make, rows)):
        is_answered = _is_answered(operation)
        has_ended = is_answered or math.isnan(operation.replied_s)
        is_of_client = operation.client != READER and math.isfinite(operation.sent_s)
        # A process has one operation in progress at most. One that may overlap gets a new process.
        process = operation.client if is_of_client and has_ended else first_unused_process + row
        invocation, completion = _format_fields(operation)
        completed_s = operation.replied_s if is_answered else operation.sent_s
        for time_s, is_completion in ((operation.sent_s, False), (completed_s, True)):
            finite_s = min(max(time_s, first_s), last_s)
            time_ns = round(1e9 * (finite_s - first_s))
            fields = completion if is_completion else invocation
            text = f"{{:process {process}, :time {time_ns}, {fields}}}\n"
            lines.append(_Line(time_s, is_completion and is_answered, row, is_completion, text))
    return "".join(line.text for line in sorted(lines))


def _is_answered(operation: _Operation) -> bool:
    """Return whether an operation has a reply that says something about its key."""
    if operation.written == operation.read == operation.excluded == NOTHING:
        return False
    if math.isfinite(operation.sent_s):
        return math.isfinite(operation.replied_s)
    return operation.read != NOTHING and not math.isnan(operation.replied_s)


def _format_fields(operation: _Operation) -> tuple[str, str]:
    """Return the invocation's and the completion's fields, except process and time."""
    function, invoked_value, completed_value = _function_and_values(operation)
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
    invocation = f":type :invoke, :f :{function}, :value [{operation.key} {invoked_value}]"
    completion = f":type :{outcome}, :f :{function}, :value [{operation.key} {completed_value}]"
    return invocation, ", ".join([completion, *notes])


def _function_and_values(operation: _Operation) -> tuple[str, str, str]:
    """Return an operation's function, its invocation value and its completion value."""
    if operation.is_mismatch:  # The value that it would have written is not known.
        pair = f"[{_format_value(operation.excluded)} {_format_value(operation.excluded)}]"
        return "cas", pair, pair
    if operation.written == NOTHING:
        return "read", "nil", _format_value(operation.read)
    if operation.read == NOTHING:
        return "write", _format_value(operation.written), _format_value(operation.written)
    pair = f"[{_format_value(operation.read)} {_format_value(operation.written)}]"
    return "cas", pair, pair


def _format_value(number: int) -> str:
    return "nil" if number in (INITIAL, NOTHING) else str(number)
