"""Exports the figure of the page "Runs" for a paper. Its `Recipe` draws it, as the command does."""

from collections.abc import Callable, Mapping
from typing import Any

from dash import Dash, State

from dashboards.app.pages.runs import figure_menu, selection_view
from dashboards.app.pages.runs.figure_menu import Selection
from dashboards.app.paper_dialog import PaperDialog, PaperFigure
from experiments.errors import InputError

_DIALOG = PaperDialog("paper")


def dialog() -> Any:
    """Return the dialog, which the menu "Export" opens."""
    return _DIALOG.layout()


def connect(app: Dash, select: Callable[..., Selection], view: Mapping[str, State]) -> None:
    """Fill the dialog, and send its files. `select` returns the selection for the page's `view`."""
    _DIALOG.connect(app, lambda **shown: paper_figure(select(**shown)), view)


def paper_figure(chosen: Selection) -> PaperFigure:
    """Return the figure that the page has drawn. Raises InputError if there is none."""
    drawing = selection_view.drawing(chosen)
    if isinstance(drawing, str):
        raise InputError(drawing)
    recipe = figure_menu.recipe(drawing.chosen, drawing.name)
    figure, code = recipe.draw(), figure_menu.code(drawing.chosen, recipe.name)
    return PaperFigure(recipe.name, figure, recipe.caption(figure), code, recipe.command)
