"""Relax what `limited_by` names: the throughput rises. Relaxing something else helps no more."""

import pytest

from actors.protocols.config import CPU_COSTS
from experiments.model.capacity import batch_settings
from experiments.schema import bottleneck
from experiments.schema.bottleneck import Cause
from experiments.schema.bottleneck_names import bottleneck_name
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, REGIONS, Draw, Settings, rate, row, steady
from tests.support.simulated import point

RISE, NOISE = 1.05, 1.2


def relaxed(settings: Settings, latency_ms: float, *names: str) -> Settings:
    """Return settings with these bottlenecks relaxed. Unset limits stay unset."""
    config = point(**settings)
    batches = batch_settings(config)
    doubled = {
        Cause.UPLINK: {"egress_mbit_s": 2},
        Cause.DOWNLINK: {"ingress_mbit_s": 2},
        Cause.CPU: dict.fromkeys(CPU_COSTS, 0.5),
        Cause.DISK: {"disk_mb_s": 2, "disk_sync_ms": 0.5},
        Cause.BATCH_SIZE: {batches.size: 2},
        **{window: {window: 8} for window in bottleneck.WINDOWS},
    }
    factors = {key: by for name in names for key, by in doubled.get(name, {name: 2}).items()}
    changed = {key: getattr(config, key) * by for key, by in factors.items()}
    waiting = {batches.delay: latency_ms / 4} if batches.delay in names else {}
    return settings | changed | waiting


def wrong_bottleneck(load: Settings) -> str | None:
    settings = steady(load | PATIENT)
    run = row(point(**settings), with_cause=True)
    limit, batches = run["limited_by"], batch_settings(point(**settings))

    def gain(*names: str) -> float:
        changed = relaxed(settings, run["latency_ms_mean"], *names)
        return rate(changed) / run["throughput_rps"] if changed != settings else 1.0

    own, of_load = gain(limit), [Cause.CLIENTS, batches.window, Cause.BATCH_SIZE]
    # Below saturation, any faster resource shortens the round trip of closed-loop clients.
    rivals = [*bottleneck.RESOURCES] * bottleneck.is_peak(run) + of_load
    same = (
        {limit, Cause.BATCH_SIZE} if limit in bottleneck.WINDOWS else {limit}
    )  # It holds batches.
    rivals = [each for each in rivals if each not in same]
    tried = rivals if own < RISE else Draw(str(load)).sample(rivals, min(2, len(rivals)))
    if better := {each: by for each in tried if (by := gain(each)) > NOISE * own}:
        return f"relaxing {limit} gains {own:.2f}, but others gain {better}"
    nearly_saturated = [bottleneck.busiest_resource(run).cause] * (run["busiest_share"] > 0.8)
    tied = (gain(limit, *rivals, *more) for more in ([], [batches.delay], nearly_saturated))
    if own < RISE and max(tied) < RISE:
        return f"relaxing {limit} gains nothing, even with the limits that tie with it"
    return None


@pytest.mark.system
@pytest.mark.timeout(1800)  # The corpus takes minutes of CPU, which other tests share.
@scored_on("loads", misses=0, of=20)
def test_the_named_bottleneck_is_a_cause(corpus: Corpus) -> None:
    corpus.score(wrong_bottleneck)


@pytest.mark.long
def test_a_window_is_the_bottleneck_if_larger_batches_take_longer() -> None:
    relays = {"protocol": "pigraft", "protocol_options": "relay_groups=1", "replicas": 5}
    load = {"request_bytes": 4000, "clients": 35, "warmup_s": 0.2, "duration_s": 0.6}
    config = point(**relays, **load, profile="tcp-100mbit", window=5)
    assert row(config, with_cause=True)["limited_by"] == "window"


@pytest.mark.long
def test_of_two_saturated_links_the_one_that_all_hosts_saturate_is_the_bottleneck() -> None:
    """Each host of Mencius receives 4,008 bytes and their headers: 2,980 fill 100 Mbit/s."""
    load = {"request_bytes": 4000, "clients": 1000, "warmup_s": 1.5, "duration_s": 4}
    found = row(point(**load, profile="tcp-100mbit", protocol="mencius", replicas=5, window=8))
    assert found["throughput_rps"] == pytest.approx(2980, rel=0.02)
    assert bottleneck_name(found) == "downlink of every host"


@pytest.mark.long
@pytest.mark.parametrize("design", [{"clients": 4}, {"clients": 100, "groups": 0}])
def test_a_busy_cpu_is_no_peak_if_many_more_clients_would_fill_the_batches(design: dict) -> None:
    """They reach 833 and 3,590 requests/s, and with enough clients 1,672 and 4,548.

    With 200 clients, the groups lose less than `BATCH_LOSS_SHARE_MAX`, which counts as a peak.
    """
    hosts = {"protocol": "raft", "replicas": 5, "network_delay_ms": 0.4, "modelled_cores": 2}
    costs = {"cpu_us_per_client_request": 900, "cpu_us_per_executed_request": 250}
    load = {"cpu_us_per_message": 150, "request_bytes": 200, "warmup_s": 0.5, "duration_s": 1}
    assert not bottleneck.is_peak(row(point(**hosts, **costs, **load, **design), with_cause=True))


@pytest.mark.long
def test_an_experiment_measures_the_workload_and_not_the_loading_of_its_store() -> None:
    """Twice the clients give 1.72 times the throughput, and eight times the window 1.02."""
    store = {"service": "kv", "kv_writes": "put", "kv_keys": 250, "kv_get_fraction": 0.9}
    hosts = {"protocol": "raft", "profile": "tcp-10mbit", "network_delay_ms": 5, "window": 1}
    load = {"reads_from": "any_replica", "request_bytes": 2000, "clients": 4, "duration_s": 2}
    assert row(point(**store, **hosts, **load), with_cause=True)["limited_by"] == "clients"


@pytest.mark.long
def test_clients_that_only_join_the_slowest_groups_backlog_are_not_the_bottleneck() -> None:
    """In a minute, twice the clients gain 3%. Until they have queued up, they gain 80%."""
    hosts = {"protocol": "multipaxos", "replicas": 5, "groups": 0, "group_replicas": 3}
    links = {"regions": REGIONS, "egress_mbit_s": 75.52, "ingress_mbit_s": 75.52}
    links |= {"network_delay_ms": 0.32, "packet_header_bytes": 66}
    load = {"request_bytes": 5900, "clients": 95, "client_actors": 3}
    config = point(**hosts, **links, **load, **PATIENT, window=1, warmup_s=3.3, duration_s=11)
    assert row(config, with_cause=True)["limited_by"] == "window"
