"""The tags say what did not vary, where the runs took place, and how they ended."""

import math
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.real_cores import CoreKind, cores_by_kind
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.hardware_rules import ABOUT_HARDWARE
from experiments.text import tags
from experiments.text.headline import WORDS_MAX, count_words, headline_of
from experiments.text.methods import about_systems
from tests.support.facts import numbers
from tests.support.sweeps import analysed, speedup_by_hosts, sweep_of, without_noise


def with_tone(runs: pd.DataFrame, tone: str) -> list[str]:
    sweep = Sweep(without_noise(runs), NO_SUITE)
    return [tag.text for tag in headline_of(sweep, sweep.table()).tags if tag.tone == tone]


@pytest.mark.parametrize(
    ("columns", "place"),
    [
        ({"backend": "simulation"}, "simulated"),
        ({"egress_mbit_s": 100.0}, "on Ray, with modelled hosts"),
        ({"nodes": 3, "machines": 1.0}, "on Ray, on one machine"),
        ({"nodes": 4, "machines": 4.0}, "on 4 machines"),
        ({"nodes": 4, "machines": math.nan}, "on 4 Ray nodes"),
    ],
)
def test_a_run_took_place_in_one_of_four_ways(columns: dict[str, Any], place: str) -> None:
    assert tags.places(sweep_of().assign(**columns)) == [place]


def test_a_test_bed_names_its_link_rate_and_its_quota() -> None:
    runs = sweep_of().assign(machines=1.0, host_cores=0.25, ray_cores=0.01)
    assert numbers(*tags.places(runs)) == ["0.25"]
    assert numbers(*tags.places(runs.assign(link_mbit_s=[20.0, 50.0]))) == ["20", "50", "0.25"]


NODES = {"machines": 4.0, "own_node": 1.0, "cores": 2}


@pytest.mark.parametrize(
    ("columns", "expected"),
    [
        ({"host_cores": 8.0}, {CoreKind.UNPINNED: 8}),
        ({"host_cores": 1.0, "cores_per_host": 1}, {CoreKind.PINNED: 1}),
        ({"host_cores": 0.5, "throttled_share": 0.0}, {CoreKind.QUOTA: 0.5}),
        ({"host_cores": 0.5, "throttled_share": 0.0, "cores_per_host": 1}, {CoreKind.QUOTA: 0.5}),
        ({"host_cores": 2.0, "machines": 1.0}, {CoreKind.SHARED: 2}),
        (
            {"host_cores": 1.0, "cores_per_host": 1, "machines": 1.0},
            {CoreKind.PINNED: 1, CoreKind.SHARED: 2},
        ),
        ({"host_cores": 8.0, "egress_mbit_s": 100.0}, {}),
    ],
)
def test_the_tags_and_the_methods_state_the_cores_of_real_hosts(
    columns: dict[str, Any], expected: dict[CoreKind, float]
) -> None:
    runs = sweep_of().assign(**NODES | columns)
    assert {kind: cores.max() for kind, cores in cores_by_kind(runs).items()} == expected
    amounts = [f"{cores:g}" for cores in expected.values()]
    assert [each for each in numbers(*tags.places(runs)) if each != "4"] == amounts
    assert numbers(" ".join(about_systems.hosts(runs))) == amounts


@pytest.mark.parametrize(
    ("columns", "rule"),
    [
        ({"clients_apart": 0.0}, "clients-on-hosts"),
        ({"clients_apart": 1.0}, ""),
        ({"clients_apart": 0.0, "nodes": 1}, ""),
        ({"limited_by": "machine", "machine_share": 0.99}, "saturated-machine"),
        ({"limited_by": "CPU", "machine_share": 0.99}, "saturated-machine"),
        ({"limited_by": "CPU", "machine_share": 0.99, "throttled_share": 0.9}, ""),
        ({"limited_by": "uplink", "machine_share": 0.99}, ""),
    ],
)
def test_what_real_hosts_had_to_share_is_a_tag(columns: dict[str, Any], rule: str) -> None:
    sweep = Sweep(sweep_of().assign(**NODES | {"machines": 1.0} | columns), NO_SUITE)
    shown = {tag.text for tag in headline_of(sweep, sweep.table()).tags}
    assert "".join(name for name in ABOUT_HARDWARE if tags.rule_name(name) in shown) == rule


@pytest.mark.parametrize(("delay_ms", "is_named"), [(0.1, False), (30.0, True)])
def test_regions_and_the_leader_are_named_but_no_negligible_delay(
    delay_ms: float, is_named: bool
) -> None:
    settings = {"regions": ["paris tokyo 220"], "client_actors": [2]}
    points = analysed(**settings, network_delay_ms=[delay_ms]).points
    text = " | ".join(tags.conditions(points))
    assert (text.count("Paris"), text.count("Tokyo")) == (2, 1)
    assert (f"{delay_ms:g}" in numbers(text)) == is_named


@pytest.mark.parametrize(
    ("replicas", "client_actors", "said"),
    [
        ([3], [5], "5"),
        ([3, 5], [5], "5"),
        ([3], [1], "Virginia"),
        ([3], [3], None),
        ([5], [10], None),
        ([3], [1, 5], None),  # The table has a column for it.
    ],
)
def test_the_first_tag_says_where_the_clients_are_if_the_hosts_are_elsewhere(
    replicas: list[int], client_actors: list[int], said: str | None
) -> None:
    points = analysed(regions=["aws-2020"], replicas=replicas, client_actors=client_actors).points
    texts = tags.conditions(points)
    about_clients = [text for text in texts if text.startswith("clients")]
    assert about_clients == (texts[:1] if said else [])
    assert said is None or said in texts[0]


