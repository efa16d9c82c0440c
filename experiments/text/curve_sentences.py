"""Writes what the curves of `load = "auto"` add to an answer line."""

from collections.abc import Iterator, Sequence

from actors.notation.formatting import counted, format_three_digits, listed
from experiments.analysis.comparison_table.answer_form import Answer, Speedup, tied_rivals
from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.curves.median_lead import MedianLead
from experiments.schema.measures import MEDIAN, THROUGHPUT
from experiments.schema.suite_order import named_by_suite
from experiments.text.names import Names
from experiments.text.numbers import cell_text, measure_name


def limit_phrase(limit_ms: float) -> str:
    """Return a latency limit as every output names it."""
    return f"p99 \N{LESS-THAN OR EQUAL TO} {limit_ms:,g} ms"


def curve_sentences(table: ComparisonTable, answer: Answer | None) -> Iterator[str]:
    """Yield who misses the latency limit, where the medians cross, and who else ties."""
    for limit_ms in sorted({row.p99_limit_ms for row in table.rows}):
        yield from _missed_limit(table, limit_ms)
    if not table.has_rates:
        return
    if answer and isinstance(answer.form, Speedup):
        row = answer.form.ends[-1].row
    elif len(table.rows) == 2:
        row = table.rows[-1]
    else:
        return
    name = Names(table).contender
    is_about_two = not (table.keys or (answer and answer.alternative))
    if is_about_two and not table.p99_limit_ms and table.question.measure in (THROUGHPUT, MEDIAN):
        yield from _lower_median(table, row)
    if rivals := tied_rivals(table, row):
        tied = listed(name(each.contender) for each in (row, *rivals))
        yield f"{tied} tie in {measure_name(table.question.measure)}."


def _lower_median(table: ComparisonTable, row: Row) -> Iterator[str]:
    """Yield at which measured rates a row or its baseline has the lower median."""
    if not (row.baseline and (lead := row.curve.against(row.baseline.curve))):
        return
    winner = row if lead.is_first else row.baseline
    # A user's own rates may end far below the peak.
    is_whole = not named_by_suite(table.points).gives_rates
    sustained_rps = [point["arrival_rate_rps"] for point in winner.curve.sustained]
    where = _where_lower(lead, covers_winner=is_whole and lead.shared_rps == sustained_rps)
    yield f"{Names(table).contender(winner.contender)} has the lower median {where}."


def _where_lower(lead: MedianLead, *, covers_winner: bool) -> str:
    if lead.crossover_rps:
        start = "about" if len(lead.crossover_rps) == 1 else "a crossover between"
        return f"above {start} {_rates(lead.crossover_rps)}"
    shared_rps = lead.shared_rps
    if lead.lower_rps != shared_rps:
        where = _among(lead.lower_rps, shared_rps)
    elif len(shared_rps) == 2:
        where = f"at both shared rates ({_rates(shared_rps)})"
    elif covers_winner:
        where = "at every rate that it sustains"
    else:
        where = f"at all shared rates ({_span(shared_rps)})"
    if lead.clear_rps == lead.lower_rps:
        return where
    return f"{where}, clearly so {_among(lead.clear_rps, shared_rps)}"


def _among(rates_rps: Sequence[float], shared_rps: Sequence[float]) -> str:
    """Return some of the shared rates: as a range if it skips none, and otherwise one by one."""
    spanned_rps = [each for each in shared_rps if rates_rps[0] <= each <= rates_rps[-1]]
    is_range = len(rates_rps) > 2 and spanned_rps == rates_rps
    return f"from {_span(rates_rps)}" if is_range else f"at {_rates(rates_rps)}"


def _span(rates_rps: Sequence[float]) -> str:
    return f"{_rate(rates_rps[0])} to {_rate(rates_rps[-1])} requests/s"


def _rates(rates_rps: Sequence[float]) -> str:
    return f"{listed(map(_rate, rates_rps))} requests/s"


def _rate(rate_rps: float) -> str:
    return format_three_digits(rate_rps).removesuffix(".00").removesuffix(".0")


def _missed_limit(table: ComparisonTable, limit_ms: float) -> Iterator[str]:
    names, missed = Names(table), []
    for contender in table.contenders:
        rows = [row for row in table.rows if row.contender == contender]
        rows = [row for row in rows if row.p99_limit_ms == limit_ms]
        if count := sum(row.misses_limit for row in rows):
            extent = (
                f" in {count} of {counted(len(rows), 'combination')}" if count < len(rows) else ""
            )
            missed.append(names.contender(contender) + extent)
    if missed:
        yield f"No measured rate meets {limit_phrase(limit_ms)} for {listed(missed)}."
        for row in table.rows if not table.keys else ():
            if (cell := row.cell(THROUGHPUT)).has_number:
                yield f"{names.contender(row.contender)} reaches {cell_text(cell)} requests/s."
