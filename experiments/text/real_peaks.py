"""Writes what a headline adds about peaks on real hosts, whose limits nobody has set."""

from collections import defaultdict
from collections.abc import Iterator

from actors.notation.formatting import format_three_digits, listed
from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.metrics.bottlenecks.host_resources import has_own_resources
from experiments.schema.bottleneck import (
    LINKS,
    OF_CPU,
    Bottleneck,
    Cause,
    Place,
    busiest_resource,
    cause_of,
)
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.schema.measures import MEDIAN, THROUGHPUT
from experiments.schema.peak_roles import AT
from experiments.schema.points import FOLDER
from experiments.schema.rows import Point, cell
from experiments.text.names import Names
from experiments.text.tags import Tag

SEVERALFOLD = 3
"""Two peaks are hardly comparable if their medians differ by this factor."""

_ALL_LINKS = (*LINKS, Cause.CLIENT_LINK)


def missed_bottleneck(table: ComparisonTable) -> str:
    """Say what limited the peaks, if it is not what `fills_cpu` or `fills_link` asks about."""
    asked = table.context.suite
    if not (asked.fills_cpu or asked.fills_link):
        return ""
    wanted = [*OF_CPU * asked.fills_cpu, *_ALL_LINKS * asked.fills_link]
    peaks = [(row, row.peak.point) for row in _with_peaks(table)]
    missed = [(row, peak) for row, peak in peaks if _limit_of(peak) not in wanted]
    verdict = f"Not {'CPU' if asked.fills_cpu else 'link'}-bound"
    if not missed:
        missed = [(row, peak) for row, peak in peaks if _is_at_slow_node(row)]
        verdict = "Bound by a slow node"
    names: defaultdict[str, dict[str, None]] = defaultdict(dict)
    for row, peak in missed:
        names[describe_bottleneck(peak)][Names(table).contender(row.contender)] = None
    clauses = [
        f"{listed(each)} {'were' if len(each) > 1 else 'was'} limited by {bottleneck}"
        for bottleneck, each in names.items()
        if bottleneck
    ]
    extent = " throughout" if table.keys and len(missed) < len(peaks) else ""
    return f"{verdict}{extent}: {', and '.join(clauses)}." if clauses else ""


def peak_latencies(table: ComparisonTable) -> Iterator[str]:
    """Yield the medians at two peaks on real hosts, for the pair in which they differ most."""
    if not table.has_rates or table.p99_limit_ms or table.question.measure != THROUGHPUT:
        return
    rows = [row for row in _with_peaks(table) if has_own_resources(row.peak.point)]
    pairs = [(row.baseline, row) for row in rows if row.baseline in rows and row.baseline]

    def factor(pair: tuple[Row, Row]) -> float:
        low_ms, high_ms = sorted(cell(row.peak.point, MEDIAN) for row in pair)
        return high_ms / low_ms if low_ms > 0 else 0.0

    if pairs and factor(widest := max(pairs, key=factor)) >= SEVERALFOLD:
        names = Names(table)
        medians = (
            f"{format_three_digits(cell(row.peak.point, MEDIAN))} ms for "
            f"{names.contender(row.contender)}"
            for row in widest
        )
        where = [names.phrase(key, widest[1].settings[key]) for key in table.keys]
        peaks = f"the peaks with {listed(where)}" if where else "the peaks"
        yield f"At {peaks}, the median is {listed(medians)}."


def link_capacity_tags(table: ComparisonTable) -> Iterator[Tag]:
    """Yield the link-bound peaks as a share of what the surveyed links allow."""
    peaks = {
        row: row.peak.point
        for row in _with_peaks(table)
        if cause_of(row.peak.point) in _ALL_LINKS and row.peak.point.get("link_capacity_rps", 0) > 0
    }
    if not peaks:
        return
    percents = sorted(round(100 * _link_share(peak)) for peak in peaks.values())
    span = "\N{EN DASH}".join(map(str, dict.fromkeys([percents[0], percents[-1]])))
    allowed = listed(
        f"{format_three_digits(peak['link_capacity_rps'])} requests/s for "
        f"{Names(table).contender(row.contender)} ({_link_share(peak):.0%} reached)"
        for row, peak in peaks.items()
    )
    result = "is in the column link_capacity_rps" if table.keys else f"gives {allowed}"
    detail = f"The measured link rate, divided by the bytes per request on that link, {result}."
    detail += " Packet headers take up to 4% of a link."
    yield Tag(f"{span}% of link capacity", detail=detail)


def _with_peaks(table: ComparisonTable) -> list[Row]:
    """Return the rows whose peak was measured, without those of a baseline sweep."""
    baseline = table.context.baseline.name
    rows = (row for row in table.rows if not baseline or row.peak.point.get(FOLDER) != baseline)
    return [row for row in rows if row.peak.point["peak_role"] == AT]


def _limit_of(peak: Point) -> Cause:
    """Return a peak's bottleneck. A lag is only a consequence of the busiest resource."""
    cause = cause_of(peak)
    return busiest_resource(peak).cause if cause is Cause.LAGGING_FOLLOWER else cause


def _is_at_slow_node(row: Row) -> bool:
    """Return whether a peak's bottleneck is a slow node that the suite has not asked for.

    With equal links, a protocol that offloads its leader also fills the clients' link. The first
    protocol fills it only if that link is slow.
    """
    peak = row.peak.point
    is_slow_host = Bottleneck.of(peak).place is Place.SLOW_HOST and not peak["slow_hosts"]
    return is_slow_host or (cause_of(peak) is Cause.CLIENT_LINK and row.baseline is None)


def _link_share(peak: Point) -> float:
    return peak[THROUGHPUT] / peak["link_capacity_rps"]
