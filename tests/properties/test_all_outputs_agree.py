"""First screen, report, dashboard, LaTeX, CSV, `compare` and `tune` show one marked estimate."""

import io
import re
from pathlib import Path

import pandas as pd
import pytest

from actors.notation.formatting import MISSING_VALUE, format_significant, format_three_digits
from dashboards.app.pages.runs import table as runs_page
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.export.tables import latex_with_notes
from dashboards.report.run_table import run_table
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.analysis.estimates.points import summarise
from experiments.analysis.regressions import compare
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.runner.tuning import TuningTrial
from experiments.suite.run_config import RunConfig
from experiments.text.text_table import text_table_of
from paxoscope._results import Results
from tests.properties.drawn import Draw, brief, stored

P99 = "latency_ms_p99"


def shown(results: Results) -> dict[str, str]:
    """Return the 99th percentile of a single point in each output, as plain text."""
    runs, index, name = results.runs, ResultIndex(results.folder.parent), [results.folder.name]
    sweep = Sweep(runs, SweepContext.read(results.folder), results.folder)
    table = sweep.table(measure="throughput_rps")  # A latency table has one row per region.
    first_screen = text_table_of(sweep, table, 1)
    at = [column.measure for column in first_screen.columns].index(P99)
    report = run_table(runs, results.warnings, sweep.context)
    rows = runs_page.table_rows(index, name)
    columns = runs_page.columns(index, RunsState(tuple(name)))
    csv = pd.read_csv(io.StringIO(runs_page.as_text(rows, columns, "csv"))).iloc[0]
    texts = {
        "first screen": first_screen.rows[0].cells[at].text,
        "report": dict(zip(report.heads, report.rows[0], strict=True))["p99 (ms)"],
        "dashboard": rows[0][f"{P99}_text"],
        "its LaTeX": _cell(runs_page.as_text(rows, columns, "tex"), "p99"),
        "its CSV": AT_LEAST * bool(csv.get("p99 (ms), is lower bound"))
        + format_significant(csv["p99 (ms)"]),
        "paper": _cell(latex_with_notes(sweep, table), "Latency p99|99th percentile latency"),
        "compare": compare(sweep, sweep)[f"{P99}_b_text"][0],
    }
    return {name: _plain(text, csv["p99 (ms)"]) for name, text in texts.items()}


def _cell(latex: str, title: str) -> str:
    """Return the cell of a table with one row whose title has a pattern; "" if there is none."""
    lines = latex.partition(r"\bottomrule")[0].splitlines()
    heads = re.sub(r"\\multicolumn\{2\}\{c\}(\{.*?\})", r"\1 & ", lines[2]).split("&")
    cells = zip(heads, lines[-1].removesuffix(r"\\").split("&"), strict=False)
    return next((cell for head, cell in cells if re.fullmatch(title, head.strip(" {}\\"))), "")


def _plain(text: str, unrounded_ms: float) -> str:
    """Return a cell's mark and number, with the three digits of the first screen."""
    median = re.sub(r"[\s,]", "", text.partition("(")[0]).replace(r"\geq", AT_LEAST)
    if not (number := re.search(r"\d[\d.]*", median)):
        return MISSING_VALUE
    digits = format_significant(float(number[0]))
    if digits == format_significant(unrounded_ms):
        digits = format_three_digits(
            unrounded_ms
        )  # Rounding the text again would turn 1,165.2 into 1,160.
    return AT_LEAST * (AT_LEAST in median) + digits


@pytest.mark.system
def test_all_outputs_agree(draw: Draw, tmp_path: Path) -> None:
    settings = brief(draw) | {"jitter_ms": draw.choice((0, 2))}
    _, results = stored(tmp_path / "laws", settings, draw.choice((1, 3)))
    if results and results.runs[P99].notna().all():
        texts = shown(results)
        assert len({*texts.values()}) == 1, texts
        (point,) = summarise([results.runs.to_dict("records")])
        is_known = texts["first screen"][0].isdigit()
        assert TuningTrial({}, 1.0, point[P99], point, RunConfig()).is_within(1e6) == is_known


@pytest.mark.long
def test_every_output_marks_a_lower_bound(tmp_path: Path) -> None:
    load = {"network_delay_ms": 5, "clients": 3, "warmup_s": 0.3, "duration_s": 1.5}
    outage = {"faults": "0.3 pause host 0; 0.3 pause host 1", "cooldown_s": 0.3}
    assert {*shown(stored(tmp_path / "laws", load | outage)[1]).values()} == {f"{AT_LEAST}1,530"}


@pytest.mark.system
def test_the_map_and_the_table_have_the_same_ties(draw: Draw, tmp_path: Path) -> None:
    places = draw.sample(["ireland", "tokyo", "virginia", "oregon"], 3)
    a, b, c = places
    ab, ac, bc = (draw.between(50, 100) for _ in places)
    regions = f"{a} {b} {ab}, {a} {c} {ac}, {b} {c} {bc}"
    base = {"regions": regions, "network_delay_ms": 0.1, "clients": 3, "client_actors": 3}
    protocols = draw.sample(["raft", "jpaxos", "spaxos", "mencius"], 2)
    _, results = stored(tmp_path, base | {"warmup_s": 1}, axes={"protocol": protocols})
    labels = [each.text for each in results.figure("latency_map").layout.annotations]
    clear = results.table()["vs_protocol_direction"].isin(["better", "worse"])
    assert clear.sum() == 3 - sum("tie" in text or "inconclusive" in text for text in labels)
