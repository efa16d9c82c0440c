"""A sweep's views share its analysis and its stored tables."""

import pandas as pd

from experiments.analysis import OperatingPoint, StoredTable, Sweep
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.sweeps import at_equal_load, sweep_of, with_price


def test_each_run_is_read_once_and_only_when_it_is_needed() -> None:
    read_ids: list[str] = []

    def read(runs: pd.DataFrame) -> pd.DataFrame:
        read_ids.extend(runs["run_id"])
        return pd.DataFrame({"run_id": runs["run_id"].repeat(2), "value": 1.0})

    table, runs = StoredTable(read), pd.DataFrame({"run_id": ["a", "b", "c", "d"]})
    assert table.rows(runs[:2])["run_id"].tolist() == ["a", "a", "b", "b"]
    assert table.rows(runs[1:3])["run_id"].tolist() == ["b", "b", "c", "c"]
    assert read_ids == ["a", "b", "c"]


def test_a_run_that_a_figure_shows_twice_has_its_rows_once() -> None:
    """A protocol's reference rate can also be its highest steady rate."""
    table = StoredTable(lambda runs: runs.assign(samples=100))
    assert table.rows(pd.DataFrame({"run_id": ["a", "b", "a"]}))["samples"].sum() == 200


def test_views_share_what_is_derived_once_but_keep_their_own_operating_points() -> None:
    sweep, calls = Sweep(at_equal_load(sweep_of(), with_price), NO_SUITE), []
    chosen = OperatingPoint(rate_rps=100), OperatingPoint(rate_rps=250), OperatingPoint()
    first = sweep.at(chosen[0])
    views = first, first.at(chosen[1]), first.at(chosen[2])
    derive = calls.append
    for each in (*views, sweep):
        each.once(derive)
    assert len(calls) == 1
    assert tuple(view.table().operating_point for view in views) == chosen
    assert sweep.context.chosen_point is None
