"""Renames and merges the cases of a suite whose settings are overridden.

Suppose that the case "5 hosts" has `replicas = 5, clients = 500`. If a user overrides `replicas`
with 7, this name would be wrong, so the case gets one that lists its settings.

A name is taken to *describe* the first settings of its case: as many as distinguish it from all
other cases. Here that is `replicas`. Further settings, such as `clients`, only go with them, and
overriding those keeps the name. A baseline such as "equal" is distinguished by a setting that it
lacks, so its name describes the default of that setting.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from actors.notation.formatting import format_value
from experiments.errors import InputError
from experiments.suite.definition import without_keys
from experiments.suite.overrides import as_list
from experiments.suite.run_config import IMPLIED, RunConfig, check_setting, implied

Cases = Mapping[str, Mapping[str, Any]]
"""The settings of each case, by its name."""


def override(cases: Cases, values: Mapping[str, Any]) -> tuple[dict[str, str], Cases]:
    """Return each case's new name, and its settings that are not overridden, by new name.

    `values` has the new value of each overridden setting, or a list of them. A case keeps its name
    if that still describes it. Otherwise it gets a name that lists its settings. If it now equals
    another case, both become one.
    """
    if not values:  # The comparisons below are quadratic in the number of cases.
        return {name: name for name in cases}, cases
    remaining_settings = {name: without_keys(values, case) for name, case in cases.items()}
    unchanged_names = [name for name in cases if _name_still_fits(name, cases, values)]
    new_names: dict[str, str] = {}
    new_cases: dict[str, Mapping[str, Any]] = {}
    for name, settings in remaining_settings.items():
        if name in unchanged_names:
            new_names[name] = name
            new_cases[name] = settings
            continue
        equal_cases = [
            other_name
            for other_name in unchanged_names
            if _give_equal_results(remaining_settings[other_name], settings)
        ]
        new_name = equal_cases[0] if equal_cases else _name_from_settings(name, cases, values)
        new_names[name] = new_name
        if new_name not in unchanged_names:
            new_cases[new_name] = settings
    return new_names, new_cases


def _name_still_fits(name: str, cases: Cases, values: Mapping[str, Any]) -> bool:
    """Return whether a case's name still describes it after the overrides."""
    if _changed_implied_keys(name, cases, values):
        return False
    overridden = [key for key in _described_keys(name, cases) if key in values]
    return all(_has_value(key, _value_in(cases[name], key), values[key]) for key in overridden)


def _name_from_settings(name: str, cases: Cases, values: Mapping[str, Any]) -> str:
    """Return a new name for a case, such as "protocol = raft, clients = 100".

    It lists what the old name described, and what distinguishes the case from similar ones.
    """
    described = _described_keys(name, cases)
    similar_cases = [case for case in cases.values() if all(key in case for key in described)]
    distinguishing = _differing_keys(without_keys(values, cases[name]), similar_cases)
    keys = dict.fromkeys([*described, *_changed_implied_keys(name, cases, values), *distinguishing])
    settings = {**cases[name], **values}
    return ", ".join(f"{key} = {_format_values(settings[key])}" for key in keys if key in settings)


def _changed_implied_keys(name: str, cases: Cases, values: Mapping[str, Any]) -> list[str]:
    """Return the settings that the name of a case implies, and that the overrides change.

    For example, the name describes a `profile`, and one limit of that profile is overridden.
    """
    changed_keys = []
    for described_key in _described_keys(name, cases):
        if described_key in values:
            continue
        for key, value in _implied_by(described_key, _value_in(cases[name], described_key)).items():
            if key in values and not _has_value(key, value, values[key]):
                changed_keys.append(key)
    return changed_keys


def _implied_by(key: str, written: object) -> Mapping[str, Any]:
    """Return the settings that a setting stands for; none if its value is invalid."""
    if key not in IMPLIED:
        return {}
    try:
        return implied({key: check_setting(key, written)})
    except InputError:
        return {}


def _described_keys(name: str, cases: Cases) -> list[str]:
    """Return the first settings of a case, as many as distinguish it from all other cases."""
    lookalikes = [case for other_name, case in cases.items() if other_name != name]
    keys = []
    for key, value in cases[name].items():
        keys.append(key)
        lookalikes = [case for case in lookalikes if case.get(key) == value]
        if not lookalikes:
            break
    for case in lookalikes:  # Each has all settings of this case, and may add some.
        keys += [key for key in case if key not in cases[name]][:1]
    return list(dict.fromkeys(keys))


def _value_in(case: Mapping[str, Any], key: str) -> Any:
    return case.get(key, getattr(RunConfig(), key, None))


def _differing_keys(case: Mapping[str, Any], others: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the settings of a case that are different in some of the others."""
    return [
        key
        for key, value in _without_dilation(case).items()
        if any(other.get(key) != value for other in others)
    ]


def _give_equal_results(case: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    return _without_dilation(case) == _without_dilation(other)


def _without_dilation(case: Mapping[str, Any]) -> dict[str, Any]:
    """Return a case's settings except `dilation`, which only changes how long runs take."""
    return {key: value for key, value in case.items() if key != "dilation"}


def _has_value(key: str, written: object, value: object) -> bool:
    """Return whether a setting of a suite has this value, however it is written."""
    try:
        return check_setting(key, written) == value
    except InputError:
        return False


def _format_values(value: object) -> str:
    return " or ".join(map(format_value, as_list(value)))
