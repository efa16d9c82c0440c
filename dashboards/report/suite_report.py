"""Renders the HTML report of the result folder of a suite.

`sweep_page` collects all that the template `suite.html` shows: the first screen, then further
figures, and folded below them the warnings, the runs and the methods.
"""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go
from markupsafe import Markup

from dashboards.export.tables import shown_as_latex
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.report import first_screen, html, report_files
from dashboards.report.cards import Card
from dashboards.report.run_table import constant_settings, environment, peak_table, run_table
from dashboards.report.shown_sweep import Drawn, ShownSweep, position_of
from dashboards.report.sweep_view import SweepView
from experiments.analysis import (
    Sweep,
    SweepPair,
    group_by_rule_among,
    place_in_regions,
)
from experiments.errors import exporting
from experiments.schema import is_valid
from experiments.storage import (
    SUITE_FILE,
    ResultsError,
    read_notes,
    read_suite,
)
from experiments.suite import Profile, is_own
from experiments.text import (
    PLAIN,
    Headline,
    listed,
    methods_paragraph,
    pair_text,
    place_name,
    plain_text,
    rerun_command,
    save_summary,
    shorten,
    stamp_of,
    summarize,
)

_ROWS_MAX = 200
"""The folded table of all runs has the other points."""


class _Shown(NamedTuple):
    """A figure of the first screen."""

    figure: Markup
    is_wide: bool
    percentiles: Mapping[str, str]
    """The figure as JSON for each percentile that a reader can choose, if there is a choice."""
    width_min_px: int


class _Section(NamedTuple):
    """A card below the table."""

    title: str
    card: Card
    figure: go.Figure
    facts: Mapping[str, Any]
    faces: Mapping[str, str]
    """The figure as JSON for each label of the card's switch, if it has one."""
    label: str
    """The label of the face that it opens with."""


@exporting("the report")
def write(folder: Path, sweep: Sweep | None = None) -> Path:
    """Write a sweep's report and summary, and return the report's path. Raises ResultsError."""
    sweep = sweep or Sweep.read(folder)
    path = report_files.write(folder, render_folder(folder, sweep))
    save_summary(folder, summarize(sweep, stamp_of(folder)))
    return path


def render_folder(folder: Path, sweep: Sweep | None = None, view: SweepView | None = None) -> str:
    """Return a result folder's report as HTML. Pass its `sweep` if it is already loaded.

    Raises ResultsError if the table of runs cannot be read. The report lists other unreadable
    files, and names the figures that cannot be drawn. It shows a `view`, by default the suite's.
    """
    sweep = sweep or Sweep.read(folder)
    return html.render("suite.html", **sweep_page(sweep, view))


def render_part(sweep: Sweep, suite_file: str) -> str:
    """Return the report of some runs of a folder. Its command to repeat them runs `suite_file`."""
    command = rerun_command(sweep.runs, ["run", suite_file, "--out", "again"])
    return html.render("suite.html", **sweep_page(sweep) | {"commands": [command]})


def render_pair(pair: SweepPair, view: SweepView | None = None) -> str:
    """Return the report of a sweep and its baseline. Raises InputError if no points match."""
    commands = [
        rerun_command(sweep.runs, ["run", f"{name}/{SUITE_FILE}", "--out", f"again/{name}"])
        for name, sweep in (pair.baseline, pair.current)
    ]
    baseline_title, title = pair.titles.values()
    baseline_folder = pair.baseline.sweep.folder
    assert baseline_folder is not None
    values = sweep_page(pair.sweep, view) | {
        "commands": commands,
        "title": f"Paxoscope: {title} vs. {baseline_title}",
        "compared": {"title": baseline_title, "note": read_notes(baseline_folder).note},
        "changes": pair_text(pair),
    }
    return html.render("suite.html", **values)


def sweep_page(sweep: Sweep, view: SweepView | None = None) -> dict[str, Any]:
    """Return the template's arguments for a view of a sweep."""
    shown = ShownSweep.of(sweep, view)
    values = page(shown, _of_view(shown))
    values["notes"] += _notes_on_regions(sweep.all_runs)
    return values | {"peaks": peak_table(sweep.all_runs, sweep.all_warnings, sweep.context)}


