"""Says why a row has no reading at the operating point, as a footnote to the dash."""

from collections.abc import Iterator, Sequence

from actors.notation.formatting import MISSING_VALUE
from experiments.analysis.comparison_table.marks import Reason
from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.warnings.fixes import Fix
from experiments.schema.measures import MEDIAN
from experiments.text.caveats import Caveat, Scope
from experiments.text.curve_sentences import limit_phrase


def missing_caveats(table: ComparisonTable, rows: Sequence[Row]) -> list[Caveat]:
    """Return one caveat for each reason why some of these rows lack a number."""
    by_text = {each.text: each for row in rows for each in _of_row(table, row)}
    return [
        each._replace(scope=Scope.CELL, reason=Reason(MISSING_VALUE, each.label))
        for each in by_text.values()
    ]


def _of_row(table: ComparisonTable, row: Row) -> Iterator[Caveat]:
    if row.misses_limit:
        yield _of_missed_limit(table, row.p99_limit_ms)
    rate_rps, median = table.operating_point.rate_rps, row.cell(MEDIAN)
    if not rate_rps or row.reference is None or median.has_number:
        return
    rate = f"{rate_rps:,g} requests/s"
    if median.estimate.is_overloaded:
        yield Caveat(f"overloaded at {rate}", "Latency grows without bound, so no ratio is given.")
    else:
        fix = Fix("Measure this rate", {"arrival_rate_rps": f"{rate_rps:g}"})
        reason = "Curves are read only between sustained rates on the same hosts."
        yield Caveat(f"not measured at {rate}", reason, fix)


def _of_missed_limit(table: ComparisonTable, limit_ms: float) -> Caveat:
    missing = (row for row in table.rows if row.misses_limit and row.p99_limit_ms == limit_ms)
    lowest_rps = min(row.points[0]["arrival_rate_rps"] for row in missing)
    is_searched = table.operating_point == table.context.suite_point(table.points)
    return Caveat(
        f"no measured rate meets {limit_phrase(limit_ms)}",
        f"Rates below {lowest_rps:,g} requests/s were not measured.",
        None if is_searched else Fix("Measure this limit", {"p99_limit_ms": f"{limit_ms:g}"}),
    )
