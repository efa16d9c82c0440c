"""Judges the paper's main claim: S-Paxos reaches up to 5 times the throughput of JPaxos.

"Up to" names the best case, so one host count can confirm the claim, and only all of them together
can speak against it. The highest of several noisy speedups tends to be too high. So their intervals
are widened until all hold at once with 95% confidence.

The claimed number is the best result on the authors' hardware, and no limit of the protocol. A
speedup clearly above it therefore confirms the claim, and is said to exceed it.
"""

from collections.abc import Mapping
from contextlib import suppress

from actors.notation.formatting import joined, listed
from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction.claim import AGAINST, Finding, grade_minimum, series_of
from experiments.reproduction.paper_rules import CLAIMED_TO_GROW_UP_TO
from experiments.reproduction.readings import (
    COMPARED,
    NotMeasuredError,
    Points,
    measured,
    ratio_of_peaks,
    why_bounded,
)
from experiments.storage.claim_evidence import Evidence, Mark
from experiments.storage.reproduction_files import Verdict
from experiments.text.numbers import spelled_out_times

CLAIMED_RATIO = 5

_CLOSE_RATIO = 4.75
"""A speedup from here on matches the claim, even without an interval."""

_TREND_RATIO = 2
"""A speedup below this does not even show the claimed trend."""


def judge_ratio(points: Points, suite: str) -> Finding:
    """Judge whether S-Paxos reaches up to 5 times the peak of JPaxos, at its best host count."""
    ratios = ratios_by_hosts(points, suite)
    covered = _covered(ratios)
    hosts = _best_hosts(covered)
    lacking = [count for count in _covered_counts(points, suite) if count not in ratios]
    verdict = _grade(ratios[hosts])
    could_be_better = (_could_be_better(ratio, verdict) for ratio in covered.values())
    if verdict in AGAINST and (lacking or any(could_be_better)):
        verdict = "undecided"
    ours = f"{spelled_out_times(ratios[hosts])} on {hosts} hosts"
    if exceeds_claim(ratios[hosts]):
        ours += ", which exceeds the claim"
    compared = (measured(points, suite, name, replicas=n) for n in covered for name in COMPARED)
    caveat = why_bounded("replicas", *compared)
    if lacking:
        caveat = joined(caveat, f"Runs on {listed(map(str, lacking))} hosts failed or are missing.")
    evidence = Evidence(
        x_title="Hosts",
        y_title="Speedup over JPaxos",
        series=(series_of("S-Paxos", "spaxos", ratios),),
        mark=Mark(f"claimed: {CLAIMED_RATIO} times", "y", CLAIMED_RATIO),
        judged_x=hosts,
    )
    return Finding(ours, verdict, _reason(covered, hosts), evidence, caveat)


def ratios_by_hosts(points: Points, suite: str) -> dict[int, Estimate]:
    """Return the speedup of S-Paxos over JPaxos, for each host count where both were measured.

    Any of them may be picked as the best, which their intervals allow for.
    """
    pairs = {}
    for hosts in _host_counts(points, suite):
        with suppress(NotMeasuredError):
            pairs[hosts] = [measured(points, suite, name, replicas=hosts) for name in COMPARED]
    choices = max(1, sum(hosts <= CLAIMED_TO_GROW_UP_TO for hosts in pairs))
    return {
        hosts: ratio_of_peaks(spaxos, jpaxos, choices) for hosts, (jpaxos, spaxos) in pairs.items()
    }


def judged_hosts(points: Points, suite: str) -> int:
    """Return the host count at which the claim is judged. Raise NotMeasuredError."""
    return _best_hosts(_covered(ratios_by_hosts(points, suite)))


def exceeds_claim(speedup: Estimate) -> bool:
    """Return whether a speedup's whole interval, as it is printed, is above the claimed one."""
    return not speedup.may_be_lower and round(speedup.low, 1) > CLAIMED_RATIO


def _host_counts(points: Points, suite: str) -> list[int]:
    return sorted(map(int, points[suite]["replicas"].unique())) if suite in points else []


def _covered_counts(points: Points, suite: str) -> list[int]:
    return [hosts for hosts in _host_counts(points, suite) if hosts <= CLAIMED_TO_GROW_UP_TO]


def _covered(ratios: Mapping[int, Estimate]) -> dict[int, Estimate]:
    """Return the speedups on the host counts that the claim covers. Raise NotMeasuredError."""
    covered = {hosts: ratio for hosts, ratio in ratios.items() if hosts <= CLAIMED_TO_GROW_UP_TO}
    if not covered:
        raise NotMeasuredError("Runs failed or are missing, so no host count has both peaks.")
    return covered


def _best_hosts(ratios: Mapping[int, Estimate]) -> int:
    """Return the host count that confirms the claim best or, if none does, has the highest speedup.

    A confirmation is as good as the lower end of its interval, so a noisy outlier does not win. A
    ratio of two bounds says nothing, so it is the last resort.
    """

    def rank(hosts: int) -> tuple[bool, bool, float]:
        ratio = ratios[hosts]
        confirms = _grade(ratio) == "reproduced"
        return confirms, ratio.bound != "unknown", ratio.low if confirms else ratio.value

    return max(ratios, key=rank)


def _grade(speedup: Estimate) -> Verdict:
    """Return the verdict on one host count.

    An interval that includes the claimed speedup is consistent with it, unless it is so wide that
    it also includes a refutation.
    """
    if _reaches_claim(speedup) and speedup.low >= _TREND_RATIO and not speedup.may_be_lower:
        return "reproduced"
    return grade_minimum(speedup, reproduced_from=_CLOSE_RATIO, trend_from=_TREND_RATIO)


def _reaches_claim(speedup: Estimate) -> bool:
    return speedup.value >= _CLOSE_RATIO or round(speedup.high, 1) >= CLAIMED_RATIO


def _could_be_better(speedup: Estimate, verdict: Verdict) -> bool:
    """Return whether the true speedup may deserve more than a verdict against the claim."""
    may_show_trend = verdict == "not reproduced" and speedup.high >= _TREND_RATIO
    return speedup.may_be_higher or _reaches_claim(speedup) or may_show_trend


def _reason(ratios: Mapping[int, Estimate], hosts: int) -> str:
    speedup = ratios[hosts]
    sentences = [f"The ratio of peak throughputs on {hosts} hosts."]
    if len(ratios) > 1:
        sentences.append(f"Of {len(ratios)} host counts, this one supports the claim best.")
    if len(ratios) > 1 and speedup.low < speedup.high:
        sentences.append("The 95% interval is widened to allow for that choice.")
    if exceeds_claim(speedup):
        sentences.append(
            "The claimed ratio is the best on the authors' hardware, and no limit. A higher one "
            "counts as reproduced, but does not match it."
        )
    elif speedup.low < speedup.high:
        sentences.append(
            f"An interval that includes {CLAIMED_RATIO} is consistent with the claim, unless it "
            f"also reaches below {_TREND_RATIO}."
        )
    return joined(*sentences)
