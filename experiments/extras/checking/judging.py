"""Judges whether a register history in Jepsen's format is linearizable.

The verdict can depend on how two kinds of events are interpreted, and then has a remark about that:

- A read of nil. Knossos, Jepsen's checker, ignores every nil read, and so accepts a register that
  has lost its only write. Here a nil read counts, unless no register can ever be nil.
- A *bare failure*: a compare-and-set that fails without an error. As in Knossos, it is ignored by
  default. With `failed_cas="observed"`, it shows that the register lacked the expected value.

`Operations` is a table with a numpy array for each column. Values are numbered: `INITIAL` is the
first value of a register, and `NOTHING` means that an operation has read or written none.
`replied_s` is NaN for a failed operation, and infinite if its outcome is unknown.
"""

import math
import shlex
from pathlib import Path
from typing import Literal, get_args

import numpy as np
from numpy.typing import NDArray

from actors.notation.formatting import counted
from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict.history_verdict import HistoryVerdict, judge_operations
from actors.protocols.verdict.operations import Operations
from experiments.errors import ArgumentError, InputError
from experiments.extras.checking.jepsen import edn
from experiments.extras.checking.jepsen.events import read_events
from experiments.extras.checking.jepsen.registers import FileWording, RegisterHistory, to_operations

FailedCas = Literal["ignored", "observed"]
"""Whether a compare-and-set that fails without an error has found another value."""

_IF_OBSERVED = "if each :cas that ends in :fail without an :error has found another value"


def judge_file(
    path: Path, *, initial: object = None, failed_cas: FailedCas = "ignored"
) -> HistoryVerdict:
    """Return the verdict on the history in a file. Raise InputError.

    `initial` is the first value of every register. A text is read as EDN, or else is a string.
    """
    if failed_cas not in get_args(FailedCas):
        raise ArgumentError("failed_cas", failed_cas, "must be ignored or observed")
    first_value = _initial_value(initial)
    try:
        events, is_json = read_events(path)
        history = to_operations(events, edn.as_in_json(first_value) if is_json else first_value)
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error
    except ValueError as error:
        raise InputError(f"{path}: {error}") from error

    is_ignored = _ignored_reads(history)
    verdict = _judge_history(_without_observations(history, is_ignored), failed_cas)
    if is_ignored.any():
        reads = counted(int(is_ignored.sum()), "read")
        return _with_remark(verdict, f"As in Knossos, {reads} of nil did not count")
    return verdict


def _initial_value(given: object) -> edn.Element:
    """Return the value that a user means. A shell has removed the quotes of a string."""
    try:
        if not isinstance(given, str):
            return edn.from_python(given)
        element, rest = edn.read_first(given)
    except edn.LineError as error:
        raise ArgumentError("initial", given, error.reason) from error
    except ValueError as error:
        raise ArgumentError("initial", given, str(error)) from error
    if given.strip() in ("nil", "null", "None"):
        return None
    is_word = isinstance(element, edn.Symbol) and element not in (edn.TRUE, edn.FALSE)
    if is_word or element is None or rest.strip():
        return given
    return element


# --- Interpretations ----------------------------------------------------------------------------


def _judge_history(history: RegisterHistory, failed_cas: FailedCas) -> HistoryVerdict:
    """Return the verdict, with a remark if observing the bare failures would change it."""
    stated = _judge(history.operations, history.wording)
    if stated.proof:
        return _explain_violation(stated, history)
    if np.isnan(history.bare_failures_s).all():
        return stated
    observed = _judge(history.with_failures_observed(), history.wording)
    if failed_cas == "observed":
        if observed.proof:
            return observed._replace(reason=f"{observed.reason}, {_IF_OBSERVED}")
        return observed
    if observed.proof:
        remark = f"There is a violation {_IF_OBSERVED}; --failed-cas observed shows it"
        return _with_remark(stated, remark)
    return stated


def _judge(operations: Operations, wording: FileWording) -> HistoryVerdict:
    writes = operations.take((operations.written != NOTHING) & ~np.isnan(operations.replied_s))
    # A fast check by sorting is exact only for plain reads and writes of unique values. Any other
    # history needs a search.
    is_plain = (
        INITIAL not in writes.written
        and (writes.read == NOTHING).all()
        and (operations.excluded == NOTHING).all()
    )
    distinct = set(zip(writes.keys.tolist(), writes.written.tolist(), strict=True))
    can_sort = is_plain and len(distinct) == len(writes.keys)
    answered = int(np.isfinite(operations.replied_s).sum())
    verdict = judge_operations(operations, wording, ok=answered, repeats_values=not can_sort)
    return verdict._replace(reason=verdict.reason or _describe_contents(operations))


