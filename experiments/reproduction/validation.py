"""Tests the model against measurements on real hosts: `paxoscope reproduce validation`.

The module `measurements` has them, grouped into studies on equal hosts. If some measurements of a
study are marked as `fitted`, the model's costs are fitted to these as `paxoscope calibrate` does,
and the others are held out to test the fit. Peaks, latencies and faults are then simulated, and CPU
times are computed from the costs.
"""

from collections.abc import Iterator, Mapping
from pathlib import Path

import msgspec

from experiments.extras.calibration.fit import modelled_usage
from experiments.extras.calibration.prediction import (
    SIMULATIONS,
    Peak,
    Settings,
    config_with,
    simulate_loads,
    simulate_peaks,
)
from experiments.model.model_errors import (
    FITTED,
    HELD_OUT,
    NOTHING_FITTED,
    POST_HOC,
    VALIDATION_FILE,
    CpuTime,
    FaultCost,
    Latency,
    Study,
    Validation,
    ValidationPoint,
)
from experiments.reproduction.fault_phases import Costs, costs_by_point
from experiments.reproduction.measurements import Source, sources
from experiments.reproduction.study_fit import fitted_settings
from experiments.runner.preparation import prepare_sweep
from experiments.runner.suite_run import run_suite
from experiments.schema.rows import Run, cell
from experiments.storage import presentations
from experiments.storage.generated_files import Output
from experiments.suite import load_suite
from experiments.terminal import Terminal


def validate(out: Path | None, console: Terminal, address: str | None = None) -> Validation:
    """Simulate each outside measurement, store the scorecard in `out`, and return it."""
    folder = out or Path("results") / "validation"
    is_earlier = (folder / SIMULATIONS).is_dir()
    output = Output("validation", folder, "choose another --out", lambda _: is_earlier)
    output.check([VALIDATION_FILE])
    studies = sources()
    models = {study.name: fitted_settings(study) for study in studies}
    models |= {study.name: models[study.costs_of] for study in studies if study.costs_of}
    peak_cases = {
        _case_name(study, peak.name): models[study.name] | peak.settings
        for study in studies
        for peak in study.measurements
        if not peak.suite
    }
    load_cases = {
        _case_name(study, load.name): models[study.name] | study.latency_settings | load.settings
        for study in studies
        for load in study.latencies
    }
    of_suites = {
        _case_name(study, peak.name): {
            **load_suite(peak.suite).base,
            **models[study.name],
            **peak.settings,
        }
        for study in studies
        for peak in study.measurements
        if peak.suite
    }
    load_cases |= of_suites
    peaks = simulate_peaks(peak_cases, folder, console, address) if peak_cases else {}
    runs = simulate_loads(load_cases, folder, console, address) if load_cases else {}
    peaks |= {name: Peak.of(runs[name]) for name in of_suites}
    faults = {
        study.name: simulate_faults(study, models[study.name], folder, console, address)
        for study in studies
        if study.faults
    }
    compared = [
        Study(
            study.name,
            study.source,
            study.about,
            points=list(_compare_peaks(study, peaks)),
            latencies=list(_compare_latencies(study, runs)),
            cpu_times=list(_compare_cpu_times(study, models[study.name])),
            faults=list(_compare_faults(study, faults.get(study.name, {}))),
            origin=study.origin,
        )
        for study in studies
    ]
    validation = Validation(str(folder), compared)
    output.write({VALIDATION_FILE: msgspec.json.format(msgspec.json.encode(validation))})
    return validation


def simulate_faults(
    study: Source, model: Settings, folder: Path, console: Terminal, address: str | None
) -> dict[tuple[str, str], Costs]:
    """Return what the faults of a study cost in the model, by protocol and case."""
    suite = load_suite(study.fault_suite, {**model, "backend": "simulation"})
    finished = run_suite(
        prepare_sweep(suite, folder / suite.name, console, as_stated=True), console, address=address
    )
    return costs_by_point(finished.folder, list(finished.rows.values()))


def _case_name(study: Source, measurement: str) -> str:
    return f"{study.name}: {measurement}"


def _role_in_fit(study: Source, *, is_fitted: bool) -> str:
    """Return the role of a measurement of a study.

    The model is `FITTED` to this measurement, or to nothing in its study (`NOTHING_FITTED`), or to
    others (`HELD_OUT`). In a study that is declared `post_hoc`, the last two become `POST_HOC`.
    """
    if is_fitted:
        return FITTED
    if study.post_hoc:
        return POST_HOC
    if not (study.has_fit or study.costs_of):
        return NOTHING_FITTED
    return HELD_OUT


def _compare_peaks(study: Source, peaks: Mapping[str, Peak]) -> Iterator[ValidationPoint]:
    """Yield each measured peak of a study with the simulated one, from `peaks` by case."""
    for measured in study.measurements:
        model_rps, bottleneck = peaks[_case_name(study, measured.name)]
        yield ValidationPoint(
            measured.name,
            _role_in_fit(study, is_fitted=measured.fitted),
            model_rps=round(model_rps, 1),
            limit=bottleneck,
            measured_rps=measured.peak_rps,
            cause=measured.cause,
            situation=measured.situation or study.situation,
        )


def _compare_latencies(study: Source, runs: Mapping[str, Run]) -> Iterator[Latency]:
    """Yield each measured statistic of a study with the simulated one, from `runs` by case."""
    for measured in study.latencies:
        run = runs[_case_name(study, measured.name)]
        for statistic, measured_ms in measured.by_statistic_ms.items():
            yield Latency(
                measured.name,
                _role_in_fit(study, is_fitted=False),
                measured.situation,
                statistic,
                model_ms=round(float(cell(run, statistic.column)), 4),
                measured_ms=measured_ms,
                cause=measured.cause,
            )


def _compare_faults(study: Source, costs: Mapping[tuple[str, str], Costs]) -> Iterator[FaultCost]:
    """Yield each measured cost of a fault with the simulated one."""
    for fault in study.faults:
        name = f"{presentations.find_presentation(fault.protocol).label}, {fault.case}"
        for measure, measured in fault.by_measure.items():
            model = round(costs[fault.protocol, fault.case][measure], 3)
            yield FaultCost(name, measure, model, measured, fault.cause)


def _compare_cpu_times(study: Source, model: Settings) -> Iterator[CpuTime]:
    """Yield the measured and the computed CPU time per request, at the leader and a follower."""
    for measured in study.usages:
        computed = modelled_usage(config_with({**model, **measured.settings}))
        hosts = "leader", "follower"
        for host, model_us, measured_us in zip(
            hosts, computed.cpu_us, measured.usage.cpu_us, strict=False
        ):
            yield CpuTime(
                f"{measured.name}, {host}",
                _role_in_fit(study, is_fitted=measured.fitted),
                model_us=round(model_us * study.cores, 2),
                measured_us=measured_us,
            )
