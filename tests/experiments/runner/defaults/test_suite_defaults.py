"""What a sweep leaves open is chosen so that the answer does not depend on it."""

import math

import pytest

import paxoscope
from actors.cluster.inventory import Node
from experiments.analysis.estimates.precision import REPEATS_MIN
from experiments.cli.dry_run import print_plan
from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.given_loads import points_with_given_load
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.storage import store
from experiments.storage.history import History
from experiments.suite import Suite, built_in_suites, load_suite, parse
from experiments.suite.definition import Chosen
from experiments.suite.run_config import first_conflict
from experiments.suite.toml_text import read_toml
from experiments.terminal import Terminal
from tests.support.fake_real_hosts import FakeRealHosts

LAPTOP = Node("machine", frozenset(range(2)), math.inf, "Z80")
BOTH = ["jpaxos", "spaxos"]
SIMULATED = {"backend": "simulation", "profile": "ethernet-10mbit", "request_bytes": 1000}


def suite_with(**settings) -> Suite:
    return with_defaults(parse({"name": "sweep"}, settings))


@pytest.fixture
def laptop(tmp_path):
    hosts = FakeRealHosts(tmp_path / "sweep")
    hosts.node = LAPTOP
    return hosts


def test_a_plain_sweep_compares_peaks_under_a_quota_with_a_frame_per_request(laptop):
    runs = laptop.run(None, protocol=BOTH).runs

    peaks = runs[runs["peak_role"] == "at"]
    assert sorted(peaks["protocol"]) == sorted(REPEATS_MIN * BOTH)
    assert set(peaks["soft_quota_cores"]) == {0.2}
    assert set(runs["requests_per_frame_max"]) == {1}


def test_its_price_is_read_at_one_rate_without_the_quota_and_with_samples_for_a_p99(laptop):
    results = laptop.run(None, protocol=BOTH)

    light = results.runs[results.runs["peak_role"] == "rate"]
    assert light["arrival_rate_rps"].nunique() == 1
    assert set(light["soft_quota_cores"]) == {0}
    assert light["completed"].min() >= 1000
    assert len(results.table()) == len(BOTH)  # A peak and its rate are one row.


def test_a_finished_plain_sweep_has_nothing_left_to_run(laptop):
    laptop.run(None, protocol=BOTH)
    laptop.run(None, protocol=BOTH)
    assert laptop.ran == []
    laptop.run(laptop.folder / store.SUITE_FILE)
    assert laptop.ran == []


def test_a_quota_of_the_user_also_holds_at_the_reference_rate(laptop):
    laptop.run(None, protocol=BOTH, soft_quota_cores=0.12, repeats=1)
    assert {config.soft_quota_cores for config in laptop.ran} == {0.12}


@pytest.mark.parametrize("load", [{"clients": 100}, {"peak": True}])
def test_hosts_get_a_core_each_if_there_are_enough_and_otherwise_a_quota(laptop, tmp_path, load):
    laptop.run(None, protocol=BOTH, repeats=1, **load)
    assert {(each.soft_quota_cores, each.cores_per_host) for each in laptop.ran} == {(0.2, 0)}

    laptop.node, laptop.folder = Node("big", frozenset(range(8)), math.inf, "Z80"), tmp_path / "big"
    laptop.run(None, protocol=BOTH, repeats=1, **load)
    assert {(each.soft_quota_cores, each.cores_per_host) for each in laptop.ran} == {(0, 1)}
    assert {each.lagging_replicas for each in laptop.ran} == {"wait"}


@pytest.mark.parametrize("without", [{"soft_quota_cores": 0}, {"fills_cpu": False}])
def test_the_user_can_do_without_a_quota(laptop, without):
    laptop.run(None, protocol=BOTH, clients=100, repeats=1, **without)
    assert [config.soft_quota_cores for config in laptop.ran] == [0, 0]


def test_more_hosts_in_the_same_folder_get_a_quota_that_fits_them(laptop):
    laptop.run(None, protocol=BOTH, clients=100, repeats=1)
    laptop.run(None, protocol=BOTH, clients=100, repeats=1, replicas=7)
    assert {config.soft_quota_cores for config in laptop.ran} == {0.1}


def test_a_folder_that_began_without_a_quota_gets_one_once_it_is_left_open(laptop):
    laptop.run(None, protocol="jpaxos", repeats=1, soft_quota_cores=0)
    laptop.run(None, protocol="jpaxos", clients=100, repeats=1)
    assert [config.soft_quota_cores for config in laptop.ran] == [0.2]


@pytest.mark.parametrize(
    ("changes", "quota_cores"), [({"replicas": 3}, 0.15), ({"replicas": 11}, 0.08)]
)
def test_a_rerun_keeps_its_parents_quota_if_the_machine_allows_it(
    laptop, tmp_path, changes, quota_cores
):
    laptop.run(None, protocol="jpaxos", clients=100, repeats=1, replicas=5)
    parent, laptop.folder = laptop.folder, tmp_path / "rerun"
    laptop.run(parent / store.SUITE_FILE, **changes)
    assert [config.soft_quota_cores for config in laptop.ran] == [quota_cores]


