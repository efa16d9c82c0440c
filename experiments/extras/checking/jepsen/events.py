"""Reads the events of a history in any of the three forms in which Jepsen's users store them.

    {:process 0, :type :invoke, :f :cas, :value [1 2]}
    {"process": 0, "type": "invoke", "f": "cas", "value": [1, 2]}
    INFO  jepsen.util - 0	:invoke	:cas	[1 2]

The forms above are EDN (Clojure's notation for data), JSON, and the lines of Jepsen's log.
A client, or `process`, invokes an operation, which then completes as `ok`, as `fail`, or as `info`
if its outcome is unknown. The *nemesis* is the process that injects faults.

Events are in real-time order. Fields that an `Event` lacks are ignored. A file must hold one test:
the next begins with new registers, so both together would show false violations.
"""

import json
import math
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from msgspec import Struct

from actors.notation.text_files import HISTORY, decode
from experiments.extras.checking.jepsen import edn
from experiments.extras.checking.jepsen.edn import Element, LineError


class Event(Struct, frozen=True):
    """The invocation or completion of a client's operation."""

    line: int
    process: int
    type: str
    """One of invoke, ok, fail and info."""
    f: str
    """The function: read, write or cas."""
    value: Element
    key: Element
    """The register, if the event names it in a field of its own."""
    node: Element
    """The server that the client used, if the event names it."""
    has_error: bool
    has_compared: bool
    """Whether a failed compare-and-set states that it has found another value."""
    has_existed: bool
    """Whether a write states that it has replaced a value other than nil."""
    is_final: bool
    """Whether this is one of the final reads, which follow all other operations."""


class EventFile(NamedTuple):
    """The clients' events in a file, without the nemesis."""

    events: list[Event]
    is_json: bool


def read_events(path: Path) -> EventFile:
    """Return the events in a file. Raise OSError or ValueError."""
    text = _read_text(path)
    events = []
    has_nemesis = False
    for line, fields in _until_time_restarts(_until_index_restarts(_records(text))):
        if _is_of_nemesis(fields):
            has_nemesis = True
        else:
            events.append(_to_event(line, fields))
    if not (events or has_nemesis):
        raise ValueError(
            "has no operations of clients; it must have Jepsen's events as EDN, as JSON, "
            "or as the lines of its log"
        )
    return EventFile(events, _is_json(text))


def _read_text(path: Path) -> str:
    text = decode(HISTORY.read(path), errors="replace")
    return re.sub(r"\x1b\[[0-9;]*m", "", text)  # A log may have colour codes.


# --- Fields -------------------------------------------------------------------------------------

_Fields = Mapping[Any, Any]
"""The fields of an event by their names, which have no colon."""

_Record = tuple[int, _Fields]
"""The first line of an event, and its fields."""

_START_PARTS = 10
"""The start of a history is the first `1 / _START_PARTS` of its duration."""

_TYPES = ("invoke", "ok", "fail", "info")
_FUNCTIONS = ("read", "write", "cas")


def _until_index_restarts(records: Iterable[_Record]) -> Iterator[_Record]:
    """Yield records. Raise LineError where the `:index`, which counts a test's events, restarts."""
    has_counted = True
    first: Any = None
    last: Any = None
    for line, fields in records:
        index: Any = fields.get("index")
        has_counted = has_counted and type(index) is int
        if has_counted and last is not None and index <= last:
            can_begin = _strip_keyword(fields.get("type")) == "invoke" or _is_of_nemesis(fields)
            if can_begin and index <= first < last:
                raise _second_test(line)
            has_counted = False  # The index of this file means something else.
        if first is None:
            first = index
        last = index
        yield line, fields


def _until_time_restarts(records: Iterable[_Record]) -> Iterator[_Record]:
    """Yield records. Raise LineError where the `:time` of a client's invocations restarts.

    A client invokes one operation after the other, while different clients may be logged out of
    order. A clock may be set back a little, so the time must fall to the start of the history.
    """
    last_times: dict[int, float] = {}  # By client.
    start, end = math.inf, -math.inf
    for line, fields in records:
        process, time = fields.get("process"), fields.get("time")
        is_invocation = _strip_keyword(fields.get("type")) == "invoke"
        if is_invocation and type(process) is int and isinstance(time, int | float):
            has_fallen = time < last_times.get(process, time)
            if has_fallen and (time - start) * _START_PARTS <= end - start:
                raise _second_test(line)
            last_times[process] = time
            start, end = min(start, time), max(end, time)
        yield line, fields


def _second_test(line: int) -> LineError:
    return LineError(line, "a second test begins here; split the file, and judge each test alone")


def _is_of_nemesis(fields: _Fields) -> bool:
    """Return whether an event is the nemesis's, or an `info` from another named process.

    Clients have numbers, not names.
    """
    process = fields.get("process")
    if not isinstance(process, edn.Keyword | str):
        return False
    kind = _strip_keyword(fields.get("type"))
    return bool(_strip_keyword(process) == "nemesis" or kind == "info")


