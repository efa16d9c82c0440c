"""Says that a sweep and its baseline have different p99 limits, and which each one has.

Each sweep's throughput is then the highest rate within its own limit, or its peak if it has none.
"""

from collections.abc import Iterable

from experiments.analysis.comparison_table.table import Row
from experiments.analysis.sweep_context import SweepContext
from experiments.schema.points import FOLDER
from experiments.schema.rows import cell
from experiments.text.curve_sentences import limit_phrase


def own_limit_phrases(context: SweepContext) -> dict[str, str]:
    """Return where each folder has its throughput, the baseline first. Empty unless they differ."""
    return {
        folder: f"at {limit_phrase(limit_ms)}" if limit_ms else "at the peak"
        for folder, limit_ms in context.differing_limits_ms.items()
    }


def both_limits_phrase(context: SweepContext) -> str:
    """Return a phrase such as "at p99 ≤ 40 ms (baseline: at the peak)", or "" for equal limits."""
    if not (phrases := own_limit_phrases(context)):
        return ""
    before, after = phrases.values()
    return f"{after} (baseline: {before})"


def quoted_limits_phrase(context: SweepContext, quoted: Iterable[Row]) -> str:
    """Like `both_limits_phrase`, but name only one limit if all `quoted` rows share a sweep."""
    if not (phrases := own_limit_phrases(context)):
        return ""
    folder, *others = {cell(row.highest, FOLDER) for row in quoted}
    return both_limits_phrase(context) if others else phrases[folder]
