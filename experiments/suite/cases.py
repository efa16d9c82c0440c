"""Renames and merges the cases of a suite whose settings are overridden.

The name of a case describes its first settings: as many as distinguish it from all other cases.
Further settings go with them, such as the number of clients that keeps more hosts busy.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from experiments.errors import InputError
from experiments.suite.run_config import IMPLIED, check_setting, format_value, implied

Cases = Mapping[str, Mapping[str, Any]]
"""The settings of each case, by its name."""

_LENGTH = "dilation"
"""A setting that changes how long runs take, not their results."""


def override(cases: Cases, values: Mapping[str, Any]) -> tuple[dict[str, str], Cases]:
    """Return the new name of each case, and by these names the settings that are not overridden.

    `values` has the new value of each overridden setting, or a list of them. A case keeps its name
    if that still describes it. Otherwise it gets a name that lists its settings. If it now equals
    another case, both become one.
    """
    own = {
        name: {key: value for key, value in case.items() if key not in values}
        for name, case in cases.items()
    }
    described = {name: _described(name, cases) for name in cases}
    changed = {
        name: [
            key
            for each in described[name]
            if each not in values
            for key, value in _implied_by(each, case[each]).items()
            if key in values and not _is(key, value, values[key])
        ]
        for name, case in cases.items()
    }
    kept = [
        name
        for name, case in cases.items()
        if not changed[name]
        and all(key not in values or _is(key, case[key], values[key]) for key in described[name])
    ]
    names: dict[str, str] = {}
    left: dict[str, Mapping[str, Any]] = {}
    for name, case in cases.items():
        names[name] = name
        if name not in kept:
            equal = (each for each in kept if _results(own[each]) == _results(own[name]))
            now, keys = {**case, **values}, described[name]
            alike = [own[each] for each, other in cases.items() if other.keys() >= {*keys}]
            listed = dict.fromkeys([*keys, *changed[name], *_differing(own[name], alike)])
            new_name = ", ".join(f"{key} = {_format(now[key])}" for key in listed)
            names[name] = next(equal, new_name)
        if name in kept or names[name] not in kept:
            left[names[name]] = own[name]
    return names, left


def _implied_by(key: str, typed: object) -> Mapping[str, Any]:
    """Return the settings that a setting stands for; none if its value is invalid."""
    with suppress(InputError):
        return implied({key: check_setting(key, typed)}) if key in IMPLIED else {}
    return {}


def _described(name: str, cases: Cases) -> list[str]:
    """Return the settings that the name of a case describes."""
    others = [case for each, case in cases.items() if each != name]
    keys = []
    for key, value in cases[name].items():
        keys.append(key)
        others = [case for case in others if case.get(key) == value]
        if not others:
            break
    return keys


def _differing(case: Mapping[str, Any], others: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the settings of a case that are different in some of the others."""
    return [
        key
        for key, value in _results(case).items()
        if any(other.get(key) != value for other in others)
    ]


def _results(case: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings that change results."""
    return {key: value for key, value in case.items() if key != _LENGTH}


def _is(key: str, typed: object, value: object) -> bool:
    """Return whether a setting of a suite has this value, however it is written."""
    with suppress(InputError):
        return check_setting(key, typed) == value
    return False


def _format(value: object) -> str:
    return " or ".join(map(format_value, value if isinstance(value, list) else [value]))
