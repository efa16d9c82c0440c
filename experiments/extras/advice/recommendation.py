"""The rules by which `paxoscope advise` chooses a design.

The designs are ordered from the smallest change to the largest: the single-leader baseline, then
*cheap* designs, which only change its settings, and then designs that need building. A design
counts only if it keeps every guarantee that the user has not waived, and if its speedup exceeds the
model's error: a cheap one over the baseline, and any other over all cheap ones.

With a load or latency target, the first design that meets it is recommended, if there is one.
Without a target, it is the first whose peak throughput is about the highest.
"""

from collections.abc import Sequence

from experiments.analysis.estimates.ratio import TIE_SHARE
from experiments.extras.advice import need
from experiments.extras.advice.candidates import ROTATING_OWNERS
from experiments.extras.advice.design import Design
from experiments.extras.advice.model_error import (
    latency_speedup_min,
    peak_error_max,
    peak_speedup_min,
)
from experiments.extras.advice.need import Guarantee, NeedVerdict
from experiments.extras.advice.question import Question


def missed_needs(question: Question, design: Design) -> list[Guarantee]:
    """Return the guarantees that the user has asked for, and that a design lacks."""
    missed = []
    if question.one_order and not design.total_order:
        missed.append(Guarantee.TOTAL_ORDER)
    if design.crashes_tolerated < (question.crashes or 0):
        missed.append(Guarantee.CRASHES)
    return missed


def eligible(question: Question, designs: Sequence[Design]) -> list[Design]:
    """Return the designs that meet all stated needs."""
    return [design for design in designs if not missed_needs(question, design)]


def is_acceptable(question: Question, design: Design, leader: Design) -> bool:
    """Return whether a design gives up only single-leader guarantees that the user waived."""
    waives_order = question.one_order is False
    waives_crashes = question.crashes is not None
    if not design.total_order and not waives_order:
        return False
    return waives_crashes or not design.loss_against(leader).tolerates_fewer_crashes


def with_needed_guarantees(question: Question, designs: Sequence[Design]) -> list[Design]:
    """Return the designs that meet the stated needs, and give up only what the user has waived."""
    leader = designs[0]
    return [
        design for design in eligible(question, designs) if is_acceptable(question, design, leader)
    ]


def cheap_designs(question: Question, designs: Sequence[Design]) -> list[Design]:
    """Return the baseline, and the changes of its settings that keep the needed guarantees."""
    changes = [design for design in designs[1:] if not design.needs_building]
    return [designs[0], *eligible(question, changes)]


def best_cheap_design(question: Question, designs: Sequence[Design]) -> Design:
    """Return the first of the `cheap_designs` whose peak is about the highest of them."""
    return _first_with_highest_peak(question, cheap_designs(question, designs))


def _first_with_highest_peak(question: Question, designs: Sequence[Design]) -> Design:
    """Return the first design whose peak is about the highest, allowing for the model's error."""
    safe_rps = [design.decisive_rps / (1 + peak_error_max(question, design)) for design in designs]
    enough_rps = (1 - TIE_SHARE) * max(safe_rps)
    return next(design for design, rps in zip(designs, safe_rps, strict=True) if rps >= enough_rps)


def rivals(question: Question, design: Design, designs: Sequence[Design]) -> list[Design]:
    """Return the smaller changes that a design has to beat clearly."""
    if design is designs[0]:
        return []
    if not design.needs_building:
        return [designs[0]]
    cheap = cheap_designs(question, designs)
    if question.has_load_or_latency:
        return cheap
    # A setting that would not be recommended itself must not block a faster design.
    return [rival for rival in cheap if is_clear_speedup(question, rival, designs)]


def is_clear_speedup(question: Question, design: Design, designs: Sequence[Design]) -> bool:
    """Return whether a design beats all its `rivals` by more than the model's error."""
    return all(
        _beats(question, design, rival, designs) for rival in rivals(question, design, designs)
    )


def _beats(question: Question, design: Design, rival: Design, designs: Sequence[Design]) -> bool:
    """Return whether a design clearly beats a rival where that rival falls short.

    If the rival meets the need, but gains too little to be recommended, the design must beat it
    where the baseline falls short.
    """
    if not question.has_load_or_latency:
        return design.decisive_rps >= peak_speedup_min(design, rival) * rival.decisive_rps
    lacking = rival
    if need.verdict(question, rival) is NeedVerdict.ENOUGH:
        if is_clear_speedup(question, rival, designs):
            return True  # The rival is recommended first, so the design only has to be enough.
        lacking = designs[0]
    needed_rps = peak_speedup_min(design, rival) * need.lowest_peak_rps(rival)
    if not need.has_reserve(question, lacking) and need.lowest_peak_rps(design) >= needed_rps:
        return True
    if need.lacks_latency(question, lacking):
        # Until the rival is simulated, only a lower bound of its latency is known.
        needed_ms = need.highest_p99_ms(rival) / latency_speedup_min(question)
        return not need.is_simulated(rival) or need.highest_p99_ms(design) <= needed_ms
    return False


