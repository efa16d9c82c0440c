"""Writes the main finding about throughput. A ratio of protocols needs the peaks of both."""

import math
from pathlib import Path

import pandas as pd

from dashboards.findings.comparison import LOADS, Comparison, is_of_leader
from dashboards.findings.last_suite import accepted_p99_ms
from dashboards.findings.peaks import how_to_reach_peaks, saturation, what_limited
from dashboards.findings.words import at_least, names_of, times_of, with_value
from experiments.results.limits import is_peak
from experiments.results.statistics import is_valid


def headline_of(
    main: Comparison, runs: pd.DataFrame, folder: Path | None, when: str = ""
) -> tuple[str, str]:
    """Return the sentence that compares two protocols, and its reason or what to do."""
    slower, faster = names_of(main)
    if main.along not in LOADS:
        when = when or f"With {with_value(main.slower, main.along)}, "
    elif math.isfinite(main.last) and not when:
        when = f"With up to {main.last:,.0f} {LOADS[main.along]}, "
    if math.isfinite(accepted_p99_ms(folder)):  # A latency is the limit here.
        return f"{when}{_ratio(main, 'throughput')}.", _reason(main, runs)
    of_slower, of_faster = main.limits
    if is_peak(of_slower) and is_peak(of_faster):
        ending = "" if main.is_equal or main.may_be_chance else f", {saturation(of_slower)}"
        return f"{when}{_ratio(main, 'peak throughput')}{ending}.", _reason(main, runs)
    why, advice = what_limited(main.limits), how_to_reach_peaks(main.limits, folder)
    if is_peak(of_slower) and not (main.is_equal or main.may_be_chance):
        least = f"{faster} reaches {at_least(main)} the peak throughput of {slower}"
        return f"{when}{least}, {saturation(of_slower)}.", f"{why} {advice}"
    missed = f"{faster if is_peak(of_slower) else slower} did not reach its peak"
    if not (is_peak(of_slower) or is_peak(of_faster)):
        missed = f"{'n' if when else 'N'}either {slower} nor {faster} reached its peak"
    sentence = f"{when}{missed}, so the protocols cannot be compared yet."
    observed = f"Under these conditions, {_ratio(main, 'throughput')}."
    reasons = filter(None, [why, observed, _reason(main, runs), advice])
    return sentence, " ".join(reasons)


def _ratio(main: Comparison, measure: str) -> str:
    slower, faster = names_of(main)
    if main.is_equal:
        return f"{slower} and {faster} reach about the same {measure}"
    noise = ", but the difference may be noise" if main.may_be_chance else ""
    return f"{faster} reaches {times_of(main)} the {measure} of {slower}{noise}"


def _reason(main: Comparison, runs: pd.DataFrame) -> str:
    slower, faster = names_of(main)
    if main.is_equal or main.may_be_chance:
        return ""
    if main.has_full_leader and is_of_leader(main.limits[1]):
        return f"Both saturate their leader, but the leader of {faster} does less work per request."
    if main.has_full_leader and is_peak(main.limits[1]):
        busiest = main.limits[1]["busiest_resource"]
        return f"{faster} offloads the leader, so its bottleneck is the {busiest}."
    needs_more_cpu = main.slower["cpu_us_per_request"] > main.faster["cpu_us_per_request"]
    on_one_machine = (runs.loc[is_valid(runs), "nodes"] == 1).all()
    if needs_more_cpu and on_one_machine and not main.is_limited:
        return f"All hosts share one machine, and {slower} needs more CPU time per request."
    return ""
