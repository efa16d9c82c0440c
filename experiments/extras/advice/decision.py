"""Builds the `Decision`: the record of what `paxoscope advise` has decided, and why.

`recommendation` has the rules. `sentences`, `caveats` and `design_table` format the record, and an
import rule keeps them from applying a rule themselves.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from actors.notation.formatting import round_significant
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.ratio import TIE_SHARE
from experiments.extras.advice import need, recommendation
from experiments.extras.advice.accuracy import Accuracy, accuracy
from experiments.extras.advice.assessment import Assessment, assess
from experiments.extras.advice.conclusions import (
    Aim,
    Conclusion,
    Nearness,
    NoneIsEnough,
    Obstacle,
    PeaksUnknown,
    Recommended,
    Remedies,
    SimulationFailed,
    TooFewHosts,
)
from experiments.extras.advice.design import Design
from experiments.extras.advice.question import Question
from experiments.extras.advice.what_if import Outcome, Quantity


class Alternatives(NamedTuple):
    """The designs that are not recommended, but would suit other priorities."""

    better_placed: Design | None = None
    """It only moves the leader, and has a clearly lower latency."""
    faster: Assessment | None = None
    """It has a clearly higher peak, but gives up a guarantee."""
    quicker: Design | None = None
    """It may have the latency that all others miss, but gives up a guarantee."""


class Doubt(NamedTuple):
    """An assumption that decides the answer."""

    outcome: Outcome
    endangered: Design | None
    """The recommended design, if it might then miss the need. Otherwise a smaller change may do."""


class Decision(NamedTuple):
    """What `paxoscope advise` has decided, with the reasons."""

    question: Question
    assessments: list[Assessment]
    """One per design, the baseline first."""
    best_setting: Design
    """The baseline or the cheap change that a design which needs building has to beat."""
    conclusion: Conclusion
    alternatives: Alternatives = Alternatives()
    assumptions: Mapping[Quantity, float] = {}
    doubts: Sequence[Doubt] = ()
    one_thread_rps: float | None = None
    """One thread's execution rate, if the hosts' cores are enough only for a parallel service."""
    accuracy: Accuracy | None = None
    """The accuracy of `subject`, if there is one."""

    @property
    def baseline(self) -> Assessment:
        """The assessment of the user's service as it is."""
        return self.assessments[0]

    @property
    def designs(self) -> list[Design]:
        """The designs that were compared."""
        return [assessment.design for assessment in self.assessments]

    @property
    def recommended(self) -> Design | None:
        """The design to use, if there is one."""
        return self.conclusion.chosen.design if isinstance(self.conclusion, Recommended) else None

    @property
    def subject(self) -> Assessment | None:
        """The recommended design, or else the nearest to the need; None without an answer."""
        match self.conclusion:
            case Recommended(chosen=subject) | NoneIsEnough(nearest=subject):
                return subject
        return None


def decide(
    question: Question,
    designs: Sequence[Design],
    assumptions: Mapping[Quantity, float],
    doubts: Sequence[Outcome],
    remedies: Sequence[Outcome] | None,
) -> Decision:
    """Return the decision on some designs. The last three arguments come from `what_if`."""
    assessed = {design.name: assess(question, design, designs) for design in designs}
    best_setting = recommendation.best_cheap_design(question, designs)
    conclusion = _conclude(question, assessed, best_setting, remedies)
    decision = Decision(question, list(assessed.values()), best_setting, conclusion)
    subject, chosen = decision.subject, decision.recommended
    if subject is None:
        return decision
    config = question.config()
    has_cores = config.modelled_cores > config.execution_threads == 1
    load_rps = question.load_rps or subject.design.peak_rps
    return decision._replace(
        alternatives=_alternatives(question, assessed, subject.design, chosen),
        assumptions=assumptions,
        doubts=[_doubt(question, designs, chosen, outcome) for outcome in doubts],
        one_thread_rps=_one_thread_rps(question, load_rps) if has_cores else None,
        accuracy=accuracy(question, subject),
    )


def _conclude(
    question: Question,
    assessed: Mapping[str, Assessment],
    best_setting: Design,
    remedies: Sequence[Outcome] | None,
) -> Conclusion:
    designs = [assessment.design for assessment in assessed.values()]
    if not recommendation.eligible(question, designs):
        return TooFewHosts(needed_hosts=2 * (question.crashes or 0) + 1)
    if not recommendation.are_peaks_known(designs):
        return PeaksUnknown()
    if failed := recommendation.failed_design(question, designs):
        return SimulationFailed(failed)
    if chosen := recommendation.recommend(question, designs):
        baseline = assessed[designs[0].name]
        return _recommended(question, designs, assessed[chosen.name], baseline, best_setting)
    return _none_is_enough(question, assessed, remedies)


# --- If a design is recommended -------------------------------------------------------------------


def _recommended(
    question: Question,
    designs: Sequence[Design],
    chosen: Assessment,
    baseline: Assessment,
    best_setting: Design,
) -> Recommended:
    # A design that needs building competes with the best that settings can do.
    peak_rival, rivals = baseline.design, [baseline.design]
    if chosen.design.needs_building:
        peak_rival, rivals = best_setting, recommendation.cheap_designs(question, designs)
    return Recommended(
        chosen=chosen,
        aim=_aim(question, chosen.design, baseline.design),
        peak_rival=peak_rival,
        latency_rival=_quickest(rivals),
        longest_wait_s=_downtime_s(question, chosen),
        baseline_safe_rps=baseline.design.decisive_rps / (1 + baseline.reserve_share),
        setting_to_try=recommendation.passed_in_simulation(question, rivals[1:]),
    )


