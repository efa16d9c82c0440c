"""Reads a suite from a TOML file, and checks it.

The file has three tables of settings, which are the fields of `RunConfig`: `base` applies to all
runs, `axes` has lists of values to combine, and `cases` has named sets of settings. Top-level keys,
such as `repeats`, apply to the whole suite. The user's overrides replace settings and top-level
keys.

`parse` checks each value by itself. `load_suite` also checks every combination for *conflicts*
between its settings, so that no error is found only after the first runs.
"""

import logging
import math
import shlex
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple

import msgspec
from msgspec import Meta
from msgspec.structs import asdict, replace

from actors.notation.spelling import did_you_mean, find_name, parse_number
from actors.notation.text_files import SUITE, decode
from actors.operating_system import expand_home
from actors.plugins.extensions import importing_users_code
from experiments.errors import InputError, brief, quoted
from experiments.suite.cases import Cases, override
from experiments.suite.definition import (
    AUTO,
    MAIN_MEASURES,
    PERCENTILE_COLUMNS,
    Chosen,
    Suite,
    Survey,
    without_keys,
)
from experiments.suite.lengths import ROUNDING_NOTE, rounded_up_s
from experiments.suite.links import AS_UPLINK, is_tie
from experiments.suite.overrides import Overrides, as_list, from_texts
from experiments.suite.ranges import is_range, with_ranges_expanded
from experiments.suite.run_config import (
    KINDS,
    Value,
    check_setting,
    first_conflict,
    is_value_of,
    obstacle_to_peak,
    one_of,
    setting_unit,
)
from experiments.suite.toml_text import read_toml
from experiments.suite.value_lists import with_commas_restored

_log = logging.getLogger(__name__)

RUNS_MAX = 100_000
CASES_MAX = 10_000

Restate = Callable[[Path, str, dict[str, Any]], dict[str, Any]]
"""Returns the document to parse, given a suite file's path, its text and its TOML document."""


def built_in_suites() -> dict[str, Path]:
    """Return the path of each built-in suite, by name."""
    paths = Path(__file__).parent.with_name("suites").rglob("*.toml")
    return {path.stem: path for path in sorted(paths, key=lambda path: path.stem)}


def _as_written(_path: Path, _text: str, document: dict[str, Any]) -> dict[str, Any]:
    return document


def load_suite(
    path_or_name: str, overrides: Overrides | Sequence[str] = (), restate: Restate = _as_written
) -> Suite:
    """Read a built-in suite by its name, or any suite by its path, and apply the overrides.

    The overrides may also be texts `key=value`. Raise InputError.
    """
    suite, conflicts_by_case = _load(path_or_name, overrides, restate)
    if conflicts_by_case:
        raise _conflict_error(suite, conflicts_by_case)
    return suite


def load_possible(
    path_or_name: str, overrides: Overrides, restate: Restate = _as_written
) -> tuple[Suite, list[str]]:
    """Return a suite without the cases that the overrides make impossible, and the reasons.

    Raise InputError as `load_suite` does if no case is left, or if the file itself is wrong.
    """
    suite, conflicts_by_case = _load(path_or_name, overrides, restate)
    if not conflicts_by_case:
        return suite, []
    if suite.cases:
        load_suite(path_or_name, {}, restate)  # Raises if the file alone has conflicts.
    possible = {name: case for name, case in suite.cases.items() if name not in conflicts_by_case}
    if not possible:
        raise _conflict_error(suite, conflicts_by_case)
    return replace(suite, cases=possible), list(conflicts_by_case.values())


@importing_users_code()
def suite_of_settings(settings: Overrides) -> Suite:
    """Return the suite that settings describe without a file. Raise InputError."""
    suite = parse({"name": "sweep"}, settings)
    if not (suite.base or suite.axes):
        raise InputError('nothing to run; name a suite, or give settings such as protocol="raft"')
    if conflicts_by_case := _first_conflicts(suite):
        raise _conflict_error(suite, conflicts_by_case)
    return suite


