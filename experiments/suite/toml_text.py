"""Decodes text files and parses TOML, and tolerates what editors and web pages do to both.

That includes byte-order marks, UTF-16, typographic quotes and the fences of a Markdown code block.
"""

import codecs
import re
import tomllib
from contextlib import suppress
from typing import Any

from actors.notation.spelling import plain
from experiments.errors import InputError


def decode(content: bytes, errors: str = "strict", save_as: str = "UTF-8") -> str:
    """Return the text of a file in UTF-8, or in the encoding that its byte-order mark names."""
    is_utf_16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        return content.decode("utf-16" if is_utf_16 else "utf-8-sig", errors)
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise InputError(f"line {line} is not in UTF-8; save the file as {save_as}") from error


def without_colours(text: str) -> str:
    """Strip the colour codes from text that was saved from a terminal."""
    return re.sub(r"\x1b\[[0-9;]*m", "", text)


def read_toml(text: str) -> dict[str, Any]:
    """Parse TOML, also with the quotes, spaces and line ends of other programs."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        without_fences = _MARKDOWN_FENCE.sub("", text.replace("\r", "\n"))
        repaired = plain(without_fences)  # Replaces typographic quotes and spaces.
        with suppress(tomllib.TOMLDecodeError):
            return tomllib.loads(repaired)
        raise error from None  # The first error refers to the text as the user sees it.


_MARKDOWN_FENCE = re.compile(r"^\s*```.*$", re.MULTILINE)
