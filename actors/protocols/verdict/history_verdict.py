"""The verdict on a system whose replicas we cannot inspect: it rests on the clients' histories.

Each client actor has one `HistoryRecorder`, and reports every operation to it:

    recorder = HistoryRecorder(workload, config.client_actors)
    recorder.sent(client, sequence, now)        # Before the first byte leaves.
    recorder.ok(client, sequence, reply, now)   # Or:
    recorder.failed(client, sequence)           # It surely had no effect, and never will. Or:
    recorder.unknown(client, sequence)          # A timeout, a broken connection, any doubt.

The operation is the command that `workload.commands` returns for (client, sequence), and `reply` is
what the workload's service would reply: for `kv`, a status byte and the value. A compare-and-set
that finds another value is *ok*. After an unknown outcome, go on with the next sequence number: a
second attempt could take effect twice. Only if the system deduplicates may a client retry, and
then it reports the last outcome alone.

At the end, the driver collects each `recorder.history()`, grouped by the machines' clocks:

    verdict = judge_histories(workload, [[first, second], [third]])
    verdict.safety, verdict.checked  # The columns `safety` and `linearizability_checked`.

An unknown write stays open for ever, a failed one never happened, and reads without a reply are
dropped. The store must be empty at first. See `linearizability` for what the check can find.
"""

import math
import struct
from collections.abc import Sequence
from typing import Literal, NamedTuple

import numpy as np

from actors.protocols.clients.answer_log import (
    ANSWER,
    NO_ANSWERS,
    PENDING_ROWS,
    AnswerLog,
    Answers,
    Rows,
    sample,
)
from actors.protocols.execution.accesses import INITIAL, NOTHING, Accesses
from actors.protocols.execution.service import REPLY_PREFIX_BYTES, CheckedWorkload, Workload
from actors.protocols.verdict.linearizability import Times, Violation, prove_violation
from actors.protocols.verdict.safety_check import OK

_ROW = struct.Struct(f"=IIdd{REPLY_PREFIX_BYTES}s")
"""A row of `ANSWER`."""
_UNKNOWN_S, _FAILED_S = math.inf, math.nan
"""In place of the time of the reply."""


class History(NamedTuple):
    """The operations of one client actor, and how many had each outcome."""

    operations: Answers = NO_ANSWERS
    ok: int = 0
    failed: int = 0
    unknown: int = 0


class HistoryVerdict(NamedTuple):
    """Whether the histories of a run are linearizable."""

    decision: Literal["linearizable", "not linearizable", "undecided"]
    checked: float = 0.0
    """The share of the ok operations that were checked, 0 to 1."""
    reason: str = ""
    """What the violation is, or why the verdict is undecided."""
    proof: tuple[str, ...] = ()
    """A sentence for each operation that proves the violation, in the order of sending."""

    @property
    def safety(self) -> str:
        """The violation with its proof in one line, or "ok" if none was found."""
        if self.decision != "not linearizable":
            return OK
        return " ".join((f"{self.decision}: {self.reason}.", *self.proof))


class HistoryRecorder:
    """Records the operations of one client actor. Of a workload without keys it only counts them.

    Like an `AnswerLog`, it keeps the operations of fewer keys if they become too many.
    """

    def __init__(self, workload: Workload, client_actors: int) -> None:
        self._log = (
            AnswerLog(client_actors, workload) if isinstance(workload, CheckedWorkload) else None
        )
        self._sent_s: dict[tuple[int, int], float] = {}
        self._pending: list[bytes] = []
        self._ok = self._failed = self._unknown = 0

    def sent(self, client: int, sequence: int, now: float) -> None:
        """Open an operation. A retry keeps the time of the first attempt."""
        self._sent_s.setdefault((client, sequence), now)

    def ok(self, client: int, sequence: int, reply: bytes, now: float) -> None:
        """Close an operation that has taken effect. The first 9 bytes of `reply` are enough."""
        self._ok += 1
        self._close(client, sequence, reply, now)

    def failed(self, client: int, sequence: int) -> None:
        """Close an operation that had no effect and never will."""
        self._failed += 1
        self._close(client, sequence, b"", _FAILED_S)

    def unknown(self, client: int, sequence: int) -> None:
        """Give up an operation that may have taken effect, or may still do so."""
        self._unknown += 1
        self._close(client, sequence, b"", _UNKNOWN_S)

    def history(self) -> History:
        """Return all operations, once the clients have stopped. Open ones become unknown."""
        for client, sequence in list(self._sent_s):
            self.unknown(client, sequence)
        self._store()
        operations = self._log.answers() if self._log else NO_ANSWERS
        return History(operations, self._ok, self._failed, self._unknown)

    def _close(self, client: int, sequence: int, reply: bytes, replied_s: float) -> None:
        sent_s = self._sent_s.pop((client, sequence))
        self._pending.append(_ROW.pack(client, sequence, sent_s, replied_s, reply))
        if len(self._pending) >= PENDING_ROWS:
            self._store()

    def _store(self) -> None:
        if self._log and self._pending:
            self._log.add_rows(np.frombuffer(b"".join(self._pending), ANSWER))
        self._pending.clear()


