"""`Findings`: the comparison table of a suite as a few texts, for programs."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import pandas as pd

from dashboards.figures import headline as figures
from dashboards.figures.compared_pair import ProtocolPair, largest_speedup
from dashboards.figures.designs import designs
from dashboards.figures.selection.choices import first_figures
from dashboards.figures.style import theme
from experiments.analysis import REGION, ComparisonTable, Row, Sweep, aggregate_repeats, leading
from experiments.extras.advice.answer import stored_advice
from experiments.metrics.health import failure_reason
from experiments.schema import MEASURES, THROUGHPUT, Point, Variant, is_valid, runs_in
from experiments.schema.bottleneck import is_unsustainable
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.text import Names, cell_text, counted_values, headline_of, numbers


class Fact(NamedTuple):
    """A secondary finding: a row of the comparison table."""

    title: str
    """What the fact is about, or the conditions under which it holds."""
    value: str
    """The result itself, as text."""
    text: str
    """An explanation of the result."""
    settings: Mapping[str, Any]
    """Settings of the runs that show this fact."""


class Findings(NamedTuple):
    """A text summary of a result set. Print it to see the full summary."""

    sentence: str
    """The main finding: the line that answers the sweep, or else its best row."""
    reason: str = ""
    """The cause of the main finding, such as a saturated resource. May be empty."""
    facts: Sequence[Fact] = ()
    """Further results."""
    plot: theme.FigureType[...] | None = None
    """The function that draws the figure of `sentence`. None selects the throughput figure."""
    conditions: str = ""
    """A description of the run conditions."""
    comparison: ProtocolPair | None = None
    """The protocol comparison in `sentence`. If there are several, the largest speedup."""
    regions: pd.DataFrame | None = None
    """The latency in each region, if `sentence` is about regions."""
    runs: pd.DataFrame | None = None
    """The runs that were compared, if the folder also has runs with earlier settings."""
    points: Sequence[Point] = ()
    """The points that `sentence` is based on, if only a subset."""
    varied: Sequence[str] = ()
    """The settings that `sentence` aggregates over, apart from the protocol."""

    def __repr__(self) -> str:
        """Return the texts, one per line."""
        facts = [f"- {fact.title}: {fact.value}. {fact.text}".strip() for fact in self.facts]
        return "\n".join(filter(None, [self.sentence, self.reason, *facts, self.conditions]))


def findings_of(sweep: Sweep) -> Findings:
    """Return the findings of a sweep, or the answer that `paxoscope advise` has stored for it."""
    if advice := stored_advice(sweep.folder):
        plot = designs if designs.applies_to(aggregate_repeats(sweep.all_runs)) else None
        details = " ".join([*advice.reasons, advice.model_errors]).strip()
        return Findings(advice.sentence, details, plot=plot, conditions=f"On {advice.hosts}.")
    if sweep.points.empty:
        return _without_points(sweep)
    table = sweep.table()
    head = headline_of(sweep, table)
    names = Names(table)
    main, *_ = first_figures(sweep, table)
    facts = [_fact(table, names, row) for row in table.rows]
    comparison = largest_speedup(table)
    return Findings(
        head.answer or _best_row(table, facts),
        " ".join(filter(None, [*_outages(sweep), _bottlenecks(names, comparison)])),
        facts,
        plot=None if main.plot is figures.throughput else main.plot,
        conditions=head.conditions,
        comparison=comparison,
        regions=sweep.regions,
        runs=None if sweep.runs is sweep.all_runs else sweep.runs,
        points=[row.cell(table.question.measure).point for row in table.rows],
        varied=[key for key in table.keys if key != REGION],
    )


def _without_points(sweep: Sweep) -> Findings:
    if is_valid(sweep.runs).any():
        return Findings(f"No configuration meets the p99 target of {sweep.p99_ms_max:g} ms.")
    reasons = dict.fromkeys(map(failure_reason, runs_in(sweep.runs)))
    return Findings("No run is valid, so there is nothing to compare.", "\n".join(reasons))


def _fact(table: ComparisonTable, names: Names, row: Row) -> Fact:
    measure = table.question.measure
    phrases = [names.phrase(key, value) for key, value in row.settings.items()]
    value = f"{cell_text(row.cell(measure))} {MEASURES[measure].unit}"
    text = ""
    if row.baseline and (ratio := table.against_protocol(row)) and ratio.has_number:
        baseline = names.in_sentence(row.baseline.contender)
        name = numbers.measure_name(measure)
        text = f"That is {numbers.ratio_words(ratio)} the {name} of {baseline}."
    # Runs have the values that a search has chosen, and no region of their own.
    point: Mapping[str, Any] = row.highest
    settings = {key: point[key] for key in row.settings if key != REGION}
    settings["protocol"] = Variant.named(row.protocol).protocol
    return Fact(", ".join([names.in_sentence(row.contender), *phrases]), value, text, settings)


def _best_row(table: ComparisonTable, facts: Sequence[Fact]) -> str:
    measure = table.question.measure
    points = [row.cell(measure).point for row in table.rows]
    sustainable = [point for point in points if not is_unsustainable(point)]
    best, *tied = leading(sustainable or points, measure)
    at = next(index for index, point in enumerate(points) if point is best)
    row, fact = table.rows[at], facts[at]
    others = f", with no clear lead over {counted_values([len(tied)], 'other row')}" if tied else ""
    superlative = "highest" if measure == THROUGHPUT else "lowest"
    if 0 < len(sustainable) < len(points):
        superlative += " sustainable"
    value = f"{numbers.cell_words(row.cell(measure))} {MEASURES[measure].unit}"
    return f"The {superlative} {numbers.measure_name(measure)} is {value}: {fact.title}{others}."


def _outages(sweep: Sweep) -> list[str]:
    causes = dict.fromkeys(filter(None, sweep.runs["outage"]))
    return [f"The service was down: {cause}." for cause in causes]


def _bottlenecks(names: Names, comparison: ProtocolPair | None) -> str:
    points = (comparison.slower, comparison.faster) if comparison else ()
    return " ".join(
        f"{names.phrase('protocol', point['protocol'])} was limited by {bottleneck}."
        for point in points
        if (bottleneck := describe_bottleneck(point))
    )
