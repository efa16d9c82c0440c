"""Tells which rows of a scorecard an earlier release has judged by a method that was flawed."""

from collections.abc import Mapping


def why_outdated(score: Mapping[str, object]) -> str:
    """Return why a stored verdict needs a rerun, or "".

    Releases up to 0.3.0 did not search for the peaks, and stored no `evidence`.
    """
    if "evidence" in score:
        return ""
    return (
        "Some verdicts come from an earlier release, whose fixed client counts understate "
        "S-Paxos's peak throughput. Rerun the reproduction to search for the peaks."
    )
