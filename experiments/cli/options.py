"""The arguments and options that several commands have, and how their texts are read."""
# ruff: noqa: PLC0415 # As in `experiments.cli.app`.

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from experiments.errors import InputError

if TYPE_CHECKING:
    from experiments.suite.overrides import Overrides


def overrides(texts: list[str] | None, **options: Any) -> "Overrides":
    """Return the overrides of `--set`, and of those options for single settings that are given."""
    from experiments.suite.overrides import from_texts

    given = {key: value for key, value in options.items() if value is not None}
    return {**from_texts(texts or ()), **given}


def precision(description: str) -> Any:
    """Return an option for a precision, which is written as in a suite."""
    return typer.Option(metavar="PERCENT", parser=_percent, help=description)


def _percent(text: str) -> float:
    from experiments.suite import parse

    try:
        return parse({"name": "any", "precision": text}).precision
    except InputError as error:
        raise typer.BadParameter(str(error)) from error


def protocols(description: str) -> Any:
    """Return the option `--protocol`. It takes names, labels as in figures, and files."""
    return typer.Option("--protocol", metavar="NAME", callback=_names_of, help=description)


def _names_of(labels: list[str] | None) -> list[str] | None:
    if not labels:
        return labels
    from actors.protocols.registry import PROTOCOLS

    return [PROTOCOLS.name_of(label) for label in labels]


def refuse(options: set[str], reason: str) -> None:
    """Raise InputError with the reason if there are any options."""
    if options:
        raise InputError(f"--{min(options)} {reason}")


SuiteName = Annotated[
    str, typer.Argument(help="Name of a suite in `paxoscope list`, or path of a TOML file.")
]
ResultFolder = Annotated[Path, typer.Argument(metavar="DIR", help="Result folder.")]
Out = Annotated[
    Path | None,
    typer.Option("--out", metavar="DIR", help="Result folder. Default: results/<suite>."),
]
Settings = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="KEY=VALUE",
        help="Override a setting. A list is swept: 'clients=[10, 100]'. Repeatable.",
    ),
]
Address = Annotated[
    str | None,
    typer.Option(metavar="HOST:6379", help="Ray cluster to use. Default: this machine."),
]
Parallel = Annotated[
    int | None,
    typer.Option(
        metavar="N", min=1, help="Maximum number of concurrent simulations. Default: one per core."
    ),
]
Protocols = Annotated[list[str] | None, protocols("Use only this protocol. Repeatable.")]
JsonFile = Annotated[
    Path | None,
    typer.Option("--json", metavar="FILE", dir_okay=False, help="Also write the table as JSON."),
]
Port = Annotated[int, typer.Option(metavar="N", help="Port to listen on.", min=0, max=65535)]
Width = Annotated[
    str | None,
    typer.Option(metavar="LENGTH", help="Column width in cm, mm, in or pt. Default: 8.4cm."),
]
Job = Annotated[str, typer.Argument(metavar="ID", help="Job ID, as printed by `paxoscope submit`.")]
Head = Annotated[
    str,
    typer.Option(
        metavar="http://HEAD:8265",
        envvar="RAY_API_SERVER_ADDRESS",
        help="Address of the Ray cluster's dashboard.",
    ),
]
