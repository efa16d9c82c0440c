"""The inputs of the form on the page "New sweep". `start_form` reacts to them.

Each input has the id {"entry": key}. Below it, {"reading": key} shows how it was read.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

import dash_mantine_components as dmc
from dash import html

from dashboards.app.components import help_button, note
from dashboards.app.form import loads, run_on
from dashboards.app.form.explanations import Reading
from dashboards.app.form.fields import (
    CASES,
    COMMON,
    COMMON_KEYS,
    DESCRIPTION,
    FIELDS,
    FURTHER_KEYS,
    HARDWARE,
    NAME,
    SUITE_FIELDS,
    Entry,
    is_number_field,
)
from dashboards.app.form.link_rate import LINK
from dashboards.app.form.loads import LOAD, P99_LIMIT, PEAK
from dashboards.app.form.origins import Origin
from dashboards.app.form.profiles import describe_profile
from experiments.jobs.cluster_state import ClusterState
from experiments.storage import protocol_name
from experiments.suite.synonyms import SYNONYMS
from experiments.suite.value_lists import TEXT_SEPARATOR
from experiments.text import format_value

FURTHER = "form-further"
"""The id of the box with the further fields."""

SEARCH = "form-search"
"""The id of the choice that adds a further field."""

_ABOUT_LISTS = (
    "A field takes one value or several, and the sweep runs every combination. An empty field "
    "keeps its default.",
    'Separate numbers with a comma and a space, as in "64, 128". Units are allowed, as in "512 B, '
    f'2 kB". Separate text values, such as fault schedules, with "{TEXT_SEPARATOR}".',
    "The line below each field shows how its values were read.",
)

_SHORT_DESCRIPTIONS = {
    "protocol": "What to compare",
    "replicas": "Number of hosts, such as 3, 5, 7",
    "profile": "Fills in the fields that you leave empty",
    LINK: "In both directions, such as 10 Gbit/s",
    "network_delay_ms": "Half a round trip, such as 0.5 ms",
    "cpu_us_per_client_request": "To receive a request and reply",
    "cpu_us_per_executed_request": "CPU per request, on every replica",
    "cpu_us_per_replicated_request": "To send or receive it between hosts",
    "cpu_us_per_message": "To send or receive it between hosts",
    "cpu_ns_per_byte": "To send or receive it",
    "modelled_cores": "No effect while all CPU costs are 0",
    P99_LIMIT: "Finds the highest rate within it, in ms",
    "backend": "Where the hosts run",
    "request_bytes": "Payload of a request, such as 100 B, 4 kB",
    "arrival_rate_rps": "Open-loop requests per second, such as 200, 400",
}
"""Replacements for descriptions that are long, or that name values the form rejects."""

_KEYWORDS = {
    "network_delay_ms": "wan rtt ping",
    LINK: "bandwidth",
    "slow_hosts": "straggler faster leader",
    "regions": "wan rtt geo",
    "modelled_cores": "cores",
}
"""Search terms that put a setting first, whether or not its description has them."""


def sections(
    origin: Origin,
    entries: Mapping[str, Entry],
    marked: Collection[str],
    cluster: ClusterState | None,
) -> list[Any]:
    """Return the sections of the form with these entries. The `marked` fields stand out."""

    def fields(keys: Sequence[str], **props: Any) -> Any:
        inputs = [
            _load_choice(origin, str(entries[LOAD]), is_marked=key in marked)
            if key == LOAD
            else field(key, entries.get(key, ""), cluster, is_marked=key in marked)
            for key in keys
        ]
        return html.Div(inputs, className="form-fields", **props)

    parts = [_section(title, fields(keys)) for title, keys in COMMON.items()]
    further = [key for key in dict.fromkeys([*marked, *entries]) if key in FIELDS]
    further = [key for key in further if key not in COMMON_KEYS]
    parts.append(_section("More settings", _search(), fields(further, id=FURTHER)))
    if origin.suite.cases:
        parts.append(_section("Cases", _cases(origin, entries[CASES])))
    parts.append(_section("Results", _name_and_description(entries)))
    return parts


def lists_help() -> Any:
    """Return the sentence on lists of values, with a button that tells more."""
    text = note("Give a setting several values to sweep it, as in 3, 5, 7.")
    return dmc.Group([text, help_button("lists of values", *_ABOUT_LISTS)], gap="xs", wrap="nowrap")


def field(
    key: str, entry: Entry, cluster: ClusterState | None = None, *, is_marked: bool = False
) -> Any:
    """Return the input for a key of `FIELDS`, with a placeholder for its reading."""
    declared = FIELDS[key]
    description = _SHORT_DESCRIPTIONS.get(key, declared.description)
    if key not in COMMON_KEYS:  # Error messages and the manual use this name.
        description += f" ({key})"
    props: Any = {
        "id": {"entry": key},
        "label": declared.label,
        "description": description[0].upper() + description[1:],
    }
    if key == PEAK:
        control = dmc.CheckboxGroup(
            dmc.Checkbox(value="true", label=props["label"], description=props["description"]),
            id=props["id"],
            value=["true"] if entry else [],
        )
    elif declared.choices:
        data = options(key, entry, cluster)
        if key == "profile":
            for option in data[: len(declared.choices)]:
                option["description"] = describe_profile(option["value"])
            props |= {"renderOption": {"function": "describedOption"}, "maxDropdownHeight": 400}
        control = dmc.MultiSelect(
            value=list(entry), data=data, hidePickedOptions=True, searchable=True, **props
        )
    else:
        control = _text_input(value=entry, placeholder=_placeholder(key), **props)
    return _with_reading(key, control, is_marked=is_marked)


def options(key: str, entry: Entry, cluster: ClusterState | None) -> list[dict[str, str]]:
    """Return the values that a field with choices offers, with their labels."""
    labels = run_on.labels(cluster) if key == run_on.BACKEND else {}
    # An unknown value stays, so that its error is shown and the user removes it.
    values = dict.fromkeys([*(labels or FIELDS[key].choices), *entry])
    return [
        {"value": value, "label": labels.get(value) or _choice_label(key, value)}
        for value in values
    ]


def reading_parts(reading: Reading) -> list[Any]:
    """Return the content shown below a field."""
    parts: list[Any] = []
    if reading.values:
        parts = ["Read as", *(html.Span(value, className="value") for value in reading.values)]
    if reading.remark:
        parts.append(html.Span(reading.remark))
    return parts


def _load_choice(origin: Origin, chosen: str, *, is_marked: bool) -> Any:
    radios = [
        dmc.Radio(value=name, label=choice.label)
        for name, choice in loads.CHOICES.items()
        if choice.is_common or name in (chosen, origin.entries[LOAD])
    ]
    aria: Any = {"aria-label": FIELDS[LOAD].label}
    group = dmc.RadioGroup(
        dmc.Group(radios, gap="8px 24px"), id={"entry": LOAD}, value=chosen, **aria
    )
    reading = html.Div(id={"reading": LOAD}, className="reading")
    return html.Div(
        [group, reading], className="load-choice marked" if is_marked else "load-choice"
    )


def _text_input(**props: Any) -> Any:
    return dmc.TextInput(autoComplete="off", spellCheck=False, **props)


def _placeholder(key: str) -> str:
    if key in SUITE_FIELDS or is_number_field(key):
        return ""
    if key == "hosts_down":
        return f"Host numbers, as in none {TEXT_SEPARATOR} 4 {TEXT_SEPARATOR} 3 4"
    return f"Separate values with {TEXT_SEPARATOR}"


def _choice_label(key: str, value: str) -> str:
    return protocol_name(value) if key == "protocol" else value


def _with_reading(key: str, control: Any, *, is_marked: bool = False) -> Any:
    reading = html.Div(id={"reading": key}, className="reading")
    classes = ["form-field", *(["marked"] if is_marked else [])]
    if key in HARDWARE:
        classes.append("hardware")
    # `sweep_form.css` shows such a field only while one of these load choices is selected.
    classes += [f"for-{name}" for name, choice in loads.CHOICES.items() if key in choice.keys]
    return html.Div([control, reading], className=" ".join(classes))


def _section(title: str, *content: Any) -> Any:
    return html.Section([html.H2(title), *content], className="form-section")


def _search() -> Any:
    keys = sorted([*FURTHER_KEYS, *COMMON_KEYS])  # Choosing an existing field jumps to it.
    data = [
        {
            "value": key,
            "label": f"{FIELDS[key].label} ({key}): {FIELDS[key].description}",
            "keywords": " ".join([_KEYWORDS.get(key, ""), *SYNONYMS.get(key, ())]),
        }
        for key in keys
    ]
    return dmc.Select(
        id=SEARCH,
        data=data,
        searchable=True,
        filter={"function": "matchAllWords"},
        placeholder="Add a setting: search for batch, disk, faults, regions…",
        nothingFoundMessage="No matching setting",
        maxDropdownHeight=320,
        **{"aria-label": "Add a setting"},
    )


def _cases(origin: Origin, chosen: Entry) -> Any:
    boxes = []
    for name, case in origin.suite.cases.items():
        settings = ", ".join(f"{key} = {format_value(value)}" for key, value in case.items())
        boxes.append(dmc.Checkbox(value=name, label=name, description=settings))
    group = dmc.CheckboxGroup(
        dmc.Stack(boxes, gap="xs", my="xs"),
        id={"entry": CASES},
        value=list(chosen),
        description="Each chosen case is combined with the fields above, and its own settings take "
        "precedence. To edit a case, download the suite.",
    )
    return _with_reading(CASES, group)


def _name_and_description(entries: Mapping[str, Entry]) -> Any:
    name = _text_input(id={"entry": NAME}, label="Folder name", value=entries.get(NAME, ""))
    description = _text_input(
        id={"entry": DESCRIPTION}, label="Description", value=entries.get(DESCRIPTION, "")
    )
    inputs = [_with_reading(NAME, name), _with_reading(DESCRIPTION, description)]
    return html.Div(inputs, className="form-fields")
