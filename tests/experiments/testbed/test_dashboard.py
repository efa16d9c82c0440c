"""The dashboard runs a sweep on a test bed of four nodes. It and the browser run on the head.

Set PAXOSCOPE_SCREENSHOTS to a folder to keep a picture of each step.
"""

import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from experiments.jobs.job_file import read_jobs
from experiments.storage import store
from experiments.storage.store import is_finished
from experiments.testbed.testbed import Testbed
from tests.dashboards.app.browsing import CHROMIUM, VIEWPORT, chromium
from tests.support.pages.dashboard_server import Command, with_token
from tests.support.safety import assert_no_stored_violation

pytestmark = [
    pytest.mark.testbed,
    pytest.mark.long,
    pytest.mark.skipif(CHROMIUM is None, reason="there is no chromium on this machine"),
]

JOB_TIMEOUT_S = 600

WAIT_FOR_JOB = """
import sys
from experiments.jobs.job_client import RayJobClient, exit_code
sys.exit(exit_code(RayJobClient(sys.argv[1]).wait(sys.argv[2])))
"""


@pytest.fixture
def page(bed: Testbed, tmp_path: Path) -> Iterator[Page]:
    """Return a page of a browser that reaches the head's loopback interface."""
    program = tmp_path / "chromium"
    program.write_text(f'#!/bin/sh\nexec {shlex.join(bed.command([str(CHROMIUM)]))} "$@"\n')
    program.chmod(0o700)
    with chromium(str(program)) as browser:
        page = browser.new_page(viewport=VIEWPORT)
        page.set_default_timeout(120_000)
        yield page


@contextmanager
def dashboard(bed: Testbed, root: Path) -> Iterator[str]:
    """Serve `root` on the head, where the dashboard has to find the cluster as `run` does."""
    environment = dict(bed.environment())
    server = Command(str(root), "--port=0", launcher=bed.command([]), environment=environment)
    try:
        yield server.address()
        server.signal(signal.SIGTERM)
        server.ended()
    finally:
        server.kill()


def _screenshot(page: Page, name: str) -> None:
    if folder := os.getenv("PAXOSCOPE_SCREENSHOTS"):
        page.screenshot(path=Path(folder, f"{name}.png"), full_page=True)


def _remove_remote_folders(bed: Testbed, folder: Path) -> None:
    """Remove the results that the jobs of a folder have left in the home folder."""
    for link in bed.folder.glob("head/session_latest/logs/paxoscope-*"):
        if (jobs := read_jobs(folder)) and link.name in jobs.ids:
            shutil.rmtree(link.resolve())


def test_a_sweep_on_the_cluster_shows_its_first_run_early_and_survives_a_restart(
    bed: Testbed, page: Page, tmp_path: Path
) -> None:
    root = tmp_path / "results"
    root.mkdir()
    folder = root / "mine"
    with ExitStack() as cleanup:
        cleanup.callback(_remove_remote_folders, bed, folder)
        with dashboard(bed, root) as address:
            page.goto(with_token(f"{address}sweeps"))  # The cookie also opens the second server.
            _start_sweep(page, address)
            expect(page.locator("#comparison tbody tr").first).to_be_visible(
                timeout=1000 * JOB_TIMEOUT_S
            )
            expect(page.locator("#activity")).to_contain_text(re.compile("[123] of 4 runs"))
            expect(page.locator("#current-run .scatterlayer").first).to_be_visible()
            placement = page.locator("#current-placement")
            expect(placement.get_by_text("★ replica 0")).to_be_visible()
            expect(placement.get_by_text(re.compile(r"^\d+\.\d+\.\d+\.\d+$"))).to_have_count(4)
            _screenshot(page, "4-first-run")
            job_url = page.get_by_role("link", name="Ray job").get_attribute("href") or ""
        assert len(store.read_runs(folder)) < 4
        assert not is_finished(folder)

        job_api, _, job_id = job_url.partition("/#/jobs/")
        wait = bed.command([sys.executable, "-c", WAIT_FOR_JOB, job_api, job_id])
        job = subprocess.run(wait, env=bed.environment(), timeout=JOB_TIMEOUT_S, check=False)

        with dashboard(bed, root) as address:
            page.goto(f"{address}sweeps")
            row = page.locator("sweep-list tbody tr", has_text="mine")
            expect(row.locator(".status")).to_have_text("finished4 runs")
            _screenshot(page, "5-sweeps-after-restart")
            row.get_by_role("link", name="mine").first.click()
            expect(page.get_by_role("link", name="Edit and rerun")).to_be_visible()
            expect(page.locator("#further-figures .main-svg").first).to_be_visible()
            _screenshot(page, "6-finished")
    assert_no_stored_violation(folder)
    assert job.returncode == 0
    runs = store.read_runs(folder)
    assert (list(runs["nodes"]), set(runs["profile"])) == (4 * [3], {"none"})


def _start_sweep(page: Page, address: str) -> None:
    """Choose the cluster in the form, and start four runs with a light load."""
    settings = "arrival_rate_rps=50,+100&warmup_s=1&duration_s=15&repeats=1"
    page.goto(f"{address}start?{settings}&name=mine")
    page.locator(".form-field", has_text="Run on").locator("input").first.click()
    cluster = page.get_by_role("option", name="Cluster: 4 nodes")
    expect(cluster).to_be_visible()
    _screenshot(page, "1-run-on")
    cluster.click()
    page.keyboard.press("Escape")
    hosts = page.get_by_label("Hosts", exact=True)
    hosts.fill("5")
    expect(page.locator("#form-size")).to_contain_text("5 hosts will share 3 nodes")
    _screenshot(page, "2-shared-nodes")
    hosts.fill("3")
    expect(page.locator("#form-size")).not_to_contain_text("share")
    page.get_by_role("button", name="Start the sweep").click()
    expect(page.get_by_role("link", name="Ray job")).to_be_visible(timeout=1000 * JOB_TIMEOUT_S)
    _screenshot(page, "3-submitted")
