"""Decides which line answers a sweep, if any. `experiments.text.answer_line` writes it.

There are five forms. This module has `Speedup`, `Lead`, `Enough` and `Cost`, and `ratio_map` has
the range of a map. Along the load, `Saturation` takes the place of `Enough`. The list is closed. A
sweep that none of them fits is answered by its figure and its table. An inconclusive ratio still
answers the question, if no form states a clear one.

A form reads a *section* of the table: the rows that differ only in the protocol and the subject. If
one other setting varies, the line is about its first value, provided that the sections for its
other values agree. No form quotes a point whose throughput is unsustainable, and none ranks the
protocols of a table with `machine_bound` rows.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import Any, NamedTuple

from experiments.analysis.comparison_table.table import (
    REGION,
    ComparisonTable,
    Row,
    Values,
    is_latency,
    load_of,
)
from experiments.analysis.estimates.ratio import TIE_SHARE, Ratio, Verdict, compare, ranked
from experiments.analysis.estimates.speedups import falls_short_of_peak
from experiments.analysis.saturation import Capacity
from experiments.analysis.variation import is_quantity
from experiments.schema.bottleneck import is_queueing, is_unsustainable
from experiments.schema.measures import MEDIAN, THROUGHPUT
from experiments.schema.peak_roles import RATE, is_searched_peak
from experiments.schema.points import FOLDER

_PROTOCOLS_IN_COST_MAX = 3


class Compared(NamedTuple):
    """A row, and the ratio of one of its measures to another row's."""

    row: Row
    ratio: Ratio


class Crossover(NamedTuple):
    """Where along the load a protocol begins to lead or trail, as it does at the highest load."""

    since: Row
    reversed_at: Row | None
    """The highest load at which the other protocol clearly leads, if there is one."""


class Speedup(NamedTuple):
    """The ratio of a protocol to the first one, at one or both ends of the subject.

    Along the load, the highest comes first, and a `crossover` replaces the other end.
    """

    ends: Sequence[Compared]
    crossover: Crossover | None = None

    @property
    def gist(self) -> Hashable:
        """What another section must have in common with this answer."""
        verdicts = tuple((each.row.contender, each.ratio.verdict) for each in self.ends)
        return verdicts, bool(self.crossover and self.crossover.reversed_at)


class Lead(NamedTuple):
    """Where along the subject one of two protocols stops leading, or the other takes the lead."""

    until: Row | None
    """The last row of the protocol that leads at first, if one does."""
    since: Row
    """The first row of the protocol that leads in the end, or else the first tied row."""
    has_leader_since: bool

    @property
    def gist(self) -> Hashable:
        """What another section must have in common with this answer."""
        return self.until and self.until.contender, self.has_leader_since


class Enough(NamedTuple):
    """The subject value beyond which the only protocol stops improving."""

    row: Row

    @property
    def gist(self) -> Hashable:
        """What another section must have in common with this answer."""
        return ()


class Saturation(NamedTuple):
    """The capacity of the only protocol, given several loads or a search for its peak."""

    row: Row
    capacity: Capacity

    @property
    def gist(self) -> Hashable:
        """What another section must have in common with this answer."""
        return self.capacity.cell.estimate.bound


class Cost(NamedTuple):
    """The effect of one subject value relative to the first, for each sustainable protocol."""

    changes: Sequence[Compared]

    @property
    def is_tie(self) -> bool:
        """Whether the value has no effect on any protocol."""
        return all(each.ratio.verdict is Verdict.TIE for each in self.changes)

    @property
    def gist(self) -> Hashable:
        """What another section must have in common with this answer."""
        return tuple(
            (row.contender, ratio.cell.measure, ratio.verdict) for row, ratio in self.changes
        )


Form = Speedup | Lead | Enough | Saturation | Cost


class Answer(NamedTuple):
    """The line that answers a sweep."""

    form: Form
    section: dict[str, Any]
    """The value of the other varied setting for which the form holds, if there is one."""

    alternative: Compared | None = None
    """In a table of three rows, the ratio of the row that the form leaves out."""

    @property
    def prices(self) -> Sequence[Compared]:
        """For a ratio of peaks, the ratios of the median at the reference rate."""
        ends = self.form.ends if isinstance(self.form, Speedup) else ()
        prices = [price for each in ends if (price := price_of(each))]
        has_one_rate = len({load_of(each.ratio.cell.point) for each in prices}) == 1
        return prices if has_one_rate else prices[-1:]


class _Section(NamedTuple):
    measure: str
    curves: Sequence[Sequence[Row]]
    """The rows of each protocol, in the order of the subject. The first is the baseline."""


Finder = Callable[[_Section], Form | None]


