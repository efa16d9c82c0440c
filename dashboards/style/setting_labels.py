"""Formats settings for legends, panel titles and hover labels."""

from collections.abc import Hashable, Iterable, Mapping
from functools import cache
from typing import Any

import msgspec

from dashboards.style import theme
from dashboards.style.markup import figure_text, shorten
from dashboards.style.phrases import count
from experiments.results.peaks import CHOSEN
from experiments.results.store import CONFIGURATION_COLUMNS
from experiments.results.variants import variant_of
from experiments.suite import AUTO, Suite
from experiments.suite.run_config import DECLARED, IMPLIED, NAMES, RunConfig, format_value

_NAMES = {"replicas": "n", "batch_bytes_max": "batch size"}
_UNITS = {"request_bytes": "bytes", "batch_bytes_max": "bytes"}
"""Units of settings that are shown without their own names, which end with the unit."""


def sized_item(services: Iterable[str]) -> str:
    """Return what `request_bytes` is the size of with these services: a record or a request."""
    return "record" if {*services} == {"kv"} else "request"


def title(key: str) -> str:
    """Return the title of a column with a setting, as text. Other names end with their unit."""
    return DECLARED[key].title.removesuffix(" (count)")


def label(key: str, value: object, services: Iterable[str] = ()) -> str:
    """Return a setting for figures, such as "n = 3". Some are shown without their name."""
    if key in {"case", "protocol"}:
        return format_html(key, value)
    if key == "protocol_options":
        return figure_text(str(value)) or "default options"
    if key == "own_files":
        return figure_text(str(value))
    if key == "tuned":
        return "tuned for the peak" if value else "as set"
    if key == "arrival_rate_rps":
        return f"{format_html(key, value)} offered" if value else format_html(key, value)
    name = f"{sized_item(services)} size" if key == "request_bytes" else _NAMES.get(key, key)
    return f"{name} = {AUTO if value == CHOSEN else format_html(key, value)}"


def format_html(key: str, value: object) -> str:
    """Return the value of a setting with its unit, as `figure_text`."""
    if key == "protocol":
        return theme.label(str(value))
    if key == "arrival_rate_rps":
        return theme.format_si(float(str(value)), "requests/s") if value else "closed loop"
    return figure_text(" ".join(filter(None, (_brief(value), _UNITS.get(key)))))


def repeat_name(number: int) -> str:
    """Return the display name of a repeat. `number` counts from 0, the name from 1."""
    return f"repeat {number + 1}"


def point_name(run: Mapping[Hashable, Any]) -> str:
    """Return the protocol, the number of replicas and the load of a run, as plain text."""
    load = count([run["clients"]], "client")
    if run["arrival_rate_rps"]:
        load = label("arrival_rate_rps", run["arrival_rate_rps"])
    return f"{theme.protocol_name(variant_of(run))}, n = {run['replicas']}, {load}"


def non_default_settings(row: Mapping[Hashable, Any]) -> dict[str, str]:
    """Return the settings of a point that differ from their defaults, by name."""
    default = defaults(*(str(row[key]) for key in IMPLIED))
    keys = (key for key in CONFIGURATION_COLUMNS if key not in ("tuned", "peak_role"))
    return {key: format_value(row[key]) for key in keys if row[key] != default[key]}


def hover_lines(row: Mapping[Hashable, Any]) -> dict[str, str]:
    """Return `non_default_settings` as the lines of a hover label, with two settings per line."""
    pairs = [(key, _brief(value)) for key, value in non_default_settings(row).items()]
    lines = {}
    for (key, value), *second in (pairs[at : at + 2] for at in range(0, len(pairs), 2)):
        lines[key] = ", ".join([value, *(f"{other}: {text}" for other, text in second)])
    return lines


@cache
def defaults(*names: str) -> Mapping[str, Any]:
    """Return the default settings of runs with these names for the first keys of `IMPLIED`.

    These keys themselves have their global defaults.
    """
    try:
        config = next(Suite(name="defaults", base=dict(zip(IMPLIED, names, strict=False))).points())
    except (KeyError, ValueError):  # The name is from another version.
        config = RunConfig()
    return msgspec.structs.asdict(config) | {name: getattr(RunConfig(), name) for name in NAMES}


def _brief(value: object) -> str:
    return (shorten(value) or "none") if isinstance(value, str) else format_value(value)
