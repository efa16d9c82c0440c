"""A caveat appears once: as a tag, on a heading, or in its cells."""

import re
import shlex
from pathlib import Path

import pandas as pd
import pytest

from dashboards.export import captions
from dashboards.export.tables import latex_with_notes
from dashboards.report import suite_report
from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.comparison_table.marks import BY_SERIOUSNESS
from experiments.analysis.estimates.cell import WARNED
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.suite.overrides import from_texts
from experiments.text.caveats import Scope
from experiments.text.result_table import unstated_warnings
from tests.support.facts import numbers
from tests.support.results.folders import write_results
from tests.support.results.table_texts import printed, texts_of
from tests.support.sweeps import context_of, missed_peaks, speedup_by_hosts, sweep_of, without_noise

PAIR = without_noise(sweep_of(speedup_by_hosts)).assign(in_flight=1.0, clients=3)
BY_SCOPE = {
    Scope.SWEEP: PAIR.assign(warmup_s=0.0),
    Scope.COLUMN: PAIR.assign(completed=500.0),
    Scope.CELL: PAIR.assign(completed=[500.0, 5000.0]),
}


def marks(runs: pd.DataFrame) -> tuple[list[str], list[str]]:
    """Return the marks of each marked heading, and of each marked cell."""
    texts = texts_of(runs)
    headings = [column.heading.text for column in texts.columns]
    cells = [cell.text for row in texts.rows for cell in row.cells]
    return marks_in(headings), marks_in(cells)


def marks_in(texts: list[str]) -> list[str]:
    return [*filter(None, (re.sub(f"[^{''.join(BY_SERIOUSNESS)}]", "", text) for text in texts))]


@pytest.mark.parametrize(
    ("scope", "expected"),
    [(Scope.SWEEP, ([], [])), (Scope.COLUMN, ([WARNED], [])), (Scope.CELL, ([], [WARNED]))],
)
def test_a_caveat_is_marked_only_at_its_scope(scope: Scope, expected: object) -> None:
    assert [each.scope for each in texts_of(BY_SCOPE[scope]).caveats] == [scope]
    assert marks(BY_SCOPE[scope]) == expected


@pytest.mark.system
@pytest.mark.parametrize("scope", Scope)
def test_the_terminal_and_the_paper_state_a_caveat_once(scope: Scope) -> None:
    runs = BY_SCOPE[scope]
    sweep, (caveat,) = Sweep(runs, NO_SUITE), texts_of(runs).caveats
    terminal = printed(runs, 300)
    for view in (terminal, captions.of_table(sweep), latex_with_notes(sweep, sweep.table())):
        assert (view.lower().count(caveat.label), view.count(caveat.detail)) == (1, 1)
    assert terminal.count(f"{caveat.fix.options}\n") == 1
    assert unstated_warnings(sweep).empty


@pytest.mark.long
def test_the_report_gives_each_fix_once(tmp_path: Path) -> None:
    write_results(tmp_path, PAIR.assign(warmup_s=0.0, completed=500.0))
    page = suite_report.render_folder(tmp_path)
    assert (page.count("--set warmup_s="), page.count("--set duration_s=")) == (1, 1)


def test_a_cell_shows_its_most_serious_mark_and_the_frame_keeps_all() -> None:
    runs = missed_peaks(PAIR, "protocol == 'spaxos'").assign(loading_share=[0.0, 0.5], clients=100)
    assert marks(runs) == ([], [AT_LEAST, AT_LEAST, WARNED, WARNED])
    assert as_frame(Sweep(runs, NO_SUITE).table())["throughput_rps_marks"][1] == AT_LEAST + WARNED


def test_a_dagger_on_the_heading_does_not_hide_another_warning_in_a_cell() -> None:
    texts = texts_of(PAIR.assign(completed=500.0, loading_share=[0.0, 0.5]))
    assert WARNED in texts.columns[-1].heading.text
    assert [WARNED in row.cells[-1].text for row in texts.rows] == [False, True]


def test_warnings_share_one_footnote_with_one_fix() -> None:
    (note,) = texts_of(PAIR.assign(completed=500.0, loading_share=[0.0, 0.5])).footnotes
    assert note.fix.change.keys() == {"warmup_s", "duration_s"}


def test_a_search_is_not_proposed_after_a_search() -> None:
    assert not any(each.fix for each in texts_of(missed_peaks(PAIR, "clients > 0")).caveats)


def test_a_missed_compaction_proposes_whole_cycles() -> None:
    (caveat,) = texts_of(PAIR.assign(compaction_cycle_s=16.0)).caveats
    assert caveat.fix.change == {"duration_s": 3 * 16}
    assert not texts_of(PAIR.assign(compaction_cycle_s=16.0, **caveat.fix.change)).caveats


def test_an_imprecise_p99_has_its_interval_beside_it() -> None:
    runs = PAIR.assign(
        run_length="until_steady", latency_ms_p99=200.0, p99_interval_share=[0.25, 0.05]
    )
    assert [numbers(row.cells[-1].note) for row in texts_of(runs).rows] == [["160", "250"], []]
    sweep = Sweep(runs, NO_SUITE)
    assert "(160--250)" in latex_with_notes(sweep, sweep.table())
    frame = as_frame(sweep.table())
    assert frame.loc[0, ["latency_ms_p99_low", "p99_interval_share"]].tolist() == [200, 0.25]


def test_a_p99_interval_uses_its_stored_ends_or_starts_at_the_median() -> None:
    runs = PAIR.assign(
        run_length="until_steady",
        latency_ms_p50=120.0,
        latency_ms_p99=200.0,
        p99_interval_share=3.0,
        p99_interval_low_ms=[190, float("nan")],
        p99_interval_high_ms=[900, float("nan")],
    )
    shown = [numbers(row.cells[-1].note) for row in texts_of(runs).rows]
    assert shown == [["190", "900"], ["120", "800"]]


def test_the_stored_ends_decide_whether_a_p99_shows_its_interval() -> None:
    runs = PAIR.assign(
        run_length="until_steady",
        latency_ms_p99=200.0,
        p99_interval_share=[0.05, 0.25],
        p99_interval_low_ms=190.0,
        p99_interval_high_ms=[260.0, 210.0],
    )
    assert [numbers(row.cells[-1].note) for row in texts_of(runs).rows] == [["190", "260"], []]


def test_a_fix_extends_an_axis_instead_of_replacing_it() -> None:
    axes = {"replicas": [3, 5], "arrival_rate_rps": [100.0, 200.0]}
    runs = without_noise(sweep_of(**axes)).assign(limited_by="offered rate")
    texts = texts_of(runs, context=context_of(axes=axes, measure="throughput_rps"))
    (fix,) = (each.fix for each in texts.footnotes if each.mark == AT_LEAST)
    _, setting = shlex.split(fix.options)
    assert from_texts([setting]) == {"arrival_rate_rps": [100, 200, 400]}


def test_an_unfolded_load_keeps_the_mark_of_its_heading() -> None:
    runs = without_noise(sweep_of(speedup_by_hosts, replicas=[3, 5], clients=[10, 100]))
    runs = runs.assign(in_flight=1.0, completed=50.0 * runs["clients"])
    row = texts_of(runs).rows[0]
    assert [WARNED in each.cells[-1].text for each in (row, *row.loads)] == [False, True, False]