def answer(table: ComparisonTable) -> Answer | None:
    """Return the first form that holds for a table, if any does."""
    measure, keys, rows = table.quoted_measure, table.keys, table.rows
    # A folded row has only the latency at its lowest load, and the other loads may disagree.
    if table.needs_equal_load(measure) and table.is_folded and table.question.has_common_loads:
        keys, rows = [*keys, table.question.load], table.unfolded
    further = [key for key in keys if key != table.question.subject]
    if len(further) > 1:
        return None
    sections: defaultdict[Values, defaultdict[Values, list[Row]]]
    sections = defaultdict(lambda: defaultdict(list))
    for row in rows:
        sections[tuple(row.settings[key] for key in further)][row.contender].append(row)
    if any(len(curves) < len(table.contenders) for curves in sections.values()):
        return None
    parts = [
        _Section(measure, [curves[each] for each in table.contenders])
        for curves in sections.values()
    ]
    for find in _forms(table):
        first, *others = map(find, parts)
        if first and all(other and other.gist == first.gist for other in others):
            section = dict(zip(further, next(iter(sections)), strict=True))
            return Answer(first, section, _alternative(first, rows))
    return None


def price_of(gain: Compared) -> Compared | None:
    """Return the ratio of the medians at the reference rate that goes with a ratio of peaks."""
    row = gain.row
    price = row.ratio(row.baseline, MEDIAN) if gain.ratio.cell.measure == THROUGHPUT else None
    if not (price and price.has_number and price.is_sustainable):
        return None
    is_beside_peak = price.cell.point["peak_role"] == RATE and row.peak.point["peak_role"] != RATE
    return Compared(row, price) if is_beside_peak else None


def tied_rivals(table: ComparisonTable, row: Row) -> list[Row]:
    """Return the alternatives that tie with an answer's row, if only the protocol varies."""
    rivals = (each for each in table.rows if each.baseline and each is not row and not table.keys)
    ratios = ((each, each.ratio(row, table.quoted_measure)) for each in rivals)
    return [each for each, ratio in ratios if ratio and ratio.verdict is Verdict.TIE]


def _alternative(form: Form, rows: Sequence[Row]) -> Compared | None:
    """Return the third of three rows, against the same base as the one that a form names."""
    if len(rows) != 3 or not isinstance(form, Speedup | Cost):
        return None
    (row, named), *_ = form.ends if isinstance(form, Speedup) else form.changes
    base = row.baseline if isinstance(form, Speedup) else row.origin
    other = next(each for each in rows if each not in (row, base))
    has_same_base = base is (other.baseline if isinstance(form, Speedup) else other.origin)
    ratio = other.ratio(base, named.cell.measure) if has_same_base else None
    return Compared(other, ratio) if ratio and ratio.has_number and ratio.is_sustainable else None


def _forms(table: ComparisonTable) -> Sequence[Finder]:
    """Return the forms that apply to a table, the most informative first."""
    forms = _forms_of_subject(table)
    if table.machine_bound and len({row.protocol for row in table.rows}) > 1:
        return [each for each in forms if each in (_cost, _no_cost, _unclear_cost)]
    return forms


def _forms_of_subject(table: ComparisonTable) -> Sequence[Finder]:
    subject = table.question.subject
    if table.has_idle_subject:  # Only the protocols can be compared.
        return _speedup, _unclear_speedup
    if subject == table.question.load or len(table.rows) == 1:
        return _forms_along_load(table)
    if subject == FOLDER:  # That a change has no effect answers a comparison with a baseline.
        return _cost, _no_cost, _unclear_cost, _speedup, _unclear_speedup
    unclear = _unclear_speedup if len(table.contenders) > 1 else _unclear_cost
    if subject and all(is_quantity(subject, value) for value in table.values(subject)):
        return _lead, _speedup, _enough, _cost, unclear
    if table.has_rates:  # An automatic load asks for the gain and its price.
        return _speedup, _cost, unclear
    return _cost, _speedup, unclear


def _forms_along_load(table: ComparisonTable) -> Sequence[Finder]:
    """More load is expected to change the measure, so its cost is no answer."""
    if len(table.contenders) > 1:
        return _at_highest_load, _lead, _unclear_at_highest_load
    asks_for_speed = table.question.measure == THROUGHPUT or is_latency(table.question.measure)
    has_capacity = asks_for_speed and table.operating_point.is_peak and REGION not in table.keys
    return (_saturation, _enough) if has_capacity else (_enough,)


def _against_baseline(curve: Sequence[Row], measure: str) -> list[Compared]:
    ratios = ((row, row.ratio(row.baseline, measure)) for row in curve)
    return [Compared(row, ratio) for row, ratio in ratios if ratio and ratio.is_sustainable]


