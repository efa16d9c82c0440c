"""Joins words into a list, as a sentence has it."""

from collections.abc import Iterable


def listed(words: Iterable[str], conjunction: str = "and") -> str:
    """Join words as in "a, b and c". Return "" if there are none."""
    items = list(words)
    if len(items) <= 1:
        return "".join(items)
    return f"{', '.join(items[:-1])} {conjunction} {items[-1]}"


def counted(count: int, noun: str, plural: str = "") -> str:
    """Return a number with a noun, such as "1 run" or "1,200 runs"."""
    if count != 1:
        noun = plural or f"{noun}s"
    return f"{count:,} {noun}"
