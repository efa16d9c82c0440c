"""Measures how fast the site plays the first change in a browser. Run it by hand.

    python -m tests.benchmarks.site [--visits 5]

It needs the files of Pyodide, in the folder that `PAXOSCOPE_PYODIDE` names. The site is offline and
served from this machine. Prints these results:

- The size of all files. A browser loads the plays of lessons only when they are opened.
- The time until a reader can change a play. Each first visit begins with an empty cache, and the
  second one with what the browser has kept.
- The time of each further play with 3 hosts and 24 clients.

Times are by the browser's clock, from the request for the page.
"""

import argparse
import statistics
import tempfile
from pathlib import Path

from playwright.sync_api import Browser, Page

from dashboards import playground_site
from tests.dashboards.app.browsing import chromium
from tests.support.static_site import served

# Notes the time when the page no longer waits for Python.
_NOTE_READY = """
new MutationObserver(() => {
    const status = document.getElementById('status')?.textContent;
    globalThis.hasWaited ||= Boolean(status);
    if (globalThis.hasWaited && status === '') globalThis.readyMs ??= performance.now();
}).observe(document, { childList: true, subtree: true, characterData: true });
"""

# Chooses another number of clients, and returns the milliseconds until its play is painted.
_PLAYED_AGAIN = """
clients => new Promise(resolve => {
    const from = performance.now();
    new MutationObserver((_, observer) => {
        observer.disconnect();
        requestAnimationFrame(() => setTimeout(() => resolve(performance.now() - from)));
    }).observe(document.querySelector('.stages'), { childList: true });
    const choice = document.querySelector('[name=clients]');
    choice.value = clients;
    choice.dispatchEvent(new Event('change', { bubbles: true }));
})
"""


def ready_s(page: Page, address: str) -> float:
    """Open the site. Return the seconds until Python has answered there."""
    page.goto(address)
    page.wait_for_function("globalThis.readyMs", timeout=120_000)
    ready_ms: float = page.evaluate("readyMs")
    return ready_ms / 1e3


def visit(browser: Browser, address: str) -> tuple[float, float]:
    """Return the seconds of a visit with an empty cache, and of the next one."""
    context = browser.new_context()
    context.add_init_script(_NOTE_READY)
    page = context.new_page()
    first_s = ready_s(page, address)
    page.wait_for_function(
        "caches.open('paxoscope').then(cache => cache.keys()).then(keys => keys.length)"
    )
    second_s = ready_s(page, address)
    context.close()
    return first_s, second_s


def main() -> None:
    """Print all results."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--visits", type=int, default=5)
    parser.add_argument("--site", type=Path, help="a folder with another offline site")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as made:
        folder = arguments.site or Path(made)
        if not arguments.site:
            playground_site.write(folder, offline=True)
        size = sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())
        print(f"{size / 1e6:.1f} MB")
        with served(folder) as address, chromium() as browser:
            visits = [visit(browser, address) for _ in range(arguments.visits)]
    for name, times_s in zip(("empty cache", "next visit"), zip(*visits, strict=True), strict=True):
        each = " ".join(f"{time_s:.1f}" for time_s in times_s)
        print(f"{name}: {statistics.median(times_s):.1f} s ({each})")


if __name__ == "__main__":
    main()