def _skips_clear_ratio(section: _Section) -> bool:
    """Return whether an unsustainable point has a clear ratio, which could contradict a range."""
    ratios = (row.ratio(row.baseline, section.measure) for curve in section.curves for row in curve)
    return any(each and each.verdict.is_clear and not each.is_sustainable for each in ratios)


def _speedup(section: _Section) -> Speedup | None:
    """Of the protocols that clearly differ from the first, compare the one that ends best."""
    others = [_against_baseline(curve, section.measure) for curve in section.curves[1:]]
    differing = [each for each in others if any(c.ratio.verdict.is_clear for c in each)]
    return _at_ends(differing, section.measure)


def _unclear_speedup(section: _Section) -> Speedup | None:
    """State a tie or an inconclusive ratio only if no protocol differs clearly anywhere."""
    if _skips_clear_ratio(section):
        return None
    others = [_against_baseline(curve, section.measure) for curve in section.curves[1:]]
    if any(compared.ratio.verdict.is_clear for each in others for compared in each):
        return None
    return _at_ends([each for each in others if each], section.measure)


def _best_curve(curves: Sequence[Sequence[Compared]], measure: str) -> Sequence[Compared]:
    """Return the curve that ends best; an empty one if there are none."""
    ends = ranked([each[-1].ratio.cell.point for each in curves], measure)
    return next((each for each in curves if each[-1].ratio.cell.point is ends[0]), ())


def _at_ends(curves: Sequence[Sequence[Compared]], measure: str) -> Speedup | None:
    """Return the ends of the curve that ends best, unless a row contradicts them."""
    compared = _best_curve(curves, measure)
    # The latency of an overloaded system has no ratio, so the subject ends before it.
    numbers = [each for each in compared if each.ratio.has_number]
    ends = [numbers[0], numbers[-1]] if len(numbers) > 1 else numbers
    stated = {each.ratio.verdict for each in ends}
    clear = {each.ratio.verdict for each in compared if each.ratio.verdict.is_clear}
    return Speedup(ends) if ends and clear <= stated else None


def _at_highest_load(section: _Section) -> Speedup | None:
    """Compare at the highest load with a ratio, and say since which load its verdict holds."""
    others = [_against_baseline(curve, section.measure) for curve in section.curves[1:]]
    differing = [each for each in others if any(c.ratio.verdict.is_clear for c in each)]
    compared = _best_curve(differing, section.measure)
    numbers = [each for each in compared if each.ratio.has_number]
    if not numbers:
        return None
    highest, at = numbers[-1], compared.index(numbers[-1])
    verdict = highest.ratio.verdict
    if any(each.ratio.verdict.is_clear and each.ratio.verdict != verdict for each in compared[at:]):
        return None  # An overload decides otherwise.
    if not verdict.is_clear:
        clear = [each for each in numbers if each.ratio.verdict.is_clear]
        agree = len({each.ratio.verdict for each in compared if each.ratio.verdict.is_clear}) == 1
        return Speedup([highest, clear[-1]]) if clear and agree else None
    differing_loads = [each for each in compared[:at] if each.ratio.verdict != verdict]
    if not differing_loads:
        return Speedup([highest, numbers[0]] if len(numbers) > 1 else numbers)
    since = compared[compared.index(differing_loads[-1]) + 1].row
    reversals = [each.row for each in differing_loads if each.ratio.verdict.is_clear]
    return Speedup([highest], Crossover(since, reversals[-1] if reversals else None))


def _unclear_at_highest_load(section: _Section) -> Speedup | None:
    form = _unclear_speedup(section)
    return form and Speedup(form.ends[::-1])


def _saturation(section: _Section) -> Saturation | None:
    ((row, *others),) = section.curves
    points = [point for each in (row, *others) for point in each.points]
    has_loads = len(points) > 1 or is_searched_peak(points[0])
    capacity = Capacity.of(points) if has_loads else None
    return capacity and Saturation(row, capacity)


def _lead(section: _Section) -> Lead | None:
    """Find where the verdict changes. With only two values, the ratios at both say more."""
    if len(section.curves) != 2 or _skips_clear_ratio(section):
        return None
    compared = _against_baseline(section.curves[1], section.measure)
    verdicts = [each.ratio.verdict for each in compared]
    if len(compared) < 3 or Verdict.INCONCLUSIVE in (verdicts[0], verdicts[-1]):
        return None
    if verdicts[0] == verdicts[-1]:
        return None
    head = _length_of_first_run(verdicts)
    tail = len(verdicts) - _length_of_first_run(verdicts[::-1])
    if any(verdict.is_clear for verdict in verdicts[head:tail]):
        return None
    until = _better_row(compared[head - 1])
    since = _better_row(compared[tail])
    return Lead(until, since or compared[tail].row, has_leader_since=since is not None)


