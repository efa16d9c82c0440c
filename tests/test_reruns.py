"""A test that depends on the load of the machine runs once more, unless safety was violated."""

from collections import Counter

import pytest

# Pytester would unload what only its own tests import, and libraries in C cannot be loaded twice.
import experiments.runner.sweep  # noqa: F401
import tests.support.fake_backend  # noqa: F401
from tests.support.safety import SafetyViolation, assert_safe

pytest_plugins = ["pytester"]

CONFTEST = """
from tests.conftest import pytest_addoption, pytest_collection_modifyitems, pytest_runtest_call
"""

VERDICTS = [
    "hosts 0 and 1 diverged within the first 64 batches",
    "not linearizable: the acknowledged write of value 7 to key 3 was lost.",
    "2 clients have an acknowledged request that host 1 skipped",
    "words that no verdict has today",
]

TESTS = f"""
import pytest

from experiments.storage.store import ResultsWriter
from tests.support.fixed_runs import run_all
from experiments.suite import Suite, expand
from tests.support.fake_backend import FakeBackend, measured
from tests.support.safety import assert_safe

pytestmark = pytest.mark.ray

def store_run(folder, verdict, outcome="ok"):
    suite = Suite(name="s", base=dict(duration_s=0.3))
    backend = FakeBackend(lambda config: measured(config)._replace(safety=verdict, outcome=outcome))
    with ResultsWriter(folder / "out", suite) as writer, backend:
        run_all(suite, expand(suite), backend=backend, results=writer, observers=[])

@pytest.mark.parametrize("verdict", {VERDICTS}, ids=range({len(VERDICTS)}))
def test_violation(verdict):
    assert_safe("ok", "", verdict)

@pytest.fixture
def unsafe_run():
    assert_safe("diverged")

def test_violation_in_a_fixture(unsafe_run):
    pass

def test_violation_behind_an_exit_code(tmp_path):
    store_run(tmp_path, "diverged")
    raise AssertionError("exit code 1")

@pytest.mark.provokes_violation
def test_late_with_an_intended_violation(tmp_path):
    store_run(tmp_path, "diverged")
    raise TimeoutError

def test_late_with_safe_results(tmp_path):
    store_run(tmp_path, "ok")
    raise TimeoutError("the safety check was not executed in time")

STALL = "the service never recovered: client-actor-0 still has outstanding requests after the run"

def test_stall():
    assert STALL == "ok"

def test_stall_behind_an_exit_code(tmp_path):
    store_run(tmp_path, "", STALL)
    raise AssertionError("exit code 1")

def test_late_without_a_verdict():
    assert_safe("")
"""


@pytest.mark.system
def test_a_violation_is_never_rerun_and_any_other_failure_once(pytester: pytest.Pytester) -> None:
    pytester.makeini(
        "[pytest]\nmarkers = ray\n  system\n  provokes_violation\naddopts = -p no:dash"
    )
    pytester.makeconftest(CONFTEST)
    pytester.makepyfile(TESTS)
    reports = pytester.inline_run().getreports("pytest_runtest_logreport")
    failures = [report for report in reports if report.outcome in ("failed", "rerun")]
    attempts = Counter(report.head_line for report in failures)
    assert attempts == {
        **{f"test_violation[{number}]": 1 for number in range(len(VERDICTS))},
        "test_violation_in_a_fixture": 1,
        "test_violation_behind_an_exit_code": 1,
        "test_stall": 1,
        "test_stall_behind_an_exit_code": 1,
        "test_late_with_an_intended_violation": 2,
        "test_late_with_safe_results": 2,
        "test_late_without_a_verdict": 2,
    }


HANGING_TEST = """
import time

import pytest

@pytest.mark.flaky(reruns=1)
@pytest.mark.timeout(1)
def test_hanging():
    time.sleep(30)
"""


@pytest.mark.system
def test_a_rerun_has_its_own_timeout(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(HANGING_TEST)
    # In this process, its timer would replace the timer of this test.
    result = pytester.runpytest_subprocess("-p", "tests.timeouts", "-p", "no:dash")
    assert result.parseoutcomes() == {"rerun": 1, "failed": 1}


@pytest.mark.parametrize("verdicts", [(), ("",), ("ok", "")])
def test_a_missing_verdict_is_neither_safe_nor_a_violation(verdicts: tuple[str, ...]) -> None:
    with pytest.raises(AssertionError) as raised:
        assert_safe(*verdicts)
    assert not isinstance(raised.value, SafetyViolation)
