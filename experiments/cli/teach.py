"""The commands for lectures: exercises, their grades, and the playground as a web site."""
# ruff: noqa: PLC0415 # As in `experiments.cli.app`.

from pathlib import Path
from typing import Annotated

import typer

from experiments.terminal import visible

app = typer.Typer()
_PANEL = "Teach"


@app.command(rich_help_panel=_PANEL)
def exercises(
    folder: Annotated[Path, typer.Argument(metavar="DIR", help="Folder for the files.")],
) -> None:
    """Write exercises for students: small protocols with a gap."""
    from experiments.cli import grade as exercising

    exercising.write_exercises(folder)


@app.command(rich_help_panel=_PANEL)
def grade(
    files: Annotated[
        list[Path], typer.Argument(metavar="FILE...", help="Files of exercises, with solutions.")
    ],
    hint: Annotated[
        int | None,
        typer.Option(help="With one file: show a hint. 3 is the plainest.", min=1, max=3),
    ] = None,
    seconds: Annotated[int, typer.Option(help="CPU time for each file.", min=1, max=3600)] = 30,
    memory_mb: Annotated[
        int, typer.Option("--memory", metavar="MB", help="Memory for each file.", min=50)
    ] = 500,
    json_file: Annotated[
        Path | None,
        typer.Option(
            "--json", metavar="FILE", dir_okay=False, help="Also write the table as JSON."
        ),
    ] = None,
) -> int:
    """Judge solutions of the exercises. Exit with 1 if one fails."""
    from experiments.cli import grade as exercising
    from experiments.teaching.exercises.limited_judge import Limits

    return exercising.grade(files, Limits(seconds, memory_mb), json_file, hint)


@app.command(rich_help_panel=_PANEL)
def site(
    folder: Annotated[Path, typer.Argument(metavar="DIR", help="Folder to write.")],
    results: Annotated[
        list[Path] | None,
        typer.Option(metavar="DIR", help="Include the report of this result folder. Repeatable."),
    ] = None,
    offline: Annotated[
        bool, typer.Option("--offline", help="Include Python for browsers: 10 MB.")
    ] = False,
) -> None:
    """Write the playground and the exercises as a static web site, which needs no Python."""
    from dashboards.playground.site import build

    size = build.write(folder, results=results or (), offline=offline)
    typer.echo(visible(f"site: {folder / 'index.html'}, {size / 1e6:.1f} MB in all"))
    typer.echo(visible(f"to try it: python3 -m http.server --bind 127.0.0.1 --directory {folder}"))
