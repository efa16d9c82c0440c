"""Writes the sentences after an answer that say what the sweep saturated."""

from collections.abc import Iterator

from actors.notation.formatting import listed
from experiments.analysis.comparison_table.answer_form import Answer, Saturation
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.curves.segment import OFFERED
from experiments.text.names import Names
from experiments.text.setting_names import load_phrase


def saturation_sentences(
    table: ComparisonTable, answer: Answer | None, *, has_line: bool
) -> Iterator[str]:
    """Yield what limited a sweep, if that changes how its answer must be read."""
    if answer and isinstance(answer.form, Saturation):  # It names the bottleneck itself.
        return
    if has_line and table.quoted_measure != table.question.measure:
        yield "Nothing is saturated."
    yield from _limited_by_machine(table)
    if table.keys == [OFFERED]:
        yield from _overloads(table)


def _limited_by_machine(table: ComparisonTable) -> Iterator[str]:
    if not table.machine_bound:
        return
    names = Names(table)
    limited = listed(dict.fromkeys(names.contender(row.contender) for row in table.machine_bound))
    text = f"The machine's shared cores limited {limited}"
    has_rivals = len({row.protocol for row in table.rows}) > 1
    yield f"{text}, so the protocols cannot be ranked." if has_rivals else f"{text}."


def _overloads(table: ComparisonTable) -> Iterator[str]:
    """Yield the lowest offered rate that overloads each protocol."""
    names = Names(table)
    clauses: list[str] = []
    for row in table.folded:
        if point := next((each for each in row.points if each["overloaded"] > 0), None):
            verb = "" if clauses else " is overloaded"
            clauses.append(f"{names.contender(row.contender)}{verb} at {load_phrase(point)}")
    if clauses:
        yield f"{listed(clauses)}."
