"""The links from a finished sweep to a form with automatic load."""

import shutil
from pathlib import Path
from urllib.parse import urlsplit

import pytest

import paxoscope
from dashboards.app import form_links, tasks
from dashboards.app.form import explanations, origins, size
from dashboards.app.form.review import Review, ready_to_start, review
from dashboards.app.form_links import FormQuery
from dashboards.app.pages import point_panel
from dashboards.app.result_index import ResultIndex
from dashboards.report.sweep_view import SweepView
from experiments.schema.peak_roles import AT, RATE, at_rates
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, parse
from tests.support import shared_browser
from tests.support.page_content import links, texts
from tests.support.results.folders import write_results
from tests.support.sweeps import sweep_of

pytestmark = pytest.mark.system

HOSTS = """
load = "auto"

[base]
backend = "simulation"
profile = "ethernet-10mbit"
protocol = "jpaxos"
request_bytes = 4000
window = 2
warmup_s = 0.5
duration_s = 1

[axes]
replicas = [3, 5]
"""


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("automatic") / "hosts.toml"
    path.write_text(HOSTS)
    shared_browser.in_thread(lambda: paxoscope.run(str(path), out=path.with_suffix("")))
    return path.with_suffix("")


@pytest.fixture
def results(tmp_path: Path, hosts: Path) -> ResultIndex:
    shutil.copytree(hosts, tmp_path / "hosts")
    results = ResultIndex(tmp_path)
    results.background.accepts_suites = True
    return results


def opened(results: ResultIndex, address: str) -> Review:
    query = FormQuery.parse(urlsplit(address).query)
    origin = query.origin(results)
    return review(origin, origin.entries_with(query.entries), results.root)


def test_a_rerun_keeps_the_reference_rate_and_says_so(results: ResultIndex) -> None:
    (rate_rps,) = set(at_rates(results.runs(["hosts"]))["arrival_rate_rps"])
    rerun = opened(results, "?folder=hosts&request_bytes=100")
    assert ready_to_start(rerun)[0].reference_rate_rps == rate_rps
    notes = explanations.notes(origins.stored(results.path("hosts"), "hosts"), rerun)
    assert f"{rate_rps:g} requests/s" in " ".join(notes)


def test_the_fix_of_a_busy_price_lowers_the_reference_rate(results: ResultIndex) -> None:
    query = form_links.FormQuery(folder="hosts", changes={"reference_rate_rps": "33"})
    assert query.origin(results).suite.reference_rate_rps == 33


def test_a_folder_with_automatic_load_can_be_continued_and_resumed(results: ResultIndex) -> None:
    repeats = form_links.change_address(results, "hosts", {"repeats": 3})
    assert ready_to_start(opened(results, repeats))[1].folder == "hosts"
    rerun, destination = ready_to_start(opened(results, "?folder=hosts"))
    with ResultsWriter(results.root / destination.folder, rerun):
        pass
    for folder in ("hosts", destination.folder):
        assert tasks.task_of_folder(folder, results.root).is_resumable


@pytest.mark.parametrize("role", [AT, RATE])
def test_a_panel_offers_the_whole_curve_at_its_settings(role: str, results: ResultIndex) -> None:
    runs = results.sweep("hosts").runs
    point = runs.loc[(runs["peak_role"] == role) & (runs["replicas"] == 5), "point"].iloc[0]
    panel = point_panel.layout(results, SweepView("hosts", point=point))
    suite, _ = ready_to_start(opened(results, *links(panel)["Measure the whole curve"]))
    assert size.is_whole_curve(suite)
    assert suite.values_of("replicas") == [5]
    assert "chosen automatically" not in texts(panel), "the suite sets the window"


def test_the_whole_curve_has_one_case_and_all_protocols_but_needs_a_peak(tmp_path: Path) -> None:
    def curve_path(suite: Suite, **run: object) -> str:
        write_results(tmp_path / suite.name, sweep_of().assign(suite=suite.name), suite)
        results = ResultIndex(tmp_path)
        results.background.accepts_suites = True
        return form_links.curve_path(results, suite.name, run)

    base = {"backend": "simulation", "profile": "ethernet-10mbit", "protocol": ["jpaxos", "spaxos"]}
    cases = {"five": {"replicas": 5, "clients": 10}, "crash": {"faults": "1 kill host leader"}}
    axes = {"request_bytes": [100, 200], "arrival_rate_rps": [10, 20]}
    mixed = parse({"name": "mixed", "base": base, "axes": axes, "cases": cases})
    path = curve_path(mixed, case="five", request_bytes=200)
    curve = opened(ResultIndex(tmp_path), path)
    assert size.is_whole_curve(curve.suite)
    settings = [(each.protocol, each.case, each.request_bytes) for each in curve.points]
    assert settings == [("jpaxos", "five", 200), ("spaxos", "five", 200)]
    assert not curve_path(mixed, case="crash", request_bytes=200)
    assert not curve_path(parse({"name": "curve", "load": "auto", "base": base}), case="")
