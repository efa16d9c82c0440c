"""What users wrote against a release, and stored with it, keeps working.

The releases are 25bb1a1, 68e0449e, f0a051a2, aecb5053, 4be58d1c, 72beb8ad, 26fc354e, 1f90a603,
f4669713, 842ce57e and cb668d37. `program` holds their users' programs and `check.sh`, which runs
these on the results beside it. `modules.txt` lists the modules of the second to the fourth, and of
1f90a603.
"""

import inspect
import os
import pkgutil
import shutil
import subprocess
import sys
import sysconfig
from importlib import import_module
from pathlib import Path

import pytest

from actors.plugins.old_imports import MOVED

HERE = Path(__file__).parent


def test_every_released_module_imports() -> None:
    for name in (HERE / "modules.txt").read_text().split():
        assert import_module(name) is sys.modules[name]


def test_every_released_name_imports_from_its_old_module() -> None:
    for name in (HERE / "program" / "names.txt").read_text().split():
        module, attribute = name.split(":")
        assert hasattr(import_module(module), attribute) or import_module(f"{module}.{attribute}")


def test_an_old_path_leads_to_the_same_objects_as_the_new_one() -> None:
    for old, new in MOVED.items():
        before, after = pkgutil.resolve_name(old), pkgutil.resolve_name(new)
        if before is after:
            continue
        assert hasattr(before, "__path__") or any(path.startswith(f"{old}:") for path in MOVED), old
        for name, value in vars(after).items():
            if callable(value) and not name.startswith("_") and f"{old}:{name}" not in MOVED:
                found = getattr(before, name)
                assert found is value or inspect.ismodule(found), (old, name)


def test_importing_old_paths_leaves_todays_packages_unchanged() -> None:
    program = (
        "import actors.protocols.log as today\n"
        "import actors.protocols.paxos.lagging.backoff\n"
        "assert not hasattr(today, 'backoff')"
    )
    subprocess.run([sys.executable, "-c", program], check=True)


@pytest.mark.parametrize(
    "statement",
    [
        "from actors.protocols.paxos.lagging.backoff import *",
        "from experiments.analysis.exercises.paxos import Paxos",
        "from dashboards import theme",
        "import dashboards.report.player; dashboards.report.player.script",
    ],
)
@pytest.mark.sampled(every=4)
def test_an_old_import_may_be_the_first_of_a_program(statement: str) -> None:
    subprocess.run([sys.executable, "-W", "error", "-c", statement], check=True)


@pytest.mark.parametrize("first", ["actors, paxoscope", "paxoscope, actors"])
def test_a_module_of_a_moved_package_is_never_loaded_twice(first: str) -> None:
    program = (
        f"import {first}\n"
        "import actors.protocols.log.catch_up as new\n"
        "import actors.protocols.paxos.lagging.catch_up as old\n"
        "assert old is new"
    )
    subprocess.run([sys.executable, "-c", program], check=True)


def test_a_module_that_never_existed_is_not_found_under_an_old_package() -> None:
    with pytest.raises(ModuleNotFoundError, match=r"experiments\.analysis\.exercises\.none"):
        import_module("experiments.analysis.exercises.none")


@pytest.mark.system
@pytest.mark.parametrize(
    ("program", "results"),
    [
        ("notebook", "format-2"),
        ("script", "68e0449e"),
        ("peaks", "f0a051a2"),
        ("advice", "aecb5053"),
        ("need", "4be58d1c"),
        ("views", "72beb8ad"),
        ("table", "26fc354e"),
        ("breakdown", "165bd412"),
        ("costs", "1f90a603"),
        ("equal_load", "659e57a1"),
        ("rates", "f4669713"),
        ("latency_target", "3c4e4c06"),
        ("limits", "842ce57e"),
        ("operating_points", "cb668d37"),
    ],
)
@pytest.mark.sampled(every=7, first=2)
def test_a_released_program_reads_the_figures_that_its_release_has_stored(
    program: str, results: str, tmp_path: Path
) -> None:
    folder = shutil.copytree(HERE / f"results-{results}", tmp_path / "results")
    shutil.copy(HERE / "program" / "turns.py", tmp_path)
    command = [sys.executable, str(HERE / "program" / f"{program}.py"), str(folder)]
    ran = subprocess.run(command, cwd=tmp_path, check=False, capture_output=True, text=True)
    assert ran.stdout == (HERE / f"results-{results}.json").read_text(), ran.stderr


@pytest.mark.long
@pytest.mark.timeout(1800)  # Alone, it takes half of the usual limit. Other tests share the cores.
def test_released_programs_work_on_released_results() -> None:
    path = os.pathsep.join([sysconfig.get_path("scripts"), os.environ["PATH"]])
    command = ["bash", str(HERE / "program" / "check.sh")]
    ran = subprocess.run(
        command, env=os.environ | {"PATH": path}, check=False, capture_output=True, text=True
    )
    assert ran.returncode == 0, ran.stdout
