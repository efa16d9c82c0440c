"""The dialog that exports a page's figure for a paper.

It shows the figure as it will be printed, with its caption and what draws it again, and downloads
it as PDF, SVG or PNG. The server draws these from the page's view. It never renders a figure that a
browser has sent.
"""

from base64 import b64encode
from collections.abc import Callable, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Any, NamedTuple

import dash_mantine_components as dmc
import plotly.graph_objects as go
from dash import ALL, Dash, Input, Output, State, ctx, dcc, html
from dash.exceptions import PreventUpdate

from dashboards.app.components import error_alert, note
from dashboards.export import images
from experiments.errors import ExportFailed, InputError, exporting

_USUAL_WIDTH = f"{images.COLUMN_CM:g}cm"

_rendering = Lock()
"""Each image starts a browser, so they are drawn one at a time."""

_WAIT_MAX_S = 2
"""The longest wait for the lock. A waiting request holds one of the server's few threads."""

_PIXELS_MAX = 30_000_000
"""The largest PNG that a visitor can ask for. A whole page of a paper has fewer."""


class PaperFigure(NamedTuple):
    """A figure with its caption, and the Python code that draws it."""

    name: str
    figure: go.Figure
    caption: str
    code: str
    command: Callable[..., str] | None = None
    """Returns the command that draws it, given its last arguments."""


class PaperDialog(NamedTuple):
    """The dialog of one page. The ids of its components begin with `prefix`."""

    prefix: str

    @property
    def id(self) -> str:
        """The id of the dialog, which the menu "Export" opens."""
        return f"{self.prefix}-dialog"

    def layout(self) -> Any:
        """Return the closed dialog."""
        width = dmc.TextInput(
            id=f"{self.prefix}-width",
            label="Column width",
            description="In cm, mm, in or pt",
            value=_USUAL_WIDTH,
            debounce=500,
            persistence=True,
            w=170,
        )
        buttons = [dmc.Button(kind[1:].upper(), id={self.prefix: kind}) for kind in images.FORMATS]
        loader: Any = {"id": f"{self.prefix}-busy", "size": "sm", "display": "none"}
        parts = [
            dmc.Group([width, *buttons, dmc.Loader(**loader)], align="end"),
            html.Div(id=f"{self.prefix}-failure", className="paper-failure"),
            dmc.Stack(id=f"{self.prefix}-content", gap="xs", className="paper-content"),
        ]
        modal = dmc.Modal(
            dmc.Stack(parts),
            id=self.id,
            title="This view for a paper",
            size="xl",
            closeButtonProps={"aria-label": "Close"},
        )
        return html.Div([modal, dcc.Download(id=f"{self.prefix}-file")])

    def connect(
        self, app: Dash, draw: Callable[..., PaperFigure], view: Mapping[str, State]
    ) -> None:
        """Fill the dialog, and send its files. `draw` takes the values of the page's `view`."""
        prefix, draw = self.prefix, exporting("the figure")(draw)

        @app.callback(
            Output(f"{prefix}-content", "children"),
            inputs={
                "is_open": Input(self.id, "opened"),
                "width": Input(f"{prefix}-width", "value"),
                **view,
            },
            prevent_initial_call=True,
        )
        def show(is_open: bool, width: str, **shown: Any) -> list[Any]:
            if not is_open:
                return []  # Otherwise the dialog would next open with this figure.
            try:
                return self.content(draw(**shown), width)
            except (InputError, ExportFailed) as error:
                return [error_alert("The figure cannot be exported", str(error))]

        @app.callback(
            output=[Output(f"{prefix}-file", "data"), Output(f"{prefix}-failure", "children")],
            inputs={
                "clicks": Input({prefix: ALL}, "n_clicks"),
                "width": State(f"{prefix}-width", "value"),
                **view,
            },
            running=[(Output(f"{prefix}-busy", "display"), "block", "none")],
            prevent_initial_call=True,
        )
        def send(clicks: list[int | None], width: str, **shown: Any) -> tuple[Any, Any]:
            if not any(clicks) or not isinstance(ctx.triggered_id, dict):
                raise PreventUpdate
            try:
                return image(draw(**shown), width, ctx.triggered_id[prefix]), None
            except (InputError, ExportFailed) as error:
                return None, error_alert("The figure cannot be exported", str(error))

    @exporting("the figure")
    def content(self, drawn: PaperFigure, width: str) -> list[Any]:
        """Return the preview, the caption, the command and the code. Raises InputError."""
        printed = images.for_paper(drawn.figure, images.parse_width(width))
        size = {"width": printed.layout.width, "height": printed.layout.height}
        preview = dcc.Graph(figure=printed, config={"staticPlot": True}, style=size)
        problem = images.size_problem(printed)
        parts = [error_alert("The figure is too tall", problem)] if problem else []
        parts.append(html.Div(preview, className="paper-preview"))
        parts += self._to_copy("Caption", "caption", drawn.caption, "text")
        if drawn.command:
            command = drawn.command("--width", width.strip(), "--out", f"{drawn.name}.pdf")
            parts += self._to_copy("Command", "command", command, "bash")
        return [*parts, *self._to_copy("Python", "code", drawn.code, "python")]

    def _to_copy(self, title: str, name: str, text: str, language: str) -> list[Any]:
        code = dmc.CodeHighlight(id=f"{self.prefix}-{name}", code=text, language=language)
        return [note(title), code]


@exporting("the figure")
def image(drawn: PaperFigure, width: str, ending: str) -> dict[str, Any]:
    """Return a file with this ending, as `dcc.Download` takes it. Raises InputError."""
    if ending not in images.FORMATS:
        raise InputError(f"format {ending!r}: must be one of {', '.join(images.FORMATS)}")
    width_cm = images.parse_width(width)
    if ending == ".png" and images.pixels(images.for_paper(drawn.figure, width_cm)) > _PIXELS_MAX:
        advice = "make it narrower, choose PDF or SVG, or use the code"
        raise InputError(f"the PNG would have more than {_PIXELS_MAX:,} pixels; {advice}")
    if not _rendering.acquire(timeout=_WAIT_MAX_S):
        raise InputError("another figure is being exported; try again in a moment")
    try:
        with TemporaryDirectory() as folder:
            path = Path(folder, drawn.name + ending)
            images.save({path: drawn.figure}, width_cm)
            encoded = b64encode(path.read_bytes()).decode()
    finally:
        _rendering.release()
    return {"content": encoded, "filename": path.name, "base64": True}
