"""Shared fixtures and settings of all tests. They use one local Ray, started by the product."""

import gc
import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from hypothesis import settings

from actors.faults.tolerance import NEVER_RECOVERED
from experiments.runner.backends import PROVIDER, Provider
from tests import scheduling, seeds, selection, timeouts
from tests.support import shared_browser
from tests.support.safety import SafetyViolation, assert_no_stored_violation

if TYPE_CHECKING:
    from playwright.sync_api import Browser

    from experiments.runner.on_ray.ray_backend import RayBackend

# No deadline: the duration of an example depends on the machine's load. Only long runs draw new
# examples, so that `make test` never fails by chance.
_REPEATABLE = {"deadline": None, "derandomize": True}
_SEEDED = {"deadline": None, "derandomize": False, "database": None}
settings.register_profile("long", **_SEEDED, max_examples=20, stateful_step_count=30)
settings.register_profile("short", **_REPEATABLE, max_examples=15, stateful_step_count=30)

# By default, Python searches for garbage so often that it takes 5% of the time.
gc.set_threshold(100_000)

# Waiting for the disk takes a fifth of the time of tests that store results.
os.fsync = lambda _: None

# These would lead the tests to a cluster of the developer's.
for name in ("RAY_ADDRESS", "RAY_API_SERVER_ADDRESS", "SLURM_JOB_NUM_NODES"):
    os.environ.pop(name, None)

# If a shell starts the tests in the background, they and their children would ignore Ctrl-C.
signal.signal(signal.SIGINT, signal.default_int_handler)


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the flags of the fixture `golden`, of `make test-long` and of property-based tests."""
    parser.addoption("--long", action="store_true", help="run long tests and all variants, too")
    parser.addoption(
        "--seeds", type=seeds.parse, metavar="FIRST..LAST", help="seeds of property-based tests"
    )
    parser.addoption("--rewrite", action="store_true", help="store new texts in the golden files")


@pytest.hookimpl(tryfirst=True)  # `--hypothesis-profile` overrides it.
def pytest_configure(config: pytest.Config) -> None:
    """Choose which examples are drawn, and how many."""
    settings.load_profile("long" if config.getoption("--long") else "short")
    config.pluginmanager.register(seeds)
    config.pluginmanager.register(scheduling)
    config.pluginmanager.register(timeouts)
    if config.getoption("--long") and config.option.hypothesis_seed is None:
        config.option.hypothesis_seed = seeds.of_run(config).start


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Select and order the tests.

    Tests with Ray, a test bed or a browser depend on the load of the machine. If one fails, it runs
    once more, and the summary shows why it failed. A safety violation or a service that never
    recovers fails at once, and so does any other test.
    """
    selection.mark_tiers(items, config)
    left_out = {item for item in items if not selection.is_requested(item, config)}
    config.hook.pytest_deselected(items=[*left_out])
    items[:] = [item for item in items if item not in left_out]
    scheduling.arrange(items)
    for item in items:
        if scheduling.group_of(item):
            item.add_marker(
                pytest.mark.flaky(reruns=1, rerun_except=[SafetyViolation, NEVER_RECOVERED])
            )


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    """Before a failed test is run again, look for a violation of safety in the results it stored.

    A command reports a violation by its exit code, so a test may fail before it reads a verdict.
    """
    try:
        return (yield)
    except Exception, pytest.fail.Exception:
        folder = getattr(item, "funcargs", {}).get("tmp_path")
        is_intended = item.get_closest_marker("provokes_violation")
        if folder and item.get_closest_marker("flaky") and not is_intended:
            assert_no_stored_violation(folder)
        raise


_LAST_FILE = pytest.StashKey[Path]()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """End the browser before a file that does not share it. A test that runs again keeps it."""
    is_same_file = item.config.stash.get(_LAST_FILE, None) == item.path
    item.config.stash[_LAST_FILE] = item.path
    if not (is_same_file or scheduling.group_of(item) == "browser"):
        shared_browser.stop()


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish() -> None:
    """End the browser after the last test."""
    shared_browser.stop()
    gc.freeze()  # The final collections would take seconds, and xdist interrupts a slow exit.


@pytest.fixture(scope="session")
def live() -> Iterator[RayBackend]:
    """Return a backend on a local Ray that runs until the last test has ended."""
    from experiments.runner.on_ray.ray_backend import (
        RayBackend,  # Imports Ray, which takes seconds.
    )
    from tests.support import on_ray

    with RayBackend() as backend:
        on_ray.SHARED.append(backend)
        yield backend


@pytest.fixture(scope="module")
def browser() -> Browser:
    """Return Debian's Chromium. Skip the test if it is not installed."""
    from tests.dashboards.app.browsing import CHROMIUM, chromium  # Imports Dash.

    if CHROMIUM is None:
        pytest.skip("there is no chromium on this machine")
    return shared_browser.start(chromium)


@pytest.fixture
def fresh_seeds(pytestconfig: pytest.Config) -> range:
    """Return the seeds of a long run. Other runs have none."""
    return seeds.of_run(pytestconfig) if pytestconfig.getoption("--long") else range(0)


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


@pytest.fixture(scope="session", autouse=True)
def _own_state_folder(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Keep the token of the tests' dashboards out of the developer's home folder."""
    os.environ["XDG_STATE_HOME"] = str(tmp_path_factory.mktemp("state"))


@pytest.fixture(autouse=True)
def _no_backend_stays_fake() -> Iterator[None]:
    """Undo what a test has done with `use_fake_backends`."""
    with PROVIDER.set(PROVIDER.get(Provider())):
        yield


@pytest.fixture(autouse=True)
def _no_signal_stays_blocked() -> Iterator[None]:
    """Fail a test that leaves signals blocked. Processes of later tests would not receive them."""
    yield
    assert signal.pthread_sigmask(signal.SIG_BLOCK, []) == set()
