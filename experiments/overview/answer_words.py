"""Writes the line that answers a sweep. `comparison.answer` has decided what it says."""

from collections.abc import Sequence
from typing import Any, assert_never

from experiments.overview.names import Names
from experiments.overview.numbers import cell_text, marked, measure_name, ratio_text, rounded
from experiments.results.comparison.answer import Answer, Compared, Cost, Enough, Gain, Lead
from experiments.results.comparison.cells import TIE
from experiments.results.comparison.table import REGION, ComparisonTable, Row, is_latency
from experiments.results.measures import MEASURES, THROUGHPUT

_PREPOSITIONS = {"replicas": "on", REGION: "in", "arrival_rate_rps": "at", "backend": ""}


def answer_line(table: ComparisonTable, answer: Answer) -> str:
    """Return an answer as one sentence."""
    writer = _Writer(table)
    form = answer.form
    match form:
        case Gain():
            text = writer.gain(form)
        case Lead():
            text = writer.lead(form)
        case Enough():
            text = writer.enough(form)
        case Cost():
            text = writer.cost(form)
        case _:
            assert_never(form)
    openings = [writer.where(key, value) for key, value in answer.section.items()]
    openings += writer.lowest_load(form) if isinstance(form, Cost) else []
    text = ", ".join([*openings, text])
    # A user's protocol keeps its small first letter.
    has_opening = openings or isinstance(form, Cost)
    return f"{text[0].upper() if has_opening else text[0]}{text[1:]}."


class _Writer:
    def __init__(self, table: ComparisonTable) -> None:
        self._table = table
        self._names = Names(table)
        self._subject = table.question.subject
        self._measure = table.question.measure

    def gain(self, form: Gain) -> str:
        (row, ratio), *others = form.ends
        verb = "reaches" if self._measure == THROUGHPUT else "has"
        baseline = self._names.contender(self._table.contenders[0])
        what = f"{ratio_text(ratio)} the {measure_name(self._measure)} of {baseline}"
        text = f"{self._protocol(row)} {verb} {what}"
        if self._subject:
            text += f" {self._at(row)}"
        for end, last in others:
            place = f"{_preposition(self._subject)} {self._again(end)}".lstrip()
            text += f", and {ratio_text(last)} {place}"
        return text

    def lead(self, form: Lead) -> str:
        leads = "leads" if self._measure == THROUGHPUT else f"leads in {self._measure_name}"
        if form.until is None:
            return f"{self._protocol(form.since)} {leads} from {self._value(form.since)}"
        since = f"from {self._again(form.since)}"
        who = self._protocol(form.since) if form.has_leader_since else "no longer"
        until = f"up to {self._value(form.until)}"
        return f"{self._protocol(form.until)} {leads} {until}, and {who} {since}"

    def enough(self, form: Enough) -> str:
        best = "highest" if self._measure == THROUGHPUT else "lowest"
        number = f"{cell_text(form.row.cell(self._measure))} {MEASURES[self._measure].unit}"
        needs = f"{self._protocol(form.row)} needs only {self._value(form.row)}"
        return f"{needs} for its {best} {self._measure_name}, {number}"

    def cost(self, form: Cost) -> str:
        row, ratio = form.changes[0]
        assert row.origin is not None
        name = measure_name(ratio.cell.measure)
        step = f"from {self._value(row.origin)} to {self._again(row)}"
        if ratio.cell.measure == THROUGHPUT:
            first, *others = (ratio_text(each.ratio) for each in form.changes)
            return f"going {step} gives {self._by_protocol(form, [f'{first} the {name}', *others])}"
        has_sign = any(each.ratio.difference < 0 for each in form.changes)
        changes = [_difference(each, has_sign=has_sign) for each in form.changes]
        what = f"the {name.removesuffix(' latency')} {'changes' if has_sign else 'grows'}"
        return f"{step}, {what} by {self._by_protocol(form, changes)}"

    def where(self, key: str, value: Any) -> str:
        return f"{_preposition(key)} {self._names.phrase(key, value)}".lstrip()

    def lowest_load(self, form: Cost) -> list[str]:
        """Return at which load the latencies of a form were taken, if its rows have several."""
        cells = [ratio.cell for row, ratio in form.changes if row.loads]
        loads = {self._names.load(each.point) for each in cells if is_latency(each.measure)}
        if len(loads) > 1:
            return ["at their lowest loads"]
        return [f"{_preposition(self._table.question.load)} {load}" for load in loads]

    @property
    def _measure_name(self) -> str:
        return measure_name(self._measure)

    def _by_protocol(self, form: Cost, texts: Sequence[str]) -> str:
        if len(texts) == 1:
            return texts[0]
        names = (self._protocol(each.row) for each in form.changes)
        *first, last = (f"{text} with {name}" for text, name in zip(texts, names, strict=True))
        return f"{', '.join(first)}, and {last}"

    def _protocol(self, row: Row) -> str:
        return self._names.contender(row.contender)

    def _value(self, row: Row) -> str:
        return self._names.phrase(self._subject, row.settings[self._subject])

    def _again(self, row: Row) -> str:
        return self._names.briefly(row, self._subject)

    def _at(self, row: Row) -> str:
        return self.where(self._subject, row.settings[self._subject])


def _preposition(key: str) -> str:
    return _PREPOSITIONS.get(key, "with")


def _difference(change: Compared, *, has_sign: bool = False) -> str:
    """Return by how much a number exceeds its base. A bound of their ratio is one of this, too."""
    ratio = change.ratio
    sign = "\N{MINUS SIGN}" if ratio.difference < 0 else "+"
    number = f"{sign if has_sign else ''}{rounded(abs(ratio.difference))}"
    marks = ratio.marks.replace(TIE, "")
    return marked(f"{number} {MEASURES[ratio.cell.measure].unit}", marks)
