"""A sweep on real Ray actors ends in a report, and the dashboard serves its results.

The command starts its own Ray, and no assertion depends on speed. So the test needs neither the
marker `ray` nor a retry, and is part of `make test`.
"""

import json
import re
from pathlib import Path

import requests

from actors.notation.formatting import format_three_digits
from dashboards.app import token_file
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.storage import store
from tests.support import command
from tests.support.pages import dashboard_server
from tests.support.safety import assert_safe

SUITE = """
repeats = 1

[base]
backend = "ray"
replicas = 3
clients = 6
warmup_s = 0.5
duration_s = 1.0
cooldown_s = 0.0
suspect_timeout_ms = 30_000

[axes]
protocol = ["jpaxos", "spaxos"]
"""


def results_page(address: str) -> str:
    """Request the first page as Dash's script does in a browser."""
    with requests.Session() as session:
        session.trust_env = False  # No proxy can reach loopback.
        session.headers["Authorization"] = f"Bearer {token_file.read_or_create()}"
        callbacks = session.get(f"{address}_dash-dependencies").json()
        (callback,) = (each for each in callbacks if ".page.children" in each["output"])
        outputs = [each.split(".") for each in callback["output"].strip(".").split("...")]
        callback["outputs"] = [{"id": name, "property": key} for name, key in outputs]
        for each in callback["inputs"]:
            each["value"] = {"pathname": "/", "search": ""}.get(each["property"])
        response = session.post(f"{address}_dash-update-component", json=callback)
    response.raise_for_status()
    return json.dumps(response.json(), ensure_ascii=False)  # Dash escapes "<" and all marks.


def test_a_sweep_on_ray_reaches_its_report_and_the_dashboard(tmp_path: Path) -> None:
    (tmp_path / "tiny.toml").write_text(SUITE)
    ended = command.run("run", "tiny.toml", folder=tmp_path)
    assert ended.code == 0, ended
    folder = tmp_path / "results" / "tiny"
    runs = store.read_runs(folder)
    assert_safe(*runs["safety"])
    assert sorted(runs.query("backend == 'ray' and completed > 0")["protocol"]) == [
        "jpaxos",
        "spaxos",
    ]

    dashboard = dashboard_server.Command(str(folder.parent), "--port", "0")
    try:
        served = results_page(dashboard.address())
    finally:
        dashboard.kill()
    for page in ((folder / "report.html").read_text(encoding="utf-8"), served):
        for throughput_rps in runs["throughput_rps"]:
            # The whole text of an element. A run that other tests have disturbed is a lower bound.
            assert re.search(rf">({AT_LEAST}\s)?{format_three_digits(throughput_rps)}<", page)
