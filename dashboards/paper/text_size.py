"""Estimates how much space texts take in Helvetica, and breaks them into lines."""

import re

from dashboards.style.markup import plain_text

_LINE = 1.25
"""Height of a line, relative to its font."""
_NARROW, _WIDE = frozenset("iljtfrI.,:;'|()[]/- "), frozenset("MWmw%@")


def width_of(text: str, font: float) -> float:
    """Return the width of the widest line of a text of a figure. Its unit is that of `font`."""
    return max(font * sum(map(_width, plain_text(line))) for line in text.split("<br>"))


def height_of(text: str, font: float) -> float:
    """Return the height of a text of a figure, which is 0 if it is empty."""
    return _LINE * font * (1 + text.count("<br>")) if text else 0.0


def _width(character: str) -> float:
    if character in _NARROW:
        return 0.32
    if character in _WIDE:
        return 0.86
    return 0.7 if character.isupper() else 0.57


def wrap(text: str, width: float, font: float) -> str:
    """Return a text of a figure with line breaks, so that it has at most this width if possible."""
    name, _, unit = text.rpartition(" (")
    if name and unit.endswith(")") and width_of(name, font) <= width < width_of(text, font):
        text = f"{name}<br>({unit}"
    lines = [""]
    for part in text.split("<br>"):
        # A unit stays with the word before.
        for word in re.sub(r" (?=\()|(?<=\d) ", "\N{NO-BREAK SPACE}", part).split(" "):
            longer = f"{lines[-1]} {word}".strip()
            if lines[-1] and width_of(longer, font) > width:
                lines.append(word)
            else:
                lines[-1] = longer
        lines.append("")
    return "<br>".join(filter(None, lines))
