"""Records what a finished command has decided, so that no later planner decides it again.

Rows cannot tell a finished sweep from an interrupted one. A curve may lack a rate because its
planner did not want that rate, and a run may have a warning that its release did not give. So a
command that has tried all its runs writes `SETTLED_FILE`, and its runs are *settled* from then on:

- A search with a settled peak gets no further trial, and a settled run gets no correction.
- While the suite asks for the same loads, it keeps the client counts and rates that it has.

Releases up to 1.1 wrote no such file. `of_earlier_release` derives it for their folders.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable
from itertools import chain
from pathlib import Path
from typing import Self

import msgspec
import pandas as pd
from msgspec.structs import replace

from experiments.schema.peak_roles import AT, BELOW, TRIAL
from experiments.schema.questions import Question
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import OK
from experiments.storage.atomic_files import replace_file
from experiments.storage.placements import misplaced_ids, placed_runs, point_numbers
from experiments.storage.side_files import read_side_file
from experiments.suite import Suite
from experiments.suite.revisions import revision_of
from experiments.suite.run_config import RunConfig

SETTLED_FILE = "settled.json"


class AskedLoads(msgspec.Struct, frozen=True):
    """The parts of a suite that decide which loads follow from its peaks."""

    point_count: int = 0
    load: str = ""
    loads_below_peak: int = 0
    given_rates_rps: tuple[tuple[float, ...], ...] = ()
    """The request rates that the suite gives in each case."""
    p99_limit_ms: float = 0.0
    reference_rate_rps: float = 0.0
    tuned_p99_ms_max: float = 0.0
    """The bound of `paxoscope tune`, or 0."""

    @classmethod
    def of(cls, suite: Suite) -> Self:
        """Return what a suite asks for."""
        given = (suite.values_of("arrival_rate_rps", case) for case in suite.cases or [""])
        return cls(
            suite.point_count,
            suite.load,
            suite.loads_below_peak,
            tuple(tuple(map(float, rates_rps)) for rates_rps in given),
            suite.p99_limit_ms,
            suite.reference_rate_rps,
            suite.p99_ms_max if suite.is_tuned else 0.0,
        )


class Settled(msgspec.Struct, frozen=True):
    """What the finished commands of a folder have decided. By default, that is nothing."""

    run_ids: frozenset[str] = frozenset()
    """The runs that need no correction. A run at a peak also ends its search."""
    precise_run_ids: frozenset[str] = frozenset()
    """Those of them that were long enough for a precision."""
    asked: AskedLoads = AskedLoads()
    """What the last finished suite asked for."""
    loads_by_peak: dict[str, tuple[float, ...]] = {}
    """That suite's ascending client counts or rates, by the id of the first run at their peak."""
    final_reference_rps: float = 0.0
    """That suite's reference rate; 0 if it gave its rates, or is of an earlier release."""
    reference_rate_rps: float = 0.0
    """The reference rate of the folder's current suite, which may be unfinished. Readers use it."""

    def after(self, suite: Suite, table: pd.DataFrame, run_ids: Collection[str]) -> Self:
        """Return the record after a suite has tried its runs, `run_ids`. `table` has all runs."""
        rows = [row for row in runs_in(table) if row["tuned"] and row["run_id"] in run_ids]
        final_ids = _final_ids(table, rows)
        return replace(
            self,
            run_ids=self.run_ids | final_ids,
            precise_run_ids=self.precise_run_ids | (final_ids if suite.precision else set()),
            asked=self.asked if self._is_asked_by(suite) else AskedLoads.of(suite),
            loads_by_peak=_loads_by_peak(rows),
            final_reference_rps=self.reference_rate_rps,
        )

    def continued_by(self, suite: Suite) -> Self:
        """Return the record as it applies to a suite: without loads if it asks for other ones."""
        return self if self._is_asked_by(suite) else replace(self, loads_by_peak={})

    def _is_asked_by(self, suite: Suite) -> bool:
        """Return whether a suite asks for the same loads as the last finished one.

        A rerun sets `reference_rate_rps` to the rate that the folder has. That is no change.
        """
        asked = AskedLoads.of(suite)
        rates_rps = [self.final_reference_rps]
        if not self.final_reference_rps:  # Any rate of an earlier release may be its reference.
            rates_rps = list(chain(*self.loads_by_peak.values()))
        if asked.reference_rate_rps in rates_rps:
            asked = replace(asked, reference_rate_rps=self.asked.reference_rate_rps)
        return asked == self.asked


NOTHING_SETTLED = Settled()


def of_earlier_release(
    suite: Suite, table: pd.DataFrame, answers: pd.DataFrame, of_suite: pd.DataFrame
) -> Settled:
    """Derive the record of a folder that has no `.unfinished` file.

    `table` has all its runs, `answers` the latest attempt at each question, and `of_suite` those
    that readers show for its suite. Among these, a point with too few repeats is left over from an
    earlier suite. The first releases wrote no `.unfinished`, and may have been interrupted among
    their lower loads, so those are not final.
    """
    repeats = of_suite["run_id"].groupby(point_numbers(of_suite)).transform("size")
    has_mark = of_suite["revision"].map(lambda number: revision_of(number).marks_unfinished)
    is_complete = (repeats >= suite.repeats) | (suite.precision > 0)
    is_final = is_complete & (has_mark | (of_suite["peak_role"] != BELOW))
    of_all_suites = Settled(run_ids=frozenset(_final_ids(table, runs_in(answers))))
    return of_all_suites.after(suite, table, set(of_suite.loc[is_final, "run_id"]))


def _final_ids(table: pd.DataFrame, rows: Iterable[Run]) -> set[str]:
    """Return the runs among `rows` that the next command cannot change.

    It repeats failed and misplaced runs. If such a run is the last trial of a search, the search
    continues, and so its peak is not final either.
    """
    misplaced = misplaced_ids(placed_runs(table))

    def is_repeated(row: Run) -> bool:
        return row["outcome"] != OK or row["run_id"] in misplaced

    last_trials = {_search_of(row): row for row in runs_in(table[table["peak_role"] == TRIAL])}
    open_searches = {search for search, row in last_trials.items() if is_repeated(row)}
    return {
        row["run_id"]
        for row in rows
        if not is_repeated(row)
        and not (row["peak_role"] == AT and _search_of(row) in open_searches)
    }


def _loads_by_peak(rows: Collection[Run]) -> dict[str, tuple[float, ...]]:
    loads = defaultdict(set)
    for row in rows:
        if load := Question.of_row(row).load:
            loads[_search_of(row)].add(float(load))
    peaks = (row for row in rows if row["peak_role"] == AT and not row["repeat"])
    return {row["run_id"]: tuple(sorted(loads[_search_of(row)])) for row in peaks}


def _search_of(row: Run) -> tuple[RunConfig, int]:
    """Return what the runs of one search have in common: their point, and its first seed."""
    return Question.of_row(row).point, row["seed"] - row["repeat"]


def read_settled(folder: Path) -> Settled | None:
    """Return a folder's record, or None if it has none that can be read."""
    return read_side_file(folder, SETTLED_FILE, Settled)


def write_settled(folder: Path, settled: Settled) -> None:
    """Replace a folder's record. Raise OSError."""
    replace_file(folder / SETTLED_FILE, msgspec.json.encode(settled, order="deterministic"))
