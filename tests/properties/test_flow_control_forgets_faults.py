"""The rules of `flow_control` and `fetching` hold after any sequence of faults.

Each batch has one request, and a link carries 50 requests/s.
"""

import pytest

from actors.protocols.speeds import speeds_of_hosts
from tests.properties.drawn import Draw, Settings
from tests.support.watched_system import STEP_S, WatchedSystem

pytestmark = pytest.mark.long

BASE = {
    "egress_mbit_s": 4.02,
    "ingress_mbit_s": 4.02,
    "network_delay_ms": 0.1,
    "request_bytes": 10_000,
    "batch_bytes_max": 11_000,
    "dissemination_batch_bytes_max": 11_000,
    "window": 2,
    "dissemination_window": 2,
    "execution_backlog_max": 32,
    "clients": 12,
    "crash_model": "full",
    "heartbeat_interval_ms": 250,
    "suspect_timeout_ms": 2000,
    "client_timeout_ms": 4000,
}
WAIT = BASE | {"lagging_replicas": "wait"}
DISSEMINATING = "spaxos", "mandator"
ONE_SOURCE = "jpaxos", "raft"
FAULTS = "restart", "pause", "cut", "isolate", "delay", "limit", "election"


def after_faults(draw: Draw, settings: Settings) -> WatchedSystem:
    """Return a system that has been healed and has caught up. A failing test prints its faults."""
    print(settings)
    system = WatchedSystem(**settings, seed=draw.randrange(1000))
    system.world.run(1)
    for fault in draw.choices(FAULTS, k=draw.randint(1, 4)):
        host, other = draw.sample(range(system.config.replicas), 2)
        inject(system, fault, host, other, draw.choice((0.1, 3, 6)))
        if draw.chance(0.5):  # Otherwise faults of links overlap with the next one.
            heal(system)
    heal(system)
    periods = (system.watch(3) for _ in range(40))
    assert any(each.stall_s < 1 and each.lag_batches <= lag_bound(system) for each in periods)
    return system


def inject(system: WatchedSystem, fault: str, host: int, other: int, seconds: float) -> None:
    print(f"{system.world.now:.1f} s: {fault} {host} (and {other}) for {seconds} s")
    {
        "restart": lambda: system.crash(host),
        "pause": lambda: system.pause(host),
        "cut": lambda: system.cut(host, other),
        "isolate": lambda: system.cut(host),
        "delay": lambda: system.slow(host, other, 0.9),
        "limit": lambda: limit(system, host),
        "election": lambda: system.suspect(host),
    }[fault]()
    system.world.run(seconds)
    system.restart(host)
    system.resume(host)


def limit(system: WatchedSystem, host: int) -> None:
    system.world.set_speeds(speeds_of_hosts(f"{host} link 25%", system.config.replicas, 0))


def heal(system: WatchedSystem) -> None:
    print(f"{system.world.now:.1f} s: heal")
    system.reconnect()
    system.world.set_speeds({})


def lag_bound(system: WatchedSystem) -> int:
    config = system.config
    sources = 1 if config.protocol in ONE_SOURCE else config.replicas
    return config.execution_backlog_max // 2 + 3 * config.window * sources


def uncounted_batches(system: WatchedSystem) -> int:
    """Return by how much Mencius may exceed the bound after a revocation.

    An owner assumes one window of unexecuted batches per owner. But a decided batch frees its
    window, even while it waits for an earlier instance. So only the clients limit their number.
    """
    config = system.config
    return config.clients - config.window * config.replicas if config.protocol == "mencius" else 0


def follower(draw: Draw, system: WatchedSystem) -> int:
    return draw.choice(sorted(system.replicas.keys() - {system.leader}))


def test_the_lag_bound_holds_once_a_follower_has_caught_up(draw: Draw) -> None:
    settings = {
        "protocol": draw.choice((*ONE_SOURCE, *DISSEMINATING, "mencius")),
        "retained_log_bytes_max": draw.choice((500_000, 50_000_000)),  # With snapshots, or without.
    }
    system = after_faults(draw, WAIT | settings)
    limit(system, follower(draw, system))
    assert system.watch(6).lag_batches <= lag_bound(system)
    system.suspect(follower(draw, system))
    assert system.watch(4).lag_batches <= lag_bound(system) + uncounted_batches(system)
    assert system.verdict() == "ok"


def test_a_new_leader_does_not_stall_for_the_lag_that_it_inherits(draw: Draw) -> None:
    protocol = draw.choice((*ONE_SOURCE, *DISSEMINATING))
    system = after_faults(draw, WAIT | {"protocol": protocol, "replicas": 5})
    slow = follower(draw, system)
    limit(system, slow)
    system.cut(system.leader, slow)
    system.world.run(25)
    system.crash(system.leader)
    assert system.watch(12).stall_s < (BASE["suspect_timeout_ms"] + BASE["client_timeout_ms"]) / 1e3


def test_a_delayed_link_is_never_much_worse_than_a_cut_one(draw: Draw) -> None:
    """A request waits at most once for its decision, and once for a payload."""
    idle = {"request_bytes": 100, "clients": 300, "arrival_rate_rps": 40}
    drawn = {"protocol": draw.choice(DISSEMINATING), "replicas": draw.choice((3, 3, 5))}
    system = after_faults(draw, BASE | idle | drawn | {"jitter_ms": draw.choice((0, 5))})
    link, steps = draw.sample(range(system.config.replicas), 2), draw.choice((1, 30))
    for step in range(1, steps + 1):  # A delay that grows slowly never interrupts the payloads.
        system.slow(*link, 1.5 * step / steps)
        system.world.run(STEP_S)
    delayed_ms = mean_latency_ms(system)
    system.cut(*link)
    waits_ms = system.config.fetch_delay_ms + system.config.catch_up_delay_ms
    assert delayed_ms <= mean_latency_ms(system) + waits_ms, (link, system.leader)


def mean_latency_ms(system: WatchedSystem) -> float:
    """Return the steady latency by Little's law, which also counts unanswered requests."""
    system.world.run(3)
    waited_s, replies = 0.0, -system.completed
    for _ in range(30):
        system.world.run(STEP_S)
        waited_s += STEP_S * system.outstanding
    return 1e3 * waited_s / (replies + system.completed)


def test_a_saturated_link_gets_no_payload_twice(draw: Draw) -> None:
    drawn = {"protocol": draw.choice(DISSEMINATING), "clients": draw.choice((12, 48))}
    system, slow = after_faults(draw, WAIT | drawn), draw.randrange(3)
    limit(system, slow)
    system.world.run(5)  # Payloads that the faults have lost may still be fetched.
    fetched = system.replicas[slow].counts()["payloads_fetched"]
    assert system.watch(10).throughput_rps > 0
    assert system.replicas[slow].counts()["payloads_fetched"] == fetched
