"""Renders the HTML report of a reproduction.

An `Evaluation` lists the figures to reproduce, and each `Figure` names the suites that it is drawn
from. The report begins with its `Opening`: the headline, the main figures and the table of claims.
All else is folded. The dashboard shows the same opening.

A reproduction is a folder with one result folder per suite, and these files:

    scorecard.json             the scores, with the data of their figures
    commands.txt               the commands that made the results
    messages/counts.parquet    the messages per request of each protocol, counted and as a formula
"""

import shlex
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.layout import View
from dashboards.figures.failures import Failure, attempt
from dashboards.figures.style import theme
from dashboards.playground import player
from dashboards.playground.lessons import LESSONS
from dashboards.report import html
from dashboards.report.run_table import environment
from dashboards.reproduction import claim_table, provenance
from dashboards.reproduction.claim_evidence import draw_evidence
from dashboards.reproduction.claim_figures import draw_cost, draw_main_claim
from dashboards.reproduction.claim_table import ClaimTable, Side, Tag
from dashboards.reproduction.claim_warnings import ClaimWarnings
from experiments.analysis import Sweep, SweepContext, group_by_rule_among
from experiments.analysis.warnings.result_checks import RuleSummary, at_percentile, check_results
from experiments.reproduction.headline import Headline, read_headline
from experiments.reproduction.main_result import stated_speedups
from experiments.reproduction.readings import points_of
from experiments.reproduction.real_hosts import peak_table
from experiments.reproduction.real_hosts.descriptions import describe_hardware
from experiments.reproduction.real_hosts.place import MODELLED_PLACES
from experiments.reproduction.real_hosts.stored import hardware_of, runs_by_suite
from experiments.reproduction.real_hosts.suites import why_left_out
from experiments.reproduction.selection import measured_figures
from experiments.schema import is_valid
from experiments.storage import RUNS_FILE
from experiments.storage.reproduction_files import (
    MESSAGES,
    Score,
    known_options,
    read_scores,
    runs_of_suite,
)
from experiments.storage.table_files import read_table, to_pandas
from experiments.suite import FIGURES
from experiments.suite.evaluations import DEFAULT, EVALUATIONS, Evaluation, Figure
from experiments.text import format_span, joined
from experiments.text.tags import rule_name

COUNTS = Path(MESSAGES) / "counts.parquet"

_ONE_REQUEST_LESSON = "1"
"""The key of the playground's lesson that animates the messages of a single request."""

_PROTOCOLS_OF_PAPER = ("multipaxos", "jpaxos", "spaxos")
"""The protocols that the S-Paxos paper and the claims about its messages compare."""

_MODELLED_HOSTS = "The hosts' CPUs and links are modelled, with the costs of a profile."
_QUICK = Tag(
    "quick: fewer and shorter runs",
    "gray",
    "This is a run with --quick. Without it, there are more points and repeats, and the intervals "
    "are narrower.",
)
_ERROR_BARS = "Error bars show the spread of the repeats, or a speedup's 95% confidence interval."

_CLIENT_CURVE = "throughput_by_clients"
_LATENCY_CURVE = "latency_by_clients"
_MEDIAN = {"percentile": "p50"}

_MARGIN_ABOVE = 26 + theme.TITLE_PIXELS
_AXIS_TITLE = {"title": {"font": {"size": 12}, "standoff": 8}}
_BESIDE_EACH_OTHER = {
    "height": 300,
    "margin": {"l": 8, "r": 16, "b": 8},
    "legend": theme.LEGEND_BELOW | {"font": {"size": 12}},
    "xaxis": _AXIS_TITLE,
    "yaxis": _AXIS_TITLE,
}
"""The layout of main figures with one panel. It leaves room for the table on the first screen."""


class MainFigure(NamedTuple):
    """A figure above the table of claims."""

    title: str
    drawn: go.Figure | Failure
    source: Figure | None = None
    """None if it is drawn from the scorecard."""
    options: Mapping[str, str] = {}
    """The options with which the plot of `source` draws it."""


