import errno
import re
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd
import pytest

from dashboards import folder_report
from dashboards.figures.open_loop import latency_at_equal_load
from dashboards.figures.style import theme
from dashboards.figures.transport_cost import transport_costs
from dashboards.report import plotly_script, shown_sweep, suite_report
from experiments.storage.store import ResultsWriter
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite
from tests.support.pages.report_page import WARNINGS_HEADING, Page
from tests.support.results.folders import SMALL, write_results
from tests.support.results.result_set import (
    at_peak,
    counters_of,
    failed,
    results_in_regions,
    results_with_faults,
    runs_of,
)


def render(runs: pd.DataFrame, **tables: pd.DataFrame) -> str:
    """Return the page without the source of Plotly, which contains many words of the tests."""
    with TemporaryDirectory() as folder:
        write_results(Path(folder), runs, **tables)
        return suite_report.render_folder(Path(folder)).replace(plotly_script.text(), "")


FURTHER_TITLES = ["Load per host"]
RECORDS = [
    "All runs",
    "Methods",
    "The table for LaTeX",
    "Settings that all runs shared",
    "Environment",
    "Repeating the runs",
]


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Write the report of a small result set. Return it without Plotly."""
    folder = tmp_path_factory.mktemp("results")
    write_results(folder, SMALL)
    path = folder_report.write(folder)
    assert path == folder / "report.html"
    html = path.read_text(encoding="utf-8")
    assert html.count(plotly_script.text()) == 1
    return html.replace(plotly_script.text(), "")


@pytest.mark.system
def test_the_report_is_one_file_in_the_result_folder(page: str) -> None:
    assert Page(page).headings == [*FURTHER_TITLES, WARNINGS_HEADING, *RECORDS]
    assert "Paxoscope: synthetic" in page


@pytest.mark.system
def test_the_two_figures_of_the_first_screen_have_one_height(page: str) -> None:
    left, right, *_ = re.findall(r'style="height:(\d+)px; width:100%;"', page)
    assert left == right


@pytest.mark.long
def test_the_report_begins_with_the_description_of_its_suite(tmp_path: Path) -> None:
    write_results(tmp_path, SMALL, Suite(name="synthetic", description="What does it cost?"))
    html = suite_report.render_folder(tmp_path).replace(plotly_script.text(), "")
    assert "<h1>What does it cost?</h1>" in html


@pytest.mark.long
def test_the_report_explains_error_bars_only_if_there_are_some(page: str) -> None:
    assert theme.ERROR_BARS not in page  # Each point was measured once.
    assert theme.ERROR_BARS in render(runs_of(clients=(1, 100), repeats=3))


@pytest.mark.long
def test_runs_with_faults_begin_with_the_downtime(tmp_path: Path) -> None:
    runs, *over_time = results_with_faults("", "2 kill host leader")
    names = ("timeline", "latency", "events")
    write_results(tmp_path, runs, **dict(zip(names, over_time, strict=True)))
    html = (
        folder_report.write(tmp_path).read_text(encoding="utf-8").replace(plotly_script.text(), "")
    )
    assert "Runs with faults" in Page(html).headings
    assert re.search(r'class="answer">[^<]*crash.* 0.\d+.s', html)


@pytest.mark.long
def test_broken_tables_are_skipped_and_reported(tmp_path: Path) -> None:
    runs, *over_time = results_with_faults("2 kill host leader")
    names = ("timeline", "latency", "events")
    write_results(tmp_path, runs, **dict(zip(names, over_time, strict=True)))
    run_id = runs["run_id"].iloc[0]
    broken = tmp_path / "timeline" / f"{run_id}.parquet"
    broken.write_bytes(b"half a fi")
    html = suite_report.render_folder(tmp_path)
    headings = Page(html.replace(plotly_script.text(), "")).headings
    assert headings == ["Some figures are missing", FURTHER_TITLES[-1], *RECORDS]
    assert f"{broken}: cannot be read" in html


@pytest.mark.long
def test_a_damaged_suite_is_reported(tmp_path: Path) -> None:
    """It has the latency that `paxoscope tune` accepted, and so the best settings."""
    write_results(tmp_path, results_with_faults("2 kill host leader")[0])
    path = tmp_path / "suite.toml"
    path.write_bytes(path.read_bytes().replace(b"synthetic", b"synthetik"))
    assert f"{path}: cannot be read: damaged" in suite_report.render_folder(tmp_path)


def test_a_report_that_cannot_be_written_keeps_the_earlier_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A new report is written to another file, which then replaces the earlier one."""
    monkeypatch.setattr(suite_report, "render_folder", lambda *_: "earlier")
    folder_report.write(tmp_path)
    monkeypatch.setattr(suite_report, "render_folder", lambda *_: "later")
    before = sorted(tmp_path.iterdir())

    def refuse(_: int) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr("os.fsync", refuse)
    with pytest.raises(OSError, match="No space"):
        folder_report.write(tmp_path)
    assert (tmp_path / "report.html").read_text() == "earlier"
    assert sorted(tmp_path.iterdir()) == before


