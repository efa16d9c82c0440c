"""The menu's link to "Results" carries the selected sweep. Deno runs the script on a fake page."""

import json
import os
import subprocess
from importlib.resources import files

from deno import find_deno_bin

HOVER = """
const { script, address, stored, datasets } = JSON.parse(Deno.args[0]);
const location = new URL(address, "http://localhost");
const link = { pathname: "/", closest: () => link };
globalThis.paxoscopePrefix = { address: (path) => path, isAt: (path) => path == location.pathname };
const page = {
    location,
    document: { getElementById: (id) => (id in datasets ? { dataset: datasets[id] } : null) },
    sessionStorage: { getItem: () => JSON.stringify(stored), setItem() {} },
    addEventListener: (type, listen) => type == "pointerover" && listen({ type, target: link }),
};
new Function(...Object.keys(page), script)(...Object.values(page));
console.log(link.href);
"""


def results_link(address: str, stored: list[str], datasets: dict[str, dict[str, str]]) -> str:
    """Return the link's target on a page whose elements have these data attributes, by id."""
    script = (files("dashboards.app") / "assets" / "sweep_selection.js").read_text()
    page = {"script": script, "address": address, "stored": stored, "datasets": datasets}
    command = [find_deno_bin(), "eval", HOVER, json.dumps(page)]
    environment = os.environ | {"DENO_NO_UPDATE_CHECK": "1"}
    return subprocess.check_output(command, env=environment, text=True).strip()


def test_the_link_does_not_turn_off_the_baseline_that_a_running_rerun_awaits() -> None:
    for awaited, link in {"old": "/", "": "/?folder=new&baseline="}.items():
        page = {"shown-sweep": {"folder": "new", "baseline": "", "awaitedBaseline": awaited}}
        assert results_link("/?folder=new", ["old"], page) == link


def test_runs_selects_the_parent_as_baseline_unless_the_reader_swapped_them() -> None:
    address, page = "/runs?folders=old&folders=new", {"runs-sweeps": {"folders": '["new", "old"]'}}
    assert results_link(address, ["old"], page) == "/?folder=new&baseline=old"
    assert results_link(address, ["old", "new"], page) == "/?folder=old&baseline=new"
