"""Tests the model against measurements of real systems: `paxoscope reproduce validation`.

`validation.toml` has the measured peaks, grouped into studies on equal hosts. If it marks some
measurements of a study as `fitted`, the model's costs are fitted to these as `paxoscope calibrate`
does, and the other measurements are held out to test the fit.
"""

import tomllib
from pathlib import Path

import msgspec

from experiments.calibration.fit import Observation, Usage, fit, values_of, with_cores
from experiments.calibration.prediction import config_with, simulate_peaks
from experiments.results.atomic_files import replace_file
from experiments.results.model_errors import (
    FITTED,
    HELD_OUT,
    NOT_FITTED,
    POST_HOC,
    VALIDATION_FILE,
    Point,
    Study,
    Validation,
)
from experiments.suite.run_config import Value
from experiments.terminal import Terminal


class Measurement(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The peak of a real system."""

    name: str
    settings: dict[str, Value]
    peak_rps: float
    fitted: bool = False
    usage: Usage | None = None
    """What a request cost the hosts. None if the source only says that the leader was CPU-bound."""
    cause: str = ""
    """Why the model misses this peak, as far as known."""


class Source(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Measurements on equal hosts, where they are published, and how we model them."""

    name: str
    source: str
    about: str
    settings: dict[str, Value]
    measurements: list[Measurement]
    cores: float = 1.0
    """The CPU quota of a host."""
    post_hoc: bool = False
    """Whether the fitted measurements were chosen after a miss was seen."""


def sources() -> list[Source]:
    """Return all outside measurements."""
    document = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
    return msgspec.convert(document["studies"], list[Source])


def validate(out: Path | None, console: Terminal, address: str | None = None) -> Validation:
    """Simulate each outside measurement, store the scorecard in `out`, and return it."""
    folder = out or Path("results") / "validation"
    studies = sources()
    settings_by_case = {}
    for study in studies:
        of_study = fitted_settings(study)
        for measurement in study.measurements:
            settings_by_case[_case_name(study, measurement)] = of_study | measurement.settings
    peaks = simulate_peaks(settings_by_case, folder, console, address)
    scored = []
    for study in studies:
        points = [
            Point(
                measurement.name,
                _role_in_fit(study, measurement),
                *peaks[_case_name(study, measurement)],
                measured_rps=measurement.peak_rps,
                cause=measurement.cause,
            )
            for measurement in study.measurements
        ]
        scored.append(Study(study.name, study.source, study.about, points))
    validation = Validation(str(folder), scored)
    replace_file(folder / VALIDATION_FILE, msgspec.json.format(msgspec.json.encode(validation)))
    return validation


def fitted_settings(study: Source) -> dict[str, Value]:
    """Return the settings of a study, with the costs that its fitted measurements give."""
    observations = [
        Observation(config_with(study.settings | measurement.settings), _usage(study, measurement))
        for measurement in study.measurements
        if measurement.fitted
    ]
    return study.settings | with_cores(values_of(fit(observations)), study.cores)


def _usage(study: Source, measurement: Measurement) -> Usage:
    """Return the measured cost of a request, or else the cost that saturates the leader's CPU."""
    if measurement.usage:
        return measurement.usage
    leader_cpu_us = 1e6 * study.cores / measurement.peak_rps
    return Usage(cpu_us=(leader_cpu_us,))


def _role_in_fit(study: Source, measurement: Measurement) -> str:
    """Return whether the model was fitted to a measurement, to others of its study, or to none."""
    if measurement.fitted:
        return FITTED
    if not any(other.fitted for other in study.measurements):
        return NOT_FITTED
    if study.post_hoc:
        return POST_HOC
    return HELD_OUT


def _case_name(study: Source, measurement: Measurement) -> str:
    return f"{study.name}: {measurement.name}"
