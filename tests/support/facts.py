"""Extracts the facts from a text for users, so that tests do not depend on its wording."""

import re

_NUMBER = r"(?<![\w.])\d+(?:[.,]\d+)*%?"
_PROTOCOL = r"\b(?:S-|J|Multi|Pig)?(?:Paxos|Raft)\b|Mandator"


def numbers(text: str) -> list[str]:
    """Return the numbers in a text, in order."""
    return re.findall(_NUMBER, text)


def facts(text: str) -> list[str]:
    """Return the names of protocols and the numbers in a text, in order."""
    return re.findall(f"{_PROTOCOL}|{_NUMBER}", text)