def _aim(question: Question, chosen: Design, baseline: Design) -> Aim:
    if question.has_load_or_latency:
        return Aim.NEED
    if chosen is baseline:
        return Aim.NO_CHANGE
    return Aim.LATENCY if chosen.moves_only_leader else Aim.PEAK


def _quickest(designs: Sequence[Design]) -> Design:
    """Return the design with the lowest latency, unless the first is about as quick."""
    quickest = min(designs, key=lambda design: design.latency_ms)
    is_about_equal = quickest.latency_ms > (1 - TIE_SHARE) * designs[0].latency_ms
    return designs[0] if is_about_equal else quickest


def _downtime_s(question: Question, chosen: Assessment) -> Estimate | None:
    """Return the longer of the two downtimes, if one matters.

    Every design waits for a silent leader, so that downtime matters only for a latency target.
    """
    both = ("leader_wait_s", "follower_wait_s")
    if not any(
        map(chosen.is_downtime_noticeable, both if question.p99_ms else ["follower_wait_s"])
    ):
        return None
    waits_s = [chosen.design.wait_s(name) for name in both]
    is_cut_short = any(wait_s.may_be_higher for wait_s in waits_s)
    return Estimate.single(
        max(wait_s.value for wait_s in waits_s), "at least" if is_cut_short else "exact"
    )


# --- If none is enough ----------------------------------------------------------------------------


def _none_is_enough(
    question: Question, assessed: Mapping[str, Assessment], remedies: Sequence[Outcome] | None
) -> NoneIsEnough:
    designs = [assessment.design for assessment in assessed.values()]
    nearest = assessed[recommendation.closest(question, designs).name]
    acceptable = recommendation.with_needed_guarantees(question, designs)
    highest = max([nearest.design, *acceptable], key=_shown_peak_rps)
    has_peak = (question.load_rps or 0) <= nearest.lowest_peak_rps
    least_ms = max((state.least_ms for state in nearest.design.under_load), default=0.0)
    found = None
    if remedies is not None:
        found = _remedies(question, designs, remedies, _obstacle(question, nearest, least_ms))
    return NoneIsEnough(
        nearest=nearest,
        nearness=_nearness(question, nearest),
        highest=assessed[highest.name],
        is_overloaded_below_peak=nearest.is_overloaded and has_peak,
        least_ms=least_ms,
        remedies=found,
    )


def _shown_peak_rps(design: Design) -> float:
    """Return the lower of the two peaks in the design's row, rounded as in the table."""
    peak_rps = design.peak_rps
    if design.degraded:
        peak_rps = min(peak_rps, design.sustained_rps_in(design.degraded))
    return round_significant(peak_rps)


def _nearness(question: Question, nearest: Assessment) -> Nearness:
    if recommendation.passed_in_simulation(question, [nearest.design]):
        return Nearness.PASSED
    return Nearness.LATENCY if question.p99_ms and not nearest.is_overloaded else Nearness.PEAK


def _obstacle(question: Question, nearest: Assessment, least_ms: float) -> Obstacle:
    if nearest.verdict.meets_need:
        return Obstacle.SMALL_SPEEDUP
    if question.p99_ms and question.p99_ms < least_ms:
        return Obstacle.ROUND_TRIPS
    return Obstacle.TOO_FAR


def _remedies(
    question: Question, designs: Sequence[Design], outcomes: Sequence[Outcome], obstacle: Obstacle
) -> Remedies:
    with_latency = {design.name for design in designs if need.has_simulated_p99(design)}
    return Remedies(
        outcomes=list(outcomes),
        is_latency_known=not question.p99_ms or {each.design for each in outcomes} <= with_latency,
        obstacle=None if outcomes else obstacle,
    )


# --- In both cases --------------------------------------------------------------------------------


def _alternatives(
    question: Question, assessed: Mapping[str, Assessment], subject: Design, chosen: Design | None
) -> Alternatives:
    designs = [assessment.design for assessment in assessed.values()]
    placed = None if question.p99_ms else recommendation.better_placed(question, designs)
    if placed and (placed is chosen or assessed[placed.name].is_overloaded):
        placed = None
    faster = None
    if not question.has_load_or_latency or assessed[subject.name].is_overloaded:
        faster = recommendation.faster_with_waiver(question, subject, designs)
    quicker = None
    if chosen is None and need.lacks_latency(question, subject):
        quicker = recommendation.enough_with_waiver(question, designs)
    return Alternatives(placed, assessed[faster.name] if faster else None, quicker)


def _doubt(
    question: Question, designs: Sequence[Design], chosen: Design | None, outcome: Outcome
) -> Doubt:
    if chosen is None or not question.has_load_or_latency:
        return Doubt(outcome, None)
    names = [design.name for design in recommendation.by_preference(question, designs)]
    is_lesser_change = outcome.design in names[: names.index(chosen.name)]
    return Doubt(outcome, None if is_lesser_change else chosen)


def _one_thread_rps(question: Question, load_rps: float) -> float | None:
    """Return how many requests one thread executes per second, if that is below `load_rps`."""
    execution_us = question.config().cpu_us_per_executed_request
    return 1e6 / execution_us if execution_us * load_rps > 1e6 else None
