"""Broken links change the leader at most once, and replies are back within two timeouts."""

import random
from collections.abc import Iterable
from itertools import permutations
from typing import Any

import pytest

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WorkloadConfig
from actors.protocols.quorums import bits
from actors.protocols.registry import replicated_protocols
from actors.protocols.types import ReplicaId, View
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.network import Network
from actors.simulation.system import System

SUSPECT_S = 1.0
STEP_S = 0.02

Links = set[tuple[ReplicaId, ReplicaId]]
"""Pairs of sender and receiver."""


def only(host: ReplicaId, n: int) -> Links:
    """Cut all links except those of one host."""
    return {link for link in permutations(range(n), 2) if host not in link}


def deaf(host: ReplicaId, n: int) -> Links:
    return {(other, host) for other in range(n) if other != host}


def mute(host: ReplicaId, n: int) -> Links:
    return {(host, other) for other in range(n) if other != host}


CUTS = {
    "chained: the leader and the next replica": lambda _: {(0, 1), (1, 0)},
    "quorum loss: only replica 2 reaches a majority": lambda n: only(2, n),
    "quorum loss: only the last replica does": lambda n: only(n - 1, n),
    "the leader hears nobody": lambda n: deaf(0, n),
    "nobody hears the leader": lambda n: mute(0, n),
    "a follower hears nobody": lambda n: deaf(1, n),
    "nobody hears a follower": lambda n: mute(1, n),
}
"""The links that break. Replica 0 leads before."""


def system_of(
    protocol: str, replicas: int, clients: int, heartbeat_interval_ms: float = 100.0
) -> System:
    config = WorkloadConfig(
        protocol=protocol,
        protocol_options="elections=helped" if "raft" in protocol else "",
        replicas=replicas,
        clients=clients,
        suspect_timeout_ms=SUSPECT_S * 1e3,
        client_timeout_ms=SUSPECT_S * 1e3 / 2,
        heartbeat_interval_ms=heartbeat_interval_ms,
    )
    return System(config, Network(delay_min_s=0.01, delay_max_s=0.02))


def cut(system: System, links: Iterable[tuple[ReplicaId, ReplicaId]]) -> None:
    for sender, receiver in links:
        system.cut(sender, receiver, one_way=True)


def run(system: System, seconds: float) -> tuple[set[View], float]:
    """Return the views that had a leader, and the longest time without a reply."""
    world, views, silence_s = system.world, set[View](), 0.0
    replied_s, end_s = world.now, world.now + seconds
    while world.now < end_s:
        before = system.completed
        world.run(STEP_S)
        if system.completed > before:
            replied_s = world.now
        silence_s = max(silence_s, world.now - replied_s)
        states = [replica.status() for replica in system.replicas.values()]
        views |= {state.view for state in states if state.is_leader}
    return views, silence_s


@pytest.mark.parametrize("protocol", replicated_protocols())
@pytest.mark.parametrize("replicas", [3, 5, 7])
@pytest.mark.parametrize("links", CUTS)
@pytest.mark.sampled(every=35, first=2)
def test_broken_links_change_the_leader_at_most_once(
    protocol: str, replicas: int, links: str
) -> None:
    system = system_of(protocol, replicas, clients=replicas)
    run(system, 0.3)
    cut(system, CUTS[links](replicas))
    views, silence_s = run(system, 3 * SUSPECT_S)
    assert len(views) <= 2
    assert silence_s < 2 * SUSPECT_S


@pytest.mark.parametrize("protocol", replicated_protocols())
@pytest.mark.parametrize("replicas", [5, 7])
@pytest.mark.sampled(every=3)
def test_a_lagging_replica_leads_if_only_it_reaches_a_majority(
    protocol: str, replicas: int
) -> None:
    """The constrained election of OmniPaxos."""
    system = system_of(protocol, replicas, clients=replicas)
    cut(system, mute(2, replicas) | deaf(2, replicas))
    run(system, 0.5)
    system.reconnect()
    cut(system, only(2, replicas))
    views, silence_s = run(system, 3 * SUSPECT_S)
    assert len(views) <= 2
    assert silence_s < 2 * SUSPECT_S


@pytest.mark.system
@pytest.mark.parametrize("protocol", ["pigpaxos", "pigraft"])
@pytest.mark.parametrize(("replicas", "options"), [(5, "relay_groups=1"), (7, "")])
@pytest.mark.parametrize("hub", [0, 2])
@pytest.mark.sampled(every=6, first=2)
def test_a_full_window_flows_on_if_relays_reach_no_members(
    protocol: str, replicas: int, options: str, hub: int
) -> None:
    """Votes for direct copies of earlier proposals do not mean that a relayed one will arrive."""
    config = WorkloadConfig(
        protocol=protocol,
        replicas=replicas,
        protocol_options=options,
        clients=6,
        requests_per_frame_max=1,
        batch_bytes_max=20,
        window=5,
    )
    system = System(config, Network(delay_min_s=0.008, delay_max_s=0.01))
    system.world.run(1)
    per_second = system.completed
    cut(system, only(hub, replicas))
    system.world.run(3 * SUSPECT_S)
    before = system.completed
    system.world.run(1)
    assert system.completed - before > 0.8 * per_second


