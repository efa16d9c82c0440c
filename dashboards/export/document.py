"""Writes what a paper needs from a folder of results: figures, a table, methods and references.

Each figure becomes a PDF. The methods paragraph, the table and the captions are written twice, as
LaTeX and as Markdown. A comment at the head of the LaTeX file records the width of the figures and
a digest of the results, from which `update` sees whether the files are out of date.
"""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

import plotly.graph_objects as go

from dashboards.export import captions, images
from dashboards.export.tables import result_table, to_latex, to_markdown
from dashboards.figures import headline, throughput
from dashboards.figures.drawing.curves import has_curves_by_clients
from dashboards.figures.failures import Failure
from dashboards.figures.selection.choices import FigureChoice, first_figures, measure_figures
from dashboards.figures.selection.questions import BY_CLIENTS, of_paper
from dashboards.figures.style import theme
from experiments.analysis import Sweep, aggregate_repeats
from experiments.errors import InputError, exporting
from experiments.schema import is_valid
from experiments.storage import PAPER, RUNS_FILE, Output, digest
from experiments.text import (
    LATEX,
    MARKDOWN,
    bibtex,
    cited,
    latex_text,
    markdown_text,
    methods_paragraph,
)

LATEX_FILE, MARKDOWN_FILE, REFERENCES_FILE = "results.tex", "results.md", "references.bib"

_TEXT_WIDTH_MAX_CM = 19


_THROUGHPUT_BY: Mapping[str, theme.FigureType[...]] = {
    "clients": throughput.throughput_by_clients,
    "replicas": throughput.throughput_by_replicas,
    "request_bytes": throughput.throughput_by_request_size,
}
"""Replacements for a sweep's throughput figure, by x setting, so files keep their names."""

_WIDTH = re.compile(r"for columns of ([0-9.]+)cm")
_PACKAGES = "% Needs \\usepackage{booktabs,graphicx,siunitx}, and references.bib.\n"


def update(folder: Path) -> None:
    """Write the files for a paper into a result folder, unless they are up to date."""
    if _results_stamp(folder) not in _read_latex(folder / PAPER):
        write(folder, folder / PAPER, width_in(folder / PAPER), remedy="")


def width_in(out: Path) -> float:
    """Return the column width in cm with which the folder `out` was written, or the default."""
    match = _WIDTH.search(_read_latex(out))
    return float(match[1]) if match else images.COLUMN_CM


def _read_latex(out: Path) -> str:
    path = out / LATEX_FILE
    return path.read_text("utf-8", "replace") if path.is_file() else ""


@exporting("the paper")
def write(folder: Path, out: Path, width_cm: float, remedy: str = "choose another --out") -> None:
    """Write the files for a paper with columns of this width into the folder `out`.

    Raises InputError if there is no valid run, no browser, or a user's file in the way. In the last
    case, the message offers the `remedy`.
    """
    sweep = Sweep.read(folder)
    if not is_valid(sweep.runs).any():
        raise InputError(f"{folder}: no run is valid, so there is nothing to write")
    figure_by_name, caption_by_name = {}, {}
    for name, figure, caption in _figures(sweep):
        figure_by_name[name], caption_by_name[name] = figure, caption
    pdfs, float_by_name = _draw_images(figure_by_name, width_cm)
    head = f"{_PACKAGES}% Made for columns of {width_cm:g}cm, {_results_stamp(folder)}.\n"
    texts = {
        LATEX_FILE: f"{head}\n{_latex_document(sweep, caption_by_name, float_by_name)}",
        MARKDOWN_FILE: _markdown_document(sweep, caption_by_name),
        REFERENCES_FILE: bibtex(cited(sweep.runs, sweep.context)),
    }
    output = Output(PAPER, out, remedy, _looks_generated)
    output.write(pdfs | {name: text.encode() for name, text in texts.items()})


def _looks_generated(path: Path) -> bool:
    """Return whether a file is beside generated LaTeX, which must cite from a bibliography."""
    latex = _read_latex(path.parent)
    if path.name == REFERENCES_FILE:
        references = path.read_text("utf-8", "replace")
        keys = re.findall(r"@\w+\{([^,]+),", references)
        if references and not any(key in latex for key in keys):
            return False
    return _WIDTH.search(latex) is not None