def _length_of_first_run(verdicts: Sequence[Verdict]) -> int:
    """Return the index of the first verdict that differs from `verdicts[0]`."""
    return next(index for index, each in enumerate(verdicts) if each != verdicts[0])


def _better_row(compared: Compared) -> Row | None:
    leaders = {Verdict.BETTER: compared.row, Verdict.WORSE: compared.row.baseline}
    return leaders.get(compared.ratio.verdict)


def _enough(section: _Section) -> Enough | None:
    """Find the first value from which all tie with the best. The first and last do not count."""
    if len(section.curves) != 1:
        return None
    (curve,) = section.curves
    cells = [row.cell(section.measure) for row in curve]
    best = ranked([each.point for each in cells], section.measure)[0]
    verdicts = [compare(each.point, best, section.measure).as_measured for each in cells]
    ties = [verdict is Verdict.TIE for verdict in verdicts]
    if not any(ties):
        return None
    first = ties.index(True)
    is_plateau = 0 < first < len(curve) - 1 and all(ties[first:]) and verdicts[first - 1].is_clear
    may_move = any(
        each.estimate.may_be_higher or is_unsustainable(each.point) for each in cells[first:]
    )
    may_move |= section.measure == THROUGHPUT and falls_short_of_peak(cells[-1].point)
    return Enough(curve[first]) if is_plateau and not may_move else None


def _cost(section: _Section) -> Cost | None:
    """Find the value with the largest clear effect on the main measure, or else on the median.

    The median stands in only for a main measure that has hardly moved. One that has moved, even
    inconclusively, is still what the sweep asks about.
    """
    main = _largest_change(section, section.measure, _is_clear)
    if main is None and (main := _largest_change(section, MEDIAN, _is_clear)):
        main = _largest_change(section, section.measure, _has_moved) or main
    return Cost(main) if main and not _may_be_outdone(main, section) else None


def _unclear_cost(section: _Section) -> Cost | None:
    """Find the value with the largest inconclusive effect, if no value has a clear one."""
    if _largest_change(section, section.measure, _is_clear):
        return None
    changes = _largest_change(section, section.measure, _is_inconclusive)
    return Cost(changes) if changes else None


def _largest_change(
    section: _Section, measure: str, counts: Callable[[Ratio], bool]
) -> list[Compared] | None:
    """Of the subject values at which some protocol's change `counts`, return the largest one's."""
    if len(section.curves) > _PROTOCOLS_IN_COST_MAX:
        return None
    by_value = _changes_by_value(section, measure)
    found = [changes for changes in by_value if any(counts(each.ratio) for each in changes)]
    return max(found, key=lambda each: sum(abs(c.ratio.difference) for c in each), default=None)


def _is_clear(ratio: Ratio) -> bool:
    return ratio.verdict.is_clear


def _is_inconclusive(ratio: Ratio) -> bool:
    return ratio.verdict is Verdict.INCONCLUSIVE


def _has_moved(ratio: Ratio) -> bool:
    return abs(ratio.times.value - 1) >= TIE_SHARE


def _no_cost(section: _Section) -> Cost | None:
    """State that the last value ties with the first, for every protocol."""
    ratios = ((row, row.ratio(row.origin, section.measure)) for *_, row in section.curves)
    changes = [Compared(row, ratio) for row, ratio in ratios if ratio and ratio.is_sustainable]
    is_complete = len(changes) == len(section.curves)
    return Cost(changes) if is_complete and Cost(changes).is_tie else None


def _changes_by_value(section: _Section, measure: str) -> Iterator[list[Compared]]:
    """Yield the changes at each subject value where all protocols have an informative ratio.

    A protocol that left a replica behind is skipped, so that it does not hide the others.
    """
    by_value: defaultdict[Values, list[Compared]] = defaultdict(list)
    for row in (row for curve in section.curves for row in curve):
        if ratio := row.ratio(row.origin, measure):
            by_value[tuple(row.settings.values())].append(Compared(row, ratio))
    for changes in by_value.values():
        quotable = [each for each in changes if each.ratio.is_sustainable]
        is_complete = len(changes) == len(section.curves)
        if is_complete and all(_is_telling(each.ratio, section.measure) for each in quotable):
            yield quotable


def _is_telling(ratio: Ratio, main_measure: str) -> bool:
    points = ratio.cell.point, ratio.base.point
    if ratio.cell.measure != main_measure and any(map(is_queueing, points)):
        return False
    return ratio.has_number and ratio.times.bound != "unknown"


def _may_be_outdone(changes: Sequence[Compared], section: _Section) -> bool:
    """Return whether a value looks best while another is still below its peak."""
    named = [each.row for each in changes]
    others = (row for curve in section.curves for row in curve if row not in named)
    is_better = any(each.ratio.verdict is Verdict.BETTER for each in changes)
    return is_better and any(row.is_below_peak and row.origin for row in others)
