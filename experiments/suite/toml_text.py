"""Parses a user's TOML within the limit of nesting, and explains syntax errors."""

import re
import tomllib
import unicodedata
from typing import Any

from actors.notation.spelling import plain
from actors.notation.text_files import NESTING_MAX
from experiments.errors import brief, quoted

_STRING_OR_COMMENT = re.compile(
    r'"""(?:[^"\\]+|\\[\s\S]|"(?!""))*"*'
    r"|'''(?:[^']+|'(?!''))*'*"
    r'|"(?:[^"\\\n]+|\\.)*"?'
    r"|'[^'\n]*'?"
    r"|#.*"
)
"""The closing quotes are optional, so that no text makes the search backtrack."""

_NESTING = re.compile(
    rf"(?P<opening>[\[{{])|(?P<closing>[\]}}])|\.(?:[\w \t-]+\.){{{NESTING_MAX - 1}}}"
)
"""A bracket, or the dots of a key with too many parts."""


def read_toml(text: str) -> dict[str, Any]:
    """Return the document in a text. Raise ValueError, with the usual cause of the error."""
    _check_nesting(text)
    try:
        return tomllib.loads(text)
    except ValueError as error:
        message = str(error)
        raise ValueError(f"not valid TOML: {brief(message)}{_cause(text, message)}") from error


def _check_nesting(text: str) -> None:
    """Raise ValueError for deep keys or brackets. tomllib needs memory of depth squared."""
    syntax = _STRING_OR_COMMENT.sub(lambda match: "s" + "\n" * match[0].count("\n"), text)
    depth = 0
    for match in _NESTING.finditer(syntax):
        depth += 1 if match["opening"] else -1
        if depth > NESTING_MAX or match.lastgroup is None:
            line = syntax.count("\n", 0, match.start()) + 1
            raise ValueError(
                f"line {line} is nested too deeply: keys and brackets must have at most "
                f"{NESTING_MAX} levels"
            )


def _cause(text: str, message: str) -> str:
    """Return a hint for an error of tomllib, whose kind and place only its message has."""
    place = re.search(r"at line (\d+), column \d+\)$", message)
    line = text.split("\n")[int(place[1]) - 1] if place else text.rpartition("\n")[2]
    # Within quotes and comments, a word processor's characters do no harm.
    for sign in dict.fromkeys(_STRING_OR_COMMENT.sub("", line)):
        if plain(sign) != sign:
            return f"; retype the {unicodedata.name(sign, 'character').lower()} as plain text"
    if message.startswith("Invalid value"):
        return "; text needs quotes"
    if message.startswith(("Unclosed array", "Expected newline")):
        return '; a number with a unit or a comma needs quotes, as in "2 kB" or "1,000"'
    return f": {quoted(line)}" if line else ""
