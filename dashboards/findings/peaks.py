"""Explains what kept compared points below their peaks, and how to find the peaks.

With `--peak`, Paxoscope searches for a peak by adjusting the load and those settings that the
user's suite leaves open.
"""

import shlex
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from dashboards.findings.comparison import limiting_point, limits_of
from dashboards.findings.study import Fact
from dashboards.findings.sweep import Settings, Sweep
from dashboards.findings.sweep_words import NAMED_MAX, SweepWords
from dashboards.findings.words import name_of
from experiments.analysis.wording import sentences
from experiments.results.bottlenecks.host_resources import has_real_hosts, is_real
from experiments.results.bottlenecks.limit_words import limit_in_words
from experiments.results.bottlenecks.limits import Cause, Place, busiest_resource, cause_of
from experiments.results.estimates.gains import is_held_back, reached_peak
from experiments.results.rows import Point
from experiments.results.storage import store
from experiments.results.word_lists import listed
from experiments.suite import AUTO, Suite
from experiments.suite.run_config import THROTTLES

NO_PEAK = "Peak not reached"

_HELD_BACK = "(below the computed capacity, so other settings may reach more)"

_NAMED_IN_FACT_MAX = 12
"""The fact on missed peaks names up to so many combinations for each protocol."""


def what_limited(points: Sequence[Point]) -> str:
    """Return a sentence for each limit that kept some of the points below their peaks; or ""."""
    names_by_limit: dict[str, list[str]] = {}
    for point in points:
        if not reached_peak(point) and cause_of(point) is not Cause.UNKNOWN:
            names_by_limit.setdefault(_limit_below_peak(point), []).append(name_of(point))
    return " ".join(
        f"{listed(names)} {'was' if len(names) == 1 else 'were'} limited by {limit}."
        for limit, names in names_by_limit.items()
    )


def _limit_below_peak(point: Point) -> str:
    limit = limit_in_words(point)
    return f"{limit} {_HELD_BACK}" if is_held_back(point) else limit


def may_be_peak(point: Point) -> bool:
    """Return whether a point that is not known to be a peak could still be one."""
    return is_held_back(point) or cause_of(point) is Cause.UNDETERMINED


def missed_clause(points: Sequence[Point]) -> str:
    """Return a clause such as "Raft did not reach its peak" on those points that are no peaks."""
    missed = [point for point in points if not reached_peak(point)]
    names = list(dict.fromkeys(map(name_of, missed)))
    verb = "may not have reached" if any(map(may_be_peak, missed)) else "did not reach"
    return f"{listed(names)} {verb} {'its peak' if len(names) == 1 else 'their peaks'}"


def missed_peaks(sweep: Sweep, folder: Path | None) -> str:
    """Return where which protocol stayed below its peak, why, and what to do; or ""."""
    missed = _missed_by_protocol(sweep)
    points = [point for places in missed.values() for _, point in places]
    if not points:
        return ""
    return sentences(
        *_missed_sentences(sweep, missed), how_to_reach_peaks(points, folder, sweep.varied)
    )


def peaks_fact(sweep: Sweep) -> Iterator[Fact]:
    """Yield a fact that lists the missed peaks, if `missed_peaks` could only count them."""
    missed = _missed_by_protocol(sweep)
    text = sentences(*_missed_sentences(sweep, missed, named_max=_NAMED_IN_FACT_MAX))
    if text != sentences(*_missed_sentences(sweep, missed)):
        count = sum(map(len, missed.values()))
        yield Fact(NO_PEAK, f"{count} of {len(sweep.curves)} peaks are lower bounds", text, {})


def _missed_by_protocol(sweep: Sweep) -> dict[str, list[tuple[Settings, Point]]]:
    missed = defaultdict(list)
    for settings, curves in sweep.combinations:
        for curve in curves.values():
            point = limiting_point(curve, sweep.along)
            if not reached_peak(point):
                missed[name_of(point)].append((settings, point))
    return missed


def _missed_sentences(
    sweep: Sweep, missed: dict[str, list[tuple[Settings, Point]]], named_max: int = NAMED_MAX
) -> Iterator[str]:
    """Yield a sentence for the protocols that missed their peaks in the same combinations."""
    words = SweepWords(sweep)
    names_by_places = defaultdict(list)
    for name, places in missed.items():
        some = [settings for settings, _ in places]
        names_by_places[words.places(some, named_max)].append(name)
    for where, names in names_by_places.items():
        points = [point for name in names for _, point in missed[name]]
        limits = dict.fromkeys(map(_limit_below_peak, points))
        verb = "it was" if len(names) == 1 else "they were"
        why = ""
        if all(limits) and len(limits) <= 2:
            why = f": {verb} limited by {' or by '.join(limits)}"
        yield f"{missed_clause(points)} {where}{why}."


