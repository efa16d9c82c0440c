"""The form of the page "Design": its fields, and the `Question` built from their values.

An empty field keeps the default of `paxoscope advise`. Numbers may have the units of that command.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import parse_qsl

import dash_mantine_components as dmc
from dash import ALL, html

from dashboards.app.components import help_button, select
from experiments.errors import ArgumentError, InputError
from experiments.extras.advice.question import Question, format_link
from experiments.extras.advice.question_numbers import CHOICES, MAXIMA
from experiments.text import listed

FORM = {"design-field": ALL}
"""Matches the ids of all inputs. Dash passes their values in the order of `FIELDS`."""

_NOT_GIVEN = "none"
"""The choice that leaves a field of the question at its default."""

_TYPING_PAUSE_MS = 300
"""How long typing must pause before the answer updates."""


class Field(NamedTuple):
    """An input of the form: one of some choices, or a number with an optional unit."""

    label: str
    choices: Mapping[str, str] = {}
    """The label of each choice, by its value. The first is the default. Empty for a number."""
    placeholder: str = ""
    """What an empty number means."""
    unit: str = ""
    """The unit of a number that is typed without one."""


def _choices(key: str) -> dict[str, str]:
    """Return the choices of a field, labelled with their own values."""
    return {str(value): str(value) for value in CHOICES[key]}


_DEFAULTS = Question().config()
"""The settings for an empty form."""

_SERVICE_FIELDS = {
    "replicas": Field("Hosts", _choices("replicas")),
    "link_mbit_s": Field("Link", placeholder=format_link(_DEFAULTS.egress_mbit_s), unit="Mbit/s"),
    "request_bytes": Field(
        "Request", placeholder=f"{_DEFAULTS.request_bytes / 1000:g} kB", unit="bytes"
    ),
    "workload": Field("Workload", _choices("workload")),
    "cpu_us": Field("CPU", placeholder=f"{_DEFAULTS.cpu_us_per_client_request:g} µs", unit="µs"),
    "execution_us": Field(
        "Execution", placeholder=f"{_DEFAULTS.cpu_us_per_executed_request:g} µs", unit="µs"
    ),
    "cores": Field("Cores", placeholder=str(_DEFAULTS.modelled_cores)),
    "disk": Field("Disk", _choices("disk")),
    "delay_ms": Field("Delay", placeholder=f"{_DEFAULTS.network_delay_ms:g} ms", unit="ms"),
    "regions": Field("Regions", _choices("regions")),
}

_NEED_FIELDS = {
    "load_rps": Field("Load", placeholder="maximum", unit="req/s"),
    "p99_ms": Field("p99", placeholder="any", unit="ms"),
    "one_order": Field(
        "Total order", {_NOT_GIVEN: "not sure", "yes": "needed", "no": "not needed"}
    ),
    "crashes": Field("Crashes", {_NOT_GIVEN: "not sure"} | _choices("crashes")),
}

FIELDS = _SERVICE_FIELDS | _NEED_FIELDS
"""The fields of a `Question` that the form has. The query of the page's URL uses the same names."""

_HELP = {
    "Your service": (
        "Numbers accept units, such as 2 kB or 2.5 Gbit/s. An empty field uses the default shown "
        "in grey.",
        "CPU is the serving host's time to receive a request and reply. Execution is each "
        "replica's time to execute it. Delay is the one-way network delay.",
    ),
    "Your targets": (
        "A design must serve the load within the p99 target, even after the given number of host "
        "crashes. Without a load or p99 target, the design with the highest peak wins.",
        "If you are not sure, the recommendation keeps all single-leader guarantees.",
    ),
}
"""The explanations of each part of the form."""


def components(query: str) -> list[Any]:
    """Return the titles and the inputs of the form, filled in from the query of a link."""
    in_link = dict(parse_qsl(query))
    parts = []
    for title, fields in (("Your service", _SERVICE_FIELDS), ("Your targets", _NEED_FIELDS)):
        inputs = [_input(key, in_link.get(key, "")) for key in fields]
        heading = [html.H2(title), help_button(title.lower(), *_HELP[title])]
        parts.append(dmc.Group(heading, gap="xs"))
        parts.append(dmc.SimpleGrid(inputs, cols=2, spacing="xs", verticalSpacing=6))
    return parts


def _input(key: str, value: str) -> Any:
    field = FIELDS[key]
    field_id = {"design-field": key}
    if field.choices:
        return select(field_id, field.label, field.choices, value or next(iter(field.choices)))
    return dmc.TextInput(
        id=field_id,
        label=f"{field.label} ({field.unit})" if field.unit else field.label,
        value=value,
        placeholder=field.placeholder,
        debounce=_TYPING_PAUSE_MS,
    )


def parse_question(values: Sequence[Any]) -> Question:
    """Return the question for the values of the form.

    Raise InputError. If one field is wrong, that is an ArgumentError with its key as the name.
    """
    given: dict[str, Any] = {}
    for (key, field), value in zip(FIELDS.items(), values, strict=True):
        text = "" if value is None else str(value).strip()
        if field.choices and text not in field.choices:
            raise ArgumentError(key, text, f"must be {listed(field.choices.values(), 'or')}")
        if text not in ("", _NOT_GIVEN):
            given[key] = (text == "yes") if key == "one_order" else text
    question = Question.of(given, {})
    for key, most in MAXIMA.items():
        if (getattr(question, key) or 0) > most:
            reason = f"must be at most {most:,.0f} {FIELDS[key].unit}".strip()
            raise ArgumentError(key, given[key], reason)
    return question


def describe_error(error: InputError) -> tuple[str, str]:
    """Return the key of the invalid field, if any, and the error message for the form."""
    if isinstance(error, ArgumentError):
        return error.name, f"{FIELDS[error.name].label}: {error.reason}"
    return "", str(error)
