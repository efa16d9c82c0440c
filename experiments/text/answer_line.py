"""Writes a sweep's answer line. `answer_form` has decided what it says."""

from collections.abc import Iterable, Sequence
from typing import Any, assert_never

from actors.notation.formatting import format_three_digits, listed
from experiments.analysis.comparison_table.answer_form import (
    Answer,
    Compared,
    Cost,
    Crossover,
    Enough,
    Form,
    Lead,
    Saturation,
    Speedup,
    price_of,
)
from experiments.analysis.comparison_table.marks import Marking
from experiments.analysis.comparison_table.table import REGION, ComparisonTable, Row
from experiments.analysis.estimates.ratio import TIE, TIE_SHARE, Ratio, Verdict
from experiments.schema.bottleneck import LOAD_CAUSES, Bottleneck
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.schema.measures import (
    DOWNTIME,
    DOWNTIME_PARTS,
    MEASURES,
    MEDIAN,
    THROUGHPUT,
    ComparedAt,
)
from experiments.schema.points import FOLDER
from experiments.text.curve_sentences import limit_phrase
from experiments.text.names import Names
from experiments.text.numbers import (
    TIMES,
    both_values,
    cell_words,
    format_ends,
    measure_name,
    ratio_words,
    times_text,
    worded,
)
from experiments.text.setting_names import load_phrase, step_phrase
from experiments.text.two_limits import quoted_limits_phrase

_PREPOSITIONS = {"replicas": "on", REGION: "in", "arrival_rate_rps": "at", "backend": ""}


def answer_line(table: ComparisonTable, answer: Answer, change: str = "") -> str:
    """Return an answer as one sentence. With a baseline, its `change_phrase` names the sweeps."""
    writer = _Writer(table, change)
    form = answer.form
    match form:
        case Speedup():
            text = writer.speedup(form) + writer.price(form, answer.prices)
        case Lead():
            text = writer.lead(form)
        case Enough():
            text = writer.enough(form)
        case Saturation():
            text = writer.saturation(form)
        case Cost():
            text = writer.cost(form)
        case _:
            assert_never(form)
    if answer.alternative:
        text += writer.alternative(form, answer.alternative)
    openings = [writer.where(key, value) for key, value in answer.section.items()]
    is_at_load = table.question.load in answer.section or isinstance(form, Saturation)
    if table.is_folded and not is_at_load:
        openings += writer.load(form)
    text = ", ".join([*openings, text])
    # A user's protocol keeps its lowercase first letter.
    has_opening = openings or isinstance(form, Cost)
    return f"{text[0].upper() if has_opening else text[0]}{text[1:]}."


