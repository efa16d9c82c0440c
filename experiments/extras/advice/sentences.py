"""Describes a `Decision`: what to do, what it costs, and what further speedup is possible."""

from collections.abc import Iterator
from typing import assert_never

from actors.notation.formatting import counted, format_rounded, format_significant, listed
from experiments.analysis.estimates.ratio import TIE_SHARE
from experiments.extras.advice.assessment import Assessment
from experiments.extras.advice.conclusions import (
    Aim,
    Nearness,
    NoneIsEnough,
    Obstacle,
    PeaksUnknown,
    Recommended,
    SimulationFailed,
    TooFewHosts,
)
from experiments.extras.advice.decision import Decision
from experiments.extras.advice.design import COMPUTED, Design
from experiments.extras.advice.phrases import (
    capitalized,
    describe_change,
    describe_hosts_down,
    describe_load,
    describe_quantity,
)
from experiments.extras.advice.question import Question
from experiments.extras.advice.spending import Use
from experiments.extras.advice.what_if import Outcome, Quantity
from experiments.schema.bottleneck import Bottleneck, Cause
from experiments.schema.bottleneck_names import short_name
from experiments.text.numbers import cautious_times

_USES = {
    Use.CLIENTS: "serving clients",
    Use.REPLICATION: "messages between hosts",
    Use.EXECUTION: "executing requests",
    Use.WRITING: "writing",
    Use.SYNCING: "syncs",
}

_SMALLEST_SHOWN_SHARE = 0.005

_NONE_IS_FASTER = "no design with the required guarantees is clearly faster"


def headline(decision: Decision) -> str:
    """Return the sentence that says which design to use."""
    match conclusion := decision.conclusion:
        case Recommended():
            return f"{_action(decision, conclusion)}: {_advantage(decision, conclusion)}."
        case NoneIsEnough():
            return _none_is_enough(decision.question, conclusion.nearest)
        case TooFewHosts():
            crashes, hosts = decision.question.crashes, conclusion.needed_hosts
            return f"No design tolerates {crashes} crashes here: that needs {hosts} hosts."
        case PeaksUnknown():
            return "These peaks cannot be computed, so a recommendation requires simulating them."
        case SimulationFailed(design=failed):
            return f"There is no answer, because the simulation of {failed.name} has failed."
        case _:
            assert_never(conclusion)


def reasons(decision: Decision) -> list[str]:
    """Return paragraphs on the recommendation's costs, its bottleneck, and alternatives."""
    match conclusion := decision.conclusion:
        case Recommended():
            paragraphs = [
                _describe_costs(conclusion, decision.baseline.design),
                _describe_reserve(decision, conclusion),
                _describe_setting_to_try(conclusion),
                _describe_spending(decision.baseline.design),
            ]
        case NoneIsEnough():
            paragraphs = [
                _describe_shortfall(decision.question, conclusion),
                _describe_remedies(decision.question, conclusion),
                _describe_spending(conclusion.nearest.design),
            ]
        case _:
            return []
    return [*filter(None, map(" ".join, paragraphs)), *_describe_alternatives(decision)]


# --- If a design is recommended -------------------------------------------------------------------


def _action(decision: Decision, recommended: Recommended) -> str:
    chosen = recommended.chosen.design
    if chosen is decision.baseline.design:
        return "Keep your single leader"
    if recommended.aim is Aim.PEAK:
        return f"For the highest peak, {describe_change(chosen)}"
    if chosen.needs_building:
        return capitalized(describe_change(chosen))
    successor = ", choose its successor after a crash" if chosen.needs_successor else ""
    return f"{capitalized(describe_change(chosen))}{successor}, and change nothing else"


def _advantage(decision: Decision, recommended: Recommended) -> str:
    chosen, baseline = recommended.chosen.design, decision.baseline.design
    match recommended.aim:
        case Aim.NEED:
            return _how_it_meets_need(decision.question, recommended.chosen)
        case Aim.PEAK:
            return _compare_peaks(chosen, recommended.peak_rival, baseline)
        case Aim.LATENCY:
            return f"{_compare_latencies(chosen, baseline)}, and {_NONE_IS_FASTER}"
        case Aim.NO_CHANGE:
            return f"it reaches {_peak_and_capacity(baseline)}, and {_NONE_IS_FASTER}"
        case _:
            assert_never(recommended.aim)


