"""With a given load, open settings are fitted to it, and a warning about one is corrected."""

import math

import pytest

import paxoscope
from actors.cluster.inventory import Node
from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.given_loads import points_with_given_load
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.storage import store
from experiments.storage.history import History
from experiments.suite import parse
from experiments.suite.fitted import fit, unfitted
from experiments.suite.run_config import RunConfig
from tests.support.fake_real_hosts import FakeRealHosts, retrying

BOTH = ["jpaxos", "spaxos"]
SLOW_LINKS = {
    "backend": "simulation",
    "profile": "ethernet-10mbit",
    "network_delay_ms": 5,
    "request_bytes": 1000,
}


def first_choices(**settings) -> list[RunConfig]:
    suite = with_defaults(parse({"name": "sweep"}, settings))
    return list(points_with_given_load(suite, Corrections(suite, History())))


def rules(results: paxoscope.Results) -> set[str]:
    return set(results.warnings.loc[results.warnings["severity"] == "warning", "rule"])


@pytest.fixture
def hosts(tmp_path):
    hosts = FakeRealHosts(tmp_path / "sweep")
    hosts.node = Node("machine", frozenset(range(2)), math.inf, "Z80")
    return hosts


def test_a_fit_can_be_undone_however_often_it_was_changed():
    asked = RunConfig(duration_s=2.5)
    fitted = fit(fit(asked, {"duration_s": 9.0, "lagging_replicas": "wait"}), {"duration_s": 20.0})
    assert (fitted.duration_s, unfitted(fitted)) == (20, asked)
    assert fit(fitted, {"duration_s": 2.5, "lagging_replicas": "leave_behind"}) == asked


def test_a_client_retry_adds_little_to_a_downtime(tmp_path):
    results = paxoscope.run(
        out=tmp_path, protocol=BOTH, clients=6, faults="1 pause host leader", **SLOW_LINKS
    )

    assert results.runs["client_timeout_ms"].nunique() == 1
    # The election timeout of 1 s is the least that a silent crash can cost.
    assert results.runs["unavailability_s"].between(1, 1.15).all()
    assert not rules(results)


def test_a_duration_that_nobody_set_covers_the_faults_and_the_recovery():
    points = first_choices(
        **SLOW_LINKS, faults="1 pause host leader; +4 resume it", suspect_timeout_ms=[300, 2700]
    )
    assert all(each.duration_s > 5 + each.suspect_timeout_ms / 1e3 for each in points)


def test_fitted_values_are_not_shown_as_swept(tmp_path):
    hosts = {**SLOW_LINKS, "network_delay_ms": [5, 20], "faults": "1 pause host leader"}
    results = paxoscope.run(out=tmp_path, protocol=BOTH, clients=3, **hosts)

    assert results.runs["client_timeout_ms"].nunique() == 2
    assert "client_timeout_ms" not in results.table()
    assert results.table()["vs_first"].notna().sum() >= len(BOTH)


@pytest.mark.parametrize(
    ("asked", "requests"), [({}, 1000), ({"measure": "latency_ms_p999"}, 10_000)]
)
def test_a_run_on_ray_lasts_until_ten_requests_are_above_the_asked_percentile(asked, requests):
    (point,) = first_choices(arrival_rate_rps=requests / 25, **asked)
    assert point.arrival_rate_rps * point.duration_s >= requests


def test_a_run_on_ray_covers_several_compactions():
    settings = {"service": "kv", "kv_writes": "put", "request_bytes": 1000, "crash_model": "full"}
    (point,) = first_choices(arrival_rate_rps=30_000, kv_keys=100_000, **settings)
    assert 5 < point.duration_s < 60


def test_many_clients_get_the_batches_and_timeouts_of_a_peak_search():
    few, many = first_choices(clients=[10, 200_000], soft_quota_cores=0.1)
    assert not few.fitted
    assert many.batch_bytes_max > 4 * few.batch_bytes_max
    assert many.pending_requests_max >= many.clients
    assert many.client_timeout_ms > 10 * few.client_timeout_ms


def test_the_users_own_values_stay():
    own = {"batch_bytes_max": 1000, "client_timeout_ms": 50, "duration_s": 1, "warmup_s": 0.1}
    (point,) = first_choices(clients=200_000, soft_quota_cores=0.1, **own)
    assert {key: getattr(point, key) for key in own} == own


