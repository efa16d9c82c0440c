"""Compares what the simulator's model predicts with measurements of external systems.

A `ValidationPoint` holds both peak throughputs of one configuration, a `Latency` both values of one
statistic of the latency, and a `CpuTime` both costs of a request. Their *role* says whether the
model was fitted to them, because only other values test the model. A calibration stores points for
a user's system. The `Validation` stores all three for several sources of measurements, a `Study`
for each, and the `FaultCost`s, to which nothing is fitted.

The model's error depends on the `Situation`, so errors are summarized per situation. Peaks of
different `Origin` are never pooled.
"""

from collections.abc import Collection, Sequence
from enum import Enum
from functools import cache
from itertools import groupby
from operator import attrgetter
from pathlib import Path
from typing import NamedTuple, assert_never

import msgspec

from actors.notation.formatting import format_percent
from experiments.schema.bottleneck import Bottleneck, Cause

VALIDATION_FILE = "validation.json"

BUILT_IN_FILE = Path(__file__).with_name(VALIDATION_FILE)
"""The built-in validation results."""

FITTED = "fitted"
"""The role of a point that the model was fitted to."""

HELD_OUT = "held out"
"""The role of a point if the model was fitted to other points of its source."""

NOTHING_FITTED = "nothing fitted"
"""The role of a point if the model was fitted to no point of its source."""

PREDICTED = "predicted"
"""The role of a point that was not measured."""

POST_HOC = "post hoc"
"""The role of a point whose study chose its settings or its method after a miss."""

UNCOUNTED = (FITTED, POST_HOC)
"""The roles of points that are no evidence for the model."""

CLOSE_SHARE = 0.15
"""The error up to which the model counts as right."""

CLOSE_P99_SHARE = 0.3
"""Replaces `CLOSE_SHARE` for the 99th percentile of the latency, and for the downtime."""


class Origin(Enum):
    """Whose code a study measured. Ours is weaker evidence, because the simulator runs it too."""

    EXTERNAL = "external systems"
    OWN = "our own protocols"
    UNSTATED = "all systems"
    """The results of earlier releases do not tell the two apart."""


class Situation(Enum):
    """An external system's bottleneck at its peak, or what dominates its latency."""

    LINK = "link"
    SMALL_REQUESTS = "small requests"
    CPU = "CPU"
    DISSEMINATION = "shared dissemination"
    RELAYS = "relays"
    ROTATING_OWNERS = "rotating owners"
    SLOW_LINK = "slow link"
    SLOW_CPU = "slow CPU"
    NOT_MODELLED = "not modelled"
    QUEUE = "queue"
    DISTANCE = "distance"
    DISK = "disk"
    LAN = "LAN"
    POLLING = "polling"
    # The results of earlier releases only name the model's bottleneck.
    LINK_OF_MODEL = "link of the model"
    CPU_OF_MODEL = "CPU of the model"

    @property
    def text(self) -> str:
        """The situation as a clause that follows "where"."""
        return _SITUATION_WORDS[self]


_SITUATION_WORDS = {
    Situation.LINK: "a link is saturated",
    Situation.SMALL_REQUESTS: "small requests saturate a link, without a calibration",
    Situation.CPU: "a calibrated CPU limits one leader",
    Situation.DISSEMINATION: "a calibrated CPU limits shared dissemination",
    Situation.RELAYS: "a CPU limits relays",
    Situation.ROTATING_OWNERS: "a CPU limits rotating owners",
    Situation.SLOW_LINK: "one host has a slow link",
    Situation.SLOW_CPU: "one host has a slow CPU",
    Situation.NOT_MODELLED: "the real limit is not modelled",
    Situation.QUEUE: "requests queue for a link below its peak",
    Situation.DISTANCE: "the distance dominates",
    Situation.DISK: "a slow disk dominates",
    Situation.LAN: "a LAN is lightly loaded",
    Situation.POLLING: "the system polls for replies every 10 ms",
    Situation.LINK_OF_MODEL: "a link limits the model",
    Situation.CPU_OF_MODEL: "a CPU limits the model",
}


class Statistic(Enum):
    """A summary of the latencies of a run."""

    MEAN = "mean"
    MEDIAN = "median"
    P99 = "99th percentile"

    @property
    def column(self) -> str:
        """Its column in the table of runs."""
        match self:
            case Statistic.MEAN:
                return "latency_ms_mean"
            case Statistic.MEDIAN:
                return "latency_ms_p50"
            case Statistic.P99:
                return "latency_ms_p99"
            case _:
                assert_never(self)


