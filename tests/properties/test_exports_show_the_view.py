"""For any view, the report, the CSV, the LaTeX and the Python code say what the screen says."""

import json
import re
from dataclasses import replace
from html import unescape
from io import StringIO
from typing import Any

import pandas as pd
import pytest

from dashboards.app.figure_code import table_code
from dashboards.app.figure_table import to_csv
from dashboards.app.pages import results
from dashboards.app.result_index import ResultIndex
from dashboards.report.sweep_view import At, SweepView
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import TextTable, format_three_digits, plain_values
from experiments.text.numbers import times_text
from tests.properties.drawn import Draw
from tests.support.page_content import drawn_by_code, graphs, links, texts, traces
from tests.support.results.folders import write_results
from tests.support.results.two_settings import automatic
from tests.support.sweeps import missed_peaks, speedup_by_hosts, sweep_of
from tests.support.views import cards_at, copy_curves, exported, shown_at

SWEEPS = [
    ("peaks", ""),
    ("limit", ""),
    ("limit", "peaks"),
    ("grid", ""),
    ("clients", ""),
    ("bounds", ""),
]

IN_LATEX = {
    "≥": r"\geq",
    "≤": r"\leq",
    "≈": r"\approx",
    "~": r"\sim",
    "†": r"\dag",
    "\N{MULTIPLICATION SIGN}": r"\times",
    "\N{EN DASH}": "--",
    "∞": r"\infty",
    "%": r"\%",
}


@pytest.fixture(scope="module")
def index(tmp_path_factory: pytest.TempPathFactory) -> ResultIndex:
    root = tmp_path_factory.mktemp("views")
    copy_curves(root)
    write_results(root / "grid", automatic())
    axes: Any = {
        "replicas": [3, 5],
        "clients": [10, 100],
        "window": [2, 8],
        "batch_delay_ms": [1, 2],
    }
    write_results(root / "clients", sweep_of(speedup_by_hosts, **axes))
    hosts = sweep_of(speedup_by_hosts, replicas=[3, 5]).assign(warmup_s=[0.0, 2.0, 2.0, 2.0])
    write_results(root / "bounds", missed_peaks(hosts, "protocol == 'spaxos' and replicas == 5"))
    return ResultIndex(root)


def drawn_view(draw: Draw, folder: str, baseline: str) -> SweepView:
    """Return a view whose numbers may lie below, among or above the measured ones."""
    draw.seed(f"{draw.random()} {folder} {baseline}")
    return SweepView(
        folder,
        baseline,
        at=draw.choice([At.PEAK, At.LIMIT, At.LIMIT, At.RATE, At.RATE]),
        numbers={At.LIMIT: draw.between(30, 300), At.RATE: draw.between(30, 400)},
        subject=draw.choice(["", "replicas", "clients", "request_bytes"]),
        measure=draw.choice(["", "", "throughput_rps", "latency_ms_p50", "cpu_us_per_request"]),
        percentile=draw.choice(["", *PERCENTILE_COLUMNS]),
        where={"batch_delay_ms": draw.choice("12"), "replicas": draw.choice("35")},
        switches={"scale": draw.choice(["utilization", "per_request"])},
    )


def words_of(markup: str) -> str:
    return "".join(unescape(re.sub(r"<[^>]*>", "", markup)).split())


def plotted(report: str) -> list[Any]:
    """Return the numbers of the figures that a report opens with."""
    starts = re.finditer(r'Plotly.newPlot\(\s*"figure-\d+",\s*', report)
    return [numbers_of(json.JSONDecoder().raw_decode(report, each.end())[0]) for each in starts]


def numbers_of(data: list[dict[str, Any]]) -> str:
    return str([plain_values(trace.get(axis, [])).tolist() for trace in data for axis in "xyz"])


def assert_in_report(table: TextTable, page: list[Any], report: str) -> None:
    shown, screen = words_of(report.partition("<body")[2]), words_of(texts(page).replace(" | ", ""))
    rows = re.findall(r"<tbody.*?</tbody>", report.partition('class="footnotes"')[0], re.DOTALL)
    assert len(rows) == len(table.rows)
    answer = re.findall(r'<p class="answer">.*?</p>', report)
    # The page ends a row with a button, so the rows of unfolded loads are compared one by one.
    for part in [*answer, *(line for row in rows for line in row.split("</tr>"))]:
        assert words_of(part) in screen
    assert all(words_of(each.detail) in shown for each in table.caveats)
    figures = [json.loads(each.to_json())["data"] for each in graphs(page).values()]
    assert plotted(report) == list(map(numbers_of, figures))


