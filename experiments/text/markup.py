"""Escapes plain text, such as the names that users choose, for Plotly, LaTeX and Markdown.

`figure_text`, `latex_text` and `markdown_text` each escape for one language. HTML pages need none,
because their templates escape all texts. `plain_text` and `plain_values` read texts and arrays back
from a figure. `shorten` cuts plain text.
"""

import base64
import re
from collections.abc import Iterable, Mapping
from html import escape, unescape
from itertools import takewhile
from typing import Any
from unicodedata import bidirectional, category

import numpy as np

_ISOLATE_START = "\N{FIRST STRONG ISOLATE}"
_ISOLATE_END = "\N{POP DIRECTIONAL ISOLATE}"
"""Between these two characters, the direction of a text does not affect its surroundings."""

_RIGHT_TO_LEFT = {"R", "AL", "RLE", "RLO"}
"""The bidirectional classes of Unicode that start text from right to left."""

_IN_LATEX = str.maketrans(
    {
        **{character: f"\\{character}" for character in "#$%&_{}"},
        # After the `\\` that ends a row of a table, LaTeX would read these as options of `\\`.
        **{character: f"{{{character}}}" for character in "[*"},
        "\\": r"\textbackslash{}",
        "~": r"\textasciitilde{}",
        "^": r"\textasciicircum{}",
        "<": r"\textless{}",
        ">": r"\textgreater{}",
        "|": r"\textbar{}",
        "\N{GREATER-THAN OR EQUAL TO}": r"$\geq$",
        "\N{LESS-THAN OR EQUAL TO}": r"$\leq$",
        "\N{ALMOST EQUAL TO}": r"$\approx$",
        "\N{DAGGER}": r"\dag{}",
    }
)

_MARKDOWN_SPECIAL = re.compile(
    r"""
    [\\`*\[\]<>|~$&^#]  # A character that has a meaning anywhere.
    | (?<![^\W_]) _     # An underscore that follows no letter or digit.
    | _ (?![^\W_])      # An underscore that precedes no letter or digit.
    """,
    re.VERBOSE,
)

_FROM_HEBREW_ON = re.compile(r"[^\x00-\u058f]")
"""A character that may be written from right to left. Hebrew is the first such script."""


def figure_text(text: str) -> str:
    """Escape a text, so that Plotly does not read it as HTML, TeX or a template.

    The result is also valid HTML. If the text is written from right to left, it does not move what
    follows it.
    """
    if any(bidirectional(each) in _RIGHT_TO_LEFT for each in _FROM_HEBREW_ON.findall(text)):
        text = f"{_ISOLATE_START}{text}{_ISOLATE_END}"
    # Quotes stay, because Plotly does not know `&quot;`. `$` starts TeX, and `%{` a template.
    return escape(text, quote=False).replace("$", "&#36;").replace("%{", "&#37;{")


def shorten(text: str, length: int = 28) -> str:
    """Return a text in one line of at most `length` characters. An ellipsis replaces its middle."""
    line = " ".join(text.split())
    if len(line) <= length:
        return line
    tail_length = length // 2
    head_length = length - tail_length - 1
    return f"{line[:head_length]}\N{HORIZONTAL ELLIPSIS}{line[-tail_length:]}"


def shorten_apart(texts: Iterable[str], length: int) -> list[str]:
    """Like `shorten`, but texts that would become equal keep the part where they differ."""
    lines = [" ".join(text.split()) for text in texts]
    shortened = []
    for line in lines:
        alike = {other for other in lines if shorten(other, length) == shorten(line, length)}
        if len(alike) == 1:
            shortened.append(shorten(line, length))
            continue
        start = line.rfind(" ", 0, _common_length(alike)) + 1
        end = len(line) - _common_length(other[::-1] for other in alike)
        end = f"{line} ".index(" ", max(start, end))
        parts = (
            shorten(line[:start], length // 3),
            line[start:end],
            shorten(line[end:], length // 3),
        )
        shortened.append(" ".join(filter(None, parts)))
    return shortened


def _common_length(texts: Iterable[str]) -> int:
    """Return the length of the texts' common prefix."""
    is_common = (len(set(characters)) == 1 for characters in zip(*texts, strict=False))
    return sum(takewhile(bool, is_common))


def plain_text(markup: str) -> str:
    """Return a text of a figure without its markup: the inverse of `figure_text`."""
    one_line = re.sub(r"<br ?/?>", " ", markup)
    without_tags = re.sub(r"<[^>]*>", "", one_line)
    return unescape(without_tags).replace(_ISOLATE_START, "").replace(_ISOLATE_END, "")


def plain_values(raw: Any) -> np.ndarray[Any, Any]:
    """Return an array of a figure, without markup. Plotly stores it as a list or as base64."""
    if not isinstance(raw, Mapping):
        return np.asarray([plain_text(item) if isinstance(item, str) else item for item in raw])
    packed = np.frombuffer(base64.b64decode(raw["bdata"]), np.dtype(raw["dtype"]))
    shape = [int(size) for size in str(raw.get("shape", packed.size)).split(",")]
    return packed.reshape(shape)


def latex_text(text: str) -> str:
    """Escape a text, so that LaTeX prints it unchanged."""
    escaped = _in_one_line(text).translate(_IN_LATEX)
    # LaTeX would join two hyphens into a dash.
    return re.sub("-(?=-)", "-{}", escaped)


def markdown_text(text: str) -> str:
    """Escape a text, so that Markdown shows it unchanged."""
    return _MARKDOWN_SPECIAL.sub(r"\\\g<0>", _in_one_line(text))


def _in_one_line(text: str) -> str:
    """Return a text without line breaks and invisible characters (Unicode's category Cf)."""
    line = " ".join(text.split())
    return "".join(character for character in line if category(character) != "Cf")
