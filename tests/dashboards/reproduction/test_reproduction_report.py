import json
import re
from html import unescape
from pathlib import Path
from typing import get_args

import pandas as pd
import pytest
from playwright.sync_api import Browser, expect

from dashboards import folder_report
from dashboards.figures.catalogue import CATALOGUE
from dashboards.report import plotly_script
from dashboards.reproduction import reproduction_report
from dashboards.reproduction.claim_table import built_in_side
from experiments.extras.checking import message_counts
from experiments.reproduction import of_paper
from experiments.reproduction.groups import PAPER
from experiments.reproduction.main_claim import ratios_by_hosts
from experiments.reproduction.real_hosts.stored import built_in_measurement
from experiments.storage.reproduction_files import Verdict, write_scores
from experiments.storage.table_files import ResultsError
from experiments.suite.evaluations import FIGURES
from tests.experiments.reproduction.made_up_points import by_replicas, score
from tests.support.pages.report_page import WARNINGS_HEADING, Page
from tests.support.results.folders import write_suite
from tests.support.results.measurement import HOSTS, write_measurement
from tests.support.results.result_set import failed, results_with_faults, runs_of

SCORES = [
    {
        "id": f"claim-{number}",
        "claim": f"Claim {number} <b>",
        "paper": "70 & more",
        "ours": f"{number} kreq/s",
        "verdict": verdict,
        "reason": "because",
    }
    for number, verdict in enumerate(["reproduced", "trend", "not reproduced", "reproduced"])
]
PROVENANCE = [
    *("Fitted and assumed values", "Excluded runs", WARNINGS_HEADING),
    *("Running time", "Environment", "Repeating the runs"),
]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "scorecard.json").write_text(json.dumps(SCORES))
    (tmp_path / "commands.txt").write_text("paxoscope reproduce --quick\n")
    return tmp_path


def render(folder: Path, *figure_ids: str) -> str:
    """Return the page without the source of Plotly, which contains many words of the tests."""
    html = reproduction_report.render(folder, [FIGURES[each] for each in figure_ids])
    return html.replace(plotly_script.text(), "")


def test_a_reproduction_folder_gets_the_reproduction_report(folder: Path) -> None:
    assert SCORES[0]["claim"] in unescape(folder_report.write(folder).read_text("utf-8"))


def words_of(html: str) -> str:
    text = re.sub(r"<[^>]+>", "", re.sub(r"<script.*?</script>", "", html, flags=re.DOTALL))
    return " ".join(unescape(text).split())


