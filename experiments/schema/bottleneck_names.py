"""Names and describes a run's bottleneck, for tables and for sentences.

Wherever a run is accepted, so is a point.
"""

from typing import assert_never

from experiments.schema.bottleneck import LOAD_CAUSES, Bottleneck, Cause, Doubt, Place
from experiments.schema.rows import RunOrPoint, cell

NOT_SATURATED = "none (not saturated)"


def bottleneck_name(row: RunOrPoint) -> str:
    """Return the stored name of a row's bottleneck, such as "uplink of the leader"."""
    return Bottleneck.of(row).name


def describe_bottleneck(row: RunOrPoint) -> str:
    """Return a run's or a point's bottleneck, to follow "was limited by"; "" if it is unknown."""
    bottleneck = Bottleneck.of(row)
    match bottleneck.cause:
        case Cause.UPLINK | Cause.DOWNLINK | Cause.CPU | Cause.EXECUTION | Cause.DISK:
            description = _describe_resource(bottleneck)
        case (
            Cause.WINDOW
            | Cause.DISSEMINATION_WINDOW
            | Cause.BATCH_DELAY
            | Cause.DISSEMINATION_BATCH_DELAY
            | Cause.BACKPRESSURE
        ):
            setting = bottleneck.cause.value
            description = f"{setting} = {cell(row, setting):,.10g}"
        case Cause.BATCH_SIZE:
            description = "the batch size"
        case Cause.CLIENTS:
            noun = "pool" if bottleneck.is_pool else "count"
            description = f"the client {noun} ({row['clients']:,})"
        case Cause.OFFERED_RATE:
            description = _describe_offered_rate(row)
        case Cause.CLIENT_ACTOR:
            description = "a client actor's CPU"
        case Cause.MACHINE:
            description = f"the cores of {'a' if row.get('nodes', 1) > 1 else 'this'} machine"
        case Cause.CLIENT_LINK:
            description = "the clients' link"
        case Cause.UNDETERMINED:
            description = "an undetermined bottleneck"
        case Cause.LAGGING_FOLLOWER:
            description = f"a quorum that left {bottleneck.where or Place.FOLLOWER} behind"
        case Cause.UNKNOWN:
            description = ""
        case _:
            assert_never(bottleneck.cause)
    return description


def _describe_resource(bottleneck: Bottleneck) -> str:
    resource = f"the {bottleneck.once_tuned.name}"
    return f"{resource} ({_waste(bottleneck)})" if bottleneck.is_untuned else resource


def _waste(bottleneck: Bottleneck) -> str:
    """Return the likely reason why a saturated resource serves less than the computed capacity."""
    is_one_of_peers = bottleneck.place in (Place.BUSIEST_HOST, Place.SLOW_HOST)
    return "uneven load" if is_one_of_peers else "small batches"


def _describe_offered_rate(row: RunOrPoint) -> str:
    rate = f"the offered rate of {row['arrival_rate_rps']:,.0f} requests/s"
    # So close to saturation, a short run cannot tell which of the two is the bottleneck.
    if resource := Bottleneck.of(row).busy_resource:
        return f"{rate} or the nearly saturated {resource}"
    return rate


def describe_doubt(doubt: Doubt) -> str:
    """Return a clause that says why a run's bottleneck is undetermined."""
    match doubt:
        case Doubt.LINK:
            return "the hosts' send queues do not rule out a saturated link"
        case Doubt.CONGESTION:
            return "data often waited for the network, so a link may have been saturated"
        case Doubt.DISK:
            return "a disk was always busy, which with group commit does not prove saturation"
        case Doubt.EXTERNAL_SYSTEM:
            return "an external system's threads, queues and disk are not observable"
        case Doubt.FEW_BATCHES:
            return "the run is so short that one more batch would have saturated a resource"
        case _:
            assert_never(doubt)


def short_name(bottleneck: Bottleneck) -> str:
    """Return a bottleneck for a narrow table, such as "leader's uplink" or "all downlinks"."""
    if bottleneck.is_untuned:
        return f"{short_name(bottleneck.once_tuned)} ({_waste(bottleneck)})"
    if bottleneck.busy_resource:
        return f"{short_name(Bottleneck.named(bottleneck.busy_resource))} (busy)"
    if bottleneck.cause in LOAD_CAUSES:
        return "client pool" if bottleneck.is_pool else NOT_SATURATED
    match bottleneck.place:
        case Place.LEADER:
            name = f"leader's {bottleneck.cause}"
        case Place.FOLLOWER:
            name = f"follower's {bottleneck.cause}"
        case Place.BUSIEST_HOST:
            name = f"one host's {bottleneck.cause}"
        case Place.SLOW_HOST:
            is_lagging = bottleneck.cause is Cause.LAGGING_FOLLOWER
            name = (
                f"{bottleneck.where} lags"
                if is_lagging
                else f"{bottleneck.where}'s {bottleneck.cause}"
            )
        case Place.EVERY_HOST if bottleneck.cause is Cause.EXECUTION:
            name = "execution"
        case Place.EVERY_HOST:
            name = f"all {bottleneck.cause}s"
        case Place.NOWHERE:
            name = bottleneck.cause.value
        case _:
            assert_never(bottleneck.place)
    return name
