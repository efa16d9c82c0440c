"""A new folder surveys its nodes once, and its automatic sweep gets the fair settings."""

import re
from unittest.mock import Mock

import pytest

from actors.cluster.errors import ClusterError
from experiments.metrics.run_result import RunResult
from experiments.runner.preparation import prepare_sweep
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.runner.search.peak_search import PeakPlan
from experiments.runner.survey import suite_survey
from experiments.storage import store
from experiments.storage.history import History
from experiments.suite import Suite, expand, parse
from tests.support.fake_backend import FakeBackend
from tests.support.fake_real_hosts import served
from tests.support.links import address_of, links_of
from tests.support.scripted_ray import ScriptedRay

QUICK = {"protocol": "jpaxos", "repeats": 1, "arrival_rate_rps": 1000}
PINNED = {"survey": {"can_pin": True, "client_actors_max": 4}}


def fair_settings(plan: PeakPlan) -> tuple[int, str]:
    (trial,) = plan.ready()
    return trial.config.cores_per_host, trial.config.lagging_replicas


@pytest.mark.parametrize(
    ("base", "top_level", "expected"),
    [
        ({}, PINNED, (1, "wait")),
        ({}, {"survey": {"can_pin": False, "client_actors_max": 1}}, (0, "wait")),
        ({"cores_per_host": 2, "lagging_replicas": "leave_behind"}, PINNED, (2, "leave_behind")),
        ({"protocol": "etcd", "service": "kv"}, PINNED, (0, "leave_behind")),
        ({"profile": "ethernet-10mbit"}, PINNED, (0, "leave_behind")),
    ],
)
def test_only_unmodelled_hosts_are_pinned_and_wait(base, top_level, expected):
    suite = parse({"name": "x", "load": "auto", "base": base, **top_level})
    assert fair_settings(EqualLoadPlan(suite, History())) == expected


@pytest.mark.parametrize(("link_mbit_s", "batch_bytes"), [(10, 8192), (100, 65_507), (0, 65_507)])
def test_a_batch_leaves_a_slow_link_within_20_ms(link_mbit_s: float, batch_bytes: int) -> None:
    survey = PINNED["survey"] | {"link_mbit_s": link_mbit_s}
    suite = parse(
        {
            "name": "x",
            "load": "auto",
            "fills_cpu": True,
            "survey": survey,
            "base": {"protocol": "jpaxos"},
        }
    )
    (trial,) = EqualLoadPlan(suite, History()).ready()
    assert trial.config.batch_bytes_max == batch_bytes


def test_hosts_whose_quota_keeps_a_slow_link_idle_keep_large_batches() -> None:
    survey = PINNED["survey"] | {"link_mbit_s": 10, "soft_quota_cores": 0.02, "quota_rule": "fill"}
    suite = parse(
        {
            "name": "x",
            "load": "auto",
            "fills_cpu": True,
            "survey": survey,
            "base": {"protocol": "jpaxos"},
        }
    )
    (trial,) = EqualLoadPlan(suite, History()).ready()
    assert (trial.config.batch_bytes_max, trial.config.cores_per_host) == (65_507, 0)


@pytest.mark.parametrize(("protocol", "clients"), [("jpaxos", 2 * 4 * 15), ("spaxos", 61)])
def test_a_link_bound_leader_has_a_second_window_of_requests_waiting(protocol, clients) -> None:
    survey = PINNED["survey"] | {"link_mbit_s": 100}
    base = {"protocol": protocol, "request_bytes": 4096}
    suite = parse({"name": "x", "load": "auto", "survey": survey, "base": base})
    (trial,) = EqualLoadPlan(suite, History()).ready()
    assert trial.config.clients == clients


def test_a_plain_peak_search_keeps_its_defaults() -> None:
    suite = parse({"name": "x", "peak": True, **PINNED})
    assert fair_settings(PeakPlan(suite, History())) == (0, "leave_behind")


