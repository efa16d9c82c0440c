"""Explains what kept compared points below their peaks, and how to find the peaks."""

import shlex
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from dashboards.findings.comparison import limits_of
from dashboards.findings.words import name_of
from dashboards.style.markup import listed
from experiments.results import limits, store
from experiments.results.limits import Row
from experiments.suite import AUTO, Suite
from experiments.suite.run_config import THROTTLES


def what_limited(points: Sequence[Row]) -> str:
    """Return a sentence for the points that are no peaks."""
    by_limit: dict[str, list[str]] = {}
    for point in points:
        if not limits.is_peak(point) and point["limited_by"]:
            by_limit.setdefault(limits.limit_in_words(point), []).append(name_of(point))
    return " ".join(
        f"{listed(whom)} {'was' if len(whom) == 1 else 'were'} limited by {limit}."
        for limit, whom in by_limit.items()
    )


def saturation(point: Row) -> str:
    """Return which resource a point at its peak saturates, to follow the name of its protocol."""
    resource, host = limits.busiest(point)
    if host == limits.LEADER:
        return f"whose leader saturates its {resource}"
    return f"which saturates the {resource} of {host}"


def how_to_reach_peaks(points: Sequence[Row], folder: Path | None) -> str:
    """Return what to do about those of the points that are no peaks."""
    missed = [each for each in points if not limits.is_peak(each)]
    if all(each["limited_by"] == limits.MACHINE for each in missed):
        if any(map(limits.is_real, points)):
            return (
                "To compare peaks, give each host resources of its own: use a cluster, or a test "
                "bed with paxoscope testbed run --rate-mbit-s 10."
            )
        if all(map(limits_of, missed)):
            return (
                "To compare peaks, run it again on an idle machine, or in virtual time with "
                "--set backend=simulation."
            )
        return (
            "To compare peaks, give each host resources of its own: use a cluster, or model them "
            "with --set profile=srds12 --set backend=simulation --peak."
        )
    given = _given_settings(folder, {each["case"] for each in missed})
    freed = [word for key in THROTTLES if key in given for word in ("--set", f"{key}={AUTO}")]
    if all(each["tuned"] for each in missed):
        advice = f" To let it choose more, add: {shlex.join(freed)}" if freed else ""
        return f"The search for the peak ended before a resource was saturated.{advice}"
    if missed[0]["backend"] == "simulation" and not missed[0]["busiest_resource"]:
        freed += ["--set", "profile=srds12"]  # Without limits, there is no peak.
    suite = _shown(folder / store.SUITE_FILE) if folder else "SUITE"
    return f"To compare peaks, run: {shlex.join(['paxoscope', 'run', suite, '--peak', *freed])}"


def _given_settings(folder: Path | None, cases: Collection[str]) -> set[str]:
    """Return the names of the settings that the suite of a folder sets in these cases."""
    if folder is not None:
        with suppress(ValueError):
            suite = msgspec.convert(store.read_suite(folder), Suite)
            of_cases = (key for case in cases for key in suite.cases.get(case, ()))
            return {*suite.base, *suite.axes, *of_cases}
    return set()


def _shown(path: Path) -> str:
    with suppress(ValueError, OSError):
        return str(path.relative_to(Path.cwd()))
    return str(path)