def _nil_reads(history: RegisterHistory) -> NDArray[np.bool_]:
    """Return which operations are reads that have returned nil."""
    operations = history.operations
    has_found_nil: NDArray[np.bool_] = operations.read == history.wording.no_value
    is_read: NDArray[np.bool_] = operations.written == NOTHING
    return has_found_nil & is_read


def _ignored_reads(history: RegisterHistory) -> NDArray[np.bool_]:
    """Return which operations are reads of nil that do not count, because no register can be nil.

    In that case, nil means that the client has learned nothing.
    """
    nil = history.wording.no_value
    if nil == INITIAL or nil in history.operations.written:
        return np.zeros(len(history.operations.keys), np.bool_)
    return _nil_reads(history)


def _without_observations(history: RegisterHistory, reads: NDArray[np.bool_]) -> RegisterHistory:
    """Return a history in which some reads have returned nothing."""
    read = np.where(reads, np.uint64(NOTHING), history.operations.read)
    return history._replace(operations=history.operations._replace(read=read))


# --- Remarks ------------------------------------------------------------------------------------


def _with_remark(verdict: HistoryVerdict, sentence: str) -> HistoryVerdict:
    return verdict._replace(reason=f"{verdict.reason}. {sentence}")


def _describe_contents(operations: Operations) -> str:
    """Return what was checked. A history in which nothing is read is trivially linearizable."""
    if not len(operations.keys):
        return "no client has sent an operation, so there was nothing to check"
    whole = counted(len(operations.keys), "operation")
    registers = counted(len(np.unique(operations.keys)), "register")
    observed = f"{operations.observes.sum():,} observed a value"
    unknown = f"{np.isinf(operations.replied_s).sum():,} had an unknown outcome"
    return f"{whole} on {registers}, of which {observed} and {unknown}"


def _explain_violation(verdict: HistoryVerdict, history: RegisterHistory) -> HistoryVerdict:
    """Add a remark to a violation that Knossos would accept, or that the input may explain."""
    if lookalikes := history.wording.values.lookalikes() or history.wording.keys.lookalikes():
        one, other = lookalikes
        verdict = _with_remark(verdict, f"{one} and {other} differ in EDN, so they do here, too")
    nil_reads = _nil_reads(history)
    if nil_reads.any():
        as_knossos = _without_observations(history, nil_reads)
        if _judge(as_knossos.operations, history.wording).decision == "linearizable":
            return _with_remark(verdict, "This rests on a read of nil, which Knossos would ignore")
    early = _value_before_writes(history.operations)
    if early is None:
        return verdict
    value = history.wording.name(early)
    advice = f"if registers start with it, use --initial {shlex.quote(value)}"
    return _with_remark(verdict, f"A client found {value} before any write of it; {advice}")


def _value_before_writes(operations: Operations) -> int | None:
    """Return a value that may be the true initial value of the registers, or None.

    A client has read it before any write of it was sent, and possibly before any write to its key.
    The value that was assumed to be the initial one does not count.
    """
    keys, written, read, _, sent_s, replied_s, *_ = (column.tolist() for column in operations)
    offered_s: dict[tuple[int, int], float] = {}  # When each value of a key was first sent.
    changed_s: dict[int, float] = {}  # When the first write of each key was acknowledged.
    for row in np.flatnonzero(operations.written != NOTHING).tolist():
        write = keys[row], written[row]
        offered_s[write] = min(sent_s[row], offered_s.get(write, math.inf))
        if math.isfinite(replied_s[row]):
            changed_s[keys[row]] = min(replied_s[row], changed_s.get(keys[row], math.inf))
    has_found = (operations.read != NOTHING) & (operations.read != INITIAL) & operations.observes
    for row in np.flatnonzero(has_found).tolist():
        may_precede_all_writes = sent_s[row] < changed_s.get(keys[row], math.inf)
        precedes_its_write = replied_s[row] < offered_s.get((keys[row], read[row]), math.inf)
        if may_precede_all_writes and precedes_its_write:
            return int(read[row])
    return None
