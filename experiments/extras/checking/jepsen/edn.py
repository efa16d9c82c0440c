"""Reads EDN, the notation in which Clojure prints data (https://github.com/edn-format/edn).

Jepsen, a tool that tests databases, stores its histories in EDN. They quote exceptions and Java
objects, which are often not valid EDN. So this reader insists only on matching brackets and quotes.
A word that it does not know is a `Symbol`.

Equality follows EDN, so 1, 1.0 and 1M differ, as do a `#uuid` and its string.

No library is used, because they reject unknown words. The Python package `edn-format` also needs
100 MB of memory per megabyte of text.
"""

import json
import re
from collections.abc import Hashable, Iterator
from decimal import Decimal
from functools import lru_cache

from msgspec import Struct

from experiments.errors import brief

DEPTH_MAX = 100
"""The maximum nesting depth of collections. Python compares and hashes them recursively."""

TOO_DEEP = f"must nest at most {DEPTH_MAX} collections"

Element = Hashable
"""None, an integer, a string, a tuple, a frozenset, or an instance of a class below."""


class Keyword(Struct, frozen=True):
    """A word such as `:read`. Its name lacks the colon."""

    name: str


class Symbol(Struct, frozen=True):
    """Any other word that is neither `nil` nor a number."""

    name: str


TRUE = Symbol("true")
FALSE = Symbol("false")
"""Booleans are symbols, because Python's True and False would equal the numbers 1 and 0."""


class Float(Struct, frozen=True):
    """A number such as `1.0`. A Python float would equal the integer 1."""

    number: float


class Exact(Struct, frozen=True):
    """A decimal number such as `1.0M`."""

    number: Decimal


class Tagged(Struct, frozen=True):
    """An element with a tag, such as `#uuid "..."` or a record. A vector is read without tags."""

    tag: str
    element: Element


class Map(dict[Element, Element]):
    """A map that can be a key or a member of a set. It is never changed."""

    def __hash__(self) -> int:  # type: ignore[override] # A plain dict has no hash.
        return hash(frozenset(self.items()))


class LineError(ValueError):
    """A line of a file is invalid."""

    def __init__(self, line: int, reason: str) -> None:
        super().__init__(f"line {line}: {brief(reason)}")
        self.reason = reason


def read_items(text: str) -> Iterator[tuple[int, Element]]:
    """Yield the elements of a text, each with the number of its first line. Raise LineError.

    Top-level vectors and lists are replaced by their items, so that they are never held whole.
    """
    for line, element, _ in _read(text, unwraps=True):
        yield line, element


def read_first(text: str) -> tuple[Element, str]:
    """Return the first element of a text, or None, and the text after it. Raise LineError."""
    for _, element, end in _read(text, unwraps=False):
        return element, text[end:]
    return None, ""


def from_python(value: object, depth: int = 0) -> Element:
    """Return the element for a JSON-like value. Raise ValueError."""
    if isinstance(value, bool):
        return TRUE if value else FALSE
    if isinstance(value, float):
        return Float(value)
    if value is None or isinstance(value, int | str):
        return value
    if depth == DEPTH_MAX:
        raise ValueError(TOO_DEEP)
    if isinstance(value, list | tuple):
        return tuple(from_python(item, depth + 1) for item in value)
    if isinstance(value, dict):
        return Map((key, from_python(item, depth + 1)) for key, item in value.items())
    raise ValueError("must be None, a number, a text, or a list of these")


def as_in_json(element: Element) -> Element:
    """Return an element without what JSON cannot distinguish: tags, and the kinds of numbers."""
    match element:
        case Float(number) | Exact(number):
            return int(number) if float(number).is_integer() else Float(float(number))
        case Tagged(_, untagged):
            return as_in_json(untagged)
        case tuple() | frozenset():
            return type(element)(map(as_in_json, element))
        case Map():
            return Map((as_in_json(key), as_in_json(value)) for key, value in element.items())
    return element


def to_text(element: Element) -> str:  # noqa: PLR0911 # One for each type.
    """Return an element in EDN."""
    match element:
        case None:
            return "nil"
        case Keyword(name):
            return f":{name}"
        case Symbol(name):
            return name
        case Float(number):
            return str(number)
        case Exact(exact):
            return f"{exact}M"
        case Tagged(tag, untagged):
            return f"{tag} {to_text(untagged)}"
        case str():
            quoted = json.dumps(element, ensure_ascii=False)
            # A lone surrogate cannot be printed, so it is escaped.
            return quoted.encode(errors="backslashreplace").decode()
        case tuple():
            return "[" + " ".join(map(to_text, element)) + "]"
        case frozenset():
            return "#{" + " ".join(sorted(map(to_text, element))) + "}"
        case Map():
            pairs = (f"{to_text(key)} {to_text(value)}" for key, value in element.items())
            return "{" + ", ".join(pairs) + "}"
    return str(element)


# --- Collections --------------------------------------------------------------------------------