class _Writer:
    def __init__(self, table: ComparisonTable, change: str) -> None:
        self._table = table
        self._change = change
        self._names = Names(table)
        self._marking = Marking(table)
        self._subject = table.question.subject
        self._measure = table.quoted_measure

    def speedup(self, form: Speedup) -> str:
        (row, ratio), *others = form.ends
        verb = "reaches" if self._measure == THROUGHPUT else "has"
        baseline = self._names.in_sentence(self._table.contenders[0])
        what = f"{self._ratio(ratio)} the {measure_name(self._measure)} of {baseline}"
        text = f"{self._protocol(row)} {verb} {what}"
        if self._subject:
            text += f" {self._at(row)}"
        has_parts = self._measure == DOWNTIME and not others
        parts = _downtime_parts(row, self._marking) if has_parts else ""
        text += _aside([*self._evidence(ratio), parts])
        for end, last in others:
            place = f"{_preposition(self._subject)} {self._again(end)}".lstrip()
            if self._is_change(self._subject):
                place = self._side(end.settings[FOLDER])
            text += f", and {self._ratio(last)} {place}{_aside(self._evidence(last))}"
        return text + (self._crossover(form.crossover, ratio) if form.crossover else "")

    def _crossover(self, crossover: Crossover, highest: Ratio) -> str:
        is_ahead, since = highest.verdict is Verdict.BETTER, self._value(crossover.since)
        if crossover.reversed_at is None:
            return f", and {'leads' if is_ahead else 'trails'} from {since}"
        change = "overtakes it" if is_ahead else "falls behind"
        return f", and {change} between {self._again(crossover.reversed_at)} and {since}"

    def price(self, form: Speedup, prices: Sequence[Compared]) -> str:
        if not prices:
            return ""
        row, ratio = prices[0]
        times = " and ".join(dict.fromkeys(self._ratio(each.ratio) for each in prices))
        text = f", with {times} its median latency at {load_phrase(ratio.cell.point)}"
        if len(prices) < len(form.ends):
            text += f" {self._at(row)}"
        if any(each.ratio.verdict is Verdict.INCONCLUSIVE for each in prices):
            text += _aside([both_values(*(each.ratio for each in prices))])
        return text

    def alternative(self, form: Form, other: Compared) -> str:
        """Return the clause about the third of three rows, whose units the form has named."""
        row, ratio = other
        aside = _aside(self._evidence(ratio))
        if isinstance(form, Cost):
            difference = self._difference(ratio, has_sign=True)
            change = self._ratio(ratio) if _is_in_ratios(form) else difference
            return f"; going to {self._again(row)} gives {change}{aside}"
        verb = "reaches" if self._measure == THROUGHPUT else "has"
        text = f"; {self._protocol(row)} {verb} {self._ratio(ratio)}{aside}"
        price = price_of(other)
        return f"{text}, with {self._ratio(price.ratio)} the latency" if price else text

    def lead(self, form: Lead) -> str:
        leads = "leads" if self._measure == THROUGHPUT else f"leads in {self._measure_name}"
        if form.until is None:
            return f"{self._protocol(form.since)} {leads} from {self._value(form.since)}"
        since = f"from {self._again(form.since)}"
        who = self._protocol(form.since) if form.has_leader_since else "they tie"
        until = f"up to {self._value(form.until)}"
        return f"{self._protocol(form.until)} {leads} {until}, and {who} {since}"

    def enough(self, form: Enough) -> str:
        best = "highest" if self._measure == THROUGHPUT else "lowest"
        cell = form.row.cell(self._measure)
        number = (
            f"{cell_words(cell, self._marking.in_sentence(cell))} {MEASURES[self._measure].unit}"
        )
        needs = f"{self._protocol(form.row)} needs only {self._value(form.row)}"
        return f"{needs} for its {best} {self._measure_name}, {number}"

    def saturation(self, form: Saturation) -> str:
        cell, is_computed, sustained_rps, overloaded_rps = form.capacity
        number = cell_words(cell, self._marking.in_sentence(cell))
        if is_computed:
            number = f"about {number}"
        text = f"{self._protocol(form.row)} has a capacity of {number} requests/s"
        text += _aside(["computed" if is_computed else ""])
        bottleneck = Bottleneck.of(cell.point)
        if bottleneck.cause not in LOAD_CAUSES:
            text += f", limited by {describe_bottleneck(cell.point)}"
        elif not overloaded_rps:
            return f"{text}: no load has saturated it"
        if not overloaded_rps:
            return text
        overload = f"is overloaded at {format_three_digits(overloaded_rps)}"
        if is_computed and sustained_rps:
            return f"{text}: it sustains {format_three_digits(sustained_rps)}, and {overload}"
        return f"{text}, and {overload}"

    def cost(self, form: Cost) -> str:
        row, ratio = form.changes[0]
        assert row.origin is not None
        name = measure_name(ratio.cell.measure)
        step = f"going {step_phrase(self._value(row.origin), self._again(row))}"
        if self._is_change(self._subject):
            step = self._change
        if form.is_tie:
            return f"{step} keeps the {name} within {TIE_SHARE:.0%}"
        if _is_in_ratios(form):
            first, *others = (self._ratio(each.ratio) for each in form.changes)
            return f"{step} gives {self._by_protocol(form, [f'{first} the {name}', *others])}"
        has_sign = any(each.ratio.difference < 0 for each in form.changes)
        changes = [self._difference(each.ratio, has_sign=has_sign) for each in form.changes]
        verb = "changes" if has_sign else "raises"
        return f"{step} {verb} the {name} by {self._by_protocol(form, changes)}"

    def where(self, key: str, value: Any) -> str:
        if self._is_change(key):
            return f"{self._side(value)} {self._change}"
        return f"{_preposition(key)} {self._names.phrase(key, value)}".lstrip()

    def load(self, form: Form) -> list[str]:
        """Return the load at which a form holds, unless it compares peaks or the tags suffice."""
        rows, measure = self._table.rows, self._measure
        if isinstance(form, Cost):
            rows, measure = [row for row, _ in form.changes], form.changes[0].ratio.cell.measure
        quoted = [each.row for each in form.ends] if isinstance(form, Speedup) else rows
        has_loads = any(row.loads for row in rows)
        is_peak = has_loads or any(row.highest["tuned"] for row in rows)
        if self._table.quoted_measure != self._table.question.measure:
            rows, otherwise = self._table.rows, "at the given loads"
        elif self._table.needs_equal_load(measure):
            if not has_loads:
                return []
            otherwise = "at their lowest loads"
        elif self._table.p99_limit_ms:
            own = quoted_limits_phrase(self._table.context, quoted)
            return [own or f"at {limit_phrase(self._table.p99_limit_ms)}"]
        elif is_peak and self._table.context.suite.p99_limit_ms:
            return ["at the peaks"]  # The rates within the limit are still to come.
        elif MEASURES[measure].compared_at is ComparedAt.RATE_OR_PEAK and is_peak:
            return ["at the highest throughput"]
        elif measure == THROUGHPUT and not is_peak:
            rows, otherwise = self._table.rows, "at the given loads"
        else:
            return []
        first, *others = {load_phrase(row.cell(MEDIAN).point) for row in rows}
        return [otherwise if others else f"{_preposition(self._table.question.load)} {first}"]

    def _is_change(self, key: str) -> bool:
        return key == FOLDER and bool(self._change)

    def _side(self, folder: str) -> str:
        return "before" if folder == self._table.context.baseline.name else "after"

    def _ratio(self, ratio: Ratio) -> str:
        return ratio_words(ratio, self._marking.in_sentence(ratio))

    def _difference(self, ratio: Ratio, *, has_sign: bool) -> str:
        """Return how far a number exceeds its base. A bound on the ratio carries over."""
        sign = "\N{MINUS SIGN}" if ratio.difference < 0 else "+"
        digits = format_three_digits(abs(ratio.difference))
        number = f"{sign if has_sign else ''}{digits} {MEASURES[ratio.cell.measure].unit}"
        return worded(number, ratio.times, self._marking.in_sentence(ratio).replace(TIE, ""))

    @property
    def _measure_name(self) -> str:
        return measure_name(self._measure)

    def _evidence(self, ratio: Ratio) -> list[str]:
        """Return both values of a ratio, and its interval if that is wide.

        They are needed if the ratio is inconclusive, or if the user asks what each protocol gets
        within a limit or at a rate. Otherwise the ratio alone answers, and the list is empty.
        """
        is_asked = not (self._table.operating_point.is_peak or self._table.keys)
        if not (is_asked or ratio.verdict is Verdict.INCONCLUSIVE):
            return []
        ends = format_ends(ratio.times.low, ratio.times.high, times_text, "\N{EN DASH}")
        return [both_values(ratio), *([f"95% CI {ends}{TIMES}"] if ratio.is_wide else [])]

    def _by_protocol(self, form: Cost, texts: Sequence[str]) -> str:
        has_names = len(self._table.contenders) > 1
        return listed(
            (f"{text} for {self._protocol(row)}" if has_names else text)
            + _aside(self._evidence(ratio))
            for text, (row, ratio) in zip(texts, form.changes, strict=True)
        )

    def _protocol(self, row: Row) -> str:
        return self._names.in_sentence(row.contender)

    def _value(self, row: Row) -> str:
        return self._names.phrase(self._subject, row.settings[self._subject])

    def _again(self, row: Row) -> str:
        return self._names.briefly(row, self._subject)

    def _at(self, row: Row) -> str:
        return self.where(self._subject, row.settings[self._subject])


def _is_in_ratios(form: Cost) -> bool:
    """Return whether a cost is stated as ratios. A clear change of a time is a difference."""
    ratios = [each.ratio for each in form.changes]
    return ratios[0].cell.measure == THROUGHPUT or not any(r.verdict.is_clear for r in ratios)


def _aside(parts: Iterable[str]) -> str:
    """Return the parts in parentheses, after a space; "" if all are empty."""
    text = "; ".join(filter(None, parts))
    return f" ({text})" if text else ""


def _preposition(key: str) -> str:
    return _PREPOSITIONS.get(key, "with")


def _downtime_parts(row: Row, marking: Marking) -> str:
    """Return the election and client retry times of a row and its baseline, if all are known."""
    assert row.baseline is not None
    parts = []
    for measure in DOWNTIME_PARTS:
        own, base = row.cell(measure), row.baseline.cell(measure)
        if not (own.has_number and base.has_number):
            return ""
        times = (cell_words(each, marking.in_sentence(each)) for each in (own, base))
        parts.append(f"{measure_name(measure)} {' vs. '.join(times)} s")
    return ", ".join(parts)
