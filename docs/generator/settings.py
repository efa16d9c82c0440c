"""The page of settings, from the fields of `RunConfig` and of the options of protocols."""

from collections.abc import Iterator, Mapping
from typing import Any

import msgspec
import tomli_w
from msgspec.inspect import LiteralType, StrType

from actors.host_limits.profiles import NONE
from actors.protocols.clients import regions
from actors.protocols.config import Config, HostLimits, WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from docs.generator.markdown import code, facts, sentence, table
from experiments.suite.derived import FOLLOWERS
from experiments.suite.run_config import (
    DECLARED,
    IMPLIED,
    KINDS,
    RunConfig,
    describe_type,
    setting_unit,
)
from experiments.suite.scope import where_it_applies

_INTRODUCTION = """\
These are the keys of a [suite](suites.md) and of `--set`, and columns of `runs.parquet`.
`paxoscope list settings` prints them. A delay of 0 means no waiting. Impossible combinations are
refused before the first run. An axis that applies to no point still runs, and the answer line says
that it has no effect. If it affects only some protocols, a tag names the others."""

_SECTIONS: Mapping[type[msgspec.Struct], str] = {
    Config: "Protocol and system",
    WorkloadConfig: "Clients and requests",
    RunConfig: "Measurement and backend",
    HostLimits: "Limits of modelled hosts",
}

_UNITS = {"us": "µs", "mbit": "Mbit/s", "mb": "MB/s", "rps": "requests/s", "fraction": ""}
"""The units that the name of a setting abbreviates."""


def page() -> Iterator[str]:
    """Yield each setting with its default, its values and its unit."""
    yield "# Settings"
    yield _INTRODUCTION
    for kind, title in _SECTIONS.items():
        yield f"## {title}"
        inherited = getattr(kind.__mro__[1], "__struct_fields__", ())
        for key in kind.__struct_fields__:
            if key not in inherited:
                yield from _setting(key)


def _setting(key: str) -> Iterator[str]:
    unit = _UNITS.get(setting_unit(key), setting_unit(key))
    yield f"### `{key}`"
    yield " ".join([sentence(DECLARED[key].description), *_scope(key)])
    yield facts(default=_value(getattr(RunConfig(), key)), values=_values(key), unit=unit)
    if key in IMPLIED:
        yield _implied(key)
    if key == "protocol":
        built_in = PROTOCOLS.built_in().items()
        yield table(
            ("protocol", "meaning"), ((code(n), sentence(e.description)) for n, e in built_in)
        )
    if key == "regions":
        rows = ((code(name), code(*regions.parse(name).names)) for name in regions.TABLES)
        yield table(("preset", "regions"), rows)
    if key == "protocol_options":
        yield table(("option", "protocols", "default", "meaning"), _options())


def _scope(key: str) -> Iterator[str]:
    """Yield the sentences that say where a setting applies."""
    if conditions := where_it_applies(key):
        yield f"Applies only {', '.join(conditions)}."
    ignoring = [name for name, protocol in PROTOCOLS.built_in().items() if key in protocol.ignores]
    if ignoring and key not in FOLLOWERS:
        yield f"Ignored by {code(*ignoring)}."


def _value(value: object) -> str:
    """Return a value as a suite has it."""
    return code(tomli_w.dumps({"key": value}).removeprefix("key = ").strip())


def _values(key: str) -> str:
    match KINDS.get(key):
        case None | StrType():
            return ""
        case LiteralType(values=values):
            return code(*sorted(map(str, values)))
    return describe_type(key)


def _implied(key: str) -> str:
    """Return the table of the settings that each name stands for."""
    named = {name: settings for name, settings in IMPLIED[key].items() if name != NONE}
    keys = dict.fromkeys(each for settings in named.values() for each in settings)
    defaults = msgspec.structs.asdict(RunConfig())
    rows = ([code(e), *(code((defaults | {**s})[e]) for s in named.values())] for e in keys)
    return table(["setting", *map(code, named)], rows)


def _options() -> Iterator[list[str]]:
    owners: dict[tuple[str, Any, str], list[str]] = {}
    for name, protocol in PROTOCOLS.built_in().items():
        for field in msgspec.structs.fields(protocol.options):
            description = msgspec.json.schema(field.type)["description"]
            owners.setdefault((field.name, field.default, description), []).append(name)
    for (key, default, description), names in owners.items():
        yield [code(key), code(*names), code(default), sentence(description)]
