"""Fits the costs of one system to its runs: chooses the points, and notes undetermined costs.

`fit_runs` combines the modules `measured`, which reads the runs, `fit` and `disk`.
"""

import math
import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import pandas as pd
from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.errors import ArgumentError, InputError
from experiments.extras.calibration import measured
from experiments.extras.calibration.calibration_file import Cost
from experiments.extras.calibration.disk import fit_disk
from experiments.extras.calibration.fit import (
    MESSAGE_COSTS,
    Observation,
    Usage,
    fit,
    values_of,
    with_cores,
)
from experiments.extras.calibration.measured import SHAPE, Hosts, Measured
from experiments.extras.calibration.prediction import Settings, config_with
from experiments.model.capacity import batch_settings, request_bytes_in_batch
from experiments.schema import bottleneck as limits
from experiments.schema.bottleneck import Cause
from experiments.schema.rows import cell
from experiments.suite import SHOWN_CHOICES
from experiments.suite.overrides import Overrides, as_list
from experiments.suite.run_config import check_setting, one_of

DEFAULT_STAND_IN = "raft"


class Model(NamedTuple):
    """A protocol that stands in for a system, on the hosts of that system."""

    protocol: str
    hosts: Hosts

    def observe(self, point: Measured) -> Observation:
        """Return the usage at a point, with the settings under which the protocol resembles it."""
        settings = {**self.hosts.network, "protocol": self.protocol, **point.shape}
        batch_bytes = point.row.get("batch_bytes_mean", math.nan)
        if point.row["protocol"] != self.protocol or math.isnan(batch_bytes):
            return Observation(config_with(settings), point.usage)
        # One of our protocols stands in for itself, with the routes and batches that it had.
        # Its crash model decides whether the leader sends its vote as a message of its own.
        own = {key: cell(point.row, key) for key in (*SHOWN_CHOICES, "crash_model")}
        config = config_with(settings | own)
        # Batches hold whole requests. Adding half a request rounds to the nearest count.
        batch_bytes_max = math.ceil(batch_bytes + request_bytes_in_batch(config) / 2)
        as_measured = replace(config, **{batch_settings(config).size: batch_bytes_max})
        return Observation(as_measured, point.usage, has_batches=True)

    def fit(self, points: Sequence[Measured]) -> dict[str, Cost]:
        """Return the costs that explain the usage at some points best."""
        return fit([self.observe(point) for point in points])

    def limits(self, costs: Mapping[str, Cost], fitted: Sequence[Measured]) -> dict[str, float]:
        """Return the limits of a profile: the measured network, and the costs on one core."""
        cores = self.hosts.usable_cores(fitted)
        return {**self.hosts.network, **with_cores(values_of(costs), cores)}


class Fit(NamedTuple):
    """The costs that some runs show, and the points that they come from."""

    model: Model
    peaks: list[Measured]
    """The measured peaks. If there are none, the highest points at which no follower lagged."""
    fitted: list[Measured]
    """The points from which the costs were computed."""
    costs: dict[str, Cost]
    notes: list[str]
    """What the runs leave undetermined."""


def fit_runs(runs: pd.DataFrame, system: str | None, like: str | None, hold_out: Overrides) -> Fit:
    """Fit the costs of one `system` to its runs. Raise InputError.

    `like` is the protocol that stands in for it. Points with one of the settings in `hold_out` are
    not fitted.
    """
    runs = measured.runs_of_system(runs, system)
    if unknown := set(runs["service"]) - SERVICES.known().keys():
        option = shlex.quote(f"service={min(unknown)}")
        reason = f"its simulations would run the code of the service {min(unknown)!r}"
        raise InputError(f"{reason}; if you trust that code, add --set {option}")
    points = aggregate_repeats(runs)
    model = Model(_choose_stand_in(str(points["protocol"].iloc[0]), like), measured.hosts_of(runs))

    highest = measured.highest(points)
    not_lagging = [point for point in highest if not limits.is_unsustainable(point.row)]
    if not not_lagging:
        raise InputError("a follower fell behind at every point; measure with fewer clients")
    peaks = [point for point in highest if limits.is_peak(point.row)] or not_lagging

    is_held_out = _select_held_out(points, hold_out)
    # If the batches of a point are known, its usage shows the costs below the peak, too.
    usable = [point for point in highest if point in peaks or model.observe(point).has_batches]
    fitted = _without_shapes_of(points[is_held_out], usable)
    if not fitted:
        raise InputError("all peaks are held out, so there is nothing to fit")
    fitted = [point for point in fitted if point.usage != Usage()]  # Groups have no single leader.

    costs = model.fit(fitted)
    if not costs:
        raise InputError(
            "its runs have no resource usage for a single leader, so there is nothing to fit"
        )
    without_disk: Settings = {**model.limits(costs, fitted), "protocol": model.protocol}
    costs |= fit_disk(points[~is_held_out], without_disk)
    left_out = [point for point in highest if point not in usable]
    return Fit(model, peaks, fitted, costs, list(_notes(model, costs, fitted, left_out)))


