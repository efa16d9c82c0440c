"""The BibTeX entries that a paper may need, and how a text cites them.

A plain text cites by `cite`. So `cited_in` finds exactly the entries that it needs.
"""

import re
from collections.abc import Callable, Collection
from importlib.resources import files
from typing import NamedTuple

from dashboards.style.markup import latex_text, markdown_text

_ENTRIES = {
    match[1]: match[0]
    for match in re.finditer(
        r"^@\w+\{(\w+),.*?^\}\n",
        files(__package__).joinpath("references.bib").read_text("utf-8"),
        re.DOTALL | re.MULTILINE,
    )
}

KEYS: Collection[str] = _ENTRIES.keys()
"""The names of the protocols with a paper, `ycsb`, `paxoscope`, and the statistical methods."""

_COMBINED = {"pigraft": ("raft", "pigpaxos"), "sraft": ("raft", "spaxos")}
"""Protocols without a paper of their own, and the papers that describe their parts."""

_CITATION = re.compile(rf"\[@((?:(?:{'|'.join(KEYS)}),?)+)\]")


class Language(NamedTuple):
    """How to write a text, and a citation after a name."""

    text: Callable[[str], str]
    cite: Callable[[Collection[str]], str]


LATEX = Language(latex_text, lambda keys: rf"~\cite{{{','.join(keys)}}}")
MARKDOWN = Language(markdown_text, lambda keys: f" [{'; '.join(map('@{}'.format, keys))}]")
PLAIN = Language(str, lambda _: "")


def keys_of(name: str) -> tuple[str, ...]:
    """Return the keys of the entries that describe a protocol, a method or Paxoscope."""
    return _COMBINED.get(name, (name,) if name in KEYS else ())


def cite(name: str) -> str:
    """Return the mark that cites `keys_of` a name in a plain text, or "" if there are none."""
    return f"[@{','.join(keys)}]" if (keys := keys_of(name)) else ""


def cited_in(text: str) -> list[str]:
    """Return the keys that a plain text cites, in order."""
    return [*dict.fromkeys(key for keys in _CITATION.findall(text) for key in keys.split(","))]


def write(text: str, language: Language) -> str:
    """Return a plain text and its citations in a language."""
    first, *rest = _CITATION.split(text)
    parts = [language.text(first)]
    for keys, after in zip(rest[::2], rest[1::2], strict=True):
        space = " " if after.startswith(" ") else ""  # Languages strip their texts.
        parts += [language.cite(keys.split(",")), space, language.text(after.lstrip())]
    return "".join(parts)


def bibtex(keys: Collection[str]) -> str:
    """Return the entries with these keys as a BibTeX file."""
    return "\n".join(_ENTRIES[key] for key in keys)
