"""Takes the manual's pictures of the dashboard, and the README's of the demo's report.

`make pictures` runs this with a folder that holds only the suites `gain_and_price` and `intro`.
"""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from subprocess import PIPE
from typing import NamedTuple

from playwright.sync_api import sync_playwright

from dashboards.app import token_file
from dashboards.export.browser import find_browser
from docs.generator import image_files

_WIDTH_PX = 1400


class Screen(NamedTuple):
    """The top of a page of the dashboard, or of a report."""

    address: str
    """Relative to the dashboard, or to the folder of results if it names an HTML file."""
    last_drawn: str
    """A selector of what appears last."""
    height_px: int


SCREENS = {
    "demo.png": Screen("intro/report.html", ".scatterlayer .point", 900),
    "gain-and-price.png": Screen("?folder=gain_and_price", ".scatterlayer .point", 800),
    "dashboard.png": Screen("?folder=intro", ".scatterlayer .point", 900),
    "form.png": Screen("start", "#form-time:has-text('About')", 900),
    "design.png": Screen("design", ".scatterlayer .trace", 716),
    "playground.png": Screen("playground?lesson=2&t=30", ".stage", 840),
}


def store(root: Path) -> None:
    """Replace the pictures of all `SCREENS`."""
    with _dashboard(root) as address, sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=find_browser())
        for name, screen in SCREENS.items():
            page = browser.new_page(viewport={"width": _WIDTH_PX, "height": screen.height_px})
            page.set_extra_http_headers({"Authorization": f"Bearer {token_file.read_or_create()}"})
            base = f"{root.resolve().as_uri()}/" if screen.address.endswith(".html") else address
            page.goto(base + screen.address, wait_until="networkidle")
            page.wait_for_selector(screen.last_drawn)
            page.screenshot(path=image_files.FOLDER / name, animations="disabled")
            page.close()


@contextmanager
def _dashboard(root: Path) -> Iterator[str]:
    """Serve a folder, and yield the address. Its pages show the name of the folder, but no path."""
    command = [sys.executable, "-m", "paxoscope", "dashboard", root.name, "--port", "0"]
    server = subprocess.Popen(command, cwd=root.parent, stdout=PIPE, text=True)  # noqa: S603 - our own command.
    with server:
        try:
            assert server.stdout is not None
            yield server.stdout.readline().split()[-1]
        finally:
            server.terminate()


if __name__ == "__main__":
    store(Path(sys.argv[1]))
