"""Writes what a paper needs from a folder of results: figures, a table, methods and references.

Each figure becomes a PDF. The methods paragraph, the table and the captions are written twice, as
LaTeX and as Markdown. A comment at the head of the LaTeX file records the width of the figures and
a digest of the results, from which `update` sees whether the files are out of date.
"""

import re
from collections.abc import Mapping
from pathlib import Path

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import accepted_p99_ms, find
from dashboards.findings.questions import of_paper
from dashboards.paper import captions, images, references
from dashboards.paper.methods import cited, methods
from dashboards.paper.references import LATEX, MARKDOWN
from dashboards.paper.tables import result_table, to_latex, to_markdown
from dashboards.report import figures
from dashboards.style import theme
from dashboards.style.markup import latex_text, markdown_text
from experiments.errors import InputError
from experiments.results import store
from experiments.results.atomic_files import make_folder, replace_files
from experiments.results.bundle import PAPER
from experiments.results.points import aggregate_repeats
from experiments.results.table_files import digest

LATEX_FILE, MARKDOWN_FILE, REFERENCES_FILE = "results.tex", "results.md", "references.bib"

_TEXT_WIDTH_MAX_CM = 19

_PACKAGES = "% Needs \\usepackage{booktabs,graphicx,siunitx}, and references.bib.\n"


def update(folder: Path) -> None:
    """Write the files for a paper into a result folder, unless they are up to date."""
    if _results_stamp(folder) not in _read_latex(folder / PAPER):
        write(folder, folder / PAPER, width_in(folder / PAPER))


def width_in(out: Path) -> float:
    """Return the column width in cm with which the folder `out` was written, or the default."""
    match = re.search(r"for columns of ([0-9.]+)cm", _read_latex(out))
    return float(match[1]) if match else images.COLUMN_CM


def _read_latex(out: Path) -> str:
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
    of_headline = find(runs, points, folder).plot
    if of_headline and of_headline not in plots:
        plots.insert(0, of_headline)
    make_folder(out)
    figure_by_plot = {plot: figures.draw(plot, folder, runs) for plot in plots}
    float_by_name = _save_images(figure_by_plot, out, width_cm)
    caption_by_name = {
        plot.__name__: captions.of_figure(plot, figure_by_plot[plot], runs) for plot in plots
    }
    head = f"{_PACKAGES}% Made for columns of {width_cm:g}cm, {_results_stamp(folder)}.\n"
    texts = {
        LATEX_FILE: f"{head}\n{_latex_document(folder, runs, caption_by_name, float_by_name)}",
        MARKDOWN_FILE: _markdown_document(folder, runs, caption_by_name),
        REFERENCES_FILE: references.bibtex(cited(runs)),
    }
    replace_files({out / name: text.encode() for name, text in texts.items()}, out)


def _save_images(
    figure_by_plot: Mapping[theme.Plot[...], go.Figure], out: Path, width_cm: float
) -> dict[str, str]:
    """Write each figure as a PDF, and return its environment of LaTeX by its name.

    A figure that would be higher than a page spans two columns, if the page has two.
    """
    has_two_columns = 2 * width_cm <= _TEXT_WIDTH_MAX_CM
    floats = {}
    files: dict[float, dict[Path, go.Figure]] = {}
    for plot, figure in figure_by_plot.items():
        is_wide = has_two_columns and images.height_problem(images.for_paper(figure, width_cm))
        floats[plot.__name__] = "figure*" if is_wide else "figure"
        own_width_cm = 2 * width_cm if is_wide else width_cm
        files.setdefault(own_width_cm, {})[out / f"{plot.__name__}.pdf"] = figure
    for own_width_cm, figure_by_path in files.items():
        images.save(figure_by_path, own_width_cm)
    return floats


def _latex_document(
    folder: Path,
    runs: pd.DataFrame,
    caption_by_name: Mapping[str, str],
    float_by_name: Mapping[str, str],
) -> str:
    """Return the methods, the table and the figures as LaTeX."""
    table = _latex_float("table*", to_latex(result_table(runs)), captions.of_table(runs))
    figure_blocks = (
        _latex_float(float_by_name[name], f"\\includegraphics{{{name}}}\n", caption_by_name[name])
        for name in caption_by_name
    )
    return "\n".join([f"{methods(runs, LATEX, folder)}\n", table, *figure_blocks])


def _markdown_document(folder: Path, runs: pd.DataFrame, caption_by_name: Mapping[str, str]) -> str:
    """Return the methods, the table and the figures as Pandoc's Markdown."""
    table = f"{to_markdown(result_table(runs))}\n: {markdown_text(captions.of_table(runs))}\n"
    figure_blocks = (
        f"![{markdown_text(caption_by_name[name])}]({name}.pdf)\n" for name in caption_by_name
    )
    return "\n".join([f"{methods(runs, MARKDOWN, folder)}\n", table, *figure_blocks])


def _results_stamp(folder: Path) -> str:
    """Return a text with a digest of the table of runs, which changes whenever that table does."""
    return f"from {store.RUNS_FILE} {digest((folder / store.RUNS_FILE).read_bytes())}"


def _latex_float(kind: str, content: str, caption: str) -> str:
    return (
        f"\\begin{{{kind}}}\n\\centering\\small\n{content}\\caption{{{latex_text(caption)}}}\n"
        f"\\end{{{kind}}}\n"
    )
