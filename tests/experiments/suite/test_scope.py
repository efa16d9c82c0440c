"""Each setting declares where it applies, and the simulator agrees."""

from functools import cache

import pandas as pd
import pytest

from actors.plugins.extensions import importing_users_code
from actors.protocols.registry import PROTOCOLS
from actors.protocols.traits import Needs
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite import parse
from experiments.suite.run_config import DECLARED, KINDS, first_conflict
from experiments.suite.scope import affects, applies, idle_axes
from tests.support.simulated import point

BASE = {
    "network_delay_ms": 5,
    "egress_mbit_s": 10,
    "clients": 9,
    "window": 2,
    "dissemination_window": 2,
    "request_bytes": 100,
    "warmup_s": 0.1,
    "duration_s": 0.2,
}
CPU = {"cpu_us_per_client_request": 500, "cpu_us_per_executed_request": 2000}
KV = {"service": "kv", "kv_keys": 50}
SPAXOS = {"protocol": "spaxos"}
DURABLE = {"crash_model": "full", "disk_sync_ms": 1}
CUT = {"faults": "0 cut host follower; 0.2 heal", "duration_s": 0.6}
PAUSE = {"faults": "0 pause host leader; 0.3 resume host 0", "duration_s": 0.4}
SLOW = {"slow_hosts": "follower cpu 5%", "execution_backlog_max": 4, "duration_s": 0.5, **CPU}
LARGE = {"request_bytes": 500_000, "egress_mbit_s": 10_000, "frame_bytes_max": 4 << 20}

WITNESSES = {
    "profile": ("srds12", {}),
    "egress_mbit_s": (1, {}),
    "ingress_mbit_s": (1, {}),
    "network_delay_ms": (6, {}),
    **{key: (500, {}) for key in KINDS if key.startswith(("overhead_", "ack_bytes", "packet_"))},
    **{key: (700, {}) for key in KINDS if key.startswith("cpu_")},
    "modelled_cores": (2, CPU),
    "execution_threads": (2, {**CPU, "modelled_cores": 2}),
    "disk": ("ssd", {"crash_model": "full"}),
    "disk_sync_ms": (3, DURABLE),
    "disk_mb_s": (1, DURABLE),
    "protocol": ("raft", {}),
    "protocol_options": ("relay_groups=1", {"protocol": "pigpaxos", "replicas": 5}),
    "replicas": (5, {}),
    "slow_hosts": ("leader link 10%", {}),
    "lagging_replicas": ("wait", SLOW),
    "groups": (3, {}),
    "group_replicas": (3, {"replicas": 5, "groups": 5}),
    "group_leaders": ("sticky", {**PAUSE, "groups": 3, "suspect_timeout_ms": 150, "duration_s": 2}),
    "clients": (4, {}),
    "service": ("kv", {}),
    "accept_to": ("leader", {}),
    "reads_from": ("leader", KV),
    "window": (1, {}),
    "batch_bytes_max": (1, {}),
    "batch_delay_ms": (7, {}),
    "dissemination_batch_bytes_max": (1, {**SPAXOS, "clients": 18}),
    "dissemination_batch_delay_ms": (7, SPAXOS),
    "dissemination_window": (1, SPAXOS),
    "ack_delay_ms": (7, SPAXOS),
    "heartbeat_interval_ms": (20, {}),
    "suspect_timeout_ms": (150, PAUSE),
    "retransmit_timeout_ms": (1, PAUSE),
    "catch_up_delay_ms": (250, CUT),
    "fetch_delay_ms": (250, {**CUT, **SPAXOS}),
    "pending_requests_max": (2, {}),
    "requests_per_frame_max": (1, {}),
    "client_groups": (1, {}),
    "execution_backlog_max": (64, {**SLOW, "lagging_replicas": "wait"}),
    "queue_bytes_max": (4 << 20, {**LARGE, "faults": "0 pause host follower"}),
    "regions": ("a b 20", {}),
    "jitter_ms": (1, {}),
    "loss_fraction": (0.2, {}),
    "crash_model": ("full", {}),
    "retained_log_bytes_max": (1, {**CUT, "suspect_timeout_ms": 150}),
    "journal_bytes_max": (1000, {**DURABLE, "disk_mb_s": 1}),
    "workload": ("ycsb-c", {"kv_keys": 10}),
    "client_actors": (3, {}),
    "request_bytes": (500, {}),
    "hot_host_fraction": (1, SPAXOS),
    "arrival_rate_rps": (100, {}),
    "arrival_tick_ms": (10, {"arrival_rate_rps": 200}),
    "client_timeout_ms": (50, PAUSE),
    "hosts_down": ("2", {"suspect_timeout_ms": 150}),
    "kv_keys": (1, KV),
    "kv_get_fraction": (0.1, KV),
    "kv_reads": ("scan", KV),
    "kv_writes": ("exchange", KV),
    "kv_start": ("filled", KV),
    "kv_zipf_skew": (2, KV),
    "kv_popular_keys": ("scattered", {**KV, "kv_zipf_skew": 1}),
    "kv_conflict_fraction": (0.9, KV),
    "kv_value_sizes": ("uniform", KV),
    "seed": (2, {"jitter_ms": 1}),
    "warmup_s": (0.2, {}),
    "duration_s": (0.3, {}),
    "cooldown_s": (0.1, {}),
    "run_length": ("until_steady", {}),
    "faults": ("0 kill host follower", {}),
}
"""For each setting, another value, and settings with which that changes a simulation."""

ONLY_ON_RAY = {
    "dilation": 2,
    "cores_per_host": 1,
    "soft_quota_cores": 0.1,
    "transport": "tcp",
    "placement": "strict_spread",
    "host_labels": "zone=a",
    "client_labels": "zone=b",
    "pairing": "duet",
}