class FaultMeasure(Enum):
    """A measure that is compared for a run with a fault."""

    BEFORE = "throughput before the fault"
    DURING = "throughput during the fault"
    AFTER = "throughput after the fault"
    WAIT = "longest wait"

    @property
    def key(self) -> str:
        """Its name in `validation.toml`, with its unit."""
        unit = "s" if self is FaultMeasure.WAIT else "rps"
        return f"{self.name.lower()}_{unit}"

    @property
    def close_share(self) -> float:
        """The error up to which the model counts as right."""
        return CLOSE_P99_SHARE if self is FaultMeasure.WAIT else CLOSE_SHARE


class ValidationPoint(msgspec.Struct, frozen=True):
    """The modelled peak and, unless its `role` is `PREDICTED`, the measured peak."""

    name: str
    role: str
    model_rps: float
    limit: str
    """The model's bottleneck, such as "uplink of the leader"."""
    measured_rps: float | None = None
    cause: str = ""
    """Why the model misses the point, as far as known."""
    situation: Situation | None = None
    """The measured bottleneck. Calibrations and earlier releases do not store it."""

    @property
    def error(self) -> float:
        """The relative error of the peak; positive if the model is too high."""
        assert self.measured_rps, f"{self.name} was not measured"
        return self.model_rps / self.measured_rps - 1

    @property
    def is_limited_by_cpu(self) -> bool:
        """Whether a CPU limits the model's peak."""
        return Bottleneck.named(self.limit).cause is Cause.CPU

    @property
    def is_miss(self) -> bool:
        """Whether the error is more than `CLOSE_SHARE`."""
        return abs(self.error) > CLOSE_SHARE


class Latency(msgspec.Struct, frozen=True):
    """One latency statistic under one load, modelled and measured."""

    name: str
    role: str
    situation: Situation
    statistic: Statistic
    model_ms: float
    measured_ms: float
    cause: str = ""
    """Why the model misses this latency, as far as known."""

    @property
    def error(self) -> float:
        """The relative error of the latency; positive if the model is too high."""
        return self.model_ms / self.measured_ms - 1

    @property
    def is_miss(self) -> bool:
        """Whether the error is more than `CLOSE_SHARE`, or `CLOSE_P99_SHARE` for a p99."""
        close_share = CLOSE_P99_SHARE if self.statistic is Statistic.P99 else CLOSE_SHARE
        return abs(self.error) > close_share


class CpuTime(msgspec.Struct, frozen=True):
    """The CPU time per request at one host, modelled and measured."""

    name: str
    role: str
    model_us: float
    measured_us: float

    @property
    def error(self) -> float:
        """The relative error of the CPU time; positive if the model is too high."""
        return self.model_us / self.measured_us - 1

    @property
    def is_miss(self) -> bool:
        """Whether the error is more than `CLOSE_SHARE`."""
        return abs(self.error) > CLOSE_SHARE


class FaultCost(msgspec.Struct, frozen=True):
    """One measure of a fault, in the model and on real hosts; in requests/s or in seconds."""

    name: str
    measure: FaultMeasure
    model: float
    measured: float
    cause: str = ""
    """Why the model misses this value, as far as known."""

    @property
    def error(self) -> float:
        """The relative error of the value; positive if the model is too high."""
        return self.model / self.measured - 1

    @property
    def is_miss(self) -> bool:
        """Whether the error is more than the `close_share` of its measure."""
        return abs(self.error) > self.measure.close_share


class Study(msgspec.Struct, frozen=True):
    """The comparisons with one source."""

    name: str
    source: str
    about: str
    points: list[ValidationPoint]
    latencies: list[Latency] = []
    cpu_times: list[CpuTime] = []
    faults: list[FaultCost] = []
    origin: Origin = Origin.UNSTATED

    @property
    def faults_by_name(self) -> dict[str, list[FaultCost]]:
        """The measures of each fault, in the order of `FaultMeasure`."""
        return {name: list(costs) for name, costs in groupby(self.faults, attrgetter("name"))}


class Errors(NamedTuple):
    """The model's errors over one or more values that test it."""

    values: int
    hits: int
    """How many of the values are within tolerance."""
    lowest: float
    highest: float

    @classmethod
    def of(cls, compared: Sequence[ValidationPoint | Latency | FaultCost]) -> Errors:
        """Return the errors of some peaks, latencies or costs of faults."""
        errors = [value.error for value in compared]
        return cls(
            values=len(errors),
            hits=sum(not value.is_miss for value in compared),
            lowest=min(errors),
            highest=max(errors),
        )

    @property
    def span(self) -> str:
        """The lowest and the highest error, such as "-2% to +21%"."""
        ends = dict.fromkeys(map(format_percent, (self.lowest, self.highest)))
        return " to ".join(ends)


