"""The scorecard: all claims, and their verdicts.

docs/internals/claims.md names the sources. A claim is judged only if its suites have been run, and
only if no point that it needs is missing.
"""

from collections.abc import Iterable

from experiments.reproduction import (
    of_java,
    of_model,
    of_notes,
    of_paper,
    of_real_hosts,
    of_related,
)
from experiments.reproduction.claim import Claim, Finding
from experiments.reproduction.groups import GROUPS, PAPER, Group, is_testable
from experiments.reproduction.paper_rules import CLAIMED_TO_GROW_UP_TO
from experiments.reproduction.readings import Points, points_of
from experiments.storage.reproduction_files import Score, Verdict

__all__ = [
    "CLAIMED_TO_GROW_UP_TO",
    "CLAIMS",
    "Claim",
    "Finding",
    "Points",
    "Verdict",
    "find_claim",
    "in_groups",
    "points_of",
    "scorecard",
]

CLAIMS: list[Claim] = [
    *of_paper.CLAIMS,
    *of_java.CLAIMS,
    *of_related.CLAIMS,
    *of_notes.CLAIMS,
    *of_model.CLAIMS,
    *of_real_hosts.CLAIMS,
]
"""All claims, in the order of the scorecard."""


def scorecard(points: Points) -> list[Score]:
    """Judge every claim whose suites are among `points`, and return a row for each."""
    return [claim.score(points) for claim in CLAIMS if points.keys() >= set(claim.suites)]


def find_claim(claim_id: str) -> Claim | None:
    """Return a claim by its id. The scorecard of another release may have unknown ones."""
    return next((claim for claim in CLAIMS if claim.claim_id == claim_id), None)


def in_groups(scores: Iterable[Score]) -> dict[Group, list[Score]]:
    """Return the scores of each group that has any, in the order of `CLAIMS`.

    Unknown claims follow the known claims of the paper. In each group, untestable claims come last.
    """
    by_id = {score["id"]: score for score in scores}
    grouped: dict[Group, list[Score]] = {group: [] for group in GROUPS}
    for claim in CLAIMS:
        if claim.claim_id in by_id:
            grouped[claim.group].append(by_id.pop(claim.claim_id))
    grouped[PAPER].extend(by_id.values())
    return {
        group: sorted(of_group, key=is_testable, reverse=True)
        for group, of_group in grouped.items()
        if of_group
    }
