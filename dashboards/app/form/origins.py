"""A form's *origin*: the suite that fills it in before the user changes it.

That is the example, a built-in suite, or the suite of a result folder. A folder may come from
anyone, so its suite is only decoded here. Its values are checked like typed ones.
"""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Literal, NamedTuple

import msgspec
from msgspec.structs import replace

from dashboards.app.form import link_rate, loads
from dashboards.app.form.fields import CASES, FIELDS, SUITE_FIELDS, Entry, entry_of, read_entry
from dashboards.app.form.link_rate import LINK
from dashboards.app.form.loads import CLIENTS, LOAD
from experiments.errors import InputError
from experiments.extras.advice.question import Question
from experiments.storage import read_suite
from experiments.storage.former_defaults import suite_to_rerun
from experiments.suite import AUTO, Suite, built_in_suites, cases, load_suite
from experiments.suite.links import DIRECTIONS
from experiments.suite.parsing import check_top_level_value, replaced_load_key
from experiments.suite.run_config import Value
from experiments.suite.self_contained import check_settings
from experiments.suite.synonyms import meant_setting

DEFAULTS = Suite(name="defaults")

REFERENCE_RATE = "reference_rate_rps"

_UNEDITABLE_KEYS = (
    "p99_ms_max", "subject", "measure", "percentile", "fills_link", "fills_cpu",
    "preferred_quota_cores", REFERENCE_RATE,
)  # fmt: skip
"""The keys of a suite that have no field. The form keeps their values."""


class Origin(NamedTuple):
    """A suite to start from."""

    kind: Literal["example", "suite", "folder"]
    name: str
    """The name of the built-in suite or of the folder."""
    suite: Suite

    @property
    def entries(self) -> dict[str, Entry]:
        """The entries of the fields that the suite sets, its load choice, and all its cases."""
        return self.entries_with({})

    def entries_with(self, edits: Mapping[str, Entry]) -> dict[str, Entry]:
        """Return the `entries` after a link's edits, which imply a load choice if they lack one."""
        keys = [*self.suite.base, *self.suite.axes, *SUITE_FIELDS]
        # A link that clears one direction keeps only the other.
        if LINK in edits or all(edits.get(key) != "" for key in DIRECTIONS):
            keys = [link_rate.field_of(key, self.suite) for key in keys]
        entries = {key: entry_of(key, values) for key in keys if (values := self.values_of(key))}
        entries |= {CASES: list(self.suite.cases), **edits}
        filled = {key for key in loads.KEYS if entries.get(key, "") not in ("", AUTO)}
        is_automatic = bool(self.suite.load) and not self._loses_automatic_load(edits)
        implied = loads.choice_for(
            filled.union(*self.suite.cases.values()), is_automatic=is_automatic
        )
        return entries | {LOAD: edits.get(LOAD) or implied}

    @property
    def kept(self) -> dict[str, Value]:
        """The suite's values that the form cannot edit, apart from its cases."""
        values = {key: getattr(self.suite, key) for key in _UNEDITABLE_KEYS}
        return {key: value for key, value in values.items() if value != getattr(DEFAULTS, key)}

    def values_of(self, key: str) -> list[Value]:
        """Return the values that the suite gives a field; none if it leaves the default."""
        if key in SUITE_FIELDS:
            value = getattr(self.suite, key)
            return [] if value == getattr(DEFAULTS, key) else [value]
        return link_rate.rates_of(self.suite) if key == LINK else self.suite.values_of(key)

    def with_changes(self, changes: Mapping[str, str]) -> Origin:
        """Return the origin with other entries, which also replace the settings of its cases.

        So a change has the effect of `--set`, except that `peak` keeps a suite's automatic load.
        Raise InputError.
        """
        suite = replace(self.suite, load="") if self._loses_automatic_load(changes) else self.suite
        top_level = [key for key in (LOAD, REFERENCE_RATE) if key in changes]
        suite = replace(
            suite, **{key: check_top_level_value(key, changes[key]) for key in top_level}
        )
        if replaced_load_key(changes) == CLIENTS:
            suite = suite.without(CLIENTS)
        for key, entry in changes.items():
            if key in top_level:
                continue
            if key not in FIELDS:
                raise InputError(f"{key!r}: no such setting{meant_setting(key, FIELDS)}")
            try:
                settings = link_rate.as_settings({key: read_entry(key, entry)}, suite)
            except ValueError as error:
                raise InputError(f"{key}: {error}") from error
            for setting, values in settings.items():
                suite = _with_values(suite, setting, values)
        if changes.get(LOAD) and suite.values_of(CLIENTS):
            raise InputError(f"{CLIENTS}: cannot be combined with automatic load")
        return self._replace(suite=suite)

    def _loses_automatic_load(self, edits: Mapping[str, Entry]) -> bool:
        """Return whether a link replaces `load = "auto"`, which is only the example's default."""
        if self.kind == "example" and not edits.keys().isdisjoint((*loads.KEYS, "faults")):
            return True
        return replaced_load_key(edits) == LOAD


EXAMPLE = Origin(
    "example",
    "sweep",
    Suite(
        name="sweep",
        load="auto",
        base={
            "replicas": 3,
            "profile": "ethernet-10mbit",
            "backend": "simulation",
            "request_bytes": 1000,
        },
        axes={"protocol": ["jpaxos", "spaxos"]},
    ),
)
"""What a new form holds: a small comparison that can be started as it is."""


def built_in(name: str) -> Origin:
    """Return a built-in suite by its name, never by a path. Raise InputError."""
    if name not in built_in_suites():
        raise InputError(f"{name}: no such suite; `paxoscope list` shows the built-in suites")
    return Origin("suite", name, load_suite(name))


def stored(folder: Path, name: str) -> Origin:
    """Return the suite that ran last in the result folder of this name. Raise InputError."""
    try:
        document = read_suite(folder)
        suite = suite_to_rerun(folder).as_asked()
    except msgspec.ValidationError as error:
        raise InputError(f"{name}: its suite cannot be read: {error}") from error
    if suite.name == Question().suite({}).name:  # It is only one round of that command.
        raise InputError(f"{name}: comes from `paxoscope advise`; use the Design page")
    unknown = document.keys() - Suite.__struct_fields__
    unknown |= {*suite.base, *suite.axes} - (FIELDS.keys() - {*SUITE_FIELDS, LINK})
    if unknown:
        raise InputError(f"{name}: its suite has {min(unknown)}, for which the form has no field")
    return Origin("folder", name, suite)


def _with_values(suite: Suite, key: str, values: list[Value]) -> Suite:
    if key in SUITE_FIELDS:
        return replace(suite, **{key: values[0] if values else getattr(DEFAULTS, key)})
    others = replace(suite.without(key), cases=_cases_without(suite, key, values))
    if len(values) == 1:
        return replace(others, base=others.base | {key: values[0]})
    return replace(others, axes=others.axes | {key: values}) if values else others


def _cases_without(suite: Suite, key: str, values: list[Value]) -> dict[str, dict[str, Value]]:
    """Return the cases without a setting, under names that still describe them."""
    # Renaming reads the cases' values. If they are invalid, the cases field shows the error.
    with suppress(InputError):
        for case in suite.cases.values():
            check_settings(case)
        _, changed = cases.override(
            suite.cases, {key: values[0] if len(values) == 1 else values or "auto"}
        )
        return {name: dict(case) for name, case in changed.items()}
    return suite.cases
