"""Shared fixtures and settings of all tests. They use one local Ray, started by the product."""

import gc
import os
import signal
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

import pytest
from hypothesis import settings

from tests import file_scheduling
from tests.file_scheduling import FileScheduling

if TYPE_CHECKING:
    from experiments.runner.ray_backend import RayBackend

# No deadline: the duration of an example depends on the load of the machine. The examples are the
# same in each run, so that no test fails by chance.
_REPEATABLE = {"deadline": None, "derandomize": True}
settings.register_profile("untimed", **_REPEATABLE, max_examples=40, stateful_step_count=30)
settings.register_profile("quick", **_REPEATABLE, max_examples=10, stateful_step_count=10)
settings.load_profile("untimed")

UNSAFE = "safety|executed|left out|different replies|a client read|clients saw|two requests"
"""Finds the verdicts of the safety checks in the message of a failed test."""

# By default, Python searches for garbage so often that it takes 5% of the time.
gc.set_threshold(100_000)

# Waiting for the disk takes a fifth of the time of tests that store results.
os.fsync = lambda _: None

# If a shell starts the tests in the background, they and their children would ignore Ctrl-C.
signal.signal(signal.SIGINT, signal.default_int_handler)


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the flag of the fixture `golden`."""
    parser.addoption("--rewrite", action="store_true", help="store new texts in the golden files")


def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> FileScheduling:
    """Return the scheduler that distributes the tests among several processes."""
    return FileScheduling(config, log)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the tests that need a browser, and run the slowest files first.

    Tests with real processes depend on the load of the machine. If one fails, it runs once more,
    and the summary names it. A violation of safety fails at once, and so does any other test.
    """
    items.sort(key=lambda item: file_scheduling.rank(item.path))
    for item in items:
        if "browser" in getattr(item, "fixturenames", ()):
            item.add_marker("browser")
        if any(item.get_closest_marker(name) for name in ("browser", "ray", "testbed")):
            item.add_marker(pytest.mark.flaky(reruns=1, rerun_except=UNSAFE))


@pytest.fixture(scope="session")
def live() -> "Iterator[RayBackend]":
    """Return a backend on a local Ray that runs until the last test has ended."""
    from experiments.runner.ray_backend import RayBackend  # Imports Ray, which takes seconds.

    with RayBackend() as backend:
        yield backend


@pytest.fixture
def golden(request: pytest.FixtureRequest) -> Callable[[str, str], None]:
    """Return a function that compares a text with a file in the folder `golden` beside the test.

    With `--rewrite`, it stores the text instead, so that `git diff` shows the new wording.
    """

    def compare(name: str, text: str) -> None:
        path = request.path.parent / "golden" / name
        if request.config.getoption("--rewrite"):
            path.parent.mkdir(exist_ok=True)
            path.write_text(text, encoding="utf-8")
        assert text == path.read_text(encoding="utf-8"), "if this is intended, use --rewrite"

    return compare


@pytest.fixture(autouse=True)
def _no_signal_stays_blocked() -> Iterator[None]:
    """Fail a test that leaves signals blocked. Processes of later tests would not receive them."""
    yield
    assert signal.pthread_sigmask(signal.SIG_BLOCK, []) == set()
