"""Says how well a sweep suits another as its baseline, for a list of candidates."""

from typing import NamedTuple

from actors.notation.formatting import listed
from experiments.analysis.outline import Outline
from experiments.analysis.regressions import P99_LIMIT
from experiments.suite.links import DOWNLINK, UPLINK
from experiments.text.setting_names import LINK_RATE, setting_noun

_NAMED_MAX = 2
"""More settings are only counted."""

_UNMATCHED = 1_000_000


class Likeness(NamedTuple):
    """How a candidate compares with a sweep."""

    distance: int
    """Sorts the candidates: the number of differing settings, or a larger one without a match."""
    text: str


def likeness(sweep: Outline, candidate: Outline) -> Likeness:
    """Compare two sweeps. If either has no outline, as before it is read, the text is empty."""
    if not (sweep.values and candidate.values):
        return Likeness(_UNMATCHED + 1, "")
    if not sweep.matches(candidate):
        return Likeness(_UNMATCHED, "no matching points")
    nouns = [_noun(key, sweep, candidate) for key in sweep.differing(candidate)]
    if len(nouns) > _NAMED_MAX:
        return Likeness(len(nouns), f"differs in {len(nouns)} settings")
    return Likeness(len(nouns), f"differs in {listed(nouns)}" if nouns else "same settings")


def _noun(key: str, *sweeps: Outline) -> str:
    if key == P99_LIMIT:
        return "p99 limit"
    if key == UPLINK and all(each.values[UPLINK] == each.values[DOWNLINK] for each in sweeps):
        return LINK_RATE.heading.lower()
    return setting_noun(key)
