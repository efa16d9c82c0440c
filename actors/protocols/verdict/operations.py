"""The operations of a history as a table, and the sentences that describe them in a proof."""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING, Numbers

Times = NDArray[np.float64]
Places = NDArray[np.int64]
"""Numbers of rows, of clients or of hosts."""

UNKNOWN_S = math.inf
"""The `replied_s` of an operation without a reply. It may take effect later, or never."""

FAILED_S = math.nan
"""The `replied_s` of a failed operation. It had no effect, and observed nothing."""

READER = -1
"""The client that reads the keys back after the load."""


class Operations(NamedTuple):
    """Operations on registers, a row each. The first columns are as in `Accesses`.

    An operation precedes another one if its reply comes before the other was sent. One that
    another clock has timed lasts from minus infinity to infinity.
    """

    keys: Numbers
    written: Numbers
    read: Numbers
    """The value that was found, or `NOTHING`. An unknown operation needs it to take effect."""
    excluded: Numbers
    """A value that the key did not have, as a failed compare-and-set shows, or `NOTHING`."""
    sent_s: Times
    replied_s: Times
    clients: Places
    hosts: Places
    """The host that answered, or `NO_HOST`."""

    @property
    def columns(self) -> Sequence[NDArray[Any]]:
        """All columns, of whatever type."""
        return self

    def take(self, rows: NDArray[Any]) -> Operations:
        """Return some rows, by their numbers or by a mask."""
        return Operations(*(column[rows] for column in self.columns))

    @property
    def observes(self) -> NDArray[np.bool_]:
        """Whether each operation has returned something about the value of its key."""
        has_found: NDArray[np.bool_] = (self.read != NOTHING) | (self.excluded != NOTHING)
        return has_found & (np.isfinite(self.replied_s) | np.isinf(self.sent_s))


class Violation(NamedTuple):
    """Why no order of the operations explains their replies."""

    reason: str
    """A template, with the `key` and the written `value` of the first of `rows`."""
    rows: Places
    """The operations that prove it. Some may be listed twice."""


class Wording:
    """Describes operations. Times count from `origin_s`."""

    no_value = INITIAL
    """The number that stands for an absent key. A file may give its keys another first value."""

    def __init__(self, origin_s: float = 0.0) -> None:
        self._origin_s = origin_s

    def name(self, number: int) -> str:
        """Return a key or a value as its users know it."""
        return str(number)

    def key(self, number: int) -> str:
        """Return the name of a key."""
        return f"key {self.name(number)}"

    def host(self, number: int) -> str:
        """Return the name of a host."""
        return f"host {number}"

    def moment(self, time_s: float) -> str:
        """Return when something happened, with its preposition."""
        return f"at {time_s - self._origin_s:.6f} s"

    def reason(self, violation: Violation, operations: Operations) -> str:
        """Return the reason of a violation."""
        first = operations.take(violation.rows[:1])
        key, value = self.key(first.keys.item()), self._value(first.written.item())
        return violation.reason.format(key=key, value=value)

    def sentence(self, operations: Operations, row: int) -> str:
        """Return what an operation did, when, and who answered it."""
        key, written, read, excluded, sent_s, replied_s, client, host = (
            column.item(row) for column in operations.columns
        )
        action = self._action(key, written)
        if read != NOTHING:
            verb = "found" if math.isfinite(replied_s) or math.isinf(sent_s) else "expected"
            action += f", which {verb} {self._value(read)}"
        elif excluded != NOTHING and written == NOTHING:
            expected = self._value(excluded)
            action = f"a compare-and-set of {self.key(key)}, which failed to find {expected}"
        elif excluded != NOTHING:
            action += ", which found a value"
        if math.isinf(sent_s):
            return f"On another machine, client {client} sent {action}."
        answer = "it returned" if host == NO_HOST else f"{self.host(host)} answered"
        if client == READER:
            return f"After the load, {answer} {action}."
        if math.isfinite(replied_s):
            end = f"{answer} {self.moment(replied_s)}"
        elif math.isnan(replied_s):
            end = "it failed"
        else:
            end = "its outcome is unknown"
        return f"{self.moment(sent_s).capitalize()}, client {client} sent {action}; {end}."

    def _action(self, key: int, written: int) -> str:
        if written == NOTHING:
            return f"a read of {self.key(key)}"
        if written == self.no_value:
            return f"a delete of {self.key(key)}"
        return f"a write of {self._value(written)} to {self.key(key)}"

    def _value(self, value: int) -> str:
        return "no value" if value in (self.no_value, NOTHING) else f"value {self.name(value)}"