class Opening(NamedTuple):
    """The result of a reproduction, as both the report and the dashboard show it."""

    title: str
    headline: Headline
    tags: list[Tag]
    """Where it ran, the main table's counts, and general or headline warnings."""
    figures: list[MainFigure]
    tables: list[ClaimTable]
    """The first is the main one. The others are folded."""
    outdated: str
    hardware: list[str]
    """Sentences about real hosts; none if they are modelled."""
    warnings: list[RuleSummary]

    @property
    def caption(self) -> str:
        """The paragraph below the figures."""
        drawn = (figure.drawn for figure in self.figures if isinstance(figure.drawn, go.Figure))
        has_error_bars = any(map(theme.has_error_bars, drawn))
        return joined(self.headline.loads, _ERROR_BARS if has_error_bars else "")


def available_figures(folder: Path) -> list[Figure]:
    """Return the figures that a reproduction has results for, its evaluation's first."""
    ordered = dict.fromkeys([*evaluation_of(folder).figures, *FIGURES])
    figures = [FIGURES[figure_id] for figure_id in ordered]
    return [figure for figure in figures if _has_results(folder, figure)]


def _has_results(folder: Path, figure: Figure) -> bool:
    """Return whether a reproduction has all tables that a figure is drawn from."""
    if not figure.suites:  # It is the table of messages per request.
        return (folder / COUNTS).exists()
    return all((folder / suite / RUNS_FILE).exists() for suite in figure.suites)


def expected_figures(folder: Path) -> list[str]:
    """Return the ids of the figures that a reproduction has once it is complete."""
    hardware = hardware_of(folder)
    if hardware is None:
        return evaluation_of(folder).figures_for(quick=is_quick(folder))
    left_out = why_left_out(hardware).keys()
    figure_ids = measured_figures(folder, hardware, quick=is_quick(folder))
    return [name for name in figure_ids if left_out.isdisjoint(FIGURES[name].suites)]


def missing_results_command(folder: Path) -> str:
    """Return the command that adds the missing results to a reproduction."""
    options = known_options(folder)
    command = ["paxoscope", "reproduce"]
    if "evaluation" in options:
        command.append(str(options["evaluation"]))
    if is_quick(folder):
        command.append("--quick")
    backend = options.get("backend")
    if isinstance(backend, str):
        command += ["--backend", backend]
    command += ["--out", str(folder)]
    return shlex.join(command)


def is_quick(folder: Path) -> bool:
    """Return whether a reproduction was made with `--quick`."""
    return known_options(folder).get("quick") is True


def evaluation_of(folder: Path) -> Evaluation:
    """Return the evaluation that was reproduced, or the default one if it is not known."""
    name = str(known_options(folder).get("evaluation"))
    return EVALUATIONS.get(name, EVALUATIONS[DEFAULT])


def opening(folder: Path, figures: Sequence[Figure], others: Sequence[Side] = ()) -> Opening:
    """Return what the report and the dashboard show first. Raises ResultsError.

    `others` are further reproductions, one of which may be shown beside this one.
    """
    side = Side.read(folder)
    other = claim_table.other_side(side, others)
    of_claims = ClaimWarnings()
    summaries = []
    if suites := _suites(figures):
        runs, context = _runs(folder, suites), _context(folder, suites)
        warnings = _warnings(runs, context)
        of_claims = ClaimWarnings.of(side.scores, runs, warnings)
        summaries = group_by_rule_among(warnings, runs, context.suite)
    tables = claim_table.tables(side, other, of_claims.by_claim)
    hardware = hardware_of(folder)
    facts = describe_hardware(hardware, runs_by_suite(folder)) if hardware else []
    tags = [Tag(side.place, "gray", joined(*facts[:2]) or _MODELLED_HOSTS)]
    if is_quick(folder):
        tags.append(_QUICK)
    if tables:
        tags += tables[0].counts
    headline = read_headline(folder, side.scores)
    tags += [
        _warning_tag(summary)
        for summary in summaries
        if summary.name in of_claims.general or rule_name(summary.name) in headline.warnings
    ]
    return Opening(
        title=evaluation_of(folder).title,
        headline=headline,
        tags=tags,
        figures=_main_figures(folder, figures, side, other),
        tables=tables,
        outdated=_outdated_note(side.scores),
        hardware=facts,
        warnings=summaries,
    )


