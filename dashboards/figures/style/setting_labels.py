"""Names runs and points for legends, hover labels and panels. All texts are plain."""

from collections.abc import Mapping

from experiments.analysis import LOADS, Question
from experiments.schema import RunOrPoint, cell, variant_of
from experiments.storage import CONFIGURATION_COLUMNS, protocol_name
from experiments.suite import IMPLIED, default_settings, derived_defaults
from experiments.text import format_value, setting_phrase

_OF_PLANNER = ("tuned", "planned", "fitted", "peak_role")
_SETTINGS = [key for key in CONFIGURATION_COLUMNS if key not in _OF_PLANNER]


def repeat_name(number: int) -> str:
    """Return the display name of a repeat. `number` counts from 0, the name from 1."""
    return f"repeat {number + 1}"


def point_name(run: RunOrPoint) -> str:
    """Return the protocol, the number of hosts and the load of a run, as plain text."""
    return ", ".join([protocol_name(variant_of(run)), *hosts_and_load(run)])


def point_title(point: RunOrPoint, question: Question | None) -> str:
    """Return `point_name`, followed by every other setting that a sweep's `question` varies."""
    varied = [*question.contender.companions, *question.varied] if question else []
    keys = [key for key in varied if key not in ("replicas", *LOADS)]
    settings = [setting_phrase(key, cell(point, key), [point["service"]]) for key in keys]
    return ", ".join([point_name(point), *settings])


def hosts_and_load(run: RunOrPoint) -> tuple[str, str]:
    """Return a run's cluster size and load, such as "3 hosts" and "12 clients"."""
    load = "arrival_rate_rps" if run["arrival_rate_rps"] else "clients"
    return setting_phrase("replicas", run["replicas"]), setting_phrase(load, cell(run, load))


def non_default_settings(row: RunOrPoint) -> dict[str, str]:
    """Return the settings of a point that differ from their defaults, by name."""
    preset_names = [str(cell(row, key)) for key in IMPLIED]
    default = default_settings(*preset_names)
    values: Mapping[str, object] = row
    derived = {**default, **derived_defaults(values)}
    return {
        key: format_value(values[key])
        for key in _SETTINGS
        if not values[key] == default[key] == derived[key]
    }