WITHOUT_WITNESS = {
    "case": "only names a point",
    "backend": "chooses the simulator",
    "kv_trace": "needs a file: tests/actors/services/test_kv_trace.py",
    "frame_bytes_max": "only bounds other settings, and responses of over 256 KiB",
}

OF_PROTOCOLS = (
    "window", "batch_bytes_max", "batch_delay_ms", "accept_to", "hot_host_fraction",
    "dissemination_batch_bytes_max", "dissemination_batch_delay_ms", "dissemination_window",
    "ack_delay_ms",
)  # fmt: skip


def hosts_of(protocol):
    return {"protocol": protocol, "replicas": 5 if PROTOCOLS.find(protocol).is_replicated else 1}


@cache
def counters(config):
    return simulate(config).tables["counters"]


def changes_the_run(settings, change):
    before, after = point(**BASE | settings), point(**BASE | settings | change)
    assert first_conflict(before) == first_conflict(after) == ""
    return not counters(before).equals(counters(after))


def test_every_setting_is_tested_here():
    assert sorted([*WITNESSES, *ONLY_ON_RAY, *WITHOUT_WITNESS]) == sorted(KINDS)
    assert {key for key in KINDS if Needs.RAY in DECLARED[key].needs} == set(ONLY_ON_RAY)


@pytest.mark.system
@pytest.mark.parametrize("key", WITNESSES)
def test_a_setting_changes_a_simulation_to_which_it_applies(key):
    value, settings = WITNESSES[key]
    assert applies(key, point(**BASE | settings))
    assert changes_the_run(settings, {key: value})


@pytest.mark.system
@pytest.mark.parametrize("protocol", PROTOCOLS.built_in())
def test_a_protocol_reads_exactly_the_settings_that_are_said_to_affect_it(protocol):
    settings = hosts_of(protocol) | {"clients": 30, "duration_s": 0.1}
    for key in OF_PROTOCOLS:
        change = {key: WITNESSES[key][0]}
        points = [point(**BASE | settings | each) for each in ({}, change)]
        assert affects(key, points) == changes_the_run(settings, change), key


@pytest.mark.sampled(every=6)
@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"egress_mbit_s": 0},
        {"replicas": 1},
        {**CPU},
        {"cpu_us_per_client_request": 500, "modelled_cores": 2},
        # Without a skew, kv_popular_keys only permutes equally likely keys, as another seed would.
        {**KV, "kv_zipf_skew": 1, "groups": 3, "reads_from": "any_replica"},
        *(
            hosts_of(name) | CUT
            for name, each in PROTOCOLS.built_in().items()
            if each.is_replicated
        ),
        hosts_of("unreplicated"),
    ],
    ids=str,
)
def test_the_settings_that_do_not_apply_change_nothing(settings):
    config = point(**BASE | settings)
    values = {key: value for key, (value, _) in WITNESSES.items()} | ONLY_ON_RAY
    del values["pairing"], values["group_replicas"]  # They would be conflicts here.
    idle = {key: value for key, value in values.items() if not applies(key, config)}
    # These would otherwise follow the settings that are changed.
    derived = {"crash_model": config.crash_model, "dissemination_batch_delay_ms": 0}
    before, after = counters(config), counters(point(**BASE | settings | derived | idle))
    pd.testing.assert_frame_equal(before, after[before.columns])
    assert not after.drop(columns=before.columns).any(axis=None), "an unused disk counts zeros"


def suite_with(axes, **base):
    return parse({"name": "x", "base": {"backend": "simulation", **BASE, **base}, "axes": axes})


@pytest.mark.parametrize(
    ("axes", "base", "meant"),
    [
        ({"cores_per_host": [1, 8]}, CPU, "modelled_cores"),
        ({"dissemination_batch_bytes_max": [100, 200]}, {}, "batch_bytes_max"),
        ({"modelled_cores": [1, 8]}, {"backend": "ray"}, "cores_per_host"),
        ({"modelled_cores": [1, 8]}, {}, ""),
        ({"kv_get_fraction": [0, 1]}, {}, ""),
        ({"accept_to": ["all", "leader"]}, {"protocol": "raft"}, ""),
        ({"batch_delay_ms": [0, 5]}, {**SPAXOS, "dissemination_batch_delay_ms": 0}, ""),
        ({"batch_bytes_max": [100, 200]}, {"protocol": "etcd"}, ""),
    ],
    ids=str,
)
def test_an_axis_that_affects_no_point_is_found_with_what_was_meant(axes, base, meant):
    ((key, problem),) = idle_axes(suite_with(axes, **base))
    assert [key] == list(axes)
    assert problem.endswith(f" {meant}?") if meant else "?" not in problem


@pytest.mark.parametrize(
    ("axes", "base"),
    [
        ({"ack_delay_ms": [0, 5], "protocol": ["jpaxos", "spaxos"]}, {}),
        ({"batch_delay_ms": [0, 5]}, SPAXOS),
        ({"disk": ["none", "ssd"]}, {}),
        ({"cores_per_host": [1]}, {}),
        ({"suspect_timeout_ms": [1000, 2000]}, {"protocol": "etcd"}),
    ],
    ids=str,
)
def test_an_axis_that_affects_some_point_is_accepted(axes, base):
    assert not list(idle_axes(suite_with(axes, **base)))


@importing_users_code()
def test_a_users_protocol_may_read_any_setting(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "scoped.py").write_text(
        "from paxoscope.protocol import JPaxosReplica, Protocol\n"
        'PROTOCOL = Protocol("scoped", "JPaxos again", JPaxosReplica)\n'
    )
    assert not list(idle_axes(suite_with({"ack_delay_ms": [0, 5]}, protocol="scoped")))
