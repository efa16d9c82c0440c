"""make builds `.venv` only with a supported Python, and rebuilds it for another interpreter."""

import os
import platform
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from docs.start import check_python
from experiments.storage.environment import ROOT

AS_3_15 = """
import platform, sys
platform.python_version_tuple = lambda: ("3", "15", "0")
sys.base_prefix = "/opt/python3.15"
"""


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """Return a checkout with an up-to-date `.venv`, and a program that claims to be Python 3.15."""
    shutil.copytree(ROOT / "docs/start", tmp_path / "docs/start")
    for name in (".python-version", "Makefile", "pyproject.toml", "constraints.txt"):
        shutil.copy(ROOT / name, tmp_path)
    (tmp_path / ".venv/bin").mkdir(parents=True)
    (tmp_path / ".venv/bin/python").symlink_to(sys.executable)
    (tmp_path / ".venv/runs").touch()
    (tmp_path / "sitecustomize.py").write_text(AS_3_15)
    newer = tmp_path / "python3.15"
    newer.write_text(f'#!/bin/sh\nPYTHONPATH="{tmp_path}" exec "{sys.executable}" "$@"\n')
    newer.chmod(0o755)
    return tmp_path


def make(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["make", ".venv/runs", *arguments],
        cwd=folder,
        env={"PATH": os.environ["PATH"]},
        capture_output=True,
        text=True,
        check=False,
    )


def test_an_unsupported_python_is_refused_in_one_line_and_changes_nothing(checkout: Path) -> None:
    refused = make(checkout, "PYTHON=./python3.15")
    (line,) = refused.stderr.splitlines()
    assert refused.returncode == 2
    assert "3.14" in line
    assert make(checkout, "--question").returncode == 0


def test_the_environment_is_rebuilt_only_for_another_interpreter(checkout: Path) -> None:
    assert make(checkout, "--question", f"PYTHON={sys.executable}").returncode == 0
    (checkout / "python3.15").replace(checkout / ".venv/bin/python")
    steps = make(checkout, "--dry-run", f"PYTHON={sys.executable}").stdout.splitlines()
    assert steps[1:3] == ["rm -rf .venv", f"{sys.executable} -m venv .venv"]


@pytest.mark.parametrize(("machine", "is_refused"), [("x86_64", True), ("arm64", False)])
def test_a_mac_needs_apple_silicon(monkeypatch, machine: str, is_refused: bool) -> None:
    monkeypatch.setattr(platform, "system", lambda: "Darwin")
    monkeypatch.setattr(platform, "machine", lambda: machine)
    assert bool(check_python.obstacle()) == is_refused


def test_the_supported_version_matches_the_package() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    version = check_python.SUPPORTED
    assert project["requires-python"] == f">={version},<3.{int(version.removeprefix('3.')) + 1}"
    assert (ROOT / ".python-version").read_text().strip() == version
