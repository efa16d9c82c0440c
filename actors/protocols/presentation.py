"""How reports, figures and papers present a protocol.

All texts are plain: whoever writes HTML, LaTeX or BibTeX escapes them. The values may come from a
user's file or from a result folder, so `msgspec.convert` validates them.
"""

import re
from typing import NoReturn

import msgspec

LABEL_LENGTH_MAX = 40

_LINK = re.compile(r"[\w./:;()?=&+~%#-]*", re.ASCII)


class Paper(msgspec.Struct, frozen=True, omit_defaults=True):
    """The publication of a protocol. Give its `journal`, `conference` or `institution`, if any."""

    title: str
    authors: tuple[str, ...]
    """Each as "Lamport, Leslie"."""
    year: int
    journal: str = ""
    conference: str = ""
    institution: str = ""
    """The institution that issued a technical report."""
    volume: int | str = ""
    number: int | str = ""
    pages: str = ""
    """Such as "133-169"."""
    doi: str = ""
    arxiv: str = ""
    """Such as "2209.06152"."""
    url: str = ""

    def check(self) -> None:
        """Raise ValueError if BibTeX cannot represent this paper."""
        if not self.title.strip():
            _refuse("paper.title", self.title, "a title")
        if not self.authors or any(
            not author.strip(", ") or author.count(",") > 2 for author in self.authors
        ):
            _refuse("paper.authors", self.authors, 'names such as ("Lamport, Leslie",)')
        for field in ("doi", "arxiv", "url"):  # BibTeX has no escapes in these.
            if not _LINK.fullmatch(value := getattr(self, field)):
                _refuse(f"paper.{field}", value, "made of letters, digits and _./:;()?=&+~%#-")


class Presentation(msgspec.Struct, frozen=True, omit_defaults=True):
    """The fields of a `Protocol` that results keep, so that readers need not import its code."""

    label: str = ""
    colour: str = ""
    paper: Paper | None = None
    combines: tuple[str, ...] = ()
    offloading: str = ""

    def __post_init__(self) -> None:
        for field, text in (("label", self.label), ("offloading", self.offloading)):
            # "[@" begins a citation in the texts of papers.
            if len(text) > LABEL_LENGTH_MAX or not text.isprintable() or "[@" in text:
                _refuse(field, text, f"one line of at most {LABEL_LENGTH_MAX} characters, no [@")
        if not re.fullmatch("(#[0-9A-Fa-f]{6})?", self.colour):
            _refuse("colour", self.colour, 'six hexadecimal digits, such as "#0072B2"')
        if self.paper is not None:
            self.paper.check()


def presentation_of(protocol: object) -> Presentation:
    """Return the presentation of a `Protocol`. Raise ValueError, which names the wrong field."""
    fields = {field: getattr(protocol, field) for field in Presentation.__struct_fields__}
    if isinstance(paper := fields["paper"], Paper):  # `convert` trusts a struct's fields.
        fields["paper"] = msgspec.structs.asdict(paper)
    elif paper is not None:
        _refuse("paper", paper, "a Paper(title, authors, year)")
    try:
        return msgspec.convert(fields, Presentation)
    except msgspec.ValidationError as error:
        raise ValueError(format_validation_error(error)) from error


def format_validation_error(error: msgspec.ValidationError) -> str:
    """Return the error of `msgspec.convert` as the name of a field, and what is wrong with it."""
    reason, _, where = str(error).replace("`", "").partition(" - at $.")
    return f"{where}: {reason}" if where else reason


def _refuse(field: str, value: object, right: str) -> NoReturn:
    raise ValueError(f"{field} = {value!r:.60}: must be {right}")
