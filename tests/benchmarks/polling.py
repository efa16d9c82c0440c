"""Measures what an open page of the dashboard costs. Run it by hand, on a quiet machine.

    python -m tests.benchmarks.polling [--seconds 20] [--pairs 5] [--only PART]

Each part starts `paxoscope dashboard` on an empty folder, and the Chromium that the tests use.

- `click`: the time from a click on "Run the demo" until the live figure has a measured point.
- `cpu`: the CPU time of the server and of the browser, while nothing runs and during a sweep.
  The page shows nothing that changes, so this is the cost of polling. During the sweep, the
  page "Results" is measured as well, which also draws.
- `throughput`: a Ray run without modelled hosts, alternately without a page and with the
  page "Results" open. The server and the browser share the cores with the run.
"""

import argparse
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

import psutil
from playwright.sync_api import Page

from dashboards.app import token_file
from experiments.storage import progress_file, store
from tests.dashboards.app.browsing import VIEWPORT, chromium, log_in

TIMEOUT_S = 120.0

_HAS_LIVE_POINT = """() => document.querySelector('#current-run .js-plotly-plot')
    ?.data?.[0]?.y.some(value => value > 0) ?? false"""


class Dashboard(NamedTuple):
    """A server, and a browser page for it."""

    root: Path
    address: str
    server: psutil.Process
    page: Page

    def open(self, path: str, seconds: float) -> None:
        """Open a page, and give it some seconds to finish loading."""
        self.page.goto(self.address + path)
        self.page.locator("#links a").first.wait_for()
        time.sleep(seconds)


@contextmanager
def _paxoscope(*arguments: str) -> Iterator[subprocess.Popen[str]]:
    """Run a command, and end it afterwards if it still runs."""
    command = [sys.executable, "-m", "paxoscope", *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            if process.returncode is None:
                process.terminate()
                process.communicate()


@contextmanager
def _dashboard() -> Iterator[Dashboard]:
    with (
        tempfile.TemporaryDirectory() as root,
        _paxoscope("dashboard", root, "--port=0") as server,
        chromium() as browser,
    ):
        assert server.stdout is not None
        address = server.stdout.readline().split()[-1].rstrip("/")
        page = browser.new_page(viewport=VIEWPORT)
        page.set_default_timeout(1e3 * TIMEOUT_S)
        log_in(page, address, token_file.read_or_create())
        yield Dashboard(Path(root), address, psutil.Process(server.pid), page)


@contextmanager
def _run_on_ray(folder: Path, seconds: float, profile: str) -> Iterator[subprocess.Popen[str]]:
    """Start one run in another process, as a terminal does."""
    suite = folder.with_suffix(".toml")
    settings = f'profile = "{profile}"\nwarmup_s = 2.0\nduration_s = {seconds}\n'
    machine = "soft_quota_cores = 0\nrequests_per_frame_max = 0\n"
    suite.write_text(f"repeats = 1\n[base]\nclients = 1000\n{machine}{settings}")
    with _paxoscope("run", str(suite), f"--out={folder}", "--no-report") as process:
        yield process


def measure_click(dashboard: Dashboard, _seconds: float, _pairs: int) -> None:
    """Print the time from the click to the first point of the live figure."""
    dashboard.open("/", 1.0)
    dashboard.page.get_by_role("button", name="Run the demo").click()
    clicked_s = time.monotonic()
    while not dashboard.page.evaluate(_HAS_LIVE_POINT):
        if time.monotonic() - clicked_s > TIMEOUT_S:
            sys.exit(f"there is no live figure after {TIMEOUT_S:g} s")
        time.sleep(0.1)
    print(f"{'from the click to a live figure':48} {time.monotonic() - clicked_s:5.1f} s")


def measure_cpu(dashboard: Dashboard, seconds: float, _pairs: int) -> None:
    """Print the CPU time of an open page, without a sweep and with one."""
    settling_s = min(seconds, 10.0)
    dashboard.open("/start", settling_s)
    _print_cpu("nothing runs", dashboard, seconds)
    for name, profile in (("modelled", "ethernet-100mbit"), ("real", "none")):
        folder = dashboard.root / name
        with _run_on_ray(folder, 4 * seconds + TIMEOUT_S, profile):
            _wait_for_replies(folder)
            dashboard.open("/start", settling_s)
            _print_cpu(f"a run on {name} hosts, polling", dashboard, seconds)
            dashboard.open(f"/?folder={name}", settling_s)
            _print_cpu(f"a run on {name} hosts, its live figure", dashboard, seconds)


def _wait_for_replies(folder: Path) -> None:
    until_s = time.monotonic() + TIMEOUT_S
    while time.monotonic() < until_s:
        progress = progress_file.load(folder)
        if progress and progress.run and progress.run.moments:
            return
        time.sleep(0.2)
    sys.exit(f"the run has not begun after {TIMEOUT_S:g} s")


def _print_cpu(what: str, dashboard: Dashboard, seconds: float) -> None:
    children = psutil.Process().children(recursive=True)
    browser = [process for process in children if _is_browser(process)]
    before_s = _cpu_s([dashboard.server]), _cpu_s(browser)
    time.sleep(seconds)
    of_server = (_cpu_s([dashboard.server]) - before_s[0]) / seconds
    of_browser = (_cpu_s(browser) - before_s[1]) / seconds
    print(f"{what:48} server {of_server:5.1%}, browser {of_browser:5.1%} of a core", flush=True)


def _is_browser(process: psutil.Process) -> bool:
    with suppress(psutil.NoSuchProcess):
        return "chrom" in process.name()
    return False


def _cpu_s(processes: Sequence[psutil.Process]) -> float:
    total_s = 0.0
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            total_s += times.user + times.system
    return total_s


def measure_throughput(dashboard: Dashboard, seconds: float, pairs: int) -> None:
    """Print the throughput of equal runs, without a page and with the page "Results"."""
    rates_rps: dict[str, list[float]] = {"no page": [], "Results": []}
    for pair in range(pairs):
        for place, (condition, rates) in enumerate(rates_rps.items()):
            folder = dashboard.root / f"run-{pair}-{place}"
            if condition == "no page":
                dashboard.page.goto("about:blank")
            else:
                dashboard.open(f"/?folder={folder.name}", 1.0)
            with _run_on_ray(folder, seconds, "none") as process:
                process.communicate()
            rates.append(float(store.read_runs(folder)["throughput_rps"].iloc[0]))
    for condition, rates in rates_rps.items():
        spread = f"{min(rates):,.0f} to {max(rates):,.0f} in {len(rates)} runs"
        what = f"throughput with {condition}"
        print(f"{what:48} {statistics.median(rates):,.0f} requests/s, {spread}")


PARTS = {"click": measure_click, "cpu": measure_cpu, "throughput": measure_throughput}


def main() -> None:
    """Measure all parts, or one."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=20.0, help="of each measurement")
    parser.add_argument("--pairs", type=int, default=5, help="of runs with and without a page")
    parser.add_argument("--only", choices=PARTS)
    arguments = parser.parse_args()
    for name, measure in PARTS.items():
        if arguments.only in (None, name):
            with _dashboard() as dashboard:
                measure(dashboard, arguments.seconds, arguments.pairs)


if __name__ == "__main__":
    main()
