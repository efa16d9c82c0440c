"""Reads ranges of numbers: `3..7`, `3..11:2` with a step, and `1..1024:x4` with a factor."""

import logging
import math
import re
from typing import Any

from msgspec.inspect import FloatType, IntType

from actors.notation.formatting import counted
from actors.notation.spelling import UNITS, parse_number, plain
from experiments.errors import InputError, quoted
from experiments.suite.run_config import KINDS, setting_unit

_log = logging.getLogger(__name__)

VALUES_MAX = 10_000

_RANGE = re.compile(r"(?P<first>.+?)\.\.(?P<last>[^:.][^:]*)(?::\s*(?P<times>[xX*])?(?P<step>.+))?")
_FORMS = "must be a range such as 3..7, 3..11:2 or 1..1024:x4"
_ROUNDING = 1e-9
"""The rounding tolerance at the end of a range, in steps."""


def with_ranges_expanded(key: str, value: Any) -> Any:
    """Return the value or list of a setting, with the values of each range. Raise InputError."""
    items = value if isinstance(value, list) else [value]
    lists: list[list[Any]] = []
    value_count = 0
    try:
        for item in items:
            lists.append(expand(key, item) if is_range(key, item) else [item])
            value_count += len(lists[-1])
            if value_count > VALUES_MAX:
                raise ValueError(f"a setting may have at most {VALUES_MAX:,} values")
    except ValueError as error:
        raise InputError(f"{key} = {quoted(value)}: {error}") from error
    if not any(is_range(key, item) for item in items):
        return value
    for item, values in zip(items, lists, strict=True):
        if is_range(key, item) and (remark := _remark(key, item, len(values))):
            _log.warning("%s = %s: %s", key, item, remark)
    return [item for values in lists for item in values]


def is_range(key: str, value: object) -> bool:
    """Return whether a value of a setting is meant as a range."""
    is_of_numbers = isinstance(KINDS.get(key), IntType | FloatType)
    return is_of_numbers and isinstance(value, str) and ".." in value


def expand(key: str, text: str) -> list[float]:
    """Return the values of a range, up to and including its end. Raise ValueError."""
    match = _RANGE.fullmatch(plain(text).strip())
    if match is None:
        raise ValueError(_FORMS)
    unit = setting_unit(key)
    try:
        first, last = parse_number(match["first"], unit), parse_number(match["last"], unit)
        step = parse_number(match["step"] or "1", "" if match["times"] else unit)
    except ValueError as error:
        raise ValueError(_FORMS) from error
    if first and _has_unit(match["last"]) and not _has_unit(match["first"]):
        raise ValueError("a range needs a unit at both ends, or at neither")
    is_counted = type(first) is type(last) is int and not _has_unit(match["last"])
    if not (match["step"] or is_counted):
        raise ValueError("this range needs a step, as in 0.5..2:0.5 or 1kB..4kB:1kB")
    if not first <= last:
        raise ValueError("a range must begin with its smaller end")
    if match["times"]:
        if not (step > 1 and first > 0):
            raise ValueError("a range with a factor must begin above 0, and the factor exceed 1")
        values = [first * step**index for index in _indices(math.log(last / first, step))]
    elif step > 0:
        _refuse_ambiguous_step(match, unit, last - first)
        values = [first + step * index for index in _indices((last - first) / step)]
    else:
        raise ValueError("the step of a range must exceed 0")
    return [_as_typed(value) for value in values]


def _step_in_unit_of_ends(match: re.Match[str], unit: str) -> str:
    """Return a bare step with the unit of the range's end, or "" if that changes nothing."""
    step = (match["step"] or "").strip()
    if match["times"] or not step or _has_unit(step):
        return ""
    with_unit = step + re.split(r"\d", match["last"])[-1].strip()
    return with_unit if parse_number(with_unit, unit) != parse_number(step, unit) else ""


def _refuse_ambiguous_step(match: re.Match[str], unit: str, span: float) -> None:
    """Refuse a bare step that gives one value or thousands, but fits the unit of the ends."""
    if not (with_unit := _step_in_unit_of_ends(match, unit)):
        return
    as_read, as_meant = parse_number(match["step"], unit), parse_number(with_unit, unit)
    if as_read < as_meant <= span or as_meant <= span < as_read:
        raise ValueError(
            f"the step needs a unit, as in {match['first']}..{match['last']}:{with_unit}"
        )


def _remark(key: str, text: str, value_count: int) -> str:
    """Say how a valid range was read, if its author may have meant something else."""
    match = _RANGE.fullmatch(plain(text).strip())
    assert match is not None
    unit = setting_unit(key)
    if _step_in_unit_of_ends(match, unit):
        unit_name = next((name for name, size in UNITS[unit].items() if size == 1), "")
        step = f"{match['step']} {unit_name}".strip()
        return f"the step is read as {step}, which gives {counted(value_count, 'value')}"
    if value_count == 1 and match["first"].strip() != match["last"].strip():
        return "the step exceeds the range, which leaves only its first value"
    return ""


def _has_unit(number: str) -> bool:
    return not number.strip()[-1].isdigit()


def _indices(steps: float) -> range:
    if not steps < VALUES_MAX:
        raise ValueError(
            f"a range may have {VALUES_MAX:,} values; give a larger step, as in 1..9:2"
        )
    return range(math.floor(steps + _ROUNDING) + 1)


def _as_typed(value: float) -> float:
    """Return a number without the error of adding steps such as 0.1, and a whole one as an int."""
    rounded = value if isinstance(value, int) else float(f"{value:.12g}")
    return int(rounded) if rounded == int(rounded) else rounded
