"""What the loads of a sweep have saturated: nothing, the machine, or a protocol's hosts."""

from collections.abc import Sequence
from typing import NamedTuple, Self

from actors.protocols.config import MODELLED_LIMITS
from experiments.analysis.curves.curve import is_sustained
from experiments.analysis.curves.segment import OFFERED
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.speedups import best_of, falls_short_of_peak
from experiments.metrics.bottlenecks.detection import REAL_SATURATED_SHARE
from experiments.metrics.bottlenecks.host_resources import is_isolated
from experiments.schema.bottleneck import Bottleneck, Cause, cause_of, is_peak, is_unsustainable
from experiments.schema.measures import MEAN_LATENCY, THROUGHPUT
from experiments.schema.peak_roles import BEST
from experiments.schema.rows import Point, cell

_COMPETING_FOR_CORES = (Cause.CPU, Cause.CLIENT_ACTOR, Cause.LAGGING_FOLLOWER)


class Capacity(NamedTuple):
    """The highest throughput of one protocol, as far as its loads show it."""

    cell: Cell
    """A lower bound if no load saturated the hosts. Its point has the bottleneck."""
    is_computed: bool = False
    """Whether the number is the model's, which the measured rates bracket."""
    sustained_rps: float = 0.0
    overloaded_rps: float = 0.0
    """The highest offered rate that was kept and the lowest that was not, or 0."""

    @classmethod
    def of(cls, points: Sequence[Point]) -> Self | None:
        """Return the capacity at some loads, unless the hosts have none or left a replica behind.

        An overloaded run also spends time on retries and elections, so its throughput may be
        below the capacity. The computed capacity is used instead if all runs agree with it.
        """
        best = best_of(points)
        has_no_limits = best["backend"] == "simulation" and not best["busiest_resource"]
        if best["faults"] or has_no_limits or best["peak_role"] == BEST:
            return None
        if is_unsustainable(best) or not best[THROUGHPUT] > 0:
            return None
        is_below_peak = falls_short_of_peak(best, is_one_of_several_loads=True)
        highest = Cell.of(best, THROUGHPUT, is_below_peak=is_below_peak)
        if not best[OFFERED]:
            return cls(highest)
        sustained = [each for each in points if is_sustained(each) and not each["overloaded"] > 0]
        sustained_rps = max((each[OFFERED] for each in sustained), default=0.0)
        higher = [
            each for each in points if each[OFFERED] > sustained_rps and each["overloaded"] > 0
        ]
        overloaded_rps = min((each[OFFERED] for each in higher), default=0.0)
        saturated = next(filter(is_peak, higher), None)
        if saturated and sustained_rps <= saturated["capacity_rps"] <= overloaded_rps:
            computed = Cell(saturated, THROUGHPUT, Estimate.single(saturated["capacity_rps"]))
            return cls(computed, True, sustained_rps, overloaded_rps)
        if best in sustained:  # Its throughput differs from its rate only by chance.
            highest = highest._replace(estimate=Estimate.single(sustained_rps, "at least"))
        return cls(highest, False, sustained_rps, overloaded_rps)


def is_unsaturated(point: Point) -> bool:
    """Return whether only the user's number of closed-loop clients limited a point."""
    is_given = not (point[OFFERED] or point["tuned"])
    has_latency = point[MEAN_LATENCY] > 0
    return is_given and has_latency and Bottleneck.of(point).cause is Cause.CLIENTS


def is_machine_bound(point: Point) -> bool:
    """Return whether real hosts with neither cores nor a quota of their own filled the machine."""
    if (
        point["backend"] == "simulation"
        or any(map(point.get, MODELLED_LIMITS))
        or is_isolated(point)
    ):
        return False
    is_full = "machine_share" in point and cell(point, "machine_share") >= REAL_SATURATED_SHARE
    return cause_of(point) is Cause.MACHINE or (is_full and cause_of(point) in _COMPETING_FOR_CORES)
