"""Fills in the sentences of a warning, for one run or for a group of runs.

A template is whole sentences, with column names in braces. In a group, a number becomes its range,
and a text becomes its alternatives. A sentence is left out if one of its values is unknown.

    {lag_ms:.2f}          0.13, or 0.10 to 0.13
    {lag_ms.max:.2f}      the highest value; there are also `.min`, and `.first` for the first run
    {nodes:node|nodes}    the singular or the plural
    {runs}, {points}      "the run" or "3 runs"; {count} is the size of the group alone

If a template has neither {runs} nor {points}, the warning about a group begins with "In 3 runs".
Templates lack the last full stop, like the column `words`.
"""

import math
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

Facts = Mapping[Any, Any]
"""The values of one run, by column."""

_TEXTS_MAX = 3
"""How many alternatives a sentence lists."""

_SUBJECTS = {"runs": "run", "points": "point"}
"""The fields that stand for the group itself, each with its singular."""


class WarningText(str):
    """The warning about one run. It keeps its `facts`, which the warning about a group needs."""

    __slots__ = ("facts",)
    facts: Facts


def columns(template: str) -> list[str]:
    """Return the columns that a template names."""
    return sorted(_fields(template) - {"count", *_SUBJECTS})


def of_run(template: str, facts: Facts) -> WarningText:
    """Return the warning about one run."""
    warning = WarningText(of_group(template, [facts], 1))
    warning.facts = facts
    return warning


def of_group(template: str, group: Sequence[Facts], count: int) -> str:
    """Return the warning about a group of `count` runs or points."""
    values = {
        column: _Values([run[column] for run in group if _is_known(run[column])])
        for column in columns(template)
    }
    if count > 1 and _fields(template).isdisjoint(_SUBJECTS):
        template = "In {runs}, " + template[0].lower() + template[1:]
    unknown = {column for column in values if not values[column].known}
    known_sentences = [
        sentence for sentence in template.split(". ") if _fields(sentence).isdisjoint(unknown)
    ]
    text = ". ".join(known_sentences).format(count=_Values([count]), **_subjects(count), **values)
    return text[:1].upper() + text[1:]


def _subjects(count: int) -> dict[str, str]:
    """Return the texts of the fields `_SUBJECTS` for a group of this size."""
    if count == 1:
        return {plural: f"the {singular}" for plural, singular in _SUBJECTS.items()}
    return {plural: f"{count:,} {plural}" for plural in _SUBJECTS}


class _Values(NamedTuple):
    """The known values that the runs of a group have in one column."""

    known: list[Any]

    @property
    def first(self) -> Any:
        return self.known[0]

    @property
    def min(self) -> Any:
        return min(self.known)

    @property
    def max(self) -> Any:
        return max(self.known)

    def __format__(self, spec: str) -> str:
        if "|" in spec:
            singular, plural = spec.split("|")
            return singular if set(self.known) == {1} else plural
        if isinstance(self.first, str):
            return self._alternatives(spec)
        return self._range(spec)

    def _alternatives(self, spec: str) -> str:
        texts = list(dict.fromkeys(format(text, spec) for text in self.known))
        if len(texts) > _TEXTS_MAX:
            texts[_TEXTS_MAX:] = ["others"]
        return " or ".join(texts)

    def _range(self, spec: str) -> str:
        low = format(self.min, spec)
        high = format(self.max, spec)
        return low if low == high else f"{low} to {high}"


def _is_known(value: object) -> bool:
    if isinstance(value, float):
        return not math.isnan(value)
    return value not in ("", None)


def _fields(template: str) -> set[str]:
    """Return the names of all fields in a template."""
    return set(re.findall(r"\{(\w+)", template))
