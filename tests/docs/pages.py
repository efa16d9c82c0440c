"""Finds the pages of the repository, and reads their Markdown."""

import re
from pathlib import Path

from docs.generator.examples import fences

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"

PAGES = [*sorted(ROOT.glob("*.md")), *sorted(DOCS.rglob("*.md"))]

USERS_PAGES = [*sorted(DOCS.glob("start/*.md")), *sorted(DOCS.glob("guides/*.md"))]


def read(name: str) -> str:
    """Return the text of a page below docs."""
    return (DOCS / name).read_text(encoding="utf-8")


def unwrapped(name: str) -> str:
    """Return the text of a page below docs on one line, for matching sentences."""
    return " ".join(read(name).split())


def name_of(page: Path) -> str:
    """Return a unique name of a page, for the id of a test."""
    return str(page.relative_to(DOCS if page.is_relative_to(DOCS) else ROOT))


def blocks(page: str, language: str) -> list[str]:
    """Return the contents of the fenced blocks of code in a language."""
    return [each.text for each in fences(page) if each.language == language]


def section(page: str, heading: str) -> str:
    """Return the text below a heading, with its subsections."""
    (found,) = re.finditer(rf"^(##+) {re.escape(heading)}$", page, re.MULTILINE)
    next_heading = rf"\n#{{2,{len(found[1])}}} "
    return re.split(next_heading, page[found.end() :], maxsplit=1)[0]


def example(heading: str) -> str:
    """Return the Python file of a section of the page on writing a protocol or service."""
    (source,) = blocks(section(read("guides/extend.md"), heading), "python")
    return source


def rows(text: str) -> list[list[str]]:
    """Return the cells of each row of the tables in `text`, without header rows."""
    lines = [line for line in text.splitlines() if line.startswith("|")]
    cells = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]
    rules = [index for index, row in enumerate(cells) if set("".join(row)) <= {"-"}]
    heads = {index - 1 for index in rules} | set(rules)
    return [row for index, row in enumerate(cells) if index not in heads]


def names(text: str) -> list[str]:
    """Return the inline code in the first column of the tables in `text`."""
    return [name for row in rows(text) for name in re.findall(r"`([^`]+)`", row[0])]
