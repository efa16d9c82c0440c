"""Judges a history of registers as Jepsen stores it: EDN maps, or the lines of its log.

    {:process 0, :type :invoke, :f :cas, :value [1 2]}
    INFO  jepsen.util - 0	:invoke	:cas	[1 2]

The functions are `:read`, `:write` and `:cas`, and a register is `nil` at first. With keys, each
value is a pair `[key value]`, or an event has a `:key`. Events are in the order of real time.
"""

import re
from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

import edn_format
import numpy as np

from actors.plugins.spelling import counted
from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict.history_verdict import HistoryVerdict, judge_operations
from actors.protocols.verdict.operations import FAILED_S, READER, UNKNOWN_S, Operations, Wording
from experiments.errors import InputError, brief

BYTES_MAX = 20_000_000
"""A larger file would take minutes to parse."""

_TYPES, _FUNCTIONS = ("invoke", "ok", "fail", "info"), ("read", "write", "cas")
_LOG_EVENT = re.compile(
    r"(?:^|\s)(-?\d+|:\S+)\s+:(invoke|ok|fail|info)\b\s*(?::(\S+))?\s*"
    r'(\[(?:[^\[\]]|\[[^\[\]]*\])*\]|"[^"]*"|[\[({#][^\t]*|\S*)(.*)'
)
"""A process, a type, a function, a value, and an error, which may be any text."""
_SKIPPED = re.compile(r'("(?:[^"\\]|\\.)*")|;.*|(?<!#)#(?![{_:#])[^\s\[({"]+')
"""Strings, which stay; comments; and tags such as that of `#jepsen.history.Op{...}`."""


class Event(NamedTuple):
    """The beginning or the end of an operation."""

    line: int
    process: object
    type: str
    f: str
    value: Any
    rest: Mapping[str, Any]
    """Its further fields, such as `key`, `node` and `error`."""
    time: int = 0
    """Its place among the events. Several may share a line."""


class _BadLine(ValueError):  # noqa: N818 # It becomes an InputError.
    def __init__(self, line: int, reason: str) -> None:
        super().__init__(f"line {line}: {brief(reason)}")


def judge_file(path: Path) -> HistoryVerdict:
    """Return the verdict on the history in a file. Raise InputError."""
    try:
        with path.open("rb") as file:
            content = file.read(BYTES_MAX + 1)
        if len(content) > BYTES_MAX:
            raise ValueError(f"must be at most {BYTES_MAX // 10**6} MB; split it by keys")
        is_utf_16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))
        text = content.decode("utf-16" if is_utf_16 else "utf-8-sig", errors="replace")
        events = [*_events(re.sub(r"\r\n?", "\n", text))]
        names = _Names([each.line for each in events])
        operations = _operations(events, names)
    except (OSError, ValueError) as error:
        raise InputError(f"{path}: {getattr(error, 'strerror', None) or error}") from error
    verdict, has_compared = _judge(operations, names), operations.written == NOTHING
    has_compared &= operations.excluded != NOTHING
    if verdict.proof and has_compared.any():  # To Jepsen itself, :fail only means "no effect".
        if (surer := _judge(operations.take(~has_compared), names)).proof:
            return surer
        doubt = "if each :cas that ends in :fail without an :error has found another value"
        return verdict._replace(reason=f"{verdict.reason}, {doubt}")
    return verdict._replace(reason=verdict.reason or _contents(operations))


def _judge(operations: Operations, names: "_Names") -> HistoryVerdict:
    writes = operations.take((operations.written != NOTHING) & ~np.isnan(operations.replied_s))
    # Sorting is exact only for plain reads and writes of unique values.
    is_plain = INITIAL not in writes.written and (writes.read == NOTHING).all()
    is_plain &= (operations.excluded == NOTHING).all()
    is_unique = len({*zip(writes.keys, writes.written, strict=True)}) == len(writes.keys)
    ok = int(np.isfinite(operations.replied_s).sum())
    return judge_operations(operations, names, ok=ok, repeats_values=not (is_plain and is_unique))


