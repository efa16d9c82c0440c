"""No process imports a file of the working folder in place of another module."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from experiments.search_path import without_users_code
from tests.docs.pages import ROOT
from tests.support.command import run

SIMULATIONS = (
    "run demo --set backend=simulation --set protocol=jpaxos --set clients=2 --set warmup_s=0.1 "
    "--set duration_s=0.2 --parallel 2 --no-report"
)


@pytest.mark.system
@pytest.mark.parametrize(
    ("package", "command"),
    [
        ("paxoscope", SIMULATIONS),
        ("experiments", "grade small_quorum.py"),
        ("experiments", "grade small_quorum.py --no-sandbox"),
    ],
)
def test_commands_and_their_workers_ignore_modules_of_the_working_folder(
    package: str, command: str, tmp_path: Path
) -> None:
    for name in ("signal", "socket", "selectors", "queue", "numpy", "random", "token", "math"):
        (tmp_path / f"{name}.py").write_text("raise SystemExit(f'{__file__} was imported')")
    shutil.copy(ROOT / "tests/released/program/small_quorum.py", tmp_path)
    ended = run(*command.split(), program=[sys.executable, "-m", package], folder=tmp_path)
    errors = [line for line in ended.err.splitlines() if "no sandbox works" not in line]
    assert (ended.code, errors) == (0, []), ended.out


def test_the_parent_process_keeps_its_environment_and_search_path() -> None:
    before = dict(os.environ), list(sys.path), sys.modules["__main__"]
    with without_users_code():
        pass
    assert (os.environ, sys.path, sys.modules["__main__"]) == before
