"""Names that users choose are shown unchanged in figures, reports and exported tables."""

import codecs
import csv
import io
import re
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pandas as pd
import plotly.graph_objects as go
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from markdown_it import MarkdownIt

from dashboards.app.figure_table import figure_to_table, to_csv
from dashboards.export.tables import to_latex, to_markdown
from dashboards.figures.drawing.layout import View
from dashboards.figures.latency import latency_by_region
from dashboards.figures.throughput import throughput_by_clients, throughput_by_workload
from dashboards.figures.time_series.faults import runs_with_faults
from dashboards.figures.tuning import ablation
from dashboards.report import html, shown_sweep, suite_report
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.text.markup import figure_text, plain_text, shorten, shorten_apart
from tests.support.results.folders import write_results
from tests.support.results.result_set import results_with_faults, runs_of

AWKWARD = (
    *("x [/]", "load [low]", "load [high]", "[low] first", "* star", "<b>", "</script>", "a<br>b"),
    *(
        "a&b",
        "&lt;",
        "&quot;",
        "$x$",
        "$x",
        "50%",
        "%{y}",
        "us_east",
        "\\",
        "\\\\",
        "{}",
        "{{ x }}",
    ),
    *('"', "'", "`", "a--b", "~", "^", "#1", "|", "10", "2026-01-01", "=1+1", "-x", "x" * 300),
    *("\N{RIGHT-TO-LEFT MARK}", "\N{RIGHT-TO-LEFT OVERRIDE}abc", "\N{HEBREW LETTER ALEF} 1", "µ±…"),
)
"""Each means something in Plotly, HTML, TeX, LaTeX, Rich, a template or a spreadsheet."""

names = st.sampled_from(AWKWARD) | st.text(st.characters(exclude_categories=["C", "Z"]), min_size=1)

# --- How each markup language renders text ------------------------------------------------------


def drawn(text: str) -> str:
    """Return what Plotly draws, by `svg_text_utils.js` of Plotly 3 with MathJax."""
    assert not re.search(r"\$[^$]*\$", text), "drawn as a formula"
    assert "%{" not in text, "replaced by a value"
    parts = re.split(r"(<[^<>]*>)", text)  # Tags that it does not know are left out.
    return "".join(re.sub(r"&(#\d+|#x[\da-fA-F]+|[a-z]+);", _entity, each) for each in parts[::2])


def _entity(found: re.Match[str]) -> str:
    known = {"amp": "&", "lt": "<", "gt": ">", "nbsp": "\xa0", "plusmn": "±", "mu": "µ"}
    name = found[1]
    return chr(int(name[1:])) if name[0] == "#" else known.get(name, found[0])


def typeset(cell: str) -> str:
    """Return what LaTeX prints for a cell of a table."""
    assert not re.match(r"\s*[\[*]", cell), "read as an option of the end of the row before"
    symbols = {"backslash": "\\", "asciitilde": "~", "asciicircum": "^"}
    symbols |= {"less": "<", "greater": ">", "bar": "|"}
    token = r"\\text(\w+)\{\}|\\([#$%&_{}])|\{([\[*])\}|(\{\})|([^\\#$%&_{}~^<>|])"
    tokens = [*re.finditer(token, cell)]
    assert "".join(each[0] for each in tokens) == cell, f"LaTeX would not print this: {cell}"
    return "".join(
        symbols[each[1]] if each[1] else each[2] or each[3] or each[5] or "" for each in tokens
    )


