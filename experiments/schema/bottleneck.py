"""A run's bottleneck as a value: a cause and a place.

The table of runs stores a bottleneck as text, in the columns `limited_by` and `busiest_resource`.
Only this module reads and writes these texts. `experiments.metrics.bottlenecks` detects a run's
bottleneck, and `bottleneck_names` describes it.

`Bottleneck.of` is the one rule for what a peak is: a resource of the hosts limited the throughput,
and other settings would not get clearly more out of that resource. `Bottleneck.bound` is the one
rule for which side of the peak any other throughput is on.

To add a cause, add it to `Cause`, and describe it in columns.toml. mypy then names each `match`
that has to handle it.
"""

import math
import re
from enum import Enum, StrEnum, auto
from typing import Literal, NamedTuple, assert_never

from experiments.schema.rows import RunOrPoint, is_external

SATURATED_SHARE = 0.9
"""Utilization from which a modelled resource, or a CPU quota, is saturated."""

PEAK_SHARE = 0.9
"""Share of the computed capacity that a peak reaches. A smaller shortfall is a tie."""

FOLLOWER_LAG_SHARE_MAX = 0.05
"""How much the followers' progress may differ in a window, since some work is in flight."""

LINK_LAG_SHARE_MAX = 1 - PEAK_SHARE
"""The same for equal hosts behind a saturated link, which TCP shares unevenly.

Every replica sustains `1 - lag` of the throughput, so a smaller lag still ties with the peak.
"""

BURST_FACTOR = 1.02
"""A run that exceeds the computed capacity by this factor has counted a burst of replies."""


Bound = Literal["exact", "at least", "at most", "unknown"]
"""How the true value relates to the measured one."""


class CauseKind(Enum):
    """A class of causes that have the same consequence for a comparison."""

    RESOURCE = auto()
    """A resource of the hosts was saturated. Only such a run can have reached its peak."""
    SETTING = auto()
    """A setting held the run back. A peak search removes this bottleneck."""
    HARNESS = auto()
    """The test harness, such as the clients, was saturated, and not the system under test."""
    OTHER = auto()
    """The run was not meant to reach a peak, or its throughput says nothing about the peak."""


class Cause(StrEnum):
    """What limits a throughput. The values are those of the column `limited_by`."""

    UPLINK = "uplink"
    DOWNLINK = "downlink"
    CPU = "CPU"
    EXECUTION = "execution thread"
    """Requests execute in order, so further cores do not help."""
    DISK = "disk"
    WINDOW = "window"
    DISSEMINATION_WINDOW = "dissemination_window"
    BATCH_DELAY = "batch_delay_ms"
    DISSEMINATION_BATCH_DELAY = "dissemination_batch_delay_ms"
    BATCH_SIZE = "batch size"
    BACKPRESSURE = "pending_requests_max"
    CLIENTS = "clients"
    CLIENT_ACTOR = "client actor"
    CLIENT_LINK = "client link"
    MACHINE = "machine"
    OFFERED_RATE = "offered rate"
    LAGGING_FOLLOWER = "lagging follower"
    """A quorum went on without a follower. That is no peak: the follower would have to catch up."""
    UNDETERMINED = "undetermined"
    """Nothing was seen to be saturated, but something that cannot be seen may have been."""
    UNKNOWN = ""
    """The run had faults, or it answered nothing."""

    @property
    def kind(self) -> CauseKind:
        """The class that this cause belongs to."""
        match self:
            case Cause.UPLINK | Cause.DOWNLINK | Cause.CPU | Cause.EXECUTION | Cause.DISK:
                return CauseKind.RESOURCE
            case (
                Cause.WINDOW
                | Cause.DISSEMINATION_WINDOW
                | Cause.BATCH_DELAY
                | Cause.DISSEMINATION_BATCH_DELAY
                | Cause.BATCH_SIZE
                | Cause.BACKPRESSURE
                | Cause.CLIENTS
            ):
                return CauseKind.SETTING
            case Cause.CLIENT_ACTOR | Cause.CLIENT_LINK | Cause.MACHINE:
                return CauseKind.HARNESS
            case Cause.OFFERED_RATE | Cause.LAGGING_FOLLOWER | Cause.UNDETERMINED | Cause.UNKNOWN:
                return CauseKind.OTHER
            case _:
                assert_never(self)


