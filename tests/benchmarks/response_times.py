"""Times new views, `Results.figure` and reports, in alternation with another checkout.

    python -m tests.benchmarks.response_times OLD_CHECKOUT [--keep DIR] [--rounds 3] [--only PART]

Each measurement runs in one checkout and then in the other, so both see the same load on the
machine. It prints the medians of the wall time and of the CPU time, and their ratios. A page's CPU
time is the server's, and its wall time ends when Chromium has redrawn all of it. No view is shown
twice, so none comes from a cache of pages.

The other checkout simulates the `SWEEPS`, so that both can read them. That takes two minutes,
unless `--keep` names a folder that has them. Add further result folders there to time those, too.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from itertools import product
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd
import psutil
import pyarrow as pa
import pyarrow.parquet as pq
from playwright.sync_api import Browser, Page

from tests.benchmarks.dashboard import wait_for
from tests.dashboards.app.browsing import VIEWPORT, chromium

SWEEPS = {
    "gain_and_price": [],
    "failover": ["--set", "backend=simulation", "--set", "repeats=3"],
}
"""The built-in suites to simulate, with their options."""

LARGE = "2000_runs"
"""Copies of the runs of gain_and_price, at 31 request sizes with 5 repeats each."""

PARTS = ("page", "other-pages", "figure", "report")

_RATES_RPS = (270, 180, 700, 240, 950, 130)
"""Each is nearest to another run than the one before, so the cards change, too."""
_PERCENTILES = ("p95", "p99.9")

_OTHER_PAGES = ("New sweep", "Runs", "Sweeps", "Design")

_QUIET_MS = 500
"""A page is redrawn once it has neither waited for the server nor changed for this long."""

_WATCH = """
window.watched = {pending: 0, changedAt: 0, begunAt: 0};
const touch = () => { watched.changedAt = performance.now(); };
const plainFetch = window.fetch;
window.fetch = (address, options) => {
    if (!String(address).includes('_dash-update-component')) return plainFetch(address, options);
    watched.pending++;
    return plainFetch(address, options).finally(() => { watched.pending--; touch(); });
};
new MutationObserver(changes => {
    if (changes.some(each => each.target.closest?.('#page, [role=dialog]'))) touch();
}).observe(document, {childList: true, subtree: true});
for (const kind of ['click', 'keydown'])
    addEventListener(kind, () => { touch(); watched.begunAt = watched.changedAt; }, true);
"""
_IS_REDRAWN = f"() => !watched.pending && performance.now() - watched.changedAt > {_QUIET_MS}"

# Draws a figure for each line of its input, and prints the wall time and the CPU time.
_DRAW = """
import sys, time, paxoscope
results = paxoscope.load(sys.argv[1])
results.figure()
for line in sys.stdin:
    wall_s, cpu_s = time.perf_counter(), time.process_time()
    results.figure(line.strip())
    print(time.perf_counter() - wall_s, time.process_time() - cpu_s, flush=True)
