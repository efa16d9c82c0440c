"""Tests the model against measurements of real systems: `paxoscope reproduce validation`.

`validation.toml` has the measurements. Where it marks some of a study as `fitted`, the costs are
fitted to these as `paxoscope calibrate` does, and the others are held out.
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
    """If it is not known, the source says that the leader's CPU was saturated."""
    cause: str = ""
    """Why the model misses it, as far as known."""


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
    folder, studies = out or Path("results") / "validation", sources()
    points = {
        _case(study, each): settings | each.settings
        for study in studies
        for settings in [fitted_settings(study)]
        for each in study.measurements
    }
    peaks = simulate_peaks(points, folder, console, address)
    scored = []
    for study in studies:
        held_out = POST_HOC if study.post_hoc else HELD_OUT
        other = held_out if any(each.fitted for each in study.measurements) else NOT_FITTED
        rows = [
            Point(
                each.name,
                FITTED if each.fitted else other,
                *peaks[_case(study, each)],
                measured_rps=each.peak_rps,
                cause=each.cause,
            )
            for each in study.measurements
        ]
        scored.append(Study(study.name, study.source, study.about, rows))
    validation = Validation(str(folder), scored)
    replace_file(folder / VALIDATION_FILE, msgspec.json.format(msgspec.json.encode(validation)))
    return validation


def fitted_settings(study: Source) -> dict[str, Value]:
    """Return the settings of a study, with the costs that its fitted measurements give."""
    observations = [
        Observation(
            config_with(study.settings | each.settings),
            each.usage or Usage(cpu_us=(1e6 * study.cores / each.peak_rps,)),
        )
        for each in study.measurements
        if each.fitted
    ]
    return study.settings | with_cores(values_of(fit(observations)), study.cores)


def _case(study: Source, measurement: Measurement) -> str:
    return f"{study.name}: {measurement.name}"
