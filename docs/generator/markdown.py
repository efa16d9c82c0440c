"""Formats the texts of the code as Markdown that both a repository and the site can show."""

import inspect
import re
from collections.abc import Iterable, Sequence


def code(*names: object) -> str:
    """Return a list of names as inline code."""
    return ", ".join(f"`{name}`" for name in names)


def fence(language: str, text: str) -> str:
    """Return a block of code."""
    return f"```{language}\n{text.strip()}\n```"


def prose(text: str | None) -> str:
    """Return a docstring or a help text, so that nothing in it is taken for HTML or a dash."""
    parts = re.split(r"(`[^`]*`)", inspect.cleandoc(text or ""))
    for at in range(0, len(parts), 2):
        parts[at] = re.sub(r"(?<![\w-])--[a-z][\w-]*", r"`\g<0>`", parts[at]).replace("<", r"\<")
    return "".join(parts)


def sentence(text: str) -> str:
    """Return a description with a capital and a full stop. Further paragraphs stay as they are."""
    first, gap, others = prose(text).partition("\n\n")
    is_name = re.match(r"\w*_|p\d", first)
    return f"{first[0] if is_name else first[0].upper()}{first[1:].removesuffix('.')}.{gap}{others}"


def facts(**values: str) -> str:
    """Return a line of named facts, without those that are empty."""
    return " · ".join(f"*{name.capitalize()}:* {value}" for name, value in values.items() if value)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table without its empty columns, or "" if there are no rows."""
    body = [[" ".join(cell.split()).replace("|", r"\|") for cell in row] for row in rows]
    used = [at for at in range(len(header)) if any(row[at] for row in body)]
    lines = (header, ["---"] * len(header), *body) if body else ()
    return "\n".join(f"| {' | '.join(line[at] for at in used)} |" for line in lines)