def _how_it_meets_need(question: Question, chosen: Assessment) -> str:
    load = describe_load(question)
    hosts_down = _also_with_hosts_down(chosen.design)
    if chosen.design.under_load and chosen.is_simulated:
        p99_ms = format_significant(chosen.highest_p99_ms)
        return f"it serves {load} with a p99 of {p99_ms} ms{hosts_down}"
    proviso = ", but its latency has yet to be simulated" if question.p99_ms else ""
    return f"its peak of {chosen.design.peak} requests/s is enough for {load}{hosts_down}{proviso}"


def _compare_peaks(chosen: Design, rival: Design, baseline: Design) -> str:
    peak = f"{chosen.peak} requests/s"
    speedup = chosen.speedup_over(rival)
    if speedup is None or speedup.times.bound == "unknown":
        return peak
    times = cautious_times(speedup.times)
    if rival is not baseline:
        return f"{peak}, or {times} the peak with the best setting, {rival.name}"
    bottleneck = baseline.peak_bottleneck
    whose_bottleneck = f", whose {bottleneck.cause} is the bottleneck" if bottleneck.is_peak else ""
    return f"{peak}, or {times} the peak of one leader{whose_bottleneck}"


def _peak_and_capacity(design: Design) -> str:
    """Return the peak of a design, and its capacity if the peak is only a lower bound."""
    peak = f"{design.peak} requests/s"
    if not design.is_lower_bound:
        return peak
    saturated = short_name(Bottleneck.named(design.computed_limit))
    return f"{peak} ({COMPUTED}{format_rounded(design.computed_rps)} would saturate {saturated})"


def _describe_costs(recommended: Recommended, baseline: Design) -> Iterator[str]:
    """Yield sentences on the recommended design's guarantees, latency and downtime."""
    chosen, rival = recommended.chosen.design, recommended.latency_rival
    if chosen is not baseline:
        loss = chosen.loss_against(baseline)
        yield f"This {loss.text if loss else 'keeps all guarantees'}."
        if chosen.needs_building:
            yield "It is a different protocol, which you would have to build."
        if chosen.latency_ms and rival.latency_ms:
            of_rival = (
                "" if rival is baseline else f" with the lowest-latency setting ({rival.name})"
            )
            yield f"{capitalized(_compare_latencies(chosen, rival))}{of_rival}."
    if chosen.needs_successor:
        yield "If the leader's host fails, you must move the leader again: any host can win."
    if (wait_s := recommended.longest_wait_s) is not None:
        bound = "at least" if wait_s.may_be_higher else "up to"
        yield (
            "When a host stops responding, clients wait for "
            f"{bound} {format_rounded(wait_s.value, 2)} s."
        )


def _describe_reserve(decision: Decision, recommended: Recommended) -> Iterator[str]:
    """Yield the recommended design's headroom, and why the baseline is not enough."""
    chosen = recommended.chosen
    if recommended.aim is Aim.PEAK:
        safe_rps = format_rounded(recommended.baseline_safe_rps)
        yield f"Below about {safe_rps} requests/s, your single leader is enough."
        yield "Specify your load to find the smallest design change that serves it."
    if recommended.aim is not Aim.NEED:
        return
    if decision.question.load_rps:
        yield f"Its peak is {_describe_peaks(chosen)}."
    if not chosen.has_reserve:
        yield (
            f"That leaves less than the recommended headroom of {chosen.reserve_share:.0%} of the "
            "load."
        )
    if chosen is not decision.baseline:
        yield from _describe_baseline(decision.question, decision.baseline)