def assert_in_latex(table: TextTable, latex: str) -> None:
    def signs(text: str) -> list[str]:
        spelled = "".join(IN_LATEX.get(each, each) for each in text)
        return sorted(re.findall(r"\\[a-z]+|[\d.]+|--|overloaded|\?", spelled.replace(",", "")))

    body, notes = latex.partition(r"\midrule")[2].split(r"\bottomrule")
    for row, line in zip(table.rows, body.strip().splitlines(), strict=True):
        screen = " ".join(f"{each.text} {each.note} {each.remark}" for each in row.cells)
        assert signs(re.sub(r"\\parbox.*?raggedright|\\strut", "", line)) == signs(screen)
    printed = [line for line in notes.splitlines() if r"\footnotesize" in line]
    for caveat in table.caveats:
        first_words = re.match(r"[\w -]*\w", caveat.label.lower())
        assert any(first_words[0] in line.lower() for line in printed)
        assert " ".join(caveat.detail.split()) in notes


def assert_in_csv(table: TextTable, csv: str) -> None:
    frame = pd.read_csv(StringIO(csv))
    for row, (_, found) in zip(table.rows, frame.iterrows(), strict=True):
        ratios = found.filter(regex="vs_(protocol|first)$").dropna()
        for column, cell in zip(table.columns, row.cells, strict=True):
            number = re.search(r"\d[\d,.]*", cell.text)
            if column.role == "limit":
                assert cell.text == found["limited_by_text"]
            elif column.measure and number:
                assert number[0] == format_three_digits(found[column.measure])
                marks = set(cell.text) & set("≥≤~†")
                assert marks <= set(str(found[f"{column.measure}_marks"]))
            elif column.measure:
                assert pd.isna(found[column.measure])
            elif column.role == "ratio" and number:
                bounds: Any = ("exact", "at least", "at most")
                assert number[0] in [times_text(r, bound) for r in ratios for bound in bounds]
    notes = "; ".join(frame["notes"].dropna())
    for label in sorted({each.label for each in table.caveats}, key=len, reverse=True):
        assert label in notes
        notes = notes.replace(label, "")
    assert not re.search(r"\w", notes), "a note is not on the screen"


@pytest.mark.system
@pytest.mark.parametrize(("folder", "baseline"), SWEEPS)
def test_exports_have_the_numbers_marks_and_reasons_of_the_screen(
    draw: Draw, index: ResultIndex, folder: str, baseline: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    view = drawn_view(draw, folder, baseline)
    assert SweepView.parse(view.query) == view
    shown, files = shown_at(index, view.query), exported(index, view.query)
    page, table = [results.layout(index, view.query), *cards_at(index, view.query)], shown.texts()
    assert_in_report(table, page, files["Report (HTML)"])
    assert_in_latex(table, files["Table (LaTeX)"])
    assert_in_csv(table, files["Table (CSV)"])

    names: dict[str, Any] = {}
    exec(table_code(shown), names)  # noqa: S102 # This is what is tested.
    assert to_csv(names["table"]) == files["Table (CSV)"]
    assert traces(drawn_by_code(page, monkeypatch)) == traces(graphs(page))


@pytest.mark.system
def test_the_links_of_a_comparison_change_only_its_sweeps(draw: Draw, index: ResultIndex) -> None:
    query = drawn_view(draw, "limit", "peaks").query
    view, found = shown_at(index, query).view, links(results.layout(index, query))
    for text, (folder, baseline) in {
        "Swap": ("peaks", "limit"),
        "Stop comparing": ("limit", ""),
    }.items():
        linked = SweepView.parse(found[text][0].removeprefix("/"))
        assert linked == replace(view, folder=folder, baseline=baseline)
        assert (linked.at, linked.numbers) == (SweepView.parse(query).at, view.numbers)
