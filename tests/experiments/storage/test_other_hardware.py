"""A folder that was resumed on other hardware shows the runs of only one kind."""

import math
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

import paxoscope
from dashboards.app.result_index import ResultIndex
from experiments.analysis.sweep import Sweep
from experiments.schema.validity import is_on_other_hardware, is_valid
from experiments.storage import store
from experiments.storage.other_hardware import invalidate_other_hardware
from experiments.suite import Suite
from experiments.text.headline import headline_of
from experiments.text.summary import summarize
from tests.support.facts import numbers
from tests.support.results.folders import write_results
from tests.support.sweeps import at_equal_load, sweep_of, with_price

BED = {
    "backend": "ray", "machines": 1.0, "own_node": 1.0, "link_mbit_s": 10.0, "host_cores": 1.0,
    "host_cpu_id": 7.0, "clients_apart": 1.0, "started_at": "2026-01-01T10:00:00",
}  # fmt: skip
CLUSTER = {"machines": 4.0}
LATER = {"started_at": "2026-01-02T10:00:00"}


def resumed(before: dict[str, Any], after: dict[str, Any]) -> pd.DataFrame:
    """Return one repeat of both protocols, and a later one that is 2.5 times as fast."""
    first = sweep_of().assign(**BED | before)
    second = first.assign(
        run_id=first["run_id"] + "-again",
        repeat=1,
        seed=first["seed"] + 1,
        throughput_rps=2.5 * first["throughput_rps"],
    )
    return pd.concat([first, second.assign(**LATER | after)], ignore_index=True)


def kept_apart(runs: pd.DataFrame) -> list[bool]:
    return is_on_other_hardware(invalidate_other_hardware(runs, runs["run_id"])).tolist()


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({}, {"link_mbit_s": 25.0}),
        ({}, {"link_mbit_s": math.nan}),
        ({}, {"host_cores": 0.25}),
        ({}, {"cpu_model": "Z80"}),
        ({}, CLUSTER),
        (CLUSTER, {"host_cpu_id": 8.0}),
        ({"slow_hosts": "leader link 50%"}, {"link_mbit_s": 25.0}),
        ({}, {"link_mbit_s": 25.0, "request_bytes": 77}),
        ({}, {"link_mbit_s": 25.0, "replicas": 1, "nodes": 1}),
        ({}, {"link_mbit_s": 25.0, "cores_per_host": 1}),
    ],
)
def test_later_runs_on_other_hardware_are_kept_apart(
    before: dict[str, Any], after: dict[str, Any]
) -> None:
    assert kept_apart(resumed(before, after)) == [False, False, True, True]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (
            CLUSTER | {"host_cpu_id": math.nan},
            {"cpu_model": "Z80"},
        ),  # Another driver of release 1.0.
        (CLUSTER, {"machines": 5.0, "cpu_model": "of a new head", "cores": 64}),
        ({"host_cores": math.nan, "own_node": math.nan, "host_cpu_id": math.nan}, BED),
        ({}, {"link_mbit_s": 5.0, "slow_hosts": "leader link 50%"}),
        ({}, {"host_cores": 0.5, "faults": "0.5 limit host 1 cpu to 50%"}),
        ({"host_cores": 8.0}, {"host_cores": 1.0, "cores_per_host": 1}),
        ({}, {"link_mbit_s": 25.0, "host_labels": "size=large"}),
        (CLUSTER, {"link_mbit_s": 5.0, "replicas": 5, "nodes": 5}),
        ({"egress_mbit_s": 5.0}, {"host_cores": 4.0}),
        ({"backend": "simulation"}, {"cpu_model": "Z80"}),
        ({"nodes": 1, "own_node": 0.0, "host_cores": 4.0}, BED | {"nodes": 3}),  # Misplaced.
    ],
)
def test_equal_hosts_and_differences_that_a_suite_asks_for_are_not_other_hardware(
    before: dict[str, Any], after: dict[str, Any]
) -> None:
    assert not any(kept_apart(resumed(before, after)))


def test_the_hardware_that_has_measured_more_points_counts() -> None:
    runs = resumed({}, {"link_mbit_s": 25.0}).iloc[1:]
    assert kept_apart(runs) == [True, False, False]


def test_one_protocol_is_never_compared_with_another_on_other_hardware() -> None:
    assert kept_apart(resumed({}, {"link_mbit_s": 25.0}).iloc[[0, 3]]) == [False, True]


def test_rates_do_not_outvote_the_peaks_that_they_were_derived_from() -> None:
    runs = at_equal_load(sweep_of(), with_price).assign(**BED)
    is_rate = runs["peak_role"] == "rate"
    runs.loc[is_rate, ["link_mbit_s", "started_at"]] = 25.0, LATER["started_at"]
    assert kept_apart(runs) == is_rate.tolist()


def test_a_search_on_other_hardware_is_reported_beside_its_peaks(tmp_path: Path) -> None:
    runs = resumed({"tuned": "clients", "peak_role": "trial"}, {"peak_role": "at", "host_cores": 2})
    write_results(
        tmp_path, runs, Suite(name="s", peak=True, axes={"protocol": ["jpaxos", "spaxos"]})
    )
    assert is_on_other_hardware(store.read_runs(tmp_path)).tolist() == [True, True, False, False]


def test_the_last_suite_of_a_reused_folder_decides(tmp_path: Path) -> None:
    runs = resumed({}, {"link_mbit_s": 25.0, "request_bytes": 77}).iloc[:3]
    suite = Suite(name="synthetic", base={"request_bytes": 77}, axes={"protocol": ["jpaxos"]})
    write_results(tmp_path, runs, suite)
    assert is_valid(store.read_runs(tmp_path)).tolist() == [False, False, True]


def test_every_reader_shows_one_hardware_and_names_the_other(tmp_path: Path) -> None:
    runs, folder = resumed({}, {"link_mbit_s": 25.0}), tmp_path / "mixed"
    write_results(folder, runs)
    sweep, results = Sweep.read(folder), paxoscope.load(folder)
    for points in (sweep.points, results.points, ResultIndex(tmp_path).points(["mixed"])):
        assert points["throughput_rps_high"].tolist() == runs["throughput_rps"][:2].tolist()
    assert set(results.warnings.query("severity == 'error'")["rule"]) == {"other-hardware"}
    (tag,) = (each for each in headline_of(sweep, sweep.table()).tags if "--out" in each.detail)
    assert numbers(tag.text) == ["2"]
    assert numbers(tag.detail)[:3] == ["2", "25", "10"]
    assert results, "nothing has failed"
    summary = summarize(sweep, "")
    assert (summary.failed, summary.unsafe, numbers(summary.where)[0]) == (0, 0, "10")
    assert is_valid(store.all_runs(folder)).all(), "the stored rows are unchanged"
