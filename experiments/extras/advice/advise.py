"""`paxoscope advise`: simulates the designs for a user's hosts, to recommend one of them.

A `Question` describes the hosts and the needs of a service. The answer, an `Advice`, starts with
computed numbers. The simulations then run in the rounds that `plan` chooses, and the answer is
stored whenever it grows.

Each round adds cases to one suite, whose finished runs are not repeated. So the same question
resumes after an interruption, and one with other needs reuses the peaks and the costs.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path

import msgspec
from msgspec.structs import replace

from experiments.analysis.estimates.speedups import exceeds_capacity
from experiments.extras.advice import plan
from experiments.extras.advice.answer import (
    Advice,
    of_designs_alone,
    stored_advice,
    with_what_ifs,
)
from experiments.extras.advice.plan import Case
from experiments.extras.advice.question import Question
from experiments.extras.advice.results import with_result
from experiments.metrics.health import failure_reason
from experiments.runner.on_ray.ray_address import LOCAL
from experiments.runner.other_program import OtherProgram, has_all_answers
from experiments.runner.plan import Plan, StagedPlan
from experiments.runner.review import rows_of
from experiments.runner.suite_plan import SuitePlan
from experiments.runner.suite_run import Command
from experiments.schema.bottleneck import is_peak
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.storage.atomic_files import replace_file
from experiments.storage.side_files import ADVICE_FILE
from experiments.storage.store import ResultsWriter, StoredRuns
from experiments.suite import RunSpec, Suite, expand
from experiments.terminal import Terminal


def advise(
    question: Question,
    folder: Path | None = None,
    on_change: Callable[[Advice], None] = lambda _: None,
    command: str | None = None,
) -> Advice:
    """Return the simulated answer. `on_change` gets the computed answer, and then each update.

    The runs and the answer go to `folder`. `command` is the one that resumes after an interruption.
    The simulations run on this machine, even if the environment names a cluster.
    """
    folder = folder or Path("results") / question.folder_name
    if other := OtherProgram.find(folder, lambda: _has_answer(folder, question)):
        StoredRuns(folder, _suite_of(question, ())).load()  # Refuses the results of a sweep.
        other.resolve(Terminal(stderr=True))
        if other.has_answer and (stored := stored_advice(folder)):
            return replace(stored, folder=str(folder))
    computed = replace(of_designs_alone(question), folder=str(folder))
    on_change(computed)
    peaks = plan.peak_cases(question, computed.designs)
    designs = [
        replace(design, is_peak_skipped=not any(case.is_about(design) for case in peaks))
        for design in computed.designs
    ]
    quiet = Terminal(quiet=True)
    with (
        Command("advise", folder, quiet, address=LOCAL, resume_with=command) as runner,
        ResultsWriter(folder, _suite_of(question, peaks)) as results,
    ):
        rounds = _AdvicePlan(replace(computed, designs=designs), peaks, results, on_change)
        runner.drive(rounds, results)
        runner.finish(results)
    return rounds.advice


def _has_answer(folder: Path, question: Question) -> bool:
    stored = stored_advice(folder)
    return stored is not None and stored.question == question and has_all_answers(folder)


def _suite_of(question: Question, cases: Iterable[Case]) -> Suite:
    return question.suite({case.name: case.settings for case in cases})


class _AdvicePlan(StagedPlan):
    """Has one stage per round of cases, and records their results in the answer's designs."""

    def __init__(
        self,
        advice: Advice,
        peaks: Sequence[Case],
        results: ResultsWriter,
        on_change: Callable[[Advice], None],
    ) -> None:
        super().__init__(_suite_of(advice.question, peaks), self._rounds(peaks))
        self.advice = advice
        self._cases: dict[str, Case] = {}
        """The cases of all rounds so far, by name."""
        self._results = results
        self._on_change = on_change

    def _rounds(self, peaks: Sequence[Case]) -> Iterator[Plan]:
        question = self.advice.question
        if peaks:
            yield from self._round(peaks)
        yield from self._round(plan.cost_cases(question, self.advice.designs))
        while cases := plan.further_cases(question, self.advice.designs, self._cases):
            yield from self._round(cases)
        self.advice = with_what_ifs(self.advice)
        self._publish()

    def _round(self, cases: Sequence[Case]) -> Iterator[Plan]:
        """Yield the stage for some cases, which replace earlier cases of the same names."""
        self._cases |= {case.name: case for case in cases}
        suite = _suite_of(self.advice.question, self._cases.values())
        self._results.save_suite(suite)
        stage = SuitePlan(suite, self._results)
        yield stage
        names = {case.name for case in cases}
        rows = rows_of(expand(stage.suite), self._results.history).values()  # Also earlier runs.
        for row in rows:
            if row["case"] in names:
                self._add(row)
        self._publish()

    def tell(self, run: RunSpec, row: Run) -> None:
        super().tell(run, row)
        # While a search runs, a trial is shown if it looks like the peak.
        looks_final = is_peak(row) and not exceeds_capacity(row)
        if is_valid_run(row) and (run.config.arrival_rate_rps or looks_final):
            self._add(row)
            self._publish()

    def _add(self, row: Run) -> None:
        case = self._cases[row["case"]]
        if not is_valid_run(row):
            self.advice.notes.append(f"{case.name}: {failure_reason(row)}")
        question, designs = self.advice.question, self.advice.designs
        for position, design in enumerate(designs):
            if case.is_about(design):
                designs[position] = with_result(question, design, case.purpose, row)

    def _publish(self) -> None:
        replace_file(Path(self.advice.folder) / ADVICE_FILE, msgspec.json.encode(self.advice))
        self._on_change(self.advice)