class Doubt(Enum):
    """What may have been saturated in a run whose bottleneck is undetermined."""

    LINK = auto()
    """The hosts' send queues could not be read, or data waited for a link that is not known."""
    CONGESTION = auto()
    """Data often waited for the network. A full link with a short queue looks like that, too."""
    DISK = auto()
    """A real disk was busy all the time. With group commit, it may still have taken more."""
    EXTERNAL_SYSTEM = auto()
    """The threads, the queues and the disk of an external system cannot be seen."""
    FEW_BATCHES = auto()
    """The run has so few batches that one more would have saturated its busiest resource."""


class Place(StrEnum):
    """The hosts whose resource is the bottleneck."""

    LEADER = "the leader"
    FOLLOWER = "a follower"
    BUSIEST_HOST = "the busiest host"
    """One host of a protocol that has no single leader."""
    SLOW_HOST = "a slow host"
    """A host that has less than the others. A bottleneck names it by number."""
    EVERY_HOST = "every host"
    NOWHERE = ""
    """The bottleneck is not a host resource."""


RESOURCES = tuple(cause for cause in Cause if cause.kind is CauseKind.RESOURCE)
OF_SETTINGS = tuple(cause for cause in Cause if cause.kind is CauseKind.SETTING)
LINKS = (Cause.UPLINK, Cause.DOWNLINK)
OF_CPU = (Cause.CPU, Cause.EXECUTION)
WINDOWS = (Cause.WINDOW, Cause.DISSEMINATION_WINDOW)
DELAYS = (Cause.BATCH_DELAY, Cause.DISSEMINATION_BATCH_DELAY)
LOAD_CAUSES = (Cause.CLIENTS, Cause.OFFERED_RATE)
"""With these causes, a higher load would have raised the throughput."""

_CAUSES = {cause.value: cause for cause in Cause}
_PLACES = {place.value: place for place in Place}

UNTUNED = ", untuned"
"""Ends the stored name of a bottleneck that `is_untuned`."""


class Bottleneck(NamedTuple):
    """What keeps a run from a higher throughput, and where."""

    cause: Cause = Cause.UNKNOWN
    place: Place = Place.NOWHERE
    is_untuned: bool = False
    """Whether the resource is saturated, but other settings may get more out of it.

    With few clients, it works on the overhead of small batches, or the load is uneven.
    """
    host: int | None = None
    """The number of the host, if the place is a slow one."""
    has_lag: bool = False
    """Whether a replica fell behind while a link was the bottleneck. The `name` omits this."""
    is_pool: bool = False
    """Whether open-loop requests waited for a free client. The `name` omits this, too."""
    busy_resource: str = ""
    """The `name` of a resource that was nearly saturated, although an offered rate was met."""

    @classmethod
    def of(cls, row: RunOrPoint) -> Bottleneck:
        """Return the bottleneck of a run or a point."""
        cause = cause_of(row)
        if cause.kind is CauseKind.RESOURCE:
            return busiest_resource(row)._replace(
                cause=cause, is_untuned=_is_below_capacity(row), has_lag=lags_behind_link(row)
            )
        if cause is Cause.LAGGING_FOLLOWER and busiest_resource(row).place is Place.SLOW_HOST:
            return busiest_resource(row)._replace(cause=cause)
        is_busy = cause in LOAD_CAUSES and row.get("busiest_share", 0.0) >= SATURATED_SHARE
        if is_busy and cause is Cause.OFFERED_RATE:
            return cls(cause, busy_resource=row["busiest_resource"])
        if is_busy:
            return busiest_resource(row)._replace(is_untuned=True)  # More clients fill its batches.
        return cls(cause, is_pool=cause is Cause.CLIENTS and bool(row.get("arrival_rate_rps")))

    @classmethod
    def named(cls, name: str) -> Bottleneck:
        """Return the bottleneck stored under a `name`. Any other text is an unknown bottleneck."""
        tuned_name = name.removesuffix(UNTUNED)
        if of_host := re.fullmatch(r"(.+?)(?: of|,) host (\d{1,9})", tuned_name, re.ASCII):
            cause, place, host = of_host[1], Place.SLOW_HOST, int(of_host[2])
        else:
            cause, _, place_name = tuned_name.partition(" of ")
            place, host = _PLACES.get(place_name, Place.NOWHERE), None
        return cls(_CAUSES.get(cause, Cause.UNKNOWN), place, name.endswith(UNTUNED), host)

    @property
    def name(self) -> str:
        """The text that tables and files hold, such as "uplink of the leader" or "clients"."""
        if self.is_untuned:
            return self.once_tuned.name + UNTUNED
        if self.place is Place.NOWHERE:
            return self.cause.value
        joint = "," if self.cause is Cause.LAGGING_FOLLOWER else " of"
        return f"{self.cause}{joint} {self.where}"

    @property
    def where(self) -> str:
        """The place as text, such as "the leader" or "host 2"."""
        return self.place.value if self.host is None else f"host {self.host}"

    @property
    def once_tuned(self) -> Bottleneck:
        """The same cause and place, without `is_untuned`."""
        return self._replace(is_untuned=False)

    @property
    def bound(self) -> Bound:
        """How the sustainable peak relates to a throughput with this bottleneck.

        Leaving a replica behind saves work, so it inflates throughput. Every other bottleneck,
        except a well-used resource, holds throughput below the peak.
        """
        if self.cause is Cause.LAGGING_FOLLOWER or self.has_lag:
            return "at most"
        if self.cause.kind is CauseKind.RESOURCE and not self.is_untuned:
            return "exact"
        return "at least"

    @property
    def is_peak(self) -> bool:
        """Whether a throughput with this bottleneck is the highest that the hosts allow."""
        return self.bound == "exact"


