"""Splits a list that a person has typed into its values, and writes values so that they read back.

`--set` and the dashboard's form both use this reader. Commas, spaces and semicolons separate
numbers. But a comma or a space before three digits may also separate thousands, and then the rest
of the list has to decide:

- The sign separates values if it does so elsewhere, as in "1,10,100", and never thousands.
- It separates thousands if it does so elsewhere, as in "1,000, 2,500", and never values.
- In brackets that have no other separator, commas separate values, as in TOML.

Any other such list is refused, and the error shows how to write each of its readings.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from enum import Enum, auto
from itertools import pairwise
from typing import NamedTuple

from actors.notation.spelling import format_number, is_number, parse_number, plain
from experiments.suite.run_config import Value

TEXT_SEPARATOR = "|"
"""Separates texts in the form. Some, such as fault schedules, contain all other separators."""

QUOTED = "\"[^\"]*\"|'[^']*'"
"""A regular expression for quoted text."""


class Reading(NamedTuple):
    """The numbers in a list, each with its unit as it was typed."""

    items: list[str]
    doubt: str = ""
    """What else the writer may have meant, and how to write that."""


def split_numbers(text: str, unit: str, *, are_whole: bool) -> Reading:
    """Return the values in a list of numbers, for a setting with this `unit`.

    Raise ValueError if nothing in the text decides between several readings.
    """
    text = re.sub(" +", " ", plain(text).strip())
    text = re.sub(r" ?(\.\.|:) ?", r"\1", text)  # A range is one word.
    words, signs = _words_and_signs(text.removeprefix("[").removesuffix("]"))
    if not words:
        return Reading([])
    roles = [_role(*neighbours) for neighbours in zip(words, signs, words[1:], strict=False)]
    between_values = {sign for sign, role in zip(signs, roles, strict=True) if role is _Role.VALUES}
    in_numbers = {sign for sign, role in zip(signs, roles, strict=True) if role is _Role.THOUSANDS}
    if text.startswith("[") and between_values <= {","}:
        between_values.add(",")
    else:
        _refuse_decimal_commas(words, signs, roles, are_whole=are_whole)

    as_many = _items(words, signs, roles, {_Role.THOUSANDS})
    as_few = _items(words, signs, roles, {_Role.THOUSANDS, _Role.EITHER})
    open_signs = {sign for sign, role in zip(signs, roles, strict=True) if role is _Role.EITHER}
    _refuse_leading_zeros(as_many)
    if not open_signs:
        return Reading(as_many, _shared_unit(as_many, unit))
    if open_signs <= between_values - in_numbers:
        doubt = "" if _is_ordered(as_many, unit) else _two_readings(as_few, as_many)
        return Reading(as_many, _shared_unit(as_many, unit) or doubt)
    if open_signs <= in_numbers - between_values and between_values:
        return Reading(as_few, _shared_unit(as_few, unit))
    raise ValueError(f"{' '.join(text.split())} {_two_readings(as_few, as_many)}")


def split_texts(text: str) -> list[str]:
    """Return the values in a text field of the form: `a | b`, or `[a, b]` as in `--set`."""
    text = text.strip()
    if text.startswith("[") and text.endswith("]"):
        return [
            name[1:-1] if re.fullmatch(QUOTED, name) else name for name in split_names(text) if name
        ]
    return [item.strip() for item in text.split(TEXT_SEPARATOR) if item.strip()]


def split_names(text: str) -> list[str]:
    """Return the texts between the commas of a list in brackets, with any quotes that they have.

    The comma in "1,000 bytes" does not split. Nor does the one in "1,500", if others have spaces.
    """
    thousands = r"\d{3}" if ", " in text else r"0\d\d"
    name = rf"(?s)(\s*(?:{QUOTED})\s*|.*?)(?<!\d(?=,{thousands}\b)),"
    return [each.strip() for each in re.findall(name, text[1:-1] + ",")]


def with_commas_restored(parts: Sequence[str], names: Collection[str]) -> list[str]:
    """Return a list whose commas are where these `names` have them.

    Parts that make sense only together become one name again, and a part that makes sense only as
    several names is split.
    """
    by_parts = {tuple(part.strip() for part in name.split(",")): name for name in names}
    restored = [name for part in parts for name in _as_names(part, names)]
    for name_parts, name in by_parts.items():
        if all(part in names for part in name_parts):
            continue
        for start in reversed(range(len(restored))):
            if tuple(restored[start : start + len(name_parts)]) == name_parts:
                restored[start : start + len(name_parts)] = [name]
    return restored


def _as_names(part: str, names: Collection[str]) -> list[str]:
    """Split a text that is not itself a name into comma-separated `names`, or else keep it."""
    if part not in names:
        for comma in re.finditer(",", part):
            if (first := part[: comma.start()]) in names:
                rest = _as_names(part[comma.end() :], names)
                if all(each in names for each in rest):
                    return [first, *rest]
    return [part]


def join(values: Sequence[Value]) -> str:
    """Return the form text that splits into these values."""
    if any(isinstance(value, str) for value in values):
        return f" {TEXT_SEPARATOR} ".join(str(value) or "none" for value in values)
    return ", ".join(format_number(float(v)) if isinstance(v, float) else str(v) for v in values)


# --- Signs between numbers ----------------------------------------------------------------------


class _Role(Enum):
    """What a sign separates, judged only by the words beside it."""

    VALUES = auto()
    THOUSANDS = auto()
    EITHER = auto()


_SIGN = re.compile(r"( ?[,;|][ ,;|]*| (?=[\d.+-]))")
"""Any sign that may separate values. The space before a unit does not."""

_BEFORE_THOUSANDS = re.compile(r"[+-]?[1-9]\d{0,2}|0\d\d")
_AFTER_THOUSANDS = re.compile(r"\d{3}(?:\.\d*)?(?:[^\d_'.]\D*)?")
_DIGITS_AND_UNIT = re.compile(r"(.*\d\.?)(\D*)")
_LEADING_ZERO = re.compile(r"0\d")


def _words_and_signs(text: str) -> tuple[list[str], list[str]]:
    """Return the words of a list, and the signs between them. Line ends and quotes are signs."""
    text = " ".join(re.sub('["\n]', ";", text).split()).strip(" ,;|")
    parts = _SIGN.split(text) if text else []
    return parts[::2], parts[1::2]


def _role(before: str, sign: str, after: str) -> _Role:
    fits = _BEFORE_THOUSANDS.fullmatch(before) and _AFTER_THOUSANDS.fullmatch(after)
    if sign not in (",", " ") or not fits:
        return _Role.VALUES
    return _Role.THOUSANDS if _LEADING_ZERO.match(after) else _Role.EITHER


def _items(
    words: Sequence[str], signs: Sequence[str], roles: Sequence[_Role], joining: Collection[_Role]
) -> list[str]:
    """Return the values, if signs with the `joining` roles separate thousands."""
    items = [words[0]]
    for sign, role, word in zip(signs, roles, words[1:], strict=True):
        if role in joining:
            items[-1] += sign + word
        else:
            items.append(word)
    return items


def _refuse_decimal_commas(
    words: Sequence[str], signs: Sequence[str], roles: Sequence[_Role], *, are_whole: bool
) -> None:
    """Raise ValueError for a decimal comma, as in "0,5" or "1,5 kB", but not for "1,2,5"."""
    padded = ["", *signs, ""]
    for index, (before, after) in enumerate(pairwise(words)):
        is_lone_comma = [sign == "," for sign in padded[index : index + 3]] == [False, True, False]
        match = _DIGITS_AND_UNIT.fullmatch(after)
        if not (is_lone_comma and roles[index] is _Role.VALUES and match):
            continue
        digits, unit = match.groups()
        if (before + digits).isdecimal() and (unit or not are_whole):
            readings = _two_readings([f"{before}.{after}"], [before + unit, after])
            raise ValueError(f"{before},{after} {readings}")


def _refuse_leading_zeros(items: Sequence[str]) -> None:
    """Raise ValueError for the rest of a number such as "0,05" or "1000,000"."""
    for before, item in pairwise(items):
        if _LEADING_ZERO.match(item):
            raise ValueError(
                f"{item} after {before} is unclear: write decimals with a point, and begin no "
                "value with a zero"
            )


# --- Other readings -----------------------------------------------------------------------------


def _two_readings(as_few: Sequence[str], as_many: Sequence[str]) -> str:
    few, many = (", ".join(map(without_thousands, items)) for items in (as_few, as_many))
    return f'is ambiguous: write "{few}" or "{many}"'


def without_thousands(number: str) -> str:
    """Return a number without the signs that separate its thousands."""
    return re.sub(r"(?<=\d)[, ](?=\d)", "", number)


def remarks_on_number(text: str) -> Iterator[str]:
    """Yield how a number such as 64,128 is read, which may be meant as a list or as a fraction."""
    if is_number(text) and (number := without_thousands(text)) != text:
        yield f"{text} is read as one value, {number}"


def _is_ordered(items: Sequence[str], unit: str) -> bool:
    """Return whether numbers rise or fall, as in most lists. Other words do not count."""
    numbers = [number for item in items if (number := _number(item, unit)) is not None]
    steps = list(pairwise(numbers))
    return all(one < other for one, other in steps) or all(one > other for one, other in steps)


def _shared_unit(items: Sequence[str], unit: str) -> str:
    """Return the doubt about a list such as "1, 2, 4 kB", whose unit may be meant for all values.

    There is none about "512, 1 kB, 2 kB", which repeats its unit. Nor is there about
    "20, 100, 1 kB", which is in order only as it is written.
    """
    scaled = [item for item in items if _number(f"1{_unit_of(item)}", unit) not in (None, 1)]
    if len(scaled) != 1:
        return ""
    (item,) = scaled
    earlier = items[: items.index(item)]
    bare = [each for each in earlier if not _unit_of(each) and _number(each, unit)]
    if not bare or bare[-1] != earlier[-1]:
        return ""
    as_shared = [each + _unit_of(item) if each in bare else each for each in items]
    if _is_ordered(items, unit) and not _is_ordered(as_shared, unit):
        return ""
    return (
        f"may mean the unit of {item} for {bare[-1]}, too: "
        "write a unit after each value, or after none"
    )


def _unit_of(item: str) -> str:
    match = _DIGITS_AND_UNIT.fullmatch(item)
    return match[2] if match else ""


def _number(item: str, unit: str) -> float | None:
    try:
        return parse_number(item, unit)
    except ValueError:
        return None
