"""The results of a suite for programs: tables, the main finding, warnings and figures."""

from pathlib import Path

import pytest

from experiments.analysis.estimates.points import aggregate_repeats
from paxoscope._results import Results
from tests.support.results.folders import write_results
from tests.support.results.result_set import failed, runs_of


@pytest.fixture
def results(tmp_path: Path) -> Results:
    runs = runs_of(clients=(10, 100))
    write_results(tmp_path, runs)
    return Results(tmp_path, runs)


def test_points_begin_with_the_swept_settings_and_the_main_measures(results: Results) -> None:
    first = ["protocol", "replicas", "clients", "repeats"]
    rate = ["throughput_rps", "throughput_rps_low", "throughput_rps_high"]
    assert [*results.points][: len(first + rate)] == first + rate
    assert {*results.points} == {*aggregate_repeats(results.runs)}


@pytest.mark.long
def test_a_notebook_displays_results_as_their_table(
    results: Results, monkeypatch: pytest.MonkeyPatch
) -> None:
    shown = []
    monkeypatch.setattr("IPython.display.display", lambda bundle, **_: shown.append(bundle))
    results._ipython_display_()
    (bundle,) = shown
    assert bundle["text/plain"] == repr(results)
    assert "<table>" in bundle["text/html"]


@pytest.mark.system
def test_results_are_printed_as_their_finding_and_warnings(results: Results) -> None:
    *_, answer, last = str(results).splitlines()
    assert answer == results.findings.sentence
    assert last == f"12 runs in {results.folder}"
    broken = Results(results.folder, failed(results.runs, 0, safety="two values"))
    assert any(line.split()[:1] == ["error"] for line in str(broken).splitlines())
    assert "safety" in str(broken)
    assert "two values" in str(broken)


def test_only_the_chosen_runs_are_drawn(results: Results) -> None:
    chosen = results.runs[results.runs["protocol"] == "spaxos"]
    figure = Results(results.folder, chosen).figure("throughput_by_clients")
    assert {trace.name for trace in figure.data if trace.name} == {"S-Paxos"}


@pytest.mark.long
def test_the_figure_of_the_main_finding_is_the_default(results: Results) -> None:
    assert results.figure() == results.figure("throughput") == results.figure(results.figures[0])


@pytest.mark.long
def test_the_report_is_written_to_the_folder(results: Results) -> None:
    assert results.report() == results.folder / "report.html"
    assert results.report().is_file()


def test_without_valid_runs_there_is_nothing_to_show(tmp_path: Path) -> None:
    runs = failed(runs_of(("jpaxos",), clients=(10,), repeats=1), 0, outcome="Ray died")
    results = Results(tmp_path, runs)
    assert results.findings.sentence == "No run is valid, so there is nothing to compare."
    assert str(results).count("Ray died") == 1
    assert results.points.empty
    for describe in (results.figure, results.methods, results.latex_table):
        with pytest.raises(ValueError, match="no run is valid, so there is nothing to"):
            describe()
