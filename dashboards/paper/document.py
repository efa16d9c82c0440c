"""Writes the figures, the table, the methods and the references of a result folder for a paper."""

import re
from collections.abc import Mapping
from pathlib import Path

import pandas as pd

from dashboards.findings import accepted_p99_ms
from dashboards.findings.questions import of_paper
from dashboards.paper import captions, images, references
from dashboards.paper.methods import cited, methods
from dashboards.paper.references import LATEX, MARKDOWN
from dashboards.paper.tables import result_table, to_latex, to_markdown
from dashboards.report import figures
from dashboards.style.markup import latex_text, markdown_text
from experiments.errors import InputError
from experiments.results import store
from experiments.results.atomic_files import make_folder, replace_files
from experiments.results.bundle import PAPER
from experiments.results.points import aggregate_repeats
from experiments.results.table_files import digest

LATEX_FILE, MARKDOWN_FILE, REFERENCES_FILE = "results.tex", "results.md", "references.bib"

_PACKAGES = "% Needs \\usepackage{booktabs,graphicx,siunitx}, and references.bib.\n"


def update(folder: Path) -> None:
    """Write the files of a result folder again, unless they are those of its current results."""
    if _source(folder) not in _latex_in(folder / PAPER):
        write(folder, folder / PAPER, width_in(folder / PAPER))


def width_in(out: Path) -> float:
    """Return the width in cm for which `write` has written into a folder, or the usual one."""
    known = re.search(r"for columns of ([0-9.]+)cm", _latex_in(out))
    return float(known[1]) if known else images.COLUMN_CM


def _latex_in(out: Path) -> str:
    path = out / LATEX_FILE
    return path.read_text("utf-8") if path.is_file() else ""


def write(folder: Path, out: Path, width_cm: float) -> None:
    """Write the files for a paper with columns of this width into the folder `out`.

    Raises InputError if there is no valid run, or no browser to draw with.
    """
    runs = store.runs(folder)
    points = aggregate_repeats(runs)
    plots = of_paper(points, accepted_p99_ms(folder))
    if not plots:
        raise InputError(f"{folder}: no run is valid, so there is nothing to write")
    make_folder(out)
    drawn = {plot: figures.draw(plot, folder, runs) for plot in plots}
    images.save({out / f"{plot.__name__}.pdf": drawn[plot] for plot in plots}, width_cm)
    about = {plot.__name__: captions.of_figure(plot, drawn[plot], runs) for plot in plots}
    head = f"{_PACKAGES}% Made for columns of {width_cm:g}cm, {_source(folder)}.\n"
    texts = {
        LATEX_FILE: f"{head}\n{_latex(folder, runs, about)}",
        MARKDOWN_FILE: _markdown(folder, runs, about),
        REFERENCES_FILE: references.bibtex(cited(runs)),
    }
    replace_files({out / name: text.encode() for name, text in texts.items()}, out)


def _latex(folder: Path, runs: pd.DataFrame, about: Mapping[str, str]) -> str:
    """Return the methods, the table and the figures, whose captions `about` has by name."""
    table = _float("table*", to_latex(result_table(runs)), captions.of_table(runs))
    drawn = (_float("figure", f"\\includegraphics{{{name}}}\n", about[name]) for name in about)
    return "\n".join([f"{methods(runs, LATEX, folder)}\n", table, *drawn])


def _markdown(folder: Path, runs: pd.DataFrame, about: Mapping[str, str]) -> str:
    """Return the same as `_latex`, for Pandoc."""
    table = f"{to_markdown(result_table(runs))}\n: {markdown_text(captions.of_table(runs))}\n"
    drawn = (f"![{markdown_text(about[name])}]({name}.pdf)\n" for name in about)
    return "\n".join([f"{methods(runs, MARKDOWN, folder)}\n", table, *drawn])


def _source(folder: Path) -> str:
    """Name the state of the results that the files were made from."""
    return f"from {store.RUNS_FILE} {digest((folder / store.RUNS_FILE).read_bytes())}"


def _float(kind: str, content: str, caption: str) -> str:
    return (
        f"\\begin{{{kind}}}\n\\centering\\small\n{content}\\caption{{{latex_text(caption)}}}\n"
        f"\\end{{{kind}}}\n"
    )
