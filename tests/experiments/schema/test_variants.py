"""Tests of how readers tell a protocol with groups from the plain one."""

import pandas as pd
import pytest

from dashboards.figures.host_load import compared_runs
from dashboards.figures.throughput import throughput_by_clients
from dashboards.summary import findings_of
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.schema.variants import with_variants
from experiments.storage.presentations import protocol_name
from tests.support.results.result_set import runs_of, with_data

NAMES = ["JPaxos", "JPaxos (5 groups)", "JPaxos (a group of 3 per host)"]


def _runs(*cases: str) -> pd.DataFrame:
    """Return runs of JPaxos with one group, with five, and with groups of three hosts."""
    plain = runs_of(protocols=("jpaxos",), replicas=(5,))
    parts = [
        plain.assign(
            groups=groups,
            group_replicas=size,
            case=case,
            throughput_rps=times * plain["throughput_rps"],
            run_id=plain["run_id"] + str(times),
        )
        for case, groups, size, times in zip(cases, (1, 5, 0), (0, 0, 3), (1, 4, 6), strict=True)
    ]
    return pd.concat(parts, ignore_index=True)


@pytest.mark.parametrize("cases", [("", "", ""), ("a", "b", "c")], ids=["axis", "cases"])
def test_each_kind_of_groups_is_a_line_with_its_own_name_and_colour(cases: tuple[str, ...]) -> None:
    lines = with_data(throughput_by_clients(aggregate_repeats(_runs(*cases))))
    named = [f"{name}, {case}" if case else name for name, case in zip(NAMES, cases, strict=True)]
    assert sorted(line.name for line in lines) == sorted(named)
    assert len({line.line.color for line in lines}) == 3


def test_findings_compare_groups_with_the_plain_protocol() -> None:
    runs = _runs("a", "b", "c")
    comparison = findings_of(Sweep(runs, NO_SUITE)).comparison
    assert comparison is not None
    assert [protocol_name(curve.protocol) for curve in comparison.curves] == NAMES
    assert comparison.ratio == pytest.approx(6)
    assert {*compared_runs(runs, comparison)["groups"]} == {1, 0}


def test_naming_variants_twice_changes_nothing() -> None:
    once = with_variants(_runs("", "", ""))
    assert with_variants(once).equals(once)
