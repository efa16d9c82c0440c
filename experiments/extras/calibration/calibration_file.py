"""The stored result of a calibration, and the text of its findings.

A *variant* is a protocol that offloads the stand-in's leader, for example with relays.
"""

import math
from collections.abc import Iterator
from pathlib import Path

import msgspec

from actors.notation.formatting import counted, format_rounded
from experiments.model.model_errors import HELD_OUT, Situation, ValidationPoint, built_in_validation
from experiments.storage import presentations

CALIBRATION_FILE = "calibration.json"
PROFILE_FILE = "profile.toml"
ADVICE_FOLDER = "designs"


class Cost(msgspec.Struct, frozen=True):
    """A fitted setting, and the range of values that explain the measurements equally well."""

    value: float
    low: float
    high: float

    @property
    def is_open(self) -> bool:
        """Whether the measurements leave the cost uncertain by more than a tenth of its value."""
        return max(self.high - self.value, self.value - self.low) > self.value / 10


class CalibratedPoint(ValidationPoint, frozen=True, kw_only=True):
    """A simulated peak of the measured system or of a variant of it."""

    protocol: str
    """The protocol that was simulated."""
    replicas: int
    conditions: str
    """The `name` without the number of hosts."""
    measured_limit: str = ""
    """A description of the measured system's bottleneck."""
    is_peak: bool = False
    """Whether the measured system also had a saturated host here, so that it has an `error`."""
    error_if_left_out: float | None = None
    """The error of the computed capacity if only the other points are fitted."""


class UsageRow(msgspec.Struct, frozen=True):
    """One host's cost per request at one point, measured and modelled."""

    point: str
    host: str
    resource: str
    measured: float
    model: float


class Calibration(msgspec.Struct, frozen=True):
    """A host model fitted to a measured system, with its errors and predictions.

    `paxoscope.calibrate` returns this. Print it to see the main finding. To simulate further runs
    on the fitted hosts, pass its `profile` as the setting of that name.
    """

    folder: str
    """The folder with the fitted profile, the report and the simulated runs."""
    system: str
    """The name of the measured system, as in the setting `protocol`."""
    stand_in: str
    """The protocol that the simulator runs in place of the system."""
    main: str
    """The name of the point that `sentence` is about."""
    points: list[CalibratedPoint]
    """The simulated peaks, both measured points and predictions."""
    costs: dict[str, Cost]
    """The fitted settings by name, each with the range of values that fit equally well."""
    usage: list[UsageRow]
    """A host's bytes and CPU time per request, measured and modelled."""
    notes: list[str]
    """Sentences about what the measured runs could not determine."""
    has_syncs: bool = False
    """Whether the measured system synced its log to a disk."""

    @property
    def profile(self) -> Path:
        """The file for the setting `profile`."""
        return Path(self.folder) / PROFILE_FILE

    @property
    def error_percent(self) -> int | None:
        """The largest error at a measured peak; None without any peak.

        This includes leave-one-out errors, where a peak is predicted from a fit to the other peaks.
        """
        peaks = [point for point in self.points if point.is_peak]
        if not peaks:
            return None
        errors: list[float] = []
        for peak in peaks:
            errors += [peak.error, peak.error_if_left_out or 0.0]
        return max(1, math.ceil(100 * max(map(abs, errors))))

    @property
    def sentence(self) -> str:
        """The measured peak, its bottleneck, and the peak with the first offloading variant."""
        original, *variants = self._main_points
        name = self.name_of(original)
        measured = f"{original.measured_rps:,.0f} requests/s"
        if original.is_peak:
            text = f"Your {name} peaks at {measured}, limited by {original.measured_limit}."
        else:
            text = (
                f"Your {name} reached {measured}, limited by {original.measured_limit} and not by "
                "a host. On saturated hosts of its own, it would reach about "
                f"{format_rounded(original.model_rps)}."
            )
        return f"{text} {self._describe_prediction(original, variants[0])}" if variants else text

    def _describe_prediction(self, original: CalibratedPoint, variant: CalibratedPoint) -> str:
        """Return a sentence on the peak of a variant of the measured system."""
        opening = f"With {_offloading_name(variant)} it would reach"
        rate = format_rounded(variant.model_rps)
        if not original.is_peak:
            return f"{opening} about {rate} there."
        if self._is_limited_by_cpu:  # The error with relays is known to be larger then.
            return f"{opening} up to {rate}."
        return f"{opening} {rate}, within {self.error_percent}%."

    @property
    def details(self) -> list[str]:
        """The conditions of `sentence`, the other variants, and what the error is based on."""
        # `sentence` covers the first two points: the system itself and its first variant.
        other_variants = [
            f"With {_offloading_name(variant)} it would reach "
            f"{format_rounded(variant.model_rps)} requests/s."
            for variant in self._main_points[2:]
        ]
        conditions = f"{self.main}, {'with' if self.has_syncs else 'without'} syncs to a disk"
        return [
            " ".join([f"These peaks are for {conditions}.", *other_variants]),
            " ".join(self._caveats()),
        ]

    def name_of(self, point: CalibratedPoint) -> str:
        """Return what a point stands for, such as the system with relays."""
        system = presentations.find_presentation(self.system).label or self.system
        if point.protocol == self.stand_in:
            return system
        is_variant = presentations.find_presentation(point.protocol).offloading
        return f"{system} with {_offloading_name(point)}" if is_variant else _offloading_name(point)

    def _caveats(self) -> Iterator[str]:
        """Yield sentences on how far the predictions can be trusted."""
        peaks = [point for point in self.points if point.is_peak]
        if not peaks:
            yield (
                "No run saturated a host, so the model's error is unknown. The predictions assume "
                "that the system could use all cores of each host. Measure with --peak on a test "
                "bed or a cluster."
            )
            if self.has_syncs:
                yield "The limit may also be a disk, whose use is not measured."
            return
        has_held_out = any(point.role == HELD_OUT for point in peaks)
        is_tested = has_held_out or any(point.error_if_left_out is not None for point in peaks)
        count = counted(len(peaks), "measured peak")
        yield f"{self.error_percent}% is the model's largest error at {count}."
        if not is_tested:
            yield (
                "It was fitted to all of them, so prediction errors may be larger: measure more "
                "points."
            )
        _, *variants = self._main_points
        if variants:
            yield "No variant with offloading was measured."
        if variants and self._is_limited_by_cpu:
            span = built_in_validation().peak_errors()[Situation.RELAYS].span
            yield (
                "If the CPU is the bottleneck, treat their peaks as upper bounds: on published "
                f"peaks with relays, the model was off by {span} (paxoscope reproduce validation)."
            )

    @property
    def _is_limited_by_cpu(self) -> bool:
        return any(point.is_limited_by_cpu for point in self._main_points)

    @property
    def _main_points(self) -> list[CalibratedPoint]:
        """The main point of the system, and then of its variants, relays first."""
        points = [point for point in self.points if point.name == self.main]
        return sorted(
            points, key=lambda point: (not point.measured_rps, _offloading_name(point) != "relays")
        )

    def __repr__(self) -> str:
        return "\n".join([self.sentence, *self.details])


def _offloading_name(point: CalibratedPoint) -> str:
    """Return how a point's protocol offloads the leader, such as "relays", or else its name."""
    presentation = presentations.find_presentation(point.protocol)
    return presentation.offloading or presentation.label or point.protocol
