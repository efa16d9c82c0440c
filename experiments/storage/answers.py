"""The index from questions to the stored runs that answer them.

The runs of a `Question` for which Paxoscope chose the same settings are the repeats of one
*attempt*. A correction, or the longer runs of a precision, make a further attempt. The latest
attempt is the answer. The trials of a search are attempts too, at the question with role `TRIAL`.

The runner asks the index which questions have an attempt, and then runs its missing repeats.
Readers ask it which runs count.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from itertools import chain

import pandas as pd

from experiments.schema.peak_roles import AT, RATE, TRIAL
from experiments.schema.points import VARYING_IN_REPEATS
from experiments.schema.questions import Question, stored_config, with_defaults
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import OK, is_valid_run
from experiments.storage.settled import NOTHING_SETTLED, Settled
from experiments.suite import RunSpec, Suite
from experiments.suite.run_config import RunConfig, config_of

_LENGTHS = ("warmup_s", "duration_s", "cooldown_s")
"""A trial may differ from its peak in these settings."""

Attempt = list[Run]
"""The rows of the repeats with the same settings, in stored order."""


class Answers:
    """The attempts at each question, given the rows of one folder in stored order."""

    def __init__(self, rows: Iterable[Run] = (), settled: Settled = NOTHING_SETTLED) -> None:
        self.settled = settled
        self.tuned_at_peaks: dict[tuple[str, int], None] = {}
        """Each `tuned` that occurs at a peak, with the revision of its run, as an ordered set."""
        self.rows: dict[str, Run] = {}
        """The row of each run, by run_id."""
        self._attempts: dict[Question, dict[RunConfig, Attempt]] = {}
        self._questions: defaultdict[tuple[RunConfig, str], list[Question]] = defaultdict(list)
        """The questions about each point and role."""
        for row in rows:
            self.add(row)

    def add(self, row: Run) -> None:
        """Add a run. Its attempt becomes the latest of its question."""
        config = stored_config(row)
        question = Question.of(config)
        if question not in self._attempts:
            self._attempts[question] = {}
            self._questions[question.point, question.role].append(question)
        attempts = self._attempts[question]
        settings = with_defaults(config, [*VARYING_IN_REPEATS, "planned"])
        attempts[settings] = [*attempts.pop(settings, ()), row]
        self.rows[row["run_id"]] = row
        if question.role == AT:
            self.tuned_at_peaks[row["tuned"], row["revision"]] = None

    def row_of(self, run: RunSpec) -> Run | None:
        """Return the row of a run, or of the full-length run that stands for it."""
        return next(filter(None, map(self.rows.get, (run.run_id, *run.earlier_ids))), None)

    def attempts_like(self, config: RunConfig) -> Iterator[Attempt]:
        """Yield the attempts with the point and the role of `config`: by load, the oldest first."""
        point, role, _ = Question.of(config)
        for question in self._questions.get((point, role), ()):
            yield from self._attempts[question].values()

    def with_windows(self, run: RunSpec) -> RunSpec:
        """Return a run with the windows that pilots have chosen for its question, if they have.

        So further repeats and corrections need no pilots, and a point never mixes two windows.
        """
        attempts = self._attempts.get(Question.of(run.config), {}) if run.config.planned else {}
        for row in reversed([*chain(*attempts.values())]):
            if row["outcome"] == OK and row["planned"] == run.config.planned:
                return run.with_windows_of(config_of(row))
        return run

    def counted_ids(self) -> set[str]:
        """Return the runs that readers get: the latest attempt at each question.

        A search counts by its peak. Until that has a run, its best trial stands in for it. Invalid
        trials count too, so that their failures are reported.
        """
        peaks = (point for point, role in self._questions if role == AT)
        confirmed = {with_defaults(point, _LENGTHS) for point in peaks}
        counted: list[Run] = []
        for (point, role, _), attempts in self._attempts.items():
            if role != TRIAL:
                *_, latest = attempts.values()
                counted += latest
                continue
            trials = [*chain(*attempts.values())]
            counted += (row for row in trials if not is_valid_run(row))
            if not (point.arrival_rate_rps or with_defaults(point, _LENGTHS) in confirmed):
                valid = filter(is_valid_run, trials)
                counted += sorted(valid, key=lambda row: row["throughput_rps"])[-1:]
        return {row["run_id"] for row in counted}

    def former_rates(self, suite: Suite, run_ids: Collection[str]) -> dict[str, float]:
        """Return the column `former_rate` by run_id, given the runs of a finished suite.

        The rates of `load = "auto"` depend on all peaks, so another axis, another protocol or a
        corrected peak may replace them. A rate of one of the suite's points is *former* if the
        suite chooses its rates, and no longer has this one. But it stays if a protocol that the
        suite leaves out is compared at it.
        """
        current = {Question.of_row(self.rows[run_id]) for run_id in run_ids}
        protocols = {question.point.protocol for question in current}
        shared_rps = {
            row["arrival_rate_rps"]
            for row in self.rows.values()
            if row["protocol"] not in protocols and not row["former_rate"] > 0
        }
        marks: dict[str, float] = {}
        for point in {question.point for question in current}:
            for question in self._questions.get((point, RATE), ()):
                is_replaced = question.load not in shared_rps and suite.chooses_rates(point.case)
                if question in current or is_replaced:
                    rows = chain(*self._attempts[question].values())
                    marks |= {row["run_id"]: float(question not in current) for row in rows}
        return marks


def found_by_searches(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the rows of `Answers.counted_ids`, or all rows if they are only valid trials."""
    rows = runs_in(runs)
    if all(row["peak_role"] == TRIAL and is_valid_run(row) for row in rows):
        return runs
    return runs[runs["run_id"].isin(Answers(rows).counted_ids())].reset_index(drop=True)
