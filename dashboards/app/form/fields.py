"""The fields of the form: one for each setting, and for each key of a suite that can be edited.

The *entry* of a field is what the user has typed or chosen in it. An empty one leaves the default.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from msgspec.inspect import FloatType, IntType, LiteralType

from dashboards.app.form import loads, run_on
from dashboards.app.form.link_rate import LINK, setting_of
from dashboards.app.form.loads import LOAD, P99_LIMIT, PEAK
from experiments.errors import InputError, brief
from experiments.suite import AUTO, DECLARED, ranges, value_lists
from experiments.suite.lengths import BINNED, rounded_up_s
from experiments.suite.links import is_tie
from experiments.suite.parsing import check_top_level_value
from experiments.suite.run_config import KINDS, Trait, Value, setting_unit, settings_with
from experiments.suite.self_contained import built_in_names, is_settable, read_self_contained
from experiments.text import format_value, setting_heading, setting_phrase, unit_label
from experiments.text.setting_names import LINK_RATE

Entry = str | Sequence[str]
"""Typed text, or the selected choices."""

NAME = "name"
DESCRIPTION = "description"
CASES = "case"

ENTRY_LENGTH_MAX = 10_000
"""The maximum entry length. A table of 20 regions fits."""


class Field(NamedTuple):
    """An input of the form."""

    label: str
    description: str
    choices: Sequence[str] = ()
    """The values to choose from. Empty if values are typed."""


def _setting_field(key: str) -> Field:
    kind = KINDS[key]
    choices = kind.values if isinstance(kind, LiteralType) else built_in_names(key)
    label = "Run on" if key == run_on.BACKEND else setting_heading(key)
    return Field(label, DECLARED[key].description, tuple(map(str, choices)))


SUITE_FIELDS: Mapping[str, Field] = {
    "repeats": Field("Repeats", "runs per point"),
    LOAD: Field("Load", "automatic, client counts or request rates"),
    PEAK: Field(
        "Find the peak throughput",
        "the search tunes the client count, windows and batch sizes that you leave empty",
    ),
    P99_LIMIT: Field("p99 limit", "finds each protocol's highest request rate within this latency"),
    "precision": Field(
        "Precision", "repeat each point until its 95% intervals are this narrow, in percent"
    ),
    "repeats_max": Field(
        "Maximum repeats", "upper limit on runs per point when a precision is set"
    ),
    "loads_below_peak": Field(
        "Loads below the peak", "number of lower client counts to measure for each peak"
    ),
}
"""The suite-wide fields. Each has one value."""

FIELDS: Mapping[str, Field] = {
    **{key: _setting_field(key) for key in KINDS if key != CASES},
    LINK: Field(LINK_RATE.heading, "bandwidth per host, in both directions; 0 = no limit"),
    **SUITE_FIELDS,
}
"""The fields that take values, by key. The form also has a `NAME`, a `DESCRIPTION` and `CASES`."""

CPU_COSTS = settings_with(Trait.CPU_COST)

HARDWARE = (LINK, "network_delay_ms", *CPU_COSTS, "modelled_cores")
"""The fields that a profile fills in."""

COMMON: Mapping[str, Sequence[str]] = {
    "Protocols and hosts": ("protocol", "replicas", run_on.BACKEND),
    "Hardware": ("profile", *HARDWARE),
    "Load": (LOAD, "request_bytes", *loads.DEPENDENT_KEYS),
    "Measurement": ("warmup_s", "duration_s", "repeats"),
}
"""The keys of the fields that every form has, by the title of their section."""

COMMON_KEYS = tuple(key for keys in COMMON.values() for key in keys)

FURTHER_KEYS = tuple(
    sorted(
        key for key in FIELDS if key not in COMMON_KEYS and (key not in KINDS or is_settable(key))
    )
)
"""The keys of the fields that can be added to the form."""


def read_entry(key: str, entry: Entry) -> list[Value]:
    """Return the values of a field in their normal form; none if it leaves the default.

    Raise ValueError, which names the wrong value but not the field.
    """
    if sum(map(len, entry)) > ENTRY_LENGTH_MAX:
        raise ValueError(f"must have at most {ENTRY_LENGTH_MAX:,} characters")
    if key == LOAD:
        return _read_load(str(entry))
    key = setting_of(key)
    items = _split(key, entry) if isinstance(entry, str) else list(entry)
    if [item.lower() for item in items] == [AUTO]:
        return []
    if key == run_on.BACKEND:
        items = run_on.backends_of(items)
    if key in SUITE_FIELDS and len(items) > 1:
        raise ValueError("must be one value")
    values: list[Value] = []
    for item in items:
        value = _read_value(key, item)
        if value not in values:
            values.append(value)
        elif not is_rounded(key, entry):
            raise ValueError(f"{with_unit(key, value)} is given twice")
    return values


def is_rounded(key: str, entry: Entry) -> bool:
    """Return whether `read_entry` rounds a value of a valid entry."""
    if key not in BINNED or not isinstance(entry, str):
        return False
    return any(rounded_up_s(key, item) for item in _split(key, entry))


def entry_of(key: str, values: Sequence[Value]) -> Entry:
    """Return the entry that parses to these values."""
    if FIELDS[key].choices:
        return [str(value) for value in values]
    if key == PEAK:
        return "true" if any(values) else ""
    return value_lists.join(values)


def is_number_field(key: str) -> bool:
    """Return whether the values of a field are numbers."""
    return isinstance(KINDS[key], IntType | FloatType) if key in KINDS else key not in (LOAD, PEAK)


def with_unit(key: str, value: Value) -> str:
    """Return a value of a field as it was understood, such as "2,000 bytes"."""
    if key == "arrival_rate_rps" and not value:
        return "closed loop"
    if key == P99_LIMIT and not value:
        return "no limit"
    if is_tie(key, value):
        return "the uplink's rate"
    if key in ("hosts_down", "slow_hosts"):
        return setting_phrase(key, value)
    unit = "%" if key == "precision" else unit_label(key)
    return f"{format_value(value)} {unit}".strip()


def _read_load(entry: str) -> list[Value]:
    if entry not in loads.CHOICES:
        raise ValueError(f"{brief(entry)!r}: must be one of {', '.join(loads.CHOICES)}")
    return [AUTO] if loads.CHOICES[entry].is_automatic else []


def _split(key: str, text: str) -> list[str]:
    if not is_number_field(key):
        return value_lists.split_texts(text)
    are_whole = (
        isinstance(KINDS[key], IntType) if key in KINDS else key not in ("precision", P99_LIMIT)
    )
    items, doubt = value_lists.split_numbers(text, setting_unit(key), are_whole=are_whole)
    if doubt:
        raise ValueError(f"{brief(text)} {doubt}")
    return [value for item in items for value in _values_of(key, item)]


def _values_of(key: str, item: str) -> list[str]:
    """Expand a list item into its values: several if it is a range."""
    if not ranges.is_range(key, item):
        return [item]
    try:
        return list(map(str, ranges.expand(key, item)))
    except ValueError as error:
        raise ValueError(f"{brief(item)!r}: {error}") from error


def _read_value(key: str, text: str) -> Value:
    if key in SUITE_FIELDS:
        try:
            value: Value = check_top_level_value(key, text)
        except InputError as error:
            raise ValueError(str(error).removeprefix(f"{key} = ")) from error
        return value
    try:
        return read_self_contained(key, rounded_up_s(key, text) or text)
    except ValueError as error:
        raise ValueError(f"{brief(text)!r}: {error}") from error