def render(folder: Path, figures: Sequence[Figure]) -> str:
    """Return the report as HTML. Raises ResultsError if results are missing or unreadable."""
    first = opening(folder, figures)
    suites = _suites(figures)
    return html.render(
        "reproduction.html",
        title=f"Paxoscope: {first.title}",
        opening=first,
        about=evaluation_of(folder).about,
        player=player,
        draw_evidence=draw_evidence,
        draw_cost=partial(draw_cost, folder),
        peak_table=peak_table,
        peaks=_peak_rows(folder, suites),
        figures=[_figure_section(folder, figure) for figure in figures],
        provenance=_provenance(_runs(folder, suites), figures) if suites else None,
        commands=provenance.commands(folder),
        suites=suites,
    )


def _warning_tag(summary: RuleSummary) -> Tag:
    colour = "gray" if summary.rule.severity == "note" else "yellow"
    return Tag(rule_name(summary.name), colour, summary.text)


def _suites(figures: Sequence[Figure]) -> list[str]:
    return list(dict.fromkeys(suite for figure in figures for suite in figure.suites))


def _runs(folder: Path, suites: Sequence[str]) -> pd.DataFrame:
    """Return the runs of some suites, of any outcome."""
    return pd.concat([runs_of_suite(folder / suite) for suite in suites], ignore_index=True)


def _context(folder: Path, suites: Sequence[str]) -> SweepContext:
    """Return the context of the `_runs` of some suites."""
    return SweepContext.shared_by([SweepContext.read(folder / suite) for suite in suites])


def _peak_rows(folder: Path, suites: Sequence[str]) -> list[peak_table.PeakRow]:
    with_peaks = (suite for suite in suites if suite in peak_table.SUITES)
    points = {suite: points_of(_runs(folder, [suite])) for suite in with_peaks}
    return peak_table.peak_rows(points, stated_speedups(read_scores(folder)))


def _provenance(runs: pd.DataFrame, figures: Sequence[Figure]) -> Mapping[str, Any]:
    """Return the values with which the template shows how the runs were made."""
    profiles = [str(profile) for profile in runs["profile"].unique()]
    return {
        "runs": len(runs),
        "fit": provenance.fit(runs),
        "profiles": profiles,
        "limits": provenance.limits(runs, profiles),
        "excluded": provenance.excluded_runs(runs, figures),
        "durations": provenance.durations(runs),
        "environment": environment(runs),
    }


def _warnings(runs: pd.DataFrame, context: SweepContext) -> pd.DataFrame:
    """Return the warnings about the valid runs, with the column `suite`.

    Each suite is checked separately. Another section lists the runs that do not count.
    """
    valid = runs[is_valid(runs)]
    by_suite = [
        at_percentile(check_results(rows, context)).assign(suite=suite)
        for suite, rows in valid.groupby("suite", sort=False)
    ]
    no_warnings = check_results(valid.head(0), context)  # It has the columns in any case.
    return pd.concat([no_warnings, *by_suite], ignore_index=True)


# --- The scorecard ------------------------------------------------------------------------------


def _outdated_note(scores: Sequence[Score]) -> str:
    """Return why some verdicts need a rerun, or ""."""
    return " ".join(dict.fromkeys(score["outdated"] for score in scores if "outdated" in score))


# --- Figures ------------------------------------------------------------------------------------


def draw(folder: Path, figure: Figure, **options: Any) -> go.Figure | None:
    """Draw a figure of the evaluation. Return None if it has no valid runs.

    `figure` must have suites. `options` are those of a `View`. Raises ResultsError.
    """
    runs = _runs(folder, figure.suites)
    if not is_valid(runs).any():
        return None
    # The folder of the first suite is enough. A figure of several suites is drawn from the points
    # of `runs` alone, and reads no further tables from a folder.
    sweep = Sweep(runs, _context(folder, figure.suites), folder / figure.suites[0])
    return CATALOGUE[figure.plot].draw_all(sweep, View(**options))


