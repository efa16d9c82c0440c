"""The figures that support claims: both measured speedups, the main claim, and request costs."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path

import plotly.graph_objects as go
from msgspec.structs import replace

from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.failures import Failure, attempt
from dashboards.figures.style import theme
from dashboards.reproduction.claim_evidence import draw_evidence, drawn_intervals
from dashboards.reproduction.claim_table import Side
from experiments.analysis import Sweep, SweepContext, aggregate_repeats
from experiments.reproduction.claims import find_claim, in_groups
from experiments.reproduction.main_result import main_score
from experiments.reproduction.of_real_hosts import both_speedups
from experiments.schema import is_valid
from experiments.storage import RUNS_FILE
from experiments.storage.claim_evidence import Series
from experiments.storage.reproduction_files import Score, runs_of_suite
from experiments.text import with_bound
from experiments.text.numbers import TIMES, times_text

_ROOM_FOR_LABELS = 1.12
_SPEEDUP_TITLE = "Peak speedup of S-Paxos vs. hosts"


def draw_speedups(scores: Sequence[Score]) -> go.Figure | None:
    """Return labelled bars for the CPU-bound and the link-bound speedup, if both were measured."""
    evidence = both_speedups(scores)
    if evidence is None:
        return None
    figure = draw_evidence(evidence)
    for series, bars in zip(evidence.series, figure.data, strict=False):
        bars.offsetgroup = series.name
        figure.add_trace(_labels(series).update(x=bars.x))
    top = max(evidence.mark.value, *(top for series in evidence.series for top in _tops(series)))
    hosts = sorted({x for series in evidence.series for x in series.x})
    return figure.update_shapes(layer="below").update_layout(
        scattermode="group",
        xaxis_categoryarray=[f"{count:.0f}" for count in hosts],
        yaxis_showgrid=False,  # It would cover the claimed value.
        yaxis_range=[0, _ROOM_FOR_LABELS * top],
    )


def _labels(series: Series) -> go.Scatter:
    values = zip(series.y, series.bounds, strict=False)
    return go.Scatter(
        y=_tops(series),
        text=[with_bound(times_text(speedup, bound) + TIMES, bound) for speedup, bound in values],
        mode="text",
        textposition="top center",
        textfont={"shadow": "auto"},  # The line of the claimed value may pass behind it.
        offsetgroup=series.name,
        showlegend=False,
        hoverinfo="skip",
    )


def _tops(series: Series) -> Sequence[float]:
    """Return where each bar ends, including its error bar."""
    return [high for _, high in drawn_intervals(series)]


def draw_main_claim(side: Side, other: Side | None) -> tuple[str, go.Figure] | None:
    """Return the title and the figure of the speedup, or else of the first claim.

    It has both measured speedups if there are two, and otherwise a line for each side.
    """
    speedups = draw_speedups(side.scores)
    if speedups is not None:
        return _SPEEDUP_TITLE, speedups
    of_speedup = main_score(side.scores)
    score = of_speedup or next((scores[0] for scores in in_groups(side.scores).values()), None)
    if score is None or not (evidence := score.get("evidence")):
        return None
    title = _SPEEDUP_TITLE if of_speedup else f"Claim: {score['claim']}"
    counterpart = other.counterpart(score) if other else None
    if not (other and counterpart and (other_evidence := counterpart.get("evidence"))):
        figure = draw_evidence(evidence)
        if of_speedup:  # Beside a second line, labels would collide with its error bars.
            own = evidence.series[0]
            figure.add_trace(_labels(own).update(x=own.x, cliponaxis=False))
        return title, figure.update_shapes(layer="below")
    other_name = f"{other.place} ({other.origin})"
    series = (
        replace(evidence.series[0], name=side.place),
        replace(other_evidence.series[0], name=other_name, is_secondary=True),
    )
    figure = draw_evidence(replace(evidence, series=series))
    # In the same colour, its error bars would seem to be those of the first line.
    figure.data[1].marker.color = theme.MUTED
    if evidence.kind == "lines":
        figure.data[1].line.color = theme.MUTED
    return title, figure


def draw_cost(folder: Path, claim_id: str) -> go.Figure | Failure | None:
    """Draw the `CostFigure` of a claim, if a reproduction has its data. Raises ResultsError."""
    claim = find_claim(claim_id)
    figure = claim.cost_figure if claim else None
    if figure is None or not (folder / figure.suite / RUNS_FILE).exists():
        return None
    entry = CATALOGUE[figure.plot]
    path = folder / figure.suite
    runs = runs_of_suite(path)
    if not (is_valid(runs).any() and entry.applies_to(aggregate_repeats(runs))):
        return None
    sweep = Sweep(runs, SweepContext.read(path), path)
    return attempt(entry.plot, partial(entry.draw_all, sweep, **figure.options))