@importing_users_code()
def _load(
    path_or_name: str, overrides: Overrides | Sequence[str], restate: Restate
) -> tuple[Suite, dict[str, str]]:
    """Return a suite, and the first conflict between settings in each case that has one."""
    built_in = built_in_suites()
    path = built_in.get(path_or_name, expand_home(path_or_name))
    try:
        text = decode(SUITE.read(path))
        document = read_toml(text)
        suite = parse(restate(path, text, {"name": path.stem} | document), overrides)
        if _is_empty(document) and not (suite.base or suite.axes):
            raise InputError(
                "has no settings, so it does not say what to run; "
                'add some under [base], such as protocol = "raft"'
            )
        conflicts = _first_conflicts(suite)
        return suite, {case: f"{path_or_name}: {conflict}" for case, conflict in conflicts.items()}
    except FileNotFoundError as error:
        hint = f"{did_you_mean(path_or_name, built_in)}; `paxoscope list` shows the built-in suites"
        raise InputError(f"{path_or_name}: no such suite or file{hint}") from error
    except ValueError as error:
        raise InputError(f"{path_or_name}: {error}") from error


def _is_empty(document: Mapping[str, Any]) -> bool:
    """Return whether the TOML document of a suite says nothing about what to run."""
    stated = {key for key, value in document.items() if value != {}}
    return stated <= {"name", "description", "repeats", "repeats_max", "precision"}


def parse(document: dict[str, Any], overrides: Overrides | Sequence[str] = ()) -> Suite:
    """Return the suite of a TOML document, with the overrides applied. Raise InputError.

    Each setting is checked by itself. Conflicts between settings are left to `load_suite`.
    """
    top_level = _read_top_level(document)
    if (chosen := top_level.pop("chosen")) and chosen.load:  # The overrides may change the choice.
        top_level["load"] = ""
    # `base` and `axes` are merged, because an override may turn one value into a list, or the
    # reverse. They are separated again once the overrides are applied.
    settings = top_level.pop("base") | top_level.pop("axes")
    cases = top_level.pop("cases")
    if len(cases) > CASES_MAX:
        raise InputError(f"has {len(cases):,} cases; at most {CASES_MAX:,} are allowed")

    if not isinstance(overrides, Mapping):
        overrides = from_texts(overrides)
    overridden_keys = set()
    for key, value in overrides.items():
        if key in top_level:
            top_level[key] = check_top_level_value(key, value)
        elif key != "case":  # The override `case` selects cases by name, see below.
            settings[key] = value
            overridden_keys.add(key)

    replaced = replaced_load_key(overrides)
    asks_for_peak = "peak" in overrides and top_level["peak"]  # It means closed loops, too.
    if replaced == "clients":
        settings["clients"] = AUTO
    elif replaced == "load" or (asks_for_peak and "load" not in overrides):
        top_level["load"] = ""

    # The value "auto" leaves a setting to its default, or to the search for the peak throughput. So
    # it removes the setting from the suite and from all its cases.
    auto_keys = {key for key, value in settings.items() if is_auto(key, value)}
    settings = without_keys(auto_keys, settings)
    cases = {name: without_keys(auto_keys, case) for name, case in cases.items()}
    overridden_keys -= auto_keys

    settings = {key: with_ranges_expanded(key, value) for key, value in settings.items()}
    axes = _check_axes(settings)
    base = _check_settings(without_keys(axes, settings))
    checked_settings = base | axes

    # Overrides also replace the settings of cases, whose names may have to change with them.
    new_names, cases = override(cases, {key: checked_settings[key] for key in overridden_keys})
    if "case" in overrides:
        cases = _select_cases(cases, as_list(overrides["case"]), new_names)
    cases = {name: _check_settings(case) for name, case in cases.items()}

    try:
        suite = Suite(**top_level, base=base, axes=axes, cases=cases)
    except ValueError as error:
        raise InputError(str(error)) from error
    if suite.load and suite.without("clients") != suite:
        raise InputError('clients: must be left out with load = "auto", which chooses the clients')
    _check_size(suite)
    return suite


def replaced_load_key(overrides: Mapping[str, object]) -> Literal["load", "clients", ""]:
    """Return `load` or `clients` if an override of the other replaces it. Both choose the load."""
    if overrides.get("load"):
        return "" if "clients" in overrides else "clients"
    clients = overrides.get("clients", "")
    return "" if clients == "" or is_auto("clients", clients) else "load"


def is_auto(key: str, value: object) -> bool:
    """Return whether the value of a setting is the keyword "auto", in any letter case.

    With capitals, it is the keyword only if the setting has no such value: "AUTO" may be the name
    of a user's case, trace or protocol.
    """
    if key not in KINDS or not isinstance(value, str) or value.lower() != AUTO:
        return False
    return value == AUTO or not is_value_of(key, value)


def _check_axes(settings: Mapping[str, Any]) -> dict[str, list[Value]]:
    """Return the settings that have a list of values, in their normal form. Raise InputError."""
    return {
        key: _check_axis(key, values)
        for key, values in settings.items()
        if isinstance(values, list)
    }