def _contents(operations: Operations) -> str:
    """Return what was checked. A history in which nothing is read is trivially linearizable."""
    whole = counted(len(operations.keys), "operation")
    registers, observed = counted(len({*operations.keys}), "register"), operations.observes.sum()
    unknown = f"{np.isinf(operations.replied_s).sum():,} had an unknown outcome"
    return f"{whole} on {registers}, of which {observed:,} observed a value and {unknown}"


# --- Events -------------------------------------------------------------------------------------


def _events(text: str) -> Iterator[Event]:
    """Yield the events of clients, and not those of the nemesis."""
    bare = _SKIPPED.sub(lambda found: found[1] or "", text)
    is_edn = re.match(r"[\s\[(]*\{", bare)
    times = count()
    for event in _of_edn(bare) if is_edn else _of_log(text):
        if isinstance(event.process, int) and 0 <= event.process < 1 << 63:
            if event.type not in _TYPES:
                raise _BadLine(event.line, ":type must be :invoke, :ok, :fail or :info")
            if event.f not in _FUNCTIONS:
                raise _BadLine(event.line, f":f must be :read, :write or :cas, not :{event.f}")
            yield event._replace(time=next(times))
        elif not isinstance(event.process, edn_format.Keyword):
            raise _BadLine(event.line, "needs a :process, which is a number from 0, or :nemesis")


def _of_edn(text: str) -> Iterator[Event]:
    # Finding the maps first gives each its line, also for the errors of the parser.
    maps, depth, start, line = [], 0, 0, 1
    for token in re.finditer(r'"(?:[^"\\]|\\.)*"|[{}]|[^\s,{}"]+|"', text):
        if depth == 0 and token[0].strip("[]()"):
            line, start = line + text.count("\n", start, token.start()), token.start()
            if token[0] != "{":
                raise _BadLine(line, "must be a map, such as {:process 0, :type :invoke, :f :read}")
        depth += (token[0] == "{") - (token[0] == "}")
        if depth == 0 and token[0] == "}":
            maps.append((line, text[start : token.end()]))
    if depth:
        raise _BadLine(line, "a map must end with }")
    for (line, _), (found,) in zip(maps, _parsed(maps), strict=True):
        fields = {_name(key): value for key, value in found.items()}
        kind, f = _name(fields.get("type")), _name(fields.get("f"))
        yield Event(line, fields.get("process"), kind, f, fields.get("value"), fields)


def _of_log(text: str) -> Iterator[Event]:
    """Yield the events among the lines of a log. The value may be followed by an error."""
    lines = ((at, _LOG_EVENT.search(line)) for at, line in enumerate(text.split("\n"), 1))
    events = [(at, found) for at, found in lines if found and not found[1].startswith(":")]
    values = _parsed([(at, found[4]) for at, found in events])
    for (at, found), (value, *_) in zip(events, (each or [None] for each in values), strict=True):
        yield Event(at, int(found[1]), found[2], found[3] or "", value, {"error": found[5].strip()})


