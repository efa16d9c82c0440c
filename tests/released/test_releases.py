"""The two promises of docs/reference/public.md.

`program` holds programs that follow the manual of 2.0, and `check.sh`, which runs them on the
stored results in this folder. `further` holds the scripts for the results that `check.sh` omits.
"""

import os
import pkgutil
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

import paxoscope

HERE = Path(__file__).parent

SCRIPTS = {
    "format-2": "program/notebook.py",
    "68e0449e": "program/script.py",
    "f0a051a2": "program/peaks.py",
    "aecb5053": "program/advice.py",
    "4be58d1c": "program/need.py",
    "72beb8ad": "program/views.py",
    "26fc354e": "program/table.py",
    "165bd412": "further/breakdown.py",
    "1f90a603": "program/costs.py",
    "659e57a1": "further/equal_load.py",
    "f4669713": "program/rates.py",
    "3c4e4c06": "further/latency_target.py",
    "842ce57e": "program/limits.py",
    "cb668d37": "further/operating_points.py",
    "70887284": "program/curves.py",
    "70887284-quota": "program/quotas.py",
    "8d1394e7": "further/open_settings.py",
    "40e7501c": "program/attempts.py",
    "40e7501c-quota": "program/attempts.py",
}
"""The script that reads each folder `results-RELEASE`, and prints `results-RELEASE.json`."""


def test_every_public_name_of_the_manual_imports() -> None:
    for name in (HERE / "program" / "names.txt").read_text().split():
        assert pkgutil.resolve_name(name) is not None


def test_every_stored_folder_has_a_script() -> None:
    assert {path.name for path in HERE.glob("results-*/")} == {f"results-{key}" for key in SCRIPTS}


@pytest.mark.system
@pytest.mark.parametrize("release", SCRIPTS)
@pytest.mark.sampled(every=7, first=2)
def test_stored_results_give_the_numbers_of_their_release(release: str, tmp_path: Path) -> None:
    folder = shutil.copytree(HERE / f"results-{release}", tmp_path / "results")
    shutil.copy(HERE / "program" / "turns.py", tmp_path)
    command = [sys.executable, str(HERE / SCRIPTS[release]), str(folder)]
    ran = subprocess.run(command, cwd=tmp_path, check=False, capture_output=True, text=True)
    assert ran.stdout == (HERE / f"results-{release}.json").read_text(), ran.stderr


@pytest.mark.long
@pytest.mark.parametrize("release", [key for key in SCRIPTS if SCRIPTS[key].startswith("further")])
def test_further_results_open_whole(release: str, tmp_path: Path) -> None:
    results = paxoscope.load(shutil.copytree(HERE / f"results-{release}", tmp_path / "results"))
    assert results.is_complete
    assert results.report().is_file()
    for table in ("timeline", "latency", "counters"):
        stored_ids = set(paxoscope.measurements(results.folder, table)["run_id"])
        assert stored_ids >= set(results.runs["run_id"])


@pytest.mark.long
@pytest.mark.timeout(1800)  # Alone, it takes half of the usual limit. Other tests share the cores.
def test_released_programs_work_on_released_results() -> None:
    path = os.pathsep.join([sysconfig.get_path("scripts"), os.environ["PATH"]])
    command = ["bash", str(HERE / "program" / "check.sh")]
    ran = subprocess.run(
        command, env=os.environ | {"PATH": path}, check=False, capture_output=True, text=True
    )
    assert ran.returncode == 0, ran.stdout
