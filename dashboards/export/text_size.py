"""Estimates how much space the texts of a figure take in Helvetica, and breaks them into lines.

Texts are in Plotly's markup, where `<br>` ends a line. `font` is the font size, and all widths and
heights are in its unit.
"""

import re
from collections.abc import Iterator

from experiments.text import plain_text

_LINE_HEIGHT = 1.25
"""Height of a line, relative to its font."""
_NARROW, _WIDE = frozenset("iljtfrI.,:;'|()[]/- "), frozenset("MWmw%@")
_BOLD_FACTOR = 1.07
_SQUARE = re.compile("[\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\uff00-\uff60]")
"""A character of Chinese, Japanese or Korean. Lines break between any two of them."""
_SQUARES_IN_LINE_MIN = 5


def width_of(text: str, font: float) -> float:
    """Return the width of the widest line of a text."""
    size = _BOLD_FACTOR * font if "<b>" in text else font
    return max(size * sum(map(_character_width, plain_text(line))) for line in text.split("<br>"))


def height_of(text: str, font: float) -> float:
    """Return the height of a text, which is 0 if the text is empty."""
    return _LINE_HEIGHT * font * (1 + text.count("<br>")) if text else 0.0


def _character_width(character: str) -> float:
    """Return the approximate width of a character, as a share of the font size."""
    if _SQUARE.match(character) or character == "\N{HORIZONTAL ELLIPSIS}":
        return 1
    if character in _NARROW:
        return 0.32
    if character in _WIDE:
        return 0.86
    return 0.7 if character.isupper() else 0.57


def in_one_line(text: str) -> str:
    """Return a text without its line breaks."""
    joined = re.sub(f"(?<={_SQUARE.pattern})<br>(?={_SQUARE.pattern})", "", text)
    return joined.replace("<br>", " ")


def wrap(text: str, width: float, font: float) -> str:
    """Break a text into lines of at most this width. A word that is wider stays whole."""
    # The best place to break a title such as "Latency (ms)" is before its unit.
    name, _, unit = text.rpartition(" (")
    has_unit = bool(name) and unit.endswith(")")
    if has_unit and "<br>" not in text and width_of(name, font) <= width < width_of(text, font):
        text = f"{name}<br>({unit}"
    if _SQUARE.search(text):
        width = max(width, _SQUARES_IN_LINE_MIN * font)
    lines = []
    for given_line in text.split("<br>"):
        lines.append("")
        for part in _parts(given_line, width, font):
            if lines[-1] and width_of((lines[-1] + part).rstrip(), font) > width:
                lines.append("")
            lines[-1] += part
    return "<br>".join(filter(None, map(str.strip, lines)))


def _parts(line: str, width: float, font: float) -> Iterator[str]:
    """Yield the parts of a line after which it may break, each with its trailing space."""
    # A unit stays with what precedes it: after a digit always, and before "(" if there is room.
    for phrase in re.split(r"(?<=\D )(?!\()", line):
        if width_of(phrase.rstrip(), font) <= width:
            yield phrase
        else:
            yield from re.split(
                rf"(?<= )(?=\()|(?<={_SQUARE.pattern})(?={_SQUARE.pattern})", phrase
            )
