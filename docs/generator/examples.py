"""Reads the examples of a page: the files that its reader saves, and the commands that follow."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple


class Fence(NamedTuple):
    """A block of code."""

    language: str
    text: str

    @property
    def file(self) -> str:
        """The file that a comment in its first line names, or ""."""
        named = re.match(r"# ([\w./-]+\.\w+)\n", self.text)
        return named[1] if named and self.language not in ("sh", "console") else ""


def fences(page: str) -> list[Fence]:
    """Return the fenced blocks of code, in order."""
    return [Fence(*each) for each in re.findall(r"^```(\w*)\n(.*?)^```", page, re.S | re.M)]


def follow(page: str, folder: Path) -> Iterator[Fence]:
    """Save each block of a page that names a file in `folder`, and yield the others, in order."""
    for fence in fences(page):
        if fence.file:
            (folder / fence.file).write_text(fence.text, encoding="utf-8")
        else:
            yield fence