@pytest.mark.system
def test_the_page_loads_no_other_files(page: str) -> None:
    tags = Page(page).tags
    assert not [tag for tag, attrs in tags if {"src", "href", "data", "action"} & attrs.keys()]
    assert not {"link", "img", "iframe", "object", "embed"} & {tag for tag, _ in tags}
    assert "@import" not in page
    first_screen = 2
    assert page.count('"showSendToCloud": false') == first_screen + len(FURTHER_TITLES)
    assert "url(" not in page
    policy = next(attrs for _, attrs in tags if "http-equiv" in attrs)["content"]
    assert policy is not None
    assert policy.startswith("default-src 'none'")


@pytest.fixture
def no_figures(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave out the figures, which take most of the time."""
    monkeypatch.setattr(shown_sweep, "further_figures", lambda *_: [])


@pytest.mark.long
@pytest.mark.usefixtures("no_figures")
def test_the_report_begins_with_the_answer() -> None:
    runs = at_peak(runs_of(clients=(10, 100), repeats=1))
    runs["throughput_rps"] = [1e5, 2e6, 1e5, 5e5]
    words = re.sub(r"<[^>]*>", "", render(runs))
    assert re.search(r"S-Paxos reaches[^<]*0\.25", words)


@pytest.mark.system
def test_text_from_the_data_cannot_become_markup(page: str) -> None:
    attack = "</script><script>alert(1)</script><img src=x onerror=alert(1)>"
    counters = counters_of(SMALL)
    runs = failed(failed(SMALL, 0, outcome=attack), 1, safety=attack)
    runs["suite"] = runs["commit"] = runs["cpu_model"] = runs["os"] = attack
    runs["started_at"] = "<script>"
    runs["service"] = [attack if clients == 1 else "kv" for clients in runs["clients"]]
    runs["protocol"] = runs["protocol"].replace("spaxos", attack)
    attacked = Page(render(runs, counters=counters))
    assert attacked.count("script") <= Page(page).count("script")
    assert attacked.count("img") == 0


@pytest.mark.long
@pytest.mark.usefixtures("no_figures")
def test_errors_are_open_and_notes_are_folded() -> None:
    runs = failed(runs_of(clients=(16_000,)), 0, outcome="<b>", safety="")
    html = render(runs.assign(duration_s=5.0, warmup_s=0.0, service="kv"))
    errors, _, listed = html.partition(WARNINGS_HEADING)
    assert "&lt;b&gt;" in errors
    assert "--set repeats=3" in listed


@pytest.mark.system
@pytest.mark.usefixtures("no_figures")
def test_a_warning_marks_only_the_numbers_that_it_concerns() -> None:
    """Otherwise it seems to doubt the headline."""
    runs = runs_of(clients=(100, 16_000)).assign(duration_s=5.0)
    words = re.sub(r"<[^>]*>", "", render(runs.assign(dropped=1.0 * (runs["clients"] == 100))))
    assert len(re.findall("\\d\N{DAGGER}", words)) == 2, "the p99 of each protocol at 100 clients"


@pytest.mark.long
@pytest.mark.usefixtures("no_figures")
def test_without_warnings_there_is_no_section_for_them() -> None:
    runs = at_peak(runs_of(clients=(16_000,)))
    assert WARNINGS_HEADING not in render(runs.assign(duration_s=5.0))


def test_a_report_with_only_failed_runs_has_no_figures() -> None:
    runs = runs_of(clients=(1,), repeats=1)
    for row in range(len(runs)):
        runs = failed(runs, row, outcome="no leader", safety="")
    html = render(runs)
    assert Page(html).headings == ["All runs", *RECORDS[-3:]]
    assert "no leader" in html.partition("All runs")[0]


@pytest.mark.parametrize(
    "runs",
    [
        runs_of(("jpaxos",), clients=(1, 100), repeats=1),
        runs_of(clients=(100,), repeats=1),
        runs_of(("jpaxos",), replicas=(1,), clients=(1,), repeats=1),
    ],
    ids=["one protocol", "one number of clients", "one run of one replica"],
)
@pytest.mark.long
def test_a_small_result_set_has_a_complete_report(runs: pd.DataFrame) -> None:
    html = render(runs)
    assert FURTHER_TITLES[-1] in Page(html).headings
    assert "cannot be drawn" not in html
    words = re.sub(r"<script.*?</script>", "", html, flags=re.DOTALL)
    assert not re.search(r"\b(nan|None|inf)\b", words)


def test_a_folder_without_runs_is_refused_in_one_line(tmp_path: Path) -> None:
    with ResultsWriter(tmp_path, Suite(name="synthetic")):
        pass
    with pytest.raises(ResultsError) as raised:
        folder_report.write(tmp_path)
    assert isinstance(raised.value, ValueError)
    assert "\n" not in str(raised.value)


def test_an_empty_table_of_runs_is_refused(tmp_path: Path) -> None:
    runs_of(clients=(1,)).iloc[:0].to_parquet(tmp_path / "runs.parquet")
    with pytest.raises(ResultsError, match="no results here yet"):
        folder_report.write(tmp_path)


@pytest.mark.long
def test_transport_costs_follow_the_cards_of_every_sweep() -> None:
    tcp = runs_of(clients=(1, 10), repeats=1)
    runs = pd.concat(
        [tcp, tcp.assign(transport="ray", run_id=tcp["run_id"] + "-ray")], ignore_index=True
    )
    headings = Page(render(runs)).headings
    assert headings.index(transport_costs.title) == headings.index(FURTHER_TITLES[-1]) + 1


@pytest.mark.system
def test_open_loop_clients_are_shown_by_their_offered_load() -> None:
    loads = [runs_of(clients=(10,)).assign(arrival_rate_rps=rate) for rate in (100.0, 200.0)]
    runs = pd.concat(loads, ignore_index=True)
    assert latency_at_equal_load.title in Page(render(runs)).headings


@pytest.mark.long
def test_repeats_intervals_and_checks_are_explained() -> None:
    page = render(runs_of(clients=(10,), repeats=3))
    assert "We measured each point 3 times, in random order" in page
    assert "different only if the 95% interval of their ratio excludes 1" in page


@pytest.mark.long
def test_the_latency_by_region_is_a_table_for_latex() -> None:
    runs, tables = results_in_regions()
    page = render(runs, **tables)
    assert "\\begin{tabular}" in page
    assert "Tokyo" in page[page.index("\\begin{tabular}") :]
    assert "Hosts 0 to 2 are in Paris, Tokyo and Paris, in this order." in page
