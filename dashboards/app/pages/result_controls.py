"""The controls of the page "Results".

A control changes one parameter of the `SweepView` in the address, and the page is laid out anew.
"""

from collections.abc import Mapping
from typing import Any

from dash import ALL, ClientsideFunction, Dash, Input, Output, State

from dashboards.app.components import link_control_id, select, switch
from dashboards.report.first_screen import percentiles
from dashboards.report.shown_sweep import ShownSweep
from experiments.text import Names, measure_heading

SHOWN_SWEEP = "shown-sweep"
"""The id of the element whose data attributes name the folder and the baseline of the page."""


def table_selectors(shown: ShownSweep) -> list[Any]:
    """Return the selectors of the main measure and, if there is a choice, of the subject."""
    question = shown.table.question
    measures = {each: measure_heading(each) for each in shown.measures}
    selectors = [selector("measure", "Compare", measures, question.measure)]
    if len(question.subjects) > 1:
        subjects = {key: Names(shown.table).heading(key) for key in question.subjects}
        selectors.append(selector("subject", "along", subjects, question.subject))
    return selectors


def selector(parameter: str, label: str, names: Mapping[str, str], shown: str) -> Any:
    """Return a dropdown for a link parameter. `names` maps each value to its label."""
    look = {"size": "xs", "className": "inline", "maxDropdownHeight": 420}
    menu = {"width": "max-content", "position": "bottom-end"}
    return select(
        link_control_id(parameter, shown), label, names, shown, comboboxProps=menu, **look
    )


def percentile_switch(shown: str) -> Any:
    """Return the switch for the percentile shown beside the median."""
    names = {name: name for name in percentiles(shown)}
    return switch(link_control_id("percentile", shown), "Latency percentile", names, shown)


def percentile_selector(shown: str) -> Any:
    """Return the table's dropdown for the percentile, for a page without `percentile_switch`."""
    names = {name: name for name in percentiles(shown)}
    return selector("percentile", "Percentile", names, shown)


def connect(app: Dash) -> None:
    """Open the page with another link when a control changes, or a map's cell is clicked."""
    app.clientside_callback(
        ClientsideFunction("ratioMaps", "selectCell"),
        Output(link_control_id("cell", ALL), "value"),
        Input({"graph": ALL}, "clickData"),
        State(link_control_id("cell", ALL), "data"),
        prevent_initial_call=True,
    )
    every_control = link_control_id(ALL, ALL)
    # Dash also calls this when the controls appear. It must not load the same page again.
    app.clientside_callback(
        "(values, ids, folder) => {"
        " const changed = ids.findIndex((id, i) => id.shown !== values[i]);"
        " if (changed < 0) return dash_clientside.no_update;"
        " const query = new URLSearchParams(location.search); query.set('folder', folder);"
        # Each kind of operating point has its own main measure.
        " if (ids[changed].parameter === 'at') query.delete('measure');"
        " query.set(ids[changed].parameter, values[changed]);"
        " return paxoscopePrefix.address(`/?${query}`); }",
        Output("address", "href", allow_duplicate=True),
        Input(every_control, "value"),
        State(every_control, "id"),
        State(SHOWN_SWEEP, "data-folder", allow_optional=True),
        prevent_initial_call=True,
    )
