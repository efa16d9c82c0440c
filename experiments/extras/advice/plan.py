"""Chooses what `paxoscope advise` simulates, so that the answer comes in about a minute.

The simulations run in rounds. The first searches for the peaks, and the second measures what each
design costs. Further rounds extend a run whose downtime was cut short, and try designs under the
needed load until the recommended one has passed. The remaining budget goes to the other designs.

The budgets are estimates of CPU time, and no clock is read. So every machine gives the same answer.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import Enum
from itertools import takewhile
from typing import NamedTuple

from actors.runtime.cores import available_cores
from experiments.extras.advice import cases, need
from experiments.extras.advice.candidates import ONE_LEADER
from experiments.extras.advice.design import Design, UnderLoad
from experiments.extras.advice.first_trial import first_trial
from experiments.extras.advice.need import NeedVerdict
from experiments.extras.advice.question import Question, Settings
from experiments.extras.advice.recommendation import (
    by_preference,
    failed_design,
    recommend,
    rivals,
    subject_of_answer,
    with_needed_guarantees,
)
from experiments.runner.planning import margins
from experiments.runner.planning.simulation_cost import cpu_s

PEAKS_AND_COSTS_CPU_S = 34.0
"""The budget for the first two rounds."""

DECISIVE_PEAK_CPU_S = 15.0
"""The peak searches of the baseline and the recommended design may each always take this long."""

LOADS_CPU_S = 36.0
"""The budget for the runs under the needed load. Decisive runs may exceed it."""

OVERHEAD_S = 6.0
"""The time to start the processes, to store the runs and to write the report."""

WAIT_S_MAX = 100.0
"""A run with a fault is doubled in length only up to this duration."""

QUEUED_SHARE_MAX = 0.05
"""A run under load is too short if its requests queue for more than this share of it."""

BELOW_PEAK_SHARE = 0.7
"""A design that cannot serve the needed load is shown under this share of its lowest peak."""


class Purpose(Enum):
    """What a case measures. For a cost, the value is its field name in `Design`."""

    PEAK = "peak"
    LATENCY = "latency_ms"
    LEADER_WAIT = "leader_wait_s"
    FOLLOWER_WAIT = "follower_wait_s"
    LOAD = "load"
    LOAD_WITH_HOSTS_DOWN = "load with hosts down"
    BELOW_PEAK = "below the peak"


_COST_NAMES = {
    Purpose.LATENCY: "latency",
    Purpose.LEADER_WAIT: "leader wait",
    Purpose.FOLLOWER_WAIT: "follower wait",
}
_WAITS = Purpose.LEADER_WAIT, Purpose.FOLLOWER_WAIT
LOADS = Purpose.LOAD, Purpose.LOAD_WITH_HOSTS_DOWN
"""The purposes of the cases for the entries of `Design.under_load`."""


class Case(NamedTuple):
    """One simulation of a design, or the search for its peak."""

    design: str
    purpose: Purpose
    settings: Settings
    is_lengthened: bool = False
    """Whether it reruns a load case that was too short."""

    @property
    def name(self) -> str:
        """The name in the table of runs, such as "relays, leader wait"."""
        if self.purpose is Purpose.PEAK:
            return self.design
        return f"{self.design}, {_COST_NAMES.get(self.purpose, self.purpose.value)}"

    def lengthened(self) -> Case:
        """Return this run under load again, for longer."""
        return self._replace(settings=cases.lengthened(self.settings), is_lengthened=True)

    def is_about(self, design: Design) -> bool:
        """Return whether the result holds for a design. A moved leader has the baseline's peak."""
        is_baseline_peak = self.design == ONE_LEADER and self.purpose is Purpose.PEAK
        return design.name == self.design or (is_baseline_peak and design.moves_only_leader)


def peak_cases(question: Question, designs: Sequence[Design]) -> list[Case]:
    """Return the searches that fit the budget, for the designs that matter most."""
    decisive = [designs[0], _favourite(question, designs)]
    by_priority = [*decisive, *with_needed_guarantees(question, designs), *designs]
    left_s = PEAKS_AND_COSTS_CPU_S - _total_cpu_s(question, cost_cases(question, designs))
    chosen = []
    for design in _without_repeats(by_priority):
        if design.moves_only_leader:  # It has the peak of the baseline.
            continue
        case = Case(design.name, Purpose.PEAK, cases.peak_case(question, design))
        case_s = _total_cpu_s(question, [case])
        if case_s <= max(left_s, DECISIVE_PEAK_CPU_S if design in decisive else 0):
            chosen.append(case)
            left_s -= case_s
    return chosen


def cost_cases(question: Question, designs: Sequence[Design]) -> list[Case]:
    """Return the runs that measure each design's latency at low load and its downtimes."""
    chosen = []
    for design in designs:
        chosen.append(Case(design.name, Purpose.LATENCY, cases.low_load_case(question, design)))
        chosen.extend(
            Case(design.name, wait, cases.wait_case(question, design, wait.value))
            for wait in _WAITS
        )
    return chosen


def further_cases(
    question: Question, designs: Sequence[Design], earlier: Mapping[str, Case]
) -> list[Case]:
    """Return the next round after the costs, given the earlier cases by name; empty at the end."""
    decisive = [
        case
        for design in awaiting_load(question, designs)
        for case in _load_cases(question, design)
        if case.name not in earlier
    ]
    loads = (
        list(_longer_overloads(question, designs, earlier))
        or decisive
        or list(_longer_loads(question, designs, earlier))
        or _optional_load_cases(question, designs, earlier)
    )
    return [*_longer_waits(designs, earlier), *loads]


