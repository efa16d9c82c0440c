"""Measured reproductions of release 1.1.0 keep their hardware, runs and verdicts.

Both are from two AMD EPYC cores. `test-bed` has all suites. `pinned-cores` has two, and was told of
six cores, so its numbers mean nothing. Like a job's copy, they lack the tables.
"""

import shutil
from pathlib import Path

import pytest

from experiments.reproduction import of_real_hosts
from experiments.reproduction.measure import plan_measurement, stored_measurement
from experiments.reproduction.real_hosts.hardware import Setup
from experiments.reproduction.real_hosts.stored import hardware_of, runs_by_suite, summarise
from experiments.storage.reproduction_files import read_scores
from experiments.terminal import Terminal
from tests.experiments.reproduction.real_hosts.made_up import pretend_machine

STORED = Path(__file__).with_name("measured-842ce57e")


def stored(folder: Path):
    return stored_measurement([], [], out=folder, quick=True, console=Terminal(quiet=True))


@pytest.mark.system
def test_a_finished_measurement_keeps_its_scorecard_on_any_machine(monkeypatch, tmp_path) -> None:
    pretend_machine(monkeypatch, cores=2, is_root=False, cpu_model="Z80")
    folder = shutil.copytree(STORED / "test-bed", tmp_path / "m")
    result = stored(folder)
    assert result.has_succeeded
    assert result.scores == read_scores(STORED / "test-bed")


@pytest.mark.system
def test_an_unfinished_measurement_is_set_aside_and_begins_anew(monkeypatch, tmp_path) -> None:
    pretend_machine(monkeypatch, cores=2, is_root=False, cpu_model="Z80")
    folder = shutil.copytree(STORED / "pinned-cores", tmp_path / "m")
    assert stored(folder) is None
    plan = plan_measurement([], [], out=folder, quick=True, address="local")
    assert plan.hardware.setup is Setup.SOFT_QUOTA
    (aside,) = tmp_path.glob("m-1.*")
    assert hardware_of(aside) == hardware_of(STORED / "pinned-cores")
    assert runs_by_suite(aside).keys() == runs_by_suite(STORED / "pinned-cores").keys()


@pytest.mark.system
def test_todays_rules_give_the_stored_verdicts() -> None:
    folder = STORED / "test-bed"
    measurement = summarise(folder)
    scores = of_real_hosts.scorecard(measurement.hardware, measurement.points)
    verdicts = {row["id"]: row["verdict"] for row in read_scores(folder)}
    assert {row["id"]: row["verdict"] for row in scores} == verdicts
