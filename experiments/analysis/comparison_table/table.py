"""A sweep's comparison table, read by everything that shows or judges a comparison.

It has a row per protocol and combination of settings. Unless the load is the subject, all loads are
*folded* into one row. It has each measure at the load that `Measure.compared_at` declares. With a
latency limit, its throughput is the highest request rate within the limit, instead of the peak.
At a rate that the reader has chosen, that rate takes the place of the reference rate.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

import pandas as pd

from experiments.analysis.comparison_table.question import Question
from experiments.analysis.comparison_table.unaffected import Unaffected, unaffected
from experiments.analysis.curves.curve import Curve, with_throughput
from experiments.analysis.curves.light_load import is_busy
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.ratio import Ratio
from experiments.analysis.estimates.speedups import best_of, falls_short_of_peak
from experiments.analysis.reference_rate import is_at_reference_rate
from experiments.analysis.saturation import is_machine_bound, is_unsaturated
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.variation import rows_of
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.measures import DOWNTIME, MEAN_LATENCY, MEASURES, MEDIAN, THROUGHPUT
from experiments.schema.peak_roles import (
    AT,
    BEST,
    RATE,
    TRIAL,
    as_asked,
    has_rates,
    is_searched_peak,
)
from experiments.schema.points import CHOSEN, FOLDER
from experiments.schema.rows import Point, cell, points_in
from experiments.schema.variants import with_variants

REGION = "region"
"""An extra column of points: the client region whose latencies the point holds."""

_AT_REFERENCE_RATE = "is_at_reference_rate"

Values = tuple[Any, ...]


@dataclass(eq=False)
class Row:
    """One protocol with one combination of settings."""

    contender: Values
    """The values of the `Question.contender` keys, the protocol first."""
    settings: Mapping[str, Any]
    """The values of `ComparisonTable.keys`, with placeholders for what a search has chosen."""
    points: Sequence[Point]
    """Ordered by load. There are several only if the load is folded."""
    highest: Point
    """The point with the highest throughput, within the latency limit if there is one."""
    reference: Point | None
    """The point for the measures that need an equal load. Beside request rates, never a peak."""
    has_rates: bool
    """Whether its table has request rates of `load = "auto"`."""
    is_below_peak: bool
    """Whether the row's peak or highest throughput is only a lower bound.

    The throughput at a load that the user chose is exact, whatever its bottleneck.
    """
    peak: Cell = field(init=False)
    """The highest throughput, whatever its latency."""
    p99_limit_ms: float = 0.0
    loads: Sequence[Row] = ()
    """The rows that are folded into this one."""
    baseline: Row | None = field(default=None, repr=False)
    """The first protocol's row with the same settings; None for that row itself."""
    origin: Row | None = field(default=None, repr=False)
    """The same protocol's row at the first subject value; None for that row itself."""

    def __post_init__(self) -> None:
        self.peak = self.cell(THROUGHPUT)

    @cached_property
    def curve(self) -> Curve:
        """The curve through its request rates of `load = "auto"`."""
        rates = (point for point in self.points if point["peak_role"] == RATE)
        is_known = self.peak.point["peak_role"] != RATE and not self.peak.estimate.may_be_higher
        return Curve(rates, self.peak.estimate.value if is_known else math.inf)

    def apply_limit(self, limit_ms: float, *, is_searched: bool = True) -> None:
        """Make the highest rate within a limit its throughput.

        A wide bracket leaves a lower bound if the suite has searched this limit, because `compare`
        judges that value. A limit that a reader previews is interpolated instead.
        """
        reading = self.curve.within(limit_ms)
        self.p99_limit_ms = limit_ms
        if reading.crossing and not (is_searched or reading.is_narrow):
            self.highest, self.is_below_peak = reading.crossing, False
            return
        self.highest = reading.met or with_throughput(self.points[0], math.nan)
        self.is_below_peak = reading.met is not None and not reading.is_narrow

    def apply_rate(self, rate_rps: float) -> None:
        """Make its curve's reading at a rate its reference."""
        self.reference = self.curve.at(rate_rps) if self.curve.points else None

    @property
    def misses_limit(self) -> bool:
        """Whether it has request rates, but none within its latency limit."""
        return self.highest["peak_role"] == RATE and math.isnan(self.highest[THROUGHPUT])

    @property
    def protocol(self) -> str:
        """The name of its protocol, or of its `Variant`."""
        return str(self.contender[0])

    @property
    def bottleneck(self) -> Bottleneck:
        """The bottleneck at the highest throughput."""
        return Bottleneck.of(self.highest)

    def cell(self, measure: str) -> Cell:
        """Return a measure at its `reference` or its highest throughput, as the measure asks."""
        if not MEASURES[measure].needs_equal_load(has_rates=self.has_rates):
            return Cell.of(self.highest, measure, is_below_peak=self.is_below_peak)
        if self.reference is None:
            return Cell(self.highest, measure, Estimate.single(math.nan))
        is_price = measure == MEDIAN and self.reference in self._at_reference_rate
        number = Cell.of(self.reference, measure)
        return number._replace(is_busy=is_price and is_busy(self.reference))

    @cached_property
    def _at_reference_rate(self) -> list[Point]:
        return [point for point in self.points if point.get(_AT_REFERENCE_RATE)]

    def ratio(self, other: Row | None, measure: str) -> Ratio | None:
        """Return a measure relative to another row, if the two can be compared."""
        if other is None:
            return None
        own, base = self.cell(measure), other.cell(measure)
        # The loads of other rows are the user's settings, whose effect a ratio may show.
        has_own_loads = any(row.loads or is_searched_peak(row.highest) for row in (self, other))
        needs_equal_load = MEASURES[measure].needs_equal_load(has_rates=self.has_rates)
        if has_own_loads and needs_equal_load and load_of(own.point) != load_of(base.point):
            return None
        if not needs_equal_load and self.p99_limit_ms != other.p99_limit_ms:
            return None
        # Hosts that share cores gain nothing from spreading their work, whatever the protocol.
        if self.protocol != other.protocol and any(map(reflects_machine, (own, base))):
            return None
        return Ratio.if_measured(own, base)


