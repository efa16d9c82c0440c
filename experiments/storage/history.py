"""The attempts of a result folder by question. Plans read it, and it numbers each new attempt."""

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from itertools import chain, count
from operator import itemgetter
from typing import Any

import pandas as pd

from experiments.schema.peak_roles import TRIAL
from experiments.schema.questions import Question, settings_id
from experiments.schema.rows import Run
from experiments.schema.validity import OK
from experiments.storage.counting import kept_attempt, kept_attempts, run_key
from experiments.storage.placements import MISPLACED, misplaced_ids, placed_runs
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig, config_of

_SUFFIX = re.compile(r"-attempt\d+$")


def planned_id(run_id: str) -> str:
    """Return the id that a suite gives a run, given the id of any attempt at it."""
    return _SUFFIX.sub("", run_id)


def key_of(run: RunSpec) -> Hashable:
    """Return the `run_key` that the attempts at a run have."""
    return Question.of_run(run).id, settings_id(run.config), run.repeat


def is_long_enough(row: Run, config: RunConfig) -> bool:
    """Return whether a row has the `run_length` of some settings. A fixed one stands for any."""
    return row["run_length"] in ("fixed", config.run_length)


class History:
    """The rows of a folder. It only grows, and the rows that `add` gets are *new*."""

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
        self._placed: pd.DataFrame | None = None
        self._misplaced: set[str] | None = None
        self._spans_nodes = False
        self._new_ids: set[str] = set()
        for row in rows:
            self.add(row)
        self._new_ids.clear()

    def add(self, row: Run) -> None:
        """Add an attempt. One whose run_id is known only has its tables restored."""
        if row["run_id"] in self.rows:
            return
        self.rows[row["run_id"]] = row
        self._new_ids.add(row["run_id"])
        self._by_run[run_key(row)].append(row)
        self._by_point[_point_id(row)].setdefault(row["question_id"], []).append(row)
        self._spans_nodes |= row["nodes"] > 1
        self._placed = self._misplaced = None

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

    def attempts(self, run: RunSpec) -> list[Run]:
        """Return the attempts at a run, whatever their dilation and their `run_length`."""
        return self._by_run.get(key_of(run), []) if self.rows else []

    def attempts_like(self, row: Run) -> list[Run]:
        """Return the stored attempts at the run of a row."""
        return self._by_run.get(run_key(row), [])

    def kept(self, run: RunSpec) -> Run | None:
        """Return a run's kept attempt, if it `is_long_enough`."""
        if not (attempts := self.attempts(run)):
            return None
        row = kept_attempt(attempts)
        return row if is_long_enough(row, run.config) else None

    def answer(self, run: RunSpec) -> Run | None:
        """Return the `kept` attempt, unless it is misplaced. A plan builds only on answers."""
        row = self.kept(run)
        return None if row is None or row["run_id"] in self.misplaced_ids else row

    def answers_among(self, rows: Iterable[Run]) -> list[Run]:
        """Return the answers among all attempts at some runs, the earliest round first."""
        kept = (row for row in kept_attempts(rows) if row["run_id"] not in self.misplaced_ids)
        return sorted(kept, key=itemgetter("round", "repeat"))

    def new_attempts(self, row: Run) -> list[Run]:
        """Return the attempts at the run of a row that were added since the folder was opened."""
        return [each for each in self.attempts_like(row) if each["run_id"] in self._new_ids]

    @property
    def placed(self) -> pd.DataFrame:
        """The `placed_runs` among the kept attempts."""
        if self._placed is None:
            rows = kept_attempts(self.rows.values()) if self._spans_nodes else []
            self._placed = placed_runs(pd.DataFrame(rows)) if rows else pd.DataFrame()
        return self._placed

    @property
    def misplaced_ids(self) -> set[str]:
        """The ids of the misplaced attempts that await a repetition. A command makes only one."""
        if not self._spans_nodes:
            return set()
        if self._misplaced is None:
            self._misplaced = {
                run_id
                for run_id in misplaced_ids(self.placed)
                if all(
                    each["retry_reason"] != MISPLACED
                    for each in self.new_attempts(self.rows[run_id])
                )
            }
        return self._misplaced

    def with_windows(self, run: RunSpec) -> RunSpec:
        """Return a run with the windows that pilots have chosen for its question, if they have.

        So further repeats and corrections need no pilots, and a point never mixes two windows.
        """
        for row in reversed(self.at(Question.of_run(run)) if run.config.planned else []):
            if row["outcome"] == OK and row["planned"] == run.config.planned:
                return run.with_windows_of(config_of(row))
        return run

    def numbered(self, row: Run, *, competes: bool = False) -> Run:
        """Return a row that is to be added, with its `attempt`, its `round` and an unused run_id.

        It begins a round, and so replaces the earlier attempts at its run. If it `competes` with
        them, it joins the round of the kept one.
        """
        at_question = self.at_question_of(row)
        attempt = 1 + sum(each["repeat"] == row["repeat"] for each in at_question)
        first_id = planned_id(row["run_id"])
        ids = chain([first_id], (f"{first_id}-attempt{each}" for each in count(max(attempt, 2))))
        run_id = next(each for each in ids if each not in self.rows)
        if competes and (rivals := self.attempts_like(row)):
            number = kept_attempt(rivals)["round"]
        else:
            number = self._next_round(row, at_question)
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
