"""Turns the stored runs of one search back into settings.

The id of a run covers the settings that a search chose for it. The runner takes these settings from
here, and not from its planner, so that further repeats get the same settings.
"""

from collections.abc import Collection, Iterator
from itertools import compress
from typing import NamedTuple

from msgspec.structs import replace

from experiments.schema.peak_roles import AT, TRIAL
from experiments.schema.questions import LOAD_SETTINGS, Question
from experiments.schema.rows import Run, cell
from experiments.schema.validity import OK
from experiments.storage.answers import Answers, Attempt
from experiments.suite import Suite, run_of
from experiments.suite.fitted import asked_values
from experiments.suite.run_config import RunConfig, RunLength


class StoredAttempt(NamedTuple):
    """An attempt at one of the questions of a search."""

    config: RunConfig
    """The settings of its point, from which `run_of` derives the ids of its rows."""
    rows: Attempt

    @property
    def load(self) -> float:
        """The `load` of its question."""
        return Question.of(self.config).load


class StoredSearch:
    """What a folder has for one point of a suite.

    `asked` is the point as the user gave it. Its `tuned` names the settings that the search
    chooses, and `fixed` those that the user gave.
    """

    def __init__(
        self, suite: Suite, asked: RunConfig, fixed: Collection[str], answers: Answers
    ) -> None:
        self._suite = suite
        self._asked = asked
        self._answers = answers
        # On Ray, a run passes the dilation that it has needed on to the runs that follow from it.
        self._dilations = {asked.dilation}
        self._trials = self._read_trials(asked.run_length if "run_length" in fixed else "fixed")
        self._attempts = {
            role: list(self._read(replace(asked, peak_role=role))) for role in (AT, *LOAD_SETTINGS)
        }

    @property
    def trials(self) -> list[tuple[RunConfig, Run]]:
        """The settings and the row of each trial.

        A failed trial ends a search. If later trials exist, it was replaced, and is left out.
        """
        return [
            (config, rows[0])
            for config, rows in self._trials
            if rows[0]["outcome"] == OK or config == self._trials[-1].config
        ]

    def attempts(self, role: str, load: float = 0) -> list[StoredAttempt]:
        """Return the attempts at one question, the oldest first."""
        return [attempt for attempt in self._attempts[role] if attempt.load == load]

    def loads(self, role: str) -> set[float]:
        """Return the client counts, or the request rates, that have an attempt."""
        return {attempt.load for attempt in self._attempts[role]}

    def _read_trials(self, run_length: RunLength) -> list[StoredAttempt]:
        trials = []
        for trial in self._read(replace(self._asked, peak_role=TRIAL, run_length=run_length)):
            trials.append(trial)
            self._dilations.add(trial.rows[0]["dilation"])
        return trials

    def _read(self, asked: RunConfig) -> Iterator[StoredAttempt]:
        """Yield the attempts in one role. The planner decides about one that has only failed."""
        for of_all_seeds in self._answers.attempts_like(asked):
            configs = [self._settings_of(row, asked) for row in of_all_seeds]
            rows = list(compress(of_all_seeds, configs))
            if any(asked.peak_role == TRIAL or row["outcome"] == OK for row in rows):
                yield StoredAttempt(next(filter(None, configs)), rows)

    def _settings_of(self, row: Run, asked: RunConfig) -> RunConfig | None:
        """Return `asked` with the choices of a run; None if that is not the run's point.

        The id decides, because it also covers what a question leaves out, such as the seed.
        """
        keys = {*asked.tuned.split(), LOAD_SETTINGS.get(asked.peak_role, "peak_role")}
        keys |= {"fitted", *asked_values(row["fitted"])}
        chosen = {key: cell(row, key) for key in keys.difference(row["planned"].split())}
        for dilation in sorted(self._dilations):
            config = replace(asked, **chosen, planned=row["planned"], dilation=dilation)
            run = run_of(self._suite, config, row["repeat"])
            if row["run_id"] in (run.run_id, run.full_length_id):
                return config
        return None
