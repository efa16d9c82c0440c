"""What tables, texts and figures need to know about a sweep, beyond its rows."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

import pandas as pd

from experiments.analysis.curves.operating_point import OperatingPoint
from experiments.analysis.last_suite import LastSuite
from experiments.schema.peak_roles import has_rates
from experiments.schema.suite_order import SuiteOrder
from experiments.storage import store
from experiments.storage.table_files import ResultsError


@dataclass(frozen=True)
class Baseline:
    """How a sweep and its baseline are told apart. It is empty for a sweep without one.

    Both mappings have the two values of the column `folder` as keys, the baseline first.
    """

    titles: Mapping[str, str] = field(default_factory=dict)
    limits_ms: Mapping[str, float] = field(default_factory=dict)
    """The p99 limit that each has searched, or 0."""

    @property
    def name(self) -> str:
        """The baseline's value in the column `folder`, or ""."""
        return next(iter(self.titles), "")


@dataclass(frozen=True)
class SweepContext:
    """The suite, the baseline and the operating point with which a sweep's rows are read.

    It holds for any selection of the sweep's runs or points.
    """

    suite: LastSuite = field(default_factory=LastSuite)
    stored_rate_rps: float = 0.0
    """The reference rate that the runner has chosen for the folder, or 0."""
    baseline: Baseline = field(default_factory=Baseline)
    chosen_point: OperatingPoint | None = None
    """The operating point that a reader has chosen, if any."""

    @classmethod
    def read(cls, folder: Path) -> SweepContext:
        """Return the context that a folder has now. What cannot be read has its default."""
        suite = LastSuite.read(folder)
        with suppress(ResultsError):  # The folder may have no runs yet.
            return cls(suite, store.record_of(folder).reference_rate_rps)
        return cls(suite)

    @classmethod
    def shared_by(cls, contexts: Sequence[SweepContext]) -> SweepContext:
        """Return the context for the pooled runs of one or more folders.

        If their suites ask different questions, none of these applies. The first folder still gives
        the description and the latency bound.
        """
        first, *others = contexts
        if all(other == first for other in others):
            return first
        return cls(LastSuite(first.suite.document))

    def with_order(self, order: SuiteOrder) -> SweepContext:
        """Return this context with another order of text values."""
        return replace(self, suite=replace(self.suite, order=order))

    def operating_point(self, table: pd.DataFrame) -> OperatingPoint:
        """Return the operating point of some runs or points: the reader's, or else the suite's."""
        return self.chosen_point or self.suite_point(table)

    def suite_point(self, table: pd.DataFrame) -> OperatingPoint:
        """Return what the suite asks. While a table has only peaks, its limit cannot apply."""
        return OperatingPoint(self.suite.p99_limit_ms if has_rates(table) else 0.0)

    @property
    def differing_limits_ms(self) -> Mapping[str, float]:
        """The `Baseline.limits_ms` if they differ, and no reader has chosen one point for both."""
        limits_ms = self.baseline.limits_ms
        return limits_ms if len(set(limits_ms.values())) > 1 and not self.chosen_point else {}


NO_SUITE = SweepContext()
"""The context of rows that are read without a suite or a baseline."""