"""


class Took(NamedTuple):
    """The duration of one measurement."""

    wall_s: float
    cpu_s: float


class Checkout(NamedTuple):
    """A source tree, and the folder for its compiled modules."""

    path: Path
    bytecode: Path

    @contextmanager
    def python(self, *arguments: str | Path) -> Iterator[subprocess.Popen[str]]:
        """Run Python in this tree, with compiled modules as after an installation."""
        environment = {**os.environ, "PYTHONPATH": str(self.path)}
        environment |= {"PYTHONPYCACHEPREFIX": str(self.bytecode), "PYTHONDONTWRITEBYTECODE": ""}
        command, pipe = [sys.executable, *map(str, arguments)], subprocess.PIPE
        with subprocess.Popen(
            command, cwd=self.path, env=environment, stdin=pipe, stdout=pipe, text=True
        ) as process:
            try:
                yield process
            finally:
                process.terminate()

    def paxoscope(self, *arguments: str | Path) -> Took:
        """Run a command to its end."""
        before, begun_s = os.times(), time.perf_counter()
        with self.python("-m", "paxoscope", *arguments) as process:
            process.communicate()
        if process.returncode:
            sys.exit(f"{self.path}: paxoscope {arguments[0]} failed")
        after = os.times()
        cpu_s = after.children_user + after.children_system
        cpu_s -= before.children_user + before.children_system
        return Took(time.perf_counter() - begun_s, cpu_s)


def make(root: Path, old: Checkout) -> None:
    """Write the `SWEEPS` and the `LARGE` one below `root`, unless they are there."""
    for name, options in SWEEPS.items():
        if not (root / name).is_dir():
            old.paxoscope("run", name, *options, "--no-report", "--out", root / name)
    if not (root / LARGE).is_dir():
        _enlarge(root / "gain_and_price", root / LARGE)


def _enlarge(source: Path, folder: Path) -> None:
    seeds, random = pq.read_table(source / "runs.parquet").to_pandas(), np.random.default_rng(1)
    names = [path.name for path in source.iterdir() if any(path.glob("*.parquet"))]
    measures = seeds.filter(regex="^(throughput_rps|latency_ms_)").columns
    copies = []
    for size, repeat in product(range(31), range(5)):
        copy = seeds.assign(request_bytes=1000 + size, repeat=repeat, seed=1 + repeat)
        copy[measures] = copy[measures].mul(random.normal(1, 0.01, len(copy)), axis=0)
        copies.append(copy.assign(run_id=copy["run_id"] + f"-{size}-{repeat}", checksums="phases="))
    for name, (position, seed_id) in product(names, enumerate(seeds["run_id"])):
        (folder / name).mkdir(parents=True, exist_ok=True)
        table = pq.ParquetFile(source / name / f"{seed_id}.parquet").read()
        for run_id in (copy["run_id"].iloc[position] for copy in copies):
            own = table.set_column(0, "run_id", pa.array([run_id] * len(table), pa.string()))
            pq.write_table(own, folder / name / f"{run_id}.parquet")
    pd.concat(copies).to_parquet(folder / "runs.parquet", index=False)


# --- Measurements -------------------------------------------------------------------------------


def time_pages(checkouts: Sequence[Checkout], root: Path, rounds: Mapping[str, int]) -> None:
    """Print the times of each kind of change on the page "Results"."""
    with _tabs(checkouts, root) as tabs:
        for name, count in rounds.items():
            for kind, change in _CHANGES.items():
                are_offered = [tab.offers(name, kind) for tab in tabs]
                numbers = range(min(count, len(_PERCENTILES)) if kind == "percentile" else count)
                if all(are_offered):
                    times = [[tab.time(change, number) for tab in tabs] for number in numbers]
                    _print(name, f"new {kind}", times)


def time_other_pages(checkouts: Sequence[Checkout], root: Path, rounds: Mapping[str, int]) -> None:
    """Print the times to open a run beside the table of "Runs", and to open each other page."""
    with _tabs(checkouts, root) as tabs:
        for name, count in rounds.items():
            for tab in tabs:
                tab.open(f"runs?folders={name}", ".ag-row")
            times = [[tab.time(_open_run, number) for tab in tabs] for number in range(count)]
            _print(name, "open a run", times)
        for tab in tabs:
            tab.open("sweeps", "nav a")
        for title in _OTHER_PAGES:  # A second visit would come from a cache.
            _print("", f"open {title}", [[tab.time(_follow_link, title) for tab in tabs]])


@contextmanager
def _tabs(checkouts: Sequence[Checkout], root: Path) -> Iterator[list[_Tab]]:
    with ExitStack() as stack:
        serve = "-m", "tests.benchmarks.dashboard", "--serve", root
        servers = [stack.enter_context(each.python(*serve)) for each in checkouts]
        browser = stack.enter_context(chromium())
        yield [_Tab(browser, server) for server in servers]


class _Tab:
    """A browser page that shows one server."""

    def __init__(self, browser: Browser, server: subprocess.Popen[str]) -> None:
        assert server.stdout is not None
        self._address = server.stdout.readline().strip()
        self._server = psutil.Process(server.pid)
        wait_for(self._address)
        self._page = browser.new_page(viewport=VIEWPORT)
        self._page.set_default_timeout(300_000)
        self._page.add_init_script(_WATCH)

    def open(self, path: str, selector: str) -> None:
        """Load a page, and wait until it has an element and is drawn."""
        self._page.goto(self._address + path)
        self._page.locator(selector).first.wait_for()
        self._page.wait_for_function(_IS_REDRAWN, polling=100)

    def offers(self, name: str, kind: str) -> bool:
        """Open a sweep, and return whether its page has the control for a kind of change."""
        self.open(f"?folder={name}{'&at=rate' if kind == 'rate' else ''}", "#comparison table")
        return self._page.get_by_label(_CONTROLS[kind], exact=True).count() > 0

    def time[T](self, change: Callable[[Page, T], None], argument: T) -> Took:
        """Make a change, and wait until the page is redrawn."""
        before_s = sum(self._server.cpu_times()[:2])
        change(self._page, argument)
        self._page.wait_for_function(_IS_REDRAWN, polling=100)
        wall_ms = self._page.evaluate("() => watched.changedAt - watched.begunAt")
        return Took(wall_ms / 1e3, sum(self._server.cpu_times()[:2]) - before_s)


_CONTROLS = {"rate": "rate (requests/s)", "measure": "Compare", "percentile": "Latency percentile"}


def _set_rate(page: Page, number: int) -> None:
    field = page.get_by_label(_CONTROLS["rate"], exact=True)
    field.fill(str(_RATES_RPS[number % len(_RATES_RPS)] + number))
    field.press("Enter")


def _set_measure(page: Page, number: int) -> None:
    page.get_by_label(_CONTROLS["measure"], exact=True).first.click()
    page.get_by_role("option").nth(2 + number).click()


def _set_percentile(page: Page, number: int) -> None:
    switch = page.get_by_label(_CONTROLS["percentile"], exact=True)
    switch.get_by_text(_PERCENTILES[number], exact=True).click()


_CHANGES = {"rate": _set_rate, "measure": _set_measure, "percentile": _set_percentile}


def _open_run(page: Page, number: int) -> None:
    if number:
        page.get_by_role("dialog").get_by_label("Close").click()
        page.get_by_role("dialog").wait_for(state="hidden")
    page.locator(f".ag-row[row-index='{number}'] [col-id=protocol]").click()
    page.get_by_text("Open as a page").wait_for()


def _follow_link(page: Page, title: str) -> None:
    page.get_by_role("navigation").get_by_text(title, exact=True).click()


def time_figures(checkouts: Sequence[Checkout], root: Path, rounds: Mapping[str, int]) -> None:
    """Print the times of the main figure after its first call, and of the latency's."""
    for name, count in rounds.items():
        with ExitStack() as stack:
            draw = "-c", _DRAW, root / name
            workers = [stack.enter_context(each.python(*draw)) for each in checkouts]
            for figure in ("", "latency"):
                times = [[_draw(each, figure) for each in workers] for _ in range(count)]
                _print(name, f"figure({figure and repr(figure)})", times)


