"""What is known of one design: its peak throughput, guarantees, latency and downtime.

A design's numbers are first *computed* from the host limits, and later *simulated*.
`paxoscope advise` compares each design with a baseline, which has a single leader.
"""

import math

import msgspec

from actors.notation.formatting import format_rounded
from actors.protocols.registry import PROTOCOLS
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.guarantees import Guarantees, Loss
from experiments.analysis.estimates.ratio import Ratio
from experiments.extras.advice.question import Settings
from experiments.model import model_errors
from experiments.schema.bottleneck import Bottleneck, Cause
from experiments.schema.bottleneck_names import short_name
from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import as_point
from experiments.schema.variants import Variant
from experiments.text.numbers import with_bound

COMPUTED = "\N{ALMOST EQUAL TO}"
"""Marks a number that is computed from the host limits, not simulated."""


COSTS = ("latency_ms", "leader_wait_s", "follower_wait_s")
"""The fields of `Design` that say what it costs: its latency at low load, and its downtimes."""


class UnderLoad(msgspec.Struct, frozen=True):
    """How a design does under the needed load, with all hosts or while some are down."""

    hosts_down: int
    settings: Settings
    """The settings of the design's runs that change while these hosts are down."""
    computed_rps: float
    """The computed peak."""
    least_ms: float
    """The computed round-trip and sync time of the slowest requests."""
    low_load_ms: float = 0.0
    """The simulated 95th percentile latency at low load; 0 if unknown."""
    p99_ms: float = 0.0
    """The simulated 99th percentile latency; 0 before the simulation."""
    is_overloaded: bool = False
    """Whether the simulation did not keep up with the load."""
    has_failed: bool = False
    """Whether the simulation ended with an error."""

    @property
    def p99_ms_min(self) -> float:
        """A lower bound of the 99th percentile under the needed load."""
        return max(self.least_ms, self.low_load_ms)

    @property
    def is_simulated(self) -> bool:
        """Whether the simulation has ended, whatever its result."""
        return self.p99_ms > 0 or self.is_overloaded or self.has_failed


