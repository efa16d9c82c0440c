"""The menu "Export" of the page "Results", and its figures for a paper."""

from functools import partial
from typing import Any

from dash import Dash, State, dcc

from dashboards.app import export, result_views
from dashboards.app.figure_code import choice_code, table_code
from dashboards.app.pages.result_figures import graph_name
from dashboards.app.paper_dialog import PaperDialog, PaperFigure
from dashboards.app.result_index import ResultIndex
from dashboards.export import captions
from dashboards.figures.failures import Failure
from dashboards.report.shown_sweep import ShownSweep
from experiments.errors import InputError

_DIALOG = PaperDialog("result-paper")

_WANTED = "result-paper-wanted"
"""The store in which `paxoscope.take` puts the name of a graph, and the query of the page."""


def menu(shown: ShownSweep) -> Any:
    """Return the menu of the report, the table and the first screen's figures."""
    files = {"Report (HTML)": result_views.report_address(shown.view)}
    if not shown.has_points:
        return export.page_menu(files, {})
    files["Table (CSV)"] = result_views.table_address(shown.view, "csv")
    files["Table (LaTeX)"] = result_views.table_address(shown.view, "tex")
    plots = [
        place.choice.plot for place, drawn in shown.first_figures if not isinstance(drawn, Failure)
    ]
    graphs = {graph_name(plot): plot.title for plot in plots}
    return export.page_menu(files, graphs, table_code(shown))


def dialog() -> list[Any]:
    """Return the dialog that exports a figure for a paper."""
    return [_DIALOG.layout(), dcc.Store(id=_WANTED)]


def connect(app: Dash, results: ResultIndex) -> None:
    """Fill the dialog, and send its files."""
    _DIALOG.connect(app, partial(_wanted_figure, results), {"wanted": State(_WANTED, "data")})


def paper_figure(shown: ShownSweep, name: str) -> PaperFigure:
    """Return the shown figure of a name, with its conditions in the caption. Raises InputError."""
    choice = shown.figure_choice(name)
    sweep = shown.sweep_of(choice)
    figure = choice.draw(sweep)
    if isinstance(figure, Failure):
        raise InputError(f"{figure.heading}. {figure.reason}")
    captions.take_notes(figure)
    caption = captions.of_sweep_figure(choice.plot, figure, sweep)
    return PaperFigure(name, figure, caption, choice_code(sweep, choice))


def _wanted_figure(results: ResultIndex, wanted: dict[str, str] | None) -> PaperFigure:
    if not wanted:
        raise InputError("choose a figure in the menu Export")
    shown = result_views.on_page(results, result_views.view_of(results, wanted["query"]))
    return paper_figure(shown, wanted["graph"].replace("-", "_"))
