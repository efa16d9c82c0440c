"""Records what clients have observed, and judges whether these histories are linearizable.

Simulated runs, runs on Ray and external systems such as etcd all use this module. The check itself
is in `linearizability`. The client actors of a protocol keep their answered requests themselves.
For an external system, they each have a `HistoryRecorder`, and report every operation to it:

    recorder = HistoryRecorder(workload, config.client_actors)
    recorder.sent(client, sequence, now)              # Before the first byte leaves.
    recorder.ok(client, sequence, reply, now, host)   # Or:
    recorder.failed(client, sequence)                 # It surely had no effect, and never will. Or:
    recorder.unknown(client, sequence)                # A timeout, a broken connection, any doubt.

The operation is the command that `workload.commands` returns for (client, sequence), and `reply` is
what the workload's service would reply: for `kv`, a status byte and the value. A compare-and-set
that finds another value is *ok*. After an unknown outcome, go on with the next sequence number: a
second attempt could take effect twice. Only if the system deduplicates may a client retry, and
then it reports the last outcome alone.

At the end, the caller collects the histories, grouped by the machines' clocks. It also reads the
written keys back, because their final values reveal lost writes:

    histories = Histories(workload, [[first, second], [third]])
    verdict = histories.judge(read(histories.to_read_back()))

The store must be empty at first.
"""

import struct
from collections.abc import Sequence
from typing import Literal, NamedTuple, cast

import numpy as np

from actors.protocols.clients.answer_log import (
    ANSWER,
    NO_ANSWERS,
    NO_HOST,
    PENDING_ROWS,
    AnswerLog,
    Answers,
    Rows,
    sample,
)
from actors.protocols.execution.accesses import NOTHING
from actors.protocols.execution.service import (
    REPLY_PREFIX_BYTES,
    CheckedWorkload,
    ReadBackWorkload,
    Workload,
)
from actors.protocols.verdict.linearizability import can_search, decide
from actors.protocols.verdict.operations import (
    FAILED_S,
    READER,
    UNKNOWN_S,
    Operations,
    Places,
    Violation,
    Wording,
)
from actors.protocols.verdict.safety_check import OK

NO_KEYS = "the workload has no keys"
"""Why the verdict on a service such as `null` is undecided."""

READ_BACK_KEYS_MAX = 20_000
"""The most keys that are read back, as an even sample. That takes an external system seconds."""

KEPT_OPERATIONS_MAX = 20_000
"""The longest history that is kept whole. Otherwise only the violation's key is kept."""

_ROW = struct.Struct(f"=IIddh{REPLY_PREFIX_BYTES}s")
"""A row of `ANSWER`."""

_WORST_FIRST = ("not linearizable", "undecided", "linearizable")


class History(NamedTuple):
    """The operations of one client actor, and how many had each outcome."""

    operations: Answers = NO_ANSWERS
    ok: int = 0
    failed: int = 0
    unknown: int = 0


class HistoryVerdict(NamedTuple):
    """Whether a history of operations is linearizable, and the proof if it is not.

    `paxoscope.judge` returns this. It is truthy only if the history is certainly linearizable, so
    an undecided verdict is falsy.
    """

    decision: Literal["linearizable", "not linearizable", "undecided"]
    """The verdict. It is "undecided" if the check could neither prove nor rule out a violation."""
    checked: float = 0.0
    """The share of the ok operations that were checked completely, 0 to 1.

    A write counts only if its key was read later.
    """
    reason: str = ""
    """What the violation is, why the verdict is undecided, or what a file contains."""
    proof: tuple[str, ...] = ()
    """A sentence for each operation that proves the violation, in invocation order."""
    history: Operations | None = None
    """If it is not linearizable: the operations, covering at least the violating key."""

    @property
    def safety(self) -> str:
        """The violation with its proof in one line, or "ok" if none was found."""
        if self.decision != "not linearizable":
            return OK
        return " ".join((f"{self.decision}: {self.reason}.", *self.proof))

    def __bool__(self) -> bool:
        return self.decision == "linearizable"

    def __repr__(self) -> str:
        """Return the decision with its reason, and the proof, a sentence a line."""
        first = ": ".join(filter(None, (self.decision, self.reason)))
        return "\n  ".join((first, *self.proof))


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

    def ok(self, client: int, sequence: int, reply: bytes, now: float, host: int = NO_HOST) -> None:
        """Close an operation that has taken effect. The first 9 bytes of `reply` are enough."""
        self._ok += 1
        self._close(client, sequence, now, host, reply)

    def failed(self, client: int, sequence: int) -> None:
        """Close an operation that had no effect and never will."""
        self._failed += 1
        self._close(client, sequence, FAILED_S)

    def unknown(self, client: int, sequence: int) -> None:
        """Give up an operation that may have taken effect, or may still do so."""
        self._unknown += 1
        self._close(client, sequence, UNKNOWN_S)

    def history(self) -> History:
        """Return all operations, once the clients have stopped. Open ones become unknown."""
        for client, sequence in list(self._sent_s):
            self.unknown(client, sequence)
        self._store()
        operations = self._log.answers() if self._log else NO_ANSWERS
        return History(operations, self._ok, self._failed, self._unknown)

    def _close(
        self, client: int, sequence: int, replied_s: float, host: int = NO_HOST, reply: bytes = b""
    ) -> None:
        sent_s = self._sent_s.pop((client, sequence))
        self._pending.append(_ROW.pack(client, sequence, sent_s, replied_s, host, reply))
        if len(self._pending) >= PENDING_ROWS:
            self._store()

    def _store(self) -> None:
        if self._log and self._pending:
            self._log.add_rows(np.frombuffer(b"".join(self._pending), ANSWER))
        self._pending.clear()


