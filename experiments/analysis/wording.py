"""Fills in the sentences of a warning, for one run or for a group of runs.

A template is whole sentences, with names of columns in braces. In a group, a number becomes its
range, and a text becomes its alternatives. A sentence is left out if one of its values is unknown.

    {lag_ms:.2f}          0.13, or 0.10 to 0.13
    {lag_ms.max:.2f}      the highest value; there are also `.min`, and `.first` for the first run
    {nodes:node|nodes}    the singular or the plural
    {runs}, {points}      "the run" or "3 runs"; {count} is the size of the group alone

Without these, the warning about a group begins with "In 3 runs". Templates lack the last full stop,
as the column `words` does.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

Facts = Mapping[Any, Any]
"""The values of one run, by column."""

_TEXTS_MAX = 3
"""How many alternatives a sentence lists."""


class Words(str):
    """The warning about one run. It keeps its `facts`, which the warning about a group needs."""

    __slots__ = ("facts",)
    facts: Facts


def columns(template: str) -> list[str]:
    """Return the columns that a template names."""
    return sorted({*_names(template)} - {"count", "runs", "points"})


def of_run(template: str, facts: Facts) -> Words:
    """Return the warning about one run."""
    words = Words(of_group(template, [facts], 1))
    words.facts = facts
    return words


def of_group(template: str, group: Sequence[Facts], count: int) -> str:
    """Return the warning about a group of runs, which are `count` runs or points."""
    values = {
        name: _Values([run[name] for run in group if _is_known(run[name])])
        for name in columns(template)
    }
    unknown = {name for name, each in values.items() if not each.known}
    whom = {f"{e}s": f"the {e}" if count == 1 else f"{count:,} {e}s" for e in ("run", "point")}
    if count > 1 and whom.keys().isdisjoint(_names(template)):
        template = f"In {{runs}}, {template[0].lower()}{template[1:]}"
    sentences = (each for each in template.split(". ") if unknown.isdisjoint(_names(each)))
    text = ". ".join(sentences).format(count=_Values([count]), **whom, **values)
    return text[:1].upper() + text[1:]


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
        singular, is_noun, plural = spec.partition("|")
        if is_noun:
            return singular if {*self.known} == {1} else plural
        if not isinstance(self.first, str):
            return " to ".join(dict.fromkeys(format(end, spec) for end in (self.min, self.max)))
        texts = [*dict.fromkeys(format(text, spec) for text in self.known)]
        return " or ".join(texts if len(texts) <= _TEXTS_MAX else [*texts[:_TEXTS_MAX], "others"])


def _is_known(value: object) -> bool:
    return value == value and value not in ("", None)  # noqa: PLR0124 # Only nan differs from itself.


def _names(template: str) -> list[str]:
    return re.findall(r"\{(\w+)", template)
