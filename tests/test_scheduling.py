"""Tests that share a Ray run in one process, whichever files they are in."""

from pathlib import Path

import pytest

pytest_plugins = ["pytester"]

TESTS = """
import pytest

@pytest.mark.ray
def test_shared(worker_id):
    open(f"shared.{worker_id}", "w").close()

@pytest.mark.ray(own_cluster=True)
def test_own(worker_id):
    open(f"own.{worker_id}", "w").close()
"""


@pytest.mark.system
def test_each_group_has_a_worker_of_its_own(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1]))
    pytester.makepyfile(test_a=TESTS, test_b=TESTS, test_c=TESTS)
    result = pytester.runpytest_subprocess("-pno:dash", "-ptests.conftest", "--numprocesses=2")
    result.assert_outcomes(passed=6)
    (shared,), (own,) = pytester.path.glob("shared.*"), pytester.path.glob("own.*")
    assert shared.suffix != own.suffix
