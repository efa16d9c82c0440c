"""Reads a reproduction's result on the paper's main claim, the speedup of S-Paxos over JPaxos.

The speedups come from the scorecard, so they always agree with the verdict. The loads and the
warnings come from the runs. `headline` puts the result into words.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.warnings.result_checks import check_results
from experiments.analysis.warnings.rules import RULES, TOO_SHORT
from experiments.reproduction import of_paper, of_real_hosts
from experiments.reproduction.claim import estimates_of
from experiments.reproduction.claims import find_claim
from experiments.reproduction.paper_rules import CLAIMED_TO_GROW_UP_TO
from experiments.reproduction.readings import (
    COMPARED,
    NotMeasuredError,
    Points,
    fastest,
    measured,
    points_of,
)
from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import Point
from experiments.schema.validity import is_valid
from experiments.storage.claim_evidence import Series
from experiments.storage.reproduction_files import Score, Verdict, runs_of_suite
from experiments.storage.table_files import ResultsError

_MODELLED_ID = of_paper.CLAIMS[0].claim_id
_MEASURED_ID = of_real_hosts.PREFIX + _MODELLED_ID


class MainResult(NamedTuple):
    """The speedup of one reproduction, and what a reader needs to judge it."""

    verdict: Verdict
    is_modelled: bool
    speedups: Mapping[int, Estimate]
    """By host count, as far as the claim covers them. Empty if runs are missing."""
    hosts: int = 0
    """The host count at which the claim is judged."""
    peaks: Mapping[str, Point] = {}
    """Each protocol's peak at the judged host count. Empty if the runs cannot be read."""
    warnings: Sequence[str] = ()
    """The names of the rules that warn about the throughput of its runs."""
    other_shares: Sequence[tuple[float, Estimate]] = ()
    """The model's speedup with the largest and the smallest execution share, if they were run."""


def main_score(scores: Sequence[Score]) -> Score | None:
    """Return the row of the main claim, on real or on modelled hosts."""
    return next((score for score in scores if score["id"] in (_MEASURED_ID, _MODELLED_ID)), None)


def stated_speedups(scores: Sequence[Score]) -> dict[str, dict[int, Estimate]]:
    """Return the speedups that the main claim was judged by, under the name of its suite."""
    score = main_score(scores)
    claim = find_claim(score["id"]) if score else None
    evidence = score.get("evidence") if score else None
    return {claim.suites[0]: _speedups(evidence.series[0])} if claim and evidence else {}


def read_main_result(folder: Path, score: Score) -> MainResult:
    """Return the result behind a `main_score`. Suites that cannot be read only cost details."""
    evidence = score.get("evidence")
    speedups = _speedups(evidence.series[0]) if evidence else {}
    result = MainResult(score["verdict"], score["id"] == _MODELLED_ID, speedups)
    if not (evidence and speedups):
        return result
    hosts = int(evidence.judged_x or max(speedups))  # Up to 1.2, the most hosts were judged.
    claim = find_claim(score["id"])
    assert claim is not None, score["id"]
    (suite,) = claim.suites
    runs = _readable_runs(folder, (suite, *claim.caveat_suites))
    points = {name: points_of(table) for name, table in runs.items()}
    return result._replace(
        hosts=hosts,
        peaks=_peaks(points, suite, hosts),
        warnings=_warnings(runs[suite], SweepContext.read(folder / suite)) if suite in runs else (),
        other_shares=of_paper.speedups_at_extreme_shares(points, hosts),
    )


def _speedups(series: Series) -> dict[int, Estimate]:
    return {
        int(hosts): speedup
        for hosts, speedup in zip(series.x, estimates_of(series), strict=True)
        if int(hosts) <= CLAIMED_TO_GROW_UP_TO
    }


def _readable_runs(folder: Path, suites: Sequence[str]) -> dict[str, pd.DataFrame]:
    runs = {}
    for suite in suites:
        with suppress(ResultsError):
            runs[suite] = runs_of_suite(folder / suite)
    return runs


def _peaks(points: Points, suite: str, hosts: int) -> dict[str, Point]:
    try:
        return {name: fastest(measured(points, suite, name, replicas=hosts)) for name in COMPARED}
    except NotMeasuredError:
        return {}


def _warnings(runs: pd.DataFrame, context: SweepContext) -> list[str]:
    """Return the rules that doubt a throughput. One below its peak is stated as a bound instead."""
    found = set(check_results(runs[is_valid(runs)], context)["rule"])
    found.discard(TOO_SHORT)  # It concerns only percentiles.
    rules = {name: rule for name, rule in RULES.items() if name in found}
    return [
        name
        for name, rule in rules.items()
        if rule.severity != "note" and rule.is_about(THROUGHPUT) and not rule.is_about_peak
    ]
