"""Fills in the sentences of a warning, for one run or for a group of runs.

A template is whole sentences, with names of columns in braces. In a group, a number becomes its
range, and a text becomes its alternatives. A sentence is left out if one of its values is unknown.

    {lag_ms:.2f}          0.13, or 0.10 to 0.13
    {lag_ms.max:.2f}      the highest value; there are also `.min`, and `.first` for the first run
    {nodes:node|nodes}    the singular or the plural
    {count}               the size of the group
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


class Wording(NamedTuple):
    """The templates of a warning: what was observed, and what that means for the result.

    Both lack the last full stop, as the column `words` does.
    """

    one: str
    several: str

    @property
    def columns(self) -> list[str]:
        """The columns that the templates name."""
        return sorted({*_names(self.one), *_names(self.several)} - {"count"})

    def of_run(self, facts: Facts) -> Words:
        """Return the warning about one run."""
        words = Words(_filled(self.one, [facts], 1))
        words.facts = facts
        return words

    def of_group(self, group: Sequence[Facts], count: int) -> str:
        """Return the warning about a group of runs, which are `count` runs or points."""
        return _filled(self.one if count == 1 else self.several, group, count)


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


def _filled(template: str, group: Sequence[Facts], count: int) -> str:
    values = {
        name: _Values([run[name] for run in group if _is_known(run[name])])
        for name in {*_names(template)} - {"count"}
    }
    unknown = {name for name, each in values.items() if not each.known}
    sentences = (each for each in template.split(". ") if unknown.isdisjoint(_names(each)))
    return ". ".join(sentences).format(count=f"{count:,}", **values)


def _is_known(value: object) -> bool:
    return value == value and value not in ("", None)  # noqa: PLR0124 # Only nan differs from itself.


def _names(template: str) -> list[str]:
    return re.findall(r"\{(\w+)", template)