def page(shown: ShownSweep, screen: Mapping[str, Any]) -> dict[str, Any]:
    """Return the template's arguments: a first `screen`, and the run records below it."""
    sweep = shown.sweep
    folder, runs, warnings = sweep.folder, sweep.all_runs, sweep.all_warnings
    assert folder is not None
    read_error = ""
    try:
        read_suite(folder)
    except ResultsError as error:
        read_error = str(error)
    _, introduction = sweep.description
    unstated = screen["table"].unstated(warnings) if screen["table"] else warnings
    summaries = group_by_rule_among(shown.concerning(unstated), runs, sweep.context.suite)
    return dict(
        screen,
        title=f"Paxoscope: {' vs. '.join(reversed(runs['suite'].unique()))}",
        compared=None,
        commands=[rerun_command(sweep.runs, ["run", SUITE_FILE, "--out", "again"])],
        user_note=read_notes(folder).note,
        period=_period(runs),
        percentile=shown.drawn_percentile,
        introduction=introduction,
        notes=list(_notes_on_predictions(runs)),
        unread=read_error,
        errors=[each for each in summaries if each.rule.severity == "error"],
        warnings=[each for each in summaries if each.rule.severity != "error"],
        peaks=None,
        runs=run_table(runs, sweep.shown(warnings), sweep.context),
        methods=methods_paragraph(runs, sweep.context, PLAIN, folder)
        if is_valid(runs).any()
        else "",
        settings=constant_settings(runs, sweep.context.baseline),
        environment=environment(runs),
    )


def _of_view(shown: ShownSweep) -> dict[str, Any]:
    """Return the first screen and the further figures, as arguments of the template."""
    if not shown.has_points:
        return without_table(shown.headline, [])
    first = [_with_percentiles(shown, each) for each in shown.first_figures]
    parts = without_table(shown.headline, shown.cards, shown.view.switches)
    texts = shown.texts(_ROWS_MAX)
    return parts | {
        "pair": [each for each in first if not isinstance(each, Failure)],
        "failures": [*(each for each in first if isinstance(each, Failure)), *parts["failures"]],
        "table": texts,
        "latex": shown_as_latex(shown.headline, shown.texts() if texts.further_rows else texts),
    }


def without_table(
    head: Headline, figures: Sequence[Card | Failure], switches: Mapping[str, str] = {}
) -> dict[str, Any]:
    """Return a first screen that has only a headline, and cards below it."""
    return {
        "headline": head,
        "figures": [_section(each, switches) for each in figures if isinstance(each, Card)],
        "failures": [each for each in figures if isinstance(each, Failure)],
        **dict.fromkeys(("pair", "table", "latex")),
    }


def _section(card: Card, switches: Mapping[str, str]) -> _Section:
    labels = card.switch.positions if card.switch else {}
    faces = {
        label: html.figure_json(html.untitled(card.faces[position].figure))
        for position, label in labels.items()
    }
    position = position_of(card, switches)
    figure = card.faces[position].figure
    title = plain_text(figure.layout.title.text)
    return _Section(title, card, figure, facts_of(figure), faces, labels.get(position, ""))


def _with_percentiles(shown: ShownSweep, drawn: Drawn) -> _Shown | Failure:
    place, figure = drawn
    if isinstance(figure, Failure):
        return figure
    percentiles = {}
    own = shown.drawn_percentile
    for name in first_screen.percentiles(own) if place.has_percentiles else ():
        other = figure if name == own else shown.drawn(place, {"percentile": name}).figure
        if not isinstance(other, Failure):
            percentiles[name] = html.figure_json(shown.levelled(other))
    width_min_px = facts_of(figure).get("width_min_px", 0)
    markup = html.figure_markup(shown.levelled(figure))
    return _Shown(markup, place.is_wide, percentiles, width_min_px)


def _period(runs: pd.DataFrame) -> str:
    """Return the day on which the runs started, or the first and the last day."""
    days = sorted({str(moment)[: len("YYYY-MM-DD")] for moment in runs["started_at"]})
    if len(days) == 1:
        return days[0]
    return f"{days[0]} to {days[-1]}"


def _notes_on_predictions(runs: pd.DataFrame) -> Iterator[str]:
    """Yield a sentence for each calibrated profile of the runs, with its largest known error.

    A calibrated profile is a user's file of host costs, fitted to an external system.
    """
    for setting in filter(is_own, runs["profile"].unique()):
        try:
            profile = Profile.of(setting)
        except KeyError, ValueError:  # Stored results may hold any text.
            continue
        if profile.error_percent is not None:
            which = "These runs" if runs["profile"].nunique() == 1 else "Some runs"
            yield (
                f'{which} are predictions of the profile "{profile.name}", whose largest error '
                f"at a measured peak is {profile.error_percent:g}%."
            )


def _notes_on_regions(runs: pd.DataFrame) -> Iterator[str]:
    """Yield a sentence that says where the hosts are, for each value of the setting `regions`."""
    runs_in_regions = runs[runs["regions"] != ""]
    most_replicas = runs_in_regions.groupby("regions")["replicas"].max()
    for setting, replicas in most_replicas.items():
        names = map(place_name, place_in_regions(str(setting), replicas, 0).hosts)
        which = f" (regions = {shorten(str(setting))})" if runs["regions"].nunique() > 1 else ""
        yield f"Hosts 0 to {replicas - 1} are in {listed(names)}, in this order{which}."
