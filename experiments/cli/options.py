"""The arguments and options that several commands share, and the functions that declare them.

The names at the end, such as `Out` and `Address`, are annotations for the parameters of commands.

No option is silently ignored. `refuse` ends a command that would not do what an option asks.
`note` is for an option that a later one replaces, or that this input has no use for.
"""
# ruff: noqa: PLC0415 # Slow modules are imported late, so that the help appears quickly.

import math
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from actors.notation import spelling
from actors.notation.quantities import Number
from actors.operating_system import expand_home
from experiments.errors import InputError
from experiments.terminal import note as note  # noqa: PLC0414 # Commands call `options.note`.

if TYPE_CHECKING:
    from experiments.suite import Suite
    from experiments.suite.overrides import Overrides


def option(metavar: str, description: str, *names: str, **checks: Any) -> Any:
    """Return an option with a value. By default, it has the name of its parameter."""
    checks.setdefault("callback", _expand_paths)
    return typer.Option(*names, metavar=metavar, help=description, **checks)


def quantity(
    metavar: str, description: str, *names: str, unit: str, is_whole: bool = False, **limits: float
) -> Any:
    """Return an option for a number in a unit of `spelling.UNITS`, or with a unit of its own.

    The `limits` are `min` and `max`. Typer shows them, but leaves their check to the parser.
    """
    low, high = limits.get("min", -math.inf), limits.get("max", math.inf)
    unit_name = next(name for name, size in spelling.UNITS[unit].items() if size == 1)
    values = Number(low, high, unit_name, unit, is_whole)

    def parse(text: str | float) -> float:
        written = text
        with suppress(ValueError):  # Options also take numbers as Python does, such as inf or 5.0.
            written = float(text)
            written = int(written) if written.is_integer() else written
        try:
            number = values.read(written)
        except ValueError as error:
            raise typer.BadParameter(str(error)) from error
        note_thousands(str(text))
        return number

    return option(metavar, description, *names, parser=parse, **limits)


def note_thousands(text: str) -> None:
    """Note how a number such as 64,128 is read, which may be meant as a list or as a fraction."""
    from experiments.suite.value_lists import remarks_on_number

    note(*remarks_on_number(text))


def argument(metavar: str, description: str) -> Any:
    """Return a positional argument."""
    return typer.Argument(metavar=metavar, help=description, callback=_expand_paths)


def _expand_paths(value: Any) -> Any:
    """Expand `~` in paths. A shell does not do that within quotes, or in `--out=~/results`."""
    if isinstance(value, Path):
        return expand_home(value)
    if isinstance(value, list):
        return [_expand_paths(item) for item in value]
    return value


def overrides(texts: list[str] | None, **options: Any) -> Overrides:
    """Return the settings that the user overrides, and note how doubtful ones are read.

    `texts` are the values of `--set`. `options` are options that each stand for one setting and
    have its name. They are None if they were not given, and otherwise replace `--set`.
    """
    from experiments.suite.overrides import from_texts, remarks

    texts = texts or []
    given = {key: value for key, value in options.items() if value is not None}
    settings = from_texts(texts)
    last_texts = {text.partition("=")[0].strip(): text for text in texts}
    for text in texts:
        key = text.partition("=")[0].strip()
        if key in given:
            note(f"--set {text} is ignored, because --{key.replace('_', '-')} replaces it")
        elif text != last_texts[key]:
            note(
                f"--set {text} is ignored, because --set {last_texts[key]} replaces it. "
                "To run several values, write them as one list in brackets"
            )
    for remark in remarks(last_texts.values()):
        note(remark)
    return {**settings, **given}


def note_replaced(settings: Overrides, **options: tuple[str, object]) -> None:
    """Note the options that `--set` replaces. Each maps to (setting, value or None)."""
    for name, (key, value) in options.items():
        if value is not None and key in settings:
            note(f"--{name} is ignored, because --set {key} replaces it")


