"""Summarises results: one sentence that compares protocols, its reason, and some facts.

The protocols have equal settings. If the load was varied, each is compared at its highest
throughput. Otherwise both are compared at the last value of the varied setting, such as the number
of hosts. After faults, the waits of clients are compared, and in regions their latency.
"""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd

from dashboards.findings.comparison import (
    LATENCY,
    LOADS,
    SAME_SHARE,
    Comparison,
    compare,
    compare_best_settings,
    compare_curves,
    compared_point,
    part_at,
)
from dashboards.findings.designs import designs_in_words
from dashboards.findings.facts import (
    Fact,
    before_gain,
    choice,
    compared_fact,
    cost,
    elsewhere,
    equal_throughput,
    fastest_by,
    largest_difference,
    least_load,
    lower_latency,
    more_hosts,
)
from dashboards.findings.headline import headline_of
from dashboards.findings.last_suite import accepted_p99_ms, is_of_last_suite
from dashboards.findings.peaks import how_to_reach_peaks, what_limited
from dashboards.findings.relief import relief_in_words
from dashboards.findings.words import (
    conditions_of,
    each_of,
    format_at_least,
    format_times,
    hosts_of,
    settings_of,
    with_value,
)
from dashboards.plots.curves import rows_of, split_into_curves
from dashboards.plots.designs import designs, has_designs
from dashboards.plots.latency import (
    has_regions,
    has_trials,
    latency_by_region,
    waits_after_faults,
)
from dashboards.plots.relief import has_relief, relief
from dashboards.plots.throughput import has_workloads, throughput_by_workload
from dashboards.plots.time_series.faults import runs_with_faults
from dashboards.plots.tuning import has_many_settings, has_readers
from dashboards.plots.world_map import place_name
from dashboards.style import theme
from dashboards.style.markup import listed
from experiments.results import statistics, store
from experiments.results.limits import is_peak, limit_in_words
from experiments.results.peaks import with_most_clients
from experiments.results.statistics import POINT, is_valid, ratio
from experiments.results.store import ResultsError
from experiments.results.variants import with_variants

_OF_REGION = "latency_ms_p50"

_READS = {
    "log": "reads through the log",
    "leader": "lease reads at the leader",
    "any_replica": "reads at any replica",
}
"""The values of `reads_from` in words."""

_NAMED_MAX = 3
"""How many protocols a sentence lists with their times."""


class Findings(NamedTuple):
    """A summary of results, as plain text."""

    sentence: str
    reason: str = ""
    facts: Sequence[Fact] = ()
    plot: theme.Plot[...] | None = None
    """The figure of the sentence, unless it is `headline.throughput`."""
    conditions: str = ""
    comparison: Comparison | None = None
    regions: pd.DataFrame | None = None
    """The result of `statistics.latency_by_region`, if the sentence is about regions."""
    runs: pd.DataFrame | None = None
    """The runs that were compared, if others had earlier settings."""

    def __repr__(self) -> str:
        """Return the texts, one a line."""
        facts = [f"- {fact.title}: {fact.value}. {fact.text}" for fact in self.facts]
        return "\n".join(filter(None, [self.sentence, self.reason, *facts, self.conditions]))


def find(runs: pd.DataFrame, points: pd.DataFrame, folder: Path | None = None) -> Findings:
    """Return the findings of one suite. `points` are `statistics.aggregate_repeats(runs)`.

    If the result folder is given, they are about the settings that were run last, unless these
    compare nothing. Latencies by region are read from it, if possible.
    """
    if folder and len(runs) and accepted_p99_ms(folder) == math.inf:
        last = runs[is_of_last_suite(runs, folder)]
        if 0 < len(last) < len(runs):
            settings = {*rows_of(last, POINT)}
            of_last = np.array([each in settings for each in rows_of(points, POINT)], bool)
            found = _find(last, points[of_last], folder)
            if found.comparison:
                others = len(runs) - len(last)
                noun, verb = ("run", "is") if others == 1 else ("runs", "are")
                ignored = f" {others} {noun} with earlier settings {verb} not compared."
                return found._replace(runs=last, conditions=found.conditions + ignored)
    return _find(runs, points, folder)


