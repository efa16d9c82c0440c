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

_PAPER_OF_RESULTS = {"result-paper": "For a paper (PDF)"}
_PAPER_OF_RUNS = {"paper": "For a paper (PDF, SVG, PNG)"}
"""The items that open a page's `PaperDialog`, by its prefix."""

_ITEMS_OF_RUNS = {
    "link": _ITEMS["link"],
    **_PAPER_OF_RUNS,
    "csv": _ITEMS["csv"],
    "code": _ITEMS["code"],
}


def menu(name: str, *, has_code: bool, is_of_view: bool = False) -> Any:
    """Return the menu "Export" of the graph with the id {"graph": name}.

    `is_of_view` says whether it is a figure of the view on "Results".
    """
    label = {"aria-label": f"Export the figure {name}"}
    button = dmc.Button("Export", id={"share": name}, size="compact-xs", variant="default", **label)
    offered = _ITEMS_OF_RUNS if name == "runs" else _ITEMS
    if is_of_view:
        offered = offered | _PAPER_OF_RESULTS
    items = [
        dmc.MenuItem(text, id={"graph": name, "take": kind})
        for kind, text in offered.items()
        if has_code or kind != "code"
    ]
    return dmc.Menu([dmc.MenuTarget(button), dmc.MenuDropdown(items)], position="bottom-end")


def page_menu(files: Mapping[str, str], graphs: Mapping[str, str], table_code: str = "") -> Any:
    """Return one menu for the page "Results".

    `files` maps download labels to paths, and `graphs` maps graph names to titles.
    """
    items = [
        dmc.MenuItem(text, id=view_link_id(text), href=prefix.address(path), refresh=True)
        for text, path in files.items()
    ]
    if table_code:
        items.append(dmc.MenuItem("Table (Python)", id={"graph": "table", "take": "code"}))
    first = next(iter(graphs), "")
    if first:
        items.append(dmc.MenuItem(_ITEMS["link"], id={"graph": first, "take": "link"}))
    for name, title in graphs.items():
        items += [dmc.MenuDivider(), dmc.MenuLabel(title)]
        items += [
            dmc.MenuItem(text, id={"graph": name, "take": kind})
            for kind, text in (_ITEMS | _PAPER_OF_RESULTS).items()
            if kind != "link"
        ]
    button = dmc.Button("Export", id={"share": first}, variant="default")
    dropdown = dmc.MenuDropdown(items, mah="80vh", style={"overflowY": "auto"})
    whole = dmc.Menu([dmc.MenuTarget(button), dropdown], position="bottom-end")
    return html.Div([whole, dcc.Store(id={"table-code": "table"}, data=table_code)])


def view_link_id(name: Any) -> dict[str, Any]:
    """Return the id of a link that has the page's view. `results.js` keeps its switches current."""
    return {"view-link": name}


def shared_components() -> Any:
    """Return the components that all these menus share. Every page needs them once."""
    return html.Div(
        [
            dcc.Store(id="export-data"),
            dcc.Download(id="export-file"),
            dmc.Modal(
                dmc.CodeHighlight(id="export-code", code="", language="python"),
                id="export-shown",
                title="Python code",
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
        State({"table-code": ALL}, "data"),
        State("templates", "data"),
        prevent_initial_call=True,
    )

    @app.callback(
        Output("export-file", "data"), Input("export-data", "data"), prevent_initial_call=True
    )
    def send_csv(exported: Mapping[str, Any]) -> dict[str, str]:
        content = to_csv(figure_to_table(exported["figure"]))
        return {"content": content, "filename": f"{exported['name']}.csv", "type": "text/csv"}
