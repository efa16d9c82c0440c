"""Defines a `Rule`: a test for runs whose numbers may mislead, with its warning and its advice.

The module `rules` lists all rules, and `result_checks` applies them to a table of runs.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

import pandas as pd

from experiments.analysis.wording import Facts
from experiments.results.bottlenecks.limits import Cause
from experiments.results.measures import MEAN_LATENCY
from experiments.results.phases import PHASE_COLUMNS
from experiments.suite.run_config import Value

Severity = Literal["error", "warning", "note"]
"""error: the numbers do not count. warning: they may mislead. note: they may be incomplete."""

Scope = Literal["invalid runs", "valid runs", "latencies", "percentiles"]
"""The rows that a rule examines. The module `run_facts` adds columns to them.

- invalid runs: the runs that failed or violated safety.
- valid runs: all other runs.
- latencies: the valid runs whose latencies are shown. Those of an overloaded run are not.
- percentiles: a row for each percentile of those latencies, in runs without faults.
"""


Change = Mapping[str, Value | None]
"""New values for some settings, as `--set` takes them. The user chooses those that are None."""

LIMITING_SETTING = "NAME"
"""In a remedy: the setting that has limited a run."""

_BATCH_SIZES = ("batch_bytes_max", "dissemination_batch_bytes_max")


class Highest(NamedTuple):
    """In place of a value: the highest one in this column, among the runs with the warning."""

    column: str

    def among(self, runs: Sequence[Facts]) -> float | None:
        """Return that value, or None if it is unknown."""
        values = (float(run[self.column]) for run in runs)
        return max(filter(math.isfinite, values), default=None)


class AdvisedSetting(NamedTuple):
    """A value that a rule advises for a setting. A number is a minimum."""

    name: str
    value: int | str
    template: str
    """A sentence in which `{option}` stands for the option that sets this value."""

    @property
    def sentence(self) -> str:
        """The advice to use this value."""
        return self.template.format(option=f"--set {self.name}={self.value}")

    def is_in_force(self, run: Facts) -> bool:
        """Return whether a run has this value already."""
        if isinstance(self.value, int):
            return bool(run[self.name] >= self.value)
        return bool(run[self.name] == self.value)


class Rule(NamedTuple):
    """A reason why numbers may mislead, and what to do about it."""

    condition: str
    """When the rule applies, in words for the manual."""
    finds: Callable[[pd.DataFrame], "pd.Series[bool]"]
    """Returns to which rows of its `scope` the rule applies."""
    words: str
    """What was observed, and what that means for the result, as a template of `wording`."""
    remedy: str = ""
    """What to do in any case."""
    remedy_sets: Mapping[str, Value | Highest | None] = {}
    """The settings that the remedy changes, as in a `Change`."""
    settings: tuple[AdvisedSetting, ...] = ()
    """What to do unless it has been done already."""
    concerns: tuple[str, ...] = ()
    """The prefixes of the columns that may mislead; empty if all may."""
    severity: Severity = "warning"
    scope: Scope = "valid runs"
    counts_points: bool = False
    """Whether the warning about several runs counts their points, instead of the runs."""

    @property
    def advice(self) -> str:
        """All that the rule advises, as sentences."""
        sentences = [self.remedy, *(setting.sentence for setting in self.settings)]
        return " ".join(sentences).strip()

    @property
    def advice_columns(self) -> list[str]:
        """The columns that its advice depends on."""
        columns = [setting.name for setting in self.settings]
        columns += [each.column for each in self.remedy_sets.values() if isinstance(each, Highest)]
        if LIMITING_SETTING in self.remedy_sets:
            columns.append("limited_by")
        return columns

    def changes(self, runs: Sequence[Facts]) -> tuple[Change, ...]:
        """Return the changes of settings that the rule advises for these runs, in its order."""
        of_remedy = dict(self._remedy_values(runs))
        of_settings = ({setting.name: setting.value} for setting in self.settings)
        return (of_remedy, *of_settings) if of_remedy else tuple(of_settings)

    def _remedy_values(self, runs: Sequence[Facts]) -> Iterator[tuple[str, Value | None]]:
        for key, value in self.remedy_sets.items():
            for name in _limiting_settings(runs) if key == LIMITING_SETTING else [key]:
                yield name, value.among(runs) if isinstance(value, Highest) else value

    @property
    def is_specific(self) -> bool:
        """Whether the rule is about one kind of numbers, and not about the whole run."""
        return len(self.concerns) == 1

    def is_about(self, column: str) -> bool:
        """Return whether the rule is about the number in this column of the table of runs."""
        if column in PHASE_COLUMNS:  # They are parts of the mean latency.
            column = MEAN_LATENCY
        return not self.concerns or column.startswith(self.concerns)

    def without_settings_in_force(self, runs: Sequence[Facts]) -> "Rule":
        """Return this rule without the advice to use a setting that all these runs have."""
        new_settings = tuple(
            setting
            for setting in self.settings
            if not all(setting.is_in_force(run) for run in runs)
        )
        return self._replace(settings=new_settings)


def _limiting_settings(runs: Sequence[Facts]) -> Iterator[str]:
    """Yield the settings that have limited these runs. The other causes are named after theirs."""
    for cause in sorted({str(run["limited_by"]) for run in runs}):
        yield from _BATCH_SIZES if cause == Cause.BATCH_SIZE else [cause]
