"""Running a sweep loads no extras. Unlike import-linter, this also sees `__init__.py` files."""

import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

PROGRAM = """
import atexit, sys, paxoscope
atexit.register(lambda: print(*sys.modules))
paxoscope.main()
"""


@pytest.mark.long
def test_a_sweep_and_its_report_load_no_extras(tmp_path: Path) -> None:
    project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text())
    (core,) = (c for c in project["tool"]["importlinter"]["contracts"] if c.get("id") == "core")
    arguments = ["run", "intro", "--set", "clients=3", "--set", "backend=simulation"]
    command = [sys.executable, "-c", PROGRAM, *arguments, "--parallel", "1", "--out", str(tmp_path)]
    ran = subprocess.run(command, check=True, capture_output=True, text=True)
    loaded = set(ran.stdout.splitlines()[-1].split())
    assert "dashboards.report.suite_report" in loaded
    assert loaded & set(core["forbidden_modules"]) == set()
