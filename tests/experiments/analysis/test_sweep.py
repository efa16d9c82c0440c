"""If a folder has runs from several versions of a suite, only the last version counts."""

import math
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.regions import latency_by_region
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from experiments.errors import InputError
from experiments.schema.measures import P99
from experiments.suite import Suite
from tests.support.results.folders import write_results
from tests.support.results.result_set import results_in_regions
from tests.support.sweeps import context_of, sweep_of

BOTH = ["jpaxos", "spaxos"]


def after(folder: Path, runs: pd.DataFrame, **axes: Any) -> Sweep:
    """Return the sweep of `runs`, in a folder whose last suite has these axes."""
    base = {"clients": 100, "warmup_s": 2.0, "duration_s": 1.0}
    write_results(folder, runs, Suite(name="synthetic", base=base, axes=axes))
    return Sweep.read(folder)


@pytest.mark.parametrize(
    ("protocols", "replicas"),
    [(BOTH, [5]), (["spaxos"], [5, 7])],
)
def test_the_settings_that_were_run_last_count_with_all_protocols(
    tmp_path: Path, protocols: list[str], replicas: list[int]
) -> None:
    sweep = after(tmp_path, sweep_of(replicas=[3, 5, 7]), protocol=protocols, replicas=replicas)
    assert (set(sweep.points["replicas"]), len(sweep.points)) == (set(replicas), 2 * len(replicas))


def test_a_single_point_is_compared_with_all_earlier_ones(tmp_path: Path) -> None:
    sweep = after(tmp_path, sweep_of(protocol=["jpaxos"], replicas=[3, 5]), replicas=[5])
    assert len(sweep.points) == 2


def test_all_runs_count_if_the_latest_ones_failed(tmp_path: Path) -> None:
    runs = sweep_of(replicas=[3, 5]).assign(outcome=["ok", "error"] * 2)
    assert set(after(tmp_path, runs, protocol=BOTH, replicas=[5]).points["replicas"]) == {3}


@pytest.mark.system
def test_after_tuning_each_protocol_has_its_best_trial_within_the_bound(tmp_path: Path) -> None:
    def results(protocol: str, window: int) -> dict[str, Any]:
        return {"throughput_rps": window, "latency_ms_p99": window * (1 + (protocol == "jpaxos"))}

    runs = sweep_of(results, window=range(1, 13))
    (tmp_path / "suite.toml").write_text("p99_ms_max = 10")
    rows = Sweep(runs, SweepContext.read(tmp_path), tmp_path).table().rows
    assert [(row.protocol, row.highest["window"]) for row in rows] == [
        ("jpaxos", 5),
        ("spaxos", 10),
    ]
    assert rows[1].baseline is rows[0]
    (tmp_path / "suite.toml").write_text("p99_ms_max = 0.5")
    with pytest.raises(InputError, match=r"0\.5 ms"):
        Sweep(runs, SweepContext.read(tmp_path), tmp_path).table()


@pytest.mark.system
def test_each_region_has_its_own_latencies_and_its_own_winner(tmp_path: Path) -> None:
    runs, tables = results_in_regions()
    write_results(tmp_path, runs, **tables)
    table = Sweep(runs, SweepContext.read(tmp_path), tmp_path).table()
    ratios = {row.settings["region"]: table.against_protocol(row) for row in table.rows}
    assert [(name, each.verdict.name) for name, each in ratios.items()] == [
        ("paris", "WORSE"),
        ("tokyo", "BETTER"),
    ]


@pytest.mark.parametrize(
    "earlier",
    [{"run_length": "until_steady", "duration_s": 5.0}, {"tuned": "clients", "peak_role": "at"}],
)
def test_a_single_point_is_not_compared_with_runs_that_were_measured_differently(
    tmp_path: Path, earlier: dict[str, Any]
) -> None:
    last = sweep_of(protocol=["jpaxos"])
    runs = pd.concat([last.assign(run_id="earlier", **earlier), last], ignore_index=True)
    assert list(after(tmp_path, runs).runs["run_id"]) == list(last["run_id"])


def test_a_point_without_latencies_by_region_does_not_get_those_of_another() -> None:
    runs, tables = results_in_regions()
    sweep = Sweep(runs.assign(replicas=3 + 2 * (runs["repeat"] % 2)), NO_SUITE)
    sweep.regions = latency_by_region(sweep.runs.query("protocol == 'jpaxos'"), **tables)
    assert sweep.points_by_region["protocol"].tolist() == ["jpaxos"] * 4


@pytest.mark.parametrize(("tuned", "peak_role"), [("", ""), ("clients", "trial")])
def test_the_best_trials_of_a_tuning_have_their_latencies_by_region(tuned, peak_role) -> None:
    runs, tables = results_in_regions()
    sweep = Sweep(runs.assign(tuned=tuned, peak_role=peak_role), context_of(p99_ms_max=1e6))
    sweep.regions = latency_by_region(sweep.runs, **tables)
    columns = ["protocol", "region", P99]
    split = sweep.points_by_region.sort_values(columns)
    assert len(split) == 4
    assert split[columns].values.tolist() == sorted(sweep.regions[columns].values.tolist())
    assert set(split["peak_role"]) == {"best"}


@pytest.mark.parametrize(("key", "values"), [("window", (2, 10)), ("suite", ("first", "second"))])
@pytest.mark.parametrize("p99_ms_max", [math.inf, 1e6])
def test_each_point_has_only_its_own_latencies_by_region(key, values, p99_ms_max) -> None:
    runs, tables = results_in_regions()
    is_second = runs["repeat"] == 0
    runs = runs.assign(**{key: [values[each] for each in is_second]})
    runs["throughput_rps"] *= 1 + is_second
    is_slower = tables["latency"]["run_id"].isin(runs["run_id"][is_second])
    tables["latency"]["bucket"] += 20 * is_slower
    sweep = Sweep(runs, context_of(p99_ms_max=p99_ms_max))
    sweep.regions = expected = latency_by_region(sweep.runs, **tables)
    if key == "window" and p99_ms_max < math.inf:
        expected = expected.query("window == 10")
    columns = ["protocol", key, "region", P99]
    found = sweep.points_by_region[columns].values.tolist()
    assert sorted(found) == sorted(expected[columns].values.tolist())


@pytest.mark.parametrize("windows", [(1, 2, 10), (10, 2, 1), (2, 10, 1)])
def test_a_tie_of_trials_goes_to_the_lower_latency_and_then_to_the_lower_setting(windows) -> None:
    def results(window: int, **_: Any) -> dict[str, Any]:
        return {"throughput_rps": 100.0, "latency_ms_p99": 6.0 if window == 1 else 5.0}

    sweep = Sweep(sweep_of(results, window=windows), context_of(p99_ms_max=10))
    assert sweep.points["window"].tolist() == [2, 2]
