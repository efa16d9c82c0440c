"""Reads and checks suites.

A suite is a TOML file with `description`, `repeats`, `precision`, `repeats_max`, `peak`,
`loads_below_peak`, `p99_ms_max`, a table `base` of settings, a table `axes` with a list of values
for each swept setting, and `cases`: settings that belong together, by name.
Settings are the fields of `RunConfig`. All runs are checked before the first one starts.
"""

import math
import shlex
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, NamedTuple

import msgspec
from msgspec import Meta
from msgspec.structs import asdict, replace

from actors.operating_system import expand_home
from actors.plugins.spelling import did_you_mean, find_name, parse_number
from experiments.errors import InputError
from experiments.suite.cases import Cases, override
from experiments.suite.definition import AUTO, Suite
from experiments.suite.overrides import Overrides, as_list, from_texts
from experiments.suite.revisions import REVISION, unless_stated
from experiments.suite.run_config import (
    KINDS,
    Value,
    check_setting,
    first_conflict,
    one_of,
    setting_unit,
)
from experiments.suite.toml_text import decode, read_toml

RUNS_MAX = 100_000


def shipped_suites() -> dict[str, Path]:
    """Return the path of each suite of this package, by name."""
    paths = Path(__file__).parent.with_name("suites").rglob("*.toml")
    return {path.stem: path for path in sorted(paths, key=lambda path: path.stem)}


def load_suite(path_or_name: str, overrides: Overrides | Sequence[str] = ()) -> Suite:
    """Read a shipped suite by its name, or any suite by its path, and apply the overrides.

    The overrides may also be texts `key=value`. Raise InputError.
    """
    suite, conflicts_by_case = _load(path_or_name, overrides)
    if conflicts_by_case:
        raise _conflict_error(suite, conflicts_by_case)
    return suite


def load_possible(path_or_name: str, overrides: Overrides) -> tuple[Suite, list[str]]:
    """Return a suite without the cases that the overrides make impossible, and the reasons.

    Raise InputError as `load_suite` does if no case is left, or if the file itself is wrong.
    """
    suite, conflicts_by_case = _load(path_or_name, overrides)
    if not conflicts_by_case:
        return suite, []
    load_suite(path_or_name)  # Raises if the file has conflicts even without the overrides.
    possible = {name: case for name, case in suite.cases.items() if name not in conflicts_by_case}
    if not possible:
        raise _conflict_error(suite, conflicts_by_case)
    return replace(suite, cases=possible), list(conflicts_by_case.values())


def _load(path_or_name: str, overrides: Overrides | Sequence[str]) -> tuple[Suite, dict[str, str]]:
    """Return a suite, and the first conflict between settings in each case that has one."""
    shipped = shipped_suites()
    path = shipped.get(path_or_name, expand_home(path_or_name))
    try:
        text = decode(path.read_bytes())
        defaults = {"name": path.stem, **unless_stated(text)}
        suite = parse(defaults | read_toml(text), overrides)
        conflicts = _first_conflicts(suite)
        return suite, {case: f"{path_or_name}: {conflict}" for case, conflict in conflicts.items()}
    except FileNotFoundError as error:
        hint = f"{did_you_mean(path_or_name, shipped)}; `paxoscope list` shows the shipped suites"
        raise InputError(f"{path_or_name}: no such suite or file{hint}") from error
    except InputError as error:
        raise InputError(f"{path_or_name}: {error}") from error
    except (ValueError, RecursionError) as error:
        # The errors of tomllib differ only in their messages.
        hint = "; text needs quotes" if str(error).startswith("Invalid value") else ""
        raise InputError(f"{path_or_name}: not valid TOML: {error}{hint}") from error


def parse(document: dict[str, Any], overrides: Overrides | Sequence[str] = ()) -> Suite:
    """Return the suite of a TOML document, with the overrides applied. Raise InputError.

    Each setting is checked by itself. Conflicts between settings are left to `load_suite`.
    """
    parts = _read_parts(document)
    settings = parts.pop("base") | parts.pop("axes")
    cases = parts.pop("cases")

    if not isinstance(overrides, Mapping):
        overrides = from_texts(overrides)
    overridden_keys = set()
    for key, value in overrides.items():
        if key in parts:
            parts[key] = _check_part(key, value)
        elif key != "case":
            settings[key] = value
            overridden_keys.add(key)

    # A setting that is `AUTO` is not set, wherever the suite has it.
    unset = {key for key, value in settings.items() if value == AUTO and key in KINDS}
    settings = _without(unset, settings)
    cases = {name: _without(unset, case) for name, case in cases.items()}
    overridden_keys -= unset

    axes = _check_axes(settings)
    base = _check_settings(_without(axes, settings))
    checked = base | axes
    new_names, cases = override(cases, {key: checked[key] for key in overridden_keys})
    if "case" in overrides:
        cases = _select_cases(cases, as_list(overrides["case"]), new_names)
    cases = {name: _check_settings(case) for name, case in cases.items()}

    try:
        suite = Suite(**parts, base=base, axes=axes, cases=cases)
    except ValueError as error:
        raise InputError(str(error)) from error
    _check_number_of_runs(suite)
    return suite


