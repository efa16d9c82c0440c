"""Measures how fast the page "Runs" draws a changed view of many runs. Run it by hand.

    python -m tests.benchmarks.view [--runs 2000] [--rounds 3]

The runs are synthetic: 2 protocols, 5 numbers of hosts, 4 sizes and 10 loads, with repeats. A
separate process serves them to the Chromium that the tests use. For each kind of change, this
prints the medians of the time until the figure is painted, and of the CPU time that the server and
the browser took. The CPU times depend much less on what else the machine does.
"""

import argparse
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

import pandas as pd
import psutil
from playwright.sync_api import Page

from tests.benchmarks.dashboard import FOLDER, rows_like, wait_for
from tests.dashboards.app.browsing import TRACES, VIEWPORT, chromium
from tests.support.results.folders import write_results
from tests.support.results.result_set import runs_of

# Makes a change and returns the milliseconds until the figure is painted again.
_REDRAWN = """
([choice, value]) => new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`${choice} has not changed the figure`)), 60000);
    const from = performance.now();
    document.querySelector('.js-plotly-plot').once('plotly_afterplot', () =>
        requestAnimationFrame(() => setTimeout(() => resolve(performance.now() - from))));
    if (choice === 'table') dash_ag_grid.getApi('runs-table').setFilterModel(value);
    else dash_clientside.set_props({choice}, {value});
})
"""

_IDLE_CHECK_MS, _IDLE_CPU_MS, _IDLE_CHECKS_MAX = 500, 70, 6

_MANY_CLIENTS = {"clients": {"filterType": "number", "type": "greaterThan", "filter": 10}}

CHANGES: dict[str, tuple[str, list[object]]] = {
    "filter of the table": ("table", [_MANY_CLIENTS, {}]),
    "filter": ("where", [["replicas=3", "replicas=5", "replicas=7"], []]),
    "horizontal axis": ("x_axis", ["replicas", ""]),
    "panels": ("columns", ["replicas", ""]),
    "scale": ("y_scale", ["log", ""]),
    "figure": ("figure", ["latency_by_throughput", "throughput_by_clients"]),
}
"""The control of each kind of change, and its values in turn. The last one undoes the others."""


def make(root: Path, count: int) -> None:
    """Write a result folder with this many runs below `root`."""
    seeds = runs_of(clients=(100,), repeats=1)
    write_results(root / FOLDER, seeds)
    runs = pd.DataFrame(islice(rows_like(seeds), count)).drop(columns="told")
    runs.to_parquet(root / FOLDER / "runs.parquet", index=False)


def measure(root: Path, kinds: Iterable[str], rounds: int) -> None:
    """Serve `root`, make the changes of these kinds, and print what they took."""
    command = [sys.executable, "-m", "tests.benchmarks.dashboard", "--serve", str(root)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            address = server.stdout.readline().strip()
            wait_for(address)
            with chromium() as browser:
                page = browser.new_page(viewport=VIEWPORT)
                page.set_default_timeout(120_000)
                page.goto(f"{address}runs?figure=throughput_by_clients")
                page.locator(TRACES).first.wait_for(state="attached")
                page.locator(".ag-row").first.wait_for()
                print(f"{'changed':20} until drawn   at most  server CPU  browser CPU")
                for kind in kinds:
                    process = psutil.Process(server.pid)
                    _print(
                        kind, [row for _ in range(rounds) for row in _change(page, process, kind)]
                    )
        finally:
            server.terminate()


def _print(kind: str, times: list[tuple[float, float, float]]) -> None:
    drawn_ms, server_ms, browser_ms = map(statistics.median, zip(*times, strict=True))
    print(
        f"{kind:20} {drawn_ms:8,.0f} ms {max(times)[0]:6,.0f} ms "
        f"{server_ms:8,.0f} ms {browser_ms:9,.0f} ms",
        flush=True,
    )


def _change(page: Page, server: psutil.Process, kind: str) -> Iterator[tuple[float, float, float]]:
    """Yield the time, the server's CPU time and the browser's for each change of a kind, in ms."""
    choice, values = CHANGES[kind]
    browser = [p for p in psutil.Process().children(recursive=True) if "chrom" in p.name()]
    for value in values:
        _wait_until_idle(page, [server, *browser])
        server_ms, browser_ms = _cpu_ms([server]), _cpu_ms(browser)
        drawn_ms = float(page.evaluate(_REDRAWN, [choice, value]))
        yield drawn_ms, _cpu_ms([server]) - server_ms, _cpu_ms(browser) - browser_ms


def _wait_until_idle(page: Page, processes: list[psutil.Process]) -> None:
    """Wait for what follows a change, such as the resizing of the figure, which paints it again."""
    for _ in range(_IDLE_CHECKS_MAX):
        before_ms = _cpu_ms(processes)
        page.wait_for_timeout(_IDLE_CHECK_MS)
        if _cpu_ms(processes) - before_ms <= _IDLE_CPU_MS:
            return


def _cpu_ms(processes: Iterable[psutil.Process]) -> float:
    total_s = 0.0
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            total_s += times.user + times.system
    return 1e3 * total_s


def main() -> None:
    """Create the results, then measure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=2_000)
    parser.add_argument("--rounds", type=int, default=3, help="of all changes")
    parser.add_argument("--only", choices=CHANGES, action="append", help="this kind of change")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as root:
        make(Path(root), arguments.runs)
        measure(Path(root), arguments.only or CHANGES, arguments.rounds)


if __name__ == "__main__":
    main()
