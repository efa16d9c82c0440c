"""Writes plain text, such as the names that users choose, in the languages of figures and papers.

Each language has one function. HTML pages need none, because their templates escape all texts.
"""

import base64
import re
from collections.abc import Iterable, Mapping
from html import escape, unescape
from typing import Any
from unicodedata import bidirectional, category

import numpy as np

_ISOLATE, _END = "\N{FIRST STRONG ISOLATE}", "\N{POP DIRECTIONAL ISOLATE}"
_RIGHT_TO_LEFT = {"R", "AL", "RLE", "RLO"}

_IN_LATEX = str.maketrans(
    {
        **{character: f"\\{character}" for character in "#$%&_{}"},
        # After the end of a row, LaTeX would read these as its options.
        **{character: f"{{{character}}}" for character in "[*"},
        "\\": r"\textbackslash{}",
        "~": r"\textasciitilde{}",
        "^": r"\textasciicircum{}",
        "<": r"\textless{}",
        ">": r"\textgreater{}",
        "|": r"\textbar{}",
    }
)


def figure_text(text: str) -> str:
    """Return a text as Plotly shows it unchanged: not as HTML, TeX or a template.

    It is also valid HTML. Text that is written from right to left does not move what follows it.
    """
    if any(bidirectional(character) in _RIGHT_TO_LEFT for character in text):
        text = f"{_ISOLATE}{text}{_END}"
    # Plotly knows few named references. `&quot;` is not one of them.
    return escape(text, quote=False).replace("$", "&#36;").replace("%{", "&#37;{")


def shorten(text: str, length: int = 28) -> str:
    """Return a text in one line, without its middle if it has more than `length` characters."""
    line = " ".join(text.split())
    half = length // 2
    return line if len(line) <= length else f"{line[: length - half - 1]}\u2026{line[-half:]}"


def plain_text(markup: str) -> str:
    """Return a text of a figure without its markup: the inverse of `figure_text`."""
    text = unescape(re.sub(r"<[^>]*>", "", re.sub(r"<br ?/?>", " ", markup)))
    return text.replace(_ISOLATE, "").replace(_END, "")


def plain_values(raw: Any) -> np.ndarray[Any, Any]:
    """Return an array of a figure, without markup. Plotly stores it as a list or as base64."""
    if not isinstance(raw, Mapping):
        return np.asarray([plain_text(each) if isinstance(each, str) else each for each in raw])
    packed = np.frombuffer(base64.b64decode(raw["bdata"]), np.dtype(raw["dtype"]))
    shape = [int(size) for size in str(raw.get("shape", packed.size)).split(",")]
    return packed.reshape(shape)


def latex_text(text: str) -> str:
    """Return a text as LaTeX prints it unchanged."""
    return re.sub("-(?=-)", "-{}", _in_one_line(text).translate(_IN_LATEX))  # Two become a dash.


def markdown_text(text: str) -> str:
    """Return a text as Markdown shows it unchanged."""
    special = r"[\\`*\[\]<>|~$&^#]|(?<![^\W_])_|_(?![^\W_])"  # Not an underscore in a word.
    return re.sub(special, r"\\\g<0>", _in_one_line(text))


def _in_one_line(text: str) -> str:
    """Return a text without line breaks and invisible characters."""
    return "".join(each for each in " ".join(text.split()) if category(each) != "Cf")


def listed(words: Iterable[str], conjunction: str = "and") -> str:
    """Join words by commas and a conjunction. Return "" if there are none."""
    *others, last = [*words] or [""]
    return f"{', '.join(others)} {conjunction} {last}" if others else last
