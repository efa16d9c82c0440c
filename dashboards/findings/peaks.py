"""Explains what kept compared points below their peaks, and how to find the peaks."""

import shlex
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from dashboards.findings.comparison import Row, has_limits
from dashboards.style import theme
from dashboards.style.markup import listed
from experiments.results import limits, store
from experiments.suite import AUTO, Suite

_FREED = (
    "clients", "arrival_rate_rps", "client_actors", "window", "dissemination_window",
    "batch_bytes_max", "dissemination_batch_bytes_max", "pending_requests_max",
)  # fmt: skip
"""The settings that can keep a search from reaching a peak."""


def what_limited(points: Sequence[Row], names: Sequence[str] = ()) -> str:
    """Return a sentence for the points that are no peaks; `names` are by default the protocols."""
    names = names or [theme.protocol_name(each["protocol"]) for each in points]
    by_limit: dict[str, list[str]] = {}
    for name, point in zip(names, points, strict=True):
        if not limits.is_peak(point) and point["limited_by"]:
            by_limit.setdefault(limits.limit_in_words(point), []).append(name)
    return " ".join(
        f"{listed(whom)} {'was' if len(whom) == 1 else 'were'} limited by {limit}."
        for limit, whom in by_limit.items()
    )


def saturation(point: Row) -> str:
    """Return which resource a point at its peak saturates, to follow the name of its protocol."""
    resource, _, host = point["busiest_resource"].partition(" of ")
    if host == "the leader":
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
        if all(map(has_limits, missed)):
            return (
                "To compare peaks, run it again on an idle machine, or in virtual time with "
                "--set backend=simulation."
            )
        return (
            "To compare peaks, give each host resources of its own: use a cluster, or model them "
            "with --set profile=srds12 --set backend=simulation --peak."
        )
    given = _given_settings(folder, {each["case"] for each in missed})
    freed = [word for key in _FREED if key in given for word in ("--set", f"{key}={AUTO}")]
    if not freed and all(each["tuned"] for each in missed):
        return "The search for the peak ended before a resource was saturated."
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
