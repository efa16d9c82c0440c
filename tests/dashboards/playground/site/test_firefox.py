"""The site in Firefox. Skipped without it.

Playwright drives only its own build of Firefox. So a page visits the site, and reports to the test.
"""

import json
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from queue import Queue
from typing import Any
from urllib.parse import urlsplit

import pytest

from tests.dashboards.playground.site.code_link import TO_CODE
from tests.support.pages.playground import OUT_OF_SIGHT, PICTURE_SHARE
from tests.support.static_site import QuietHandler, served

_SWITCHED_OFF = """
    app.normandy.enabled app.update.auto app.update.enabled browser.aboutwelcome.enabled
    browser.newtabpage.enabled browser.region.update.enabled browser.search.update
    browser.safebrowsing.downloads.enabled browser.safebrowsing.malware.enabled
    browser.safebrowsing.phishing.enabled browser.shell.checkDefaultBrowser
    datareporting.healthreport.uploadEnabled datareporting.policy.dataSubmissionEnabled
    datareporting.usage.uploadEnabled dom.push.connection.enabled extensions.getAddons.cache.enabled
    extensions.systemAddon.update.enabled extensions.update.enabled media.gmp-manager.updateEnabled
    network.captive-portal-service.enabled network.connectivity-service.enabled
    network.proxy.allow_bypass network.proxy.failover_direct toolkit.telemetry.enabled
    toolkit.telemetry.unified
"""
"""The preferences by which Firefox would send requests of its own."""


@pytest.fixture
def firefox() -> str:
    """Return the path of Firefox. Skip the test if it is not installed."""
    return shutil.which("firefox-esr") or shutil.which("firefox") or pytest.skip("needs Firefox")


@contextmanager
def visiting(firefox: str, address: str, profile: Path) -> Iterator[None]:
    """Open an address without a window. Its server is also the proxy for any other host."""
    server = urlsplit(address)
    preferences = dict.fromkeys(_SWITCHED_OFF.split(), False) | {
        "network.dns.disabled": True,
        "network.trr.mode": 5,
        "network.proxy.type": 1,
        **{f"network.proxy.{kind}": server.hostname for kind in ("http", "ssl")},
        **{f"network.proxy.{kind}_port": server.port for kind in ("http", "ssl")},
    }
    lines = [f'user_pref("{name}", {json.dumps(value)});\n' for name, value in preferences.items()]
    (profile / "user.js").write_text("".join(lines))
    command = [firefox, "--headless", "--no-remote", "--profile", str(profile), address]
    environment = os.environ | {"HOME": str(profile), "MOZ_CRASHREPORTER_DISABLE": "1"}
    with subprocess.Popen(command, env=environment, start_new_session=True) as process:
        try:
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)


def test_lessons_python_and_exercises_work_in_firefox(
    firefox: str, offline_site: Path, tmp_path: Path
) -> None:
    reports: Queue[dict[str, Any]] = Queue()

    class Handler(QuietHandler):
        def do_POST(self) -> None:  # noqa: N802 - the name that http.server calls.
            if self.path == "/seen":
                reports.put(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_error(404)

    folder, profile = shutil.copytree(offline_site, tmp_path / "site"), tmp_path / "profile"
    profile.mkdir()
    shutil.copy(Path(__file__).with_name("firefox_visit.html"), folder / "visit.html")
    visit = {"outOfSight": OUT_OF_SIGHT, "share": PICTURE_SHARE, "codeLink": TO_CODE}
    (folder / "visit.json").write_text(json.dumps(visit))
    with served(folder, Handler) as address, visiting(firefox, f"{address}visit.html", profile):
        seen = reports.get(timeout=300)
    assert seen["errors"] == []
    assert seen["hidden"] == []
    assert seen["hosts"] == 6, "Python has played two protocols with three hosts"
    assert "fails" in seen["title"]
