"""Measures how fast the dashboard shows and filters many runs. Run it by hand.

    python -m tests.benchmarks.dashboard [--runs 2000] [--visits 5] [--changes 12] [--keep DIR]

The results are copies of two simulated runs, with other settings and numbers. A separate process
serves them to the Chromium that the tests use. Prints these results:

- The time until the first page shows its figure. Each visit starts a new browser without
  automation, and begins when the CPU is idle again, or after 5 s.
- The time until the figure is drawn again after a filter has changed. Playwright controls this
  browser.
- The time until the playground draws the next moments, and the whole play, after a click has
  crashed a host.
- The resident memory of the server.

Times are by the browser's clock, until the figure is painted.
"""

import argparse
import itertools
import os
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from select import select
from typing import IO, Any
from urllib.request import urlopen

import numpy as np
import pandas as pd
import psutil
import pyarrow as pa
import pyarrow.parquet as pq
from flask import Response, request
from playwright.sync_api import Page

from dashboards.app import server, wsgi_server
from dashboards.app.result_index import ResultIndex
from experiments.runner.simulated.simulated_backend import SimulatedBackend
from experiments.schema.tables import TABLES
from experiments.storage import store
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, expand
from tests.dashboards.app.browsing import CHROMIUM, FLAGS, TRACES, VIEWPORT, chromium
from tests.support.fixed_runs import run_all

FOLDER = "sweep"
SUITE = Suite(
    name="sweep",
    base={
        "backend": "simulation",
        "profile": "ethernet-100mbit",
        "network_delay_ms": 10.0,  # On a LAN, these two runs would take ten minutes.
        "clients": 100,
        "warmup_s": 1.0,
        "duration_s": 4.0,
        "cooldown_s": 0.2,
    },
    axes={"protocol": ["jpaxos", "spaxos"]},
)
CLIENTS = (1, 10, 50, 100, 200, 500, 1_000, 2_000, 4_000, 8_000)
REPLICAS = (3, 5, 7, 9, 11)
REQUEST_BYTES = (20, 200, 1_000, 4_000)

# Filters the table and returns the milliseconds until the figure is painted again.
_REDRAWN = """
clients => new Promise(resolve => {
    const plot = document.querySelector('.js-plotly-plot');
    const from = performance.now();
    plot.once('plotly_afterplot', () =>
        requestAnimationFrame(() => setTimeout(() => resolve(performance.now() - from))));
    const filter = {filterType: 'number', type: 'greaterThan', filter: clients};
    dash_ag_grid.getApi('runs-table').setFilterModel({clients: filter});
})
"""

# Clicks the first item of the menu of a host, which crashes it. Returns the milliseconds until the
# next moments and the whole play are painted.
_PLAYED_AGAIN = """
() => new Promise(resolve => {
    const from = performance.now();
    const took = [];
    new MutationObserver(() => requestAnimationFrame(() => setTimeout(() => {
        took.push(performance.now() - from);
        if (took.length === 2) resolve(took);
    }))).observe(document.querySelector('.stages'), { childList: true });
    document.querySelector('.menu button').click();
})
"""

# Reports the milliseconds from the request for the page until its figure is painted.
_REPORT_WHEN_DRAWN = f"""
const look = () => document.querySelector('{TRACES}')
    ? setTimeout(() => fetch('/drawn', {{method: 'POST', body: performance.now()}}))
    : requestAnimationFrame(look);
look();
"""

# Waits on a page of another site until the CPU is idle, then opens the first page.
_OPEN_FIRST_PAGE = """
fetch('/at-rest').then(answer => answer.text()).then(address => location.replace(address));
"""
_IDLE_CPU_SHARE = 0.15
"""CPU usage of the machine, from 0 to 1, below which a browser has finished its start."""
_IDLE_CHECKS_MAX = 10
"""Half seconds to wait for that. Other programs may use the CPU all the time."""

TIMEOUT_S = 120.0
"""Longest time until the first page has a figure."""