def note_unused(suite: Suite, settings: Overrides, parallel: int | None = None) -> None:
    """Note the overrides, and the option `--parallel`, that have no effect on a suite."""
    from experiments.suite.unused import unused_arguments

    note(*unused_arguments(suite, settings, parallel, "--parallel"))


def refuse_settings(settings: Overrides, keys: Collection[str], reason: str) -> None:
    """Raise InputError if one of `keys` is overridden, with that key and `reason`."""
    refuse({f"set {key}" for key in keys if key in settings}, reason)


def precision(description: str) -> Any:
    """Return an option for a precision, which is written as in a suite."""
    return option("PERCENT", description, parser=_parse_precision)


def _parse_precision(text: str) -> float:
    """Return a precision in percent. A dummy suite checks it, so that the same rules apply."""
    from experiments.suite import parse

    try:
        return parse({"name": "any", "precision": text}).precision
    except InputError as error:
        raise typer.BadParameter(str(error)) from error


def protocols(description: str) -> Any:
    """Return the option `--protocol`. It takes names, labels as in figures, and files."""
    return option("NAME", description, "--protocol", callback=_resolve_protocol_names)


def _resolve_protocol_names(labels: list[str] | None) -> list[str] | None:
    if not labels:
        return labels
    from actors.protocols.registry import PROTOCOLS

    return [PROTOCOLS.name_of(label) for label in labels]


def given(**values: object) -> set[str]:
    """Return the names of the options that the user has given: all but None and False."""
    return {name for name, value in values.items() if value is not None and value is not False}


def typed(context: typer.Context) -> set[str]:
    """Return the options that the user has typed, even with their defaults, without the dashes."""
    names = set()
    for parameter in context.command.params:
        source = context.get_parameter_source(parameter.name or "")
        if source and source.name == "COMMANDLINE":
            names.add(parameter.opts[0].removeprefix("--"))
    return names


def refuse(options: set[str], reason: str) -> None:
    """Raise InputError if `options` is not empty, with one option's name and `reason`."""
    if options:
        raise InputError(f"--{min(options)} {reason}")


SuiteName = Annotated[
    str, typer.Argument(help="Name of a suite in `paxoscope list`, or path of a TOML file.")
]
ResultFolder = Annotated[Path, argument("DIR", "Result folder.")]
Out = Annotated[Path | None, option("DIR", "Result folder. Default: results/<suite>.", "--out")]
Settings = Annotated[
    list[str] | None,
    option(
        "KEY=VALUE",
        "Override a setting. A list is swept: 'clients=[10, 100]'. Repeatable.",
        "--set",
    ),
]
Address = Annotated[
    str | None,
    option(
        "HOST:6379",
        "Ray cluster to use, or local. Default: RAY_ADDRESS, the cluster of `ray submit`, or "
        "this machine.",
    ),
]
Parallel = Annotated[
    int | None,
    option("N", "Maximum number of concurrent simulations. Default: one per core.", min=1),
]
Protocols = Annotated[list[str] | None, protocols("Use only this protocol. Repeatable.")]
JsonFile = Annotated[
    Path | None, option("FILE", "Also write the table as JSON.", "--json", dir_okay=False)
]
Port = Annotated[int, option("N", "Port to listen on.", min=0, max=65535)]
Width = Annotated[str | None, option("LENGTH", "Column width in cm, mm, in or pt. Default: 8.4cm.")]
Job = Annotated[str, argument("ID", "Job ID, as printed by `paxoscope submit`.")]
Head = Annotated[
    str,
    option(
        "http://HEAD:8265",
        "Address of the Ray cluster's dashboard.",
        envvar="RAY_API_SERVER_ADDRESS",
    ),
]
OptionalHead = Annotated[
    str | None,
    option(
        "http://HEAD:8265",
        "Offer to run sweeps on this Ray cluster. Default on a head node: its cluster.",
    ),
]
