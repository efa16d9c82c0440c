"""Parses a user's TOML, and explains syntax errors."""

import re
import tomllib
import unicodedata
from typing import Any

from actors.notation.spelling import plain
from experiments.errors import brief


def read_toml(text: str) -> dict[str, Any]:
    """Return the document in a text. Raise ValueError, with the usual cause of the error."""
    try:
        return tomllib.loads(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"not valid TOML: {error}{_cause(text, str(error))}") from error


def _cause(text: str, message: str) -> str:
    """Return a hint for an error of tomllib, whose kind and place only its message has."""
    place = re.search(r"at line (\d+), column \d+\)$", message)
    line = text.split("\n")[int(place[1]) - 1] if place else text.rpartition("\n")[2]
    # Within quotes and comments, a word processor's characters do no harm.
    for sign in re.sub(r'"[^"]*"|#.*', "", line):
        if plain(sign) != sign:
            return f"; retype the {unicodedata.name(sign, 'character').lower()} as plain text"
    if message.startswith("Invalid value"):
        return "; text needs quotes"
    if message.startswith(("Unclosed array", "Expected newline")):
        return '; a number with a unit or a comma needs quotes, as in "2 kB" or "1,000"'
    return f": {brief(line)!r}" if line else ""