SHARED_FIGURES = ["throughput_by_clients", "usage_of_hosts"]
"""The figures of the `page` that several tests read."""


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Write a page with two figures and one invalid run. Return it without Plotly."""
    folder = tmp_path_factory.mktemp("reproduction")
    (folder / "scorecard.json").write_text(json.dumps(SCORES))
    (folder / "commands.txt").write_text("paxoscope reproduce --quick\n")
    runs = runs_of(clients=(1, 100), repeats=1).assign(profile="srds12", backend="simulation")
    write_suite(folder, "srds12_clients", failed(runs, 0, outcome="late"))
    html = reproduction_report.render(folder, [FIGURES[each] for each in SHARED_FIGURES])
    assert html.count(plotly_script.text()) == 1
    return html.replace(plotly_script.text(), "")


@pytest.mark.system
def test_the_main_figure_and_one_table_come_first_and_the_rest_is_folded(page: str) -> None:
    main, other = (FIGURES[each].title for each in SHARED_FIGURES)
    assert re.findall(r"<h3>(.*?)</h3>", page) == [main, other, *PROVENANCE]
    first_screen = page[page.index("<main>") : page.index('id="scorecard"')]
    assert first_screen.count("plotly-graph-div") == 2, "the client curve and its latency"
    assert main in first_screen
    assert "<details open" not in page


def test_testable_claims_come_first_and_only_they_are_scored(folder: Path) -> None:
    verdicts = get_args(Verdict)
    scores = [{**SCORES[0], "id": verdict, "verdict": verdict} for verdict in verdicts]
    (folder / "scorecard.json").write_text(json.dumps(scores))
    (table,) = reproduction_report.opening(folder, []).tables
    numbers = [re.findall(r"\d+", tag.text) for tag in table.counts]
    assert sum(int(each[0]) for each in numbers) == len(table.rows) == len(verdicts)
    assert int(numbers[0][1]) == len(verdicts) - 1
    assert "not testable" in table.counts[1][0]
    assert table.rows[-1].score["verdict"] == "not testable"


def test_a_measurement_leads_with_both_speedups(folder: Path) -> None:
    write_scores(folder, built_in_side().scores)
    figure = reproduction_report.opening(folder, []).figures[0].drawn
    points = built_in_measurement().points
    assert [list(trace.y) for trace in figure.data if trace.type == "bar"] == [
        [ratio.value for ratio in ratios_by_hosts(points, suite).values()]
        for suite in ("real_replicas", "real_links")
    ]


@pytest.mark.system
def test_a_measurement_without_links_opens_with_the_load_curve_and_the_speedup(
    tmp_path: Path,
) -> None:
    folder = write_measurement(tmp_path)
    opening = reproduction_report.opening(folder, reproduction_report.available_figures(folder))
    curve, latency, speedup = opening.figures
    assert latency.source.suites == curve.source.suites
    assert "atency" in latency.drawn.layout.yaxis.title.text
    assert curve.source == FIGURES["real_throughput"]
    assert list(speedup.drawn.data[0].x) == list(HOSTS)


@pytest.mark.system
def test_the_model_opens_with_the_load_curve_and_the_speedup(folder: Path) -> None:
    write_scores(folder, [score("spaxos-ratio", by_replicas())])
    write_suite(folder, "srds12_replicas", runs_of(replicas=(3, 11), clients=(100,), repeats=1))
    write_suite(folder, "srds12_clients", runs_of(clients=(1, 100), repeats=1))
    opening = reproduction_report.opening(folder, reproduction_report.available_figures(folder))
    curve, latency, speedup = opening.figures
    assert latency.source.suites == curve.source.suites
    assert "atency" in latency.drawn.layout.yaxis.title.text
    assert curve.source == FIGURES["throughput_by_clients"]
    assert speedup.drawn.data[0].y[-1] == pytest.approx(5.4)


@pytest.mark.long
def test_no_toolbar_lies_over_a_figure(browser: Browser, tmp_path: Path) -> None:
    with browser.new_page() as tab:
        tab.goto(folder_report.write(write_measurement(tmp_path)).as_uri())
        tab.evaluate("dispatchEvent(new Event('beforeprint'))")  # Opens all sections.
        expect(tab.locator("#real_peaks .modebar")).to_be_visible()
        for figure in tab.locator(".js-plotly-plot:has(.modebar:visible)").all():
            toolbar = figure.locator(".modebar").bounding_box()
            assert toolbar["y"] + toolbar["height"] <= figure.bounding_box()["y"]


@pytest.mark.system
@pytest.mark.parametrize(
    ("disturbed", "marked"), [("real_replicas", set()), ("real_links", {"real-leader-network"})]
)
def test_a_warning_about_most_claims_is_one_tag(folder: Path, disturbed: str, marked: set) -> None:
    write_scores(folder, built_in_side().scores)
    for suite in ("real_replicas", "real_links"):
        runs = runs_of(clients=(100,), repeats=1)
        write_suite(folder, suite, runs.assign(background_cpu_share=0.77 * (suite == disturbed)))
    opening = reproduction_report.opening(folder, [FIGURES["real_peaks"], FIGURES["real_links"]])
    rows = opening.tables[0].rows
    assert {row.score["id"] for row in rows if "77%" in " ".join(row.reasons)} == marked
    assert [tag.text for tag in opening.tags].count("busy machine") == (0 if marked else 1)


@pytest.mark.long
def test_the_first_screen_has_the_finding_both_figures_and_all_tested_claims(
    browser: Browser, folder: Path
) -> None:
    write_scores(folder, built_in_side().scores)
    write_suite(folder, "real_replicas", runs_of(clients=(100,), repeats=1))
    with browser.new_page(viewport={"width": 1440, "height": 900}) as tab:
        tab.goto(folder_report.write(folder).as_uri())
        figures = tab.locator(".main-figures .main-svg:first-child")
        expect(figures).to_have_count(2)
        expect(figures.last.locator(".shapelayer path")).to_have_count(1)  # The claimed value.
        rows = tab.locator("#scorecard summary.row")
        expect(rows).to_have_count(len(of_paper.CLAIMS))
        tested = rows.filter(has_not_text="not testable")
        for part in [tab.locator(".finding"), *figures.all(), *tested.all()]:
            expect(part).to_be_in_viewport(ratio=0.99)
        expect(tab.locator(".reasons:visible")).to_have_count(0)


@pytest.mark.long
def test_a_link_opens_the_sections_around_its_target_and_draws_their_figures(
    browser: Browser, folder: Path
) -> None:
    write_scores(folder, built_in_side().scores)
    with browser.new_page() as tab:
        address = folder_report.write(folder).as_uri()
        tab.goto(address)
        drawing = tab.locator("#real-model .main-svg").first
        expect(drawing).to_have_count(0)
        tab.goto(f"{address}#real-model")
        expect(drawing).to_be_in_viewport()


@pytest.mark.system
def test_each_claim_has_a_row_with_a_coloured_verdict(page: str) -> None:
    table = page[page.index('id="scorecard"') :]
    assert re.findall(r'class="verdict (\w+)">([\w ]+)<', table) == [
        *(("green", "reproduced"), ("yellow", "partly reproduced"), ("red", "not reproduced")),
        ("green", "reproduced"),
    ]


def test_links_lead_only_to_the_page_and_to_its_sources_and_nothing_is_loaded(page: str) -> None:
    parsed = Page(page)
    anchors = {attrs["id"] for tag, attrs in parsed.tags if "id" in attrs}
    links = {attrs["href"] for tag, attrs in parsed.tags if tag == "a"}
    assert links - {f"#{anchor}" for anchor in anchors} == {source.url for source in PAPER.sources}
    assert not [attrs for _, attrs in parsed.tags if {"src", "data", "action"} & attrs.keys()]
    assert not {"link", "img", "iframe", "object", "embed"} & {tag for tag, _ in parsed.tags}


def test_a_figure_has_a_caption_and_a_description_of_its_runs(page: str) -> None:
    text = words_of(page)
    assert FIGURES["throughput_by_clients"].caption in text
    stands_on = "From srds12_clients: 4 runs (1 per point); simulated; host profile srds12"
    assert f"{stands_on}; 1 excluded." in text


@pytest.mark.long
@pytest.mark.parametrize("repeats", [1, 3])
def test_error_bars_are_mentioned_only_if_they_are_drawn(folder: Path, repeats: int) -> None:
    write_suite(folder, "srds12_clients", runs_of(clients=(1, 100), repeats=repeats))
    assert ("Error bars" in render(folder, "throughput_by_clients")) == (repeats > 1)


@pytest.mark.long
def test_warnings_name_their_suites_and_compare_no_suites(folder: Path) -> None:
    write_suite(folder, "srds12_clients", runs_of(clients=(1, 10), repeats=1))
    settled = runs_of(clients=(16_000,)).assign(duration_s=5.0, requests_per_frame_max=1)
    write_suite(folder, "srds12_replicas", failed(settled, 0, outcome="overdue"))
    html = render(folder, "throughput_by_clients", "throughput_by_replicas")
    warnings = words_of(html[html.index('<ul class="warnings">') :])
    assert re.search(r"few-repeats 5 points", warnings)
    assert "overdue" not in warnings[: warnings.index("Running time")]
    assert "mixed-frames" not in warnings


@pytest.mark.system
def test_a_figure_without_a_valid_run_is_replaced_by_a_text(folder: Path) -> None:
    runs = runs_of(clients=(1,), repeats=1)
    for row in range(len(runs)):
        runs = failed(runs, row, outcome="no leader")
    write_suite(folder, "srds12_clients", runs)
    html = render(folder, "throughput_by_clients", "usage_of_hosts")
    assert html.count("has no valid runs") == 2
    assert "plotly-graph-div" not in html
    assert html.count("no leader") >= 2


@pytest.mark.long
def test_a_figure_that_fails_is_named_and_the_others_are_shown(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_suite(folder, "srds12_clients", runs_of(clients=(1, 100), repeats=1))
    broken = CATALOGUE["latency_by_clients"].plot
    monkeypatch.setattr(broken, "_draw", lambda *_, **__: 1 / 0)
    html = render(folder, "latency_by_clients", "latency_by_throughput")
    assert html[html.index('id="scorecard"') :].count("ZeroDivisionError") == 1
    assert "plotly-graph-div" in html[html.index('id="latency_by_throughput"') :]


@pytest.mark.long
def test_faults_are_shown_over_time(folder: Path) -> None:
    runs, *over_time = results_with_faults("2 kill host leader")
    tables = dict(zip(("timeline", "latency", "events"), over_time, strict=True))
    of_faults = ("leader_crash", "follower_crash", "false_suspicion")
    for figure_id in of_faults:
        write_suite(folder, FIGURES[figure_id].suites[0], runs, **tables)
    html = render(folder, *of_faults)
    assert html[html.index('id="scorecard"') :].count("plotly-graph-div") == 3
    assert html.count("host 0 (leader) killed") >= 3


@pytest.mark.long
def test_a_figure_of_two_suites_is_drawn_from_both(folder: Path) -> None:
    for protocol in ("jpaxos", "spaxos"):
        name = f"srds12_batch_window_{protocol}"
        write_suite(folder, name, runs_of((protocol,), clients=(1_000,), repeats=1))
    html = render(folder, "throughput_by_batch_and_window")
    assert (
        "<code>srds12_batch_window_jpaxos</code>, <code>srds12_batch_window_spaxos</code>" in html
    )
    assert html[: html.index('id="scorecard"')].count("plotly-graph-div") == 1


@pytest.mark.long
def test_messages_have_a_table_with_formulas_and_a_play_of_a_request(folder: Path) -> None:
    message_counts.write(folder / "messages")
    html = render(folder, "messages")
    assert '<td class="number">n² + n + 2</td>' in html
    assert {*re.findall(r"<tr><td>([^<]+)", html)} == {"MultiPaxos", "JPaxos", "S-Paxos"}
    assert html.count('<span class="verdict green">equal</span>') == html.count("<tr><td>")
    assert '"protocol": "spaxos"' in html[html.index('id="recorded"') :]
    assert re.findall(r"<h3>(.*?)</h3>", html) == [FIGURES["messages"].title, PROVENANCE[-1]]
    (folder / "kind.json").write_text('{"evaluation": "family"}')
    assert render(folder, "messages").count('<span class="verdict green">equal</span>') == 56


@pytest.mark.long
def test_a_count_that_differs_from_its_formula_is_marked(folder: Path) -> None:
    message_counts.write(folder / "messages")
    path = folder / "messages" / "counts.parquet"
    counts = pd.read_parquet(path)
    counts.loc[counts["protocol"].eq("spaxos").idxmax(), "messages"] += 1
    counts.to_parquet(path)
    assert render(folder, "messages").count('<span class="verdict red">differs</span>') == 1


def test_every_figure_of_the_evaluation_can_be_drawn() -> None:
    assert {each.plot for each in FIGURES.values() if each.suites} <= CATALOGUE.keys()


def test_a_figure_has_an_anchor_for_its_name(page: str) -> None:
    assert ' id="usage_of_hosts"' in page


@pytest.mark.long
def test_text_from_the_data_cannot_become_markup(folder: Path, page: str) -> None:
    attack = "</script><script>alert(1)</script><img src=x onerror=alert(1)>"
    scores = [{**SCORES[0], **dict.fromkeys(("id", "claim", "paper", "ours", "reason"), attack)}]
    (folder / "scorecard.json").write_text(json.dumps(scores))
    (folder / "commands.txt").write_text(attack)
    runs = runs_of(clients=(1, 100), repeats=1).assign(case=attack, profile=attack)
    runs = failed(runs, 0, outcome=attack).assign(commit=attack, os=attack)
    write_suite(folder, "srds12_clients", runs)
    attacked = Page(render(folder, *SHARED_FIGURES))
    assert attacked.count("script") == Page(page).count("script")
    assert attacked.count("img") == 0


@pytest.mark.parametrize("content", [None, "{", '{"id": 1}', '[{"id": "x"}]'])
def test_an_invalid_scorecard_is_reported_in_one_line(folder: Path, content: str | None) -> None:
    (folder / "scorecard.json").unlink()
    if content is not None:
        (folder / "scorecard.json").write_text(content)
    with pytest.raises(ResultsError, match=r"scorecard\.json: ") as raised:
        reproduction_report.render(folder, [FIGURES["throughput_by_clients"]])
    assert "\n" not in str(raised.value)


def test_a_suite_without_results_is_reported(folder: Path) -> None:
    with pytest.raises(ResultsError, match="no results here"):
        reproduction_report.render(folder, [FIGURES["throughput_by_clients"]])


def test_missing_message_counts_are_reported_in_one_line(folder: Path) -> None:
    with pytest.raises(ResultsError, match=r"counts\.parquet: cannot be read") as raised:
        reproduction_report.render(folder, [FIGURES["messages"]])
    assert "\n" not in str(raised.value)


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        ("", ""),
        ("[]", ""),
        ('{"quick": false, "backend": null}', ""),
        ('{"quick": true, "backend": "simulation"}', "--quick --backend simulation "),
    ],
)
def test_the_command_for_missing_results_keeps_the_options(
    tmp_path: Path, kind: str, options: str
) -> None:
    if kind:
        (tmp_path / "kind.json").write_text(kind)
    command = f"paxoscope reproduce {options}--out {tmp_path}"
    assert reproduction_report.missing_results_command(tmp_path) == command


def test_a_suite_without_finished_runs_has_no_figure(tmp_path: Path) -> None:
    (tmp_path / "srds12_clients").mkdir()
    assert reproduction_report.available_figures(tmp_path) == []