def _check_axis(key: str, written: Sequence[object]) -> list[Value]:
    values = [_check_value(key, each) for each in written]
    if any(rounded_up_s(key, each) for each in written):  # Rounding may have made some equal.
        return list(dict.fromkeys(values))
    has_duplicates = len(set(values)) < len(values)
    if has_duplicates or not values:
        raise InputError(f"{key} = {quoted(values)}: must be different values, at least one")
    return values


def _check_settings(settings: Mapping[str, Any]) -> dict[str, Value]:
    return {key: _check_value(key, value) for key, value in settings.items()}


def _check_value(key: str, written: object) -> Value:
    """Like `check_setting`, but with the tied downlinks and the rounded lengths of a suite."""
    if is_tie(key, written):
        return AS_UPLINK
    rounded_s = rounded_up_s(key, written)
    value = check_setting(key, rounded_s or written)
    if rounded_s:
        _log.warning("%s = %s is %s: %s", key, written, ROUNDING_NOTE, value)
    return value


def _check_size(suite: Suite) -> None:
    """Raise InputError for too many runs, or if the stored suite would be too large to read."""
    points_per_case = math.prod(len(values) for values in suite.axes.values())
    runs = suite.runs_per_point * points_per_case * max(1, len(suite.cases))
    if runs > RUNS_MAX:
        raise InputError(f"makes {runs:,} runs; at most {RUNS_MAX:,} are allowed")
    try:
        SUITE.check(len(suite.to_toml().encode(errors="replace")))
    except ValueError as error:
        raise InputError(f"with its ranges and files written out, it {error}") from error


def _first_conflicts(suite: Suite) -> dict[str, str]:
    """Return the first conflict between settings in each case that has one, by its name."""
    conflicts_by_case: dict[str, str] = {}
    for config in suite.points():
        no_peak = suite.load and _NO_PEAK.get(obstacle_to_peak(config))
        if conflict := first_conflict(config) or no_peak:
            prefix = f"case {config.case!r}: " if config.case else ""
            conflicts_by_case.setdefault(config.case, prefix + conflict)
    return conflicts_by_case


_NO_PEAK = {
    "faults": 'faults: have no peak, so replace load = "auto" with clients or arrival_rate_rps',
    "profile": 'load = "auto": simulated hosts without limits have no peak; set a profile, such as '
    "ethernet-100mbit",
}


def _conflict_error(suite: Suite, conflicts_by_case: Mapping[str, str]) -> InputError:
    """Return the error for the first conflict. It names a conflict-free case, if any."""
    first_message = next(iter(conflicts_by_case.values()))
    if valid_cases := suite.cases.keys() - conflicts_by_case.keys():
        case_option = shlex.quote(f"case={min(valid_cases)}")
        return InputError(f"{first_message}; to run another case alone, add --set {case_option}")
    return InputError(first_message)


class _TopLevelKey(NamedTuple):
    """What a key at the top of a suite file accepts."""

    type: Any
    expected: str
    """The valid values, as an error message names them after "must be"."""


def _one_of(names: Iterable[str]) -> Any:
    """Return the type of a text that is one of some names, or empty."""
    return Annotated[str, Meta(pattern=f"^({'|'.join(names)})?$")]


