"""Measures how fast the dashboard lists many sweeps. Run it by hand.

    python -m tests.benchmarks.sweep_list [--sweeps 200] [--visits 5]

The sweeps are copies of one synthetic sweep of 16 runs. Browser times run from a click on the
picker, or from a keystroke, until the rows are painted. Server times are CPU time per request.
"Unsummarized" sweeps have no stored summary, like sweeps of another release.
"""

import argparse
import shutil
import statistics
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from playwright.sync_api import CDPSession

from dashboards.app import server
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_routes import PATH
from experiments.analysis.sweep import Sweep
from experiments.text.summary import SUMMARY_FILE, save_summary, stamp_of, summarize
from tests.dashboards.app.browsing import chromium, open_site
from tests.support.results.folders import write_results
from tests.support.sweeps import speedup_by_hosts, sweep_of

# Returns the milliseconds until the list is painted, and until a search result is.
_OPEN_AND_SEARCH = """async () => {
    const painted = () => new Promise(done => requestAnimationFrame(() => setTimeout(done)));
    const clickedAt = performance.now();
    document.querySelector('.picker').click();
    while (!document.querySelector('sweep-list tbody tr')) await painted();
    await painted();
    const typedAt = performance.now();
    const search = document.querySelector('sweep-list input');
    search.value = 'sweep-1';
    search.dispatchEvent(new Event('input'));
    await painted();
    document.querySelector('dialog').close();
    const took = [typedAt - clickedAt, performance.now() - typedAt];
    while (document.querySelector('dialog')) await painted();
    return took;
}"""


def make(root: Path, sweeps: int) -> None:
    """Write result folders with their summaries. Only the first has the tables of its runs."""
    first = root / "sweep-0"
    write_results(first, sweep_of(speedup_by_hosts, replicas=[3, 5], clients=[3, 6, 12, 24]))
    save_summary(first, summarize(Sweep.read(first), stamp_of(first)))
    for number in range(1, sweeps):
        shutil.copytree(first, root / f"sweep-{number}", ignore=shutil.ignore_patterns("run-*"))


def measure_browser(root: Path, visits: int) -> None:
    """Print the times that a reader waits."""
    with chromium() as browser, open_site(browser, root) as site:
        page = site.open("/", folder="sweep-0")
        page.locator("#further-figures .main-svg").first.wait_for()
        page.evaluate("() => new Promise(done => requestIdleCallback(() => done()))")
        tools = page.context.new_cdp_session(page)
        tools.send("Performance.enable")
        took_ms, cpu_ms = [], []
        for _ in range(visits):
            began_ms = _page_cpu_ms(tools)
            took_ms.append(page.evaluate(_OPEN_AND_SEARCH))
            cpu_ms.append(_page_cpu_ms(tools) - began_ms)
    open_ms, search_ms = zip(*took_ms, strict=True)
    _print("browser: open the list", open_ms)
    _print("browser: search", search_ms)
    _print("browser: CPU time of both", cpu_ms)


def _page_cpu_ms(tools: CDPSession) -> float:
    metrics = tools.send("Performance.getMetrics")["metrics"]
    return next(1e3 * float(each["value"]) for each in metrics if each["name"] == "ProcessTime")


def measure_server(root: Path, visits: int) -> None:
    """Print the CPU time of requests. This removes the stored summaries."""
    client = server.create(ResultIndex(root)).server.test_client()
    client.get("/")  # Dash sets itself up at the first request.

    def measure(what: str, send: Callable[[int], object]) -> None:
        took_ms = []
        for visit in range(visits):
            began_s = time.process_time()
            send(visit)
            took_ms.append(1e3 * (time.process_time() - began_s))
        _print(f"server: {what}", took_ms)

    measure("list", lambda _: client.get(PATH))
    measure("poll for new runs", lambda _: client.get("/activity?change=runs"))
    for path in root.glob(f"*/{SUMMARY_FILE}"):
        path.unlink()
    measure("list, unsummarized", lambda _: client.get(PATH))
    measure(
        "summarize one sweep",
        lambda visit: client.post(f"{PATH}/summarize", json={"names": [f"sweep-{visit}"]}),
    )


def _print(what: str, took_ms: Sequence[float]) -> None:
    print(f"{what:30} {statistics.median(took_ms):6,.0f} ms, at most {max(took_ms):6,.0f} ms")


def main() -> None:
    """Create the sweeps, then measure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--sweeps", type=int, default=200)
    parser.add_argument("--visits", type=int, default=5)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        make(Path(scratch), arguments.sweeps)
        measure_browser(Path(scratch), arguments.visits)
        measure_server(Path(scratch), arguments.visits)


if __name__ == "__main__":
    main()