def _main_figures(
    folder: Path, figures: Sequence[Figure], side: Side, other: Side | None
) -> list[MainFigure]:
    """Return the evaluation's main figure and, if there is room beside it, the speedup.

    A client curve comes with its latency, because throughput at a client count says little alone.
    """
    main_figures = []
    if leading := _leading_figure(folder, figures):
        main_figures.append(leading)
        if isinstance(leading.drawn, go.Figure):
            leading.drawn.update_layout(title=None)
            if "xaxis2" in leading.drawn.layout:  # Several panels need the whole width.
                return main_figures
            _fit_into_row(leading.drawn)
        if leading.source and leading.source.plot == _CLIENT_CURVE:
            main_figures += _latency_curve(folder, leading.source)
    if of_claim := draw_main_claim(side, other):
        title, drawn = of_claim
        main_figures.append(MainFigure(title, _fit_into_row(drawn)))
    return main_figures


def _fit_into_row(figure: go.Figure) -> go.Figure:
    """Give a figure the size of its neighbours. Notes above its panel keep their room."""
    margin_above = max(figure.layout.margin.t or 0, _MARGIN_ABOVE)
    return figure.update_layout(_BESIDE_EACH_OTHER, title=None, margin_t=margin_above)


def _latency_curve(folder: Path, client_curve: Figure) -> list[MainFigure]:
    """Return a list with the median latency in the runs of a client curve, or an empty list."""
    figure = client_curve._replace(title="Median latency vs. clients", plot=_LATENCY_CURVE)
    drawn = attempt(CATALOGUE[figure.plot].plot, partial(draw, folder, figure, **_MEDIAN))
    if isinstance(drawn, go.Figure):
        _fit_into_row(drawn)
    title = _title_with_hosts(folder, figure)
    return [] if drawn is None else [MainFigure(title, drawn, figure, _MEDIAN)]


def _leading_figure(folder: Path, figures: Sequence[Figure]) -> MainFigure | None:
    """Return the evaluation's main figure or, if that has no valid runs, the first that has."""
    main_id = evaluation_of(folder).main_figure
    of_runs = (figure for figure in figures if figure.suites)
    for figure in sorted(of_runs, key=lambda figure: figure.figure_id != main_id):
        drawn = attempt(CATALOGUE[figure.plot].plot, partial(draw, folder, figure))
        if drawn is not None:
            return MainFigure(_title_with_hosts(folder, figure), drawn, figure)
    return None


def _title_with_hosts(folder: Path, figure: Figure) -> str:
    """Return a figure's title, with the host count of a load curve. Its neighbour varies that."""
    host_counts = _runs(folder, figure.suites)["replicas"].unique()
    if figure.plot in (_CLIENT_CURVE, _LATENCY_CURVE) and len(host_counts) == 1:
        return f"{figure.title} on {host_counts[0]} hosts"
    return figure.title


def _figure_section(folder: Path, figure: Figure) -> Mapping[str, Any]:
    """Return the values with which the template shows a figure."""
    if not figure.suites:
        return _messages_section(folder, figure)
    runs = _runs(folder, figure.suites)
    counts = is_valid(runs)
    drawn: go.Figure | Failure | None = None
    description = ""
    if counts.any():
        plot = CATALOGUE[figure.plot].plot
        drawn = attempt(plot, partial(draw, folder, figure))
        description = plot.describe(drawn) if isinstance(drawn, go.Figure) else ""
    backends = set(runs["backend"])
    repeats_by_suite = runs.groupby("suite")["repeat"].nunique().tolist()
    return {
        **figure._asdict(),
        "runs": len(runs),
        "repeats": format_span(repeats_by_suite or [0]),
        "places": [place for backend, place in MODELLED_PLACES.items() if backend in backends],
        "profiles": sorted(set(runs["profile"])),
        "excluded": int((~counts).sum()),
        "drawing": drawn,
        "description": description,
    }


def _messages_section(folder: Path, figure: Figure) -> Mapping[str, Any]:
    """Return the values for the table of messages per request, and for an animation of them."""
    table = to_pandas(read_table(folder / COUNTS, folder))
    if evaluation_of(folder) is EVALUATIONS[DEFAULT]:
        table = table[table["protocol"].isin(_PROTOCOLS_OF_PAPER)]
    counts = table.to_dict("records")
    one_request = next(lesson for lesson in LESSONS if lesson.key == _ONE_REQUEST_LESSON)
    recording = player.record(one_request, ["jpaxos", "spaxos"])
    return {**figure._asdict(), "counts": counts, "played": recording, "description": ""}