@pytest.mark.parametrize(("backend", "shown"), [("ray", ["4"]), ("simulation", [])])
def test_slow_motion_is_named_unless_time_is_virtual(backend: str, shown: list[str]) -> None:
    runs = sweep_of().assign(dilation=[2.0, 4.0], backend=backend, machines=1.0)
    texts = [tag.text for tag in tags.about_runs(Sweep(runs, NO_SUITE)) if tag.tone == "plain"]
    assert numbers(" ".join(texts)) == shown


def test_only_the_settings_that_all_points_share_are_conditions() -> None:
    points = analysed(replicas=[3, 5], request_bytes=[777], clients=[42]).points
    assert numbers(" ".join(tags.conditions(points))) == ["777", "42"]


@pytest.mark.system
@pytest.mark.parametrize("fault", [{"outcome": ["ok", "timeout"]}, {"safety": ["ok", "diverged"]}])
def test_runs_are_called_safe_only_if_all_are_valid(fault: dict[str, Any]) -> None:
    assert len(with_tone(sweep_of(), "good")) == 1
    runs = sweep_of().assign(**fault)
    assert (with_tone(runs, "good"), numbers(*with_tone(runs, "error"))) == ([], ["1", "2"])


@pytest.mark.parametrize(("warmups_s", "count"), [([0.0, 0.0, 0.0, 2.0], 1), ([0.0, 2.0] * 2, 0)])
def test_a_warning_is_a_tag_if_it_concerns_most_runs(warmups_s: list[float], count: int) -> None:
    assert len(with_tone(sweep_of(window=[1, 2]).assign(warmup_s=warmups_s), "warning")) == count


def test_conditions_give_way_to_a_long_title_and_are_not_lost() -> None:
    runs = without_noise(sweep_of(speedup_by_hosts).assign(jitter_ms=0.1, network_delay_ms=5.0))
    sweep = Sweep(runs.assign(suite=" ".join(["word"] * 18)), NO_SUITE)
    head = headline_of(sweep, sweep.table())
    shown = " ".join([head.title, head.answer, *(tag.text for tag in head.tags)])
    assert head.further_conditions
    assert count_words(shown) <= WORDS_MAX
    assert all(each in head.conditions for each in tags.conditions(sweep.points))


def test_cores_and_execution_time_are_tags_if_they_are_not_the_profiles() -> None:
    def shown(**settings: Any) -> str:
        hosts = {"profile": "srds12", "cpu_us_per_executed_request": 1.4} | settings
        return " ".join(tags.conditions(Sweep(sweep_of().assign(**hosts), NO_SUITE).points))

    assert "1.4" not in shown()
    assert {"8", "250"} <= set(numbers(shown(modelled_cores=8, cpu_us_per_executed_request=250.0)))
    assert "parallel" not in shown(modelled_cores=8)
    assert "parallel" in shown(modelled_cores=8, execution_threads=8)


def test_a_tag_names_the_protocols_that_a_varied_setting_leaves_alone() -> None:
    sweep = analysed(protocol=["jpaxos", "spaxos", "raft"], ack_delay_ms=[0.0, 5.0])
    (tag,) = tags.without_effect(sweep.table())
    assert tag in headline_of(sweep, sweep.table()).tags
    assert [name in tag.text for name in ("JPaxos", "S-Paxos", "Raft")] == [True, False, True]
    assert not list(tags.without_effect(analysed(replicas=[3, 5]).table()))


def test_cases_that_differ_only_in_a_setting_without_effect_get_a_warning() -> None:
    sweep = analysed(lambda case, **_: {"cores_per_host": int(case)}, case=["1", "8"])
    (tag,) = tags.without_effect(sweep.table())
    assert tag.tone == "warning"


@pytest.mark.parametrize(
    ("columns", "fact"),
    [
        ({"throughput_rps": 1e6}, "CPU"),
        ({"overhead_bytes_per_reply": 4000.0}, "4 kB"),
        ({"service": "kv", "kv_get_fraction": 0.95}, "95%"),
        ({"crash_model": "full", "disk_sync_ms": 7.0}, "7 ms"),
    ],
)
def test_what_decides_a_result_is_the_first_tag(columns: dict[str, Any], fact: str) -> None:
    ordinary = without_noise(sweep_of(speedup_by_hosts))
    assert fact not in tags.conditions(Sweep(ordinary, NO_SUITE).points)[0]
    assert fact in tags.conditions(Sweep(ordinary.assign(**columns), NO_SUITE).points)[0]


@pytest.mark.parametrize(
    "columns", [{"backend": "ray"}, {"cpu_us_per_message": [0.0, 5.0]}], ids=["real", "modelled"]
)
def test_the_cpu_is_unlimited_only_in_simulations_without_costs(columns: dict[str, Any]) -> None:
    runs = without_noise(sweep_of())
    assert "unlimited CPU" in tags.conditions(Sweep(runs, NO_SUITE).points)
    assert "unlimited CPU" not in tags.conditions(Sweep(runs.assign(**columns), NO_SUITE).points)


@pytest.mark.parametrize(("runs", "shown"), [(6, ["3"]), (5, ["2", "3"]), (1, [])])
def test_a_tag_counts_the_repeats(runs: int, shown: list[str]) -> None:
    sweep = Sweep(without_noise(sweep_of(repeat=range(3))).head(runs), NO_SUITE)
    texts = [tag.text for tag in tags.about_runs(sweep) if tag.tone == "plain"]
    assert numbers(" ".join(texts)) == shown
