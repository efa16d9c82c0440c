"""Says whether more hosts are out of service than a protocol tolerates."""

from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import quorums_of

NEVER_RECOVERED = "the service never recovered"
"""Begins the error of a run whose requests stay unanswered."""


def excess_of_crashes(config: WorkloadConfig, *, up: int, recovering: int) -> str:
    """Return why hosts that are `up`, some of them `recovering`, cannot serve; or else ""."""
    out, tolerated = config.replicas - up + recovering, quorums_of(config).crashes_tolerated
    if out <= tolerated or config.group_count > 1:  # Each group has hosts of its own.
        return ""
    hosts = f"{out} of {config.replicas} hosts"
    if recovering:
        advice = "use crash_model=full"
        return f"{hosts} were down or recovering at once, and epoch tolerates {tolerated}; {advice}"
    return f"{hosts} are down, and {config.protocol} tolerates {tolerated}"