def make(root: Path, runs: int) -> None:
    """Write a result folder with `runs` runs below `root`."""
    with tempfile.TemporaryDirectory() as seeds:
        folder = Path(seeds) / "seeds"
        suite_runs = list(expand(SUITE))
        with ResultsWriter(folder, SUITE) as writer, SimulatedBackend() as backend:
            run_all(SUITE, suite_runs, backend=backend, results=writer)
        shutil.copytree(folder, root / FOLDER, ignore=shutil.ignore_patterns("*.parquet"))
        rows = list(itertools.islice(rows_like(store.read_runs(folder)), runs))
        for name in TABLES.keys() - {"placement"}:  # Simulations have none.
            seed_tables = {
                run_id: pq.ParquetFile(folder / name / f"{run_id}.parquet").read()
                for run_id in {row["told"] for row in rows}
            }
            for row in rows:
                table = seed_tables[row["told"]]
                ids = pa.array([row["run_id"]] * len(table), pa.string())
                table = table.set_column(0, "run_id", ids)
                pq.write_table(table, root / FOLDER / name / f"{row['run_id']}.parquet")
    table = pd.DataFrame(rows).drop(columns="told")
    table.to_parquet(root / FOLDER / "runs.parquet", index=False)


def rows_like(seeds: pd.DataFrame) -> Iterator[dict[str, Any]]:
    """Yield rows of runs without end. Their numbers follow a closed-loop formula with noise."""
    random = np.random.default_rng(1)
    seed_runs: dict[str, Any] = {row["protocol"]: row for row in seeds.to_dict("records")}
    for repeat in itertools.count():
        points = itertools.product(seed_runs, CLIENTS, REPLICAS, REQUEST_BYTES)
        for protocol, clients, replicas, request_bytes in points:
            peak_rps = (4e5 if protocol == "spaxos" else 4e5 / (replicas - 1)) / request_bytes**0.5
            noise = random.normal(1, 0.03)
            rps = noise / ((1e-3 / clients) ** 2 + peak_rps**-2) ** 0.5
            mean_ms = 1e3 * clients / rps
            yield {
                **seed_runs[protocol],
                "clients": clients,
                "replicas": replicas,
                "request_bytes": request_bytes,
                "repeat": repeat,
                "seed": 1 + repeat,
                "told": seed_runs[protocol]["run_id"],
                "throughput_rps": rps,
                "completed": rps * 4,
                "capacity_rps": peak_rps,
                "latency_ms_mean": mean_ms,
                "latency_ms_p50": 0.9 * mean_ms,
                "latency_ms_p95": 1.6 * mean_ms,
                "latency_ms_p99": 2.4 * mean_ms,
                "run_id": f"{protocol}-{clients}-{replicas}-{request_bytes}-{repeat}",
            }


def first_page_ms(address: str, reports: IO[str], profile: Path) -> float:
    """Open the first page in a new browser and return the time until its figure is painted.

    The browser uses the cache in `profile`. It runs without automation, which would delay Plotly by
    a third of a second.
    """
    size = ",".join(str(VIEWPORT[side]) for side in ("width", "height"))
    command = [
        str(CHROMIUM),
        *FLAGS,
        "--headless",
        f"--window-size={size}",
        f"--user-data-dir={profile}",
        address.replace("127.0.0.1", "localhost") + "elsewhere",
    ]
    silent = subprocess.DEVNULL
    with subprocess.Popen(command, stdout=silent, stderr=silent, start_new_session=True) as browser:
        try:
            if not select([reports], [], [], TIMEOUT_S)[0]:
                sys.exit(f"{address} has no figure after {TIMEOUT_S:g} s")
            return float(reports.readline())
        finally:
            family = psutil.Process(browser.pid).children(recursive=True)
            os.killpg(browser.pid, signal.SIGTERM)
            psutil.wait_procs(family)  # They would slow down the next browser.


def redrawn_ms(page: Page, clients: int) -> float:
    """Filter the runs by clients and return the time until the figure is painted again."""
    took_ms = float(page.evaluate(_REDRAWN, clients))
    page.wait_for_load_state("networkidle")
    return took_ms


