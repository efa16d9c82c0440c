"""Reads *overrides*: values that replace settings of a suite, or lists of values to run in turn.

`from_python` reads them from keyword arguments, and `from_texts` from `--set key=value` on the
command line. Both only choose the type of a value, for which `KINDS` has the type of each setting.
The values are checked later, with the suite. `remarks` and `remarks_on_python` say how doubtful
texts were read.
"""

import math
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from os import PathLike, fspath
from typing import Any, SupportsFloat

from msgspec.inspect import FloatType, IntType, StrType

from actors.notation.formatting import counted
from actors.notation.spelling import is_number, plain
from experiments.errors import ArgumentError, InputError, brief, quoted
from experiments.suite import value_lists
from experiments.suite.run_config import KINDS, Value, setting_unit
from experiments.suite.toml_text import read_toml

Overrides = Mapping[str, Value | list[Value]]
"""The new value of each setting, or a list of values to sweep.

The key `case` is special. A suite can have *cases*, which are named sets of settings, and this key
has the names of those to run.
"""

_SingleValue = str | PathLike[str] | SupportsFloat
Setting = _SingleValue | Iterable[_SingleValue]
"""The value of a setting in Python: a string, a path or a number, or several of them to sweep."""


def from_python(settings: Mapping[str, Setting]) -> Overrides:
    """Return the overrides that keyword arguments mean. Raise ArgumentError for other types."""
    return {key: _read_setting(key, value) for key, value in settings.items()}


def _read_setting(key: str, given: Any) -> Value | list[Value]:
    value = _from_numpy(given)
    if isinstance(value, Iterable) and not isinstance(value, str | bytes | Mapping):
        return [_read_single_value(key, item) for item in value]
    return _read_single_value(key, value)


def _from_numpy(given: Any) -> Any:
    """Convert a numpy or pandas array or number to a Python one. Other values stay."""
    return given.tolist() if hasattr(given, "tolist") else given


def _read_single_value(key: str, given: Any) -> Value:
    value = _from_numpy(given)
    if isinstance(value, PathLike):
        value = fspath(value)
    if not isinstance(value, str | int | float):
        raise ArgumentError(key, given, "must be a text, a number, or a list of these")
    if isinstance(KINDS.get(key), StrType):
        return str(value)
    if isinstance(value, float) and not isinstance(KINDS.get(key), FloatType):
        # numpy.logspace and numpy.geomspace give whole numbers as floats, with rounding errors.
        is_whole = math.isfinite(value) and math.isclose(value, round(value), rel_tol=1e-12)
        return round(value) if is_whole else value
    return value


def from_texts(texts: Iterable[str]) -> Overrides:
    """Parse `key=value` with a TOML value or plain text, as `--set` takes it. Raise InputError.

    Of several values for one key, the last counts.
    """
    return {key: _parse_value(key, value) for key, value in map(_key_and_value, texts)}


def selection(option: str, texts: Iterable[str]) -> dict[str, list[Any]]:
    """Return all values that a repeated `option` gives to each setting. Raise InputError."""
    selected: dict[str, list[Any]] = {}
    for text in texts:
        if "=" not in text:
            raise InputError(f"{option} {quoted(text)}: must be KEY=VALUE, such as replicas=5")
        key, value = _key_and_value(text)
        selected.setdefault(key, []).extend(as_list(_parse_value(key, value)))
    return selected


def remarks(texts: Iterable[str]) -> Iterator[str]:
    """Yield how `from_texts` reads each text that may mean something else. Raise InputError."""
    for key, value in map(_key_and_value, texts):
        if not isinstance(KINDS.get(key), IntType | FloatType):
            continue
        if _is_typed_list(value):
            items, doubt = _split_numbers(key, value)
            if doubt:
                values = counted(len(items), "value")
                yield f"{key}={value} is read as {values}: {'; '.join(items)}. It {doubt}"
        elif is_number(value) and (number := value_lists.without_thousands(value)) != value:
            yield (
                f"{key}={value} is read as one value, {number}. "
                f"To run several, write them in brackets: '{key}=[{_as_several(value)}]'"
            )


def remarks_on_python(overrides: Overrides) -> Iterator[str]:
    """Yield how each text from Python is read that may mean something else, such as "64,128"."""
    for key, value in overrides.items():
        is_text_setting = isinstance(KINDS.get(key), StrType) or key in ("name", "description")
        if isinstance(value, str) and not is_text_setting:
            yield from (f"{key} = {remark}" for remark in value_lists.remarks_on_number(value))


def _as_several(number: str) -> str:
    """Return a number such as 64,128 as a list, or else an example of a list."""
    *parts, last = re.split(r"[, ](?=\d)", number)
    if any(part.startswith("0") for part in (*parts, last)):
        return "10, 20"
    unit = last.lstrip("0123456789.")
    return ", ".join([*(part + unit for part in parts), last])


def _key_and_value(text: str) -> tuple[str, str]:
    key, equals, value = (part.strip() for part in text.partition("="))
    if not equals:
        raise InputError(f"--set {quoted(text)}: must be key=value")
    return key, value


def _parse_value(key: str, text: str) -> Any:
    """Read a value as TOML or without quotes, also in a list such as [jpaxos, spaxos]."""
    is_of_numbers = isinstance(KINDS.get(key), IntType | FloatType)
    if is_of_numbers and _is_typed_list(text):
        return [_parse_toml(key, item) for item in _split_numbers(key, text).items]
    value = _parse_toml(key, text)
    if value == text and _is_flat_list(text):
        return [_parse_toml(key, name) for name in value_lists.split_names(text)]
    return value


def _is_flat_list(text: str) -> bool:
    return text.startswith("[") and text.endswith("]") and "[" not in text[1:]


def _is_typed_list(text: str) -> bool:
    """Return whether a text is a list of numbers, unless it is TOML in which each has quotes."""
    if not _is_flat_list(text):
        return False
    has_bare_numbers = bool(re.sub(value_lists.QUOTED, "", plain(text)).strip("[], \n"))
    return has_bare_numbers or not isinstance(_parse_toml("", text), list)


def _split_numbers(key: str, text: str) -> value_lists.Reading:
    are_whole = isinstance(KINDS[key], IntType)
    try:
        return value_lists.split_numbers(text, setting_unit(key), are_whole=are_whole)
    except ValueError as error:
        raise InputError(f"{key}: {brief(str(error))}") from error


def _parse_toml(key: str, text: str) -> Any:
    """Return a text's TOML value if its type fits the setting, or else the text."""
    # `KINDS` lacks misspelt keys, and top-level keys, such as `repeats`. Their
    # values stay text here, and are refused or converted when the suite is read.
    is_text = key not in KINDS or isinstance(KINDS[key], StrType)
    with suppress(ValueError):
        value = read_toml(f"value = {text}")["value"]
        if _has_usable_type(value, is_text):
            return value
    return text


def _has_usable_type(toml_value: object, is_text: bool) -> bool:
    """Return whether to accept what TOML made of a value. Dates and tables are not accepted."""
    if is_text:  # For a setting that takes text, 100 and true are strings, not a number and a bool.
        return all(isinstance(item, str) for item in as_list(toml_value))
    return isinstance(toml_value, str | int | float | list)


def as_list(value: Any) -> list[Any]:
    """Return the values of an override, which may have only one."""
    return value if isinstance(value, list) else [value]
