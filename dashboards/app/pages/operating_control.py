"""The control "Compare at" of the page "Results", which chooses the operating point.

A link has the kind in `at`, and the number in `p99_limit_ms` or `rate_rps`. It keeps both numbers,
so switching back and forth loses neither.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple, Self

import dash_mantine_components as dmc
from dash import html

from dashboards.app.components import link_control_id, switch
from dashboards.figures.headline import has_whole_curves
from experiments.analysis import OperatingPoint, Sweep
from experiments.errors import InputError
from experiments.text import round_significant

_KIND = "at"
_PEAK, _LIMIT, _RATE = "peak", "limit", "rate"
_LABELS = {_PEAK: "peak", _LIMIT: "p99 limit", _RATE: "rate"}
_NUMBERS = {_LIMIT: "p99_limit_ms", _RATE: "rate_rps"}
_UNITS = {_LIMIT: "ms", _RATE: "requests/s"}

PARAMETERS = (_KIND, *_NUMBERS.values())


class OperatingControl(NamedTuple):
    """What the control shows for a link."""

    kind: str
    number: float
    error: str = ""
    """Why the link's number was replaced by the default."""

    @classmethod
    def of(cls, sweep: Sweep, given: Mapping[str, str]) -> Self | None:
        """Return the control for a link's `PARAMETERS`, if the sweep has whole curves."""
        if sweep.points.empty or not has_whole_curves(sweep.points, sweep.table().question):
            return None
        usual = _LIMIT if sweep.table().p99_limit_ms else _PEAK
        implied = next((kind for kind, key in _NUMBERS.items() if key in given), usual)
        kind = given[_KIND] if given.get(_KIND) in _LABELS else implied
        if kind == _PEAK:
            return cls(kind, 0.0)
        key, default = _NUMBERS[kind], _default_number(sweep, kind)
        try:
            chosen = chosen_in({key: given[key]} if key in given else {})
        except InputError as error:
            return cls(kind, default, str(error))
        if chosen and chosen.is_peak:
            return cls(_PEAK, 0.0)
        return cls(kind, max(chosen) if chosen else default)

    @property
    def operating_point(self) -> OperatingPoint:
        """The operating point that it shows."""
        is_rate = self.kind == _RATE
        return OperatingPoint(rate_rps=self.number) if is_rate else OperatingPoint(self.number)

    def layout(self) -> Any:
        """Return the switch and, except at the peak, the field for its number."""
        parts = [
            html.Label("Compare at"),
            switch(link_control_id(_KIND, self.kind), "Compare at", _LABELS, self.kind),
        ]
        if self.kind != _PEAK:
            name: Any = {"aria-label": f"{_LABELS[self.kind]} ({_UNITS[self.kind]})"}
            field = dmc.NumberInput(
                id=link_control_id(_NUMBERS[self.kind], self.number),
                value=self.number,
                debounce=True,
                allowNegative=False,
                hideControls=True,
                thousandSeparator=",",
                size="xs",
                **name,
            )
            parts.append(html.Div([field, html.Label(_UNITS[self.kind])], className="choices"))
        if self.error:
            parts.append(html.Span(self.error, className="tag warning", role="alert"))
        return html.Div(parts, className="choices", id="operating-point")


def chosen_in(query: Mapping[str, str]) -> OperatingPoint | None:
    """Return the operating point whose number is in the query of a link. Raise InputError."""
    return OperatingPoint.taken_from({key: _as_number(text) for key, text in query.items()})


def _as_number(text: str) -> float | str:
    try:
        return float(text)
    except ValueError:
        return text


def _default_number(sweep: Sweep, kind: str) -> float:
    """Return the reference rate, the suite's limit, or else a limit with room for every curve."""
    table = sweep.table()
    rows = [row for row in table.rows if row.curve.points]
    references = [row.reference or row.curve.points[0] for row in rows]
    if kind == _RATE:
        return references[-1]["arrival_rate_rps"]
    p99s_ms = [point["latency_ms_p99"] for point in references if point["latency_ms_p99"] > 0]
    return table.p99_limit_ms or round_significant(2 * max(p99s_ms, default=50.0), 1)
