"""Splits a list that a person has typed into its values, and writes values so that they read back.

Commas, spaces and semicolons separate numbers. But commas and spaces also separate thousands, and
a comma may be a decimal point. A text with two readings is refused, and the error shows how to
write each of them. Texts such as a fault schedule contain all of these, so a bar separates them.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise

from actors.plugins.spelling import format_number, is_number, parse_number, plain
from experiments.suite.run_config import Value

TEXT_SEPARATOR = "|"

_CLEAR_SEPARATOR = re.compile(r"[;|\n]|,\s|\s,|(?<=[^\d\s,.])[\s,]+(?=[\d.+-])")
"""What cannot lie within one number. The last alternative follows a unit, as in "1kB 2kB"."""

_DIGITS_AND_UNIT = re.compile(r"(.*\d\.?)(\D*)")
_THOUSANDS = re.compile(r"[1-9]\d{0,2}(?:(?:,\d{3})+|(?: \d{3})+)(?:\.\d*)?")
_DECIMAL_COMMA = re.compile(r"\d+,\d+")
_LEADING_ZERO = re.compile(r"0\d")


def split_texts(text: str) -> list[str]:
    """Return the values in a list of texts."""
    return [item.strip() for item in text.split(TEXT_SEPARATOR) if item.strip()]


def split_numbers(text: str, unit: str, *, are_whole: bool) -> list[str]:
    """Return the values in a list of numbers, each with its unit as it was typed.

    `unit` is that of the setting. Raise ValueError if the text has several readings.
    """
    text = plain(text).strip().removeprefix("[").removesuffix("]").replace('"', "")
    parts = (" ".join(part.strip(" ,").split()) for part in _CLEAR_SEPARATOR.split(text))
    items = [item for part in parts if part for item in _split_part(part, are_whole=are_whole)]
    _refuse_shared_unit(items, unit)
    return items


def join(values: Sequence[Value]) -> str:
    """Return the text that is split into these values."""
    if any(isinstance(value, str) for value in values):
        return f" {TEXT_SEPARATOR} ".join(str(value) or "none" for value in values)
    return ", ".join(format_number(float(v)) if isinstance(v, float) else str(v) for v in values)


def _split_part(part: str, *, are_whole: bool) -> Iterator[str]:
    """Yield the numbers in a text in which a bare comma or a space may lie between digits."""
    match = _DIGITS_AND_UNIT.fullmatch(part)
    numbers = re.split("[, ]", match[1]) if match else []
    if match is None or len(numbers) == 1 or not all(map(is_number, numbers)):
        yield part  # The reader of the setting says what is wrong with it, if anything.
        return
    digits, unit = match.groups()
    # No number of a list begins with a zero, so "1,000" has only one reading.
    may_be_list = not any(_LEADING_ZERO.match(number) for number in numbers)
    as_list = ", ".join(number + unit for number in numbers)
    if _THOUSANDS.fullmatch(digits):
        if may_be_list:
            raise _two_readings(part, "".join(numbers) + unit, as_list)
        yield part
    elif _DECIMAL_COMMA.fullmatch(digits) and (unit or not are_whole or not may_be_list):
        raise _two_readings(part, ".".join(numbers) + unit, as_list)
    elif may_be_list:
        yield from numbers[:-1]
        yield numbers[-1] + unit
    else:
        raise ValueError(f"{part} is unclear: write a comma and a space between the values")


def _two_readings(text: str, as_one: str, as_list: str) -> ValueError:
    return ValueError(f'{text} may be one value or several: write "{as_one}" or "{as_list}"')


def _refuse_shared_unit(items: Sequence[str], unit: str) -> None:
    """Raise ValueError for a list such as "1, 2, 4 kB", whose unit may be meant for all values.

    A list such as "512, 1 kB, 2 kB" repeats its unit, and so has only one reading.
    """
    scaled = [item for item in items if _is_scaled(item, unit)]
    if len(scaled) != 1:
        return
    for earlier, item in pairwise(items):
        if item in scaled and earlier[-1].isdigit():
            raise ValueError(
                f"the unit of {item} may be meant for {earlier}, too: "
                "write a unit after each value, or after none"
            )


def _is_scaled(item: str, unit: str) -> bool:
    """Return whether a number has a valid unit, which is not that of its setting."""
    match = _DIGITS_AND_UNIT.fullmatch(item)
    try:
        return match is not None and parse_number(f"1{match[2]}", unit) != 1
    except ValueError:
        return False
