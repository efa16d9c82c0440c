"""What findings are made from, and what they consist of."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd

from dashboards.findings.comparison import Comparison
from dashboards.style import theme


class Study(NamedTuple):
    """The results of a suite."""

    runs: pd.DataFrame
    points: pd.DataFrame
    """At least one. After `paxoscope tune`, only those within its latency bound."""
    folder: Path | None
    comparisons: Sequence[Comparison]
    """Those of protocols with equal settings, the most important first."""


class Fact(NamedTuple):
    """A result, such as a ratio, with its conditions (`title`) and an explanation (`text`)."""

    title: str
    value: str
    text: str
    settings: Mapping[str, Any]
    """Settings of the runs that show this fact."""


class Findings(NamedTuple):
    """A summary of results, as plain text."""

    sentence: str
    reason: str = ""
    facts: Sequence[Fact] = ()
    plot: theme.Plot[...] | None = None
    """The figure of the sentence, unless it is `headline.throughput`."""
    conditions: str = ""
    comparison: Comparison | None = None
    regions: pd.DataFrame | None = None
    """The result of `statistics.latency_by_region`, if the sentence is about regions."""
    runs: pd.DataFrame | None = None
    """The runs that were compared, if others had earlier settings."""

    def __repr__(self) -> str:
        """Return the texts, one a line."""
        facts = [f"- {fact.title}: {fact.value}. {fact.text}".strip() for fact in self.facts]
        return "\n".join(filter(None, [self.sentence, self.reason, *facts, self.conditions]))