class Design(msgspec.Struct, frozen=True):
    """A way to replicate a service on a user's hosts, such as one leader or relays.

    It holds what is known of the design, as advice.json stores it. An unknown number is 0.

    The computed and the simulated peak are combined in three ways. `peak_rps` is shown.
    `decisive_rps` ranks designs, and ignores the noise of a simulation. `sustained_rps` is the
    cautious one, against which a load is judged.
    """

    name: str
    variant: str
    """The protocol that implements this design, and its number of groups."""
    crashes_tolerated: int
    total_order: bool
    computed_rps: float
    computed_limit: str
    """The `Bottleneck.name` of the computed peak."""
    simulated_rps: float = 0.0
    simulated_limit: str = ""
    """The `Bottleneck.name` of the simulated peak."""
    is_lower_bound: bool = False
    """Whether the simulated peak's bottleneck was a setting, not a resource."""
    latency_ms: float = 0.0
    """The mean latency at low load."""
    leader_wait_s: float = 0.0
    """The downtime after the leader has crashed silently."""
    follower_wait_s: float = 0.0
    """The downtime after a follower has crashed silently."""
    cut_short: tuple[str, ...] = ()
    """The names of the downtimes that lasted until their run ended. They are lower bounds."""
    needs_building: bool = True
    """False for the baseline, and for a change of its settings."""
    settings: Settings = {}
    """The settings in which the design differs from the baseline."""
    host_regions: list[str] = []
    """The region of each host, host 0 first; empty without regions."""
    is_steered: bool = False
    """Whether its leader is kept in the best region whose host is up."""
    tuning: Settings = {}
    """The windows, batches, options and buffers that the peak search has chosen."""
    spending: dict[str, float] = {}
    """The share of the bottleneck resource for each value of `spending.Use`."""
    cpu_share: float = 0.0
    """The utilization of the busiest CPU at the computed peak."""
    is_peak_skipped: bool = False
    """Whether the peak stays computed, because its simulation would take too long."""
    under_load: list[UnderLoad] = []
    """With a needed load or latency: with all hosts, and then while some are down."""
    curve: dict[str, tuple[float, float]] = {}
    """The load and the 99th percentile of its runs with all hosts, by the purpose of the run."""
    relay_groups: int = 0
    """How many relays get each request from the leader, with this tuning; 0 without relays."""

    @property
    def guarantees(self) -> Guarantees:
        """The crashes that the design tolerates, and whether it keeps a total order."""
        return Guarantees(self.crashes_tolerated, self.total_order)

    @property
    def peak_rps(self) -> float:
        """The simulated peak, or else the computed one."""
        return self.simulated_rps or self.computed_rps

    @property
    def peak_bottleneck(self) -> Bottleneck:
        """The bottleneck of the simulated peak, or else of the computed one."""
        return Bottleneck.named(self.simulated_limit or self.computed_limit)

    @property
    def resource(self) -> Cause:
        """The bottleneck resource; the computed one if the simulation's was a setting."""
        if self.peak_bottleneck.is_peak:
            return self.peak_bottleneck.cause
        return Bottleneck.named(self.computed_limit).cause

    @property
    def limit(self) -> str:
        """The peak's bottleneck for a table, such as "leader's uplink" or "all downlinks"."""
        return short_name(self.peak_bottleneck)

    @property
    def peak(self) -> str:
        """The peak with three digits, marked if it is computed or a lower bound."""
        if self.simulated_rps:
            bound = self._simulated_peak.estimate.bound
            return with_bound(format_rounded(self.simulated_rps), bound)
        if self.computed_rps:
            return COMPUTED + format_rounded(self.computed_rps)
        return ""

    @property
    def decisive_rps(self) -> float:
        """The peak that decides: the computed one, unless the simulation refutes it."""
        is_close = math.isclose(self.peak_rps, self.computed_rps, rel_tol=model_errors.CLOSE_SHARE)
        if is_close or (self.is_lower_bound and self.computed_rps):
            return self.computed_rps
        return self.peak_rps

    @property
    def moves_only_leader(self) -> bool:
        """Whether the design is the baseline with a leader that is kept in the best region."""
        return self.is_steered and not self.needs_building and self.settings.keys() <= {"regions"}

    @property
    def healthy(self) -> UnderLoad | None:
        """How the design does under the needed load with all hosts, if there is such a need."""
        return next((state for state in self.under_load if not state.hosts_down), None)

    @property
    def degraded(self) -> UnderLoad | None:
        """How the design does under the needed load while hosts are down, if that is needed."""
        return next((state for state in self.under_load if state.hosts_down), None)

    @property
    def needs_successor(self) -> bool:
        """Whether its latency while hosts are down depends on a well-placed new leader."""
        return self.is_steered and self.degraded is not None

    @property
    def window(self) -> int:
        """How many batches of requests a host may have open."""
        return int(self.tuning.get(f"{self._batching_prefix}window", 0))

    @property
    def batch_bytes(self) -> int:
        """The size of a full batch of requests."""
        return int(self.tuning.get(f"{self._batching_prefix}batch_bytes_max", 0))

    @property
    def batch_delay_ms(self) -> float:
        """How long a request may wait for others to join its batch."""
        return float(self.tuning.get(f"{self._batching_prefix}batch_delay_ms", 0))

    @property
    def _batching_prefix(self) -> str:
        protocol = PROTOCOLS.find(Variant.named(self.variant).protocol)
        return "dissemination_" if protocol.orders_ids else ""

    @property
    def sustained_rps(self) -> float:
        """The peak against which a load is judged: the lower one, unless it is only a bound."""
        if self.is_lower_bound and self.computed_rps:
            return self.computed_rps
        return min(self.peak_rps, self.computed_rps or math.inf)

    def sustained_rps_in(self, state: UnderLoad) -> float:
        """Return `sustained_rps`, scaled by the change of the computed peak in a state."""
        return self.sustained_rps * state.computed_rps / self.computed_rps

    def wait_s(self, name: str) -> Estimate:
        """Return `leader_wait_s` or `follower_wait_s`, as a lower bound if it was cut short."""
        return Estimate.single(
            getattr(self, name), "at least" if name in self.cut_short else "exact"
        )

    def is_simulated_like(self, baseline: Design) -> bool:
        """Return whether the peaks of this design and of a baseline are both simulated."""
        return bool(self.simulated_rps and baseline.simulated_rps)

    def speedup_over(self, baseline: Design) -> Ratio | None:
        """Compare the simulated peaks if both have one, or else the computed ones, if known."""
        if self.is_simulated_like(baseline):
            return Ratio.of(self._simulated_peak, baseline._simulated_peak)
        if self.computed_rps and baseline.computed_rps:
            return Ratio.of(self._computed_peak, baseline._computed_peak)
        return None

    def loss_against(self, baseline: Design) -> Loss:
        """Return the guarantees of a baseline that this design gives up."""
        return Loss(self.guarantees, baseline.guarantees)

    @property
    def _simulated_peak(self) -> Cell:
        return _peak(self.simulated_rps, self.simulated_limit or self.computed_limit)

    @property
    def _computed_peak(self) -> Cell:
        return _peak(self.computed_rps, self.computed_limit)


def _peak(rate_rps: float, bottleneck_name: str) -> Cell:
    """Return a peak throughput without noise."""
    point = as_point({THROUGHPUT: rate_rps, "noise_share": 0.0})
    return Cell(
        point, THROUGHPUT, Estimate.single(rate_rps, Bottleneck.named(bottleneck_name).bound)
    )
