"""`paxoscope paper` writes everything that a paper needs of a result folder."""

import re
from pathlib import Path

import pandas as pd
import plotly.graph_objects as go
import pytest

from actors.services.workloads import WORKLOADS
from dashboards.export import document, images
from experiments.suite import Suite
from tests.support.results.folders import write_results
from tests.support.results.result_set import counters_of, results_in_regions, runs_of

READS_ARE_SLOWER = {"read_ms_p50": 2.0, "write_ms_p50": 1.0}


@pytest.fixture(autouse=True)
def drawn(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """Draw empty images, and return the width of each set."""
    widths = []

    def render(figures: dict[Path, go.Figure], width_cm: float) -> dict[Path, bytes]:
        widths.append(width_cm)
        return dict.fromkeys(figures, b"")

    monkeypatch.setattr(images, "render", render)
    return widths


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    runs = runs_of()
    write_results(tmp_path / "results", runs, counters=counters_of(runs))
    return tmp_path / "results"


@pytest.mark.long
def test_the_figures_of_the_first_screen_are_among_the_files(tmp_path: Path) -> None:
    runs, tables = results_in_regions()
    runs = runs.assign(window=runs["repeat"] + 1, repeat=0, limited_by="clients")
    write_results(tmp_path, runs, **tables)
    document.write(tmp_path, tmp_path / "paper", 8.4)
    assert (tmp_path / "paper" / "throughput.pdf").exists()
    assert (tmp_path / "paper" / "latency.pdf").exists()


@pytest.mark.system
def test_latex_includes_every_figure_and_cites_every_reference(folder: Path) -> None:
    document.write(folder, folder / "paper", 8.4)
    latex = (folder / "paper" / "results.tex").read_text()
    images_in_latex = re.findall(r"\\includegraphics\{(.*)\}", latex)
    assert {path.stem for path in (folder / "paper").glob("*.pdf")} == {*images_in_latex}
    references = (folder / "paper" / "references.bib").read_text()
    assert {*re.findall(r"@\w+\{(\w+),", references)} == {*re.findall(r"\\cite\{(\w+)\}", latex)}
    assert latex.count(r"\caption") == 1 + len(images_in_latex)


@pytest.mark.long
def test_the_caption_of_the_table_names_the_protocols_that_were_run(tmp_path: Path) -> None:
    """The description of a suite does not change if its settings are overridden."""
    described = Suite(name="synthetic", description="JPaxos and S-Paxos under growing load")
    write_results(tmp_path, runs_of(("jpaxos", "multipaxos"), replicas=(3, 5)), suite=described)
    document.write(tmp_path, tmp_path / "paper", 8.4)
    caption = "Throughput and latency of JPaxos and MultiPaxos. Setup: 3 or 5 hosts"
    for file in ("results.tex", "results.md"):
        text = (tmp_path / "paper" / file).read_text()
        assert caption in text
        assert "growing load" not in text


@pytest.mark.long
def test_files_are_written_again_with_their_width_once_there_are_new_results(
    folder: Path, drawn: list[float]
) -> None:
    document.write(folder, folder / "paper", 17.0)
    document.update(folder)
    assert drawn == [17.0]
    more = runs_of(repeats=4)
    write_results(folder, more, counters=counters_of(more))
    document.update(folder)
    assert drawn == [17.0, 17.0]


@pytest.mark.long
def test_a_figure_that_is_too_high_for_one_column_spans_two(
    folder: Path, drawn: list[float], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(images, "size_problem", lambda figure: "too high")
    document.write(folder, folder / "paper", 8.4)
    assert drawn == [16.8]
    assert r"\begin{figure}" not in (folder / "paper" / "results.tex").read_text()


@pytest.mark.long
def test_a_paper_about_ycsb_has_a_figure_of_throughput_and_no_lease(tmp_path: Path) -> None:
    """Record reads are slower than small updates, but that must not displace other figures."""
    runs = runs_of().assign(**WORKLOADS["ycsb-a"], workload="ycsb-a", **READS_ARE_SLOWER)
    write_results(tmp_path, runs)
    document.write(tmp_path, tmp_path / "paper", 8.4)
    drawn = {path.stem for path in (tmp_path / "paper").glob("*.pdf")}
    assert {"throughput_by_clients", "reads_and_writes"} <= drawn
    text = (tmp_path / "paper" / "results.md").read_text()
    assert "lease" not in text
    assert "leader answers" not in text


@pytest.mark.long
def test_a_sweep_of_replicas_is_drawn_by_replicas(tmp_path: Path) -> None:
    write_results(tmp_path, runs_of(replicas=(3, 5), clients=(100,)))
    document.write(tmp_path, tmp_path / "paper", 8.4)
    drawn = {path.stem for path in (tmp_path / "paper").glob("*.pdf")}
    assert drawn == {"throughput_by_replicas", "latency", "usage_of_hosts", "latency_cdf"}


@pytest.mark.long
def test_a_sweep_of_another_setting_is_drawn_along_it_as_in_the_report(tmp_path: Path) -> None:
    runs = runs_of(clients=(100,), repeats=1)
    parts = [runs.assign(window=each, run_id=runs["run_id"] + str(each)) for each in (2, 4, 8)]
    write_results(tmp_path, pd.concat(parts, ignore_index=True))
    document.write(tmp_path, tmp_path / "paper", 8.4)
    drawn = {path.stem for path in (tmp_path / "paper").glob("*.pdf")}
    assert drawn == {"throughput", "latency", "usage_of_hosts", "latency_cdf"}
    assert "Throughput vs. ordering window" in (tmp_path / "paper" / "results.md").read_text()
