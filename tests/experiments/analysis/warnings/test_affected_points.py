"""A warning names exactly the points that it is about, by few settings."""

import pandas as pd
import pytest

from experiments.analysis.warnings.affected_points import PointNames
from tests.support.results.result_set import runs_of

RUNS = runs_of(("jpaxos", "spaxos"), clients=(1, 10, 100), replicas=(3, 5), repeats=2)


def names(runs: pd.DataFrame, query: str) -> str:
    return PointNames(runs).describe(runs.query(query)[["run_id"]])


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("protocol == 'spaxos'", {"protocol=spaxos"}),
        ("clients > 1", {"clients=10", "clients=100"}),
        ("replicas == 5 and clients == 10", {"replicas=5 clients=10"}),
        ("protocol == 'jpaxos' and repeat == 1", {"protocol=jpaxos"}),
        ("repeat == 0", {"all"}),
    ],
)
def test_only_the_settings_that_set_the_points_apart_are_named(
    query: str, expected: set[str]
) -> None:
    assert set(names(RUNS, query).split("; ")) == expected


def test_points_beyond_the_first_few_are_counted() -> None:
    *named, rest = names(RUNS, "protocol == 'jpaxos' or replicas == 3 or clients > 1").split("; ")
    assert len(named) == 4
    assert "7" in rest


def test_a_single_point_needs_no_name() -> None:
    assert names(runs_of(("jpaxos",), clients=(1,)), "repeat == 0") == ""


def test_a_case_stands_for_its_settings() -> None:
    cases = [RUNS.assign(case="narrow", window=1), RUNS.assign(case="wide", window=9)]
    runs = pd.concat(cases).assign(run_id=range(2 * len(RUNS)))
    assert names(runs, "window == 9") == "case=wide"


def test_equal_runs_of_several_folders_are_told_apart() -> None:
    runs = pd.concat([RUNS.assign(folder="a"), RUNS.assign(folder="b")])
    warnings = runs.loc[runs["folder"] == "b", ["folder", "run_id"]]
    assert PointNames(runs).describe(warnings) == "folder=b"
