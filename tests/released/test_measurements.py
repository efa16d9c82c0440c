"""Measured reproductions of release 1.1.0 keep their hardware, runs and verdicts.

Both are from two AMD EPYC cores. `test-bed` has all suites. `pinned-cores` has two, and was told of
six cores, so its numbers mean nothing. Like a job's copy, they lack the tables, so each copy can be
opened only once.
"""

import shutil
from pathlib import Path

import pytest

from experiments.errors import InputError
from experiments.reproduction import of_real_hosts
from experiments.reproduction.measure import MeasurementPlan, plan_measurement
from experiments.reproduction.real_hosts import survey
from experiments.reproduction.real_hosts.hardware import Setup
from experiments.reproduction.real_hosts.stored import hardware_of, runs_by_suite, summarise
from experiments.storage.reproduction_files import read_scores
from experiments.suite import expand
from experiments.suite.measured_suites import CLIENTS, CRASHES
from tests.experiments.reproduction.real_hosts.made_up import pretend_machine

STORED = Path(__file__).with_name("measured-842ce57e")
CORES = {"test-bed": 2, "pinned-cores": 6}


@pytest.fixture
def resume(monkeypatch: pytest.MonkeyPatch, tmp_path: Path):
    def plan(name: str, without: str = "", **machine) -> MeasurementPlan:
        pretend_machine(monkeypatch, **{"cores": CORES[name], "cpu_model": "AMD EPYC"} | machine)
        folder = shutil.copytree(STORED / name, tmp_path / name, ignore=lambda *_: [without])
        return plan_measurement([], [], out=folder, quick=True, address="local")

    return plan


@pytest.mark.parametrize(("is_root", "slowness"), [(True, 1), (True, 5), (False, 0.3)])
@pytest.mark.sampled(every=3)
def test_a_test_bed_folder_has_nothing_to_run_on_any_machine(resume, is_root, slowness) -> None:
    plan = resume("test-bed", is_root=is_root, slowness=slowness, cpu_model="Z80")
    assert plan.hardware == hardware_of(STORED / "test-bed")
    assert (plan.missing, plan.needs_test_bed) == ({}, False)
    for name, runs in runs_by_suite(plan.folder).items():
        assert {run.run_id for run in expand(plan.suites[name])} == set(runs["run_id"])


def test_an_unfinished_test_bed_folder_gets_no_further_runs(resume) -> None:
    with pytest.raises(InputError, match="--out"):
        resume("test-bed", without="real_crashes", is_root=True)


@pytest.mark.parametrize("is_root", [False, True])
@pytest.mark.sampled(every=2)
def test_a_pinned_folder_stays_pinned_although_new_ones_would_not_be(resume, is_root) -> None:
    plan = resume("pinned-cores", is_root=is_root)
    assert survey.find_hardware("local").setup is Setup.SOFT_QUOTA
    assert plan.missing.keys() == {CLIENTS, CRASHES}
    configs = [run.config for runs in plan.missing.values() for run in runs]
    assert {(each.cores_per_host, each.soft_quota_cores) for each in configs} == {(1, 0)}


def test_another_cpu_is_refused(resume) -> None:
    with pytest.raises(InputError, match="AMD EPYC"):
        resume("pinned-cores", is_root=True, cpu_model="Z80")


@pytest.mark.system
def test_todays_rules_give_the_stored_verdicts() -> None:
    folder = STORED / "test-bed"
    measurement = summarise(folder)
    scores = of_real_hosts.scorecard(measurement.hardware, measurement.points)
    stored = {row["id"]: row["verdict"] for row in read_scores(folder)}
    assert {row["id"]: row["verdict"] for row in scores} == stored