def _describe_baseline(question: Question, baseline: Assessment) -> Iterator[str]:
    facts = []
    if not baseline.has_reserve:
        reserve = "" if baseline.is_overloaded else ", which leaves too little headroom"
        facts.append(f"a peak of {_describe_peaks(baseline)}{reserve}")
    if question.p99_ms and not baseline.is_overloaded:
        facts.append(f"a p99 of {_describe_p99(baseline)}")
    if facts:
        yield f"Today, your single leader has {', and '.join(facts)}."


def _describe_setting_to_try(recommended: Recommended) -> Iterator[str]:
    if setting := recommended.setting_to_try:
        yield f"Before you build it, try to {describe_change(setting)}."
        yield "That met your targets in the simulation, but the margin is within the model's error."


# --- If none is enough ----------------------------------------------------------------------------


def _none_is_enough(question: Question, nearest: Assessment) -> str:
    clearly = "clearly " if nearest.verdict.meets_need or nearest.is_too_close else ""
    needed = describe_load(question)
    if question.p99_ms:
        needed += f" with a p99 of {question.p99_ms:,.10g} ms"
    return f"None of these is {clearly}enough for {needed}{_also_with_hosts_down(nearest.design)}."


def _describe_shortfall(question: Question, shortfall: NoneIsEnough) -> Iterator[str]:
    """Yield which design comes nearest to the need, and in which respect."""
    nearest = shortfall.nearest
    name = nearest.design.name
    match shortfall.nearness:
        case Nearness.PASSED:
            yield f"In the simulation, {name} met your targets."
            yield f"Its peak is {_describe_peaks(nearest)}."
            if question.p99_ms:
                yield f"Its p99 is {_describe_p99(nearest)}."
        case Nearness.LATENCY:
            verb = "is" if nearest.is_simulated else "may be"
            yield (
                f"{_with_needed_guarantees(nearest.design)}, the lowest p99 under your load "
                f"{verb} reached with {name}: {_describe_p99(nearest)}."
            )
            yield f"Its peak is {_describe_peaks(nearest)}."
        case Nearness.PEAK:
            yield from _describe_highest_peak(shortfall)
        case _:
            assert_never(shortfall.nearness)
    if shortfall.is_overloaded_below_peak:
        yield "It did not keep up with the load in the simulation."
    if nearest.is_too_close:
        yield "That is too close to call."
    if nearest.verdict.meets_need and not nearest.is_clear_speedup:
        yield "Its gain over a smaller change is within the model's error."


def _describe_highest_peak(shortfall: NoneIsEnough) -> Iterator[str]:
    highest, nearest = shortfall.highest.design, shortfall.nearest.design
    conditions = _with_needed_guarantees(highest)
    yield f"{conditions}, the highest peak is reached with {highest.name}: {_both_peaks(highest)}."
    if nearest is not highest:
        yield f"The peak of {nearest.name} is {_both_peaks(nearest)}."


def _with_needed_guarantees(design: Design) -> str:
    """Return the conditions under which designs are ranked, to begin a sentence."""
    if design.degraded is None:
        return "With the required guarantees"
    hosts = counted(design.degraded.hosts_down, "host")
    return f"With the required guarantees and up to {hosts} down"


def _describe_remedies(question: Question, shortfall: NoneIsEnough) -> Iterator[str]:
    """Yield the hardware upgrades that would make a design enough, or why none would help."""
    remedies, nearest = shortfall.remedies, shortfall.nearest.design
    if remedies is None:
        return
    if remedies.obstacle:
        yield from _describe_obstacle(question, remedies.obstacle, shortfall)
        return
    options = ", or ".join(_describe_remedy(remedy, nearest) for remedy in remedies.outcomes)
    if remedies.is_latency_known:
        yield f"The capacity model suggests {options}."
    else:
        yield f"According to the capacity model, the load could be served with {options}."
        yield "Rerun with that hardware to get its latency."


def _describe_remedy(remedy: Outcome, nearest: Design) -> str:
    """Describe a hardware upgrade, and the design that would be enough with it."""
    hardware = describe_quantity(remedy.quantity, remedy.value)
    if remedy.quantity is Quantity.HOSTS and nearest.degraded:
        hardware += f" of which at most {nearest.degraded.hosts_down} may be down"
    return f"{hardware} ({remedy.design})"


