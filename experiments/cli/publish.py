"""`paxoscope figure`, `paper` and `bundle`: write files for a paper, and print where they are."""

from pathlib import Path

from dashboards.paper import document, images
from dashboards.report import figures, folder_report
from experiments.results import bundle as bundling
from experiments.results.store import RUNS_FILE
from experiments.terminal import visible


def figure(folder: Path, name: str, width: str | None, out: Path | None) -> None:
    """Draw a figure for a column of a paper."""
    width_cm = images.parse_width(width) if width else images.COLUMN_CM
    path = out or Path(f"{name}.pdf")
    images.save({path: figures.figure(folder, name)}, width_cm)
    print(visible(f"figure: {path}"))


def paper(folder: Path, width: str | None, out: Path | None) -> None:
    """Write figures, table, methods and references for a paper."""
    path = out or folder / bundling.PAPER
    width_cm = images.parse_width(width) if width else document.width_in(path)
    document.write(folder, path, width_cm)
    print(visible(f"paper: {path}"))


def bundle(folder: Path, out: Path | None) -> None:
    """Pack results into one archive, with a current report."""
    if (folder / RUNS_FILE).is_file():
        document.update(folder)
        folder_report.update(folder)
    print(visible(f"bundle: {bundling.write(folder, out)}"))
