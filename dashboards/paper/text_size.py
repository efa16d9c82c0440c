"""Estimates how much space the texts of a figure take in Helvetica, and breaks them into lines.

Texts are in Plotly's markup, where `<br>` ends a line. `font` is the font size, and all widths and
heights are in its unit.
"""

import re

from dashboards.style.markup import plain_text

_LINE_HEIGHT = 1.25
"""Height of a line, relative to its font."""
_NARROW, _WIDE = frozenset("iljtfrI.,:;'|()[]/- "), frozenset("MWmw%@")


def width_of(text: str, font: float) -> float:
    """Return the width of the widest line of a text."""
    return max(font * sum(map(_character_width, plain_text(line))) for line in text.split("<br>"))


def height_of(text: str, font: float) -> float:
    """Return the height of a text, which is 0 if the text is empty."""
    return _LINE_HEIGHT * font * (1 + text.count("<br>")) if text else 0.0


def _character_width(character: str) -> float:
    """Return the approximate width of a character, as a share of the font size."""
    if character in _NARROW:
        return 0.32
    if character in _WIDE:
        return 0.86
    return 0.7 if character.isupper() else 0.57


def wrap(text: str, width: float, font: float) -> str:
    """Break a text into lines of at most this width. A word that is wider stays whole."""
    # The best place to break a title such as "Latency (ms)" is before its unit.
    name, _, unit = text.rpartition(" (")
    has_unit = bool(name) and unit.endswith(")")
    if has_unit and "<br>" not in text and width_of(name, font) <= width < width_of(text, font):
        text = f"{name}<br>({unit}"
    lines = [""]
    for given_line in text.split("<br>"):
        # Otherwise a unit stays with what precedes it: no break before "(" or after a digit.
        words = re.sub(r" (?=\()|(?<=\d) ", "\N{NO-BREAK SPACE}", given_line).split(" ")
        for word in words:
            extended_line = f"{lines[-1]} {word}".strip()
            if lines[-1] and width_of(extended_line, font) > width:
                lines.append(word)
            else:
                lines[-1] = extended_line
        lines.append("")
    return "<br>".join(filter(None, lines))