def measure(root: Path, visits: int, changes: int) -> None:
    """Serve `root` and print all measurements."""
    command = [sys.executable, "-m", "tests.benchmarks.dashboard", "--serve", str(root)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            address = process.stdout.readline().strip()
            wait_for(address)
            _measure_visits(address, process.stdout, visits)
            with chromium() as browser:
                page = browser.new_page(viewport=VIEWPORT)
                _measure_filters(page, address, changes)
                _measure_crashes(page, address, changes)
            memory_bytes = psutil.Process(process.pid).memory_info().rss
            print(f"{'memory of the server':32} {memory_bytes / 1e6:7.0f} MB")
        finally:
            process.terminate()


def _measure_visits(address: str, reports: IO[str], visits: int) -> None:
    """Measure the first page with empty browser caches and with a filled one."""
    # A terminated browser may still write files for a moment.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profiles:
        filled_cache = Path(profiles) / "0"
        first_ms = first_page_ms(address, reports, filled_cache)
        others_ms = [
            first_page_ms(address, reports, Path(profiles) / str(1 + visit))
            for visit in range(visits)
        ]
        again_ms = [first_page_ms(address, reports, filled_cache) for _ in range(visits)]
    _print_times("first page, nothing read yet", [first_ms])
    _print_times("first page, new to the browser", others_ms)
    _print_times("first page, seen before", again_ms)


def _measure_filters(page: Page, address: str, changes: int) -> None:
    page.goto(f"{address}runs")
    page.locator(".ag-row").first.wait_for()
    page.wait_for_load_state("networkidle")
    limits = itertools.islice(itertools.cycle(CLIENTS[:-2]), changes)
    _print_times("filter changed", [redrawn_ms(page, clients) for clients in limits])


def _measure_crashes(page: Page, address: str, changes: int) -> None:
    """Crash a host of three with 24 clients, each time at the same moment of a new play."""
    took_ms = []
    for _ in range(changes):
        page.goto(f"{address}playground?lesson=4&hosts=3&clients=24&t=20")
        page.locator(".stage .host").first.click()
        took_ms.append(page.evaluate(_PLAYED_AGAIN))
    next_ms, whole_ms = zip(*took_ms, strict=True)
    _print_times("host crashed, next moments", next_ms)
    _print_times("host crashed, whole play", whole_ms)


def _print_times(what: str, took_ms: Sequence[float]) -> None:
    median_ms, most_ms = statistics.median(took_ms), max(took_ms)
    print(
        f"{what:32} {median_ms:7,.0f} ms, at most {most_ms:7,.0f} ms of {len(took_ms)}", flush=True
    )


def wait_for(address: str) -> None:
    for _ in range(100):
        try:
            urlopen(address).close()  # noqa: S310 # It is our own.
            return
        except OSError:
            time.sleep(0.1)
    raise TimeoutError(address)


def serve(root: Path) -> None:
    """Serve `root` like `paxoscope dashboard`, but without a token, on a free port.

    The first line of output is the address. Each further line is the time in milliseconds until a
    page had its figure.
    """
    results = ResultIndex(root)
    server.read_ahead(results)
    app = server.create(results).server

    def script() -> Response:
        return Response(_REPORT_WHEN_DRAWN, mimetype="text/javascript")

    def elsewhere() -> str:
        return '<!doctype html><script src="/leads-on.js"></script>'

    def leads_on() -> Response:
        return Response(_OPEN_FIRST_PAGE, mimetype="text/javascript")

    def at_rest() -> str:
        for _ in range(_IDLE_CHECKS_MAX):
            if psutil.cpu_percent(interval=0.5) < 100 * _IDLE_CPU_SHARE:
                break
        return request.host_url.replace("localhost", "127.0.0.1")

    def drawn() -> str:
        print(request.get_data(as_text=True), flush=True)
        return ""

    def with_script(response: Response) -> Response:
        if request.path == "/":
            tag = b'<script src="/drawn.js"></script></head>'
            response.set_data(response.get_data().replace(b"</head>", tag))
        return response

    app.get("/elsewhere")(elsewhere)
    app.get("/leads-on.js")(leads_on)
    app.get("/at-rest")(at_rest)
    app.get("/drawn.js")(script)
    app.post("/drawn")(drawn)
    app.after_request(with_script)
    with socket.create_server(("127.0.0.1", 0)) as listening:
        print(f"http://127.0.0.1:{listening.getsockname()[1]}/", flush=True)
        wsgi_server.serve_requests(app, listening)


def main() -> None:
    """Create the results if they are missing, then measure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=2_000)
    parser.add_argument("--visits", type=int, default=5, help="of each kind to the first page")
    parser.add_argument("--changes", type=int, default=12, help="filters that are changed")
    parser.add_argument("--keep", type=Path, help="make the results here, or use those there")
    parser.add_argument("--serve", type=Path, help="do nothing but serve these results")
    arguments = parser.parse_args()
    if arguments.serve:
        serve(arguments.serve)
        return
    with tempfile.TemporaryDirectory() as scratch:
        root = arguments.keep or Path(scratch)
        if not (root / FOLDER).is_dir():
            make(root, arguments.runs)
        measure(root, arguments.visits, arguments.changes)


if __name__ == "__main__":
    main()
