"""A `ShownSweep`: the table, the texts and the figures that one `SweepView` shows of a sweep.

The page, the report and the exports all read it, and choose nothing themselves.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple, Self

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.selection.choices import FigureChoice, further_figures, leading_map
from dashboards.report import first_screen
from dashboards.report.cards import SWITCHES, Card
from dashboards.report.first_screen import FigureSlot
from dashboards.report.sweep_cache import SweepCache
from dashboards.report.sweep_view import At, SweepView
from experiments.analysis import ComparisonTable, OperatingPoint, RatioMap, Sweep, at_percentile
from experiments.errors import InputError
from experiments.schema import DOWNTIME, MEDIAN, PHASE_COLUMNS
from experiments.suite import MAIN_MEASURES, PERCENTILE_COLUMNS
from experiments.text import (
    Headline,
    TextTable,
    format_value,
    headline_of,
    round_significant,
    text_table_of,
)

_TAILS = {column: name for name, column in PERCENTILE_COLUMNS.items() if column != MEDIAN}


class Drawn(NamedTuple):
    """A figure of the first screen. The choice of its `place` has all its arguments."""

    place: FigureSlot
    figure: go.Figure | Failure

    @property
    def printed(self) -> Sequence[Mapping[str, Any]]:
        """The figure's `Printed` settings that have other values to choose from."""
        if isinstance(self.figure, Failure):
            return []
        printed = facts_of(self.figure).get("printed", ())
        return [each for each in printed if len(each["values"]) > 1]


