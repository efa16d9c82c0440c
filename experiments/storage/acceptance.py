"""Decides which stored runs a new run replaces. This is the only rule for which runs count.

- A run that was measured again on a busy machine counts only with its kept attempt (`Attempts`).
- A search has one accepted answer: its best trial so far, and then its peak. Invalid trials stay,
  so that their failures are reported.
- A question has one accepted *attempt*: the repeats with the latest chosen settings.
  An invalid run replaces no valid one, and no run replaces one that violated safety.
- A valid run of fixed length replaces its twin that ended early.
- In the simulator, the seed determines everything, so the last of two valid twins counts.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import NamedTuple, Self

from experiments.schema.peak_roles import AT, TRIAL
from experiments.schema.questions import Question, attempt_of, stored_config
from experiments.schema.rows import Run
from experiments.schema.validity import is_unsafe_run, is_valid_run
from experiments.storage.attempts import Attempts
from experiments.storage.record import Reason, Replacement
from experiments.suite.run_config import RunConfig


class _Entry(NamedTuple):
    """What the rules need to know about a run."""

    run_id: str
    config: RunConfig
    question: Question
    repeat: int
    is_valid: bool
    is_unsafe: bool
    throughput_rps: float

    @classmethod
    def of(cls, row: Run) -> Self:
        config = stored_config(row)
        facts = row["repeat"], is_valid_run(row), is_unsafe_run(row), row["throughput_rps"]
        return cls(row["run_id"], config, Question.of(config), *facts)

    @property
    def twin_key(self) -> tuple[Question, int, int]:
        """What *twins* share: runs that differ at most in how long they ran."""
        repeat = 0 if self.config.backend == "simulation" else self.repeat
        return self.question, self.config.seed, repeat


class Acceptance:
    """The runs of a folder, and the replacements that have been decided among them."""

    def __init__(self, rows: Iterable[Run] = (), replaced: Mapping[str, Replacement] = {}) -> None:
        self.replaced = dict(replaced)
        """The runs that are not accepted, by run_id."""
        self._entries: dict[str, _Entry] = {}
        self._ids_by_question: defaultdict[Question, dict[str, None]] = defaultdict(dict)
        self._twin_ids: defaultdict[object, dict[str, None]] = defaultdict(dict)
        self._attempts = Attempts()
        for row in rows:
            self._index(_Entry.of(row))
            self._attempts.add(row)

    def add(self, row: Run) -> None:
        """Add a run, or the new result of a stored one, and replace what it supersedes."""
        self._index(_Entry.of(row))
        for run_id in self._attempts.add(row):
            self._decide(self._keep_least_disturbed(run_id))

    def reinstate(self, run_id: str) -> None:
        """Treat a replaced run as new, because a suite asks for it again."""
        kept_id = self._attempts.kept_id(run_id)
        if kept_id in self.replaced and kept_id in self._entries:
            self._decide(self._keep_least_disturbed(run_id))

    def ids_at(self, question: Question) -> Iterable[str]:
        """Return the ids of the stored runs at a question, whether accepted or not."""
        return self._ids_by_question.get(question, ())

    def _index(self, entry: _Entry) -> None:
        self._entries[entry.run_id] = entry
        self._ids_by_question[entry.question][entry.run_id] = None
        self._twin_ids[entry.twin_key][entry.run_id] = None

    def _keep_least_disturbed(self, run_id: str) -> _Entry:
        """Replace all attempts at a run but one, and return that one."""
        kept = self._entries[self._attempts.kept_id(run_id)]
        for other_id in self._attempts.discarded_ids(run_id):
            # An earlier replacement stays, in case a crash leaves the kept attempt without a row.
            earlier = self.replaced.get(other_id)
            if not earlier or earlier.reason is not Reason.DISTURBED:
                self._replace(self._entries[other_id], Reason.DISTURBED, kept)
        return kept

    def _decide(self, new: _Entry) -> None:
        self.replaced.pop(new.run_id, None)
        if new.question.role in (TRIAL, AT):
            self._keep_one_answer_of_search(new)
        if new.question.role == TRIAL:
            return
        others = self._accepted(self.ids_at(new.question))
        if new.config.tuned or any(each.config.fitted for each in others):
            self._keep_one_attempt(new)
        for twin in self._accepted(self._twin_ids[new.twin_key]):
            if twin is not new:
                self._keep_one_twin(new, twin)

    def _keep_one_answer_of_search(self, new: _Entry) -> None:
        trials, peaks = (
            self._accepted(self.ids_at(new.question._replace(role=role))) for role in (TRIAL, AT)
        )
        valid = [trial for trial in trials if trial.is_valid]
        best_first = sorted(valid, key=lambda trial: trial.throughput_rps)[::-1]
        for trial in valid:
            if trial is not (answer := (peaks or best_first)[0]):
                self._replace(trial, Reason.TRIAL, answer)

    def _keep_one_attempt(self, new: _Entry) -> None:
        attempt = attempt_of(new.config)
        for other in self._accepted(self.ids_at(new.question)):
            is_replaceable = not other.is_unsafe and (new.is_valid or not other.is_valid)
            if is_replaceable and attempt_of(other.config) != attempt:
                self._replace(other, Reason.REMEASURED, new)

    def _keep_one_twin(self, new: _Entry, old: _Entry) -> None:
        for full, short in ((new, old), (old, new)):
            if full.is_valid and full.config.run_length == "fixed" != short.config.run_length:
                self._replace(short, Reason.ENDED_EARLY, full)
                return
        if new.is_valid and old.is_valid and new.config.backend == "simulation":
            self._replace(old, Reason.DUPLICATE, new)

    def _accepted(self, run_ids: Iterable[str]) -> list[_Entry]:
        return [self._entries[run_id] for run_id in run_ids if run_id not in self.replaced]

    def _replace(self, entry: _Entry, reason: Reason, successor: _Entry) -> None:
        self.replaced[entry.run_id] = Replacement(reason, successor.run_id)