def _find(runs: pd.DataFrame, points: pd.DataFrame, folder: Path | None) -> Findings:
    if points.empty:
        return Findings("No run is valid, so there is nothing to compare.")
    if has_designs(points):
        sentence, by_panel, where = designs_in_words(points)
        return Findings(sentence, "", by_panel, designs, where + _invalid(runs))
    p99_ms_max = accepted_p99_ms(folder)
    points = with_variants(points[points["latency_ms_p99"].fillna(0.0) <= p99_ms_max])
    if points.empty:
        return Findings(f"No settings have a 99th percentile of at most {p99_ms_max:g} ms.")
    comparisons = sorted(compare(points), key=_importance, reverse=True)
    if math.isfinite(p99_ms_max) or (not comparisons and has_many_settings(points)):
        best_settings = compare_best_settings(points, p99_ms_max)
        comparisons = sorted(best_settings, key=_importance, reverse=True)
    if not comparisons:
        return _without_comparison(points, folder)
    main, *others = comparisons
    found = _describe(main, others, runs, points, folder)
    both = main.slower, main.faster
    slowest = {**main.slower, "dilation": max(point["dilation"] for point in both)}
    where = found.conditions or conditions_of(slowest, [point["repeats"] for point in both])
    on_these_hosts = {
        curve.settings
        for curve in split_into_curves(points, main.along)
        if hosts_of(curve.records[-1]) == hosts_of(main.slower)
    }
    if (
        not found.conditions
        and len(on_these_hosts) > 1
        and (shared := settings_of(main)) not in found.sentence
    ):
        where = f"{where} The comparison is for {shared}."
    return found._replace(conditions=where + _invalid(runs) + _checked(runs), comparison=main)


def _without_comparison(points: pd.DataFrame, folder: Path | None) -> Findings:
    """Return the findings of points among which no two protocols have equal settings."""
    if has_readers(points):
        return _compare_readers(points, folder)
    if points["protocol"].nunique() > 1:
        sentence = "No two protocols have valid runs with the same settings."
        return Findings(
            sentence, "To compare protocols, run them with equal settings, or use --peak."
        )
    best = points.sort_values("throughput_rps").to_dict("records")[-1]
    rate = theme.measured(best, "throughput_rps", "requests/s")
    sentence = f"{theme.protocol_name(best['protocol'])} reaches {rate}."
    reason = ""
    if is_peak(best):
        reason = f"This is its peak throughput, which saturates {limit_in_words(best)}."
    elif best["limited_by"]:
        reason = f"{what_limited([best])} {how_to_reach_peaks([best], folder)}"
    return Findings(sentence, reason, conditions=conditions_of(best, [best["repeats"]]))


def _describe(
    main: Comparison,
    others: Sequence[Comparison],
    runs: pd.DataFrame,
    points: pd.DataFrame,
    folder: Path | None,
) -> Findings:
    if main.slower["faults"]:
        waits, *further = _waits([each for each in (main, *others) if each.slower["faults"]])
        plot = waits_after_faults if has_trials(points) else runs_with_faults
        sentence = f"{waits.title}, the longest wait for a reply is {waits.value}."
        explained = "This is the longest wait for a reply."
        further = [each._replace(text=f"{explained} {each.text}".strip()) for each in further]
        return Findings(sentence, waits.text, further, plot)
    if folder and has_regions(points):
        with suppress(ResultsError):
            regions = read_regions(folder, runs)
            most = regions[regions["replicas"] == regions["replicas"].max()]
            facts = [*_by_region(most)]
            return Findings(_nearest(most), "", facts, latency_by_region, regions=regions)
    if has_relief(points):
        sentence, reason, gains, where = relief_in_words(points, folder)
        return Findings(sentence, reason, gains, relief, where)
    if has_workloads(points):
        workloads = [
            compared_fact(f"With {settings_of(each)}", main, each, "case") for each in others
        ]
        sentence, reason = headline_of(main, runs, folder, f"With {settings_of(main)}, ")
        return Findings(sentence, reason, workloads, throughput_by_workload)
    facts = [
        *choice(points),
        *more_hosts(main, [main, *others]),
        *elsewhere(main, others),
        *before_gain(main),
        *least_load(main),
        *equal_throughput(main),
        *largest_difference(main, [main, *others]),
        *cost(main),
    ]
    texts = [fact.text for fact in facts]
    new = [fact for at, fact in enumerate(facts) if fact.text not in texts[:at]]
    return Findings(*headline_of(main, runs, folder, _case_among_others(main, others)), new)


