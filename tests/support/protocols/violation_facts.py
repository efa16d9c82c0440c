"""Extracts the facts from a violation of a specification."""

from tests.support.mentions import mentions


def facts(violation: str) -> set[str]:
    """Return the step that a violation names, which is its first word, its views and instances."""
    return {violation.split(maxsplit=1)[0], *mentions(violation)}
