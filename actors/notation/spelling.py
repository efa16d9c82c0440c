"""Reads numbers and names as people write them, such as "64 MiB", "1,000" or "S-Paxos".

`parse_number` converts a number with a unit into the unit of its setting. `find_name` and
`did_you_mean` match a name that is spelled differently.
"""

import re
import unicodedata
from collections.abc import Iterable, Mapping
from decimal import Decimal
from difflib import get_close_matches

# --- Text ---------------------------------------------------------------------------------------

# In order: curly double quotes, curly single quotes, dashes, and invisible characters.
_TYPOGRAPHY = str.maketrans(
    {
        **dict.fromkeys("\u201c\u201d\u201e\u201f", '"'),
        **dict.fromkeys("\u2018\u2019\u201a\u201b", "'"),
        **dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2212", "-"),
        **dict.fromkeys("\u00ad\u200b\u200c\u200d\u200e\u200f\u2060\ufeff", ""),
    }
)

_SMALL_DIGITS = "\u00b2\u00b3\u00b9\u2070\u2074-\u2079\u2080-\u2089"
"""Superscripts and subscripts, as the content of a character class."""


def plain(text: str) -> str:
    """Return text as a keyboard types it: with plain quotes, dashes and spaces.

    Superscripts and subscripts stay, because as plain digits they would spell another number.
    """
    normal = re.sub(
        f"[^{_SMALL_DIGITS}]+", lambda part: unicodedata.normalize("NFKC", part[0]), text
    )
    return normal.translate(_TYPOGRAPHY)


# --- Numbers ------------------------------------------------------------------------------------

NUMBER = r"\d+(?:\.(?!\.)\d*)?(?:e[+-]?\d{1,3})?"
"""A regular expression of numbers among other words, without a sign or separators."""

_GROUPED = r"[1-9]\d{0,2}(?:(?:,\d{3})+|(?: \d{3})+|(?:'\d{3})+)(?:\.\d*)?"
"""A number whose thousands have one kind of separator: 1,000.5, but not 0,125."""
_UNGROUPED = r"(?:\d[\d_]*(?:\.\d*)?|\.\d+)(?:e[+-]?\d{1,3})?"
"""A number as Python writes it, such as 1_000, .5 or 1e3."""
_QUANTITY = re.compile(rf"([+-]?(?:{_GROUPED}|{_UNGROUPED}))\s*([^\d\s-]\D*)?", re.IGNORECASE)
"""A number, and perhaps its unit."""
_INTEGER_LIMIT = 1 << 64
_PREFIXES = {"k": Decimal(10**3), "M": Decimal(10**6), "G": Decimal(10**9)}
_BINARY_PREFIXES = {"Ki": Decimal(1 << 10), "Mi": Decimal(1 << 20), "Gi": Decimal(1 << 30)}
_MEGABYTES = {
    f"{prefix}B": size / _PREFIXES["M"] for prefix, size in (_PREFIXES | _BINARY_PREFIXES).items()
}
_SECONDS = {
    "ns": Decimal("1e-9"),
    "us": Decimal("1e-6"),
    "ms": Decimal("1e-3"),
    "s": Decimal(1),
    "min": Decimal(60),
    "h": Decimal(3600),
}

_TIME_WORDS = {
    "^nano": "n",
    "^micro": "u",
    "^milli": "m",
    "sec(ond)?s?$": "s",
    "^min(ute)?s?$": "min",
    "^h(ou)?rs?$": "h",
}
"""Patterns of time units, as in 400usec or 10 seconds, with their symbols."""

UNITS: Mapping[str, Mapping[str, Decimal]] = {
    **{
        unit: {other: size / _SECONDS[unit] for other, size in _SECONDS.items()}
        for unit in ("ns", "us", "ms", "s")
    },
    "bytes": {
        "bytes": Decimal(1),
        **{f"{prefix}B": size for prefix, size in (_PREFIXES | _BINARY_PREFIXES).items()},
    },
    "mbit": {f"{prefix}bit/s": size / _PREFIXES["M"] for prefix, size in _PREFIXES.items()},
    "mb": {f"{name}/s": size for name, size in _MEGABYTES.items()},
    "megabytes": _MEGABYTES,
    "rps": {
        "requests/s": Decimal(1),
        **_PREFIXES,
        **{f"{prefix} requests/s": size for prefix, size in _PREFIXES.items()},
    },
    "fraction": {"%": Decimal("0.01")},
    "cores": {"cores": Decimal(1), "m": Decimal("0.001"), "%": Decimal("0.01")},
    "precision": {"%": Decimal(1)},
    "": _PREFIXES,  # A plain count, as in "10k".
}
"""For each unit of a setting: the units that people may write, and their sizes in that unit."""