def _case_among_others(main: Comparison, others: Sequence[Comparison]) -> str:
    """Return the opening of a sentence that names its case, if other cases have other results."""
    case = main.slower["case"]
    is_named = case and " = " not in case and case == main.faster["case"]
    is_one_of_several = any(each.slower["case"] != case for each in others)
    is_by_load = main.along in LOADS and not math.isfinite(main.last)  # Else it has an opening.
    return f"With {case}, " if is_named and is_one_of_several and is_by_load else ""


def _importance(comparison: Comparison) -> tuple[bool, bool, bool, int, int]:
    points = min(len(curve.rows) for curve in comparison.curves)
    has_faults = bool(comparison.slower["faults"])
    is_ordered = comparison.slower["reads_from"] == "log"
    replicas = int(comparison.slower["replicas"])
    return has_faults, comparison.is_limited, is_ordered, points, -replicas


def _invalid(runs: pd.DataFrame) -> str:
    """Return how many runs are left out, if any. After faults, these may be the worst ones."""
    invalid = int((~is_valid(runs)).sum())
    return f" Invalid runs do not count: {invalid} of {len(runs)}." if invalid else ""


def _checked(runs: pd.DataFrame) -> str:
    """Return how many replies were checked for linearizability, if any."""
    valid = runs[is_valid(runs)]
    checked = (valid["linearizability_checked"] * valid["completed"]).sum()
    if not checked > 0:
        return ""
    share = checked / valid["completed"].sum()
    replies = "all" if share == 1 else f"{math.floor(1000 * share) / 10:g}% of the"
    return f" The linearizability check covered {replies} replies."


def _compare_readers(points: pd.DataFrame, folder: Path | None) -> Findings:
    """Compare the runs of one protocol by how reads are served."""
    busy = with_most_clients(points).sort_values("throughput_rps").to_dict("records")
    fewest = points[points["clients"] == points["clients"].min()]
    idle = fewest.sort_values(LATENCY).to_dict("records")
    worst, best = pair = busy[0], busy[-1]
    name, times = theme.protocol_name(best["protocol"]), ratio(best, worst, "throughput_rps")
    fastest, slowest = (_READS[each["reads_from"]] for each in (best, worst))
    how = f"the peak throughput that it has with {slowest}"
    sentence = f"With {fastest}, {name} reaches {format_times(times)} {how}."
    fast, slow = (theme.measured(each, LATENCY, "ms") for each in (idle[0], idle[-1]))
    reason = (
        f"Under low load, the mean latency is {fast} with {_READS[idle[0]['reads_from']]}, and "
        f"{slow} with {_READS[idle[-1]['reads_from']]}."
    )
    if not all(map(is_peak, pair)):
        sentence = f"With {fastest}, {name} reaches {format_at_least(times)} {how}."
        if not (is_peak(worst) and times.low > 1):
            sentence = f"{name} did not reach its peak, so its read modes cannot be compared yet."
        names = [f"With {reads}, it" for reads in (slowest, fastest)]
        limited = " ".join(
            filter(None, (what_limited([p], [n]) for p, n in zip(pair, names, strict=True)))
        )
        reason = f"{reason} {limited} {how_to_reach_peaks(pair, folder)}"
    repeats = [each["repeats"] for each in busy]
    return Findings(sentence, reason, conditions=conditions_of(worst, repeats))


_FAULTS = {
    "kill": "crash",
    "pause": "pause",
    "suspect": "false suspicion",
    "cut": "partition",
    "slow": "slowdown",
}


