"""Reports how long clients wait: after faults, below the peak, and in each region."""

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from html import unescape
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from dashboards.findings.last_suite import accepted_p99_ms
from dashboards.findings.study import Fact, Findings, Study
from dashboards.findings.words import (
    conditions_of,
    each_of,
    lowest_in_words,
    name_of,
    range_of,
    with_names,
    with_value,
)
from dashboards.plots.curves import split_into_curves, varying_settings
from dashboards.plots.latency import felt_after, is_about_latency, with_most_hosts
from dashboards.plots.world_map import place_name
from dashboards.style.markup import listed
from experiments.analysis.fault_words import first_verb
from experiments.results import statistics, store
from experiments.results.estimate import leading, ranked
from experiments.results.limits import Row
from experiments.results.measures import MEAN_LATENCY, MEASURES, WAIT
from experiments.results.variants import with_variants

_FAULTS = {
    "kill": "crash",
    "pause": "pause",
    "suspect": "false suspicion",
    "cut": "partition",
    "slow": "slowdown",
}
_OF_REGION = "latency_ms_p50"


class _Lineup(NamedTuple):
    """Points that are compared, and the settings that they share but other points do not."""

    points: Sequence[Row]
    settings: str


def _lineups(points: pd.DataFrame) -> list[_Lineup]:
    """Return the protocols at each combination of settings, the highest values first.

    Unless all combinations have the same protocols, all points are compared with each other.
    """
    by_settings: dict[str, list[Row]] = {}
    for curve in sorted(split_into_curves(points, "protocol"), key=lambda each: -each.rank):
        by_settings.setdefault(unescape(curve.settings), []).extend(curve.records)
    protocols = {frozenset(row["protocol"] for row in rows) for rows in by_settings.values()}
    if len(protocols) > 1 or len(min(protocols)) < 2:
        return [_Lineup(with_names(points), "")]
    return [_Lineup(rows, settings) for settings, rows in by_settings.items()]


def _fact(title: str, lineup: _Lineup, measure: str, text: str, points: pd.DataFrame) -> Fact:
    """Return the values of a lineup, with the settings that select it from all points."""
    own = pd.DataFrame(lineup.points)
    varied = {*varying_settings(points, ("faults", "case", "clients", "replicas", "request_bytes"))}
    settings = {key: lineup.points[0][key] for key in varied - {*varying_settings(own, varied)}}
    title += f" ({lineup.settings})" if lineup.settings else ""
    return Fact(title, range_of(lineup.points, measure), text, settings)


def _findings(facts: Sequence[tuple[Fact, str]], first: _Lineup) -> Findings:
    """Return findings whose sentence is the first of some facts, each with its measure."""
    (main, measure), *others = facts
    names = {key: each.name for key, each in MEASURES.items()} | {WAIT: "longest wait for a reply"}
    sentence = f"{main.title}, the {names[measure]} is {main.value}."
    explained = [
        each._replace(text=f"This is the {names[key]}. {each.text}".strip()) for each, key in others
    ]
    return Findings(sentence, main.text, explained, conditions=conditions_of(first.points))


def after_faults(study: Study) -> Findings:
    """Compare what clients notice of each schedule of faults."""
    faulty = study.points[study.points["faults"] != ""].sort_values(["case", "faults"])
    schedules = {str(faults): rows for faults, rows in faulty.groupby("faults", sort=False)}
    titles = {faults: _after(faults, {*rows["case"]}) for faults, rows in schedules.items()}
    counts, facts = Counter(titles.values()), []
    for faults, rows in schedules.items():
        title = titles[faults] + f" ({faults})" * (counts[titles[faults]] > 1)
        measure = felt_after(faults)
        facts += [
            (_fact(title, e, measure, _new_leader(e), faulty), measure) for e in _lineups(rows)
        ]
    return _findings(facts, _lineups(next(iter(schedules.values())))[0])


def _after(faults: str, cases: set[str]) -> str:
    """Name a fault. If it has a single case, the name of that says more."""
    fault, case = _FAULTS.get(first_verb(faults), "fault"), min(cases) * (len(cases) == 1)
    if case.endswith((*_FAULTS.values(), "fault")):
        return f"After {'an' if case[0] in 'aeiou' else 'a'} {case}"
    return f"After a {fault} ({case})" if case else f"After a {fault}"


