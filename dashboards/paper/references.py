"""The BibTeX entries that a paper may need, and how a text cites them.

A plain text cites by `cite`. So `cited_in` finds exactly the entries that it needs. The paper of
a protocol stands in its `PROTOCOL`, and all others in references.bib.
"""

import re
import unicodedata
from collections.abc import Callable, Collection
from importlib.resources import files
from typing import NamedTuple

from dashboards.style.markup import latex_text, markdown_text
from experiments.results import presentations
from experiments.results.presentations import Paper

_ENTRIES = {
    match[1]: match[0]
    for match in re.finditer(
        r"^@\w+\{(\w+),.*?^\}\n",
        files(__package__).joinpath("references.bib").read_text("utf-8"),
        re.DOTALL | re.MULTILINE,
    )
}

_ACCENTS = dict(zip("\u0300\u0301\u0302\u0303\u0307\u0308\u030c\u0327", "`'^~.\"vc", strict=True))
"""LaTeX's command for each combining character. BibTeX sorts and abbreviates only ASCII."""
_LETTERS = {"ł": "l", "Ł": "L", "ø": "o", "Ø": "O", "ß": "ss"}


class Language(NamedTuple):
    """How to write a text, and a citation after a name."""

    text: Callable[[str], str]
    cite: Callable[[Collection[str]], str]


LATEX = Language(latex_text, lambda keys: rf"~\cite{{{','.join(keys)}}}")
MARKDOWN = Language(markdown_text, lambda keys: f" [{'; '.join(map('@{}'.format, keys))}]")
PLAIN = Language(str, lambda _: "")


def keys_of(name: str) -> tuple[str, ...]:
    """Return the keys of the entries that describe a protocol, a method or Paxoscope."""
    if name in _ENTRIES:
        return (name,)
    names = (name, *presentations.find(name).combines)
    return tuple(_key(each) for each in names if presentations.find(each).paper)


def cite(name: str) -> str:
    """Return the mark that cites `keys_of` a name in a plain text, or "" if there are none."""
    return f"[@{','.join(keys)}]" if (keys := keys_of(name)) else ""


def cited_in(text: str) -> list[str]:
    """Return the keys that a plain text cites, in order."""
    return [*dict.fromkeys(key for keys in _split(text)[1::2] for key in keys.split(","))]


def write(text: str, language: Language) -> str:
    """Return a plain text and its citations in a language."""
    first, *rest = _split(text)
    parts = [language.text(first)]
    for keys, after in zip(rest[::2], rest[1::2], strict=True):
        space = " " if after.startswith(" ") else ""  # Languages strip their texts.
        parts += [language.cite(keys.split(",")), space, language.text(after.lstrip())]
    return "".join(parts)


def bibtex(keys: Collection[str]) -> str:
    """Return the entries with these keys as a BibTeX file."""
    entries = _entries()
    return "\n".join(entries[key] for key in keys)


def _split(text: str) -> list[str]:
    """Split a text at the marks that cite known entries. Every second part has the keys of one."""
    return re.split(rf"\[@((?:(?:{'|'.join(_entries())}),?)+)\]", text)


def _entries() -> dict[str, str]:
    papers = {_key(name): presentations.find(name).paper for name in presentations.names()}
    return {key: _entry(key, paper) for key, paper in papers.items() if paper} | _ENTRIES


def _key(protocol: str) -> str:
    return re.sub(r"\W", "_", protocol, flags=re.ASCII)


def _entry(key: str, paper: Paper) -> str:
    kinds = {
        "article": paper.journal,
        "inproceedings": paper.conference,
        "techreport": paper.institution,
    }
    kind = next((kind for kind, place in kinds.items() if place), "misc")
    fields = {
        "author": " and ".join(_text(each).replace(" and ", " {and} ") for each in paper.authors),
        "title": f"{{{_text(paper.title)}}}",  # The braces keep the capitals of names.
        "journal": _text(paper.journal),
        "booktitle": _text(paper.conference),
        "institution": _text(paper.institution),
        "volume": _text(paper.volume),
        "number": _text(paper.number),
        "pages": "--".join(map(_text, re.split("[-\N{EN DASH}]+", paper.pages))),
        "year": _text(paper.year),
        "doi": paper.doi,
        "eprint": paper.arxiv,
        "archiveprefix": paper.arxiv and "arXiv",
        "url": paper.url,
    }
    lines = "".join(f"  {field} = {{{value}}},\n" for field, value in fields.items() if value)
    return f"@{kind}{{{key},\n{lines}}}\n"


def _text(value: str | int) -> str:
    """Return a plain text as the value of a field."""
    # BibTeX counts braces even after a backslash.
    parts = re.split("([{}])", unicodedata.normalize("NFC", " ".join(str(value).split())))
    braces = {"{": r"\textbraceleft{}", "}": r"\textbraceright{}"}
    # `latex_text` strips its text, so the spaces beside a brace need a guard.
    escaped = "".join(braces.get(part) or latex_text(f".{part}.")[1:-1] for part in parts)
    return "".join(map(_in_ascii, escaped))


def _in_ascii(character: str) -> str:
    """Return LaTeX's command for a Latin letter with an accent; other characters unchanged."""
    parts = unicodedata.normalize("NFD", character)
    if parts[0].isascii() and (command := _ACCENTS.get(parts[1:])):
        return f"{{\\{command}{{{parts[0]}}}}}"
    return f"{{\\{_LETTERS[character]}}}" if character in _LETTERS else character
