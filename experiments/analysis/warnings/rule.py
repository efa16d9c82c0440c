"""Defines a `Rule`: a test for runs whose numbers may mislead, with its warning and its advice.

The module `rules` lists all rules, and `result_checks` applies them to a table of runs.
"""

from collections.abc import Callable
from typing import Literal, NamedTuple

import pandas as pd

from experiments.analysis.warnings.fixes import FixRecipe, PeakSearch
from experiments.schema.measures import MEAN_LATENCY
from experiments.schema.phases import PHASE_COLUMNS

Severity = Literal["error", "warning", "note"]
"""error: the numbers do not count. warning: they may mislead. note: they may be incomplete."""

Scope = Literal["invalid runs", "valid runs", "latencies", "percentiles"]
"""The rows that a rule examines. The module `run_facts` adds columns to them.

- invalid runs: the runs that failed or violated safety.
- valid runs: all other runs.
- latencies: the valid runs whose latencies are shown, which excludes overloaded runs.
- percentiles: a row for each percentile of those latencies, in runs without faults.
"""


class Rule(NamedTuple):
    """A reason why numbers may mislead, and what to do about it."""

    condition: str
    """When the rule applies, as text for the manual."""
    finds: Callable[[pd.DataFrame], pd.Series[bool]]
    """Selects the rows of its `scope` to which the rule applies."""
    message: str
    """What was observed, and what that means for the result, as a template (see `templates`)."""
    manual_fix: str = ""
    """Advice that no option can express."""
    fix_recipe: FixRecipe | PeakSearch | None = None
    """Computes the options that remove the cause."""
    concerns: tuple[str, ...] = ()
    """The prefixes of the columns that may mislead; empty if all may."""
    severity: Severity = "warning"
    scope: Scope = "valid runs"
    counts_points: bool = False
    """Whether the warning about several runs counts their points, instead of the runs."""

    @property
    def is_about_peak(self) -> bool:
        """Whether the rule only explains why a throughput is below the peak."""
        return isinstance(self.fix_recipe, PeakSearch)

    @property
    def is_specific(self) -> bool:
        """Whether the rule is about specific measures, rather than the whole run."""
        return len(self.concerns) == 1

    def is_about(self, column: str) -> bool:
        """Return whether the rule is about the number in this column of the table of runs."""
        if column in PHASE_COLUMNS:  # They are parts of the mean latency.
            column = MEAN_LATENCY
        return not self.concerns or column.startswith(self.concerns)