def judge_histories(
    workload: Workload, clocks: Sequence[Sequence[History]], *, is_complete: bool = True
) -> HistoryVerdict:
    """Return whether the histories are linearizable, in the time of one sort for each clock.

    `clocks` holds the histories of the client actors that share each clock. Times of different
    clocks are not compared. Unless `is_complete`, a history is missing, as of a killed client
    actor.
    """
    histories = [history for clock in clocks for history in clock]
    ok = sum(history.ok for history in histories)
    if not isinstance(workload, CheckedWorkload):
        return HistoryVerdict("undecided", reason="the workload has no keys")
    if not ok:
        return HistoryVerdict("undecided", reason="no operation succeeded")
    halvings = max(history.operations.halvings for history in histories)
    parts = [sample(history.operations.rows, workload, halvings) for history in histories]
    clock_of_part = [number for number, clock in enumerate(clocks) for _ in clock]
    rows, clock_of_row = np.concatenate(parts), np.repeat(clock_of_part, list(map(len, parts)))
    attempts = workload.accesses(rows["client"], rows["sequence"], rows["reply"])
    if attempts.repeats_values and not (is_complete and len(set(clock_of_part)) == 1):
        reason = "the workload repeats values, which needs all histories and a single clock"
        return HistoryVerdict("undecided", reason=reason)
    is_ok, is_failed = np.isfinite(rows["replied_s"]), np.isnan(rows["replied_s"])
    attempts = attempts._replace(read=np.where(is_ok, attempts.read, np.uint64(NOTHING)))
    effects = attempts._replace(written=np.where(is_failed, np.uint64(NOTHING), attempts.written))
    is_checked = is_ok & ((effects.written != NOTHING) | (effects.read != NOTHING))
    checked = int(np.count_nonzero(is_checked)) / ok
    for clock in np.unique(clock_of_row):
        # By this clock, the operations of other machines may have happened at any time.
        is_timed = clock_of_row == clock
        sent_s = np.where(is_timed, rows["sent_s"], -np.inf)
        replied_s = np.where(is_timed & is_ok, rows["replied_s"], np.inf)
        if violation := prove_violation(effects, sent_s, replied_s, is_complete=is_complete):
            proof = _proof(violation, rows, attempts, sent_s)
            return HistoryVerdict("not linearizable", checked, violation.reason, proof)
    return HistoryVerdict("linearizable", checked)


def _proof(violation: Violation, rows: Rows, attempts: Accesses, sent_s: Times) -> tuple[str, ...]:
    """Return the sentences of a violation. Times count from the first operation of the clock."""
    shown = set(violation.rows.tolist())
    if len(shown) == 1:  # A read without a write. A failed write may be where its value is from.
        (read,) = shown
        is_same = (attempts.keys == attempts.keys[read]) & (attempts.written == attempts.read[read])
        shown.update(np.flatnonzero(is_same & np.isnan(rows["replied_s"]))[:1].tolist())
    origin_s = sent_s.min(where=np.isfinite(sent_s), initial=np.inf)
    return tuple(
        _sentence(
            rows[row]["client"],
            _action(attempts, row),
            sent_s[row] - origin_s,
            rows[row]["replied_s"] - origin_s,
        )
        for row in sorted(shown, key=lambda row: (sent_s[row], row))
    )


def _sentence(client: int, action: str, sent_s: float, replied_s: float) -> str:
    start = f"At {sent_s:.6f} s" if math.isfinite(sent_s) else "On another machine"
    if math.isnan(replied_s):
        end = "it failed"
    elif math.isinf(replied_s):
        end = "its outcome is unknown"
    else:
        end = f"it returned at {replied_s:.6f} s" if math.isfinite(sent_s) else "it returned"
    return f"{start}, client {client} sent {action}; {end}."


def _action(accesses: Accesses, row: int) -> str:
    key, written, read = accesses.keys[row], accesses.written[row], accesses.read[row]
    if written == NOTHING:
        action = f"a read of key {key}"
    elif written == INITIAL:
        action = f"a delete of key {key}"
    else:
        action = f"a write of value {written} to key {key}"
    if read == NOTHING:
        return action
    return f"{action}, which found {'no value' if read == INITIAL else f'value {read}'}"
