"""The attempts of a result folder by question. Plans read it, and it numbers each new attempt."""

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from itertools import chain, count, filterfalse
from operator import itemgetter
from typing import Any

from experiments.schema.peak_roles import TRIAL
from experiments.schema.questions import Question, settings_id
from experiments.schema.rows import Run
from experiments.schema.validity import OK
from experiments.storage.counting import kept_attempt, kept_attempts, run_key
from experiments.storage.placements import BestPlacements
from experiments.suite import RunSpec
from experiments.suite.run_config import config_of

_SUFFIX = re.compile(r"-attempt\d+$")


def planned_id(run_id: str) -> str:
    """Return the id that a suite gives a run, given the id of any attempt at it."""
    return _SUFFIX.sub("", run_id)


def key_of(run: RunSpec, run_length: str = "") -> Hashable:
    """Return the `run_key` of the attempts at a run, or at its twin with another `run_length`."""
    ids = Question.of_run(run).id, settings_id(run.config)
    return *ids, run.repeat, run_length or run.config.run_length


class History:
    """The rows of a folder, and which runs the current command has tried. It only grows."""

    def __init__(self, rows: Iterable[Run] = (), reference_rate_rps: float = 0.0) -> None:
        self.reference_rate_rps = reference_rate_rps
        """The folder's reference rate, or 0."""
        self.rows: dict[str, Run] = {}
        """Each row, by run_id."""
        self.derived: dict[Hashable, Any] = {}
        """A cache for what is slow to compute from one row."""
        self._by_run: defaultdict[Hashable, list[Run]] = defaultdict(list)
        self._by_point: defaultdict[str, dict[str, list[Run]]] = defaultdict(dict)
        """The rows of each question, by the id of its point and then its own."""
        self._best = BestPlacements()
        self._tried: dict[Hashable, bool] = {}
        """The runs that this command has tried, and whether it has done so for a misplacement."""
        for row in rows:
            self.add(row)

    def add(self, row: Run) -> None:
        """Add an attempt. One whose run_id is known only has its tables restored."""
        if row["run_id"] in self.rows:
            return
        self.rows[row["run_id"]] = row
        self._by_run[run_key(row)].append(row)
        self._by_point[_point_id(row)].setdefault(row["question_id"], []).append(row)
        self._best.add(row)

    def note_tried(self, row: Run) -> None:
        """Record that this command has executed the run of a row. Call it before `add`."""
        earlier = self.attempts_like(row)
        was_misplaced = bool(earlier) and self.is_misplaced(kept_attempt(earlier))
        self._tried[run_key(row)] = was_misplaced or self._tried.get(run_key(row), False)

    def was_tried(self, row: Run) -> bool:
        """Return whether this command has executed the run of a row."""
        return run_key(row) in self._tried

    def is_misplaced(self, row: Run) -> bool:
        """Return whether a misplaced attempt awaits its repetition. A command makes only one."""
        return self._best.is_misplaced(row) and not self._tried.get(run_key(row))

    def at(self, question: Question) -> list[Run]:
        """Return all attempts at a question, of any settings and repeats."""
        return self._by_point.get(question.point_id, {}).get(question.id, [])

    def at_question_of(self, row: Run) -> list[Run]:
        """Return all stored attempts at the question of a row."""
        return self._by_point[_point_id(row)].get(row["question_id"], [])

    def in_role(self, question: Question) -> Iterator[Run]:
        """Yield all attempts at the questions that differ from this one at most in their load."""
        rows = chain(*self._by_point.get(question.point_id, {}).values())
        return (row for row in rows if row["peak_role"] == question.role)

    def attempts_like(self, row: Run) -> list[Run]:
        """Return the stored attempts at the run of a row."""
        return self._by_run.get(run_key(row), [])

    def kept(self, run: RunSpec) -> Run | None:
        """Return a run's kept attempt. A finished one of fixed length stands for any length."""
        if not self.rows:
            return None
        full, own = (
            kept_attempt(attempts) if (attempts := self._by_run.get(key_of(run, length))) else None
            for length in ("fixed", run.config.run_length)
        )
        return full if full and full["outcome"] == OK else own

    def answer(self, run: RunSpec) -> Run | None:
        """Return the `kept` attempt, unless it is misplaced. A plan builds only on answers."""
        row = self.kept(run)
        return None if row is None or self.is_misplaced(row) else row

    def answers_among(self, rows: Iterable[Run]) -> list[Run]:
        """Return the answers among all attempts at some runs, the earliest round first."""
        answers = filterfalse(self.is_misplaced, kept_attempts(rows))
        return sorted(answers, key=itemgetter("round", "repeat"))

    def with_windows(self, run: RunSpec) -> RunSpec:
        """Return a run with the windows that pilots have chosen for its question, if they have.

        So further repeats and corrections need no pilots, and a point never mixes two windows.
        """
        for row in reversed(self.at(Question.of_run(run)) if run.config.planned else []):
            if row["outcome"] == OK and row["planned"] == run.config.planned:
                return run.with_windows_of(config_of(row))
        return run

    def numbered(self, row: Run, rival: Run | None = None) -> Run:
        """Return a row that is to be added, with its `attempt`, its `round` and an unused run_id.

        It begins a round, and so replaces the earlier attempts at its run. If it competes with a
        `rival`, it joins that one's round.
        """
        at_question = self.at_question_of(row)
        attempt = 1 + sum(each["repeat"] == row["repeat"] for each in at_question)
        first_id = planned_id(row["run_id"])
        ids = chain([first_id], (f"{first_id}-attempt{each}" for each in count(max(attempt, 2))))
        run_id = next(each for each in ids if each not in self.rows)
        number = rival["round"] if rival else self._next_round(row, at_question)
        return row | {"run_id": run_id, "attempt": attempt, "round": number}

    def _next_round(self, row: Run, at_question: list[Run]) -> int:
        """Return a round after all that a row may depend on. Repeats share one if they can.

        So rounds order a question's settings, and tell which runs followed from which trials.
        """
        last = max((each["round"] for each in at_question), default=0)
        in_last = [each for each in at_question if each["round"] == last]
        if in_last and all(
            each["settings_id"] == row["settings_id"] and each["repeat"] != row["repeat"]
            for each in in_last
        ):
            return last
        of_point = chain(*self._by_point[_point_id(row)].values())
        related = (each for each in of_point if TRIAL in (each["peak_role"], row["peak_role"]))
        return 1 + max([last, *(each["round"] for each in related)])


def _point_id(row: Run) -> str:
    return row["question_id"].partition("-")[0]
