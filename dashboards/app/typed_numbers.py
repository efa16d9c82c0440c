"""Reads the numbers that a user types into the filters of "Runs", as `--set` does.

The table filters in the browser, so `typed_numbers.js` asks the server for each text.
"""

from typing import Any

from dash import Dash
from flask import request

from dashboards.report.sweep_view import read_number
from experiments.errors import InputError

LISTENERS = {"filterOpened": ["readNumbersOnServer(params)"]}
"""The event listeners of a grid that has a `number_filter`."""


def number_filter(column: str) -> dict[str, Any]:
    """Return the properties that give a column a filter for numbers."""
    parser = {"function": f"typedNumber({column!r}, params)"}
    # With a pattern, the filter has a text field. A number field would drop characters.
    options = {"allowedCharPattern": r"\s\S", "numberParser": parser}
    return {"filter": "agNumberColumnFilter", "filterParams": options}


def connect(app: Dash) -> None:
    """Answer `/number?column=KEY&text=TEXT` with the number, or with the reason for none."""
    app.server.add_url_rule("/number", view_func=_send_number)


def _send_number() -> dict[str, Any]:
    column, text = (request.args.get(key, "") for key in ("column", "text"))
    try:
        return {"number": read_number(column, text)}
    except InputError as error:
        return {"refusal": str(error)}