def are_peaks_known(designs: Sequence[Design]) -> bool:
    """Return whether the peak of each design has been computed or simulated."""
    return all(design.peak_rps for design in designs)


def failed_design(question: Question, designs: Sequence[Design]) -> Design | None:
    """Return a design whose failed simulation leaves the smallest change unknown, if any."""
    for design in by_preference(question, with_needed_guarantees(question, designs)):
        verdict = need.verdict(question, design)
        if verdict is NeedVerdict.FAILED:
            return design
        if verdict is NeedVerdict.ENOUGH:
            break
    return None


def recommend(question: Question, designs: Sequence[Design]) -> Design | None:
    """Return the design to use; None if none meets the needs, or if that is not known."""
    if not are_peaks_known(designs) or failed_design(question, designs):
        return None
    worthwhile = [
        design
        for design in by_preference(question, with_needed_guarantees(question, designs))
        if is_clear_speedup(question, design, designs)
    ]
    if question.has_load_or_latency:
        verdicts = [need.verdict(question, design) for design in worthwhile]
        for wanted in (NeedVerdict.ENOUGH, NeedVerdict.NO_RESERVE):
            if wanted in verdicts:
                return worthwhile[verdicts.index(wanted)]
        return None
    if not worthwhile:
        return None
    chosen = _first_with_highest_peak(question, worthwhile)
    if chosen is designs[0]:  # Nothing raises the peak, but the latency may fall.
        return better_placed(question, designs) or chosen
    return chosen


def better_placed(question: Question, designs: Sequence[Design]) -> Design | None:
    """Return the design that only moves the leader, if that clearly lowers the mean latency."""
    enough_ms = designs[0].latency_ms / latency_speedup_min(question)
    for design in cheap_designs(question, designs):
        if design.moves_only_leader and 0 < design.latency_ms <= enough_ms:
            return design
    return None


def faster_with_waiver(
    question: Question, design: Design, designs: Sequence[Design]
) -> Design | None:
    """Return the fastest design, if it clearly beats this one but gives up a guarantee."""
    fastest = max(eligible(question, designs), key=lambda other: other.decisive_rps)
    is_faster = fastest.decisive_rps >= peak_speedup_min(fastest, design) * design.decisive_rps
    return fastest if is_faster and not is_acceptable(question, fastest, designs[0]) else None


def enough_with_waiver(question: Question, designs: Sequence[Design]) -> Design | None:
    """Return the first design that may meet the need, but gives up a guarantee."""
    for design in eligible(question, designs):
        may_be_enough = need.verdict(question, design).meets_need
        if may_be_enough and not is_acceptable(question, design, designs[0]):
            return design
    return None


def passed_in_simulation(question: Question, designs: Sequence[Design]) -> Design | None:
    """Return the first design that has run under the needed load, and has met the need."""
    for design in designs:
        has_run = bool(design.under_load) and need.is_simulated(design)
        if has_run and need.verdict(question, design).meets_need:
            return design
    return None


def closest(question: Question, designs: Sequence[Design]) -> Design:
    """Return the first design with the needed guarantees that is about as near the need as any."""
    acceptable = with_needed_guarantees(question, designs)
    if passed := passed_in_simulation(question, acceptable):  # Its speedup is too small.
        return passed
    missing_load = (NeedVerdict.OVERLOADED, NeedVerdict.FAILED)
    serving = [
        design for design in acceptable if need.verdict(question, design) not in missing_load
    ]
    if serving and question.p99_ms:
        return min(serving, key=need.highest_p99_ms)
    nearest = serving or acceptable
    enough_rps = (1 - need.PEAK_NOISE_SHARE) * max(map(need.lowest_peak_rps, nearest))
    return next(design for design in nearest if need.lowest_peak_rps(design) >= enough_rps)


def subject_of_answer(question: Question, designs: Sequence[Design]) -> Design | None:
    """Return the recommended design, or else the closest; None if none has the guarantees."""
    if not with_needed_guarantees(question, designs):
        return None
    return recommend(question, designs) or closest(question, designs)


def by_preference(question: Question, designs: Sequence[Design]) -> list[Design]:
    """Return the designs from the smallest change to the largest.

    With regions, rotating owners come first among the designs to build, unless a latency target
    decides: their clients use the nearest host, and their requests need no second round trip.
    """
    if not question.has_regions or question.p99_ms:
        return list(designs)
    return sorted(
        designs, key=lambda design: design.needs_building and design.name != ROTATING_OWNERS
    )
