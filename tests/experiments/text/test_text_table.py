"""The table as text: each mark has one footnote, and a row names what its speedup costs."""

import math
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.estimates.cell import WARNED
from experiments.analysis.estimates.estimate import AT_LEAST, AT_MOST
from experiments.analysis.estimates.ratio import INCONCLUSIVE, TIE
from tests.support.facts import numbers
from tests.support.results.table_texts import printed, texts_of
from tests.support.sweeps import (
    at_equal_load,
    below_peak,
    missed_peaks,
    speedup_by_hosts,
    sweep_of,
    with_price,
    without_noise,
)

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


def test_each_cell_knows_its_point_and_an_unfolded_row_begins_with_its_load() -> None:
    texts = texts_of(at_equal_load(sweep_of(speedup_by_hosts), with_price))
    row = texts.rows[1]
    for column, cell in zip(texts.columns[1:], row.cells[1:], strict=True):
        assert [f"{cell.point['arrival_rate_rps']:g}"] == (numbers(column.group) or ["0"])
    assert [numbers(each.cells[0].text) for each in row.loads[:-1]] == [["100"], ["250"], ["500"]]


def test_a_busy_resource_is_named_even_if_the_offered_rate_was_met() -> None:
    runs = sweep_of(arrival_rate_rps=[1000.0]).assign(limited_by="offered rate")
    texts = texts_of(runs.assign(busiest_resource="disk of the leader", busiest_share=[0.99, 0.5]))
    at = [column.role for column in texts.columns].index("limit")
    cells = [row.cells[at] for row in texts.rows]
    assert ["disk" in each.text for each in cells] == [True, False]
    assert [numbers(each.note) for each in cells] == [["99%"], ["50%"]]


def repeated(*prices: float) -> pd.DataFrame:
    """Return a repeat of the same peaks for each ratio of the median latencies."""
    peaks = sweep_of(speedup_by_hosts, repeat=range(len(prices)))
    return at_equal_load(
        peaks,
        lambda protocol, repeat, **_: {100: 10.0 * (prices[repeat] if protocol == "spaxos" else 1)},
    )


def test_a_ratio_has_the_range_of_its_repeats_also_in_a_narrow_terminal() -> None:
    runs = repeated(1.31, 1.25, 1.36)
    notes = [numbers(cell.note) for cell in texts_of(runs).rows[1].cells if cell.note]
    assert notes == [["1.25", "1.36"]]
    assert {"1.25", "1.36"} <= set(numbers(printed(runs, 80)))


def test_the_table_says_what_its_intervals_are_and_whether_the_repeats_agree() -> None:
    runs = repeated(1.3, 1.4)
    assert "same throughput" in texts_of(runs).about_repeats
    unequal = runs.assign(throughput_rps=runs["throughput_rps"] + runs["repeat"])
    assert "same" not in texts_of(unequal).about_repeats
    assert numbers(texts_of(repeated(*[1.3] * 9)).about_repeats) == ["95%"]
    assert not texts_of(repeated(1.3)).about_repeats