class ShownSweep:
    """A view of a sweep. Each part is computed once, on first use.

    A part raises InputError if a choice does not apply to the sweep. See `fitted` for that.
    """

    def __init__(self, cache: SweepCache, view: SweepView) -> None:
        self._cache = cache
        self.view = view

    @classmethod
    def of(cls, sweep: Sweep, view: SweepView | None = None) -> Self:
        """Return a view of a sweep, by default the suite's, that shares nothing with others."""
        return cls(SweepCache(sweep), view or SweepView())

    def fitted(self) -> Self:
        """Return the view without the choices that do not apply, and with its number for `at`."""
        view = self.view
        if not self.has_operating_choice:
            view = replace(view, at=None, numbers={})
        elif view.at and view.at is not At.PEAK:
            view = replace(view, numbers={**view.numbers, view.at: self.number})
        subjects = self._cache.sweep.table().question.subjects if self.has_points else ()
        usual = type(self)(self._cache, replace(view, subject="", measure=""))
        subject = view.subject if view.subject in subjects else ""
        is_offered = view.measure and self.has_points and view.measure in usual.measures
        view = replace(view, subject=subject, measure=view.measure if is_offered else "")
        return type(self)(self._cache, view)

    @property
    def has_points(self) -> bool:
        """Whether there is anything to compare. Without points, there is only a `headline`."""
        return not self._cache.sweep.points.empty

    # --- The operating point --------------------------------------------------------------------

    @property
    def has_operating_choice(self) -> bool:
        """Whether the sweep has whole curves, which a reader can compare anywhere."""
        return self._cache.has_whole_curves

    @property
    def at(self) -> At:
        """The kind of the operating point: the reader's, or else the suite's."""
        if self.view.at:
            return self.view.at
        return At.LIMIT if self._cache.sweep.table().p99_limit_ms else At.PEAK

    @cached_property
    def number(self) -> float:
        """The limit in ms or the rate in requests/s, or 0 at the peak."""
        if self.at is At.PEAK:
            return 0.0
        return self.view.numbers.get(self.at) or _default_number(self._cache.sweep, self.at)

    @cached_property
    def operating_point(self) -> OperatingPoint | None:
        """The reader's operating point, unless it is what the suite has asked."""
        if not self.view.at:
            return None
        is_rate = self.at is At.RATE
        chosen = OperatingPoint(rate_rps=self.number) if is_rate else OperatingPoint(self.number)
        sweep = self._cache.sweep
        return None if chosen == sweep.context.suite_point(sweep.points) else chosen

    @cached_property
    def sweep(self) -> Sweep:
        """The sweep at the operating point."""
        return self._cache.at(self.operating_point)

    # --- The table ------------------------------------------------------------------------------

    @property
    def percentile(self) -> str:
        """The name of the percentile beside the median."""
        return self.view.percentile or self.sweep.percentile

    @cached_property
    def table(self) -> ComparisonTable:
        """The comparison table. A chosen percentile replaces the one that it compares unasked."""
        measure, usual = self.view.measure, self.sweep.table().question
        if not measure and self.view.percentile and usual.measure in _TAILS:
            measure = PERCENTILE_COLUMNS[self.view.percentile]
        subject = "" if self.view.subject == usual.subject else self.view.subject
        return self.sweep.table(subject, "" if measure == usual.measure else measure)

    @cached_property
    def measures(self) -> list[str]:
        """The main measures that are meaningful for the sweep's points."""
        points = self.sweep.points
        is_known = points[list(MAIN_MEASURES)].notna().any()
        is_known[list(PHASE_COLUMNS)] = (points[list(PHASE_COLUMNS)] > 0).any()
        is_known[DOWNTIME] = bool(is_known[DOWNTIME] and points["faults"].any())
        shown = self.table.question.measure
        return [each for each in MAIN_MEASURES if is_known[each] or each == shown]

    @property
    def headline(self) -> Headline:
        """The title, the tags and the answer line."""
        title, _ = self.sweep.description  # A user may edit it at any time.
        return self._headline._replace(title=title)

    @cached_property
    def _headline(self) -> Headline:
        return headline_of(self.sweep, self.table if self.has_points else None)

    def texts(self, rows_max: int | None = None) -> TextTable:
        """Return the first rows of the table as texts, by default all."""
        rows_max = rows_max or len(self.table.rows)
        return text_table_of(self.sweep, self.table, rows_max, percentile=self.percentile)

    def concerning(self, warnings: pd.DataFrame) -> pd.DataFrame:
        """Drop the warnings about percentiles that the view does not show."""
        return at_percentile(warnings, PERCENTILE_COLUMNS[self.percentile])

    # --- The figures ----------------------------------------------------------------------------

    @cached_property
    def ratio_map(self) -> RatioMap | None:
        """The table's map, if the first screen shows it."""
        return leading_map(self.table)

    @cached_property
    def cell(self) -> Mapping[str, Any]:
        """The selected cell's settings: by default, the highest gain that matches `where`."""

        def fit(cell: Mapping[str, Any]) -> tuple[bool, int]:
            matches = (format_value(each) == self.view.where.get(key) for key, each in cell.items())
            return cell_id(cell) == self.view.cell, sum(matches)

        return max(self.ratio_map.cells_by_gain(), key=fit) if self.ratio_map else {}

    @property
    def drawn_percentile(self) -> str:
        """The name of the figures' percentile. Unless chosen, it is the one that is compared."""
        of_suite = _TAILS.get(self.sweep.context.suite.measure, self.percentile)
        return self.view.percentile or _TAILS.get(self.view.measure, of_suite)

    @cached_property
    def first_figures(self) -> Sequence[Drawn]:
        """The first screen's two figures. Settings that have panels ignore `where`."""
        # Figures draw a chosen percentile with its interval, and the usual one without.
        is_chosen = self.view.percentile or self.view.measure in _TAILS
        options = {"percentile": self.drawn_percentile} if is_chosen else {}
        figures = []
        for place in first_screen.places(self.sweep, self.table):
            takes_percentile = "percentile" in CATALOGUE[place.name].choices
            drawn = self.drawn(place, options if takes_percentile else {})
            if where := self._values_among(drawn.printed):
                narrowed = self.drawn(drawn.place, {"where": where})
                drawn = drawn if isinstance(narrowed.figure, Failure) else narrowed
            figures.append(drawn)
        return figures

    def drawn(self, place: FigureSlot, options: Mapping[str, Any]) -> Drawn:
        """Return a figure of the first screen with further arguments."""
        choice = place.choice.with_options(**options)
        return Drawn(place._replace(choice=choice), self._cache.first_figures[choice])

    def levelled(self, figure: go.Figure) -> go.Figure:
        """Return a figure of the first screen, at least as tall as the one beside it."""
        drawn = (each.figure for each in self.first_figures)
        height_px = max(each.layout.height for each in drawn if not isinstance(each, Failure))
        if figure.layout.height >= height_px:
            return figure
        return go.Figure(figure).update_layout(height=height_px)  # The cache keeps its own.

    @cached_property
    def cards(self) -> Sequence[Card | Failure]:
        """The cards below the table, with a face for each position of their switches."""
        return list(map(self._card, self._further))

    @property
    def switched_cards(self) -> Sequence[Card | Failure]:
        """The `cards`, each with only the face that the view shows."""
        return [self._card(switched(each, self.view.switches)) for each in self._further]

    @property
    def has_switched_cards(self) -> bool:
        """Whether the `switched_cards` are drawn already, perhaps for another view."""
        choices = (switched(each, self.view.switches) for each in self._further)
        return not self.view.where and all(each in self._cache.cards for each in choices)

    @cached_property
    def _further(self) -> Sequence[FigureChoice]:
        return further_figures(self.sweep, self.sweep.table(), self.cell)

    def _card(self, choice: FigureChoice) -> Card | Failure:
        """Return a card that follows the first screen's selectors."""
        card = self._cache.cards[choice]
        printed = facts_of(card.figure).get("printed", ()) if isinstance(card, Card) else ()
        where = self._values_among(printed)
        if not where or "where" in choice.options:
            return card
        narrowed = self._cache.cards[choice.with_options(where=where)]
        return narrowed if isinstance(narrowed, Card) else card

    def figure_choice(self, name: str) -> FigureChoice:
        """Return the shown figure of a name, with all its arguments. Raise InputError."""
        for each in self.first_figures:
            if each.place.name == name:
                return each.place.choice
        for card in self.switched_cards:
            if isinstance(card, Card) and card.plot.__name__ == name:
                return card.faces[position_of(card, self.view.switches)].choice
        raise InputError(f"figure {name!r}: is not part of this view")

    def sweep_of(self, choice: FigureChoice) -> Sweep:
        """Return the sweep from which a figure is drawn."""
        return self._cache.sweep_of(choice)

    def _values_among(self, printed: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
        """Return the chosen value of each `Printed` setting of a figure that offers it."""
        return {
            each["setting"]: value
            for each in printed
            for value in each["values"]
            if format_value(value) == self.view.where.get(each["setting"])
        }


def cell_id(settings: Mapping[str, Any]) -> str:
    """Return what identifies a cell of a map in an address."""
    return "_".join(map(format_value, settings.values()))


def switched(choice: FigureChoice, switches: Mapping[str, str]) -> FigureChoice:
    """Return a card's figure in the position of its switch, given a view's `switches`."""
    if not (switch := SWITCHES.get(choice.plot)):
        return choice
    usual = next(iter(switch.positions))
    return choice.with_options(**{switch.option: switches.get(switch.option, usual)})


def position_of(card: Card, switches: Mapping[str, str]) -> str:
    """Return the key of the face that a card shows, given a view's `switches`."""
    usual = next(iter(card.faces))
    return switches.get(card.switch.option, usual) if card.switch else usual


def _default_number(sweep: Sweep, at: At) -> float:
    """Return the reference rate, the suite's limit, or else a limit with room for every curve."""
    table = sweep.table()
    references = [row.reference or row.curve.points[0] for row in table.rows if row.curve.points]
    if not references:
        raise InputError(f'at {at}: needs the request rates of a sweep with load = "auto"')
    if at is At.RATE:
        return references[-1]["arrival_rate_rps"]
    p99s_ms = [point["latency_ms_p99"] for point in references if point["latency_ms_p99"] > 0]
    return table.p99_limit_ms or round_significant(2 * max(p99s_ms, default=50.0), 1)
