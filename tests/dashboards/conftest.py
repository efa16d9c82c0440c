"""Fixtures: results of simulated runs, and a dashboard that serves them."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from experiments.runner.simulated.simulated_backend import simulate
from experiments.storage import store
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, expand, load_suite
from tests.dashboards.app.browsing import Site, open_site
from tests.support import shared_browser
from tests.support.fake_backend import FakeBackend
from tests.support.fixed_runs import run_all
from tests.support.shared_folder import shared_folder

SUITE = """
[base]
backend = "simulation"
profile = "ethernet-100mbit"
network_delay_ms = 2.0
warmup_s = 0.1
duration_s = 0.3
cooldown_s = 0.1

[axes]
protocol = ["jpaxos", "spaxos"]
clients = [10, 100]
"""


@pytest.fixture(scope="session")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Write two valid result folders and a broken one."""
    root = tmp_path_factory.mktemp("root")
    simulated = shared_folder(tmp_path_factory, "small", _write_results)
    shutil.copytree(simulated / "results", root / "before")
    shutil.copytree(root / "before", root / "after")
    (root / "broken").mkdir()
    (root / "broken" / "runs.parquet").write_bytes(b"half a fi")
    return root


def _write_results(folder: Path) -> None:
    path = folder / "small.toml"
    path.write_text(SUITE)
    # Runs this short take less time than the start of a process.
    shared_browser.in_thread(_simulate, load_suite(str(path)), folder / "results")


def _simulate(suite: Suite, folder: Path) -> None:
    with ResultsWriter(folder, suite) as writer, FakeBackend(simulate) as backend:
        run_all(suite, expand(suite), backend=backend, results=writer)
    assert set(store.read_runs(folder)["outcome"]) == {"ok"}


@pytest.fixture
def site(browser: Browser, root: Path) -> Iterator[Site]:
    """Serve `root` to the browser."""
    with open_site(browser, root) as site:
        yield site
