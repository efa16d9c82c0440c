import json
from collections import Counter, defaultdict
from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import CPU_COSTS, OVERHEADS
from dashboards import folder_report
from experiments.extras.calibration.fit import Usage
from experiments.extras.calibration.prediction import Peak, config_with
from experiments.model.model_errors import (
    FITTED,
    HELD_OUT,
    POST_HOC,
    VALIDATION_FILE,
    FaultMeasure,
    Latency,
    Origin,
    Situation,
    Statistic,
    Study,
    Validation,
    ValidationPoint,
    built_in_validation,
)
from experiments.reproduction import of_java, validation
from experiments.reproduction.measurements import Source
from experiments.reproduction.study_fit import fitted_settings
from experiments.terminal import Terminal

STUDIES = {each.name: each for each in validation.sources()}


BUILT_IN = {study.name: study for study in built_in_validation().studies}


def test_every_miss_has_a_cause() -> None:
    for study in BUILT_IN.values():
        for compared in (*study.points, *study.latencies, *study.faults):
            assert compared.cause or not compared.is_miss, f"{study.name}: {compared.name}"


@pytest.mark.parametrize("study", STUDIES.values(), ids=STUDIES)
def test_the_built_in_scorecard_has_the_stored_measurements(study: Source) -> None:
    built_in = BUILT_IN[study.name]
    assert [(point.measured_rps, point.cause) for point in built_in.points] == [
        (peak.peak_rps, peak.cause) for peak in study.measurements
    ], "run `make scorecard`"
    assert [latency.measured_ms for latency in built_in.latencies] == [
        ms for latency in study.latencies for ms in latency.by_statistic_ms.values()
    ], "run `make scorecard`"
    assert [(cost.measured, cost.cause) for cost in built_in.faults] == [
        (value, fault.cause) for fault in study.faults for value in fault.by_measure.values()
    ], "run `make scorecard`"


@pytest.mark.release
@pytest.mark.timeout(1800)  # Alone, it takes most of the usual limit.
def test_the_built_in_scorecard_is_what_the_validation_computes(tmp_path: Path) -> None:
    for study in validation.validate(tmp_path, Terminal(quiet=True)).studies:
        errors = _errors_of(BUILT_IN[study.name])
        assert _errors_of(study) == pytest.approx(errors, abs=0.01), "run `make scorecard`"


def _errors_of(study: Study) -> list[float]:
    compared = *study.points, *study.latencies, *study.cpu_times, *study.faults
    return [value.error for value in compared]


def test_all_clients_of_the_wan_study_are_in_the_leaders_region() -> None:
    study = STUDIES["Multi-Paxos in the ChainPaxos paper, between regions"]
    assert config_with(fitted_settings(study)).client_actors == 1


def test_the_profile_java17_is_the_fit_to_the_stored_measurements() -> None:
    fitted = config_with(fitted_settings(of_java.study()))
    for key in (*OVERHEADS, *CPU_COSTS, "egress_mbit_s", "network_delay_ms"):
        assert PROFILES["java17"].get(key, 0) == pytest.approx(getattr(fitted, key), rel=0.01)


def test_a_scorecard_of_an_earlier_release_opens(tmp_path: Path) -> None:
    point = {"name": "a", "role": HELD_OUT, "model_rps": 110, "limit": "uplink of the leader"}
    study = {"name": "s", "source": "", "about": "", "points": [point | {"measured_rps": 100}]}
    (tmp_path / VALIDATION_FILE).write_text(json.dumps({"folder": "", "studies": [study]}))
    report = folder_report.write(tmp_path).read_text()
    assert f"1 of 1 peaks of {Origin.UNSTATED.value}" in report
    assert Situation.LINK.text not in report, "it does not say what limited the real system"


def test_a_p99_has_twice_the_error_tolerance_of_a_mean() -> None:
    latencies = [
        Latency("a", HELD_OUT, Situation.LINK, statistic, model_ms=12.5, measured_ms=10)
        for statistic in Statistic
    ]
    assert [latency.is_miss for latency in latencies] == [True, True, False]


