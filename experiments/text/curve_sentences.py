"""Writes what the curves of `load = "auto"` add to an answer line."""

from collections.abc import Iterator
from typing import assert_never

from actors.notation.formatting import counted, format_three_digits, listed
from experiments.analysis.comparison_table.answer_form import Answer, Speedup, tied_rivals
from experiments.analysis.comparison_table.crossover import Crossover, Onset, crossover
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.schema.measures import THROUGHPUT
from experiments.text.names import Names
from experiments.text.numbers import cell_text, measure_name


def limit_phrase(limit_ms: float) -> str:
    """Return a latency limit as every output names it."""
    return f"p99 \N{LESS-THAN OR EQUAL TO} {limit_ms:,g} ms"


def curve_sentences(table: ComparisonTable, answer: Answer | None) -> Iterator[str]:
    """Yield who misses the latency limit, where the medians cross, and who else ties."""
    yield from _missed_limit(table)
    if not table.has_rates:
        return
    if answer and isinstance(answer.form, Speedup):
        row = answer.form.ends[-1].row
    elif len(table.rows) == 2:
        row = table.rows[-1]
    else:
        return
    name = Names(table).contender
    if not table.p99_limit_ms and (found := crossover(table, row)):
        yield f"{name(found.winner.contender)} has the lower median {_onset(found)} requests/s."
    if rivals := tied_rivals(table, row):
        tied = listed(name(each.contender) for each in (row, *rivals))
        yield f"{tied} tie in {measure_name(table.question.measure)}."


def _onset(found: Crossover) -> str:
    rates = " and ".join(map(_rate, found.rates_rps))
    match found.onset:
        case Onset.NEAR:
            return f"above about {rates}"
        case Onset.BETWEEN:
            return f"above a crossover between {rates}"
        case Onset.UNKNOWN:
            span = " to ".join(map(_rate, found.rates_rps))
            return f"from {span}" if len(found.rates_rps) > 1 else f"at {span}"
        case _:
            assert_never(found.onset)


def _rate(rate_rps: float) -> str:
    return format_three_digits(rate_rps).removesuffix(".00").removesuffix(".0")


def _missed_limit(table: ComparisonTable) -> Iterator[str]:
    names, missed = Names(table), []
    for contender in table.contenders:
        rows = [row for row in table.rows if row.contender == contender]
        if count := sum(row.misses_limit for row in rows):
            extent = (
                f" in {count} of {counted(len(rows), 'combination')}" if count < len(rows) else ""
            )
            missed.append(names.contender(contender) + extent)
    if missed:
        yield f"No measured rate meets {limit_phrase(table.p99_limit_ms)} for {listed(missed)}."
        for row in table.rows if not table.keys else ():
            if (cell := row.cell(THROUGHPUT)).has_number:
                yield f"{names.contender(row.contender)} reaches {cell_text(cell)} requests/s."
