"""What a user chooses about a figure: its x axis, its panels, a filter, and its scales."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, fields
from difflib import get_close_matches
from typing import Any, Self

import numpy as np
import pandas as pd

from dashboards.figures.drawing.curves import LATENCIES
from experiments.analysis import KEYS
from experiments.errors import InputError
from experiments.schema import CHOSEN, Variant, as_asked, with_variants
from experiments.suite import AUTO, one_of
from experiments.text import format_value

PERCENTILES = tuple(sorted([*LATENCIES, "p90"]))
"""The percentiles that some figure can show."""


@dataclass(frozen=True)
class View:
    """A user's choices. The figure decides any that are left out.

    Raises InputError for a choice that no results could allow.
    """

    x: str = ""
    """The setting along the lines. It is on the x axis, unless that shows a measure."""
    rows: str = ""
    """The setting with a row of panels for each of its values."""
    columns: str = ""
    """The setting with a column of panels for each of its values."""
    where: Mapping[str, Any] = field(default_factory=dict)
    """The value or values to draw, per setting. They are stored as tuples.

    A number may be given as text, and "auto" stands for what a search has chosen.
    """
    percentile: str = ""
    log_x: bool | None = None
    log_y: bool | None = None

    def __post_init__(self) -> None:
        if not isinstance(self.where, Mapping):
            raise InputError(f"where {self.where!r}: must map settings to values")
        object.__setattr__(self, "where", {k: _as_tuple(v) for k, v in self.where.items()})
        places = {"x": self.x, "rows": self.rows, "columns": self.columns}
        placed = [(place, key) for place, key in places.items() if key]
        for place, key in [*placed, *(("where", key) for key in self.where)]:
            if key not in KEYS:
                raise InputError(f"{place} {key!r}: must be a setting, {such_as(key, KEYS)}")
        for index, (place, key) in enumerate(placed):
            for other_place, other_key in placed[:index]:
                if key == other_key:
                    raise InputError(f"{place} {key!r}: must differ from {other_place}")
        for key, values in self.where.items():
            if not values:
                raise InputError(f"where {key}: must have at least one value")
        if self.percentile and self.percentile not in PERCENTILES:
            advice = one_of(self.percentile, PERCENTILES)
            raise InputError(f"percentile {self.percentile!r}: {advice}")
        for name, scale in {"log_x": self.log_x, "log_y": self.log_y}.items():
            if scale not in (None, True, False):
                raise InputError(f"{name} {scale!r}: must be True or False")

    def __hash__(self) -> int:
        return hash(repr(self))

    @classmethod
    def taken_from(cls, options: dict[str, Any]) -> Self:
        """Remove the keyword arguments that are choices of a view, and return that view."""
        given = {each.name: options.pop(each.name, None) for each in fields(cls)}
        return cls(**{name: value for name, value in given.items() if value is not None})

    def is_shown(self, table: pd.DataFrame) -> np.ndarray[Any, np.dtype[np.bool_]]:
        """Return whether each run or point passes `where`. Raises InputError if none does."""
        shown = np.ones(len(table), bool)
        if not self.where:
            return shown
        table = with_variants(table)
        asked = as_asked(table)
        for key, wanted in self.where.items():
            if key not in table:
                raise InputError(f"where {key}: this figure cannot be filtered by it")
            passes = np.zeros(len(table), bool)
            for value in wanted:
                passes |= _has_value(key, (asked if value == AUTO else table)[key], value)
            shown &= passes
        if not shown.any():
            chosen = (f"{k}={','.join(map(format_value, v))}" for k, v in self.where.items())
            raise InputError(f"where {' '.join(chosen)}: no point matches all of these; remove one")
        return shown


def such_as(wrong: object, known: Iterable[str]) -> str:
    """Return the end of an error message, suggesting the names closest to `wrong`."""
    return f"such as {' or '.join(get_close_matches(str(wrong), list(known), n=2, cutoff=0))}"


def _as_tuple(values: object) -> tuple[Any, ...]:
    if isinstance(values, list | tuple | set | frozenset | range | np.ndarray):
        return tuple(values)
    return (values,)


def _has_value(key: str, column: pd.Series[Any], wanted: object) -> Any:
    """Return a mask of the rows with the wanted value. Raises InputError if there are none."""
    known = sorted(column.unique().tolist())
    equal = [value for value in known if _is_spelled(value, wanted)]
    if not equal and key == "protocol":
        equal = [value for value in known if Variant.named(value).protocol == wanted]
    if not equal:
        spellings = [str(value) or "none" for value in known]
        raise InputError(f"where {key}={format_value(wanted)}: {one_of(str(wanted), spellings)}")
    return column.isin(equal).to_numpy()


def _is_spelled(value: object, wanted: object) -> bool:
    """Return whether `wanted` is a value, or a way to write it."""
    if isinstance(value, str):
        return wanted in (value, format_value(value))
    if wanted == AUTO:
        return value == CHOSEN
    try:
        return value == float(str(wanted).replace(",", ""))
    except ValueError:
        return False
