"""`paxoscope calibrate`: fits a profile to results, and predicts the speedup from offloading.

The input is a result folder with measurements of a system, such as etcd. The settings that identify
a point, such as the replica count and request size, are its *shape*. `calibrate` has three steps:

1. It fits a profile, with the limits and the costs of a host.
2. It simulates one of our protocols, the *stand-in* for the system, on these hosts at each measured
   peak. The difference between both peaks is the model's error.
3. It lets `experiments.extras.advice` compare designs that offload the leader, on the same hosts.
   This is done for one typical point, the *main point*.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from pathlib import Path

import msgspec
from msgspec.structs import replace

from actors.plugins.extensions import importing_users_code
from experiments.errors import ArgumentError, InputError
from experiments.extras.advice.advise import advise
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.question import Question
from experiments.extras.calibration.calibration_file import (
    ADVICE_FOLDER,
    CALIBRATION_FILE,
    PROFILE_FILE,
    CalibratedPoint,
    Calibration,
    UsageRow,
)
from experiments.extras.calibration.fit import modelled_usage, values_of
from experiments.extras.calibration.measured import Measured, describe
from experiments.extras.calibration.prediction import Peak, Settings, config_with, simulate_peaks
from experiments.extras.calibration.system_fit import Fit, Model, fit_runs
from experiments.model.capacity import capacity
from experiments.model.model_errors import FITTED, HELD_OUT, PREDICTED
from experiments.schema import bottleneck
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.schema.variants import SETTINGS as VARIANT_SETTINGS
from experiments.storage import presentations, store
from experiments.storage.generated_files import Output
from experiments.suite.overrides import Overrides, as_list
from experiments.suite.profile_file import Profile
from experiments.suite.run_config import IMPLIED, Value, check_setting, conflicts
from experiments.terminal import Terminal

_HOSTS = ("leader", "follower")
_RESOURCES = {"bytes_out": "bytes sent", "bytes_in": "bytes received", "cpu_us": "CPU (µs)"}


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
    asked = asked or {}
    _check_asked(asked)
    results_folder = store.result_folder(results)
    runs = store.read_runs(results_folder)
    try:
        fit = fit_runs(runs, system, like, hold_out or {})
    except ArgumentError:
        raise
    except InputError as error:
        raise InputError(f"{results_folder}: {error}") from error

    system = str(fit.peaks[0].row["protocol"])
    absolute_folder = results_folder.resolve()
    out_folder = out or absolute_folder.with_name(f"{absolute_folder.name}-calibration")
    is_earlier = (out_folder / CALIBRATION_FILE).is_file()
    output = Output("calibration", out_folder, "choose another --out", lambda _: is_earlier)
    output.check([PROFILE_FILE, CALIBRATION_FILE])
    profile = Profile(f"calibrated on {system}", fit.model.limits(fit.costs, fit.fitted))
    main_point = _main_point(fit.peaks)
    to_simulate = _settings_to_simulate(fit.model.protocol, fit.peaks, main_point, asked)
    calibration = Calibration(
        folder=str(out_folder),
        system=system,
        stand_in=fit.model.protocol,
        main=describe(_without_shared(main_point.shape, fit.peaks)),
        points=_simulate_points(to_simulate, fit, profile, out_folder, console),
        costs=fit.costs,
        usage=[row for peak in fit.peaks for row in _usage_rows(peak, fit)],
        notes=fit.notes,
        has_syncs=main_point.row["crash_model"] == "full",
    )
    profile = profile._replace(error_percent=calibration.error_percent)

    try:
        advice = advise(_question_for_advice(main_point, profile), out_folder / ADVICE_FOLDER)
        calibration.points.extend(_offloaded_points(advice, calibration))
    except InputError as error:  # The fit is useful without the designs.
        calibration.notes.append(f"The designs cannot be compared on these hosts: {error}.")
    stored = msgspec.json.format(msgspec.json.encode(calibration))
    output.write({PROFILE_FILE: profile.to_toml().encode(), CALIBRATION_FILE: stored})
    return calibration


@importing_users_code()
def _check_asked(asked: Overrides) -> None:
    """Import any service that the settings name. Raise InputError if one cannot be predicted."""
    for key, values in asked.items():
        if key in IMPLIED:
            raise InputError(
                f"cannot predict a {key}, since it would clash with the calibration; give single "
                "settings, such as egress_mbit_s=1000"
            )
        for value in as_list(values):
            check_setting(key, value)


# --- Predictions --------------------------------------------------------------------------------


def _main_point(peaks: Sequence[Measured]) -> Measured:
    """Return the point for the summary: one with the most hosts, and a medium request size.

    If possible it has a single leader, not one per consensus group, because the designs offload a
    single leader. `peaks` are sorted by host count and then by request size.
    """
    peaks = [peak for peak in peaks if peak.shape.get("groups", 1) == 1] or peaks
    most_hosts = peaks[-1].shape["replicas"]
    largest = [peak for peak in peaks if peak.shape["replicas"] == most_hosts]
    return largest[len(largest) // 2]


def _settings_to_simulate(
    stand_in: str, peaks: Sequence[Measured], main: Measured, asked: Overrides
) -> Iterator[Settings]:
    """Yield the points to simulate: the measured ones, more hosts, and the requested ones."""
    for peak in peaks:
        yield {"protocol": stand_in, **peak.shape}

    main_settings: Settings = {"protocol": stand_in, **main.shape}
    measured_replicas = sorted({int(peak.shape["replicas"]) for peak in peaks} - {1}) or [1]
    # The number of replicas is odd, so the next larger system has two more.
    more_hosts: Overrides = {"replicas": [*measured_replicas, measured_replicas[-1] + 2]}
    yield from _combine_settings(main_settings, more_hosts)
    if not asked:
        return

    axes: Overrides = {
        "protocol": [stand_in, *_offloading_protocols(stand_in)],
        **more_hosts,
        **asked,
    }
    for settings in _combine_settings(main_settings, axes):
        is_unasked_variant = "protocol" not in asked and settings["protocol"] != stand_in
        # Skip an offloading protocol that the user has not asked for if it cannot run with the
        # asked settings. Its error would prevent the other predictions.
        if is_unasked_variant and _conflicts_with(asked, settings):
            continue
        yield settings


def _combine_settings(base: Settings, axes: Overrides) -> Iterator[Settings]:
    """Yield `base` with each combination of the values of `axes`. Raise InputError."""
    checked = [[check_setting(key, value) for value in as_list(axes[key])] for key in axes]
    for combination in product(*checked):
        yield {**base, **dict(zip(axes, combination, strict=True))}


def _conflicts_with(asked: Overrides, settings: Settings) -> bool:
    """Return whether one of the asked settings conflicts with the other settings of a point."""
    conflicting_keys = {key for key, _ in conflicts(config_with(settings))}
    return not conflicting_keys.isdisjoint(asked)


def _simulate_points(
    points: Iterable[Settings], fit: Fit, profile: Profile, folder: Path, console: Terminal
) -> list[CalibratedPoint]:
    """Return the simulated peak of each distinct point, on hosts with the fitted profile."""
    base: dict[str, Value] = {"profile": profile.as_setting()}
    if "disk_sync_ms" in fit.costs or "disk_mb_s" in fit.costs:
        base["crash_model"] = "full"
    by_name = {describe(_without_shared(settings, fit.peaks)): settings for settings in points}
    cases = {name: {**base, **settings} for name, settings in by_name.items()}
    simulated = simulate_peaks(cases, folder, console)
    return [_calibrated_point(settings, simulated[name], fit) for name, settings in by_name.items()]


def _offloading_protocols(protocol: str) -> list[str]:
    """Return the protocols that offload the leader of `protocol`."""
    built_in = presentations.built_in_protocols()
    return [name for name, presentation in built_in.items() if presentation.baseline == protocol]


def _question_for_advice(main: Measured, profile: Profile) -> Question:
    """Return the `Question` for the hosts and the workload of the main point."""
    settings = {key: main.shape[key] for key in main.shape.keys() - {"replicas", *VARIANT_SETTINGS}}
    replicas = max(3, int(main.shape["replicas"]))
    return Question.of({"replicas": replicas, "profile": profile.as_setting()}, settings)


def _offloaded_points(advice: Advice, calibration: Calibration) -> list[CalibratedPoint]:
    """Return the main point as predicted for each advised design that offloads the leader."""
    if not _offloading_protocols(calibration.stand_in):
        return []
    main_points = [point for point in calibration.points if point.name == calibration.main]
    # Points of different protocols share a name. So several mean that the offloading protocols
    # were simulated already, with the settings that the user asked for.
    if len(main_points) > 1 or advice.question.replicas != main_points[0].replicas:
        return []
    without_measurement = replace(
        main_points[0],
        role=PREDICTED,
        measured_rps=None,
        measured_limit="",
        is_peak=False,
        error_if_left_out=None,
    )
    return [
        replace(
            without_measurement,
            protocol=design.variant,
            model_rps=design.simulated_rps,
            limit=design.simulated_limit,
        )
        for design in advice.designs
        if design.simulated_rps
        and not design.is_lower_bound
        # The first design is the one with a single leader.
        and design.variant in _offloading_protocols(advice.designs[0].variant)
    ]


def _without_shared(settings: Settings, peaks: Sequence[Measured]) -> dict[str, Value]:
    """Return `settings` without the workload settings that all measured points share."""
    shared = {
        key: value
        for key, value in peaks[0].shape.items()
        if key not in ("replicas", "request_bytes")
        and all(peak.shape[key] == value for peak in peaks)
    }
    return {key: value for key, value in settings.items() if shared.get(key) != value}


def _calibrated_point(settings: Settings, simulated: Peak, fit: Fit) -> CalibratedPoint:
    """Return a simulated peak, with the measured one if there is any."""
    distinguishing = _without_shared(settings, fit.peaks)
    protocol = str(distinguishing.pop("protocol"))
    name = describe(distinguishing)
    replicas = int(distinguishing.pop("replicas"))
    predicted = CalibratedPoint(
        name,
        PREDICTED,
        simulated.throughput_rps,
        simulated.limit,
        protocol=protocol,
        replicas=replicas,
        conditions=describe(distinguishing),
    )
    for peak in fit.peaks:
        if settings == {"protocol": fit.model.protocol, **peak.shape}:
            return _with_measurement(predicted, peak, fit)
    return predicted


def _with_measurement(point: CalibratedPoint, measured: Measured, fit: Fit) -> CalibratedPoint:
    """Return a simulated point with the system's measured result."""
    other_points = [other for other in fit.fitted if other is not measured]
    is_fitted = len(other_points) < len(fit.fitted)
    is_peak = bottleneck.is_peak(measured.row)
    error_if_left_out = None  # The error in leave-one-out cross-validation.
    if is_peak and is_fitted and len(other_points) >= 2:
        error_if_left_out = _prediction_error(fit.model, measured, other_points)
    return replace(
        point,
        role=FITTED if is_fitted else HELD_OUT,
        measured_rps=float(measured.row["throughput_rps"]),
        measured_limit=describe_bottleneck(measured.row),
        is_peak=is_peak,
        error_if_left_out=error_if_left_out,
    )


# --- How well the model fits --------------------------------------------------------------------


def _prediction_error(model: Model, measured: Measured, other_points: Sequence[Measured]) -> float:
    """Return the relative error of the peak that a fit to only the other points predicts."""
    config = model.observe(measured).config
    costs = model.fit(other_points)
    config = replace(config, **model.limits(costs, other_points))
    measured_rps: float = measured.row["throughput_rps"]
    return capacity(config).throughput_rps / measured_rps - 1


def _usage_rows(point: Measured, fit: Fit) -> Iterator[UsageRow]:
    """Yield the measured and the modelled cost per request, for each host and resource."""
    modelled = modelled_usage(replace(fit.model.observe(point).config, **values_of(fit.costs)))
    name = describe(_without_shared(point.shape, fit.peaks))
    for key, resource in _RESOURCES.items():
        # A usage may lack the follower, or both hosts. Then there are fewer rows.
        by_host = zip(_HOSTS, getattr(point.usage, key), getattr(modelled, key), strict=False)
        for host, measured_cost, modelled_cost in by_host:
            yield UsageRow(name, host, resource, measured_cost, modelled_cost)
