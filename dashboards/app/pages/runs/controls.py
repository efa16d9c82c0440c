"""The controls above the figure of the page "Runs", which choose the figure and its view.

Each control sets one field of `RunsState`. The function `choose` of `assets/view.js` collects them
in the store `runs-choices`. Each printed setting has an extra selector, which changes the filter.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from typing import Any

import dash_mantine_components as dmc
import plotly.graph_objects as go
from dash import ALL, ClientsideFunction, Dash, Input, Output, State, dcc, html

from dashboards.app import prefix
from dashboards.app.components import report_address, report_link, select, switch
from dashboards.app.pages.runs.figure_menu import (
    CUSTOM,
    Selection,
    can_draw,
    select_figure,
    swept_points,
    takes_percentile,
)
from dashboards.app.pages.runs.filters import filter_text
from dashboards.app.pages.runs_state import (
    ALL_SETTINGS,
    LINEAR,
    LOGARITHMIC,
    METRICS,
    SETTINGS,
    RunsState,
)
from dashboards.app.result_index import ResultIndex
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.curves import LATENCIES
from dashboards.figures.drawing.grid import facts_of
from experiments.storage import read_notes
from experiments.suite import DECLARED
from experiments.text import setting_heading

_LABELS = {
    "figure": "Figure",
    "y": "Vertical axis",
    "x_axis": "Horizontal axis",
    "columns": "Panel columns",
    "rows": "Panel rows",
    "percentile": "Latency percentile",
    "x_scale": "Horizontal scale",
    "y_scale": "Vertical scale",
    "where": "Filter",
}

CHOICES = tuple(_LABELS)
"""The fields of `RunsState` that have a control with the id {"choice": field}."""

SETTINGS_SWITCH = {"choice": "settings"}

_OF_LAYOUT = {
    "x_axis": "x",
    "columns": "columns",
    "rows": "rows",
    "x_scale": "log_x",
    "y_scale": "log_y",
}
"""The choices that apply only to some figures, each with its field of a `View`."""

ADAPTED = {
    "y": ("display",),
    **dict.fromkeys((*_OF_LAYOUT, "percentile"), ("disabled",)),
    "x_axis": ("data", "label", "disabled"),
}
"""The properties of each control that depend on the figure. `adapted` has their values."""

_AUTOMATIC = {"": "automatic"}
_SCALES = {**_AUTOMATIC, LINEAR: "linear", LOGARITHMIC: "logarithmic"}
_MENU = {"width": "min(340px, 92vw)", "position": "bottom-start"}


def layout(results: ResultIndex, state: RunsState) -> list[Any]:
    """Return the controls for the folders of a state, set to its choices."""
    points = results.points(state.folders)
    offered = options(results, state)
    name = select_figure(state, points) if len(points) else ""
    values = asdict(state) | {"figure": name}
    properties = adapted(results, state, name)
    controls = []
    for key in CHOICES[:-1]:
        value = values[key] if values[key] in offered[key] else ""
        control = _select({"choice": key}, _LABELS[key], offered[key], value)
        for attribute, setting in properties.get(key, {}).items():
            setattr(control, attribute, setting)
        controls.append(control)
    figure, *of_view = controls
    sweeps = _rerun_first(results, state.folders)
    report = _report_button(results, sweeps)
    selected: dict[str, Any] = {"data-folders": json.dumps(sweeps)}  # For `sweep_selection.js`.
    return [
        dmc.Group([figure, _filter(results, state), *report], className="choice-of-figure"),
        dmc.Group(of_view, className="choice-of-view"),
        dcc.Store(id="runs-offered", data=offered),
        html.Div(id="runs-sweeps", hidden=True, **selected),
    ]


def connect(app: Dash) -> None:
    """Keep the store `runs-choices` up to date."""
    app.clientside_callback(
        ClientsideFunction("view", "choose"),
        Output("runs-choices", "data"),
        Input({"choice": ALL}, "value"),
        Input({"printed": ALL, "drawn": ALL}, "value"),
        State("runs-choices", "data"),
        prevent_initial_call=True,
    )


def choices_of(state: RunsState) -> dict[str, Any]:
    """Return the content of the store `runs-choices` for a state."""
    return {key: getattr(state, key) for key in (*CHOICES, "settings")}


def settings_switch(state: RunsState) -> Any:
    """Return the table's switch for the settings that Paxoscope chose."""
    names = {"": "Asked settings", ALL_SETTINGS: "All settings"}
    control = switch(SETTINGS_SWITCH, "Settings in the table", names, state.settings)
    control.style = {"position": "relative", "inset": "auto"}  # It is in no figure's corner.
    return control


