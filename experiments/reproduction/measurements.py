"""Reads `validation.toml`: the measurements on real hosts that test the model.

They are grouped into studies on equal hosts, one `Source` each. A study may have peaks, latencies
under a given load, CPU time per request, and fault costs. Measurements marked as `fitted` give the
model its costs, and the others test it.
"""

import tomllib
from pathlib import Path

import msgspec

from experiments.extras.calibration.fit import Usage
from experiments.model.model_errors import FaultMeasure, Origin, Situation, Statistic
from experiments.suite.run_config import Value


class Measurement(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The peak of a system on real hosts."""

    name: str
    settings: dict[str, Value]
    peak_rps: float
    fitted: bool = False
    usage: Usage | None = None
    """What a request cost the hosts. None if the source only says that the leader was CPU-bound."""
    cause: str = ""
    """Why the model misses this peak, as far as known."""
    situation: Situation | None = None
    """The system's bottleneck, if it differs from the rest of its study."""
    suite: str = ""
    """The built-in suite that measured it. The model then uses its load, without a search."""


class MeasuredLatency(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The latency of a system on real hosts, under the load that its settings give."""

    name: str
    settings: dict[str, Value]
    situation: Situation
    mean_ms: float
    median_ms: float | None = None
    p99_ms: float | None = None
    cause: str = ""
    """Why the model misses this latency, as far as known."""

    @property
    def by_statistic_ms(self) -> dict[Statistic, float]:
        """The statistics that were measured."""
        all_ms = {
            Statistic.MEAN: self.mean_ms,
            Statistic.MEDIAN: self.median_ms,
            Statistic.P99: self.p99_ms,
        }
        return {statistic: ms for statistic, ms in all_ms.items() if ms is not None}


class MeasuredUsage(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What a request cost real hosts below the system's peak."""

    name: str
    settings: dict[str, Value]
    usage: Usage
    fitted: bool = False


class MeasuredFault(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What a fault has cost on real hosts, as `fault_phases` reads it from a case of a suite."""

    protocol: str
    case: str
    before_rps: float
    during_rps: float
    after_rps: float
    wait_s: float
    cause: str = ""
    """Why the model misses any of these, as far as known."""

    @property
    def by_measure(self) -> dict[FaultMeasure, float]:
        """The values that were measured."""
        return {measure: getattr(self, measure.key) for measure in FaultMeasure}


class Source(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Measurements on one kind of hosts, where they are published, and how we model them."""

    name: str
    source: str
    about: str
    settings: dict[str, Value]
    measurements: list[Measurement] = []
    """The peaks."""
    cores: float = 1.0
    """The CPU quota of a host."""
    costs_of: str = ""
    """The name of another study, whose settings and fitted costs this study reuses."""
    post_hoc: bool = False
    """Whether its settings, statistic or fitted points were chosen after a miss."""
    origin: Origin = Origin.EXTERNAL
    situation: Situation | None = None
    """The bottleneck at the peaks."""
    latencies: list[MeasuredLatency] = []
    latency_settings: dict[str, Value] = {}
    """Extra settings for all `latencies`, such as batching, which a peak search would choose."""
    usages: list[MeasuredUsage] = []
    faults: list[MeasuredFault] = []
    fault_suite: str = ""
    """The built-in suite that measured the `faults`. The model runs it with `settings`."""

    @property
    def has_fit(self) -> bool:
        """Whether the model is fitted to any of these measurements."""
        return any(peak.fitted for peak in self.measurements) or any(
            usage.fitted for usage in self.usages
        )


def sources() -> list[Source]:
    """Return all outside measurements."""
    document = tomllib.loads(Path(__file__).with_name("validation.toml").read_text("utf-8"))
    return msgspec.convert(document["studies"], list[Source])
