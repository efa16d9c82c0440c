"""Picks the pair of comparison table rows with the largest speedup between protocols."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import pandas as pd

from dashboards.figures.drawing.curves import Curve
from experiments.analysis import ComparisonTable, Ratio, Row, Verdict, compare
from experiments.schema import THROUGHPUT, Point


class ProtocolPair(NamedTuple):
    """The slowest and the fastest protocol with equal settings, at their highest throughputs."""

    along: str
    """The setting of the load."""
    curves: tuple[Curve, ...]
    """The curves of all protocols with these settings, the slowest first."""
    slower: Point
    faster: Point
    settings: Mapping[str, Any]
    """The values of the varied settings."""

    @property
    def contrast(self) -> Ratio:
        """The ratio of the measured throughputs, whether or not they are peaks."""
        return compare(self.faster, self.slower, THROUGHPUT)

    @property
    def ratio(self) -> float:
        """The faster protocol's throughput divided by the slower one's."""
        return self.contrast.times.value


def largest_speedup(table: ComparisonTable) -> ProtocolPair | None:
    """Return the pair with the largest clear speedup, if any two protocols can be compared."""
    by_settings = defaultdict(list)
    for row in table.folded:
        if row.highest[THROUGHPUT] > 0:
            by_settings[tuple(row.settings.values())].append(row)
    groups = [sorted(rows, key=_throughput_rps) for rows in by_settings.values() if len(rows) > 1]
    groups = [rows for rows in groups if _has_ratio(rows)]
    if not groups:
        return None
    rows = max(groups, key=_speedup)
    curves = tuple(Curve.of(row.protocol, pd.DataFrame(row.points)) for row in rows)
    settings = {key: rows[0].settings[key] for key in table.question.varied}
    return ProtocolPair(table.question.load, curves, rows[0].highest, rows[-1].highest, settings)


def _throughput_rps(row: Row) -> float:
    return row.highest[THROUGHPUT]


def _has_ratio(slowest_first: Sequence[Row]) -> bool:
    ratio = slowest_first[-1].ratio(slowest_first[0], THROUGHPUT)
    return ratio is not None and ratio.has_number


def _speedup(slowest_first: Sequence[Row]) -> tuple[bool, float]:
    ratio = slowest_first[-1].ratio(slowest_first[0], THROUGHPUT)
    assert ratio is not None
    return ratio.verdict is Verdict.BETTER, ratio.times.value