def _describe_obstacle(
    question: Question, obstacle: Obstacle, shortfall: NoneIsEnough
) -> Iterator[str]:
    match obstacle:
        case Obstacle.SMALL_SPEEDUP:
            if not shortfall.nearest.design.needs_building:
                yield f"It costs little to try: {describe_change(shortfall.nearest.design)}."
        case Obstacle.ROUND_TRIPS:
            causes = "round trips and syncs" if question.has_disk else "round trips"
            least = format_significant(shortfall.least_ms)
            yield f"Faster links or CPUs would not help: its {causes} take {least} ms."
        case Obstacle.TOO_FAR:
            yield "Ten times the bandwidth, cores and disk speed would not be enough either."
        case _:
            assert_never(obstacle)


# --- In both cases --------------------------------------------------------------------------------


def _describe_spending(design: Design) -> Iterator[str]:
    """Yield what a design's bottleneck resource is spent on, if that is known."""
    shares = [
        f"{_USES[Use(use)]} ({share:.0%})"
        for use, share in design.spending.items()
        if share >= _SMALLEST_SHOWN_SHARE
    ]
    if shares:
        uses = listed(shares)
        resource = "disk's time" if design.resource is Cause.DISK else design.resource
        yield f"At the peak with {design.name}, the busiest {resource} is spent on {uses}."


def _describe_alternatives(decision: Decision) -> Iterator[str]:
    baseline = decision.baseline.design
    if placed := decision.alternatives.better_placed:
        comparison = _compare_latencies(placed, baseline)
        yield f"If latency is all that matters, {describe_change(placed)}: {comparison}."
    if faster := decision.alternatives.faster:
        name, peaks = faster.design.name, _describe_peaks(faster)
        drawback = faster.design.loss_against(baseline).text
        yield f"On these hosts, {name} would reach {peaks}, but that design {drawback}."
    if quicker := decision.alternatives.quicker:
        drawback = quicker.loss_against(baseline).text
        yield f"Your load was not tried with {quicker.name}, because that design {drawback}."


def _describe_peaks(assessment: Assessment) -> str:
    """Return a design's peak, plus its peak with hosts down if that is lower."""
    design = assessment.design
    is_lower = assessment.lowest_peak_rps < (1 - TIE_SHARE) * design.sustained_rps
    return _both_peaks(design) if is_lower else f"{design.peak} requests/s"


def _both_peaks(design: Design) -> str:
    """Return a design's peak, plus its peak with hosts down if the need includes that."""
    peaks = f"{design.peak} requests/s"
    if state := design.degraded:
        degraded_rps = format_rounded(design.sustained_rps_in(state))
        peaks += f" ({COMPUTED}{degraded_rps} while {describe_hosts_down(state.hosts_down)})"
    return peaks


def _describe_p99(assessment: Assessment) -> str:
    """Return a design's 99th percentile, plus its value with all hosts up if that is lower."""
    design, highest_ms = assessment.design, assessment.highest_p99_ms
    at_least = "" if assessment.is_simulated else "at least "
    text = f"{at_least}{format_significant(highest_ms)} ms"
    healthy_ms = design.healthy.p99_ms if design.healthy else 0.0
    if design.degraded and 0 < healthy_ms < (1 - TIE_SHARE) * highest_ms:
        hosts_down = describe_hosts_down(design.degraded.hosts_down)
        text += f" while {hosts_down}, and {format_significant(healthy_ms)} ms otherwise"
    return text


def _compare_latencies(design: Design, other: Design) -> str:
    design_ms = format_significant(design.latency_ms)
    other_ms = format_significant(other.latency_ms)
    if design_ms == other_ms:
        return f"at low load, a request still takes {design_ms} ms"
    return f"at low load, a request takes {design_ms} ms instead of {other_ms} ms"


def _also_with_hosts_down(design: Design) -> str:
    if design.degraded is None:
        return ""
    return f", even while {describe_hosts_down(design.degraded.hosts_down)}"
