"""Shares a figure as a link, an image, data or Python code."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import dash_mantine_components as dmc
import numpy as np
import pandas as pd
from dash import ALL, ClientsideFunction, Dash, Input, Output, State, dcc, html

from dashboards.style.markup import plain_text, plain_values

_ITEMS = {
    "link": "Copy link",
    "png": "Image (PNG)",
    "svg": "Image (SVG)",
    "csv": "Data (CSV)",
    "code": "Python code",
}


def menu(name: str, *, has_code: bool) -> Any:
    """Return the menu "Share" of the graph with the id {"graph": name}."""
    label = {"aria-label": f"Share the figure {name}"}
    button = dmc.Button("Share", id={"share": name}, size="compact-xs", variant="default", **label)
    items = [
        dmc.MenuItem(text, id={"graph": name, "take": take})
        for take, text in _ITEMS.items()
        if has_code or take != "code"
    ]
    return dmc.Menu([dmc.MenuTarget(button), dmc.MenuDropdown(items)], position="bottom-end")


def shared_components() -> Any:
    """Return the components that all these menus share. Every page needs them once."""
    return html.Div(
        [
            dcc.Store(id="export-data"),
            dcc.Download(id="export-file"),
            dmc.Modal(
                dmc.CodeHighlight(id="export-code", code="", language="python"),
                id="export-shown",
                title="Python that draws this figure",
                size="xl",
            ),
        ]
    )


def connect(app: Dash) -> None:
    """Register the callbacks of the menus."""
    app.clientside_callback(
        ClientsideFunction("paxoscope", "take"),
        Output("export-data", "data"),
        Output("export-code", "code"),
        Output("export-shown", "opened"),
        Input({"graph": ALL, "take": ALL}, "n_clicks"),
        State({"graph": ALL}, "figure"),
        State({"code": ALL}, "data"),
        prevent_initial_call=True,
    )

    @app.callback(
        Output("export-file", "data"), Input("export-data", "data"), prevent_initial_call=True
    )
    def send(exported: Mapping[str, Any]) -> dict[str, str]:
        content = to_csv(figure_to_table(exported["figure"]))
        return {"content": content, "filename": f"{exported['name']}.csv", "type": "text/csv"}


# --- Code ---------------------------------------------------------------------------------------


def figure_code(
    folders: Mapping[Path, str], name: str, run_ids: Sequence[str] = (), **options: object
) -> str:
    """Return a program that draws a figure from some or all runs of folders, by the public API.

    `folders` have a name that precedes those of their cases, or "".
    """
    paths = {str(folder.absolute()): case for folder, case in folders.items()}
    lines = ["import paxoscope", "", f"results = paxoscope.load({next(iter(paths))!r})"]
    if len(paths) > 1:
        lines = ["import pandas as pd", "", *lines, "parts = []"]
        for path, case in paths.items():
            named = (
                f""".assign(case=lambda r: ({f"{case}, "!r} + r["case"]).str.removesuffix(", "))"""
            )
            lines.append(f"parts.append(paxoscope.runs({path!r}){named * bool(case)})")
        lines.append(
            "results = paxoscope.Results(results.folder, pd.concat(parts, ignore_index=True))"
        )
    if run_ids:
        lines.append(f'runs = results.runs[results.runs["run_id"].isin({[*run_ids]!r})]')
        lines.append("results = paxoscope.Results(results.folder, runs)")
    arguments = ", ".join([repr(name), *(f"{key}={value!r}" for key, value in options.items())])
    return "\n".join([*lines, f"figure = results.figure({arguments})", "figure.show()", ""])


# --- Data as a table ----------------------------------------------------------------------------

Json = Mapping[str, Any]


def figure_to_table(figure: Json) -> pd.DataFrame:
    """Return the points of a figure, given as `plotly.graph_objects.Figure.to_dict` returns it.

    Columns: `panel` if there are several; `trace`, the name in the legend; one for each axis, named
    by its title; `<title>, low` and `<title>, high` if there are error bars. Entries of the legend
    and numbers written on bars are left out.
    """
    traces = [trace for trace in figure["data"] if trace.get("mode") != "text"]
    panels = list(dict.fromkeys(map(_axes_of, traces)))
    tables = []
    for trace in traces:
        table = _points(trace, figure["layout"])
        table.insert(0, "trace", plain_text(trace.get("name") or ""))
        if len(panels) > 1:
            panel = _panel_title(figure["layout"], *_axes_of(trace))
            table.insert(0, "panel", panel or str(1 + panels.index(_axes_of(trace))))
        tables.append(table)
    return pd.concat(tables, ignore_index=True) if tables else pd.DataFrame(columns=["trace"])


def to_csv(table: pd.DataFrame) -> str:
    """Return a table as CSV. Texts that a spreadsheet would run as formulas are escaped."""
    return table.map(_escape_formula).to_csv(index=False)


def _escape_formula(cell: object) -> object:
    is_formula = isinstance(cell, str) and cell.startswith(("=", "+", "-", "@", "\t", "\r"))
    return f"'{cell}" if is_formula else cell


# --- Points -------------------------------------------------------------------------------------


def _points(trace: Json, layout: Json) -> pd.DataFrame:
    """Return the points of a trace, without those that have no coordinates."""
    axes = _axes_of(trace)
    x_title, y_title = (_title(layout, axis) or axis[0] for axis in axes)
    x, y = (plain_values(trace.get(key, [])) for key in "xy")
    if trace["type"] == "heatmap":
        scale = plain_text(trace.get("colorbar", {}).get("title", {}).get("text", ""))
        cells = {x_title: np.tile(x, len(y)), y_title: np.repeat(y, len(x))}
        return pd.DataFrame(cells | {scale or "z": plain_values(trace["z"]).ravel()})
    table = pd.DataFrame(_columns(trace, "x", x_title, x) | _columns(trace, "y", y_title, y))
    return table.dropna(subset=[x_title, y_title], how="all")


def _columns(trace: Json, axis: str, title: str, values: Any) -> dict[str, Any]:
    """Return the column of an axis and, if it has error bars, those of their ends."""
    bars = trace.get(f"error_{axis}", {})
    if "array" not in bars or not bars.get("visible", True):
        return {title: values}
    above = plain_values(bars["array"])
    below = plain_values(bars.get("arrayminus", bars["array"]))
    return {title: values, f"{title}, low": values - below, f"{title}, high": values + above}


# --- Axes ---------------------------------------------------------------------------------------


def _axes_of(trace: Json) -> tuple[str, str]:
    """Return the layout's keys for the axes of a trace, such as `xaxis2` for `x2`."""
    x, y = (trace.get(f"{key}axis") or key for key in "xy")
    return f"xaxis{x[1:]}", f"yaxis{y[1:]}"


def _title(layout: Json, axis: str) -> str:
    """Return the title of an axis, or of one that it matches, since inner axes have no title."""
    axes: dict[str, Any] = {axis: {}}
    axes |= {key: each for key, each in layout.items() if key.startswith(axis[:5])}
    group = {key: each.get("matches") or key.replace("axis", "") for key, each in axes.items()}
    alike = [axis, *(key for key in axes if group[key] == group[axis])]
    titles = (axes[key].get("title", {}).get("text") for key in alike)
    return plain_text(next(filter(None, titles), ""))


def _panel_title(layout: Json, x_axis: str, y_axis: str) -> str:
    """Return the title above a panel, or an empty text."""
    left, right = layout.get(x_axis, {}).get("domain", (0, 1))
    top = layout.get(y_axis, {}).get("domain", (0, 1))[1]
    for note in layout.get("annotations", ()):
        if note.get("yref") == "paper" and np.allclose(
            (note["x"], note["y"]), ((left + right) / 2, top)
        ):
            return plain_text(note["text"])
    return ""