class Validation(msgspec.Struct, frozen=True):
    """The scorecard of the model."""

    folder: str
    studies: list[Study]

    @property
    def sentence(self) -> str:
        """How many predictions of peaks are right, for each origin."""
        counts = []
        for origin in self.origins:
            errors = Errors.of(self._peaks(origin, UNCOUNTED))
            counts.append(f"{errors.hits} of {errors.values} peaks of {origin.value}")
        if not counts:
            return "No measured peak tests the model."
        return f"The model is within {CLOSE_SHARE:.0%} for {', and for '.join(counts)}."

    @property
    def origins(self) -> list[Origin]:
        """The origins that have peaks which test the model."""
        return [origin for origin in Origin if self._peaks(origin, UNCOUNTED)]

    @property
    def details(self) -> list[str]:
        """The errors of the peaks and mean latencies in each situation, and of fault costs."""
        lines = []
        for origin in self.origins:
            lines.append(f"Peak throughput error, {origin.value}:")
            lines += _span_lines(self.peak_errors(origin))
        if means := self.latency_errors(Statistic.MEAN):
            lines.append(f"Mean latency error, {Origin.EXTERNAL.value}:")
            lines += _span_lines(means)
        if faults := self.fault_errors():
            lines.append(f"Error under faults, {Origin.OWN.value}:")
            lines += [f"  {measure.value}: {errors.span}" for measure, errors in faults.items()]
        return lines

    def peaks_by_situation(
        self, origin: Origin, excluded_roles: Collection[str] = UNCOUNTED
    ) -> dict[Situation, list[ValidationPoint]]:
        """Return the peaks of one origin, for each situation that has any."""
        peaks: dict[Situation, list[ValidationPoint]] = {situation: [] for situation in Situation}
        for point in self._peaks(origin, excluded_roles):
            in_model = (
                Situation.CPU_OF_MODEL if point.is_limited_by_cpu else Situation.LINK_OF_MODEL
            )
            peaks[point.situation or in_model].append(point)
        return {situation: points for situation, points in peaks.items() if points}

    def latencies_by_situation(self, statistic: Statistic) -> dict[Situation, list[Latency]]:
        """Return the values of a statistic that test the model, for each situation that has any."""
        latencies: dict[Situation, list[Latency]] = {situation: [] for situation in Situation}
        for study in self.studies:
            for latency in study.latencies:
                if latency.statistic is statistic and latency.role not in UNCOUNTED:
                    latencies[latency.situation].append(latency)
        return {situation: values for situation, values in latencies.items() if values}

    def peak_errors(
        self, origin: Origin = Origin.EXTERNAL, excluded_roles: Collection[str] = UNCOUNTED
    ) -> dict[Situation, Errors]:
        """Return the errors of the peaks of one origin, for each situation that has any."""
        peaks = self.peaks_by_situation(origin, excluded_roles)
        return {situation: Errors.of(points) for situation, points in peaks.items()}

    def latency_errors(self, statistic: Statistic) -> dict[Situation, Errors]:
        """Return the errors of one statistic in each situation that has been tested."""
        latencies = self.latencies_by_situation(statistic)
        return {situation: Errors.of(values) for situation, values in latencies.items()}

    def fault_errors(self) -> dict[FaultMeasure, Errors]:
        """Return the errors of each measure of faults, if any fault has been compared."""
        costs = [cost for study in self.studies for cost in study.faults]
        if not costs:
            return {}
        return {
            measure: Errors.of([cost for cost in costs if cost.measure is measure])
            for measure in FaultMeasure
        }

    def _peaks(self, origin: Origin, excluded_roles: Collection[str]) -> list[ValidationPoint]:
        studies = [study for study in self.studies if study.origin is origin]
        points = [point for study in studies for point in study.points]
        return [point for point in points if point.role not in excluded_roles]


def _span_lines(by_situation: dict[Situation, Errors]) -> list[str]:
    return [f"  {situation.text}: {errors.span}" for situation, errors in by_situation.items()]


@cache
def built_in_validation() -> Validation:
    """Return the built-in scorecard, from which all stated errors are taken.

    It is what `paxoscope reproduce validation` computes. `make scorecard` regenerates it.
    """
    return msgspec.json.decode(BUILT_IN_FILE.read_bytes(), type=Validation)
