"""Writes the headline of a set of results: which protocol has more throughput, and why.

A study with one combination of settings gets a sentence on its `Comparison`. One with several gets
the range of its gains or, if no gain is known, that of its throughputs.
"""

import math
from collections.abc import Iterator, Sequence

import pandas as pd

from dashboards.findings import facts
from dashboards.findings.choices import CHOICES, best_choices
from dashboards.findings.comparison import (
    LOADS,
    Comparison,
    compared_point,
    limiting_point,
)
from dashboards.findings.gain_answer import of_gains
from dashboards.findings.gain_spread import gain_spreads
from dashboards.findings.last_suite import accepted_p99_ms
from dashboards.findings.measured_conditions import conditions_of
from dashboards.findings.peaks import (
    how_to_reach_peaks,
    may_be_peak,
    missed_clause,
    missed_peaks,
    peaks_fact,
    saturated,
    saturation,
    what_limited,
)
from dashboards.findings.study import Fact, Findings, Study
from dashboards.findings.sweep import EACH_POINT, Combination, Settings, Sweep
from dashboards.findings.sweep_words import NAMED_MAX, SweepWords, upper_first
from dashboards.findings.value_answer import Quantity, as_fact, of_values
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
from dashboards.style import phrases
from experiments.analysis.wording import sentences
from experiments.results.bottlenecks.limit_words import limit_in_words
from experiments.results.bottlenecks.limits import (
    Cause,
    cause_of,
    is_peak,
    measures_latency,
    saturates_leader,
)
from experiments.results.estimates.estimate import in_words, ranked
from experiments.results.estimates.gains import reached_peak
from experiments.results.estimates.peaks import BELOW, has_peaks
from experiments.results.estimates.points import is_valid
from experiments.results.measures import MEAN_LATENCY, THROUGHPUT
from experiments.results.rows import Point, cell
from experiments.results.word_lists import listed


def of_throughput(study: Study) -> Findings:
    """Say which protocol reaches how much throughput, across all that the study has varied."""
    sweep = study.sweep.only(_under_load(study.sweep))
    is_single = study.is_tuned or len(sweep.combinations) == 1
    only_settings = sweep.combinations[0].settings
    compared = [
        each for each in study.comparisons if study.is_tuned or each.settings == only_settings
    ]
    if is_single and compared:
        findings = _of_comparison(compared, study)
    elif study.is_tuned or len(sweep.curves) == 1:
        findings = _of_best_point(study)
    else:
        findings = _of_combinations(sweep, study)
    if study.is_tuned:
        return findings
    conditions = sentences(conditions_of(findings.points), _loads_sentence(sweep))
    has_light_part = len(sweep.combinations) < len(study.sweep.combinations)
    latency = _latency_of_light_part(study.sweep, sweep) if has_light_part else ()
    return findings._replace(conditions=conditions, facts=[*findings.facts, *latency])


def _under_load(sweep: Sweep) -> Sequence[Combination]:
    """Return the combinations but those that have a light load of their own, to measure latency."""

    def loads(combination: Combination) -> set[tuple[int, float]]:
        return {(point["clients"], point["arrival_rate_rps"]) for point in _points(combination)}

    heavy = [each for each in sweep.combinations if not all(map(measures_latency, _points(each)))]
    heavy_loads = {load for combination in heavy for load in loads(combination)}
    return [each for each in sweep.combinations if not heavy or loads(each) & heavy_loads]


def _points(combination: Combination) -> list[Point]:
    return [point for curve in combination.curves.values() for point in curve.records]


def _latency_of_light_part(whole: Sweep, loaded: Sweep) -> Iterator[Fact]:
    left_out = [each.settings for each in loaded.combinations]
    light = whole.only([each for each in whole.combinations if each.settings not in left_out])
    points = pd.concat([curve.rows for curve in light.curves])
    loads = {
        with_value(point, whole.along) for each in light.combinations for point in _points(each)
    }
    is_closed_loop = not points["arrival_rate_rps"].any()
    title = (
        f"Latency with {loads.pop()}" if len(loads) == 1 and is_closed_loop else "Under low load"
    )
    yield from as_fact(title, Sweep.of(points, EACH_POINT), Quantity.of(MEAN_LATENCY))


