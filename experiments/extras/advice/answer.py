"""The answer of `paxoscope advise`, as it is stored and returned.

The answer compares designs by their peak throughput, by their *costs* (the latency at low load, and
the downtime after crashes), and by how they do under the needed load. The `Decision` follows from
these numbers, and the tables and text from the `Decision`.
"""

import math
from pathlib import Path
from typing import Any, ClassVar

import msgspec
import pandas as pd
from msgspec.structs import replace

from experiments.extras.advice import caveats, design_table, plan, sentences, what_if
from experiments.extras.advice.assessment import Assessment
from experiments.extras.advice.cases import needed_load_rps
from experiments.extras.advice.computing import computed_designs
from experiments.extras.advice.decision import Decision, decide
from experiments.extras.advice.design import COSTS, Design
from experiments.extras.advice.design_table import DesignTable
from experiments.extras.advice.phrases import describe_missed
from experiments.extras.advice.question import Question, describe
from experiments.extras.advice.recommendation import missed_needs
from experiments.extras.advice.results import with_results_of_equal
from experiments.extras.advice.what_if import Outcome, Quantity
from experiments.schema.bottleneck import Bottleneck, Cause
from experiments.storage.advice_file import read_advice
from experiments.storage.side_files import ADVICE_FILE
from experiments.storage.table_files import ResultsError


class Advice(msgspec.Struct, frozen=True):
    """The designs compared for a set of hosts, and the recommended one.

    `paxoscope.advise` returns this. Print it to see the tables and the recommendation. It is falsy
    if a simulation has failed or is missing.
    """

    HEADINGS: ClassVar = design_table.HEADINGS

    question: Question
    """The hosts, requests and requirements that you specified."""
    hosts: str
    """A description of the hosts and requests."""
    designs: list[Design]
    """The designs that were compared. The first is the baseline, which has a single leader."""
    notes: list[str] = []
    """Why a design or a number is missing."""
    folder: str = ""
    """The result folder with the simulated runs and their report."""
    assumptions: dict[Quantity, float] = {}
    """The host and request parameters that were left at their defaults."""
    doubts: list[Outcome] = []
    """The assumptions that would change the recommendation if halved or doubled.

    If only the CPU time per request was given, this also includes the execution share of that time
    that would change the recommendation.
    """
    remedies: list[Outcome] | None = None
    """If no design meets the targets, the hardware upgrades that would let one meet them.

    It is None until the last simulation has ended.
    """

    @classmethod
    def computed(cls, question: Question) -> Advice:
        """Return the answer before any simulation."""
        return with_what_ifs(of_designs_alone(question))

    @classmethod
    def stored(cls, folder: Path | None) -> Advice | None:
        """Return the answer in a result folder, if it has one. Raise ResultsError."""
        if folder is None or not (folder / ADVICE_FILE).is_file():
            return None
        return read_advice(folder, Advice)

    @property
    def decision(self) -> Decision:
        """The decision and its reasons as structured data, the source of all tables and text.

        Its `conclusion` has the recommended design with the reasons, or says why there is none. Its
        `assessments` compare each design with the requirements, and its `accuracy` has the
        applicable model errors.
        """
        return decide(self.question, self.designs, self.assumptions, self.doubts, self.remedies)

    @property
    def simulated_share(self) -> float:
        """The fraction of the required numbers that have been simulated so far."""
        known = [bool(getattr(design, cost) > 0) for design in self.designs for cost in COSTS]
        known += [design.simulated_rps > 0 or design.is_peak_skipped for design in self.designs]
        for design in self.designs:
            known += [not state.has_failed for state in design.under_load if state.is_simulated]
        for design in plan.awaiting_load(self.question, self.designs):
            # A run under load takes about as long as all costs of a design.
            known += [False] * len(design.under_load) * len(COSTS)
        return sum(known) / len(known)

    def __bool__(self) -> bool:
        return self.simulated_share == 1

    def __repr__(self) -> str:
        tables = [
            f"{title}\n{pd.DataFrame(rows, columns=headings).to_string(index=False)}"
            for title, headings, rows in self.tables()
        ]
        conclusion = "\n".join([self.sentence, *self.details])
        return "\n\n".join([self.hosts, *tables, "\n".join(self.remarks), conclusion])

    @property
    def table(self) -> pd.DataFrame:
        """One row per design. Unknown values are nan.

        `gain_bound` says whether the speedup in `gain` is "exact", or the true one is "at least" or
        "at most" that, or "unknown". `leader_wait_is_lower_bound` and
        `follower_wait_is_lower_bound` say whether the downtime lasted until the simulation ended.
        `needs_building` is false for the designs that only change settings, and `window` and
        `batch_bytes` are the values chosen by the search.

        With a load or latency target, `p99_ms` is the 99th percentile under that load. While
        `hosts_down` hosts are down it is `degraded_p99_ms`, and the computed peak is
        `degraded_peak_rps`. `verdict` says whether the design meets the targets.
        """
        decision = self.decision
        rows = [self._table_row(each, decision.recommended) for each in decision.assessments]
        return pd.DataFrame(rows)

    def _table_row(self, assessment: Assessment, recommended: Design | None) -> dict[str, Any]:
        design = assessment.design
        speedup = design.speedup_over(self.designs[0])
        return {
            "design": design.name,
            "peak_rps": design.peak_rps or math.nan,
            "peak_source": "simulated" if design.simulated_rps else "computed",
            "is_lower_bound": design.is_lower_bound,
            "computed_rps": design.computed_rps or math.nan,
            "gain": math.nan if speedup is None else speedup.times.value,
            "limited_by": design.limit,
            **{cost: getattr(design, cost) or math.nan for cost in COSTS},
            "crashes_tolerated": design.crashes_tolerated,
            "total_order": design.total_order,
            "excluded": self.why_excluded(design),
            "is_recommended": design is recommended,
            "gain_bound": "unknown" if speedup is None else speedup.times.bound,
            "leader_wait_is_lower_bound": design.wait_s("leader_wait_s").may_be_higher,
            "follower_wait_is_lower_bound": design.wait_s("follower_wait_s").may_be_higher,
            "needs_building": design.needs_building,
            "window": design.window or math.nan,
            "batch_bytes": design.batch_bytes or math.nan,
            **self._load_cells(assessment),
        }

    def _load_cells(self, assessment: Assessment) -> dict[str, Any]:
        design = assessment.design
        cells: dict[str, Any] = dict.fromkeys(
            ("p99_ms", "hosts_down", "degraded_peak_rps", "degraded_p99_ms"), math.nan
        )
        if design.healthy is None:
            return cells | {"verdict": ""}
        cells["p99_ms"] = design.healthy.p99_ms or math.nan
        if degraded := design.degraded:
            cells["hosts_down"] = degraded.hosts_down
            cells["degraded_peak_rps"] = design.sustained_rps_in(degraded)
            cells["degraded_p99_ms"] = degraded.p99_ms or math.nan
        return cells | {"verdict": assessment.standing.value}

    def rows(self) -> list[list[str]]:
        """Return the main columns of the table as strings, in the order of `HEADINGS`."""
        return design_table.text_rows(self.decision)

    def tables(self) -> list[DesignTable]:
        """Return the tables that the command prints, each with a `title`, `headings` and `rows`."""
        return design_table.tables(self.decision)

    @property
    def remarks(self) -> list[str]:
        """What the table markers mean, and which designs are excluded or left out."""
        exclusions = [
            f"Excluded, because it {reason}: {design.name}."
            for design in self.designs
            if (reason := self.why_excluded(design))
        ]
        return [*design_table.legend(self.decision), *exclusions, *self.notes]

    def why_excluded(self, design: Design) -> str:
        """Return the requirements a design misses, as a phrase to follow its name; "" if none."""
        return describe_missed(design, missed_needs(self.question, design))

    @property
    def recommended(self) -> Design | None:
        """The design to use; None if none meets the requirements, or if the peaks are unknown."""
        return self.decision.recommended

    @property
    def sentence(self) -> str:
        """The recommendation, in one sentence."""
        return sentences.headline(self.decision)

    @property
    def details(self) -> list[str]:
        """The `reasons`, the `assumption_notes` and the `model_errors`."""
        return list(filter(None, [*self.reasons, *self.assumption_notes, self.model_errors]))

    @property
    def reasons(self) -> list[str]:
        """The recommendation's cost, its bottleneck, and what further speedup is possible."""
        return sentences.reasons(self.decision)

    @property
    def assumption_notes(self) -> list[str]:
        """What was assumed, and which of these assumptions decide the answer."""
        return list(caveats.assumption_notes(self.decision))

    @property
    def model_errors(self) -> str:
        """The model's error on similar external systems."""
        return caveats.model_errors(self.decision)


