"""Formats a docstring with sections as Markdown.

A section is a line such as `Args:`, followed by indented text. The sections are `Args`, `Returns`,
`Raises` and `Example`, in Google's style. An example is a doctest.
"""

import re
import textwrap
from collections.abc import Iterator

from docs.generator.markdown import code, fence, prose, table

_HEADING = re.compile(r"^(Args|Returns|Raises|Example):\n", re.MULTILINE)
_DOCTEST_OPTION = re.compile(r" +# doctest: .*")


def has_sections(docstring: str) -> bool:
    """Return whether a docstring has more than a description."""
    return _HEADING.search(docstring) is not None


def blocks(docstring: str) -> Iterator[str]:
    """Yield the description, and then each section as a table, a paragraph or a block of code."""
    description, *sections = _HEADING.split(docstring)
    yield prose(description.strip())
    for heading, indented in zip(sections[::2], sections[1::2], strict=True):
        text = textwrap.dedent(indented).strip()
        if heading == "Args":
            yield table(("parameter", "meaning"), _entries(text))
        elif heading == "Raises":
            yield table(("error", "raised if"), _entries(text))
        elif heading == "Returns":
            yield f"*Returns:* {prose(text)}"
        else:
            yield fence("pycon", _DOCTEST_OPTION.sub("", text))


def _entries(section: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each `name: text`. An indented line continues the text."""
    for entry in re.split(r"\n(?=\S)", section):
        name, _, text = entry.partition(": ")
        yield code(name), prose(text)