class Histories:
    """The operations of all client actors of a run.

    `clocks` holds the histories of the client actors that share each clock. Times of different
    clocks are not compared. Unless `is_complete`, operations are missing, as of a killed client
    actor.
    """

    def __init__(
        self, workload: Workload, clocks: Sequence[Sequence[History]], *, is_complete: bool = True
    ) -> None:
        histories = [history for clock in clocks for history in clock]
        self._workload, self._is_complete = workload, is_complete
        self._ok = sum(history.ok for history in histories)
        self._rows = NO_ANSWERS.rows
        if isinstance(workload, CheckedWorkload) and self._ok:
            # A log that grows too long drops the operations of half of its keys. Only the keys that
            # all logs have kept can be checked.
            logs = [history.operations for history in histories]
            self._halvings = max(log.halvings for log in logs)
            sampled_logs = [sample(log.rows, workload, self._halvings) for log in logs]
            clock_of_log = [number for number, clock in enumerate(clocks) for _ in clock]
            self._clock_of_row = np.repeat(clock_of_log, [len(rows) for rows in sampled_logs])
            self._rows = np.concatenate(sampled_logs)
            self._operations, self._repeats_values = _to_operations(workload, self._rows)

    def to_read_back(self) -> Rows:
        """Return a row for each key to read back. `workload.read_back()` turns rows into reads."""
        if not (len(self._rows) and isinstance(self._workload, ReadBackWorkload)):
            return NO_ANSWERS.rows
        writes = np.flatnonzero(self._operations.written != NOTHING)
        _, first_of_key = np.unique(self._operations.keys[writes], return_index=True)
        stride = 1 + len(first_of_key) // (READ_BACK_KEYS_MAX + 1)
        return self._rows[writes[first_of_key[::stride]]]

    def judge(self, read_back: Rows = NO_ANSWERS.rows, *, unanswered: int = 0) -> HistoryVerdict:
        """Return the verdict on the histories.

        `read_back` has the requests of `to_read_back` that got a reply, and `unanswered` is the
        number of the others.
        """
        if not isinstance(self._workload, CheckedWorkload):
            return HistoryVerdict("undecided", reason=NO_KEYS)
        if not self._ok:
            return HistoryVerdict("undecided", reason="no operation succeeded")
        if not len(self._rows):
            return HistoryVerdict("undecided", reason="a single key had too many operations")
        clocks = np.unique(self._clock_of_row)
        # Each verdict checks the operations that one clock has timed, so their shares add up.
        verdicts = [self._judge_by_clock(clock, read_back) for clock in clocks]
        checked = sum(verdict.checked for verdict in verdicts)
        worst = min(verdicts, key=lambda verdict: _WORST_FIRST.index(verdict.decision))
        if worst.decision == "linearizable" and (
            doubt := self._reason_for_doubt(checked, unanswered)
        ):
            return HistoryVerdict("undecided", checked, doubt)
        return worst._replace(checked=checked)

    def _judge_by_clock(self, clock: int, read_back: Rows) -> HistoryVerdict:
        operations = self._operations_timed_by(clock, read_back)
        origin_s = operations.sent_s.min(where=np.isfinite(operations.sent_s), initial=np.inf)
        return judge_operations(
            operations,
            Wording(origin_s),
            ok=self._ok,
            repeats_values=self._repeats_values,
            is_complete=self._is_complete,
        )

    def _reason_for_doubt(self, checked: float, unanswered: int) -> str:
        """Return why histories without a violation are still undecided, or nothing."""
        if unanswered:
            return f"{unanswered:,} of the written keys could not be read back after the load"
        if not checked:
            return "no operation returned a value"
        if self._halvings:
            return "there were too many operations to keep those of all keys"
        return ""

    def _operations_timed_by(self, clock: int, read_back: Rows) -> Operations:
        """Return the operations as one clock has timed them, and then the reads after the load."""
        operations = self._operations
        is_timed = self._clock_of_row == clock
        # If a request is sent at the very time at which a reply arrives, the replied operation came
        # first. So move each sending later by the smallest step, but not beyond its own reply.
        sent_s = np.fmin(np.nextafter(operations.sent_s, np.inf), operations.replied_s)
        # By this clock, the operations of other machines may have happened at any time.
        has_failed = np.isnan(operations.replied_s)  # `FAILED_S` is NaN, and must stay.
        operations = operations._replace(
            sent_s=np.where(is_timed, sent_s, -np.inf),
            replied_s=np.where(is_timed | has_failed, operations.replied_s, UNKNOWN_S),
        )
        if not len(read_back):
            return operations
        times_s = np.append(operations.sent_s, operations.replied_s)
        read_back = read_back.copy()
        after_load_s = times_s[np.isfinite(times_s)].max() + 1
        read_back["sent_s"] = read_back["replied_s"] = after_load_s
        final_reads, _ = _to_operations(
            cast(ReadBackWorkload, self._workload).read_back(), read_back
        )
        final_reads.clients[:] = READER
        return Operations(
            *map(np.concatenate, zip(operations.columns, final_reads.columns, strict=True))
        )