def is_number(text: str) -> bool:
    """Return whether a text is a number, perhaps with a unit."""
    return bool(_QUANTITY.fullmatch(plain(text).strip()))


def parse_number(text: str, unit: str = "") -> int | float:
    """Return the number in a text such as "1,000", "20 ms" or "64 MiB", in a unit of `UNITS`.

    Raise ValueError.
    """
    if re.search(f"[{_SMALL_DIGITS}]", text):
        raise ValueError("must be a number in plain digits, such as 1000 or 1e3")
    match = _QUANTITY.fullmatch(plain(text).strip())
    if not match:
        raise ValueError("must be a number")
    digits, written_unit = match.groups()
    number = Decimal(re.sub("[,_ ']", "", digits))
    if written_unit:
        number *= _size_of(written_unit, unit)
    is_whole = abs(number) < _INTEGER_LIMIT and number % 1 == 0
    # 2.0 stays a float, but 1.5 kB does not.
    is_written_as_float = "." in digits and not written_unit
    if is_whole and not is_written_as_float:
        return int(number)
    return float(number)


def _size_of(written: str, unit: str) -> Decimal:
    """Return the size of a written unit, in a unit of `UNITS`. Raise ValueError.

    Case matters only where it changes the meaning. People who type no capitals mean bytes by "kb".
    """
    symbol = re.sub(r"^([kmMG]?)(req/s|rps|/s)$", r"\1requests/s", "".join(written.split()))
    sizes = {"".join(name.split()).casefold(): size for name, size in UNITS[unit].items()}
    size = sizes.get(_lookup_key(symbol))
    if size is None:
        raise ValueError(f"{written} must be one of the units {', '.join(UNITS[unit])}")
    if re.fullmatch("[KMG]i?b", symbol) and (symbol, unit) != ("Gb", "megabytes"):  # Released.
        raise ValueError(f"{written} may mean bits or bytes; write {symbol[:-1]}B for bytes")
    if (symbol, unit) == ("M", "cores"):
        raise ValueError("M means millions; write m for thousandths of a core")
    if symbol in ("m", "mrequests/s") and unit != "cores":
        raise ValueError("m may mean thousandths or millions; write M for millions")
    return size


def _lookup_key(symbol: str) -> str:
    """Return the symbol of a unit as `UNITS` spells it, but in lower case."""
    for word, short in _TIME_WORDS.items():
        symbol = re.sub(word, short, symbol, flags=re.IGNORECASE)
    key = re.sub("(bit|b/s|bps)$", "bit/s", symbol).casefold()  # In a rate, a small b means bits.
    if key in ("b", "byte"):
        return "bytes"
    if key in ("core", "cpu", "cpus", "vcpu", "vcpus"):
        return "cores"
    if key in ("mcore", "mcores", "mcpu"):
        return "m"
    return key.replace("\N{GREEK SMALL LETTER MU}", "u")


def format_number(number: float) -> str:
    """Return the shortest text that is read as the same number."""
    return str(number).removesuffix(".0")


# --- Names --------------------------------------------------------------------------------------


def find_name(text: str, names: Iterable[str]) -> str:
    """Return the only name with the same letters and digits as `text`, or else `text` itself."""
    names = list(names)
    if text in names:
        return text
    matches = [name for name in names if _letters_and_digits(name) == _letters_and_digits(text)]
    return matches[0] if len(matches) == 1 else text


def _letters_and_digits(name: str) -> str:
    return "".join(filter(str.isalnum, plain(name).casefold()))


def did_you_mean(wrong: object, known: Iterable[str]) -> str:
    """Return a hint with the most similar of the known names, or nothing."""
    close = get_close_matches(str(wrong).lower(), known, n=1)
    return f"; did you mean {close[0]}?" if close else ""