def stored_advice(folder: Path | None) -> Advice | None:
    """Return the answer that `paxoscope advise` has stored in a folder, if one can be read."""
    try:
        return Advice.stored(folder)
    except ResultsError:
        return None


def of_designs_alone(question: Question) -> Advice:
    """Return the computed answer without `doubts` and `remedies`, which take longer."""
    designs, notes = computed_designs(question)
    assumptions = what_if.assumptions(question)
    return Advice(question, describe(question), designs, notes, assumptions=assumptions)


def with_what_ifs(advice: Advice) -> Advice:
    """Return an answer with `doubts` and `remedies` that fit its designs."""
    doubts = list(what_if.doubts(advice.question, advice.designs))
    remedies = what_if.remedies(advice.question, advice.designs)
    return replace(advice, doubts=doubts, remedies=remedies)


def with_stored_results(computed: Advice, stored: Advice) -> Advice:
    """Return a computed answer with the results simulated for the same hosts.

    That is `stored` itself if it has the same needs. With other needs, the peaks and the costs of
    equal designs carry over, and their latencies if the load is the same. Nothing does from a
    release that executed on all cores.
    """
    if _is_bound_by_execution(computed) and not _is_bound_by_execution(stored):
        return computed
    if stored.question == computed.question:
        return stored
    has_same_load = needed_load_rps(stored.question) == needed_load_rps(computed.question)
    designs = [
        with_results_of_equal(design, stored.designs, has_same_load=has_same_load)
        for design in computed.designs
    ]
    return with_what_ifs(replace(computed, designs=designs))


def _is_bound_by_execution(advice: Advice) -> bool:
    limits = (Bottleneck.named(design.computed_limit) for design in advice.designs)
    return any(limit.cause is Cause.EXECUTION for limit in limits)