def _parsed(texts: Sequence[tuple[int, str]]) -> list[Sequence[Any]]:
    """Return the elements in each text, which has the number of its line.

    Each call of the parser takes milliseconds. So texts are only taken apart to find an error.
    """
    lists = "".join(f"({text}\n)" for _, text in texts)
    with suppress(Exception):  # It has many kinds of errors, and none names the line.
        if len(found := edn_format.loads_all(lists, write_ply_tables=False)) == len(texts):
            return [*found]
    if len(texts) == 1:
        raise _BadLine(texts[0][0], f"must be valid EDN: {' '.join(texts[0][1].split())}")
    return _parsed(texts[: len(texts) // 2]) + _parsed(texts[len(texts) // 2 :])


def _name(keyword: object) -> str:
    return str(getattr(keyword, "name", keyword))


# --- Operations ---------------------------------------------------------------------------------


class _Names(Wording):
    """Numbers the keys, values and nodes of a file. It knows the line of each event."""

    def __init__(self, lines: Sequence[int]) -> None:
        super().__init__()
        self._lines = lines
        self._numbers: dict[tuple[bool, Hashable], int] = {(False, None): INITIAL}

    def number(self, element: Hashable) -> int:
        """Return the number of an element. Python alone would take `true` for 1."""
        return self._numbers.setdefault((isinstance(element, bool), element), len(self._numbers))

    def name(self, number: int) -> str:
        return brief(str(edn_format.dumps([*self._numbers][number][1])))

    def key(self, number: int) -> str:
        return "the register" if number == INITIAL else super().key(number)

    def host(self, number: int) -> str:
        return self.name(number).strip('"')

    def moment(self, time_s: float) -> str:
        return f"on line {self._lines[int(time_s)]}"


def _operations(events: Sequence[Event], names: _Names) -> Operations:
    """Pair each invocation with its end. One without an end is unknown."""
    invocations = [each for each in events if each.type == "invoke"]
    if not events:
        raise ValueError("has no operations; it must have Jepsen's EDN maps, or its log lines")
    has_keys = any(map(_has_key, invocations))
    begun: dict[object, Event] = {}
    pairs = []
    for event in events:
        if event.type == "invoke":
            if (earlier := begun.setdefault(event.process, event)) is not event:
                raise _BadLine(event.line, f"its process must first end line {earlier.line}")
        else:
            if (first := begun.pop(event.process, None)) is None or first.f != event.f:
                raise _BadLine(event.line, f"needs an :invoke of :{event.f} by its process before")
            pairs.append((first, event))
    pairs += [(each, each._replace(type="info")) for each in begun.values()]
    columns = zip(*(_row(*pair, names, has_keys=has_keys) for pair in pairs), strict=True)
    types: tuple[type[Any], ...] = (*[np.uint64] * 4, np.float64, np.float64, np.int64, np.int64)
    return Operations(*map(np.array, columns, types))


def _has_key(invocation: Event) -> bool:
    """Return whether a value must be `[key value]`. That of a write may be any pair."""
    if invocation.f == "write" or not _is_pair(invocation.value):
        return False
    key, value = invocation.value
    return invocation.f == "read" or (_is_pair(value) and key is not None and not _is_pair(key))


def _is_pair(value: object) -> bool:
    return isinstance(value, Sequence) and not isinstance(value, str) and len(value) == 2


def _row(first: Event, last: Event, names: _Names, *, has_keys: bool) -> tuple[float, ...]:
    """Return the columns of `Operations` for an invocation and its end."""
    told = last if first.f == "read" and last.type == "ok" else first
    key = first.rest.get("key", first.rest.get("register"))
    key, value = _pair(told, "[key value]") if has_keys else (key, told.value)
    written = read = NOTHING
    excluded = INITIAL if last.type == "ok" and last.rest.get("existed") else NOTHING
    replied_s = {"ok": last.time, "fail": FAILED_S, "info": UNKNOWN_S}[last.type]
    if first.f == "cas":
        read, written = map(names.number, _pair(told._replace(value=value), "[expected new]"))
        has_error = last.rest.get("error") or last.rest.get("exception")
        if last.type == "fail" and not (has_error or isinstance(last.value, edn_format.Keyword)):
            written, read, excluded, replied_s = NOTHING, NOTHING, read, last.time
    elif first.f == "write":
        written = names.number(value)
    elif last.type == "ok":
        read = names.number(value)
    host = NO_HOST if last.rest.get("node") is None else names.number(last.rest["node"])
    client = READER if last.rest.get("final?") else first.process
    assert isinstance(client, int)
    return names.number(key), written, read, excluded, first.time, replied_s, client, host


def _pair(event: Event, form: str) -> Sequence[Any]:
    if not _is_pair(event.value):
        raise _BadLine(event.line, f"the value of this :{event.f} must be {form}")
    return [*event.value]
