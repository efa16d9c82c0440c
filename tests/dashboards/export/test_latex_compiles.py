"""pdflatex compiles the exported tables, and the document of `paxoscope paper`."""

import shutil
import subprocess
from pathlib import Path

import pytest

import paxoscope
from dashboards.app.result_index import ResultIndex
from dashboards.export import document, images
from dashboards.export.tables import shown_as_latex
from tests import released
from tests.dashboards.app.browsing import CHROMIUM
from tests.support.results.folders import write_results
from tests.support.sweeps import missed_peaks, speedup_by_hosts, sweep_of
from tests.support.views import copy_curves, shown_at

pytestmark = pytest.mark.long

VIEWS = (
    *("", "rate_rps=100", "rate_rps=200", "rate_rps=5", "p99_limit_ms=40", "p99_limit_ms=100"),
    *("rate_rps=100&percentile=p99.9", "measure=cpu_us_per_request", "measure=latency_ms_p50"),
)


@pytest.fixture(autouse=True)
def _needs_latex() -> None:
    search = ["kpsewhich", "booktabs.sty", "siunitx.sty"]
    if not shutil.which("pdflatex") or subprocess.run(search, check=False).returncode:
        pytest.skip("needs pdflatex with booktabs and siunitx")


def assert_compiles(folder: Path, body: str) -> None:
    head = r"\documentclass[twocolumn]{article}\usepackage{booktabs,graphicx,siunitx}"
    text = f"{head}\n\\begin{{document}}\n{body}\n\\end{{document}}\n"
    (folder / "main.tex").write_text(text, "utf-8")
    command = ["pdflatex", "-halt-on-error", "-interaction=nonstopmode", "main.tex"]
    ended = subprocess.run(command, cwd=folder, capture_output=True, check=False)
    assert ended.returncode == 0, ended.stdout.decode(errors="replace")[-2000:]


def test_the_table_of_any_view_compiles(tmp_path: Path) -> None:
    copy_curves(tmp_path)
    runs = sweep_of(speedup_by_hosts, case=["50% a_b & [c] #1 ~$x^2$ \\", "{2 µs} → <b>"])
    write_results(tmp_path / "marks", missed_peaks(runs, "protocol == 'spaxos'"))
    sweeps = ("peaks", "limit", "limit&baseline=peaks", "marks")
    index = ResultIndex(tmp_path)
    shown = [shown_at(index, f"folder={each}&{view}") for each in sweeps for view in VIEWS]
    assert_compiles(tmp_path, "\n".join(shown_as_latex(s.headline, s.texts()) for s in shown))


def test_the_tables_of_all_released_results_compile(tmp_path: Path) -> None:
    index, tables = ResultIndex(Path(released.__file__).parent), []
    for name in index.names():
        if not index.problem(name) and (shown := shown_at(index, f"folder={name}")).has_points:
            tables.append(shown_as_latex(shown.headline, shown.texts()))
            tables.append(paxoscope.load(index.path(name)).latex_table())
    assert len(tables) > 20
    assert_compiles(tmp_path, "\n".join(tables))


@pytest.mark.skipif(not CHROMIUM, reason="needs Chromium")
def test_the_document_for_a_paper_compiles_with_its_figures(tmp_path: Path) -> None:
    copy_curves(tmp_path)
    document.write(tmp_path / "limit", tmp_path / "paper", images.COLUMN_CM)
    assert_compiles(tmp_path / "paper", r"\input{results}")