def _loads_sentence(sweep: Sweep) -> str:
    """Return over which loads the highest throughput was taken; "" if a search has chosen them."""
    curves = sweep.curves
    if any(curve.records[-1]["tuned"].startswith("clients") for curve in curves):
        return ""
    loads = {cell(point, sweep.along) for curve in curves for point in curve.records}
    if len(loads) == 1:
        return f"The load was {with_value(curves[0].records[0], sweep.along)}."
    if all(len(curve.records) == 1 for curve in curves):
        return ""
    among = f"{phrases.values(loads)} {LOADS[sweep.along]}"
    return f"The findings take the highest throughput with {among}."


def _of_combinations(sweep: Sweep, study: Study) -> Findings:
    """Sum up several combinations, by their gains if any is known."""
    spreads = gain_spreads(sweep)
    choices = sentences(*best_choices(sweep)) if len(sweep.protocols) > 1 else ""
    if spreads and spreads[0].known:
        findings = _with_choices(of_gains(sweep, spreads, study.folder), sweep, choices)
    else:
        findings = _of_throughputs(sweep, study, choices)
    further = list(_latency_at_lowest_load(sweep))
    if main := findings.comparison:
        own = facts.of_comparison(main, has_least_load=not further)
        further += as_fact("Highest throughput", sweep, Quantity(THROUGHPUT, "highest throughput"))
        further += _with_place(own, main.settings, SweepWords(sweep))
    return findings._replace(
        facts=[*findings.facts, *further],
        points=[compared_point(curve, sweep.along) for curve in sweep.curves],
        varied=sweep.varied,
    )


def _with_choices(gains: Findings, sweep: Sweep, choices: str) -> Findings:
    """Add the sentences on the best `CHOICES`. If nothing else varies, the gains come second."""
    if choices and set(sweep.varied) <= set(CHOICES) and len(sweep.combinations) > NAMED_MAX:
        sentence = _throughputs(sweep).sentence
        reason = sentences(choices, gains.sentence, gains.reason)
        return gains._replace(sentence=sentence, reason=reason)
    return gains._replace(reason=sentences(choices, gains.reason))


def _throughputs(sweep: Sweep) -> Findings:
    """Report the throughputs. Unless all are peaks, they hold only for the load that was given."""
    curves = sweep.curves
    if all(reached_peak(limiting_point(curve, sweep.along)) for curve in curves):
        return of_values(sweep, Quantity(THROUGHPUT, "peak throughput"))
    has_loads = any(len(curve.records) > 1 for curve in curves)
    quantity = Quantity(THROUGHPUT, "highest throughput" if has_loads else "throughput")
    loads = {with_value(curve.records[-1], sweep.along) for curve in curves}
    if len(loads) > 1 or any(curve.records[-1]["tuned"] for curve in curves):
        return of_values(sweep, quantity)
    return of_values(sweep, quantity, f"With {'up to ' if has_loads else ''}{loads.pop()}")


def _of_throughputs(sweep: Sweep, study: Study, choices: str) -> Findings:
    """Report the throughputs themselves, and why they give no ratio of peaks."""
    findings = _throughputs(sweep)
    caveat = ""
    if len(sweep.protocols) > 1 and not study.comparisons:
        or_search = "" if has_peaks(study.points) else ", or use --peak"
        caveat = (
            "No two protocols have valid runs with the same settings. "
            f"To compare protocols, run them with equal settings{or_search}."
        )
    elif len(sweep.protocols) > 1:
        caveat = "The peaks cannot be compared yet."
    reason = sentences(
        findings.reason, choices, caveat, saturated(sweep), missed_peaks(sweep, study.folder)
    )
    return findings._replace(reason=reason, facts=[*findings.facts, *peaks_fact(sweep)])