def awaiting_load(question: Question, designs: Sequence[Design]) -> list[Design]:
    """Return the designs that must still run under the needed load before the answer is final.

    These are the baseline, the design that is best so far, and the rivals that it must beat by
    more than their peak. A design whose peak is below the load needs no simulation.
    """
    if failed_design(question, designs):
        return []
    if not question.p99_ms and recommend(question, designs) is None:
        return []  # No simulation can make a design meet the need.
    favourite = _favourite(question, designs)
    # Include a rival that may be enough: it may have lost only for lack of a clear speedup.
    undecided = [
        rival
        for rival in rivals(question, favourite, designs)
        if need.lacks_latency(question, rival)
        or need.verdict(question, rival) is NeedVerdict.ENOUGH
    ]
    return [
        design
        for design in _without_repeats([designs[0], favourite, *undecided])
        if not need.is_simulated(design)
        and need.verdict(question, design) is not NeedVerdict.OVERLOADED
    ]


def expected_s(question: Question, designs: Sequence[Design]) -> float:
    """Return how long all simulations of some computed designs should take on this machine."""
    planned = {case.name: case for case in peak_cases(question, designs)}
    planned |= {case.name: case for case in cost_cases(question, designs)}
    while further := further_cases(question, designs, planned):
        planned |= {case.name: case for case in further}
    times_s = [_total_cpu_s(question, [case]) for case in planned.values()]
    return OVERHEAD_S + max(sum(times_s) / available_cores(), *times_s)


def _favourite(question: Question, designs: Sequence[Design]) -> Design:
    """Return the design that the answer is about, as far as is known."""
    return subject_of_answer(question, designs) or designs[0]


def _load_cases(question: Question, design: Design) -> list[Case]:
    rate_rps = cases.needed_load_rps(question)
    return [
        Case(design.name, purpose, cases.load_case(question, design, state, rate_rps))
        for purpose, state in zip(LOADS, design.under_load, strict=False)
    ]


def _optional_load_cases(
    question: Question, designs: Sequence[Design], earlier: Mapping[str, Case]
) -> list[Case]:
    """Return runs under load for the designs with the needed guarantees, within the budget."""
    if not question.has_load_or_latency:
        return []
    earlier_loads = [
        case for case in earlier.values() if case.purpose in (*LOADS, Purpose.BELOW_PEAK)
    ]
    left_s = LOADS_CPU_S - _total_cpu_s(question, earlier_loads)
    tried = {case.design for case in earlier_loads}
    chosen = []
    for design in with_needed_guarantees(question, designs):
        if design.name in tried:
            continue
        if need.verdict(question, design) is NeedVerdict.OVERLOADED:
            of_design = [_below_peak_case(question, design)]
        else:
            of_design = _load_cases(question, design)
        if (design_s := _total_cpu_s(question, of_design)) <= left_s:
            chosen += of_design
            left_s -= design_s
    return chosen


def _below_peak_case(question: Question, design: Design) -> Case:
    rate_rps = float(f"{BELOW_PEAK_SHARE * need.lowest_peak_rps(design):.2g}")
    assert design.healthy is not None
    settings = cases.load_case(question, design, design.healthy, rate_rps)
    return Case(design.name, Purpose.BELOW_PEAK, settings)


def _longer_loads(
    question: Question, designs: Sequence[Design], earlier: Mapping[str, Case]
) -> Iterator[Case]:
    """Yield longer runs for the design that the answer is about, if its queues may still grow."""
    for state, case in _first_load_runs(_favourite(question, designs), earlier):
        run_s = float(case.settings["warmup_s"]) + float(case.settings["duration_s"])
        queued_s = (state.p99_ms - state.p99_ms_min) / 1e3
        if queued_s > QUEUED_SHARE_MAX * run_s:
            yield case.lengthened()


def _longer_overloads(
    question: Question, designs: Sequence[Design], earlier: Mapping[str, Case]
) -> Iterator[Case]:
    """Yield longer runs for the overloads that contradict a peak and affect the answer.

    Queues that are slow to reach their steady length look like an overload in a short run.
    """
    recommended = recommend(question, designs)
    acceptable = by_preference(question, with_needed_guarantees(question, designs))
    for design in takewhile(lambda design: design is not recommended, acceptable):
        if not need.has_peak_for_load(question, design):
            continue
        for state, case in _first_load_runs(design, earlier):
            if state.is_overloaded:
                yield case.lengthened()


def _first_load_runs(
    design: Design, earlier: Mapping[str, Case]
) -> Iterator[tuple[UnderLoad, Case]]:
    """Yield each state in which a design has run under load only once, with its case."""
    for purpose, state in zip(LOADS, design.under_load, strict=False):
        case = earlier.get(Case(design.name, purpose, {}).name)
        if case and not case.is_lengthened:
            yield state, case


def _longer_waits(designs: Sequence[Design], earlier: Mapping[str, Case]) -> Iterator[Case]:
    """Yield each run whose downtime was cut short, with twice its length."""
    cut_short = {(design.name, wait) for design in designs for wait in design.cut_short}
    for case in earlier.values():
        if (case.design, case.purpose.value) in cut_short:
            duration_s = 2 * float(case.settings["duration_s"])
            if duration_s <= WAIT_S_MAX:
                yield case._replace(settings=case.settings | {"duration_s": duration_s})


def _total_cpu_s(question: Question, planned: Iterable[Case]) -> float:
    """Return the estimated CPU time of some cases."""
    total_s = 0.0
    for case in planned:
        if case.purpose is Purpose.PEAK:
            total_s += margins.TRIALS_MEAN * cpu_s(first_trial(question, case.settings))
        else:
            total_s += cpu_s(question.config(case.settings))
    return total_s


def _without_repeats(designs: Iterable[Design]) -> list[Design]:
    return list({design.name: design for design in designs}.values())
