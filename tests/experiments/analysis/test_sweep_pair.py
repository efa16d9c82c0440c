"""Two sweeps are compared as one sweep that also varies the folder."""

from typing import Any

import pytest

from experiments.analysis import regressions
from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.sweep_pair import SweepPair
from experiments.errors import InputError
from experiments.suite.run_config import IMPLIED
from experiments.text.differences import pair_text
from tests.support.results.sweep_pairs import halved, pair_of, sweep
from tests.support.sweeps import context_of, speedup_by_hosts, sweep_of


@pytest.mark.system
@pytest.mark.parametrize(
    "change",
    [{"network_delay_ms": 5.0}, {"clients": 7}, {"backend": "ray"}, {"commit": "f" * 40}, {}],
    ids=str,
)
def test_the_table_has_the_ratios_that_compare_reports(change: dict[str, Any]) -> None:
    old = sweep(replicas=[3, 5])
    new = halved(old, **change)
    pair = pair_of(old, new)
    table = as_frame(pair.sweep.table())
    assert table.loc[table["folder"] == "new", "vs_first"].tolist() == [0.5] * 4
    assert table.loc[table["folder"] == "old", "vs_first"].isna().all()
    assert (
        regressions.compare(Sweep(old, NO_SUITE), Sweep(new, NO_SUITE))[
            "throughput_rps_change"
        ].tolist()
        == [-0.5] * 4
    )
    assert pair.sweep.runs["run_id"].is_unique
    assert [each.is_setting for each in pair_text(pair).differences] == [
        key != "commit" for key in change
    ]


@pytest.mark.system
def test_a_changed_setting_is_named_with_one_unit_and_has_a_column() -> None:
    pair = pair_of(sweep(network_delay_ms=[0.1]), sweep(network_delay_ms=[5.0]))
    assert [(each.before, each.after) for each in pair_text(pair).differences] == [("0.1", "5 ms")]
    assert as_frame(pair.sweep.table())["network_delay_ms"].tolist() == [0.1, 0.1, 5, 5]


def test_no_difference_reads_the_same_on_both_sides() -> None:
    old = sweep().assign(tuned="clients", peak_role="at", commit="0123-dirty")
    differences, remark = pair_text(pair_of(old, old.assign(tuned="clients window")))
    assert [each.key for each in differences] == ["window"]
    assert "uncommitted" in remark


def test_a_changed_profile_hides_its_own_settings_but_not_an_override() -> None:
    old, new = (
        sweep().assign(profile=name, **IMPLIED["profile"][name])
        for name in ("ethernet-10mbit", "ethernet-100mbit")
    )
    assert len(pair_text(pair_of(old, new)).differences) == 1
    assert len(pair_text(pair_of(old, new.assign(network_delay_ms=7.0))).differences) == 2


@pytest.mark.system
def test_a_setting_that_replaces_the_values_of_cases_is_compared_per_case() -> None:
    old = sweep(case=["near", "far"]).assign(network_delay_ms=[1.0, 9.0] * 2)
    table = as_frame(pair_of(old, halved(old, network_delay_ms=5.0)).sweep.table())
    assert table["vs_first"].dropna().tolist() == [0.5] * 4


@pytest.mark.system
def test_sweeps_of_one_protocol_each_are_compared_by_protocol() -> None:
    pair = pair_of(sweep(protocol=["jpaxos"]), sweep(protocol=["spaxos"]))
    assert as_frame(pair.sweep.table())["vs_protocol"].dropna().tolist() == [2.0]


@pytest.mark.system
def test_unmatched_points_stay_in_the_table_without_a_ratio() -> None:
    pair = pair_of(sweep(replicas=[3, 5]), sweep(replicas=[3, 5, 7]))
    new = as_frame(pair.sweep.table()).query("folder == 'new'")
    assert new.loc[new["vs_first"].isna(), "replicas"].tolist() == [7, 7]
    assert "4 of 6" in pair_text(pair).remark


def test_sweeps_without_a_common_point_are_not_joined() -> None:
    pair = pair_of(sweep(clients=[1, 2]), sweep(clients=[3, 4]))
    assert not pair.is_comparable
    assert [(each.before, each.after) for each in pair_text(pair).differences] == [("1, 2", "3, 4")]
    with pytest.raises(InputError):
        pair.sweep.table()


def test_rows_with_different_loads_are_compared_only_at_their_common_loads() -> None:
    table = pair_of(sweep(clients=[3, 6]), sweep(clients=[3, 6, 96])).sweep.table()
    assert as_frame(table)["vs_first"].isna().all()
    assert set(as_frame(table, by_load=True).dropna(subset="vs_first")["clients"]) == {3, 6}


def test_one_sweeps_latency_bound_is_not_applied_to_the_other() -> None:
    pair = SweepPair.of(Sweep(sweep(), NO_SUITE), Sweep(sweep(), context_of(p99_ms_max=5.0)))
    assert not pair.is_comparable


def test_further_points_of_a_baseline_do_not_change_its_reruns_table() -> None:
    rerun = Sweep(sweep_of(speedup_by_hosts, replicas=[5], request_bytes=[200]), NO_SUITE)
    before, after = (
        as_frame(
            SweepPair.of(
                Sweep(sweep_of(speedup_by_hosts, replicas=hosts), NO_SUITE), rerun
            ).sweep.table()
        )
        for hosts in ([5], [5, 7])
    )
    assert after.equals(before)