def _latency_at_lowest_load(sweep: Sweep) -> Iterator[Fact]:
    """Compare the latencies at the lowest load that all curves have, or that searches chose."""
    loads = [{cell(point, sweep.along) for point in curve.records} for curve in sweep.curves]
    points = pd.concat([curve.rows for curve in sweep.curves])
    latency = Quantity.of(MEAN_LATENCY)
    if (points["peak_role"] == BELOW).any():
        lowest = Sweep.of(at_lowest_load(points), EACH_POINT)
        yield from as_fact("Latency at the lowest load of each search", lowest, latency)
    elif (common := set.intersection(*loads)) and not has_peaks(points):
        lowest = Sweep.of(points[points[sweep.along] == min(common)], EACH_POINT)
        title = f"Latency with {with_value(lowest.curves[0].records[0], sweep.along)}"
        for fact in as_fact(title, lowest, latency):
            yield fact._replace(settings={sweep.along: min(common)})


def _with_place(found: Sequence[Fact], settings: Settings, words: SweepWords) -> Iterator[Fact]:
    """Yield facts about one combination of several, each with the settings at which it holds."""
    for fact in found:
        title = ", ".join(filter(None, [fact.title, words.where(settings)]))
        yield fact._replace(title=title, settings={**settings, **fact.settings})


def _of_comparison(comparisons: Sequence[Comparison], study: Study) -> Findings:
    """Report the first comparison. Only a tuned study has others, one for each case."""
    main, *others = comparisons
    words = SweepWords(study.sweep)
    opening = words.opening(main.settings)
    if math.isfinite(main.cut_off_at):  # Only some protocols were measured with a higher load.
        opening = f"With up to {main.cut_off_at:,.0f} {LOADS[main.along]}, "
    sentence, reason = _sentence_and_reason(main, study, opening)
    own_settings = "" if study.is_tuned else words.own_settings()
    between = [compared_point(curve, main.along) for curve in reversed(main.curves[1:-1])]
    between_sentence = ""
    if between:
        rates = listed(values_of([point], THROUGHPUT) for point in between)
        between_sentence = f"In between, the highest throughput is {rates}. {what_limited(between)}"
    other_cases = [
        Fact(
            upper_first(words.where(other.settings)),
            _ratio_clause(other, "throughput"),
            f"The highest throughput is {values_of([other.slower, other.faster], THROUGHPUT)}.",
            other.settings,
        )
        for other in others
    ]
    points = [main.slower, *between, main.faster]
    best_settings = f"The comparison is for {settings_of(main)}." if study.is_tuned else ""
    own_facts = _with_place(facts.of_comparison(main), main.settings, words)
    return Findings(
        sentence,
        sentences(own_settings, between_sentence.strip(), reason),
        [*other_cases, *own_facts],
        conditions=sentences(conditions_of(points), best_settings),
        comparison=main,
        points=points,
    )


def _of_best_point(study: Study) -> Findings:
    """Return the findings of a single curve, or of the best point of a tuned study."""
    best = ranked(with_names(study.points), THROUGHPUT)[0]
    sentence = f"{name_of(best)} reaches {in_words(best, THROUGHPUT)}."
    reason = ""
    p99_ms_max = accepted_p99_ms(study.folder)  # The user's bound on the latency, or inf.
    if math.isfinite(p99_ms_max):
        sentence = f"With a 99th percentile of at most {p99_ms_max:g} ms, {sentence}"
    elif reached_peak(best):
        resource = f"This is its peak throughput, which saturates {limit_in_words(best)}."
        reason = sentences(resource, other_options(best))
    elif cause_of(best) is not Cause.UNKNOWN:
        advice = how_to_reach_peaks([best], study.folder)
        reason = sentences(what_limited([named(best, "It")]), advice)
    return Findings(sentence, reason, conditions=conditions_of([best]), points=[best])


