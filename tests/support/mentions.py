"""Extracts the facts of a sentence, so that a test does not depend on its wording."""

import re

_KINDS = "host|replica|client|request|ballot|term|view|instance|entry|phase|line"
_MENTION = re.compile(rf"\b({_KINDS})s? (\d+(?:(?:, | and )\d+\b)*)")


def mentions(text: str) -> set[str]:
    """Return what a text names by number: "Hosts 1 and 2" gives {"host 1", "host 2"}."""
    found = _MENTION.findall(text.lower())
    return {f"{kind} {number}" for kind, listed in found for number in numbers(listed)}


def numbers(text: str) -> list[int]:
    """Return the whole numbers in a text, in order."""
    return [int(number) for number in re.findall(r"\d+", text)]