def _figures(sweep: Sweep) -> Iterator[tuple[str, go.Figure, str]]:
    """Yield the name of each figure's file, the figure and its caption."""
    question = sweep.table().question
    leading = [*first_figures(sweep, sweep.table()), *measure_figures(sweep, question)]
    first = list(dict.fromkeys(each.plot for each in leading))
    further = of_paper(aggregate_repeats(sweep.runs), sweep.context)
    if question.varied and not has_curves_by_clients(sweep.points):
        further = [plot for plot in further if plot not in BY_CLIENTS]  # They would have no lines.
    if _THROUGHPUT_BY.get(headline.place(sweep.points, question, sweep.context).x) in further:
        first = [plot for plot in first if plot is not headline.throughput]
    for plot in [*first, *further]:
        figure = FigureChoice(plot).draw(sweep)
        if isinstance(figure, Failure):
            raise InputError(f"{sweep.folder}: {figure.heading}. {figure.reason}")
        captions.take_notes(figure)
        yield plot.__name__, figure, captions.of_sweep_figure(plot, figure, sweep)


def _draw_images(
    figure_by_name: Mapping[str, go.Figure], width_cm: float
) -> tuple[dict[str, bytes], dict[str, str]]:
    """Return each figure's PDF by its file name, and its LaTeX environment by its name.

    A figure that is too tall or too dense for one column spans two columns, if the page has two.
    """
    has_two_columns = 2 * width_cm <= _TEXT_WIDTH_MAX_CM
    floats = {}
    files: dict[float, dict[Path, go.Figure]] = {}
    for name, figure in figure_by_name.items():
        is_wide = has_two_columns and images.size_problem(images.for_paper(figure, width_cm))
        floats[name] = "figure*" if is_wide else "figure"
        own_width_cm = 2 * width_cm if is_wide else width_cm
        files.setdefault(own_width_cm, {})[Path(f"{name}.pdf")] = figure
    pdfs = {
        path.name: content
        for own_width_cm, figure_by_path in files.items()
        for path, content in images.render(figure_by_path, own_width_cm).items()
    }
    return pdfs, floats


def _latex_document(
    sweep: Sweep,
    caption_by_name: Mapping[str, str],
    float_by_name: Mapping[str, str],
) -> str:
    """Return the methods, the table and the figures as LaTeX."""
    table = _latex_float("table*", to_latex(result_table(sweep.table())), captions.of_table(sweep))
    figure_blocks = (
        _latex_float(float_by_name[name], f"\\includegraphics{{{name}}}\n", caption_by_name[name])
        for name in caption_by_name
    )
    methods = methods_paragraph(sweep.runs, sweep.context, LATEX, sweep.folder)
    return "\n".join([f"{methods}\n", table, *figure_blocks])


def _markdown_document(sweep: Sweep, caption_by_name: Mapping[str, str]) -> str:
    """Return the methods, the table and the figures as Pandoc's Markdown."""
    caption = markdown_text(captions.of_table(sweep))
    table = f"{to_markdown(result_table(sweep.table()))}\n: {caption}\n"
    figure_blocks = (
        f"![{markdown_text(caption_by_name[name])}]({name}.pdf)\n" for name in caption_by_name
    )
    methods = methods_paragraph(sweep.runs, sweep.context, MARKDOWN, sweep.folder)
    return "\n".join([f"{methods}\n", table, *figure_blocks])


def _results_stamp(folder: Path) -> str:
    """Return a text with a digest of the table of runs, which changes whenever that table does."""
    return f"from {RUNS_FILE} {digest((folder / RUNS_FILE).read_bytes())}"


def _latex_float(kind: str, content: str, caption: str) -> str:
    return (
        f"\\begin{{{kind}}}\n\\centering\\small\n{content}\\caption{{{latex_text(caption)}}}\n"
        f"\\end{{{kind}}}\n"
    )
