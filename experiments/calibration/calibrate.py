"""`paxoscope calibrate`: fits a profile to results, and predicts what offloading would gain.

A protocol of ours stands in for the measured system. It is simulated with the fitted profile at
each measured peak, which gives the model's error. `experiments.advice` then compares the designs.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from pathlib import Path
from typing import NamedTuple

import msgspec
import pandas as pd
from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS
from actors.systems.registry import SYSTEMS
from experiments.advice.advise import advise
from experiments.advice.answer import Advice
from experiments.advice.question import Question
from experiments.calibration import measured
from experiments.calibration.disk import fit_disk
from experiments.calibration.fit import (
    OF_MESSAGES,
    Observation,
    Usage,
    fit,
    modelled_usage,
    values_of,
    with_cores,
)
from experiments.calibration.measured import Hosts, Measured, describe
from experiments.calibration.prediction import Peak, Settings, config_with, simulate_peaks
from experiments.errors import ArgumentError, InputError
from experiments.results import limits, presentations, statistics, store
from experiments.results.atomic_files import replace_file
from experiments.results.calibration_file import (
    ADVICE_FOLDER,
    CALIBRATION_FILE,
    PROFILE_FILE,
    CalibratedPoint,
    Calibration,
    Cost,
    UsageRow,
)
from experiments.results.capacity import batch_settings, capacity, request_bytes_in_batch
from experiments.results.model_errors import FITTED, HELD_OUT, PREDICTED
from experiments.results.variants import SETTINGS as VARIANT_SETTINGS
from experiments.suite import SHOWN_CHOICES
from experiments.suite.overrides import Overrides, as_list
from experiments.suite.profile_file import Profile
from experiments.suite.run_config import IMPLIED, Value, check_setting, conflicts, one_of
from experiments.terminal import Terminal

DEFAULT_STAND_IN = "raft"

_RESOURCES = {"bytes_out": "bytes sent", "bytes_in": "bytes received", "cpu_us": "CPU (µs)"}


class _Model(NamedTuple):
    """A protocol that stands in for a system, on the hosts of that system."""

    protocol: str
    hosts: Hosts

    def observe(self, point: Measured) -> Observation:
        settings = {**self.hosts.network, "protocol": self.protocol, **point.shape}
        row, size = point.row, point.row.get("batch_bytes_mean", math.nan)
        if row["protocol"] != self.protocol or math.isnan(size):
            return Observation(config_with(settings), point.usage)
        # A protocol of ours stands in for itself, with the routes and the batches that it had.
        config = config_with(settings | {key: row[key] for key in SHOWN_CHOICES})
        nearest = math.ceil(size + request_bytes_in_batch(config) / 2)  # They hold whole requests.
        as_measured = replace(config, **{batch_settings(config).size: nearest})
        return Observation(as_measured, point.usage, has_batches=True)

    def fit(self, points: Sequence[Measured]) -> dict[str, Cost]:
        return fit([*map(self.observe, points)])

    def limits(self, costs: Mapping[str, Cost], fitted: Sequence[Measured]) -> dict[str, float]:
        cores = self.hosts.usable_cores(fitted)
        return {**self.hosts.network, **with_cores(values_of(costs), cores)}


def calibrate(
    results: Path,
    *,
    out: Path | None = None,
    system: str | None = None,
    like: str | None = None,
    hold_out: Overrides | None = None,
    asked: Overrides | None = None,
    console: Terminal,
) -> Calibration:
    """Fit a profile to the runs of one `system`, predict peaks, and store both in `out`.

    `like` is the protocol that stands in for it. Points with one of the settings in `hold_out` are
    not fitted. `asked` has further settings to predict. Raise InputError and RunFailed.
    """
    for key in IMPLIED.keys() & (asked or {}):
        raise InputError(
            f"cannot predict a {key}, since it would clash with the calibration; give single "
            "settings, such as egress_mbit_s=1000"
        )
    source = store.result_folder(results)
    runs = store.runs(source)
    try:
        model, peaks, fitted, costs, notes = fit_runs(runs, system, like, hold_out or {})
    except ArgumentError:
        raise
    except InputError as error:
        raise InputError(f"{source}: {error}") from error
    system = str(peaks[0].row["protocol"])
    folder = out or source.resolve().with_name(f"{source.resolve().name}-calibration")
    profile = Profile(f"calibrated on {system}", model.limits(costs, fitted))
    base: Settings = {"profile": profile.as_setting()}
    if costs.keys() & {"disk_sync_ms", "disk_mb_s"}:
        base = {**base, "crash_model": "full"}
    main = _main_point(peaks)
    questions = {
        describe(_named(each, peaks)): each
        for each in _questions(model.protocol, peaks, main, asked or {})
    }
    found = simulate_peaks(
        {name: {**base, **each} for name, each in questions.items()}, folder, console
    )
    points = [_point(model, each, found[name], peaks, fitted) for name, each in questions.items()]
    calibration = Calibration(
        str(folder),
        system,
        model.protocol,
        describe(_named(main.shape, peaks)),
        points,
        costs,
        [row for each in peaks for row in _usage_rows(model, costs, each, peaks)],
        notes,
        has_syncs=main.row["crash_model"] == "full",
    )
    profile = profile._replace(error_percent=calibration.error_percent)
    replace_file(folder / PROFILE_FILE, profile.to_toml().encode())
    try:
        points += _variants(advise(_question(main, profile), folder / ADVICE_FOLDER), calibration)
    except InputError as error:  # The fit is useful without them.
        notes.append(f"The designs cannot be compared on these hosts: {error}.")
    replace_file(folder / CALIBRATION_FILE, msgspec.json.format(msgspec.json.encode(calibration)))
    return calibration


class Fit(NamedTuple):
    """The costs that some runs show, and the points that they come from."""

    model: _Model
    peaks: list[Measured]
    fitted: list[Measured]
    costs: dict[str, Cost]
    notes: list[str]
    """What the runs leave open."""


def fit_runs(runs: pd.DataFrame, system: str | None, like: str | None, hold_out: Overrides) -> Fit:
    """Fit the costs of a system to its runs. The arguments are those of `calibrate`."""
    runs = measured.runs_of_system(runs, system)
    points = statistics.aggregate_repeats(runs)
    model = _Model(_stand_in(str(points["protocol"].iloc[0]), like), measured.hosts_of(runs))
    highest = measured.highest(points)
    lasting = [each for each in highest if each.row["limited_by"] != limits.LAGGING]
    if not lasting:
        raise InputError("a follower fell behind at every point; measure with fewer clients")
    peaks = [each for each in highest if limits.is_peak(each.row)] or lasting
    is_held = _held_out(points, hold_out)
    held = {*points.loc[is_held, [*measured.SHAPE]].itertuples(index=False, name=None)}
    # If the batches of a point are known, its usage shows the costs below the peak, too.
    usable = [each for each in highest if each in peaks or model.observe(each).has_batches]
    fitted = [each for each in usable if tuple(each.row[key] for key in measured.SHAPE) not in held]
    if not fitted:
        raise InputError("all peaks are held out, so there is nothing to fit")
    fitted = [each for each in fitted if each.usage != Usage()]  # Groups have no single leader.
    if not (costs := model.fit(fitted)):
        raise InputError("its runs have no usage of a single leader, so there is nothing to fit")
    costs |= fit_disk(points[~is_held], {**model.limits(costs, fitted), "protocol": model.protocol})
    left_out = [each for each in highest if each not in usable]
    return Fit(model, peaks, fitted, costs, [*_notes(model, costs, fitted, left_out)])


def _stand_in(system: str, like: str | None) -> str:
    """Return the protocol that stands in for a system; its cost must be known."""
    possible = [name for name, each in PROTOCOLS.shipped().items() if each.cost]
    if like is None:
        if real := SYSTEMS.known().get(system):  # Results never make us import a user's file.
            return real.resembles
        return system if system in possible else DEFAULT_STAND_IN
    if like not in possible:
        raise ArgumentError("like", like, one_of(like, possible))
    return like


def _held_out(points: pd.DataFrame, hold_out: Overrides) -> "pd.Series[bool]":
    """Return which points have one of these settings."""
    is_held = pd.Series(False, points.index)
    for key, values in hold_out.items():
        for value in as_list(values):
            if key not in measured.SHAPE:
                raise InputError(f"cannot hold out {key}: {one_of(key, measured.SHAPE)}")
            has_it = points[key] == check_setting(key, value)
            if not has_it.any():
                raise InputError(f"cannot hold out {key} = {value}: no run has this value")
            is_held |= has_it
    return is_held


# --- Predictions --------------------------------------------------------------------------------


def _main_point(peaks: Sequence[Measured]) -> Measured:
    """Return the point of the headline: of those with the most hosts, the one in the middle.

    It has a single leader, whose load the variants take.
    """
    peaks = [each for each in peaks if each.shape.get("groups", 1) == 1] or peaks
    most = [each for each in peaks if each.shape["replicas"] == peaks[-1].shape["replicas"]]
    return most[len(most) // 2]


def _questions(
    stand_in: str, peaks: Sequence[Measured], main: Measured, asked: Overrides
) -> Iterator[Settings]:
    """Yield the points to simulate: the measured ones, more hosts, and what the user has asked."""
    variants = _offloading(stand_in)
    counts = sorted({int(each.shape["replicas"]) for each in peaks} - {1}) or [1]
    usual: Overrides = {"replicas": [*counts, counts[-1] + 2]}
    yield from ({"protocol": stand_in, **each.shape} for each in peaks)
    for axes in (usual, {"protocol": [stand_in, *variants], **usual, **asked} if asked else usual):
        values = ([check_setting(key, each) for each in as_list(axes[key])] for key in axes)
        for chosen in product(*values):
            settings = {"protocol": stand_in, **main.shape, **dict(zip(axes, chosen, strict=True))}
            is_optional = "protocol" not in asked and settings["protocol"] != stand_in
            # A variant that lacks an asked setting must not prevent the other predictions.
            if not is_optional or asked.keys().isdisjoint(dict(conflicts(config_with(settings)))):
                yield settings


def _offloading(protocol: str) -> list[str]:
    """Return the protocols that offload the leader of another one."""
    return [name for name, each in presentations.shipped().items() if each.baseline == protocol]


def _question(main: Measured, profile: Profile) -> Question:
    """Return which design suits the hosts and the workload of the main point."""
    settings = {key: main.shape[key] for key in main.shape.keys() - {"replicas", *VARIANT_SETTINGS}}
    replicas = max(3, int(main.shape["replicas"]))
    return Question.of({"replicas": replicas, "profile": profile.as_setting()}, settings)


def _variants(advice: Advice, calibration: Calibration) -> list[CalibratedPoint]:
    """Return the designs that offload a single leader as points, for the finding."""
    at_main = [each for each in calibration.points if each.name == calibration.main]
    is_offloaded = not _offloading(calibration.stand_in)
    if is_offloaded or len(at_main) > 1 or advice.question.replicas != at_main[0].replicas:
        return []
    unmeasured = replace(at_main[0], role=PREDICTED, measured_rps=None, measured_limit="")
    predicted = replace(unmeasured, is_peak=False, error_if_left_out=None)
    return [
        replace(predicted, protocol=e.variant, model_rps=e.simulated_rps, limit=e.simulated_limit)
        for e in advice.designs
        if e.simulated_rps and not e.is_lower_bound
        if e.variant in _offloading(advice.designs[0].variant)
    ]


def _named(settings: Settings, peaks: Sequence[Measured]) -> dict[str, Value]:
    """Return settings without those of the workload that all measured points share."""
    shared = {
        key: value
        for key, value in peaks[0].shape.items()
        if key not in ("replicas", "request_bytes")
        and all(each.shape[key] == value for each in peaks)
    }
    return {key: value for key, value in settings.items() if shared.get(key) != value}


def _point(
    model: _Model,
    settings: Settings,
    peak: Peak,
    peaks: Sequence[Measured],
    fitted: Sequence[Measured],
) -> CalibratedPoint:
    """Return a simulated peak, with the measured one if there is any."""
    named = _named(settings, peaks)
    protocol = str(named.pop("protocol"))
    point = CalibratedPoint(
        describe(named),
        PREDICTED,
        *peak,
        protocol=protocol,
        replicas=int(named.pop("replicas")),
        conditions=describe(named),
    )
    real = next(
        (each for each in peaks if {"protocol": model.protocol, **each.shape} == settings), None
    )
    if real is None:
        return point
    is_peak, others = limits.is_peak(real.row), [each for each in fitted if each is not real]
    error_if_left_out = None
    if is_peak and 2 <= len(others) < len(fitted):
        config = replace(model.observe(real).config, **model.limits(model.fit(others), others))
        error_if_left_out = capacity(config).throughput_rps / real.row["throughput_rps"] - 1
    return replace(
        point,
        role=FITTED if len(others) < len(fitted) else HELD_OUT,
        measured_rps=float(real.row["throughput_rps"]),
        measured_limit=limits.limit_in_words(real.row),
        is_peak=is_peak,
        error_if_left_out=error_if_left_out,
    )


# --- How well the model fits --------------------------------------------------------------------


def _usage_rows(
    model: _Model, costs: Mapping[str, Cost], point: Measured, peaks: Sequence[Measured]
) -> Iterator[UsageRow]:
    """Yield the measured and the modelled cost of a request, for each host and resource."""
    modelled = modelled_usage(replace(model.observe(point).config, **values_of(costs)))
    for key, resource in _RESOURCES.items():
        pairs = getattr(point.usage, key), getattr(modelled, key)
        for host, real, ours in zip(("leader", "follower"), *pairs, strict=False):
            yield UsageRow(describe(_named(point.shape, peaks)), host, resource, real, ours)


def _notes(
    model: _Model,
    costs: Mapping[str, Cost],
    fitted: Sequence[Measured],
    left_out: Sequence[Measured],
) -> Iterator[str]:
    """Yield what the runs leave open, and which runs would settle it."""
    if left_out:
        advice = " Measure with --peak to include them." * (
            not all(e.row["tuned"] for e in left_out)
        )
        yield f"{len(left_out)} of the points did not reach a peak, and are left out.{advice}"
    if unsettled := [key for key, cost in costs.items() if cost.is_open]:
        yield f"These costs are open; the report has their ranges: {', '.join(unsettled)}."
    if costs.keys().isdisjoint(OF_MESSAGES):
        yield "Its batches are unknown, so the costs of requests include those of messages."
    if "cpu_us_per_client_request" in costs:
        yield from _notes_on_cpu(model.hosts.usable_cores(fitted), fitted)
    if "overhead_bytes_per_reply" not in costs:
        yield "The runs have no usage of the network, so the system's own bytes are not modelled."
    if not costs.keys() & {"disk_sync_ms", "disk_mb_s"}:
        yield (
            "No disk is modelled. Its sync time is fitted if a run with clients = 1 and "
            "crash_model = full is slower than the model without a disk."
        )
    elif "disk_mb_s" not in costs:
        yield "No run saturated the disk, so disk_mb_s is open, and a sync includes its writes."
    elif "disk_sync_ms" not in costs:
        yield "disk_sync_ms is open. To determine it, add a run with clients = 1."


def _notes_on_cpu(cores: float, fitted: Sequence[Measured]) -> Iterator[str]:
    if len({each.shape["replicas"] for each in fitted}) == 1:
        yield (
            "All fitted points have the same number of hosts, so the CPU time that a follower "
            "costs the leader is only bounded, and the fit takes the middle. Measure a second "
            "number of hosts to determine it."
        )
    if len({each.shape["request_bytes"] for each in fitted}) == 1:
        yield (
            "All fitted points have the same request_bytes, so the CPU time of a byte is not "
            "modelled. Measure a second size before you predict others."
        )
    if all(each.row["limited_by"] != limits.CPU for each in fitted):
        yield (
            "The CPU limited no fitted point. Systems batch more under load, so the CPU time of a "
            "request is probably lower where it does limit."
        )
    if cores != 1:
        yield (
            f"The system could use {cores:g} cores of a host. The profile models them as one core, "
            f"so its CPU times are the fitted ones divided by {cores:g}."
        )
