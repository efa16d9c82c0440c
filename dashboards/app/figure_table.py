"""Turns the points of a Plotly figure into a table, and writes tables as CSV."""

from collections.abc import Mapping
from typing import Any

import numpy as np
import pandas as pd

from experiments.text import plain_text, plain_values

Json = Mapping[str, Any]


def figure_to_table(figure: Json) -> pd.DataFrame:
    """Return the points of a figure, given as `plotly.graph_objects.Figure.to_dict` returns it.

    Columns: each setting whose value the figure prints; `panel` if there are several; `trace`,
    the name in the legend; one for each axis, named by its title; `<title>, low` and
    `<title>, high` if there are error bars; `marks` if a value is interpolated. Entries of the
    legend, guide lines and numbers written on bars are left out.
    A figure whose coordinates mean nothing records its own `table`.
    """
    if rows := _facts(figure["layout"]).get("table"):
        return pd.DataFrame(rows)
    traces = [trace for trace in figure["data"] if not _is_decoration(trace)]
    panels = list(dict.fromkeys(map(_axes_of, traces)))  # A panel is a pair of axes.
    tables = []
    for trace in traces:
        table = _trace_points(trace, figure["layout"])
        table.insert(0, "trace", _trace_name(trace, figure["layout"]))
        if len(panels) > 1:
            axes = _axes_of(trace)
            number = 1 + panels.index(axes)
            table.insert(0, "panel", _panel_title(figure["layout"], *axes) or str(number))
        for printed in reversed(_facts(figure["layout"]).get("printed", ())):
            table.insert(0, printed["setting"], printed["value"])
        tables.append(table)
    return pd.concat(tables, ignore_index=True) if tables else pd.DataFrame(columns=["trace"])


def to_csv(table: pd.DataFrame) -> str:
    """Return a table as CSV for spreadsheets, with formulas escaped.

    Without the byte-order mark, Excel does not read the file as UTF-8 and garbles the marks.
    """
    return "\N{BYTE ORDER MARK}" + table.map(_escape_formula).to_csv(index=False)


def _escape_formula(cell: object) -> object:
    is_formula = isinstance(cell, str) and cell.startswith(("=", "+", "-", "@", "\t", "\r"))
    return f"'{cell}" if is_formula else cell


def _trace_name(trace: Json, layout: Json) -> str:
    """Return a trace's name. Beside a further percentile, a curve also names its own."""
    name, measure = trace.get("name") or "", _facts(layout).get("main_measure")
    is_main = measure and name == trace.get("legendgroup")
    return plain_text(f"{name}, {measure}" if is_main else name)


def _is_decoration(trace: Json) -> bool:
    """Return whether a trace is only a reading aid: a label, a guide or an empty panel's filler.

    Lines and markers without hover labels are guides, unless they have `marks` as data has.
    """
    is_inert = trace["type"] == "scatter" and trace.get("hoverinfo") == "skip"
    return trace.get("mode") == "text" or (is_inert and not _has_marks(trace))


def _has_marks(trace: Json) -> bool:
    return isinstance(trace.get("meta"), list | tuple)


def _trace_points(trace: Json, layout: Json) -> pd.DataFrame:
    """Return the points of a trace, without those that have no coordinates."""
    x_axis, y_axis = _axes_of(trace)
    x_title = _axis_title(layout, x_axis) or "x"
    y_title = _axis_title(layout, y_axis) or "y"
    x = plain_values(trace.get("x", []))
    y = plain_values(trace.get("y", []))
    if trace["type"] == "heatmap":
        z_title = plain_text(trace.get("colorbar", {}).get("title", {}).get("text", "")) or "z"
        z = plain_values(trace["z"]).ravel()
        return pd.DataFrame(
            {x_title: np.tile(x, len(y)), y_title: np.repeat(y, len(x)), z_title: z}
        )
    x_columns = _axis_columns(trace, "x", x_title, x)
    y_columns = _axis_columns(trace, "y", y_title, y)
    marks = {"marks": trace["meta"]} if _has_marks(trace) else {}
    table = pd.DataFrame(x_columns | y_columns | marks)
    return table.dropna(subset=[x_title, y_title], how="all")


def _axis_columns(trace: Json, axis: str, title: str, values: Any) -> dict[str, Any]:
    """Return a column with the `values` on an axis, and two with the ends of any error bars."""
    bars = trace.get(f"error_{axis}", {})
    if "array" not in bars or not bars.get("visible", True):
        return {title: values}
    above = plain_values(bars["array"])
    below = plain_values(bars.get("arrayminus", bars["array"]))
    return {title: values, f"{title}, low": values - below, f"{title}, high": values + above}


def _axes_of(trace: Json) -> tuple[str, str]:
    """Return the keys of a trace's axes in the layout. The axis `x2` has the key `xaxis2`."""
    x_number = (trace.get("xaxis") or "x").removeprefix("x")
    y_number = (trace.get("yaxis") or "y").removeprefix("y")
    return f"xaxis{x_number}", f"yaxis{y_number}"


def _facts(layout: Json) -> Json:
    """Return `grid.facts_of` a figure."""
    meta = layout.get("meta")
    return meta if isinstance(meta, Mapping) else {}


def _panel_with(layout: Json, axis: str) -> Json | None:
    """Return the figure's metadata for the panel of an axis such as `yaxis2`, if any."""
    panels = _facts(layout).get("panels", ())
    return next((each for each in panels if each[axis[:5]] == axis.replace("axis", "")), None)


def _axis_title(layout: Json, axis: str) -> str:
    """Return the title of an axis, or "".

    Inner panels have no axis titles, so they take the title of an axis with the same scale.
    """
    if panel := _panel_with(layout, axis):
        return str(panel[f"{axis[0]}_title"])
    direction = "xaxis" if axis.startswith("x") else "yaxis"
    parallel = [key for key in layout if key.startswith(direction)]
    same_scale = [key for key in parallel if _scale_of(layout, key) == _scale_of(layout, axis)]
    for key in (axis, *same_scale):
        if title := layout.get(key, {}).get("title", {}).get("text"):
            return plain_text(title)
    return ""


def _scale_of(layout: Json, axis: str) -> str:
    """Return the short name, such as `x2`, of the axis that determines the scale of `axis`.

    That is the axis to which Plotly's option `matches` ties it, or else `axis` itself.
    """
    own_name = axis.replace("axis", "")
    return str(layout.get(axis, {}).get("matches") or own_name)


def _panel_title(layout: Json, x_axis: str, y_axis: str) -> str:
    """Return the title of a panel, or "". It is the annotation at the middle of the upper edge."""
    if panel := _panel_with(layout, x_axis):
        return str(panel["title"])
    left, right = layout.get(x_axis, {}).get("domain", (0, 1))
    _, top = layout.get(y_axis, {}).get("domain", (0, 1))
    top_middle = ((left + right) / 2, top)
    for annotation in layout.get("annotations", ()):
        if annotation.get("yref") != "paper":  # Its position is not relative to the whole figure.
            continue
        if np.allclose((annotation["x"], annotation["y"]), top_middle):
            return plain_text(annotation["text"])
    return ""