def test_a_rerun_of_a_rerun_gets_the_quota_that_its_parent_ran_with(laptop, tmp_path):
    laptop.run(None, protocol="jpaxos", clients=100, repeats=1, replicas=3)
    for replicas in (11, 3):
        parent, laptop.folder = laptop.folder, tmp_path / f"rerun-{replicas}"
        laptop.run(parent / store.SUITE_FILE, replicas=replicas)
        assert [config.soft_quota_cores for config in laptop.ran] == [0.08]


def test_compare_names_the_settings_that_repeat_a_baseline_without_these_defaults(laptop, tmp_path):
    former = {"clients": 1000, "requests_per_frame_max": 0, "soft_quota_cores": 0.0}
    before = laptop.run(None, protocol=BOTH, repeats=1, **former)
    laptop.folder = tmp_path / "after"
    after = laptop.run(None, protocol=BOTH, repeats=1)

    with pytest.raises(paxoscope.InputError) as refusal:
        paxoscope.compare(before, after)

    assert all(f"--set {key}={value}" in str(refusal.value) for key, value in former.items())


def test_the_methods_name_what_was_chosen(laptop):
    results = laptop.run(None, protocol=BOTH, repeats=1)
    assert "Paxoscope chose the load" in results.methods()


@pytest.mark.parametrize(
    "settings",
    [
        {"clients": 10},
        {"arrival_rate_rps": 100},
        {"faults": "1 kill host leader"},
        {"pairing": "duet"},
        {"backend": "simulation", "network_delay_ms": 1},  # Nothing limits these hosts.
    ],
)
def test_the_load_is_automatic_only_where_every_point_can_have_a_peak(settings):
    assert suite_with(protocol=BOTH, **SIMULATED).load == "auto"
    assert suite_with(protocol=BOTH, **settings).load == ""


@pytest.mark.parametrize(
    "settings",
    [
        {"protocol": ["etcd", "raft"], "service": "kv", "kv_writes": "put", "clients": 4},
        {"transport": ["sockets", "ray"]},
        {"protocol": BOTH, "pairing": "duet"},
        {"backend": ["ray", "simulation"], "network_delay_ms": 1},
        {"request_bytes": "1 MiB", "faults": "1 kill host leader", "client_actors": 40},
    ],
)
def test_no_default_causes_a_refusal(settings):
    assert not any(map(first_conflict, suite_with(**settings).points()))


def test_clients_that_nobody_set_fit_the_queues():
    suite = suite_with(faults="1 kill host leader", request_bytes=["1 MiB", 20])
    (clients,) = {point.clients for point in suite.points()}
    assert 1 < clients * 2**20 <= next(suite.points()).queue_bytes_max


def test_a_store_is_filled_first_unless_that_takes_too_long():
    kv = {**SIMULATED, "service": "kv", "clients": 6}
    assert next(suite_with(**kv).points()).kv_start == "filled"
    assert next(suite_with(**kv, kv_keys=10**8).points()).kv_start == "empty"


def test_a_stored_suite_leaves_open_what_the_user_did():
    stored = read_toml(suite_with(protocol=BOTH).to_toml())
    with_faults = with_defaults(parse(stored, {"faults": "1 kill host leader"}))
    assert (with_faults.load, with_faults.repeats_min) == ("", REPEATS_MIN)


@pytest.mark.parametrize("name", sorted(built_in_suites().keys() - {"real_hosts"}))
def test_a_built_in_suite_states_all_that_its_rows_depend_on(name):
    suite = with_defaults(load_suite(name))
    assert suite.chosen == Chosen()
    points = points_with_given_load(suite, Corrections(suite, History()))
    assert not any(point.fitted for point in points)


def test_a_built_in_suite_with_a_slow_host_says_whether_to_wait_for_it():
    """Otherwise a correction would wait for it, and so change what the suite studies."""
    left_open = {
        name
        for name in built_in_suites()
        for point, given in load_suite(name).described()
        if point.slow_hosts and "lagging_replicas" not in given
    }
    assert left_open == set()


def test_a_curve_with_a_p99_limit_has_the_same_quota_at_every_rate(laptop):
    laptop.run(None, protocol="jpaxos", p99_limit_ms=10, repeats=1)
    assert {config.soft_quota_cores for config in laptop.ran} == {0.2}


@pytest.mark.parametrize(("rates_rps", "quota_cores"), [([100], 0), ([100, 20_000], 0.2)])
def test_a_sweep_of_only_light_rates_gets_no_quota(laptop, rates_rps, quota_cores):
    laptop.run(None, protocol=BOTH, arrival_rate_rps=rates_rps, repeats=1)
    assert {config.soft_quota_cores for config in laptop.ran} == {quota_cores}


def test_a_dry_run_names_each_key_that_was_chosen(tmp_path, capsys):
    suite = suite_with(protocol=BOTH, faults="1 kill host leader")
    print_plan(Terminal(), suite, tmp_path / "sweep", "local", None)
    printed = capsys.readouterr().out
    for key in ("clients", "requests_per_frame_max", "soft_quota_cores", "client_timeout_ms"):
        assert f"{key}:" in printed