def saturated(sweep: Sweep) -> str:
    """Return what each protocol saturates at its peaks, if that is the same resource in all."""
    limits = defaultdict(set)
    for curve in sweep.curves:
        point = limiting_point(curve, sweep.along)
        if reached_peak(point):
            limits[name_of(point)].add(limit_in_words(point))
    names_by_limit = defaultdict(list)
    for name, (limit, *others) in limits.items():
        if not others:
            names_by_limit[limit].append(name)
    clauses = [f"{limit} for {listed(names)}" for limit, names in names_by_limit.items()]
    if len(sweep.protocols) == 1:
        clauses = list(names_by_limit)
    return f"At the peak, the bottleneck is {', and '.join(clauses)}." if clauses else ""


def saturation(point: Point) -> str:
    """Return which resource a point at its peak saturates, to follow the name of its protocol."""
    limit = busiest_resource(point)
    if limit.place is Place.LEADER:
        return f"whose leader saturates its {limit.cause}"
    return f"which saturates the {limit.name}"


def how_to_reach_peaks(
    points: Sequence[Point], folder: Path | None, varied: Collection[str] = ()
) -> str:
    """Return what to do about those of the points that are no peaks, keeping what is `varied`."""
    missed = [point for point in points if not reached_peak(point)]
    if all(cause_of(point) is Cause.MACHINE for point in missed):
        return _advice_for_shared_machine(points, missed)
    if all(cause_of(point) is Cause.CLIENT_LINK for point in missed):
        return "To compare peaks, add nodes for clients, and raise client_actors."
    given = _given_settings(folder, {point["case"] for point in missed})
    # A setting that the suite fixes may throttle the run. These options let the search choose it.
    options = []
    for key in THROTTLES:
        if key in given and key not in varied:
            options += ["--set", f"{key}={AUTO}"]
    was_peak_searched = all(point["tuned"] for point in missed)
    # The column `busiest_resource` is empty if the hosts have no limited resource.
    has_no_peak = missed[0]["backend"] == "simulation" and not missed[0]["busiest_resource"]
    if was_peak_searched and not has_no_peak:
        advice = f" To let it choose more, add: {shlex.join(options)}" if options else ""
        return f"The search for the peak ended before a resource was saturated.{advice}"
    if has_no_peak:  # This profile gives the hosts a CPU and a link.
        options += ["--set", "profile=srds12"]
    suite = _display_path(folder / store.SUITE_FILE) if folder else "SUITE"
    return f"To compare peaks, run: {shlex.join(['paxoscope', 'run', suite, '--peak', *options])}"


def _advice_for_shared_machine(points: Sequence[Point], missed: Sequence[Point]) -> str:
    """Return what to do if the cores of one shared machine kept points below their peaks."""
    if all(has_real_hosts(point) and limits_of(point) for point in missed):
        return (
            "To compare peaks, give the hosts less than their machines have, such as a test bed "
            "with a lower --cores, or give the clients more."
        )
    if any(map(is_real, points)):
        return (
            "To compare peaks, give each host resources of its own: use a cluster, or a test "
            "bed with paxoscope testbed run --rate-mbit-s 10."
        )
    have_limited_hosts = all(map(limits_of, missed))
    if have_limited_hosts:
        return (
            "To compare peaks, run it again on an idle machine, or in virtual time with "
            "--set backend=simulation."
        )
    return (
        "To compare peaks, give each host resources of its own: use a cluster, or model them "
        "with --set profile=srds12 --set backend=simulation --peak."
    )


def _given_settings(folder: Path | None, cases: Collection[str]) -> set[str]:
    """Return the names of the settings that the suite of a folder sets in these cases."""
    if folder is not None:
        with suppress(ValueError):
            suite = msgspec.convert(store.read_suite(folder), Suite)
            case_settings = (key for case in cases for key in suite.cases.get(case, ()))
            return {*suite.base, *suite.axes, *case_settings}
    return set()


def _display_path(path: Path) -> str:
    """Return a path relative to the current folder, if it is inside."""
    with suppress(ValueError, OSError):
        return str(path.relative_to(Path.cwd()))
    return str(path)
