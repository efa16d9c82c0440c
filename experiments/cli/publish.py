"""The commands that prepare results for a paper and for its reviewers."""
# ruff: noqa: PLC0415 # As in `experiments.cli.app`.

from pathlib import Path
from typing import Annotated

import typer

from experiments.terminal import visible

app = typer.Typer()
_PANEL = "Write a paper"

_Results = Annotated[Path, typer.Argument(metavar="DIR", help="Result folder.")]
_Width = Annotated[
    str | None,
    typer.Option(help="Width of a column of the paper, in cm, mm, in or pt. Default: 8.4cm."),
]


@app.command(rich_help_panel=_PANEL)
def figure(
    folder: _Results,
    name: Annotated[
        str, typer.Argument(metavar="NAME", help="Figure, such as throughput_by_clients.")
    ],
    width: _Width = None,
    out: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="PDF, SVG or PNG file to write. Default: NAME.pdf."),
    ] = None,
) -> None:
    """Draw a figure for a column of a paper."""
    from dashboards.paper import images
    from dashboards.report import figures

    width_cm = images.parse_width(width) if width else images.COLUMN_CM
    path = out or Path(f"{name}.pdf")
    images.save({path: figures.figure(folder, name)}, width_cm)
    typer.echo(visible(f"figure: {path}"))


@app.command(rich_help_panel=_PANEL)
def paper(
    folder: _Results,
    width: _Width = None,
    out: Annotated[
        Path | None, typer.Option(metavar="DIR", help="Folder to write. Default: DIR/paper.")
    ] = None,
) -> None:
    """Write figures, table, methods and references for a paper, in LaTeX and Markdown."""
    from dashboards.paper import document, images
    from experiments.results.bundle import PAPER

    path = out or folder / PAPER
    width_cm = images.parse_width(width) if width else document.width_in(path)
    document.write(folder, path, width_cm)
    typer.echo(visible(f"paper: {path}"))


@app.command(rich_help_panel=_PANEL)
def bundle(
    folder: Annotated[
        Path, typer.Argument(metavar="DIR", help="Result folder, or a reproduction.")
    ],
    out: Annotated[
        Path | None,
        typer.Option(metavar="FILE.tar.gz", help="Archive to write. Default: DIR.tar.gz."),
    ] = None,
) -> None:
    """Pack results into one archive, for artifact evaluation."""
    from dashboards.paper import document
    from dashboards.report import suite_report
    from experiments.results import bundle as bundling
    from experiments.results.store import RUNS_FILE

    if (folder / RUNS_FILE).is_file():
        document.update(folder)
        suite_report.update(folder)
    typer.echo(visible(f"bundle: {bundling.write(folder, out)}"))
