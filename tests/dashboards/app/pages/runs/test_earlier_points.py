"""The copied commands also repeat the points of a folder's earlier suites, and add none."""

import shlex
from itertools import pairwise, product
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from dashboards.app.pages.runs.command import commands
from dashboards.app.pages.runs.figure_menu import Selection
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from experiments.suite import Suite, expand, load_suite
from tests.support.records import change_record
from tests.support.results.folders import write_results
from tests.support.sweeps import at_equal_load, sweep_of

PROTOCOLS = ["jpaxos", "spaxos"]
KEYS = ["protocol", "clients", "window"]
LAST = Suite(name="mine", axes={"protocol": [*PROTOCOLS], "clients": [10, 100]})


def suites_for(root: Path, earlier: pd.DataFrame, selected: str) -> list[Suite]:
    """Return what the commands run for some points, after `LAST` has followed `earlier` runs."""
    last = sweep_of(clients=[10, 100], window=[2])
    earlier = earlier.assign(run_id="earlier-" + earlier["run_id"])
    write_results(root / "mine", pd.concat([earlier, last], ignore_index=True), LAST)
    change_record(root / "mine", asked=frozenset(last["run_id"]), for_importer={})
    results, state = ResultIndex(root), RunsState(folders=("mine",))
    ids = results.points(state.folders).query(selected).index
    lines = map(shlex.split, commands(Selection.of(results, state, ids)).splitlines())
    return [
        load_suite(words[2], [value for option, value in pairwise(words) if option == "--set"])
        for words in lines
    ]


@pytest.mark.system
@pytest.mark.parametrize(
    ("selected", "loads", "count"),
    [
        ("clients > 0", [(10, 2), (100, 2), (10, 7), (500, 7)], 2),
        ("window == 7", [(10, 7), (500, 7)], 1),
        ("clients == 500", [(500, 7)], 1),
        ("clients == 10", [(10, 2), (10, 7)], 2),
    ],
)
def test_the_commands_plan_exactly_the_selected_points(
    tmp_path: Path, selected: str, loads: list[Any], count: int
) -> None:
    suites = suites_for(tmp_path, sweep_of(clients=[10, 500], window=[7]), selected)
    runs = [run.config for suite in suites for run in expand(suite)]
    planned = {tuple(getattr(run, key) for key in KEYS) for run in runs}
    assert planned == {(protocol, *load) for protocol, load in product(PROTOCOLS, loads)}
    assert len(suites) == count


@pytest.mark.system
@pytest.mark.parametrize(("rates", "asked"), [(">= 0", None), ("== 100", 100)])
def test_an_earlier_curve_is_searched_again(tmp_path: Path, rates: str, asked: int | None) -> None:
    curves = at_equal_load(sweep_of(), lambda **_: {100: 10.0, 200: 10.0})
    curves["profile"] = "ethernet-100mbit"  # A simulated peak needs limits.
    (suite,) = suites_for(tmp_path, curves, f"peak_role != '' and arrival_rate_rps {rates}")
    assert (suite.load, suite.axes) == ("auto", {"protocol": PROTOCOLS})
    assert suite.base.get("arrival_rate_rps") == asked
    assert "clients" not in suite.base