# Puts and deletes, 8 to 1, balance when one key in nine is absent.
@pytest.mark.parametrize(("read_share", "missed_share"), [(0.5, 1 / 9), (1, 0)])
def test_reads_find_their_keys_from_the_start_of_the_measurement(
    tmp_path, read_share, missed_share
):
    kv = {"service": "kv", "kv_keys": 2000, "kv_get_fraction": read_share}
    results = paxoscope.run(out=tmp_path, clients=30, **kv, **SLOW_LINKS)

    assert results.runs["missed_read_share"].item() == pytest.approx(missed_share, abs=0.03)
    assert not rules(results)


def test_a_slow_follower_is_not_left_behind_unless_the_user_says_so(tmp_path):
    slow = {**SLOW_LINKS, "slow_hosts": "follower link 25%", "clients": 100}
    left = paxoscope.run(out=tmp_path / "left", lagging_replicas="leave_behind", **slow)
    waited = paxoscope.run(out=tmp_path / "waited", **slow)

    assert "not-sustainable" in rules(left)
    assert "not-sustainable" not in rules(waited)
    # The follower's downlink of 2.5 Mbit/s carries each request of 1,000 bytes once. The leader
    # waits only once the follower is 64 batches behind, which adds a little.
    assert waited.runs["throughput_rps"].item() == pytest.approx(2.5e6 / 8 / 1000, rel=0.1)


def test_a_warning_about_an_open_setting_is_corrected_and_its_run_is_kept(hosts):
    hosts.behave = retrying(timeout_ms=5000)

    results = hosts.run(None, arrival_rate_rps=1000, repeats=1)

    assert [config.client_timeout_ms for config in hosts.ran] == [2000, 8000]
    assert list(results.runs["client_timeout_ms"]) == [8000]
    assert "lost-messages" not in rules(results)
    assert len(store.all_runs(hosts.folder)) == len(hosts.ran)
    hosts.run(None, arrival_rate_rps=1000, repeats=2)
    assert [config.client_timeout_ms for config in hosts.ran] == [8000]


def test_a_warning_about_the_users_value_stands(hosts):
    hosts.behave = retrying(timeout_ms=5000)
    results = hosts.run(None, arrival_rate_rps=1000, repeats=1, client_timeout_ms=2000)
    assert len(hosts.ran) == 1
    assert "lost-messages" in rules(results)


def test_a_run_is_corrected_at_most_twice(hosts):
    hosts.behave = retrying(timeout_ms=math.inf)
    hosts.run(None, arrival_rate_rps=1000, repeats=1)
    assert len(hosts.ran) == 3


def test_no_correction_hides_a_safety_violation(hosts):
    def unsafe_once(config):
        result = retrying(timeout_ms=5000)(config)
        return result._replace(safety="replicas disagree") if config.seed == 2 else result

    hosts.behave = unsafe_once
    results = hosts.run(None, arrival_rate_rps=1000)

    assert not results
    assert "replicas disagree" in set(results.runs["safety"])


def test_clients_that_nobody_set_do_not_decide_a_downtime(tmp_path):
    crash = {**SLOW_LINKS, "request_bytes": 20_000, "profile": "ethernet-100mbit"}
    results = paxoscope.run(out=tmp_path, protocol=BOTH, faults="1 kill host leader", **crash)
    # A broken connection starts the election, which ends long before its timeout of 1 s.
    assert results.runs["unavailability_s"].max() < 0.5


def test_all_points_with_faults_are_measured_for_the_same_time():
    points = first_choices(
        **SLOW_LINKS, faults="1 kill host leader", suspect_timeout_ms=[300, 5000]
    )
    assert len({point.duration_s for point in points}) == 1


def test_a_higher_percentile_never_shortens_a_simulation():
    fast = {"backend": "simulation", "profile": "ethernet-100mbit", "clients": 1000}
    (point,) = first_choices(percentile="p99.9", **fast)
    assert (point.run_length, point.duration_s) == ("fixed", RunConfig().duration_s)


def test_an_external_system_and_its_rival_share_a_short_client_timeout():
    kv = {"service": "kv", "kv_writes": "put", "clients": 10, "faults": "1 kill host leader"}
    (timeout_ms,) = {
        each.client_timeout_ms for each in first_choices(protocol=["raft", "etcd"], **kv)
    }
    assert timeout_ms < RunConfig().suspect_timeout_ms