def test_two_replicas_that_do_not_hear_each_other_do_not_both_replace_the_leader() -> None:
    """The others tell the second one of the new leader before its turn, not at a heartbeat."""
    system = system_of("jpaxos", 5, clients=5, heartbeat_interval_ms=SUSPECT_S * 1e3 / 2)
    run(system, 0.7)
    cut(system, mute(0, 5) | deaf(0, 5) | {(1, 2), (2, 1)})
    views, _ = run(system, 3 * SUSPECT_S)
    assert views == {0, 1}


@pytest.mark.parametrize("protocol", ["jpaxos", "compartmentalized"])
@pytest.mark.parametrize("replicas", [3, 5, 7, 9])
@pytest.mark.parametrize("seed", range(10))
@pytest.mark.sampled(every=6)
def test_whatever_links_break_a_leader_that_can_decide_stays(
    protocol: str, replicas: int, seed: int
) -> None:
    """Otherwise one that can replaces it, and then stays."""
    rng = random.Random(seed)
    system = system_of(protocol, replicas, clients=1)
    system.clients[0].stop()
    run(system, rng.uniform(0.3, 0.4))
    share = rng.choice((0.2, 0.4, 0.6))
    broken = {link for link in permutations(range(replicas), 2) if rng.random() < share}
    cut(system, broken)
    quorums = system.replicas[0].ordering.quorums
    links = [
        bits(b for b in range(replicas) if not {(a, b), (b, a)} & broken) for a in range(replicas)
    ]
    can_lead = [
        a for a in range(replicas) if quorums.can_decide(links[a]) and quorums.can_promise(links[a])
    ]
    run(system, 2 * SUSPECT_S)
    leader = system.leader
    if quorums.can_decide(links[0]):
        assert leader == 0
    elif can_lead:
        assert leader in can_lead
        assert run(system, 3 * SUSPECT_S)[0] == {system.replicas[leader].ordering.view}


# --- The cost of one broken link, as in docs/internals/claims.md ----------------------------------


def cost_of_cut(
    protocol: str, replicas: int, link: tuple[ReplicaId, ReplicaId], seconds: float, **more: int
) -> tuple[float, float]:
    """Return the share of the throughput that is left, and the longest time without a reply."""
    limits: dict[str, Any] = {**PROFILES["ethernet-100mbit"], "network_delay_ms": 10, **more}
    config = WorkloadConfig(
        **limits, protocol=protocol, replicas=replicas, clients=2 * replicas, client_timeout_ms=500
    )
    system = System(config, world=HostSimulator(config))
    system.world.run(1)
    warm = system.completed
    system.world.run(2)
    before = system.completed
    system.cut(*link)
    views, silence_s = run(system, seconds)
    assert views == {0}
    return (system.completed - before) / seconds / ((before - warm) / 2), silence_s


@pytest.mark.system
@pytest.mark.parametrize(
    ("protocol", "share_min", "silence_max_s"),
    [
        *((protocol, 0.98, 0.1) for protocol in ("jpaxos", "multipaxos", "raft")),
        *((protocol, 0.9, 0.3) for protocol in ("pigpaxos", "pigraft", "compartmentalized")),
        *((protocol, 0.65, 0.3) for protocol in ("spaxos", "mandator", "sraft")),
    ],
)
@pytest.mark.parametrize("replicas", [3, 5])
@pytest.mark.parametrize("link", [(0, 2), (1, 2)], ids=["leader", "followers"])
@pytest.mark.sampled(every=35, first=4)
def test_one_broken_link_has_a_bounded_cost(
    protocol: str, share_min: float, silence_max_s: float, replicas: int, link: tuple[int, int]
) -> None:
    # A fault regroups the requests. With a smaller window, more batches would then wait for it.
    share, silence_s = cost_of_cut(protocol, replicas, link, seconds=4, window=2 * replicas)
    assert share > share_min
    assert silence_s < silence_max_s


@pytest.mark.parametrize("replicas", [3, 5])
@pytest.mark.long
def test_proxies_without_a_link_to_each_other_cost_one_pause(replicas: int) -> None:
    """Each attempt to use them again would cost more, which shows only in a long run."""
    share, silence_s = cost_of_cut("compartmentalized", replicas, (1, 2), seconds=20)
    assert share > 0.95
    assert silence_s < 0.3
