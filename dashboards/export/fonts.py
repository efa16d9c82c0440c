"""Finds the characters of figures that no installed font has. A browser draws them as boxes."""

import shutil
import subprocess
from collections.abc import Iterable, Iterator

import plotly.graph_objects as go

_TIMEOUT_S = 30


def without_font(figures: Iterable[go.Figure]) -> str:
    """Return each character of some printed figures that no font has.

    Browsers on Linux find their fonts with fontconfig. Without it, none is known to be missing.
    """
    texts = "".join(text for figure in figures for text in _texts(figure))
    unusual = [each for each in dict.fromkeys(texts) if each.isprintable() and not each.isascii()]
    covered = _covered_ranges() if unusual else []
    if not covered:
        return ""
    return "".join(each for each in unusual if not any(ord(each) in codes for codes in covered))


def _texts(figure: go.Figure) -> Iterator[str]:
    yield from (note.text or "" for note in figure.layout.annotations)
    for axis in (*figure.select_xaxes(), *figure.select_yaxes()):
        yield from axis.ticktext or ()
    for trace in figure.data:
        yield trace.name if trace.showlegend else ""
        yield str(trace.text)


def _covered_ranges() -> list[range]:
    """Return the code points of all installed fonts, which fontconfig lists as in "20-7e a0"."""
    program = shutil.which("fc-list")
    if not program:
        return []
    command = [program, "--format", "%{charset} "]
    try:
        listed = subprocess.check_output(command, text=True, timeout=_TIMEOUT_S)  # noqa: S603 # Fixed.
    except OSError, subprocess.SubprocessError:
        return []
    ends = (part.split("-") for part in set(listed.split()))
    return [range(int(each[0], 16), int(each[-1], 16) + 1) for each in ends]
