"""Chooses among the attempts at a run that other programs have disturbed.

Each attempt has its own row and tables, so a further one overwrites nothing. The first has the id
that the suite gives the run, its *planned id*. Later ones add a suffix, as in `<id>-attempt2`.

Exactly one attempt at a run is *kept*. The choice depends only on the rows, not on their order, and
never on a throughput or a latency.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from itertools import count
from typing import NamedTuple, Self

from experiments.metrics.disturbance import disturbance
from experiments.schema.rows import Run
from experiments.schema.validity import is_unsafe_run, is_valid_run

_SUFFIX = re.compile(r"-attempt\d+$")


def planned_id(run_id: str) -> str:
    """Return the id that a suite gives a run, given the id of any attempt at it."""
    return _SUFFIX.sub("", run_id)


def as_planned(row: Run) -> Run:
    """Return the row of an attempt as a plan knows it: under the planned id."""
    return row | {"run_id": planned_id(row["run_id"])}


class _Attempt(NamedTuple):
    """What the choice needs to know about an attempt."""

    run_id: str
    is_unsafe: bool
    is_valid: bool
    placement: tuple[bool, bool]
    """Whether the hosts had a node each, and whether the clients had their own."""
    disturbance: float
    occasion: object
    """What only the partners of a duet share."""

    @classmethod
    def of(cls, row: Run) -> Self:
        placement = row["nodes"] >= row["replicas"], row["clients_apart"] == 1
        is_duet = row["pairing"] == "duet"
        occasion = (row["started_at"], row["seed"], row["replicas"]) if is_duet else row["run_id"]
        verdicts = is_unsafe_run(row), is_valid_run(row)
        return cls(row["run_id"], *verdicts, placement, disturbance(row), occasion)


class Attempts:
    """The attempts at the live runs of a folder. A simulation is its own only attempt."""

    def __init__(self, rows: Iterable[Run] = ()) -> None:
        self._by_run: defaultdict[str, dict[str, _Attempt]] = defaultdict(dict)
        self._by_occasion: defaultdict[object, dict[str, _Attempt]] = defaultdict(dict)
        for row in rows:
            self.add(row)

    def add(self, row: Run) -> list[str]:
        """Add an attempt, or a new result of one. Return the planned ids that this concerns."""
        if row["backend"] == "simulation":
            return [row["run_id"]]
        attempt = _Attempt.of(row)
        of_run = self._by_run[planned_id(attempt.run_id)]
        if former := of_run.get(attempt.run_id):
            del self._by_occasion[former.occasion][former.run_id]
        of_run[attempt.run_id] = self._by_occasion[attempt.occasion][attempt.run_id] = attempt
        return list(map(planned_id, self._by_occasion[attempt.occasion]))

    def kept_id(self, run_id: str) -> str:
        """Return the id of the kept attempt at a run, or its planned id if it has none."""
        kept = self._kept(run_id)
        return kept.run_id if kept else run_id

    def discarded_ids(self, run_id: str) -> set[str]:
        """Return the ids of the other attempts at a run."""
        return self._by_run.get(run_id, {}).keys() - {self.kept_id(run_id)}

    def unused_id(self, run_id: str) -> str:
        """Return the id for a further attempt at a run."""
        ids = (f"{run_id}-attempt{number}" for number in count(2))
        return next(each for each in ids if each not in self._by_run.get(run_id, {}))

    def is_disturbed(self, run_id: str) -> bool:
        """Return whether even the kept attempt at a run is disturbed, or its duet partner."""
        kept = self._kept(run_id)
        if kept is None or not all(each.is_valid for each in self._with_partners(kept)):
            return False
        return self._disturbance(kept) > 1

    def _kept(self, run_id: str) -> _Attempt | None:
        """Return the least disturbed attempt, unless another one takes precedence.

        A safety violation is never hidden, and a failure replaces no result. A misplaced attempt
        and half of a duet cannot be compared with the other runs.
        """

        def rank(attempt: _Attempt) -> tuple[object, ...]:
            partners = len(self._with_partners(attempt))
            precedence = attempt.is_unsafe, attempt.is_valid, attempt.placement, partners
            return *precedence, -self._disturbance(attempt)

        attempts = self._by_run.get(run_id, {})
        return max((attempts[each] for each in sorted(attempts)), key=rank, default=None)

    def _disturbance(self, attempt: _Attempt) -> float:
        """Return the highest disturbance in a duet, so that its runs are kept together."""
        return max(each.disturbance for each in self._with_partners(attempt))

    def _with_partners(self, attempt: _Attempt) -> list[_Attempt]:
        return list(self._by_occasion[attempt.occasion].values())
