"""Formats the settings of runs for legends, panel titles and hover labels.

`key` is the name of a setting, a field of `RunConfig`. `label` and `format_html` return the HTML
that Plotly accepts in figures. The other texts are plain.
"""

from collections.abc import Iterable, Mapping

from dashboards.style import theme
from dashboards.style.markup import figure_text, shorten
from dashboards.style.phrases import count
from experiments.overview.setting_words import phrase, sized_item
from experiments.results.estimates.points import CHOSEN
from experiments.results.estimates.variants import variant_of
from experiments.results.rows import RunOrPoint, cell
from experiments.results.storage.presentations import protocol_name
from experiments.results.storage.store import CONFIGURATION_COLUMNS
from experiments.suite import AUTO
from experiments.suite.defaults import defaults
from experiments.suite.run_config import DECLARED, IMPLIED, format_value

_SETTINGS = [key for key in CONFIGURATION_COLUMNS if key not in ("tuned", "planned", "peak_role")]

_SHORT_NAMES = {"batch_bytes_max": "batch size"}
"""What labels call these settings. Most others keep their names."""

_UNITS = {"request_bytes": "bytes", "batch_bytes_max": "bytes"}
"""The units to show after values. Other settings have their unit at the end of their name."""


def title(key: str) -> str:
    """Return the heading of a setting in a table, as plain text."""
    return DECLARED[key].title.removesuffix(" (count)")


def label(key: str, value: object, services: Iterable[str] = ()) -> str:
    """Return a setting with its value as HTML for figures, such as "window = 4".

    The name is left out if the value is clear without it. `services` are those of the runs, and
    decide whether `request_bytes` is called a request size or a record size.
    """
    if key in {"case", "protocol"}:
        return format_html(key, value)
    if key == "protocol_options":
        return figure_text(str(value)) or "default options"
    if key == "own_files":
        return figure_text(str(value))
    if key in {"replicas", "tuned"}:
        return figure_text(phrase(key, value))
    if key == "arrival_rate_rps":
        load = format_html(key, value)
        return f"{load} offered" if value else load
    name = _SHORT_NAMES.get(key, key)
    if key == "request_bytes":
        name = f"{sized_item(services)} size"
    # `CHOSEN` stands for whichever values a search for the peak has chosen.
    text = AUTO if value == CHOSEN else format_html(key, value)
    return f"{name} = {text}"


def noun(key: str) -> str:
    """Return the name of a setting within a sentence, such as "request size in bytes"."""
    name, unit = _name_and_unit(key)
    return f"{name} in {unit}" if unit else name


def _name_and_unit(key: str) -> tuple[str, str]:
    """Split the title of a setting. A unit that only counts something is left out."""
    name, _, unit = (DECLARED[key].title if key in DECLARED else key).partition(" (")
    if not name[:2].isupper():
        name = name[0].lower() + name[1:]
    unit = unit.removesuffix(")")
    return name, "" if unit in ("count", "open instances") else unit


def format_html(key: str, value: object) -> str:
    """Return the value of a setting with its unit, as HTML for figures."""
    if key == "protocol":
        return theme.label(str(value))
    if key == "arrival_rate_rps":
        return theme.format_si(float(str(value)), "requests/s") if value else "closed loop"
    text = _short_value(value)
    if key in _UNITS:
        text += f" {_UNITS[key]}"
    return figure_text(text)


def repeat_name(number: int) -> str:
    """Return the display name of a repeat. `number` counts from 0, the name from 1."""
    return f"repeat {number + 1}"


def point_name(run: RunOrPoint) -> str:
    """Return the protocol, the number of hosts and the load of a run, as plain text."""
    return ", ".join([protocol_name(variant_of(run)), *hosts_and_load(run)])


def hosts_and_load(run: RunOrPoint) -> tuple[str, str]:
    """Return a run's cluster size and load, such as "3 hosts" and "12 clients"."""
    if run["arrival_rate_rps"]:
        load = label("arrival_rate_rps", run["arrival_rate_rps"])
    else:
        load = count([run["clients"]], "client")
    return phrase("replicas", run["replicas"]), load


def non_default_settings(row: RunOrPoint) -> dict[str, str]:
    """Return the settings of a point that differ from their defaults, by name."""
    preset_names = [str(cell(row, key)) for key in IMPLIED]
    default = defaults(*preset_names)
    values: Mapping[str, object] = row
    return {key: format_value(values[key]) for key in _SETTINGS if values[key] != default[key]}


def _short_value(value: object) -> str:
    """Return the value of a setting as a short plain text."""
    if isinstance(value, str):
        return shorten(value) or "none"
    return format_value(value)
