"""Says what test cases have exercised, and so what a passed check does not vouch for."""

from collections.abc import Mapping

from actors.plugins.spelling import counted

_EXPECTED = {
    "crashes": ("crash", "crashes"),
    "restarts": ("restart", "restarts"),
    "views started": ("election", "elections"),
    "snapshots installed": ("snapshot transfer", "snapshot transfers"),
    "local reads": ("local read", "local reads"),
}
"""Keys of `Outcome.coverage` whose absence matters, with their singular and plural."""


def describe_coverage(coverage: Mapping[str, int]) -> list[str]:
    """Return a line for what has happened, and one for what never has."""
    nouns = {
        "requests": ("answered request", "answered requests"),
        **_EXPECTED,
        "cases with groups": ("case with groups", "cases with groups"),
    }
    seen = [counted(coverage[key], *noun) for key, noun in nouns.items() if coverage.get(key)]
    unseen = [many for key, (_, many) in _EXPECTED.items() if not coverage.get(key)]
    lines = {"Tested with": seen, "Not tested, because none occurred:": unseen}
    return [f"{start} {', '.join(parts)}." for start, parts in lines.items() if parts]
