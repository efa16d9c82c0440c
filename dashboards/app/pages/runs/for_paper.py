"""The dialog that exports the figure of the page "Runs" for a paper.

It shows the figure as it will be printed, with its caption, its command and its Python code, and
downloads it as PDF, SVG or PNG. The server draws these from the figure's `Recipe`, as the command
does. It never renders a figure that a browser has sent.
"""

from base64 import b64encode
from collections.abc import Callable, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Any

import dash_mantine_components as dmc
from dash import ALL, Dash, Input, Output, State, ctx, dcc, html
from dash.exceptions import PreventUpdate

from dashboards.app import export
from dashboards.app.components import error_alert, note
from dashboards.app.pages.runs import figure_menu, selection_view
from dashboards.app.pages.runs.figure_menu import Selection
from dashboards.export import images
from dashboards.export.recipe import Recipe
from experiments.errors import ExportFailed, InputError, exporting

_USUAL_WIDTH = f"{images.COLUMN_CM:g}cm"

_rendering = Lock()
"""Each image starts a browser, so they are drawn one at a time."""

_WAIT_MAX_S = 2
"""The longest wait for the lock. A waiting request holds one of the server's few threads."""

_PIXELS_MAX = 30_000_000
"""The largest PNG that a visitor can ask for. A whole page of a paper has fewer."""


def dialog() -> Any:
    """Return the dialog, which the menu "Export" opens."""
    width = dmc.TextInput(
        id="paper-width",
        label="Column width",
        description="In cm, mm, in or pt",
        value=_USUAL_WIDTH,
        debounce=500,
        persistence=True,
        w=170,
    )
    buttons = [dmc.Button(kind[1:].upper(), id={"paper": kind}) for kind in images.FORMATS]
    return html.Div(
        [
            dmc.Modal(
                dmc.Stack(
                    [
                        dmc.Group([width, *buttons, dmc.Loader(**_LOADER)], align="end"),
                        html.Div(id="paper-failure"),
                        dmc.Stack(id="paper-content", gap="xs"),
                    ]
                ),
                id=export.PAPER_DIALOG,
                title="This view for a paper",
                size="xl",
                keepMounted=True,
                closeButtonProps={"aria-label": "Close"},
            ),
            dcc.Download(id="paper-file"),
        ]
    )


_LOADER: Any = {"id": "paper-busy", "size": "sm", "display": "none"}


def connect(app: Dash, select: Callable[..., Selection], view: Mapping[str, State]) -> None:
    """Fill the dialog, and send its files. `select` returns the selection for the page's `view`."""

    @app.callback(
        Output("paper-content", "children"),
        inputs={
            "is_open": Input(export.PAPER_DIALOG, "opened"),
            "width": Input("paper-width", "value"),
            **view,
        },
        prevent_initial_call=True,
    )
    def show(is_open: bool, width: str, **shown: Any) -> list[Any]:
        if not is_open:
            return []  # Otherwise the dialog would next open with this figure.
        try:
            return content(select(**shown), width)
        except (InputError, ExportFailed) as error:
            return [error_alert("The figure cannot be exported", str(error))]

    @app.callback(
        output=[Output("paper-file", "data"), Output("paper-failure", "children")],
        inputs={
            "clicks": Input({"paper": ALL}, "n_clicks"),
            "width": State("paper-width", "value"),
            **view,
        },
        running=[(Output("paper-busy", "display"), "block", "none")],
        prevent_initial_call=True,
    )
    def send(clicks: list[int | None], width: str, **shown: Any) -> tuple[Any, Any]:
        if not any(clicks) or not isinstance(ctx.triggered_id, dict):
            raise PreventUpdate
        try:
            return image(select(**shown), width, ctx.triggered_id["paper"]), None
        except (InputError, ExportFailed) as error:
            return None, error_alert("The figure cannot be exported", str(error))


@exporting("the figure")
def content(chosen: Selection, width: str) -> list[Any]:
    """Return the preview, the caption, the command and the code. Raises InputError."""
    chosen, recipe = _recipe(chosen)
    figure = recipe.draw()
    printed = images.for_paper(figure, images.parse_width(width))
    size = {"width": printed.layout.width, "height": printed.layout.height}
    preview = dcc.Graph(figure=printed, config={"staticPlot": True}, style=size)
    command = recipe.command("--width", width.strip(), "--out", f"{recipe.name}.pdf")
    problem = images.size_problem(printed)
    return [
        *([error_alert("The figure is too tall", problem)] if problem else []),
        html.Div(preview, className="paper-preview"),
        *_to_copy("Caption", "paper-caption", recipe.caption(figure), "text"),
        *_to_copy("Command", "paper-command", command, "bash"),
        *_to_copy("Python", "paper-code", figure_menu.code(chosen, recipe.name), "python"),
    ]


@exporting("the figure")
def image(chosen: Selection, width: str, ending: str) -> dict[str, Any]:
    """Return a file with this ending, as `dcc.Download` takes it. Raises InputError."""
    if ending not in images.FORMATS:
        raise InputError(f"format {ending!r}: must be one of {', '.join(images.FORMATS)}")
    _, recipe = _recipe(chosen)
    figure, width_cm = recipe.draw(), images.parse_width(width)
    if ending == ".png" and images.pixels(images.for_paper(figure, width_cm)) > _PIXELS_MAX:
        advice = "make it narrower, choose PDF or SVG, or use the command"
        raise InputError(f"the PNG would have more than {_PIXELS_MAX:,} pixels; {advice}")
    if not _rendering.acquire(timeout=_WAIT_MAX_S):
        raise InputError("another figure is being exported; try again in a moment")
    try:
        with TemporaryDirectory() as folder:
            path = Path(folder, recipe.name + ending)
            images.save({path: figure}, width_cm)
            encoded = b64encode(path.read_bytes()).decode()
    finally:
        _rendering.release()
    return {"content": encoded, "filename": path.name, "base64": True}


def _recipe(chosen: Selection) -> tuple[Selection, Recipe]:
    """Return the selection that the page has drawn, and its recipe."""
    drawing = selection_view.drawing(chosen)
    if isinstance(drawing, str):
        raise InputError(drawing)
    return drawing.chosen, figure_menu.recipe(drawing.chosen, drawing.name)


def _to_copy(title: str, text_id: str, text: str, language: str) -> list[Any]:
    return [note(title), dmc.CodeHighlight(id=text_id, code=text, language=language)]