class Words(HTMLParser):
    """Collects the tags and the words of a page."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.words: list[str] = []
        self.feed(page)

    def handle_starttag(self, tag: str, _: Any) -> None:
        self.tags.append(tag)

    def handle_data(self, data: str) -> None:
        self.words.append(data)


def visible(text: str) -> str:
    """Return a text without the characters that only set its direction."""
    return re.sub("[\u200e\u200f\u202a-\u202e\u2066-\u2069]", "", text)


# --- Each language ------------------------------------------------------------------------------


@given(names)
def test_a_figure_shows_a_text_unchanged(name: str) -> None:
    assert visible(drawn(figure_text(name))) == visible(name)
    assert plain_text(f"<b>{figure_text(name)}</b>") == name


@given(names)
def test_latex_prints_a_text_unchanged(name: str) -> None:
    table = to_latex(pd.DataFrame({name: [name], "no name": [0.5]}))
    head, body = re.findall(r"^(.*) & .* \\\\$", table, flags=re.MULTILINE)
    assert typeset(head) == typeset(body) == visible(name)


@given(names)
@example("\N{RIGHT-TO-LEFT MARK}")
@example("x")
def test_markdown_shows_a_text_unchanged(name: str) -> None:
    table = to_markdown(pd.DataFrame({name: [name], "no name": [0.5]}))
    page = MarkdownIt("gfm-like", {"linkify": False}).render(table)
    head, _, body, _ = re.findall(r"<t[hd]\b.*", page)
    assert "".join(Words(head).words) == "".join(Words(body).words) == visible(name)
    assert {*Words(page).tags} == {"table", "thead", "tbody", "tr", "th", "td"}


def test_a_long_text_keeps_both_ends() -> None:
    assert shorten("load of the first region, low", 12) == "load \u2026n, low"
    assert shorten("a\n b") == "a b"


# --- Whole outputs ------------------------------------------------------------------------------


def texts_in(figure: go.Figure) -> Iterator[str]:
    """Yield the texts of a figure that Plotly draws. Measures have placeholders of their own."""
    parts: list[Any] = [figure.to_dict()["data"], figure.to_dict()["layout"]]
    while parts:
        part = parts.pop()
        if isinstance(part, str):
            yield re.sub(r"%\{[xy]:[^}]*\}", "", part)
        elif isinstance(part, dict):
            parts += [value for key, value in part.items() if key not in {"template", "meta"}]
        elif isinstance(part, (list, tuple)) or hasattr(part, "tolist"):
            parts += list(part)


def figures(one: str, other: str) -> Iterator[go.Figure]:
    """Yield figures with two names as cases, as protocols, and as regions."""
    runs = pd.concat([runs_of(clients=(10,), repeats=1).assign(case=name) for name in (one, other)])
    points = aggregate_repeats(runs.reset_index(drop=True))
    yield throughput_by_clients(points.assign(protocol=points["protocol"].replace("spaxos", one)))
    yield ablation(points)
    workloads = points["case"].map({one: "ycsb-a", other: "ycsb-b"})
    yield throughput_by_workload(points.assign(workload=workloads))
    faulty = results_with_faults("2 kill host leader")
    protocols = faulty.runs["protocol"].map({"jpaxos": one, "spaxos": other})
    yield runs_with_faults(faulty.runs.assign(protocol=protocols), *faulty[1:])
    measures = [f"latency_ms_{key}{end}" for key in ("p50", "p99") for end in ("", "_low", "_high")]
    regions = pd.DataFrame({"region": [one, other], "protocol": "jpaxos", "replicas": 3, "run": ""})
    yield latency_by_region(regions.assign(repeats=1, **dict.fromkeys(measures, 1.0)))


@pytest.mark.system
@pytest.mark.parametrize("at", range(0, len(AWKWARD) - 1, 2))
@pytest.mark.sampled(every=15, first=4)
def test_figures_show_names_unchanged(at: int) -> None:
    for figure in figures(*AWKWARD[at : at + 2]):
        shown = {visible(drawn(text)) for text in texts_in(figure)}
        for name in AWKWARD[at : at + 2]:
            assert any(visible(shorten(name)) in text for text in shown), (name, shown)


@pytest.mark.system
def test_names_get_separate_ticks_even_if_they_begin_and_end_alike() -> None:
    """Plotly would also put numbers at their distance, not side by side."""
    long = ["x" * 30 + middle + "x" * 30 for middle in "abc"]
    for names in (["10", "20", "1000"], ["load [low]", "load [high]", "load"], long):
        tables = [runs_of(clients=(10,), repeats=1).assign(case=name) for name in names]
        axis = ablation(aggregate_repeats(pd.concat(tables, ignore_index=True))).layout.xaxis
        assert (axis.type, len({*axis.categoryarray})) == ("category", 3)


@pytest.mark.long
def test_an_exported_figure_has_the_names_of_users() -> None:
    short = [name for name in AWKWARD if len(name) < 20]
    tables = [runs_of(("jpaxos",), clients=(10,), repeats=1).assign(case=name) for name in short]
    points = aggregate_repeats(pd.concat(tables, ignore_index=True))
    figure = throughput_by_clients(points, View(columns="case"))
    download = to_csv(figure_to_table(figure.to_dict())).encode()
    assert download.startswith(codecs.BOM_UTF8)
    rows = [*csv.DictReader(io.StringIO(download.decode("utf-8-sig")))]
    shown = {row["panel"].removeprefix("'") for row in rows}
    assert {name.removeprefix("'") for name in short if name == visible(name)} <= shown


@pytest.mark.long
def test_a_report_shows_names_unchanged(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shown_sweep, "further_figures", lambda *_: [])
    monkeypatch.setattr(html, "embed_figure", lambda _: "")
    pages = []
    for number, names in enumerate((AWKWARD, [f"name {at}" for at in range(len(AWKWARD))])):
        tables = [
            runs_of(clients=(10,), repeats=1).assign(case=name, suite=names[0], os=names[1])
            for name in names
        ]
        runs = pd.concat(tables, ignore_index=True)
        folder = tmp_path / str(number)
        write_results(folder, runs.assign(run_id=runs.index.astype(str)))
        pages.append(Words(suite_report.render_folder(folder)))
    assert {name for name in AWKWARD if name == visible(name)} <= {*pages[0].words}
    assert pages[0].tags == pages[1].tags


@given(st.lists(st.text("ab ", max_size=30), max_size=4, unique_by=lambda x: tuple(x.split())))
def test_shortened_names_keep_their_difference(middles: list[str]) -> None:
    names = [f"a long name with {each} in its middle and a long end" for each in middles]
    assert len(set(shorten_apart(names, 24))) == len(names)