def options(results: ResultIndex, state: RunsState) -> dict[str, dict[str, str]]:
    """Return the label of each value, for each of the `CHOICES`."""
    points, swept = swept_points(results, state.folders)
    if swept is None:
        return {key: {} for key in CHOICES}
    settings = {key: setting_heading(key) for key in swept.settings}
    measures = {key: metric.title for key, metric in METRICS.items()}
    numbers = {key: axis.title for key, axis in SETTINGS.items() if key in (*settings, state.y)}

    def places(chosen: str) -> dict[str, str]:
        """Return the settings offered for an axis or panels. A link may name a constant one."""
        return (
            _AUTOMATIC
            | settings
            | ({chosen: setting_heading(chosen)} if chosen in DECLARED else {})
        )

    return {
        "figure": {key: CATALOGUE[key].plot.title for key in CATALOGUE if can_draw(key, points)},
        "y": measures | numbers,
        "x_axis": places(state.x_axis) | measures,
        "columns": places(state.columns),
        "rows": places(state.rows),
        "percentile": _AUTOMATIC | {name: name for name in LATENCIES},
        "x_scale": _SCALES,
        "y_scale": _SCALES,
        "where": {text: words for key in settings for text, words in swept.options(key).items()},
    }


def adapted(results: ResultIndex, state: RunsState, name: str) -> dict[str, dict[str, Any]]:
    """Return the `ADAPTED` properties for the figure of this name, or for none if it is ""."""
    _, swept = swept_points(results, state.folders)
    keys = [*(swept.settings if swept else ()), state.x_axis]
    x_options = _AUTOMATIC | {key: setting_heading(key) for key in keys if key in DECLARED}
    if name == CUSTOM:
        x_options |= {key: metric.title for key, metric in METRICS.items()}
    choices = CATALOGUE[name].choices if name else ()
    properties: dict[str, dict[str, Any]] = {
        key: {"disabled": field not in choices} for key, field in _OF_LAYOUT.items()
    }
    # The horizontal axis of this figure is a measure, whatever setting its lines follow.
    label = "Along each line" if name == "latency_by_throughput" else _LABELS["x_axis"]
    data = [{"value": value, "label": text} for value, text in x_options.items()]
    properties["x_axis"] |= {"data": data, "label": label}
    properties["percentile"] = {"disabled": not (name and takes_percentile(name, state))}
    properties["y"] = {"display": "block" if name == CUSTOM else "none"}
    return properties


def selectors(chosen: Selection, figure: go.Figure) -> Iterator[Any]:
    """Yield a selector for each printed setting that has several values."""
    assert chosen.swept is not None
    for printed in facts_of(figure).get("printed", ()):
        key = printed["setting"]
        names = (
            chosen.swept.options(key, chosen.is_in_table) if key in chosen.swept.settings else {}
        )
        drawn = filter_text(key, printed["value"])
        if len(names) > 1 and drawn in names:
            yield _select(
                {"printed": key, "drawn": drawn},
                f"{setting_heading(key)} shown",
                names,
                drawn,
            )


def folder_options(results: ResultIndex) -> list[dict[str, str]]:
    """Return the options of the folder list, with users' titles. "." gets its real name."""
    options = []
    for name in results.names():
        folder = results.root.absolute().name if name == "." else name
        title = read_notes(results.root / name).title
        options.append({"value": name, "label": f"{title} ({folder})" if title else folder})
    return options


def _rerun_first(results: ResultIndex, folders: Sequence[str]) -> list[str]:
    """Return the readable folders. Of two, the second is the baseline, so a parent goes last."""
    names = [name for name in folders if not results.problem(name)]
    return names[::-1] if len(names) == 2 and results.parent(names[1]) == names[0] else names


def _report_button(results: ResultIndex, names: Sequence[str]) -> list[Any]:
    """Return a report button for one folder or a comparable pair, or else a menu of reports."""
    if len(names) < 2:
        return [report_link(name, "button") for name in names]
    name, baseline, *others = names
    if not others and results.pair(name, baseline).is_comparable:
        return [report_link(name, "button", baseline)]
    items = [
        dmc.MenuItem(each, href=prefix.address(report_address(each)), refresh=True)
        for each in names
    ]
    button = dmc.Button("Reports", variant="default", size="xs")
    return [dmc.Menu([dmc.MenuTarget(button), dmc.MenuDropdown(items)], position="bottom-end")]


def _filter(results: ResultIndex, state: RunsState) -> Any:
    _, swept = swept_points(results, state.folders)
    by_setting = {key: swept.options(key) for key in swept.settings} if swept else {}
    groups: Any = [
        {
            "group": setting_heading(key),
            "items": [{"value": v, "label": text} for v, text in names.items()],
        }
        for key, names in by_setting.items()
    ]
    known = {value for names in by_setting.values() for value in names}
    return dmc.MultiSelect(
        id={"choice": "where"},
        label=_LABELS["where"],
        data=groups,
        value=[text for text in state.where if text in known],
        placeholder="values to draw",
        searchable=True,
        clearable=True,
        clearButtonProps={"aria-label": "Remove the filter"},
        size="xs",
        comboboxProps=_MENU,
    )


def _select(control_id: Mapping[str, str], label: str, names: Mapping[str, str], value: str) -> Any:
    return select(control_id, label, names, value, size="xs", comboboxProps=_MENU)