def _to_operations(workload: CheckedWorkload, rows: Rows) -> tuple[Operations, bool]:
    """Return rows as operations, and whether their values repeat."""
    accesses = workload.accesses(rows["client"], rows["sequence"], rows["reply"])
    nothing = np.uint64(NOTHING)
    is_ok = np.isfinite(rows["replied_s"])
    # What a compare-and-set expects is known even without its reply.
    knows_read = is_ok if accesses.compares is None else is_ok | accesses.compares
    excluded = nothing if accesses.excluded is None else accesses.excluded
    operations = Operations(
        keys=accesses.keys,
        written=accesses.written,
        read=np.where(knows_read, accesses.read, nothing),
        excluded=np.where(is_ok, excluded, nothing),
        sent_s=rows["sent_s"].copy(),
        replied_s=rows["replied_s"].copy(),
        clients=rows["client"].astype(np.int64),
        hosts=rows["host"].astype(np.int64),
    )
    return operations, accesses.repeats_values


def judge_operations(
    attempts: Operations,
    wording: Wording,
    *,
    ok: int,
    repeats_values: bool,
    is_complete: bool = True,
) -> HistoryVerdict:
    """Return the verdict on operations, which may include failed ones.

    `ok` is the number of successful operations, of which the verdict gives the checked share.
    """
    has_failed = np.isnan(attempts.replied_s)
    operations = attempts.take(~has_failed) if has_failed.any() else attempts
    if not len(operations.keys):
        return HistoryVerdict("linearizable")
    violation, open_rows = decide(
        operations, repeats_values=repeats_values, is_complete=is_complete
    )
    checked = _count_checked(operations, open_rows) / max(1, ok)
    if violation:
        rows_of_attempts = np.flatnonzero(~has_failed)[violation.rows]
        violation = violation._replace(rows=rows_of_attempts)
        return _verdict_with_proof(violation, attempts, wording, checked)
    if not len(open_rows):
        return HistoryVerdict("linearizable", checked)
    if can_search(operations, is_complete=is_complete):
        reason = f"the search reached its bound at {wording.key(operations.keys[open_rows[0]])}"
    else:
        reason = "its workload needs a search, and that needs all client actors, on one machine"
    return HistoryVerdict("undecided", checked, reason)


def _count_checked(operations: Operations, open_rows: Places) -> int:
    """Count the successful operations of the load that observed a value, or wrote before a read."""
    observes = operations.observes
    keys, key_of_row = np.unique(operations.keys, return_inverse=True)
    last_read_s = np.full(len(keys), -np.inf)
    np.maximum.at(last_read_s, key_of_row[observes], operations.replied_s[observes])
    is_read_later = (operations.written != NOTHING) & (operations.sent_s <= last_read_s[key_of_row])
    is_checked = (observes | is_read_later) & np.isfinite(operations.replied_s)
    is_checked[open_rows] = False
    return int(np.count_nonzero(is_checked & (operations.clients != READER)))


def _verdict_with_proof(
    violation: Violation, attempts: Operations, wording: Wording, checked: float
) -> HistoryVerdict:
    """Return the verdict on a violation, with a sentence for each operation that proves it.

    If the violation is a read of a value that only failed writes wrote, one of them is added.
    """
    last = violation.rows[-1]
    has_key = attempts.keys == attempts.keys[last]
    proof_rows = set(violation.rows.tolist())
    if attempts.read[last] != NOTHING:
        writes_of_value = np.flatnonzero(has_key & (attempts.written == attempts.read[last]))
        if len(writes_of_value) and np.isnan(attempts.replied_s[writes_of_value]).all():
            proof_rows.add(writes_of_value.item(0))
    rows = sorted(proof_rows, key=lambda row: (attempts.sent_s[row], row))
    proof = tuple(wording.sentence(attempts, row) for row in rows)
    reason = wording.reason(violation, attempts)
    history = attempts.take(has_key) if len(attempts.keys) > KEPT_OPERATIONS_MAX else attempts
    return HistoryVerdict("not linearizable", checked, reason, proof, history)
