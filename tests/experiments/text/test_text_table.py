"""The table as text: each mark has one footnote, and a row names what its speedup costs."""

import math
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.estimates.cell import WARNED
from experiments.analysis.estimates.estimate import AT_LEAST, AT_MOST
from experiments.analysis.estimates.ratio import INCONCLUSIVE, TIE
from tests.support.facts import numbers
from tests.support.results.table_texts import texts_of
from tests.support.sweeps import below_peak, missed_peaks, speedup_by_hosts, sweep_of, without_noise

BY_HOSTS = without_noise(sweep_of(speedup_by_hosts, replicas=[3, 5]))


def remarks_on_protocols(runs: pd.DataFrame) -> list[str]:
    texts = texts_of(without_noise(runs))
    at = [column.role for column in texts.columns].index("protocol")
    return [row.cells[at].remark for row in texts.rows]


@pytest.mark.parametrize(
    ("runs", "marks"),
    [
        (BY_HOSTS.query("replicas == 3"), ""),
        (BY_HOSTS, TIE),
        (missed_peaks(BY_HOSTS, "protocol == 'jpaxos'"), INCONCLUSIVE + AT_MOST + AT_LEAST + TIE),
        (BY_HOSTS.query("replicas == 3").assign(loading_share=[0.5, 0.0]), WARNED),
    ],
)
def test_each_mark_that_is_shown_has_one_footnote(runs: pd.DataFrame, marks: str) -> None:
    texts = texts_of(runs)
    shown = "".join(cell.text for row in texts.rows for cell in row.cells)
    shown += "".join(column.heading.text for column in texts.columns)
    assert "".join(note.mark for note in texts.footnotes) == marks
    assert {AT_LEAST, AT_MOST, TIE, INCONCLUSIVE, WARNED} & set(shown) == set(marks)


def test_the_search_that_a_footnote_offers_keeps_the_setting_that_was_varied() -> None:
    runs = without_noise(
        sweep_of(speedup_by_hosts, window=[1, 2], clients=[9, 99]).assign(limited_by="window")
    )
    (note,) = (each for each in texts_of(runs).footnotes if each.mark == AT_LEAST)
    assert note.fix.options == "--peak --set clients=auto"


def test_a_difference_that_may_be_noise_asks_for_repeats() -> None:
    runs = sweep_of().assign(throughput_rps=[1000.0, 1200.0], duration_s=5.0, clients=3)
    (note,) = texts_of(runs).footnotes
    assert (note.mark, note.fix.change) == (INCONCLUSIVE, {"repeats": 3})


def test_bars_are_proportional_and_further_rows_are_counted() -> None:
    texts = texts_of(BY_HOSTS, rows_max=3)
    assert ([row.bar_share for row in texts.rows], texts.further_rows) == ([0.5, 1.0, 0.25], 1)


def test_a_speedup_names_the_crashes_that_it_no_longer_tolerates() -> None:
    runs = sweep_of(protocol=["raft"], replicas=[5], groups=[1, 5]).assign(group_replicas=[0, 3])
    assert [numbers(note) for note in remarks_on_protocols(runs)] == [[], ["1", "2"]]


def test_a_peak_with_default_options_names_better_ones() -> None:
    runs = sweep_of(protocol=["jpaxos", "pigraft"], replicas=[5], egress_mbit_s=[10.0])
    notes = remarks_on_protocols(runs.assign(capacity_rps=1000.0, throughput_rps=1000.0))
    assert ["relay_groups=1" in note for note in notes] == [False, True]


@pytest.mark.parametrize("known", [{}, {"leaderless_s": 0.2, "catch_up_s": 0.5}])
def test_a_fault_shows_the_times_that_some_run_has(known: dict[str, Any]) -> None:
    runs = sweep_of(faults=["1 kill host 0"]).assign(unavailability_s=0.4, recovery_s=math.nan)
    columns = texts_of(runs.assign(**known)).columns
    assert [column.measure for column in columns if column.role in ("part", "detail")] == list(
        known
    )


def test_a_row_below_its_peak_says_how_busy_its_busiest_resource_was() -> None:
    texts = texts_of(below_peak(BY_HOSTS.query("replicas == 3"), "protocol == 'spaxos'"))
    at = [column.role for column in texts.columns].index("limit")
    assert [numbers(row.cells[at].note) for row in texts.rows] == [[], ["60%"]]


def test_a_run_until_steady_is_not_named_after_its_unused_duration() -> None:
    runs = sweep_of(protocol=["raft"], duration_s=[5.0, 40.0])
    texts = texts_of(runs.assign(run_length=["until_steady", "fixed"]))
    assert [numbers(row.cells[0].text) for row in texts.rows] == [[], ["40"]]
