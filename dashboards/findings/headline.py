"""Writes the finding about throughput. A ratio of protocols needs the peaks of both.

The protocols have equal settings. If the load was varied, each is compared at its highest
throughput. Otherwise both are compared at the last value of the varied setting, such as the number
of hosts.
"""

import math
from collections.abc import Sequence

import pandas as pd

from dashboards.findings import facts
from dashboards.findings.comparison import LOADS, Comparison
from dashboards.findings.last_suite import accepted_p99_ms
from dashboards.findings.measured_conditions import conditions_of
from dashboards.findings.peaks import how_to_reach_peaks, saturation, what_limited
from dashboards.findings.study import Fact, Findings, Study
from dashboards.findings.words import (
    name_of,
    named,
    names_of,
    other_options,
    price_of,
    settings_of,
    values_of,
    with_names,
    with_value,
)
from dashboards.plots.curves import at_lowest_load
from dashboards.style import theme
from dashboards.style.phrases import READS
from experiments.analysis.wording import sentences
from experiments.results.estimate import in_words, ranked
from experiments.results.gains import gain_over
from experiments.results.limit_words import limit_in_words
from experiments.results.limits import Cause, cause_of, is_peak, saturates_leader
from experiments.results.measures import MEAN_LATENCY, THROUGHPUT
from experiments.results.peaks import has_peaks, with_most_clients
from experiments.results.points import is_valid
from experiments.results.rows import points_in
from experiments.results.variants import with_variants


def of_throughput(study: Study) -> Findings:
    """Compare the slowest and the fastest protocol, or name the best point of a single one."""
    if not study.comparisons:
        return _of_one_protocol(study)
    main, *others = study.comparisons
    found = [
        *facts.choice(with_variants(study.points)),
        *facts.more_hosts(main, study.comparisons),
        *facts.elsewhere(main, others),
        *facts.before_gain(main),
        *facts.least_load(main),
        *facts.equal_throughput(main),
        *facts.largest_difference(main, study.comparisons),
        *facts.cost(main),
    ]
    by_text: dict[str, Fact] = {}
    for fact in found:
        by_text.setdefault(fact.text, fact)
    sentence, reason = _headline(main, study, _opening(main, others))
    return Findings(sentence, reason, list(by_text.values()))


def by_workload(study: Study) -> Findings | None:
    """Compare the protocols in each workload."""
    if not study.comparisons:
        return None
    main, *others = study.comparisons
    found = [
        facts.compared_fact(f"With {settings_of(other)}", main, other, "case") for other in others
    ]
    sentence, reason = _headline(main, study, f"With {settings_of(main)}, ")
    return Findings(sentence, reason, found)


def by_read_path(study: Study) -> Findings | None:
    """Compare the runs of one protocol by how reads are served."""
    if study.comparisons:
        return None
    points = study.points.assign(name="reads " + study.points["reads_from"].map(READS))
    busy = ranked(points_in(with_most_clients(points)), THROUGHPUT)
    idle = ranked(points_in(at_lowest_load(points)), MEAN_LATENCY)
    best, worst = busy[0], busy[-1]
    protocol = theme.protocol_name(best["protocol"])
    gain = gain_over(best, worst)
    if gain.bound == "exact" or (gain.is_over_a_peak and gain.is_ahead):
        peak = f"the peak throughput that it has with {name_of(worst)}"
        sentence = f"With {name_of(best)}, {protocol} reaches {gain.in_words} {peak}."
    else:
        sentence = f"{protocol} did not reach its peak, so its read modes cannot be compared yet."
    ends = [idle[0], idle[-1]]
    # Even the lowest load that was measured may saturate a host.
    load = "At the lowest measured load" if any(map(is_peak, ends)) else "Under low load"
    reasons = [f"{load}, the mean latency is {values_of(ends, MEAN_LATENCY)}."]
    if gain.bound != "exact":
        subjects = [named(point, f"With {name_of(point)}, it") for point in (best, worst)]
        reasons += [what_limited([subject]) for subject in subjects]
        reasons.append(how_to_reach_peaks([best, worst], study.folder))
    return Findings(sentence, sentences(*reasons), conditions=conditions_of([best, worst]))