def lags_behind_link(row: RunOrPoint) -> bool:
    """Return whether a link-bound run or point left a replica too far behind to count as a peak.

    The lag of an external system is only estimated from its traffic. `limited_by` alone reports it.
    """
    if cause_of(row) not in LINKS or is_external(row):
        return False
    return bool((row.get("follower_lag_share") or 0.0) > LINK_LAG_SHARE_MAX)


def _is_below_capacity(row: RunOrPoint) -> bool:
    """Return whether the computed capacity leaves room, and no search has tried to use it."""
    capacity_rps = row.get("capacity_rps", math.inf)
    if row.get("tuned") or not math.isfinite(capacity_rps) or is_at_soft_quota(row):
        return False
    return bool(row["throughput_rps"] < PEAK_SHARE * capacity_rps)


def is_at_soft_quota(row: RunOrPoint) -> bool:
    """Return whether the busiest resource is a soft quota, which the computed capacity ignores."""
    return bool(row.get("soft_quota_cores")) and busiest_resource(row).cause is Cause.CPU


def cause_of(row: RunOrPoint) -> Cause:
    """Return what limited a run or a point. It is unknown for a point without a valid run."""
    return _CAUSES.get(row["limited_by"], Cause.UNKNOWN)


def busiest_resource(row: RunOrPoint) -> Bottleneck:
    """Return the busiest resource of a run or a point, whether it was saturated or not."""
    return Bottleneck.named(row["busiest_resource"])


def is_peak(row: RunOrPoint) -> bool:
    """Return whether the throughput of a run or a point is the highest that its hosts allow."""
    return Bottleneck.of(row).is_peak


def is_unsustainable(row: RunOrPoint) -> bool:
    """Return whether a throughput is only an upper bound. A live sample has no bottleneck yet."""
    return "busiest_resource" in row and Bottleneck.of(row).bound == "at most"


def is_queueing(row: RunOrPoint) -> bool:
    """Return whether clients queue at a saturated resource: latency = clients / throughput."""
    is_saturated = Bottleneck.of(row).cause.kind in (CauseKind.RESOURCE, CauseKind.HARNESS)
    return is_saturated and row["clients"] > row["replicas"]


def measures_latency(row: RunOrPoint) -> bool:
    """Return whether the load of a run or a point is meant to stay below the peak.

    That holds for an offered rate, clients in regions, or at most one client per host.
    """
    cause = cause_of(row)
    if cause is Cause.OFFERED_RATE:
        return True
    is_light = bool(row["regions"]) or row["clients"] <= row["replicas"]
    return is_light and cause in (Cause.CLIENTS, *WINDOWS)