def is_latency(measure: str) -> bool:
    """Return whether a measure is a request latency."""
    return MEASURES[measure].unit == "ms"


def reflects_machine(number: Cell) -> bool:
    """Return whether a throughput or a latency is that of a saturated machine that hosts share."""
    is_speed = number.measure == THROUGHPUT or is_latency(number.measure)
    return is_speed and number.has_number and is_machine_bound(number.point)


def load_of(point: Point) -> Values:
    """Return the offered rate of a point and, in a closed loop, its clients."""
    rate_rps = point["arrival_rate_rps"]
    return rate_rps, 0 if rate_rps else point["clients"]


class ComparisonTable:
    """The comparison table of one or more points."""

    def __init__(self, points: pd.DataFrame, question: Question, context: SweepContext) -> None:
        self.points = with_variants(points)
        self.question = question
        self.context = context
        self._combination = [*question.varied, *([REGION] if REGION in points else [])]
        self._with_load = [*self._combination, question.load]
        self.is_folded = question.subject != question.load
        self.keys = self._combination if self.is_folded else self._with_load
        """The settings that tell the `rows` of one protocol apart."""
        self.has_rates = has_rates(points)
        self.operating_point = context.operating_point(points)
        self._is_searched = self.operating_point == context.suite_point(points)
        # The limit applies to the p99 of all regions together, which split points lack.
        self.p99_limit_ms = 0.0 if REGION in points else self.operating_point.p99_limit_ms

    @property
    def rows(self) -> Sequence[Row]:
        """The rows, in the order of their settings and then of their protocols."""
        return self.folded if self.is_folded else self.unfolded

    @cached_property
    def unfolded(self) -> Sequence[Row]:
        """A row for each point."""
        rows = [each for row in self.folded for each in row.loads or [self._at_one_load(row)]]
        return self._linked(rows, self._with_load)

    @cached_property
    def contenders(self) -> Sequence[Values]:
        """The distinct `Row.contender`, the baseline first."""
        distinct = {contender for contender, _ in self._curves}
        return self._sorted(distinct, self.question.contender.keys)

    @cached_property
    def unaffected(self) -> Sequence[Unaffected]:
        """The varied settings that do not affect every protocol."""
        return list(unaffected(self.points, self.question.dimensions))

    @property
    def has_idle_subject(self) -> bool:
        """Whether no run reads the subject. Its values are then neither different nor tied."""
        return any(each.are_all and each.key == self.question.subject for each in self.unaffected)

    @cached_property
    def machine_bound(self) -> Sequence[Row]:
        """The rows whose main measure `reflects_machine`. With any, no protocols are ranked."""
        return [row for row in self.rows if reflects_machine(row.cell(self.question.measure))]

    @cached_property
    def quoted_measure(self) -> str:
        """The measure that the answer states: the main one, unless that only restates a latency.

        Below saturation, closed-loop throughput = clients / mean latency, and is no capacity.
        """
        points = [point for row in self.folded for point in row.points]
        has_equal_loads = all(
            list(map(load_of, row.points)) == list(map(load_of, other.points))
            for row in self.folded
            for other in filter(None, (row.baseline, row.origin))
        )
        is_restated = has_equal_loads and all(map(is_unsaturated, points))
        main = self.question.measure
        return MEAN_LATENCY if main == THROUGHPUT and is_restated else main

    def needs_equal_load(self, measure: str) -> bool:
        """Return whether the rows have a measure at their `reference`."""
        return MEASURES[measure].needs_equal_load(has_rates=self.has_rates)

    def values(self, key: str) -> list[Any]:
        """Return the values of one of the `keys` across the `rows`, in order."""
        distinct = {row.settings[key] for row in self.rows}
        return sorted(distinct, key=self.context.suite.order.sort_key(key))

    def against_protocol(self, row: Row, measure: str = "") -> Ratio | None:
        """Return a row's measure, by default the main one, relative to the first protocol."""
        return row.ratio(row.baseline, measure or self.question.measure)

    def against_first(self, row: Row, measure: str = "") -> Ratio | None:
        """Return a row's measure, by default the main one, relative to the first subject value."""
        return row.ratio(row.origin, measure or self.question.measure)

    @cached_property
    def _curves(self) -> Mapping[tuple[Values, Values], list[Point]]:
        """The points of each contender and combination, ordered by load."""
        points = self.points.sort_values(self.question.load, kind="stable")
        if self.has_rates:  # A peak has no rate, but is the highest load.
            points[_AT_REFERENCE_RATE] = is_at_reference_rate(points, self.context)
            points = points.sort_values("peak_role", key=lambda role: role != RATE, kind="stable")
        asked = as_asked(points)
        contenders = rows_of(asked, self.question.contender.keys)
        combinations = rows_of(asked, self._combination)
        curves = defaultdict(list)
        keys = zip(contenders, combinations, strict=True)
        for key, point in zip(keys, points_in(points), strict=True):
            curves[key].append(point)
        return curves

    @cached_property
    def folded(self) -> Sequence[Row]:
        """A row for each protocol and combination, with all its loads."""
        rows = []
        for (contender, combination), points in self._curves.items():
            highest = best_of(points)
            has_loads = len(points) > 1
            is_highest = has_loads or self.question.has_common_loads
            is_below_peak = (
                self.question.measure != DOWNTIME
                and (is_highest or bool(highest["tuned"]))
                and falls_short_of_peak(highest, is_one_of_several_loads=is_highest)
            )
            settings = dict(zip(self._combination, combination, strict=True))
            reference = self._reference(points)
            row = Row(
                contender, settings, points, highest, reference, self.has_rates, is_below_peak
            )
            if has_loads:
                row.loads = [self._at_one_load(row, point) for point in points]
            if self.p99_limit_ms and (limit_ms := self._own_limit_ms(highest)):
                row.apply_limit(limit_ms, is_searched=self._is_searched)
            if rate_rps := self.operating_point.rate_rps:
                row.apply_rate(rate_rps)
            rows.append(row)
        linked = self._linked(rows, self._combination)
        self._linked([each for row in rows for each in row.loads], self._with_load)
        return linked

    def _own_limit_ms(self, point: Point) -> float:
        """Return the p99 limit of a point's sweep, or 0. A baseline may have its own."""
        limits_ms = self.context.differing_limits_ms
        return limits_ms[cell(point, FOLDER)] if limits_ms else self.p99_limit_ms

    def _at_one_load(self, row: Row, point: Point | None = None) -> Row:
        """Return the row for one point of a folded row, by default its only point."""
        point = point or row.peak.point
        load = self.question.load
        # Peaks are compared with each other, although each has its own number of clients.
        is_chosen = load in point["tuned"].split() or self.has_rates
        is_found_peak = point["peak_role"] in (AT, BEST) and is_chosen
        settings = {**row.settings, load: CHOSEN if is_found_peak else cell(point, load)}
        is_below_peak = row.is_below_peak and point is row.highest and point["peak_role"] == AT
        reference = self._reference([point])
        return Row(
            row.contender, settings, [point], point, reference, self.has_rates, is_below_peak
        )

    def _reference(self, points: Sequence[Point]) -> Point | None:
        """Return the `Row.reference` among points that are ordered by load."""
        point = next((each for each in points if each.get(_AT_REFERENCE_RATE)), points[0])
        return None if self.has_rates and point["peak_role"] in (AT, TRIAL) else point

    def _linked(self, rows: Iterable[Row], keys: Sequence[str]) -> list[Row]:
        """Return rows in order, each with its `baseline` and its `origin`."""
        by_place = {(*row.settings.values(), *row.contender): row for row in rows}
        all_keys = [*keys, *self.question.contender.keys]
        places = self._sorted(by_place, all_keys)
        subject = self.question.subject
        for place in places:
            row = by_place[place]
            if row.contender != self.contenders[0]:
                row.baseline = by_place.get((*row.settings.values(), *self.contenders[0]))
        if subject in keys and places and not self.has_idle_subject:
            at = keys.index(subject)
            order = self.context.suite.order.sort_key(subject)
            first = min({place[at] for place in places}, key=order)
            for place in places:
                row, origin = by_place[place], by_place.get((*place[:at], first, *place[at + 1 :]))
                if origin and origin is not row and self._differ_in_subject(row, origin):
                    row.origin = origin
        return [by_place[place] for place in places]

    def _differ_in_subject(self, row: Row, other: Row) -> bool:
        """Return whether two rows show the subject's effect, rather than a backend's or load's."""
        if self.question.subject == FOLDER:
            load = self.question.load
            own, base = ({cell(point, load) for point in each.points} for each in (row, other))
            return own == base or not self.question.has_common_loads
        is_same_backend = row.highest["backend"] == other.highest["backend"]
        return is_same_backend or self.question.subject == "backend"

    def _sorted(self, places: Iterable[Values], keys: Sequence[str]) -> list[Values]:
        """Sort tuples of setting values."""
        places = list(places)
        ranks = []
        for index, key in enumerate(keys):
            distinct = {place[index] for place in places}
            values = sorted(distinct, key=self.context.suite.order.sort_key(key))
            ranks.append({value: rank for rank, value in enumerate(values)})
        return sorted(places, key=lambda place: list(map(dict.get, ranks, place, strict=True)))