def _new_leader(lineup: _Lineup) -> str:
    """Report the two parts of the wait, for the points whose leader was replaced."""
    openings = {
        "leaderless_s": "The time until a new leader takes over is",
        "retry_wait_s": "The further time until the client retries is",
    }
    sentences = []
    for measure, opening in openings.items():
        if known := [point for point in lineup.points if point[measure] >= 0]:
            sentences.append(f"{opening} {range_of(known, measure)}.")
    return " ".join(sentences)


def below_the_peak(study: Study) -> Findings | None:
    """Compare the latencies of points whose load is not meant to saturate the hosts."""
    if not is_about_latency(study.points) or accepted_p99_ms(study.folder) < math.inf:
        return None
    lineups, facts = _lineups(study.points), []
    for lineup in lineups:
        key = "arrival_rate_rps" if lineup.points[0]["arrival_rate_rps"] else "clients"
        loads = {with_value(point, key) for point in lineup.points}
        title = f"With {min(loads)}" if len(loads) == 1 else "Below the peak"
        best = f"{lowest_in_words(lineup.points, MEAN_LATENCY)}." if lineup.points[1:] else ""
        is_named_by_load = study.points[key].nunique() == len(lineups)
        named = lineup._replace(settings="") if is_named_by_load else lineup
        facts.append((_fact(title, named, MEAN_LATENCY, best, study.points), MEAN_LATENCY))
    return _findings(facts, lineups[0])


def by_region(study: Study) -> Findings | None:
    """Name the two protocols that have the lowest latency in most regions."""
    with suppress(store.ResultsError):
        if study.folder:
            regions = read_regions(study.folder, study.runs)
            most = with_most_hosts(regions).groupby("region")
            points = {place_name(str(name)): rows.to_dict("records") for name, rows in most}
            facts = [_in_region(*each) for each in points.items() if len(each[1]) > 1]
            hosts = regions["replicas"].max()
            return Findings(f"With {hosts} hosts, {_nearest(points)}.", "", facts, regions=regions)
    return None


def read_regions(folder: Path, runs: pd.DataFrame) -> pd.DataFrame:
    """Return `statistics.latency_by_region` of the valid runs. Raises ResultsError."""
    valid = with_variants(runs[statistics.is_valid(runs)])
    tables = (table(folder, valid["run_id"]) for table in (store.timeline, store.latency))
    return statistics.latency_by_region(valid, *tables)


def _nearest(points: Mapping[str, Sequence[Row]]) -> str:
    if all(len(rows) == 1 for rows in points.values()):
        named = [{**rows[0], "name": place} for place, rows in points.items()]
        values = range_of(named, _OF_REGION).replace(" with ", " in ")
        return f"the median latency of {name_of(next(iter(points.values()))[0])} is {values}"
    winners = {place: [*map(name_of, leading(rows, _OF_REGION))] for place, rows in points.items()}
    tie = ", or ties for it," if any(names[1:] for names in winners.values()) else ""
    (name, where), *others = _two_winners(winners)
    first = f"{name} has the lowest median latency{tie} in {where}"
    return ", and ".join([first, *map(" in ".join, others)])


def _two_winners(winners: dict[str, list[str]]) -> Iterator[tuple[str, str]]:
    """Yield the protocol that leads in most places, with these, and then the same for the rest."""
    for _ in range(2):
        if winners:
            ((name, _),) = Counter(n for names in winners.values() for n in names).most_common(1)
            yield name, listed(place for place, names in winners.items() if name in names)
            winners = {place: names for place, names in winners.items() if name not in names}


def _in_region(place: str, points: Sequence[Row]) -> Fact:
    """Compare the two fastest protocols of a region."""
    pair = ranked(points, _OF_REGION)[:2]
    text = f"The median latency is {each_of(pair, _OF_REGION)}."
    settings = {"replicas": int(pair[0]["replicas"])}
    return Fact(f"In {place}", lowest_in_words(points, _OF_REGION), text, settings)