@pytest.mark.parametrize("study", STUDIES.values(), ids=STUDIES)
def test_points_that_are_held_out_do_not_change_the_fit(study: Source) -> None:
    wrong = [e if e.fitted else replace(e, peak_rps=1.0, usage=None) for e in study.measurements]
    usages = [e if e.fitted else replace(e, usage=Usage(cpu_us=(1.0,))) for e in study.usages]
    latencies = [replace(e, mean_ms=1.0) for e in study.latencies]
    changed = replace(study, measurements=wrong, usages=usages, latencies=latencies)
    assert fitted_settings(changed) == fitted_settings(study)


def test_fitted_points_do_not_count_and_misses_do() -> None:
    points = [
        ValidationPoint("a", role, model_rps, "CPU of the leader", measured_rps=100)
        for role, model_rps in ((FITTED, 100), (HELD_OUT, 110), (HELD_OUT, 200))
    ]
    scorecard = Validation("", [Study("", "", "", points)])
    assert "1 of 2" in scorecard.sentence
    assert "+10% to +100%" in scorecard.details[-1]


def test_external_systems_and_our_own_protocols_are_never_pooled() -> None:
    hit = ValidationPoint("a", HELD_OUT, 110, "CPU", measured_rps=100, situation=Situation.CPU)
    miss = replace(hit, model_rps=200)
    external = Study("", "", "", [miss], origin=Origin.EXTERNAL)
    own = Study("", "", "", [hit, hit], origin=Origin.OWN)
    scorecard = Validation("", [external, own])
    assert f"0 of 1 peaks of {Origin.EXTERNAL.value}" in scorecard.sentence
    assert f"2 of 2 peaks of {Origin.OWN.value}" in scorecard.sentence
    assert scorecard.peak_errors(Origin.EXTERNAL)[Situation.CPU].span == "+100%"
    assert scorecard.peak_errors(Origin.OWN)[Situation.CPU].span == "+10%"


def test_all_latencies_are_external_and_all_faults_are_our_own() -> None:
    """The report and the manual say so, and do not split these errors by origin."""
    assert {study.origin for study in STUDIES.values() if study.latencies} == {Origin.EXTERNAL}
    assert {study.origin for study in STUDIES.values() if study.faults} == {Origin.OWN}


def test_points_that_were_chosen_after_a_miss_are_shown_and_do_not_count(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        validation, "simulate_peaks", lambda cases, *_: dict.fromkeys(cases, Peak(400.0, "CPU"))
    )
    latencies = {statistic.column: 1.0 for statistic in Statistic}
    latencies |= {"throughput_rps": 400.0, "limited_by": "clients"}
    monkeypatch.setattr(
        validation, "simulate_loads", lambda cases, *_: dict.fromkeys(cases, latencies)
    )
    costs = defaultdict(lambda: dict.fromkeys(FaultMeasure, 1.0))
    monkeypatch.setattr(validation, "simulate_faults", lambda *_: costs)
    scorecard = validation.validate(tmp_path, Terminal(quiet=True))
    counted: Counter[Origin] = Counter()
    for study in scorecard.studies:
        source, built_in = STUDIES[study.name], BUILT_IN[study.name]
        roles = [point.role for point in study.points]
        assert roles == [point.role for point in built_in.points], "run `make scorecard`"
        assert study.origin is built_in.origin, "run `make scorecard`"
        if source.post_hoc:
            assert set(roles) == {FITTED, POST_HOC}
        else:
            counted[source.origin] += sum(not peak.fitted for peak in source.measurements)
    for origin, count in counted.items():
        assert f" of {count} peaks of {origin.value}" in scorecard.sentence
    assert POST_HOC in folder_report.write(tmp_path).read_text()


@pytest.mark.system
def test_the_paxos_of_the_mencius_paper_is_predicted_without_a_fit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    study = STUDIES["Paxos in the Mencius paper"]
    first = replace(study, measurements=study.measurements[:1])
    monkeypatch.setattr(validation, "sources", lambda: [first])
    (point,) = validation.validate(tmp_path, Terminal(quiet=True)).studies[0].points
    assert abs(point.error) < 0.04
    assert study.source in folder_report.write(tmp_path).read_text()