@pytest.mark.system
def test_a_folder_keeps_its_request_size_and_its_pinning(hosts) -> None:
    hosts.node = hosts.node._replace(link_mbit_s=100.0)
    results = hosts.run("leader_link", **QUICK)
    assert {(each.request_bytes, each.cores_per_host) for each in hosts.ran} == {(4096, 1)}
    assert store.record_of(hosts.folder).survey.request_bytes == 4096
    assert "request_bytes" not in (hosts.folder / store.SUITE_FILE).read_text()
    assert "unfilled-link" in set(results.warnings["rule"]), "these hosts are CPU-bound"

    hosts.node = hosts.node._replace(link_mbit_s=1000.0, can_pin=False)
    hosts.run("leader_link", **QUICK)
    assert not hosts.ran
    rerun = prepare_sweep(str(hosts.folder / store.SUITE_FILE), hosts.folder.with_name("new"))
    assert (rerun.suite.survey, rerun.suite.base["request_bytes"]) == (None, 4096)


@pytest.mark.system
def test_a_request_size_of_the_user_wins(hosts) -> None:
    hosts.run("leader_link", **QUICK, request_bytes=500)
    assert {each.request_bytes for each in hosts.ran} == {500}


@pytest.mark.system
def test_a_folder_without_a_valid_run_is_surveyed_again(hosts) -> None:
    repaired = hosts.node._replace(link_mbit_s=100.0)
    hosts.node = repaired._replace(takes_hosts=False)
    hosts.behave = lambda _: RunResult.failed("no node matches")
    assert not hosts.run("leader_link", **QUICK)
    hosts.node, hosts.behave = repaired, served
    hosts.run("leader_link", **QUICK)
    assert {(each.request_bytes, each.cores_per_host) for each in hosts.ran} == {(4096, 1)}


@pytest.mark.system
def test_measured_links_size_the_requests_and_are_stored_once(hosts, capsys) -> None:
    hosts.node = hosts.node._replace(link_mbit_s=10_000.0)
    hosts.measure_links = lambda: links_of(193, 60, 193, 1000)
    results = hosts.run("leader_link", **QUICK)
    assert {each.request_bytes for each in hosts.ran} == {2048}
    assert re.search(rf"{address_of(1)} +host 1 +60 +60", "".join(capsys.readouterr()))
    assert re.search(r"60 to 193 Mbit/s.*1,000 Mbit/s.*host 1\D+31", results.methods())

    hosts.measure_links = pytest.fail
    hosts.run("leader_link", **QUICK | {"repeats": 2})
    assert {each.request_bytes for each in hosts.ran} == {2048}


@pytest.mark.system
def test_a_survey_that_fails_once_is_repeated(hosts) -> None:
    hosts.measure_links = Mock(side_effect=[ClusterError("it is late"), links_of(20, 20, 20, 20)])
    hosts.run("leader_link", **QUICK)
    assert {each.request_bytes for each in hosts.ran} == {1024}


@pytest.mark.system
@pytest.mark.parametrize(("step", "cores_per_host"), [("survey", 0), ("measure_links", 1)])
def test_after_two_failures_a_sweep_says_what_it_assumes(
    hosts, monkeypatch, capsys, step, cores_per_host
) -> None:
    failing = Mock(side_effect=ClusterError("port 19001 is closed"))
    monkeypatch.setattr(FakeBackend, step, failing)
    hosts.run("leader_link", **QUICK)
    assert failing.call_count == 2
    assert {(c.request_bytes, c.cores_per_host) for c in hosts.ran} == {(65_536, cores_per_host)}
    said = " ".join("".join(capsys.readouterr()).split())
    assert re.search(r"port 19001 is closed.*64 KiB.*--out", said)


def test_a_pilot_is_retried_like_any_run(monkeypatch: pytest.MonkeyPatch) -> None:
    (pilot,) = expand(Suite(name="s", base={"clients": 400}))
    assert suite_survey._throughput_rps(ScriptedRay(monkeypatch, "lost node", "stall"), pilot) > 0
