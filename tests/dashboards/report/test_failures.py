"""A figure with a bug is named, and reports and pages show the other figures."""

from pathlib import Path

import pytest

from dashboards.app.pages import results as results_page
from dashboards.app.pages import run
from dashboards.app.pages.runs import page as runs_page
from dashboards.app.result_index import ResultIndex
from dashboards.figures import headline
from dashboards.figures.distribution import latency_distribution
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.throughput import throughput_by_clients
from dashboards.report import suite_report
from experiments.storage import store
from tests.support.page_content import graphs, texts

REASON = "No objects to concatenate"


@pytest.fixture(autouse=True)
def _bugs(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object, **_options: object) -> None:
        raise ValueError(REASON)

    for plot in (headline.throughput, throughput_by_clients, latency_distribution):
        monkeypatch.setattr(plot, "_draw", fail)


@pytest.mark.long
def test_a_report_names_the_figures_that_failed_and_has_the_others(root: Path) -> None:
    html = suite_report.render_folder(root / "before")
    failures = [line for line in html.splitlines() if REASON in line]
    assert len(failures) == 1
    assert headline.throughput.title in failures[0]
    assert f"<h2>{usage_of_hosts.title}</h2>" in html


@pytest.mark.system
def test_pages_name_the_figure_that_failed_and_show_the_rest(root: Path) -> None:
    results = ResultIndex(root)
    first = results_page.layout(results, "folder=before")
    assert list(graphs(first)) == ["latency"]
    assert f'"{headline.throughput.title}"' in texts(first)
    of_jpaxos = store.read_runs(root / "before").query("protocol == 'jpaxos'")
    one = run.layout(results, f"folder=before&run={of_jpaxos['run_id'].iloc[0]}")
    assert list(graphs(one)) == ["over-time", "breakdown", "hosts"]
    assert f'"{latency_distribution.title}"' in texts(one)
    assert REASON in texts(runs_page.layout(results, "folders=before"))