def _to_event(line: int, fields: _Fields) -> Event:
    process = fields.get("process")
    kind = _strip_keyword(fields.get("type"))
    function = _strip_keyword(fields.get("f"))
    if type(process) is not int or not 0 <= process < 1 << 63:
        raise LineError(line, "needs a :process, which is a number from 0, or :nemesis")
    if kind not in _TYPES:
        raise LineError(line, ":type must be :invoke, :ok, :fail or :info")
    if function not in _FUNCTIONS:
        given = edn.to_text(fields.get("f"))
        raise LineError(line, f":f must be :read, :write or :cas, not {given}")
    return Event(
        line,
        process,
        kind,
        function,
        value=fields.get("value"),
        key=fields.get("key", fields.get("register")),
        node=fields.get("node"),
        has_error=_is_set(fields.get("error")) or _is_set(fields.get("exception")),
        has_compared=_is_set(fields.get("compared")),
        has_existed=_is_set(fields.get("existed")),
        is_final=_is_set(fields.get("final?")),
    )


def _strip_keyword(element: object) -> Any:
    """Return the name of a keyword or a symbol. Other elements stay as they are."""
    return getattr(element, "name", element)


def _is_set(flag: object) -> bool:
    return bool(flag) and flag != edn.FALSE


# --- Forms --------------------------------------------------------------------------------------

_HEAD_CHARACTERS = 1 << 20
"""The first event, which shows the form of a file, must begin within this many characters."""

_JSON_START = re.compile(r'[\s\[]*\{\s*"[^"]*"\s*:\s*(?:["\d\[{-]|null|true|false)')
"""Brackets, and then an object up to the first character of its first value."""
_EDN_START = re.compile(r"[\s,\[(]*(?:(?:;.*\n|#[\w.:/-]+)[\s,\[(]*)*\{")
"""Brackets, comments and tags such as `#jepsen.history.Op`, and then a map."""

_JSON_RECORD = re.compile(r"[^\s,\[\]]")
"""The first character of the next object, after white space, commas and an array's brackets."""
_JSON_ELEMENTS = ("f", "value", "key", "register", "node")
"""The fields that are compared or shown, and must therefore be elements of EDN."""

_LOG_EVENT = re.compile(r"(?:^|\s)(-?\d+)\s+:(invoke|ok|fail|info)\b\s*(?::(\S+))?(.*)")
"""The process of a client, a type, a function, and the rest of the line."""
_LOG_TEST = re.compile(r"jepsen\.core\b[\s:-]*Running test")
"""What Jepsen logs when a test begins."""


def _records(text: str) -> Iterator[_Record]:
    """Detect the form of a text. Return the first line and the fields of each of its events."""
    if _is_json(text):
        return _json_records(text)
    if _EDN_START.match(text, 0, _HEAD_CHARACTERS):
        return _edn_records(text)
    return _log_records(text)


def _is_json(text: str) -> bool:
    return bool(_JSON_START.match(text, 0, _HEAD_CHARACTERS))


def _edn_records(text: str) -> Iterator[_Record]:
    for line, item in edn.read_items(text):
        record = item.element if isinstance(item, edn.Tagged) else item
        if not isinstance(record, edn.Map):
            example = "{:process 0, :type :invoke, :f :read, :value nil}"
            raise LineError(line, f"must be a map with a value for each key, such as {example}")
        yield line, {_strip_keyword(key): value for key, value in record.items()}


def _json_records(text: str) -> Iterator[_Record]:
    """Yield the objects of an array, or of JSON Lines."""
    decoder = json.JSONDecoder(strict=False)
    line = 1
    start = end = 0
    while match := _JSON_RECORD.search(text, end):
        line += text.count("\n", start, match.start())
        start = match.start()
        try:
            record, end = decoder.raw_decode(text, start)
            fields = _json_fields(record)
        except json.JSONDecodeError as error:
            raise LineError(error.lineno, f"must be valid JSON: {error.msg}") from error
        except RecursionError as error:
            raise LineError(line, edn.TOO_DEEP) from error
        except ValueError as error:
            raise LineError(line, str(error)) from error
        yield line, fields


def _json_fields(record: object) -> _Fields:
    if not isinstance(record, dict):
        example = '{"process": 0, "type": "invoke", "f": "read", "value": null}'
        raise ValueError(f"must be an object, such as {example}")
    for name in _JSON_ELEMENTS:
        if name in record:
            record[name] = edn.as_in_json(edn.from_python(record[name]))
    return record


def _log_records(text: str) -> Iterator[_Record]:
    """Yield the client events in a log.

    Any text after the value is the error that the operation has reported.

    The nemesis is left out. So a log whose other lines have an unknown form has no events at all.
    """
    has_events = False
    next_test_line = 0  # Where a test begins after earlier events.
    for line, content in enumerate(text.split("\n"), 1):
        match = _LOG_EVENT.search(content)
        if not match:
            if has_events and _LOG_TEST.search(content):
                next_test_line = line
            continue
        if next_test_line:
            raise _second_test(next_test_line)
        has_events = True
        number, kind, function, rest = match.groups()
        try:
            process, _ = edn.read_first(number)
            value, after = edn.read_first(rest)
        except LineError as error:
            raise LineError(line, error.reason) from error
        fields = {"process": process, "type": kind, "f": function, "value": value}
        yield line, fields | {"error": after.strip()}