_TOKEN = re.compile(
    r"""
      [^\s,\[\](){}";\\\#] [^\s,\[\](){}";]*  # A word, such as :read or 12.
    | [\[\](){}] | \#[{_]                     # A bracket, or the mark that discards an element.
    | " [^"\\]* (?: \\. [^"\\]* )* "          # A string.
    | ; [^\n]*                                # A comment.
    | \#< [^>\n]{0,1000} >                    # An object, as Clojure 1.6 printed it.
    | (?: \\. | \# ) [^\s,\[\](){}";]*        # A character, a tag, or a word such as ##NaN.
    | ["\\]                                   # The start of what never ends.
    """,
    re.VERBOSE | re.DOTALL,
)
_CLOSER_OF = {"[": "]", "(": ")", "{": "}", "#{": "}"}
"""The closing bracket for each opening one."""
_DISCARD = "#_"
_MARKS = frozenset([*_CLOSER_OF, *_CLOSER_OF.values(), _DISCARD, '"'])
"""The tokens that give structure. Any other token goes to `_parse_atom`."""
_NO_ELEMENT = object()
"""Stands for a token that is skipped. None cannot, because it stands for `nil`."""


class _Tag(Struct, frozen=True):
    """A tag whose element is yet to be read."""

    text: str


def _read(  # noqa: PLR0912 # One for each kind of token.
    text: str, *, unwraps: bool
) -> Iterator[tuple[int, Element, int]]:
    """Yield each top-level element, with its first line and its end offset.

    If it `unwraps`, the brackets of top-level vectors and lists are ignored. This loop runs for
    every token of a file, so its state is in local variables.
    """
    # A stack of the open collections: each opening bracket, and the next three variables before it.
    open_collections: list[tuple[str, list[Element], int, str]] = []
    items: list[Element] = []  # The items of the innermost open collection so far.
    discards = 0  # How many of the next elements are dropped, one for each `#_`.
    tag = ""  # The tag of the next element.
    line = 1  # The line and the offset at which the current top-level element begins.
    start = 0
    for match in _TOKEN.finditer(text):
        token = match[0]
        if not open_collections:
            line += text.count("\n", start, match.start())
            start = match.start()
            if unwraps and not discards and token in ("[", "]", "(", ")"):
                tag = ""
                continue
        if token not in _MARKS:
            element = _parse_atom(token)
            if element is _NO_ELEMENT:
                continue
            if type(element) is _Tag:
                tag = element.text
                continue
        elif token in _CLOSER_OF:  # An opening bracket.
            if len(open_collections) == DEPTH_MAX:
                raise LineError(line, TOO_DEEP)
            open_collections.append((token, items, discards, tag))
            items, discards, tag = [], 0, ""
            continue
        elif token == _DISCARD:
            discards += 1
            continue
        else:  # A closing bracket, or the quote of a string that never ends.
            opener = open_collections[-1][0] if open_collections else ""
            element = _close_collection(opener, items, token, line)
            _, items, discards, tag = open_collections.pop()
        if tag:
            element, tag = _with_tag(tag, element), ""
        if discards:
            discards -= 1
        elif open_collections:
            items.append(element)
        else:
            yield line, element, match.end()
    if open_collections:
        opener, *_ = open_collections[-1]
        raise LineError(line, f"{opener} must be closed by {_CLOSER_OF[opener]}")


def _with_tag(tag: str, element: Element) -> Element:
    """Return a tagged element. A vector stays plain, because it may be a `[key value]`."""
    if isinstance(element, tuple):
        return element
    if tag == "#uuid" and isinstance(element, str):
        return Tagged(tag, element.lower())
    return Tagged(tag, element)


def _close_collection(opener: str, items: list[Element], closer: str, line: int) -> Element:
    """Return the items between two brackets as one element. Raise LineError."""
    if closer == '"':
        raise LineError(line, 'a string must end with "')
    if not opener:
        raise LineError(line, f"{closer} must follow an opening bracket")
    if closer != _CLOSER_OF[opener]:
        raise LineError(line, f"{opener} must be closed by {_CLOSER_OF[opener]}, not by {closer}")
    if opener == "#{":
        return frozenset(items)
    # A keyword with a space in it leaves a map with an odd number of items. They stay a tuple.
    if opener == "{" and len(items) % 2 == 0:
        return Map(zip(items[::2], items[1::2], strict=True))
    return tuple(items)


# --- Atoms --------------------------------------------------------------------------------------

_INTEGER = re.compile(r"[+-]?[0-9]{1,4000}N?")
"""Python refuses to convert more than 4,300 digits."""
_FRACTION = re.compile(r"[+-]?[0-9]+(\.[0-9]*)?([eE][+-]?[0-9]{1,4})?M?")
_TAG = re.compile(r"#(?![#'<])")
_ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
_ESCAPED = {"n": "\n", "r": "\r", "t": "\t", "b": "\b", "f": "\f"}


@lru_cache(maxsize=1 << 12)
def _parse_atom(text: str) -> Element:  # noqa: PLR0911 # One for each type.
    """Return the element or the `_Tag` that a token stands for, or `_NO_ELEMENT`."""
    if _INTEGER.fullmatch(text):
        return int(text.removesuffix("N"))
    if text.startswith(":"):
        return Keyword(text[1:])
    if text.startswith('"'):
        return _ESCAPE.sub(_unescape, text[1:-1])
    if text.startswith(";"):
        return _NO_ELEMENT
    if _TAG.match(text):
        return _Tag(text)
    if _FRACTION.fullmatch(text):
        return Exact(Decimal(text[:-1])) if text.endswith("M") else Float(float(text))
    return None if text == "nil" else Symbol(text)


def _unescape(match: re.Match[str]) -> str:
    code = match[1]
    if len(code) > 1:
        return chr(int(code[1:], 16))
    return _ESCAPED.get(code, code)