def _draw(worker: subprocess.Popen[str], figure: str) -> Took:
    assert worker.stdin is not None
    assert worker.stdout is not None
    print(figure, file=worker.stdin, flush=True)
    return Took(*map(float, worker.stdout.readline().split()))


def time_reports(checkouts: Sequence[Checkout], root: Path, rounds: Mapping[str, int]) -> None:
    """Print the times of `paxoscope report`."""

    def report(checkout: Checkout, folder: Path) -> Took:
        (folder / "report.html").unlink(missing_ok=True)  # It would be backed up first.
        return checkout.paxoscope("report", folder)

    for each in checkouts:  # This compiles the modules.
        report(each, root / next(iter(rounds)))
    for name, count in rounds.items():
        times = [[report(each, root / name) for each in checkouts] for _ in range(count)]
        _print(name, "report", times)


def _print(sweep: str, what: str, times: Sequence[Sequence[Took]]) -> None:
    """Print the medians of some rounds, each with the old time and then the new one."""
    (old_wall_s, old_cpu_s), (wall_s, cpu_s) = (
        map(statistics.median, zip(*side, strict=True)) for side in zip(*times, strict=True)
    )
    print(
        f"{sweep[:15]:15} {what:17} {old_wall_s:7.2f} {wall_s:6.2f} {wall_s / old_wall_s:6.2f}  "
        f"{old_cpu_s:7.2f} {cpu_s:6.2f} {cpu_s / old_cpu_s:6.2f}",
        flush=True,
    )


def main() -> None:
    """Create the results that are missing, then measure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the checkout to compare with")
    parser.add_argument("--keep", type=Path, help="make the results here, or use those there")
    parser.add_argument("--rounds", type=int, default=3, help=f"{LARGE} always has one")
    parser.add_argument("--only", choices=PARTS, action="append", help="this part")
    parser.add_argument("--sweep", action="append", help="only the result folder of this name")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        root = (arguments.keep or Path(scratch)).absolute()
        trees = arguments.old.absolute(), Path(__file__).parents[2]
        checkouts = [Checkout(tree, root / ".bytecode") for tree in trees]
        make(root, checkouts[0])
        found = (path.parent.name for path in root.glob("*/runs.parquet"))
        names = arguments.sweep or sorted(found, reverse=True)
        rounds = {name: 1 if name == LARGE else arguments.rounds for name in names}
        print(f"{'seconds':33} wall: old   new  ratio  CPU: old   new  ratio")
        measures = time_pages, time_other_pages, time_figures, time_reports
        for part, measure in zip(PARTS, measures, strict=True):
            if part in (arguments.only or PARTS):
                measure(checkouts, root, rounds)


if __name__ == "__main__":
    main()