def _sentence_and_reason(main: Comparison, study: Study, opening: str) -> tuple[str, str]:
    """Return the sentence that compares two protocols, and its reason or what to do.

    The sentence begins with `opening`, a condition such as "With 5 hosts, ".
    """
    gain = main.gain
    lost_guarantees = price_of(gain)  # A clause ", but ...", or "".
    has_latency_bound = math.isfinite(accepted_p99_ms(study.folder))
    if has_latency_bound:  # Then the bound limits the throughput, and peaks do not matter.
        sentence = f"{opening}{_ratio_clause(main, 'throughput')}{lost_guarantees}."
        return sentence, _why_faster_is_ahead(main, study.runs)

    slower_at_limit, faster_at_limit = main.points_at_limit
    ending = ""
    if gain.is_ahead:
        # `saturation` is a clause such as "whose leader saturates its uplink".
        ending = lost_guarantees or f", {saturation(slower_at_limit)}"
    if gain.bound == "exact":  # Both protocols reached their peaks.
        reason = sentences(
            _why_faster_is_ahead(main, study.runs), other_options(slower_at_limit, faster_at_limit)
        )
        return f"{opening}{_ratio_clause(main, 'peak throughput')}{ending}.", reason

    why_below_peak = what_limited(main.points_at_limit)
    advice = how_to_reach_peaks(main.points_at_limit, study.folder)
    if gain.is_over_a_peak and gain.is_ahead:
        # Only the slower protocol reached its peak, so the gain is a lower bound.
        slower, faster = names_of(main)
        claim = f"{faster} reaches {gain.in_words} the peak throughput of {slower}"
        return f"{opening}{claim}{ending}.", sentences(why_below_peak, advice)

    sentence = f"{_missed_peaks_clause(main, opening)}, so the protocols cannot be compared yet."
    observed = f"The highest throughput was {values_of([main.slower, main.faster], THROUGHPUT)}."
    return sentence, sentences(why_below_peak, observed, advice)


def _missed_peaks_clause(main: Comparison, opening: str) -> str:
    """Return the beginning of a sentence that names the protocols that are below their peaks."""
    slower, faster = names_of(main)
    if main.gain.bound == "unknown" and not any(map(may_be_peak, main.points_at_limit)):
        neither = "neither" if opening else "Neither"
        return f"{opening}{neither} {slower} nor {faster} reached its peak"
    return opening + missed_clause(main.points_at_limit)


def _ratio_clause(main: Comparison, measure: str) -> str:
    """Return the clause that compares the measured throughputs, which `measure` names."""
    slower, faster = names_of(main)
    if main.is_equal:
        return f"{slower} and {faster} reach about the same {measure}"
    noise = ", but the difference may be noise" if main.may_be_chance else ""
    return f"{faster} reaches {main.contrast.in_words} the {measure} of {slower}{noise}"


def _why_faster_is_ahead(main: Comparison, runs: pd.DataFrame) -> str:
    """Return why the faster protocol is ahead, if its limits or its CPU time show that."""
    slower, faster = names_of(main)
    if main.is_equal or main.may_be_chance:
        return ""
    slower_at_limit, faster_at_limit = main.points_at_limit
    if saturates_leader(slower_at_limit) and saturates_leader(faster_at_limit):
        return f"Both saturate their leader, but the leader of {faster} does less work per request."
    if saturates_leader(slower_at_limit) and is_peak(faster_at_limit):
        bottleneck = limit_in_words(faster_at_limit)
        return f"{faster} offloads the leader, so its bottleneck is {bottleneck}."
    needs_more_cpu = main.slower["cpu_us_per_request"] > main.faster["cpu_us_per_request"]
    on_one_machine = (runs.loc[is_valid(runs), "nodes"] == 1).all()
    if needs_more_cpu and on_one_machine and not main.is_limited:
        return f"All hosts share one machine, and {slower} needs more CPU time per request."
    return ""
