"""Puts into words what limited the throughput of a run, for tables and for sentences.

Wherever a run is accepted, so is a point.
"""

from typing import assert_never

from experiments.schema.bottleneck import (
    SATURATED_SHARE,
    Cause,
    Doubt,
    Limit,
    Place,
    busiest_resource,
)
from experiments.schema.rows import RunOrPoint, cell

NOT_SATURATED = "none (not saturated)"
LOAD_CAUSES = Cause.CLIENTS, Cause.OFFERED_RATE
"""With these causes, the load was too low to saturate anything."""


def limit_name(row: RunOrPoint) -> str:
    """Return the stored name of a run's or a point's limit, such as "uplink of the leader"."""
    return Limit.of(row).name


def limit_in_words(row: RunOrPoint) -> str:
    """Return the limit of a run or a point, to follow "was limited by"; "" if it is unknown."""
    limit = Limit.of(row)
    match limit.cause:
        case Cause.UPLINK | Cause.DOWNLINK | Cause.CPU | Cause.DISK:
            words = _resource_in_words(limit)
        case (
            Cause.WINDOW
            | Cause.DISSEMINATION_WINDOW
            | Cause.BATCH_DELAY
            | Cause.DISSEMINATION_BATCH_DELAY
            | Cause.BACKPRESSURE
        ):
            setting = limit.cause.value
            words = f"{setting} = {cell(row, setting):,.10g}"
        case Cause.BATCH_SIZE:
            words = "the batch size"
        case Cause.CLIENTS:
            words = f"the client count ({row['clients']:,})"
        case Cause.OFFERED_RATE:
            words = _offered_rate_in_words(row)
        case Cause.CLIENT_ACTOR:
            words = "a client actor's CPU"
        case Cause.MACHINE:
            words = f"the cores of {'a' if row.get('nodes', 1) > 1 else 'this'} machine"
        case Cause.CLIENT_LINK:
            words = "the clients' link"
        case Cause.UNDETERMINED:
            words = "an undetermined bottleneck"
        case Cause.LAGGING_FOLLOWER:
            words = f"a quorum that left {limit.where or Place.FOLLOWER} behind"
        case Cause.UNKNOWN:
            words = ""
        case _:
            assert_never(limit.cause)
    return words


def _resource_in_words(limit: Limit) -> str:
    resource = f"the {limit.once_tuned.name}"
    return f"{resource} ({_waste(limit)})" if limit.is_untuned else resource


def _waste(limit: Limit) -> str:
    """Return the likely reason why a saturated resource serves less than the computed capacity."""
    is_one_of_peers = limit.place in (Place.BUSIEST_HOST, Place.SLOW_HOST)
    return "uneven load" if is_one_of_peers else "small batches"


def _offered_rate_in_words(row: RunOrPoint) -> str:
    rate = f"the offered rate of {row['arrival_rate_rps']:,.0f} requests/s"
    # So close to saturation, a short run cannot tell which of the two is the limit.
    if row.get("busiest_share", 0.0) >= SATURATED_SHARE:
        return f"{rate} or the nearly saturated {busiest_resource(row).name}"
    return rate


def doubt_in_words(doubt: Doubt) -> str:
    """Return a clause that says why the limit of a run is undetermined."""
    match doubt:
        case Doubt.LINK:
            return "the hosts' send queues do not rule out a saturated link"
        case Doubt.CONGESTION:
            return "data often waited for the network, so a link may have been saturated"
        case Doubt.DISK:
            return "a disk was always busy, which with group commit does not prove saturation"
        case Doubt.REAL_SYSTEM:
            return "an external system's threads, queues and disk are not observable"
        case Doubt.FEW_BATCHES:
            return "the run is so short that one more batch would have saturated a resource"
        case _:
            assert_never(doubt)


def short_name(limit: Limit) -> str:
    """Return a limit for a narrow table, such as "leader's uplink" or "all downlinks"."""
    if limit.is_untuned:
        return f"{short_name(limit.once_tuned)} ({_waste(limit)})"
    if limit.cause in LOAD_CAUSES:
        return NOT_SATURATED
    match limit.place:
        case Place.LEADER:
            name = f"leader's {limit.cause}"
        case Place.FOLLOWER:
            name = f"follower's {limit.cause}"
        case Place.BUSIEST_HOST:
            name = f"one host's {limit.cause}"
        case Place.SLOW_HOST:
            is_lagging = limit.cause is Cause.LAGGING_FOLLOWER
            name = f"{limit.where} lags" if is_lagging else f"{limit.where}'s {limit.cause}"
        case Place.EVERY_HOST:
            name = f"all {limit.cause}s"
        case Place.NOWHERE:
            name = limit.cause.value
        case _:
            assert_never(limit.place)
    return name
