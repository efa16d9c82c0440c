"""The dashboard shows the progress of a sweep on Ray, in a real browser."""

from pathlib import Path

import pytest
import ray
from playwright.sync_api import Browser, expect

from experiments.runner.on_ray.ray_backend import RayBackend
from tests.dashboards.app.browsing import open_site
from tests.support.command import Command
from tests.support.on_ray import wait_until_nothing_is_left
from tests.support.pages.live_figure import TIMEOUT_S, evaluate_on_figure, wait_until

SUITE = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
clients = 50
arrival_rate_rps = 500.0
warmup_s = 0.5
duration_s = 600.0
suspect_timeout_ms = 1000.0
client_timeout_ms = 300.0
faults = "1 kill host leader"
"""


@pytest.mark.ray
@pytest.mark.long
def test_a_run_of_another_process_is_shown_until_its_end(
    live: RayBackend, browser: Browser, tmp_path: Path
) -> None:
    suite = tmp_path / "small.toml"
    suite.write_text(SUITE)
    address = ray.get_runtime_context().gcs_address
    in_time = {"timeout": 1e3 * TIMEOUT_S}
    with open_site(browser, tmp_path) as site:
        page = site.open("/runs")
        options = f"--out={tmp_path}/run", "--no-report", f"--address={address}"
        running = Command("run", str(suite), *options)
        try:
            expect(page.get_by_text("0 of 1 runs")).to_be_visible(**in_time)
            happened = page.get_by_text("Events:")
            expect(happened).to_contain_text("(leader) killed", **in_time)
            expect(happened).to_contain_text("leads view", **in_time)
            wait_until(page, "it.data?.[0]?.x.length >= 5")
            throughput, p50 = evaluate_on_figure(page, "it.data.slice(0, 2).map(line => line.y)")
            assert max(filter(None, throughput)) > 0
            assert max(filter(None, p50)) > 0
            running.press_ctrl_c()
            assert running.ended().code == 130
        finally:
            running.kill()
        expect(page.get_by_text("run was stopped")).to_be_visible()
    wait_until_nothing_is_left()
