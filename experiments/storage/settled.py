"""Records what a finished command has decided, so that no later planner decides it again.

Rows cannot tell a finished sweep from an interrupted one. A curve may lack a rate because its
planner did not want that rate, and a run may have a warning that its release did not give. So a
command that has tried all its runs writes `SETTLED_FILE`, and its runs are *settled* from then on:

- A search with a settled peak gets no further trial, and a settled run gets no correction.
- While the suite asks for the same loads, it keeps the client counts and rates that it has.

Releases up to 1.1 wrote no such file. `Settled.of_earlier_release` derives it for their folders.
"""

from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Self

import msgspec
import pandas as pd
from msgspec.structs import replace

from experiments.schema.peak_roles import BELOW, TRIAL
from experiments.schema.questions import Question
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import OK
from experiments.storage.atomic_files import replace_file
from experiments.storage.placements import misplaced_ids, placed_runs, point_numbers
from experiments.storage.side_files import read_side_file
from experiments.suite import Suite
from experiments.suite.revisions import revision_of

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

    @classmethod
    def of(cls, suite: Suite) -> Self:
        """Return what a suite asks for. The bound of `paxoscope tune` counts as its limit."""
        given = (suite.values_of("arrival_rate_rps", case) for case in suite.cases or [""])
        return cls(
            suite.point_count,
            suite.load,
            suite.loads_below_peak,
            tuple(tuple(map(float, rates_rps)) for rates_rps in given),
            suite.p99_ms_max if suite.is_tuned else suite.p99_limit_ms,
            suite.reference_rate_rps,
        )


class Settled(msgspec.Struct, frozen=True):
    """The runs that a folder had when its last command finished. By default, there are none."""

    run_ids: frozenset[str] = frozenset()
    """The runs that need no further trial or correction, including those of earlier suites."""
    suite_run_ids: frozenset[str] = frozenset()
    """The runs at the peaks and loads of the command's suite. Some may have failed."""
    loads: AskedLoads | None = None
    """What that suite asked for; None if the current suite asks for something else."""
    is_precise: bool = False
    """Whether that suite had a precision, so that its runs are long enough for one."""

    @classmethod
    def of(cls, suite: Suite, table: pd.DataFrame, suite_run_ids: Collection[str]) -> Self:
        """Settle all runs of a finished folder, except at points whose search will be repeated.

        The next command repeats failed trials and misplaced runs, which may change their peak.
        """
        misplaced = misplaced_ids(placed_runs(table))

        def reopens_search(row: Run) -> bool:
            if row["peak_role"] == TRIAL:
                return row["outcome"] != OK or row["run_id"] in misplaced
            return row["run_id"] in misplaced and row["run_id"] in suite_run_ids

        rows = [row for row in runs_in(table) if row["tuned"]]
        reopened = {Question.of_row(row).point for row in rows if reopens_search(row)}
        kept = [
            row
            for row in rows
            if row["run_id"] not in misplaced and Question.of_row(row).point not in reopened
        ]
        return cls(
            frozenset(row["run_id"] for row in kept if row["outcome"] == OK),
            frozenset(row["run_id"] for row in kept if row["run_id"] in suite_run_ids),
            AskedLoads.of(suite),
            suite.precision > 0,
        )

    @classmethod
    def of_earlier_release(cls, suite: Suite, table: pd.DataFrame, shown: pd.DataFrame) -> Self:
        """Derive the record of a folder that is not marked as unfinished.

        The runs of its suite are taken to be the `shown` ones. A point with too few repeats is
        left over from an earlier suite. A release without the mark may have been interrupted
        among its lower loads, so those are counted anew.
        """
        repeats = shown["run_id"].groupby(point_numbers(shown)).transform("size")
        has_mark = shown["revision"].map(lambda number: revision_of(number).marks_unfinished)
        is_complete = (repeats >= suite.repeats) | (suite.precision > 0)
        is_final = is_complete & (has_mark | (shown["peak_role"] != BELOW))
        return cls.of(suite, table, set(shown.loc[is_final, "run_id"]))

    def continued_by(self, suite: Suite, usable_rows: Iterable[Run]) -> "Settled":
        """Return what remains settled for a suite, given the rows that are not misplaced.

        A rerun names the rate that the folder has measured as its `reference_rate_rps`. That is
        no change.
        """
        rates_rps = {row["run_id"]: row["arrival_rate_rps"] for row in usable_rows}
        if self.loads is None or not self.run_ids | self.suite_run_ids <= rates_rps.keys():
            return NOTHING_SETTLED
        asked = AskedLoads.of(suite)
        if asked.reference_rate_rps in filter(None, map(rates_rps.get, self.suite_run_ids)):
            asked = replace(asked, reference_rate_rps=self.loads.reference_rate_rps)
        return self if asked == self.loads else replace(self, loads=None)


NOTHING_SETTLED = Settled()


def read_settled(folder: Path) -> Settled | None:
    """Return a folder's record, or None if it has none that can be read."""
    return read_side_file(folder, SETTLED_FILE, Settled)


def write_settled(folder: Path, settled: Settled) -> None:
    """Replace a folder's record. Raise OSError."""
    replace_file(folder / SETTLED_FILE, msgspec.json.encode(settled, order="deterministic"))
