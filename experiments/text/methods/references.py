"""Provides the BibTeX entries that a paper may need, and their citations in its text.

Sentences are first written as plain text, in which `cite` puts marks such as `[@key1,key2]`.
`write` turns that text into LaTeX or Markdown, `cited_in` finds the keys in its marks, and `bibtex`
returns their entries. The entry of a protocol is generated from the `Paper` that the protocol
declares. All other entries are in the file references.bib.
"""

import re
import unicodedata
from collections.abc import Callable, Collection
from importlib.resources import files
from typing import NamedTuple

from actors.protocols.presentation import Paper
from experiments.storage import presentations
from experiments.text.markup import latex_text, markdown_text

_FILE_ENTRIES = {
    match["key"]: match.group()
    for match in re.finditer(
        r"^@\w+\{(?P<key>\w+),.*?^\}\n",
        files(__package__).joinpath("references.bib").read_text("utf-8"),
        re.DOTALL | re.MULTILINE,
    )
}
"""The text of each entry of references.bib, by its key."""

_ACCENTS = {
    "\N{COMBINING ACUTE ACCENT}": "'",
    "\N{COMBINING BREVE}": "u",
    "\N{COMBINING CARON}": "v",
    "\N{COMBINING CEDILLA}": "c",
    "\N{COMBINING CIRCUMFLEX ACCENT}": "^",
    "\N{COMBINING DIAERESIS}": '"',
    "\N{COMBINING DOT ABOVE}": ".",
    "\N{COMBINING DOUBLE ACUTE ACCENT}": "H",
    "\N{COMBINING GRAVE ACCENT}": "`",
    "\N{COMBINING MACRON}": "=",
    "\N{COMBINING OGONEK}": "k",
    "\N{COMBINING RING ABOVE}": "r",
    "\N{COMBINING TILDE}": "~",
}
"""LaTeX's command for each combining character. BibTeX sorts and abbreviates only ASCII."""
_LETTERS = {"ł": "l", "Ł": "L", "ø": "o", "Ø": "O", "ß": "ss"}
"""LaTeX's command for each letter that is not an ASCII letter with a combining character."""


class Language(NamedTuple):
    """A markup language: how it escapes plain text, and how it cites some keys after a name."""

    text: Callable[[str], str]
    cite: Callable[[Collection[str]], str]


LATEX = Language(latex_text, lambda keys: rf"~\cite{{{','.join(keys)}}}")
MARKDOWN = Language(markdown_text, lambda keys: f" [{'; '.join(map('@{}'.format, keys))}]")
PLAIN = Language(str, lambda _: "")


def keys_of(name: str) -> tuple[str, ...]:
    """Return the keys of the entries that describe a protocol, a method or Paxoscope."""
    if name in _FILE_ENTRIES:
        return (name,)
    # A protocol that combines other protocols cites their papers, too.
    protocols = (name, *presentations.find_presentation(name).combines)
    return tuple(
        _bibtex_key(protocol)
        for protocol in protocols
        if presentations.find_presentation(protocol).paper
    )


def cite(name: str) -> str:
    """Return the mark that cites the entries of `keys_of(name)`, or "" if there are none."""
    keys = keys_of(name)
    return f"[@{','.join(keys)}]" if keys else ""


def cited_in(text: str) -> list[str]:
    """Return the keys that a plain text cites, in order."""
    citations = _split_at_citations(text)[1::2]
    keys = [key for citation in citations for key in citation.split(",")]
    return list(dict.fromkeys(keys))


def write(text: str, language: Language) -> str:
    """Translate a plain text and its citation marks into a markup language."""
    opening, *rest = _split_at_citations(text)
    citations, texts_after = rest[::2], rest[1::2]
    output = [language.text(opening)]
    for citation, text_after in zip(citations, texts_after, strict=True):
        space = " " if text_after.startswith(" ") else ""  # `language.text` may strip spaces.
        output += [language.cite(citation.split(",")), space, language.text(text_after.lstrip())]
    return "".join(output)


def bibtex(keys: Collection[str]) -> str:
    """Return the entries with these keys as a BibTeX file."""
    entries = _all_entries()
    return "\n".join(entries[key] for key in keys)


def _split_at_citations(text: str) -> list[str]:
    """Split a text at its citation marks: "A[@x,y] b" gives ["A", "x,y", " b"].

    A mark with an unknown key counts as ordinary text.
    """
    key = f"(?:{'|'.join(_all_entries())})"
    return re.split(rf"\[@({key}(?:,{key})*)\]", text)


def _all_entries() -> dict[str, str]:
    papers = {
        _bibtex_key(name): presentations.find_presentation(name).paper
        for name in presentations.presented_protocols()
    }
    return {
        key: _format_entry(key, paper) for key, paper in papers.items() if paper
    } | _FILE_ENTRIES


def _bibtex_key(protocol: str) -> str:
    return re.sub(r"\W", "_", protocol, flags=re.ASCII)


def _format_entry(key: str, paper: Paper) -> str:
    venue_by_kind = {
        "article": paper.journal,
        "inproceedings": paper.conference,
        "techreport": paper.institution,
    }
    kind = next((kind for kind, venue in venue_by_kind.items() if venue), "misc")
    fields = {
        "author": " and ".join(
            _escape_field(author).replace(" and ", " {and} ") for author in paper.authors
        ),
        "title": f"{{{_escape_field(paper.title)}}}",  # The braces keep the capitals of names.
        "journal": _escape_field(paper.journal),
        "booktitle": _escape_field(paper.conference),
        "institution": _escape_field(paper.institution),
        "volume": _escape_field(paper.volume),
        "number": _escape_field(paper.number),
        "pages": "--".join(map(_escape_field, re.split("[-\N{EN DASH}]+", paper.pages))),
        "year": _escape_field(paper.year),
        "doi": paper.doi,
        "eprint": paper.arxiv,
        "archiveprefix": paper.arxiv and "arXiv",
        "url": paper.url,
    }
    lines = "".join(f"  {field} = {{{value}}},\n" for field, value in fields.items() if value)
    return f"@{kind}{{{key},\n{lines}}}\n"


def _escape_field(value: str | int) -> str:
    """Return a plain text as the value of a BibTeX field."""
    text = unicodedata.normalize("NFC", " ".join(str(value).split()))
    # BibTeX counts braces even after a backslash, so commands replace them.
    brace_commands = {"{": r"\textbraceleft{}", "}": r"\textbraceright{}"}
    escaped = ""
    for piece in re.split("([{}])", text):
        if piece in brace_commands:
            escaped += brace_commands[piece]
        else:
            # `latex_text` strips its text. Two temporary dots protect the spaces beside a brace.
            escaped += latex_text(f".{piece}.")[1:-1]
    return "".join(map(_in_ascii, escaped))


def _in_ascii(character: str) -> str:
    """Return LaTeX's command for a Latin letter with an accent; other characters unchanged."""
    decomposed = unicodedata.normalize("NFD", character)
    letter, accent = decomposed[0], decomposed[1:]
    if letter.isascii() and accent in _ACCENTS:
        return f"{{\\{_ACCENTS[accent]}{{{letter}}}}}"  # Such as {\'{e}} for é.
    return f"{{\\{_LETTERS[character]}}}" if character in _LETTERS else character
