"""The menu "Export", which exports a figure as a link, an image, data or Python code.

The JavaScript function `paxoscope.take` handles every click in the browser. Only for CSV does it
need the server: it puts the figure into the store `export-data`, and `send_csv` converts it.
"""

from collections.abc import Mapping
from typing import Any

import dash_mantine_components as dmc
from dash import ALL, ClientsideFunction, Dash, Input, Output, State, dcc, html

from dashboards.app import prefix
from dashboards.app.figure_table import figure_to_table, to_csv

_ITEMS = {
    "link": "Copy link",
    "png": "Image (PNG)",
    "svg": "Image (SVG)",
    "csv": "Data (CSV)",
    "code": "Python code",
}

PAPER_DIALOG = "paper-dialog"
"""The id of the "Runs" page's dialog, whose print images the server draws."""

_ITEMS_OF_RUNS = {
    "link": _ITEMS["link"],
    PAPER_DIALOG: "For a paper (PDF, SVG, PNG)",
    "csv": _ITEMS["csv"],
    "code": _ITEMS["code"],
}


def menu(name: str, *, has_code: bool) -> Any:
    """Return the menu "Export" of the graph with the id {"graph": name}."""
    label = {"aria-label": f"Export the figure {name}"}
    button = dmc.Button("Export", id={"share": name}, size="compact-xs", variant="default", **label)
    offered = _ITEMS_OF_RUNS if name == "runs" else _ITEMS
    items = [
        dmc.MenuItem(text, id={"graph": name, "take": kind})
        for kind, text in offered.items()
        if has_code or kind != "code"
    ]
    return dmc.Menu([dmc.MenuTarget(button), dmc.MenuDropdown(items)], position="bottom-end")


def page_menu(files: Mapping[str, str], graphs: Mapping[str, str]) -> Any:
    """Return one menu for a whole page.

    `files` maps download labels to paths, and `graphs` maps graph names to titles.
    """
    items = [
        dmc.MenuItem(text, href=prefix.address(path), refresh=True) for text, path in files.items()
    ]
    first = next(iter(graphs), "")
    if first:
        items.append(dmc.MenuItem(_ITEMS["link"], id={"graph": first, "take": "link"}))
    for name, title in graphs.items():
        items += [dmc.MenuDivider(), dmc.MenuLabel(title)]
        kinds = [kind for kind in _ITEMS if kind != "link"]
        items += [dmc.MenuItem(_ITEMS[kind], id={"graph": name, "take": kind}) for kind in kinds]
    button = dmc.Button("Export", id={"share": first}, variant="default")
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
    def send_csv(exported: Mapping[str, Any]) -> dict[str, str]:
        content = to_csv(figure_to_table(exported["figure"]))
        return {"content": content, "filename": f"{exported['name']}.csv", "type": "text/csv"}
