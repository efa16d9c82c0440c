"""Exports Plotly figures for papers as PDF, SVG or PNG.

`for_paper` restyles a figure that was made for a screen, and lays it out for one column of a page.
`render` then has Kaleido render it in Chrome or Chromium. Sizes are in CSS pixels, 96 to an inch.
"""

import logging
import re
from collections.abc import Mapping
from copy import deepcopy
from pathlib import Path
from tempfile import TemporaryDirectory

import kaleido
import plotly.graph_objects as go

from dashboards.export.browser import find_browser
from dashboards.export.fonts import without_font
from dashboards.export.page_layout import arrange
from dashboards.export.print_style import SMALL_TEXT, TEXT, style
from dashboards.figures.drawing.boxes import BOXES, flow
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.style import theme
from experiments.errors import InputError
from experiments.storage import replace_file
from experiments.text import shorten

COLUMN_CM = 8.4
"""Width of a column in most papers with two columns."""
_PAGE_HEIGHT_CM = 23
FORMATS = (".pdf", ".svg", ".png")
_PRINT_DPI = 600
_SCREEN_DPI = 96
"""The dots per inch in which Plotly measures a figure."""
_FONT = "Helvetica, Arial, 'Liberation Sans', 'Narrowed Sans', sans-serif"

STYLE = """<style>
@page { margin: 0 }
@font-face { font-family: 'Narrowed Sans'; src: local('DejaVu Sans'); size-adjust: 86% }
@font-face {
  font-family: 'Narrowed Sans'; font-weight: bold; src: local('DejaVu Sans Bold'); size-adjust: 82%
}
</style>"""
"""The CSS of the web page on which figures are rendered.

The page has no margin, or the figure in a PDF would be smaller than its page. Texts are laid out
for Helvetica. Many servers have only DejaVu Sans, which is wider, so 'Narrowed Sans' shrinks it.
"""

_CM_PER_UNIT = {"": 1.0, "cm": 1.0, "mm": 0.1, "in": 2.54, "pt": 2.54 / 72.27}
_WIDTH_RANGE_CM = (5.0, 50.0)
_PIXELS_PER_CM = 96 / 2.54

_log = logging.getLogger(__name__)


def parse_width(text: str) -> float:
    """Return a width such as "8.4cm", "84mm", "3.3in" or "240pt" in cm; raises InputError."""
    match = re.fullmatch(r"([0-9]+(?:\.[0-9]+)?)\s*([a-z]*)", text.strip().lower())
    width_cm = 0.0  # An unreadable text or an unknown unit fails the check of the range.
    if match:
        number, unit = match.groups()
        width_cm = float(number) * _CM_PER_UNIT.get(unit, 0)
    low, high = _WIDTH_RANGE_CM
    if not low <= width_cm <= high:
        rule = f"must be from {low:g}cm to {high:g}cm, such as 8.4cm, 84mm, 3.3in or 240pt"
        raise InputError(f"width {text!r}: {rule}")
    return width_cm


def save(figures: Mapping[Path, go.Figure], width_cm: float, dpi: int = _PRINT_DPI) -> None:
    """Replace each file with its figure, as `render` draws it."""
    for path, content in render(figures, width_cm, dpi).items():
        replace_file(path, content)


def render(
    figures: Mapping[Path, go.Figure], width_cm: float, dpi: int = _PRINT_DPI
) -> dict[Path, bytes]:
    """Return each file's figure, drawn for a column of this width. A PNG has `dpi` dots per inch.

    Logs a warning if no font has some of their characters. Raises InputError if the browser is
    missing or fails, or if a file has none of the `FORMATS`.
    """
    for path in figures:
        if path.suffix.lower() not in FORMATS:
            raise InputError(f"{path}: must end with .pdf, .svg or .png")
    printed = {path: for_paper(figure, width_cm) for path, figure in figures.items()}
    page = kaleido.PageGenerator(mathjax=False)  # MathJax would come from the network.
    page.header += STYLE
    kaleido_options = {"path": find_browser(), "page_generator": page, "n": 1}
    with TemporaryDirectory() as folder:
        temporary_files = {
            path: Path(folder, f"{number}{path.suffix.lower()}")
            for number, path in enumerate(figures)
        }
        jobs = [_kaleido_job(printed[path], file, dpi) for path, file in temporary_files.items()]
        try:
            kaleido.write_fig_from_object_sync(jobs, cancel_on_error=True, kopts=kaleido_options)
        except Exception as error:  # The errors of Kaleido and its browser share no other class.
            reason = " ".join([f"{type(error).__name__}:", *str(error).splitlines()[:1]])
            raise InputError(f"the browser could not draw the image ({reason})") from error
        contents = {path: file.read_bytes() for path, file in temporary_files.items()}
    if missing := without_font(printed.values()):
        _log.warning(
            "warning: no installed font has the characters %s, so they are drawn as boxes; "
            "install a font that has them, such as one of the Noto fonts",
            shorten(missing),
        )
    return contents


def for_paper(figure: go.Figure, width_cm: float) -> go.Figure:
    """Return a figure for a column of this width, without its title."""
    drawn = deepcopy(figure)
    _replace_labels_by_legend(drawn)
    drawn.update_layout(title=None, font={"family": _FONT, "size": TEXT, "color": "black"})
    width = width_cm * _PIXELS_PER_CM
    if BOXES in facts_of(drawn):  # They have no axes to arrange, and their texts are small already.
        top = drawn.layout.margin.t - theme.TITLE_PIXELS
        return flow(drawn.update_layout(width=width, margin_t=top), width)
    title = {"standoff": 3, "font": {"size": TEXT}}
    axis = {"automargin": False, "title": title, "tickfont": {"size": SMALL_TEXT}, "ticklen": 3}
    drawn.update_xaxes(axis, tickangle=0).update_yaxes(axis)
    style(drawn)
    arrange(drawn, width)
    return drawn


def pixels(printed: go.Figure) -> float:
    """Return the pixel count of a `for_paper` figure as a PNG."""
    return float(printed.layout.width * printed.layout.height * (_PRINT_DPI / _SCREEN_DPI) ** 2)


def size_problem(printed: go.Figure) -> str:
    """Return a message if a `for_paper` figure is too dense or taller than a page, or else ""."""
    if any(each.textfont.size < SMALL_TEXT for each in printed.select_traces({"type": "heatmap"})):
        return (
            "At this width the numbers in the cells are smaller than 7 pt. Make the figure wider."
        )
    height_cm = printed.layout.height / _PIXELS_PER_CM
    if height_cm <= _PAGE_HEIGHT_CM:
        return ""
    return (
        f"At this width the figure is {height_cm:.0f} cm high, which may not fit on a page. "
        "Make it wider, or choose fewer panels."
    )


def _replace_labels_by_legend(figure: go.Figure) -> None:
    """Remove the labels and marks that only a screen has room for. A legend replaces the labels."""
    printed_notes = [note for note in figure.layout.annotations if note.name != theme.SCREEN_ONLY]
    if len(printed_notes) < len(figure.layout.annotations):
        figure.layout.annotations, figure.layout.showlegend = printed_notes, True
    figure.data = [trace for trace in figure.data if trace.meta != theme.SCREEN_ONLY]


def _kaleido_job(figure: go.Figure, file: Path, dpi: int) -> dict[str, object]:
    size = {"width": figure.layout.width, "height": figure.layout.height}
    scale = dpi / _SCREEN_DPI if file.suffix == ".png" else 1
    options = {"format": file.suffix[1:], "scale": scale, **size}
    return {"fig": figure, "path": file, "opts": options}
