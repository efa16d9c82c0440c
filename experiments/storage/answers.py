"""The index in which a plan looks up the stored attempts at its questions.

The runs of a `Question` for which Paxoscope chose the same settings are the repeats of one
*attempt*. A correction, or the longer runs of a precision, make a further attempt. The trials of a
search are attempts too, at the question with role `TRIAL`.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain

from experiments.schema.questions import Question, attempt_of, stored_config
from experiments.schema.rows import Run
from experiments.schema.validity import OK
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig, config_of

Attempt = list[Run]
"""The rows of the repeats with the same settings, in stored order."""


class Answers:
    """The attempts at each question, given the rows of one folder in stored order."""

    def __init__(self, rows: Iterable[Run] = (), reference_rate_rps: float = 0.0) -> None:
        self.reference_rate_rps = reference_rate_rps
        """The folder's reference rate, or 0."""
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
        settings = attempt_of(config)
        attempts[settings] = [*attempts.pop(settings, ()), row]
        self.rows[row["run_id"]] = row

    def row_of(self, run: RunSpec) -> Run | None:
        """Return the row of a run, or of the full-length run that stands for it."""
        return next(filter(None, map(self.rows.get, (run.run_id, run.full_length_id))), None)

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