def _waits(comparisons: Sequence[Comparison]) -> Iterator[Fact]:
    """Compare how long clients wait after each fault."""
    faults = Counter(map(_after_fault, comparisons))
    for comparison in comparisons:
        title = _after_fault(comparison)
        others = f" ({settings_of(comparison)})" if faults[title] > 1 else ""
        both = [*_last_and_first(comparison)]
        for each in both:
            varied = {each.along: each.slower[each.along]} if len(both) > 1 else {}
            where = "".join(f" with {with_value(each.slower, key)}" for key in varied)
            yield Fact(
                f"{title}{where}{others}",
                _times_s(each, "unavailability_s"),
                _new_leader(each),
                {"faults": each.slower["faults"], **varied},
            )


def _last_and_first(comparison: Comparison) -> Iterator[Comparison]:
    """Yield a comparison, and the same at the first value on its axis, unless that is the load."""
    yield comparison
    along = comparison.along
    first = min(value for curve in comparison.curves for value in curve.rows[along])
    if along not in LOADS and first < comparison.slower[along]:
        parts = (part_at(first, curve, along) for curve in comparison.curves)
        if least := compare_curves((each for each in parts if each.records), along):
            yield least


def _after_fault(comparison: Comparison) -> str:
    """Name the fault. The name of the case replaces it if that names a fault, too."""
    point = comparison.slower
    fault = next((name for verb, name in _FAULTS.items() if verb in point["faults"]), "fault")
    case = "" if " = " in point["case"] else point["case"]
    if case.endswith((*_FAULTS.values(), "fault")):
        return f"After {'an' if case[0] in 'aeiou' else 'a'} {case}"
    return f"After a {fault} ({case})" if case else f"After a {fault}"


def _new_leader(comparison: Comparison) -> str:
    """Report how long there was no leader, if all protocols lost one."""
    points = [compared_point(curve, comparison.along) for curve in comparison.curves]
    if any(math.isnan(point["leaderless_s"]) for point in points):
        return ""
    return f"A new leader takes over after {_times_s(comparison, 'leaderless_s')}."


def _times_s(comparison: Comparison, measure: str) -> str:
    """Return a time for each protocol, the shortest first. Of many, return only the range."""
    points = [compared_point(curve, comparison.along) for curve in comparison.curves]
    points.sort(key=lambda each: float(each[measure]))
    ends = points[0], points[-1]
    if len(points) <= _NAMED_MAX or len({theme.measured(each, measure, "s") for each in ends}) == 1:
        return each_of(points, measure, "s")
    return f"between {listed(each_of([end], measure, 's') for end in ends)}"


def read_regions(folder: Path, runs: pd.DataFrame) -> pd.DataFrame:
    """Return `statistics.latency_by_region` of the valid runs. Raises ResultsError."""
    valid = with_variants(runs[is_valid(runs)])
    tables = (table(folder, valid["run_id"]) for table in (store.timeline, store.latency))
    return statistics.latency_by_region(valid, *tables)


def _nearest(regions: pd.DataFrame) -> str:
    """Name the protocols with the lowest latency, and where they have it."""
    hosts = regions["replicas"].iloc[0]
    (names, where), *others = (
        (names, listed(map(place_name, places)))
        for names, places in fastest_by(regions, "region", _OF_REGION).items()
    )
    clauses = [f"{names} has the lowest median latency in {where}", *map(" in ".join, others)]
    return f"With {hosts} hosts, {', and '.join(clauses)}."


def _by_region(regions: pd.DataFrame) -> Iterator[Fact]:
    """Compare the two fastest protocols of each region."""
    for region, rows in regions.groupby("region"):
        first, *others = rows.sort_values(_OF_REGION).to_dict("records")
        # Raft is as fast as JPaxos, so the next slower protocol is more informative.
        slower = [
            each for each in others if each[_OF_REGION] > (1 + SAME_SHARE) * first[_OF_REGION]
        ]
        if others:
            points = [first, (slower or others)[0]]
            text = f"The median latency is {each_of(points, _OF_REGION, 'ms')}."
            settings = {"replicas": int(points[0]["replicas"])}
            title = f"In {place_name(str(region))}"
            yield Fact(title, lower_latency(points, _OF_REGION), text, settings)
