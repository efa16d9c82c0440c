"""The control "Compare at" of the page "Results", which chooses the operating point."""

from typing import Any

import dash_mantine_components as dmc
from dash import html

from dashboards.app.components import link_control_id, switch
from dashboards.report.shown_sweep import ShownSweep
from dashboards.report.sweep_view import NUMBER_PARAMETERS, At

_LABELS: dict[str, str] = {At.PEAK: "peak", At.LIMIT: "p99 limit", At.RATE: "rate"}
_UNITS = {At.LIMIT: "ms", At.RATE: "requests/s"}


def layout(shown: ShownSweep, refusal: str) -> Any:
    """Return the switch and, except at the peak, the field for its number.

    `refusal` says why the number is not the one that the reader typed.
    """
    at = shown.at
    parts = [
        html.Label("Compare at"),
        switch(link_control_id("at", at.value), "Compare at", _LABELS, at.value),
    ]
    if at is not At.PEAK:
        text = f"{shown.number:,.12g}"
        name: Any = {"aria-label": f"{_LABELS[at]} ({_UNITS[at]})"}
        # The server reads the text. A number field would drop or reinterpret characters.
        field = dmc.TextInput(
            id=link_control_id(NUMBER_PARAMETERS[at], text),
            value=text,
            debounce=True,
            inputProps={"inputMode": "text"},  # Phones keep the letters of units.
            size="xs",
            **name,
        )
        parts.append(html.Div([field, html.Label(_UNITS[at])], className="choices"))
        if refusal:
            alert = f"{refusal}. Showing {text} {_UNITS[at]} instead."
            parts.append(html.Span(alert, className="tag warning", role="alert"))
    return html.Div(parts, className="choices", id="operating-point")