def _without_shapes_of(held_out: pd.DataFrame, points: Sequence[Measured]) -> list[Measured]:
    """Return the points whose `SHAPE` matches no held-out point."""
    shapes = set(held_out[list(SHAPE)].itertuples(index=False, name=None))
    return [point for point in points if tuple(cell(point.row, key) for key in SHAPE) not in shapes]


def _choose_stand_in(system: str, like: str | None) -> str:
    """Return the protocol that stands in for a system; its cost must be known."""
    possible = [name for name, protocol in PROTOCOLS.built_in().items() if protocol.cost]
    if like is None:
        if external := SYSTEMS.known().get(system):  # Results never make us import a user's file.
            return external.resembles
        return system if system in possible else DEFAULT_STAND_IN
    if like not in possible:
        raise ArgumentError("like", like, one_of(like, possible))
    return like


def _select_held_out(points: pd.DataFrame, hold_out: Overrides) -> pd.Series[bool]:
    """Return which points have one of these settings."""
    is_held = pd.Series(False, points.index)
    for key, values in hold_out.items():
        for value in as_list(values):
            if key not in SHAPE:
                raise InputError(f"cannot hold out {key}: {one_of(key, SHAPE)}")
            has_value = points[key] == check_setting(key, value)
            if not has_value.any():
                raise InputError(f"cannot hold out {key} = {value}: no run has this value")
            is_held |= has_value
    return is_held


def _notes(
    model: Model,
    costs: Mapping[str, Cost],
    fitted: Sequence[Measured],
    left_out: Sequence[Measured],
) -> Iterator[str]:
    """Yield what the runs leave undetermined, and which runs would settle it."""
    if left_out:
        note = f"{len(left_out)} of the points did not reach a peak, and are left out."
        if not all(point.row["tuned"] for point in left_out):
            note += " Measure with --peak to include them."
        yield note
    if unsettled := [key for key, cost in costs.items() if cost.is_open]:
        yield f"These costs are undetermined; the report has their ranges: {', '.join(unsettled)}."
    if costs.keys().isdisjoint(MESSAGE_COSTS):
        yield "Its batch sizes are unknown, so per-request costs include per-message costs."
    if "cpu_us_per_client_request" in costs:
        yield from _notes_on_cpu(model.hosts.usable_cores(fitted), fitted)
    if "overhead_bytes_per_reply" not in costs:
        yield "The runs recorded no network usage, so the system's wire overhead is not modelled."
    if "disk_sync_ms" not in costs and "disk_mb_s" not in costs:
        yield (
            "No disk is modelled. Its sync time is fitted if a run with clients = 1 and "
            "crash_model = full is slower than the model without a disk."
        )
    elif "disk_mb_s" not in costs:
        yield (
            "No run saturated the disk, so disk_mb_s is undetermined, and a sync includes its "
            "writes."
        )
    elif "disk_sync_ms" not in costs:
        yield "disk_sync_ms is undetermined. To determine it, add a run with clients = 1."


def _notes_on_cpu(cores: float, fitted: Sequence[Measured]) -> Iterator[str]:
    if len({point.shape["replicas"] for point in fitted}) == 1:
        yield (
            "All fitted points have the same number of hosts, so the leader's CPU time per "
            "follower is only bounded, and the fit takes the midpoint. Measure a second cluster "
            "size to determine it."
        )
    if len({point.shape["request_bytes"] for point in fitted}) == 1:
        yield (
            "All fitted points have the same request_bytes, so CPU time per byte is not "
            "modelled. Measure a second size before you predict others."
        )
    if all(point.row["limited_by"] != Cause.CPU for point in fitted):
        yield (
            "No fitted point was CPU-bound. Systems batch more under load, so CPU time per "
            "request is probably lower at saturation."
        )
    if cores != 1:
        yield (
            f"The system could use {cores:g} cores per host. The profile models them as one core, "
            f"so its CPU times are the fitted ones divided by {cores:g}."
        )
