"""Writes what the curves of `load = "auto"` add to an answer line."""

from collections.abc import Iterator, Sequence

from actors.notation.formatting import counted, format_three_digits, listed
from experiments.analysis.comparison_table.answer_form import Answer, Speedup, tied_rivals
from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.curves.curve import is_sustained
from experiments.analysis.curves.median_lead import MedianLead
from experiments.schema.measures import MEASURES, MEDIAN, THROUGHPUT
from experiments.schema.points import FOLDER
from experiments.text.names import Names
from experiments.text.numbers import cell_words, measure_name


def limit_phrase(limit_ms: float) -> str:
    """Return a latency limit as every output names it."""
    return f"p99 \N{LESS-THAN OR EQUAL TO} {limit_ms:,g} ms"


def curve_sentences(table: ComparisonTable, answer: Answer | None) -> Iterator[str]:
    """Yield who has no reading at the operating point, who has the lower median, and who ties."""
    for limit_ms in sorted({row.p99_limit_ms for row in table.rows}):
        yield from _missed_limit(table, limit_ms)
    if _has_only_curves(table) and not table.operating_point.is_peak:
        if answer is None and not any(row.misses_limit for row in table.rows):
            yield from _readings(table)
        yield from _without_reading(table)
    if not table.has_rates or table.machine_bound:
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


def _has_only_curves(table: ComparisonTable) -> bool:
    """Return whether only the protocol varies, in a sweep and in its baseline, if it has one."""
    return not table.keys or (table.keys == [FOLDER] and bool(table.context.baseline.name))


def _curve_name(table: ComparisonTable, row: Row) -> str:
    name = Names(table).contender(row.contender)
    is_baseline = FOLDER in row.settings and row.settings[FOLDER] == table.context.baseline.name
    return f"{name} (baseline)" if is_baseline else name


def _lower_median(table: ComparisonTable, row: Row) -> Iterator[str]:
    """Yield at which measured rates a row or its baseline has the lower median."""
    if not (row.baseline and (lead := row.curve.against(row.baseline.curve))):
        return
    winner = row if lead.is_first else row.baseline
    # A user's own rates may end far below the peak.
    is_whole = not table.context.suite.gives_rates
    sustained_rps = [point["arrival_rate_rps"] for point in winner.curve.sustained]
    where = _where_lower(lead, covers_winner=is_whole and lead.shared_rps == sustained_rps)
    names, count = Names(table), len(lead.lower_rps)
    above_rps = lead.shared_rps[count:]
    if above_rps and not lead.crossover_rps and lead.lower_rps == lead.shared_rps[:count]:
        # The measured curves cross, but not by more than their noise.
        other = names.contender((row.baseline if lead.is_first else row).contender)
        where = _among(lead.lower_rps, lead.shared_rps)
        where += f", and {other} possibly {_among(above_rps, lead.shared_rps)}"
    yield f"{names.contender(winner.contender)} has the lower median {where}."


def _where_lower(lead: MedianLead, *, covers_winner: bool) -> str:
    if lead.crossover_rps:
        start = "about" if len(lead.crossover_rps) == 1 else "a crossover between"
        return f"above {start} {_rates(lead.crossover_rps)}"
    shared_rps, clear_rps = lead.shared_rps, lead.clear_rps
    is_clear = clear_rps == lead.lower_rps
    if lead.lower_rps != shared_rps:
        where = _among(lead.lower_rps, shared_rps)
    elif covers_winner and len(shared_rps) > 2:
        where = "at every rate that it sustains"
    elif not is_clear:
        where = "at all shared rates"
    elif len(shared_rps) == 2:
        where = f"at both shared rates ({_rates(shared_rps)})"
    else:
        where = f"at all shared rates ({_span(shared_rps)})"
    if is_clear:
        return where
    if len(clear_rps) > 1 and clear_rps == shared_rps[-len(clear_rps) :]:
        return f"{where}, clearly so from {_rates(clear_rps[:1])}"
    return f"{where}, clearly so {_among(clear_rps, shared_rps)}"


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


def _readings(table: ComparisonTable) -> Iterator[str]:
    """Yield each row's value at the operating point, for a table whose ratios give no answer."""
    (limit_ms, rate_rps), measure = table.operating_point, table.question.measure
    if table.needs_equal_load(measure) != bool(rate_rps):  # The measure is read elsewhere.
        return
    where = f"{rate_rps:,g} requests/s" if rate_rps else limit_phrase(limit_ms)
    verb = "reaches" if measure == THROUGHPUT else f"has a {measure_name(measure)} of"
    values = [
        f"{_curve_name(table, row)} {verb} {cell_words(cell)} {MEASURES[measure].unit}"
        for row in table.rows
        if (cell := row.cell(measure)).has_number and is_sustained(cell.point)
    ]
    if values:
        yield f"At {where}, {listed(values)}."


def _without_reading(table: ComparisonTable) -> Iterator[str]:
    """Yield why some curves have no latency at a chosen rate."""
    rate_rps = table.operating_point.rate_rps
    for row in table.rows if rate_rps else ():
        if row.reference is None:
            continue
        name, rate = _curve_name(table, row), f"{rate_rps:,g} requests/s"
        median, peak = row.cell(MEDIAN), row.peak.estimate
        is_measured = any(point is row.reference for point in row.curve.points)
        if median.estimate.is_overloaded and peak.bound == "exact" and rate_rps > peak.value:
            yield f"{name} cannot sustain {rate}: its peak is {_rate(peak.value)}."
        elif median.estimate.is_overloaded or (is_measured and not is_sustained(row.reference)):
            yield f"{name} did not sustain {rate}."
        elif not median.has_number:
            nearest = _rate(row.curve.nearest(rate_rps)["arrival_rate_rps"])
            yield f"{name} was not measured at {rate}: its nearest rate is {nearest}."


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
                yield f"{names.contender(row.contender)} reaches {cell_words(cell)} requests/s."
