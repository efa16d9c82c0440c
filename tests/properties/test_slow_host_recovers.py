"""A slow host stays within the documented lag, and its repair restores the throughput."""

from collections.abc import Iterator

import pytest
from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS, replicated_protocols
from tests.properties.drawn import Draw, Settings
from tests.support.simulated import point
from tests.support.watched_system import Watched, WatchedSystem

CAPACITY_RPS = 50
"""What each of `RESOURCES` can carry."""

RESOURCES = {
    "link": {"egress_mbit_s": 4, "ingress_mbit_s": 4},
    "cpu": {"cpu_us_per_executed_request": 20_000},
    "disk": {"disk_mb_s": 0.5, "disk_sync_ms": 0.1, "crash_model": "full"},
}
BASE = {
    "egress_mbit_s": 40,
    "network_delay_ms": 1,
    "request_bytes": 10_000,
    "batch_bytes_max": 11_000,  # One request per batch.
    "dissemination_batch_bytes_max": 11_000,
    "window": 2,
    "dissemination_window": 2,
    "execution_backlog_max": 16,
    "journal_bytes_max": 500_000,  # A slow CPU would replay a whole run for half a minute.
    "heartbeat_interval_ms": 300,
    "suspect_timeout_ms": 4000,
    "client_timeout_ms": 8000,
}
PERIOD_S = 6
RECOVERY_PERIODS_MAX = 15


def drawn_settings(draw: Draw) -> Settings:
    name = draw.choice(draw.choice((("jpaxos", "spaxos", "raft"), replicated_protocols())))
    restartable = [model for model in PROTOCOLS.find(name).crash_models if model != "crash_stop"]
    return BASE | {
        "protocol": name,
        "replicas": draw.choice((3, 3, 5)),
        "groups": draw.choice((1, 3)) if name in ("jpaxos", "raft") else 1,
        "crash_model": draw.choice(restartable),
        "clients": draw.choice((15, 60)),
        "lagging_replicas": draw.choice(("wait", "wait", "leave_behind")),
        "seed": draw.randrange(1000),
    }


def with_enough_window(settings: Settings) -> Settings:
    """Double the window of a protocol with relays, which add a round trip.

    If the window limits the throughput, any disturbance can shift the order in which messages meet
    on the links, and so change the throughput for good.
    """
    relays = PROTOCOLS.find(settings["protocol"]).relays(point(**settings).workload_config())
    return settings | {"window": 2 * settings["window"]} if relays else settings


def lag_bound_batches(settings: Settings) -> float:
    """Return the bound of "Lagging replicas" in docs/internals/log.md."""
    if settings["lagging_replicas"] != "wait":
        return float("inf")
    has_one_source = PROTOCOLS.find(settings["protocol"]).clients_go_to == "leader"
    open_batches = settings["window"] * (1 if has_one_source else settings["replicas"])
    return settings["execution_backlog_max"] // 2 + 3 * open_batches


def periods(system: WatchedSystem) -> Iterator[Watched]:
    return (system.watch(PERIOD_S) for _ in range(RECOVERY_PERIODS_MAX))


@pytest.mark.system
def test_lag_stays_bounded_and_a_repair_restores_the_throughput(draw: Draw) -> None:
    resource, host, share = draw.choice([*RESOURCES]), draw.randrange(3), draw.choice((0.3, 0.5))
    settings = with_enough_window(drawn_settings(draw) | RESOURCES[resource])
    assert_recovers(settings, resource, host, share, down_s=draw.choice((0, 1, 6)))


@pytest.mark.long
def test_checkpoints_leave_a_restarted_host_time_to_catch_up() -> None:
    """Its backlog of payloads is several times as large as `journal_bytes_max`."""
    settings = {"protocol": "sraft", "replicas": 3, "groups": 1, "clients": 60, "seed": 913}
    settings |= BASE | RESOURCES["disk"] | {"lagging_replicas": "wait"}
    assert_recovers(settings, "disk", host=1, share=0.5, down_s=6)


@pytest.mark.long
def test_relays_fill_a_repaired_link_again() -> None:
    settings = {"protocol": "pigpaxos", "replicas": 3, "groups": 1, "clients": 60, "seed": 380}
    settings |= BASE | RESOURCES["link"] | {"lagging_replicas": "wait", "crash_model": "epoch"}
    assert_recovers(with_enough_window(settings), "link", host=2, share=0.3, down_s=1)


def assert_recovers(
    settings: Settings, resource: str, host: int, share: float, down_s: int
) -> None:
    slow_hosts = f"{host} {resource} {share:.0%}"
    case = f"{slow_hosts}, down for {down_s} s, {settings}"
    bound = lag_bound_batches(settings)
    system = WatchedSystem(**settings)
    system.world.run(PERIOD_S)
    healthy = system.watch(PERIOD_S)

    system.world.set_speeds(replace(system.config, slow_hosts=slow_hosts).host_speeds())
    slow = system.watch(2 * PERIOD_S)
    assert slow.lag_batches <= bound, case
    if is_awaited := settings["lagging_replicas"] == "wait":
        assert slow.stall_s < settings["suspect_timeout_ms"] / 1e3, f"worse than a crash: {case}"
    # Executors run ahead of a slow disk, so also compare the replies with what the host can carry.
    excess = (slow.throughput_rps - share * CAPACITY_RPS) * 2 * PERIOD_S
    assert excess <= settings["groups"] * bound + settings["clients"], case

    if down_s:
        system.crash(host)
        system.world.run(down_s)
        system.restart(host)
        system.world.run(PERIOD_S)
        if is_awaited:  # Then it rejoins even while it is slow.
            assert any(system.has_recovered(host) for _ in periods(system)), case
    system.world.set_speeds({})
    assert any(
        period.throughput_rps >= 0.9 * healthy.throughput_rps
        and period.lag_batches <= bound
        and system.has_recovered(host)
        for period in periods(system)
    ), case
    assert system.verdict() == "ok", case