def _of_one_protocol(study: Study) -> Findings:
    """Return the findings of points among which no two protocols have equal settings."""
    if with_variants(study.points)["protocol"].nunique() > 1:
        search = "" if has_peaks(study.points) else ", or use --peak"
        advice = f"To compare protocols, run them with equal settings{search}."
        return Findings("No two protocols have valid runs with the same settings.", advice)
    best = ranked(with_names(study.points), THROUGHPUT)[0]
    sentence = f"{name_of(best)} reaches {in_words(best, THROUGHPUT)}."
    reason = ""
    if math.isfinite(bound_ms := accepted_p99_ms(study.folder)):
        sentence = f"With a 99th percentile of at most {bound_ms:g} ms, {sentence}"
    elif is_peak(best):
        saturated = f"This is its peak throughput, which saturates {limit_in_words(best)}."
        reason = sentences(saturated, other_options(best))
    elif cause_of(best) is not Cause.UNKNOWN:
        advice = how_to_reach_peaks([best], study.folder)
        reason = sentences(what_limited([named(best, "It")]), advice)
    return Findings(sentence, reason, conditions=conditions_of([best]))


def _opening(main: Comparison, others: Sequence[Comparison]) -> str:
    """Return the condition of the main comparison, such as "With 5 hosts, "; or "" if none."""
    if main.along not in LOADS:
        return f"With {with_value(main.slower, main.along)}, "
    if math.isfinite(main.last):
        return f"With up to {main.last:,.0f} {LOADS[main.along]}, "
    case = main.slower["case"]
    has_other_cases = any(other.slower["case"] != case for other in others)
    if case and case == main.faster["case"] and has_other_cases:
        return f"With {case}, "
    return ""


def _headline(main: Comparison, study: Study, opening: str) -> tuple[str, str]:
    """Return the sentence that compares two protocols, and its reason or what to do."""
    gain = main.gain
    price = price_of(gain)
    if math.isfinite(accepted_p99_ms(study.folder)):  # A latency is the limit here.
        return f"{opening}{_ratio(main, 'throughput')}{price}.", _reason(main, study.runs)
    shows_slower, shows_faster = main.limits
    ending = ""
    if gain.is_ahead:
        ending = price or f", {saturation(shows_slower)}"
    if gain.bound == "exact":
        reason = sentences(_reason(main, study.runs), other_options(shows_slower, shows_faster))
        return f"{opening}{_ratio(main, 'peak throughput')}{ending}.", reason
    why = what_limited(main.limits)
    advice = how_to_reach_peaks(main.limits, study.folder)
    if gain.is_over_a_peak and gain.is_ahead:
        slower, faster = names_of(main)
        least = f"{faster} reaches {gain.in_words} the peak throughput of {slower}"
        return f"{opening}{least}{ending}.", sentences(why, advice)
    sentence = f"{_missed_peaks(main, opening)}, so the protocols cannot be compared yet."
    seen = f"The highest throughput was {values_of([main.slower, main.faster], THROUGHPUT)}."
    return sentence, sentences(why, seen, advice)


def _missed_peaks(main: Comparison, opening: str) -> str:
    """Return the beginning of a sentence that names the protocols that are below their peaks."""
    slower, faster = names_of(main)
    if main.gain.bound == "unknown":
        neither = "neither" if opening else "Neither"
        return f"{opening}{neither} {slower} nor {faster} reached its peak"
    return f"{opening}{faster if main.gain.is_over_a_peak else slower} did not reach its peak"


def _ratio(main: Comparison, measure: str) -> str:
    """Return the clause that compares the measured throughputs, which `measure` names."""
    slower, faster = names_of(main)
    if main.is_equal:
        return f"{slower} and {faster} reach about the same {measure}"
    noise = ", but the difference may be noise" if main.may_be_chance else ""
    return f"{faster} reaches {main.contrast.in_words} the {measure} of {slower}{noise}"


def _reason(main: Comparison, runs: pd.DataFrame) -> str:
    """Return why the faster protocol is ahead, if its limits or its CPU time show that."""
    slower, faster = names_of(main)
    if main.is_equal or main.may_be_chance:
        return ""
    of_slower, of_faster = main.limits
    if saturates_leader(of_slower) and saturates_leader(of_faster):
        return f"Both saturate their leader, but the leader of {faster} does less work per request."
    if saturates_leader(of_slower) and is_peak(of_faster):
        return f"{faster} offloads the leader, so its bottleneck is {limit_in_words(of_faster)}."
    needs_more_cpu = main.slower["cpu_us_per_request"] > main.faster["cpu_us_per_request"]
    on_one_machine = (runs.loc[is_valid(runs), "nodes"] == 1).all()
    if needs_more_cpu and on_one_machine and not main.is_limited:
        return f"All hosts share one machine, and {slower} needs more CPU time per request."
    return ""