def _check_axes(settings: Mapping[str, Any]) -> dict[str, list[Value]]:
    """Return the settings that have a list of values, in their normal form. Raise InputError."""
    axes = {
        key: [check_setting(key, value) for value in values]
        for key, values in settings.items()
        if isinstance(values, list)
    }
    for key, values in axes.items():
        has_duplicates = len(set(values)) < len(values)
        if has_duplicates or not values:
            raise InputError(f"{key} = {values}: must be different values, at least one")
    return axes


def _check_settings(settings: Mapping[str, Any]) -> dict[str, Value]:
    return {key: check_setting(key, value) for key, value in settings.items()}


def _check_number_of_runs(suite: Suite) -> None:
    points_per_case = math.prod(len(values) for values in suite.axes.values())
    runs = suite.runs_per_point * points_per_case * max(1, len(suite.cases))
    if runs > RUNS_MAX:
        raise InputError(f"makes {runs:,} runs; at most {RUNS_MAX:,} are allowed")


def _without(keys: Collection[str], settings: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in settings.items() if key not in keys}


def _first_conflicts(suite: Suite) -> dict[str, str]:
    """Return the first conflict between settings in each case that has one, by its name."""
    conflicts_by_case: dict[str, str] = {}
    for config in suite.points():
        if conflict := first_conflict(config):
            prefix = f"case {config.case!r}: " if config.case else ""
            conflicts_by_case.setdefault(config.case, prefix + conflict)
    return conflicts_by_case


def _conflict_error(suite: Suite, conflicts_by_case: Mapping[str, str]) -> InputError:
    """Return the error for the first conflict. It names a case without any, if there is one."""
    first = next(iter(conflicts_by_case.values()))
    if valid := suite.cases.keys() - conflicts_by_case.keys():
        another = shlex.quote(f"case={min(valid)}")
        return InputError(f"{first}; to run another case alone, add --set {another}")
    return InputError(first)


class _Part(NamedTuple):
    """What a key at the top of a suite file accepts."""

    type: Any
    expected: str
    """The valid values, as an error message names them after "must be"."""


_PARTS: Mapping[str, _Part] = {
    "name": _Part(str, "text"),
    "description": _Part(str, "text"),
    "repeats": _Part(Annotated[int, Meta(ge=1, le=1000)], "a whole number from 1 to 1,000"),
    "precision": _Part(Annotated[float, Meta(ge=0, le=100)], "a percentage from 0 to 100"),
    "repeats_max": _Part(Annotated[int, Meta(ge=1, le=1000)], "a whole number from 1 to 1,000"),
    "peak": _Part(bool, "true or false"),
    "loads_below_peak": _Part(Annotated[int, Meta(ge=0, le=100)], "a whole number from 0 to 100"),
    "revision": _Part(Annotated[int, Meta(ge=0, le=REVISION)], f"0 to {REVISION}"),
    "p99_ms_max": _Part(Annotated[float, Meta(gt=0)], "a positive number"),
    "base": _Part(dict[str, Any], "a table of settings"),
    "axes": _Part(dict[str, Any], "a table of settings"),
    "cases": _Part(dict[str, dict[str, Any]], "a table of settings for each name"),
}
"""The keys at the top of a suite file. `Suite` has their defaults."""


def _read_parts(document: dict[str, Any]) -> dict[str, Any]:
    """Return the value of each of the `_PARTS`, given or by default. Raise InputError."""
    if unknown := next((key for key in document if key not in _PARTS), ""):
        # `case` is also a setting, but here it is more likely a misspelling of [cases].
        if unknown in KINDS and unknown != "case":
            raise InputError(f"{unknown}: belongs under [base]")
        raise InputError(f"{unknown}: {one_of(unknown, _PARTS)}")
    # A name has no default. The empty one is refused later, unless an override replaces it.
    defaults = asdict(Suite(name="any")) | {"name": ""}
    given = defaults | document
    parts = {key: _check_part(key, given[key]) for key in _PARTS}
    for settings in (parts["base"], parts["axes"], *parts["cases"].values()):
        if misplaced := settings.keys() & _PARTS.keys():
            raise InputError(f"{min(misplaced)}: belongs at the top of the file, above [base]")
    for name, case in parts["cases"].items():
        for key, value in case.items():
            if isinstance(value, list):
                raise InputError(f"case {name!r}: {key}: must be one value; lists go under [axes]")
    return parts


def _check_part(key: str, value: Any) -> Any:
    """Return the value of one of the `_PARTS` in its type, even from text. Raise InputError."""
    part = _PARTS[key]
    try:
        if isinstance(value, str) and part.type is bool:
            return msgspec.convert(value.lower(), bool, strict=False)
        if isinstance(value, str) and part.type is not str:
            value = parse_number(value, setting_unit(key))
        return msgspec.convert(value, part.type)
    except ValueError as error:
        raise InputError(f"{key} = {value!r}: must be {part.expected}") from error


def _select_cases(cases: Cases, wanted: Sequence[str], new_names: Mapping[str, str]) -> Cases:
    """Return the wanted cases. Raise InputError.

    Overrides may have renamed cases, as `new_names` says. Both the old and the new name select one.
    """
    if not wanted:
        raise InputError("case = []: must name at least one case")
    known = dict.fromkeys([*new_names, *new_names.values()])
    found = [find_name(spelling, known) for spelling in wanted]
    selected = {new_names.get(name, name): name for name in found}
    for new_name, name in selected.items():
        if new_name not in cases:
            raise InputError(f"case = {name!r}: {one_of(name, cases)}")
    return {name: case for name, case in cases.items() if name in selected}