_TOP_LEVEL_KEYS: Mapping[str, _TopLevelKey] = {
    "name": _TopLevelKey(str, "text"),
    "description": _TopLevelKey(str, "text"),
    "subject": _TopLevelKey(
        _one_of(key for key in (*KINDS, "case") if key != "protocol"),
        "the name of a setting other than the protocol, such as replicas",
    ),
    "measure": _TopLevelKey(_one_of(MAIN_MEASURES), f"one of {', '.join(MAIN_MEASURES)}"),
    "percentile": _TopLevelKey(
        Literal[*PERCENTILE_COLUMNS], f"one of {', '.join(PERCENTILE_COLUMNS)}"
    ),
    "repeats": _TopLevelKey(Annotated[int, Meta(ge=1, le=1000)], "a whole number from 1 to 1,000"),
    "precision": _TopLevelKey(Annotated[float, Meta(ge=0, le=100)], "a percentage from 0 to 100"),
    "repeats_max": _TopLevelKey(
        Annotated[int, Meta(ge=1, le=1000)], "a whole number from 1 to 1,000"
    ),
    "peak": _TopLevelKey(bool, "true or false"),
    "loads_below_peak": _TopLevelKey(
        Annotated[int, Meta(ge=0, le=100)], "a whole number from 0 to 100"
    ),
    "load": _TopLevelKey(Literal["", "auto"], '"auto"; for a fixed load, set clients instead'),
    "reference_rate_rps": _TopLevelKey(
        Annotated[float, Meta(ge=0, le=1e8)], "a number from 0 to 100,000,000"
    ),
    "p99_limit_ms": _TopLevelKey(
        Annotated[float, Meta(ge=0, le=1e6)], "a number of milliseconds from 0 to 1,000,000"
    ),
    "fills_link": _TopLevelKey(bool, "true or false"),
    "fills_cpu": _TopLevelKey(bool, "true or false"),
    "preferred_quota_cores": _TopLevelKey(Annotated[float, Meta(ge=0, le=1)], "from 0 to 1"),
    "chosen": _TopLevelKey(Chosen | None, "left out, because Paxoscope writes it"),
    "survey": _TopLevelKey(Survey | None, "left out, because Paxoscope writes it"),
    "p99_ms_max": _TopLevelKey(Annotated[float, Meta(gt=0)], "a positive number"),
    "base": _TopLevelKey(dict[str, Any], "a table of settings"),
    "axes": _TopLevelKey(dict[str, Any], "a table of settings"),
    "cases": _TopLevelKey(dict[str, dict[str, Any]], "a table of settings for each name"),
}
"""The keys at the top of a suite file. `Suite` has their defaults."""


_FREE_TEXTS = ("name", "description")
_KEYWORDS = ("subject", "measure", "percentile", "load")
"""The top-level keys whose value is one of a few words, in any letter case."""


def _read_top_level(document: dict[str, Any]) -> dict[str, Any]:
    """Return the value of each of the `_TOP_LEVEL_KEYS`, given or by default. Raise InputError."""
    if unknown := next((key for key in document if key not in _TOP_LEVEL_KEYS), ""):
        # `case` is also a setting, but here it is more likely a misspelling of [cases].
        if unknown in KINDS and unknown != "case":
            raise InputError(f"{unknown}: belongs under [base]")
        raise InputError(f"{brief(unknown, 80)}: {one_of(unknown, _TOP_LEVEL_KEYS)}")
    # `Suite` has a default for each key but the name. An empty name is refused later, unless an
    # override replaces it.
    defaults = asdict(Suite(name="any")) | {"name": ""}
    given = defaults | document
    top_level: dict[str, Any] = {
        key: check_top_level_value(key, given[key]) if key in document else given[key]
        for key in _TOP_LEVEL_KEYS
    }
    for settings in (top_level["base"], top_level["axes"], *top_level["cases"].values()):
        if misplaced := settings.keys() & _TOP_LEVEL_KEYS.keys():
            raise InputError(f"{min(misplaced)}: belongs at the top of the file, above [base]")
    for name, case in top_level["cases"].items():
        for key, value in case.items():
            if isinstance(value, list) or is_range(key, value):
                raise InputError(f"case {name!r}: {key}: must be one value; lists go under [axes]")
    return top_level


def check_top_level_value(key: str, value: Any) -> Any:
    """Return the value of a top-level key in its type, even from text. Raise InputError."""
    accepted = _TOP_LEVEL_KEYS[key]
    try:
        if isinstance(value, str) and accepted.type is bool:
            return msgspec.convert(value.lower(), bool, strict=False)
        if isinstance(value, str) and key in _KEYWORDS:
            return msgspec.convert(value.lower(), accepted.type)
        if isinstance(value, str) and key not in _FREE_TEXTS:
            value = parse_number(value, setting_unit(key))
        return msgspec.convert(value, accepted.type)
    except ValueError as error:
        raise InputError(f"{key} = {quoted(value)}: must be {accepted.expected}") from error


def _select_cases(cases: Cases, wanted: Sequence[str], new_names: Mapping[str, str]) -> Cases:
    """Return the wanted cases. Raise InputError.

    Overrides may have renamed cases, as `new_names` says. Both the old and the new name select one.
    """
    if not wanted:
        raise InputError("case = []: must name at least one case")
    old_and_new_names = dict.fromkeys([*new_names, *new_names.values()])
    wanted = with_commas_restored(wanted, old_and_new_names)
    wanted_names = [find_name(spelling, old_and_new_names) for spelling in wanted]
    wanted_by_new_name = {new_names.get(name, name): name for name in wanted_names}
    for new_name, name in wanted_by_new_name.items():
        if new_name not in cases:
            raise InputError(f"case = {quoted(name)}: {one_of(name, cases)}")
    return {name: case for name, case in cases.items() if name in wanted_by_new_name}
