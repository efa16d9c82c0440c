"""Clients: one outstanding request each, retries on other hosts, and latencies."""

from collections.abc import Sequence

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.clients.client_pool import (
    RETRY,
    ClientPool,
    client_range,
    make_arrival_process,
)
from actors.protocols.clients.latency_histogram import LatencyTimeline, merge, percentile_s
from actors.protocols.clients.retry_timeouts import RETRIES_MIN
from actors.protocols.config import Clients, WorkloadConfig
from actors.protocols.messages import Alive, Message, Reads, Redirect, Replies, Requests
from actors.protocols.node import Send, SetTimer
from actors.protocols.request_batch import U32, U32s
from actors.protocols.types import NodeId, RemoteProtocolError, Role
from actors.services.kv import KvWorkload
from actors.services.null import NullWorkload
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.actors.protocols.manual_network import columns, coordinator, replica, rows
from tests.support.completion import run_until

Sent = dict[NodeId, list[tuple[int, int]]]
TIMEOUT_S = 2.0


class ClientActor:
    """The clients of one client actor."""

    def __init__(
        self, client_facing_role: Role = "coordinator", client_actor: int = 0, **settings: int
    ) -> None:
        config = WorkloadConfig(**{"clients": 6, "client_timeout_ms": TIMEOUT_S * 1e3, **settings})
        go_to: Clients = "leader" if client_facing_role == "replica" else "nearest"
        workload = NullWorkload(config)
        self.clients = ClientPool(client_actor, config, workload, client_facing_role, go_to)
        self.now = 10.0
        self.timers: dict[str, float] = {}
        self.frames: list[int] = []
        """The number of requests in each sent frame."""

    def start(self) -> Sent:
        self.clients.start(self.now)
        return self.drain()

    def drain(self) -> Sent:
        """Return the (client, sequence) of every request sent, by host."""
        sent: Sent = {}
        while effects := self.clients.drain():
            for effect in effects:
                if isinstance(effect, SetTimer):
                    self.timers[effect.name] = effect.at
                    continue
                assert isinstance(effect, Send)
                assert isinstance(effect.message, Requests)
                found = [(c, s) for c, s, _ in rows(effect.message.requests)]
                self.frames.append(len(found))
                sent.setdefault(effect.to[0], []).extend(found)
        return sent

    def give(self, sender: NodeId, *messages: Message) -> Sent:
        for message in messages:
            self.clients.on_message(sender, message, self.now)
        return self.drain()

    def reply(self, sender: NodeId, *answered: tuple[int, int]) -> Sent:
        return self.give(sender, replies(*answered))

    def pass_time(self, seconds: float) -> Sent:
        """Advance the time and let timers expire when due; return all requests sent."""
        end = self.now + seconds
        sent: Sent = {}
        while min(self.timers.values()) <= end:
            name = min(self.timers, key=self.timers.__getitem__)
            self.now = self.timers.pop(name)
            self.clients.on_timer(name, self.now)
            for host, found in self.drain().items():
                sent.setdefault(host, []).extend(found)
        self.now = end
        return sent


def extremes_s(latencies: LatencyTimeline) -> Sequence[float]:
    """Return the shortest and the longest latency."""
    table = latencies.table()
    counts = merge(table.buckets, table.counts)
    return [percentile_s(counts, q) for q in (0, 100)]


def replies(*answered: tuple[int, int]) -> Replies:
    return Replies(columns(*((c, s, b"reply") for c, s in answered)).encode())


# --- Broken connections ---------------------------------------------------------------------------


def test_clients_of_a_disconnected_host_switch_to_the_others_immediately() -> None:
    actor = ClientActor()
    actor.start()
    actor.clients.on_disconnect(coordinator(0), actor.now)
    assert actor.drain() == {coordinator(1): [(0, 1)], coordinator(2): [(3, 1)]}


def test_clients_of_a_disconnected_leader_switch_to_the_next_replica_immediately() -> None:
    actor = ClientActor("replica", clients=2)
    actor.start()
    actor.clients.on_disconnect(replica(2), actor.now)
    assert actor.drain() == {}, "it does not lead"
    actor.clients.on_disconnect(replica(0), actor.now)
    assert actor.drain() == {replica(1): [(0, 1), (1, 1)]}


def test_clients_do_not_switch_to_a_host_that_is_down_already() -> None:
    """They once waited there for several timeouts."""
    actor = ClientActor(replicas=5, clients=5)
    actor.start()
    actor.clients.on_disconnect(coordinator(1), actor.now)
    assert actor.drain() == {coordinator(2): [(1, 1)]}
    actor.clients.on_disconnect(coordinator(2), actor.now)
    assert actor.drain() == {coordinator(3): [(1, 1)], coordinator(4): [(2, 1)]}


def test_clients_that_follow_the_leader_skip_a_replica_that_is_down_already() -> None:
    actor = ClientActor("replica", replicas=5, clients=1)
    actor.start()
    for down in (1, 0):
        actor.clients.on_disconnect(replica(down), actor.now)
    assert actor.drain() == {replica(2): [(0, 1)]}
    for following in (3, 4, 0, 1):
        assert actor.pass_time(TIMEOUT_S) == {replica(following): [(0, 1)]}, "it may be up again"


def test_clients_of_a_single_host_resend_only_after_the_timeout() -> None:
    """Until it is connected again, it receives nothing."""
    actor = ClientActor("replica", replicas=1, clients=1)
    actor.start()
    actor.clients.on_disconnect(replica(0), actor.now)
    assert actor.drain() == {}
    assert actor.pass_time(TIMEOUT_S) == {replica(0): [(0, 1)]}


# --- Open loops -----------------------------------------------------------------------------------


def test_in_an_open_loop_latency_includes_the_wait_for_a_free_client() -> None:
    actor = ClientActor(clients=1, arrival_rate_rps=100)
    assert actor.start() == {}, "no request has arrived"
    assert actor.pass_time(1.0) == {coordinator(0): [(0, 1)]}
    assert actor.reply(coordinator(0), (0, 1)) == {coordinator(0): [(0, 2)]}, "it has waited"
    actor.now += 0.5
    actor.reply(coordinator(0), (0, 2))
    assert extremes_s(actor.clients.service_times) == pytest.approx([0.5, 1.0], rel=0.05)
    assert extremes_s(actor.clients.latencies) == pytest.approx([1.0, 1.5], rel=0.05)


def test_client_actors_share_the_arrival_rate_by_their_clients() -> None:
    config = WorkloadConfig(clients=5, client_actors=2, arrival_rate_rps=1000)
    arrived = []
    for client_actor in range(2):
        process = make_arrival_process(config, client_actor)
        process.start(np.empty(0, U32), 0.0)
        process.take_ready(10.0)
        arrived.append(process.queued_requests)
    assert arrived == pytest.approx([4000, 6000], rel=0.05)


# --- Closed loops ---------------------------------------------------------------------------------


def test_first_requests_are_spread_over_the_coordinators() -> None:
    assert ClientActor().start() == {
        coordinator(0): [(0, 1), (3, 1)],
        coordinator(1): [(1, 1), (4, 1)],
        coordinator(2): [(2, 1), (5, 1)],
    }


def test_clients_that_follow_the_leader_start_with_the_first_replica() -> None:
    assert ClientActor("replica").start() == {replica(0): [(c, 1) for c in range(6)]}


def test_only_the_client_that_got_a_reply_sends_its_next_request() -> None:
    client_actor = ClientActor()
    client_actor.start()
    assert client_actor.reply(coordinator(1), (4, 1)) == {coordinator(1): [(4, 2)]}


def test_replies_of_one_step_lead_to_one_frame() -> None:
    client_actor = ClientActor()
    client_actor.start()
    client_actor.frames.clear()
    sent = client_actor.give(coordinator(1), replies((1, 1)), replies((4, 1)))
    assert sent == {coordinator(1): [(1, 2), (4, 2)]}
    assert client_actor.frames == [2]


@pytest.mark.parametrize(("rows_max", "frames"), [(0, [6]), (1, [1] * 6), (4, [4, 2])])
def test_request_frames_respect_the_limit_of_requests(rows_max: int, frames: list[int]) -> None:
    client_actor = ClientActor("replica", requests_per_frame_max=rows_max)
    client_actor.start()
    assert client_actor.frames == frames


@pytest.mark.system
@given(st.integers(1, 300), st.integers(1, 20))
def test_client_actors_share_the_clients_evenly(clients: int, client_actors: int) -> None:
    config = WorkloadConfig(clients=clients, client_actors=client_actors)
    shares = [client_range(config, client_actor) for client_actor in range(client_actors)]
    assert [client for share in shares for client in share] == list(range(clients))
    assert max(map(len, shares)) - min(map(len, shares)) <= 1


def test_a_client_actor_without_clients_sends_nothing() -> None:
    client_actor = ClientActor(clients=1, client_actors=2, client_actor=0)
    assert client_actor.start() == {}
    assert client_actor.pass_time(10) == {}


def test_a_client_actor_runs_only_its_share_of_the_clients() -> None:
    client_actor = ClientActor(client_actor=1, client_actors=2)
    assert sorted(client for sent in client_actor.start().values() for client, _ in sent) == [
        3,
        4,
        5,
    ]
    assert client_actor.reply(coordinator(0), (0, 1)) == {}, "a client of another client actor"
    client_actor.reply(coordinator(0), (3, 1))
    assert client_actor.clients.completed_per_client().tolist() == [1, 0, 0]


# --- Retries --------------------------------------------------------------------------------------


def test_after_a_timeout_a_client_resends_its_request_to_a_host_that_replies_to_others() -> None:
    client_actor = ClientActor()
    client_actor.start()
    client_actor.reply(coordinator(1), (1, 1), (4, 1))
    client_actor.reply(coordinator(0), (0, 1), (3, 1))
    client_actor.reply(coordinator(2), (2, 1))
    client_actor.now += TIMEOUT_S / 2
    client_actor.reply(coordinator(1), (1, 2), (4, 2))
    client_actor.reply(coordinator(0), (0, 2), (3, 2))
    client_actor.reply(coordinator(2), (2, 2))
    assert client_actor.pass_time(TIMEOUT_S * 0.6) == {coordinator(2): [(5, 1)]}
    assert client_actor.clients.retried == 1


@pytest.mark.parametrize("role", ["coordinator", "replica"])
def test_the_last_reply_of_a_dead_host_does_not_double_the_wait_for_it(role: Role) -> None:
    client_actor = ClientActor(role, clients=4)
    client_actor.start()
    client_actor.clients.stop()  # As in a sparse open loop, no later request times out.
    client_actor.pass_time(TIMEOUT_S / 100)
    for client in (1, 2, 3):
        client_actor.reply(NodeId(role, client % 3 if role == "coordinator" else 0), (client, 1))
    assert client_actor.pass_time(TIMEOUT_S) == {NodeId(role, 0): [(0, 1)]}
    assert client_actor.pass_time(TIMEOUT_S / 4) == {NodeId(role, 1): [(0, 1)]}
    assert NodeId(role, 2) in client_actor.pass_time(2 * TIMEOUT_S)


@pytest.mark.parametrize("role", ["coordinator", "replica"])
def test_clients_do_not_resend_if_all_replies_are_slow(role: Role) -> None:
    """Repeated requests once kept an overloaded system from answering new ones."""
    client_actor = ClientActor(role, clients=2)
    client_actor.start()
    retried = []
    for sequence in range(1, 21):
        client_actor.pass_time(TIMEOUT_S * 2)
        client_actor.reply(NodeId(role, 0), (0, sequence), (1, sequence))
        retried.append(client_actor.clients.retried)
    assert 0 < retried[0] < retried[9] == retried[-1]


def test_few_clients_resend_while_nobody_gets_replies() -> None:
    """Before the first replies, they cannot know how long these take."""
    client_actor = ClientActor(clients=10 * RETRIES_MIN)
    client_actor.start()
    resent: set[int] = set()
    for ticks in range(1, 7):
        for found in client_actor.pass_time(TIMEOUT_S / 4).values():
            resent.update(client for client, _ in found)
        assert len(resent) == max(0, ticks - 3) * RETRIES_MIN


def test_as_many_clients_resend_as_got_replies() -> None:
    client_actor = ClientActor("replica", clients=10 * RETRIES_MIN)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S * 0.9)
    answered = 3 * RETRIES_MIN
    client_actor.reply(replica(0), *((client, 1) for client in range(answered)))
    (resent,) = client_actor.pass_time(TIMEOUT_S / 4).values()
    assert resent == [(client, 1) for client in range(answered, 2 * answered)]


def test_a_few_elections_do_not_inflate_the_timeout() -> None:
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    for sequence, latency_s in enumerate([0.1, 0.1, 0.1, 3.5] * 8, 1):
        client_actor.now += latency_s
        client_actor.reply(replica(0), (0, sequence))
    assert client_actor.pass_time(2 * TIMEOUT_S)


def test_an_outage_does_not_count_as_slow_replies() -> None:
    """Otherwise clients would notice the next silent leader late."""
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    client_actor.now += 60.0
    client_actor.reply(replica(0), (0, 1))
    assert client_actor.pass_time(TIMEOUT_S * 1.25) == {replica(1): [(0, 2)]}


def test_after_a_timeout_clients_skip_hosts_that_have_failed() -> None:
    client_actor = ClientActor(clients=1)
    client_actor.clients.on_disconnect(coordinator(1), client_actor.now)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S * 1.1)
    assert client_actor.reply(coordinator(2), (0, 1)) == {coordinator(2): [(0, 2)]}


def test_a_client_stays_with_the_host_that_replied_to_its_retry() -> None:
    client_actor = ClientActor(clients=1)
    client_actor.start()
    assert client_actor.pass_time(TIMEOUT_S * 1.1) == {coordinator(1): [(0, 1)]}
    assert client_actor.reply(coordinator(1), (0, 1)) == {coordinator(1): [(0, 2)]}


def test_retries_rotate_through_all_hosts_and_wait_longer_each_time() -> None:
    client_actor = ClientActor(clients=1)
    client_actor.start()
    assert list(client_actor.pass_time(TIMEOUT_S * 1.1)) == [coordinator(1)]
    assert coordinator(2) not in client_actor.pass_time(TIMEOUT_S * 1.8)
    assert coordinator(2) in client_actor.pass_time(TIMEOUT_S * 0.2)
    assert client_actor.clients.retried == 2
    client_actor.pass_time(TIMEOUT_S * 4)
    assert client_actor.clients.retried == 3


def test_clients_return_to_their_host_when_it_replies_again() -> None:
    """Until then, they repeat a request there now and then."""
    client_actor = ClientActor(clients=1)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S * 1.1)
    assert client_actor.reply(coordinator(1), (0, 1)) == {coordinator(1): [(0, 2)]}
    assert client_actor.pass_time(TIMEOUT_S * 0.3) == {coordinator(0): [(0, 2)]}
    assert client_actor.reply(coordinator(0), (0, 2)) == {coordinator(0): [(0, 3)]}


@pytest.mark.parametrize(
    ("seed", "get_fraction", "expected"), [(1, 0.2, [Reads]), (2, 0.2, [Reads]), (1, 0.0, [])]
)
def test_a_replica_that_has_failed_is_asked_only_for_reads(
    seed: int, get_fraction: float, expected: list[type]
) -> None:
    """Only the leader replies to other requests, so the clients would ask for ever."""
    config = WorkloadConfig(
        clients=20, service="kv", kv_get_fraction=get_fraction, reads_from="any_replica", seed=seed
    )
    clients = ClientPool(0, config, KvWorkload(config), "replica", "leader")
    clients.start(1.0)
    while clients.drain():
        pass
    clients.on_disconnect(replica(1), 1.0)
    clients.on_timer(RETRY, 1.5)
    asked = [each for each in clients.drain() if isinstance(each, Send) and replica(1) in each.to]
    assert [type(each.message) for each in asked] == expected


def test_a_silent_host_is_asked_ever_more_rarely() -> None:
    """Otherwise its queue would grow faster than a slow host can reply."""
    client_actor = ClientActor(clients=1)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S * 1.1)
    asked = []
    for sequence in range(1, 33):
        client_actor.reply(coordinator(1), (0, sequence))
        asked.append(coordinator(0) in client_actor.pass_time(TIMEOUT_S / 4))
    assert [tick for tick, is_asked in enumerate(asked, 1) if is_asked] == [1, 2, 4, 8, 16, 24, 32]


def test_clients_that_return_to_their_host_ask_it_again() -> None:
    """Host 2 has lost its first reply. The next host has crashed, and answers nobody."""
    config = WorkloadConfig(
        protocol="spaxos",
        clients=3,
        client_timeout_ms=400,
        suspect_timeout_ms=200,
        heartbeat_interval_ms=50,
    )
    system = System(config, Network(delay_min_s=0.002, delay_max_s=0.002))
    system.world.network.partition([coordinator(2)], [NodeId("client_actor", 0)], one_way=True)
    system.world.run(0.05)
    system.reconnect()
    system.crash(0)
    before = system.acknowledged
    system.world.run(3.0)
    assert (system.acknowledged > before).all()


def test_latency_starts_at_the_first_attempt() -> None:
    client_actor = ClientActor(clients=1)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S * 1.5)
    client_actor.reply(coordinator(1), (0, 1))
    latencies_s = extremes_s(client_actor.clients.latencies)
    assert latencies_s == pytest.approx([TIMEOUT_S * 1.5] * 2, rel=0.01)


def test_every_request_has_one_latency() -> None:
    client_actor = ClientActor(clients=2)
    client_actor.start()
    for sequence in range(1, 6):
        client_actor.now += 0.1
        client_actor.reply(coordinator(0), (0, sequence))
    client_actor.reply(coordinator(1), (1, 1), (1, 1))
    assert client_actor.clients.latencies.table().completed.sum() == 6
    assert client_actor.clients.counts()["completed"] == 6


def test_a_late_duplicate_reply_is_ignored() -> None:
    client_actor = ClientActor()
    client_actor.start()
    client_actor.reply(coordinator(1), (1, 1))
    assert client_actor.reply(coordinator(2), (1, 1)) == {}
    assert client_actor.clients.counts()["completed"] == 1
    assert client_actor.clients.outstanding == 6


def test_a_late_duplicate_does_not_hide_the_expected_reply() -> None:
    client_actor = ClientActor()
    client_actor.start()
    client_actor.reply(coordinator(1), (1, 1))
    sent = client_actor.give(coordinator(1), replies((1, 2)), replies((1, 1)))
    assert sent == {coordinator(1): [(1, 3)]}


def test_a_reply_repeated_in_one_step_completes_one_request() -> None:
    client_actor = ClientActor()
    client_actor.start()
    assert client_actor.give(coordinator(1), replies((1, 1)), replies((1, 1))) == {
        coordinator(1): [(1, 2)]
    }
    assert client_actor.clients.counts()["completed"] == 1


def test_stopped_clients_only_resend() -> None:
    client_actor = ClientActor(clients=2)
    client_actor.start()
    client_actor.clients.stop()
    assert client_actor.reply(coordinator(0), (0, 1)) == {}
    assert client_actor.pass_time(TIMEOUT_S * 1.1) == {coordinator(2): [(1, 1)]}
    client_actor.reply(coordinator(2), (1, 1))
    assert client_actor.clients.outstanding == 0
    assert client_actor.clients.completed_per_client().tolist() == [1, 1]


def test_clients_stopped_before_sending_have_nothing_outstanding() -> None:
    client_actor = ClientActor()
    client_actor.clients.start(client_actor.now)
    client_actor.clients.stop()
    assert client_actor.drain() == {}
    assert client_actor.clients.completed_per_client().tolist() == [0] * 6


# --- Following the leader -------------------------------------------------------------------------


def test_a_redirect_switches_all_clients_immediately() -> None:
    client_actor = ClientActor("replica")
    client_actor.start()
    client_actor.reply(replica(0), (2, 1))
    sent = client_actor.give(replica(0), Redirect(2))
    assert sent == {replica(2): [(0, 1), (1, 1), (2, 2), (3, 1), (4, 1), (5, 1)]}
    assert client_actor.reply(replica(2), (2, 2)) == {replica(2): [(2, 3)]}


def test_redirects_of_other_hosts_are_ignored() -> None:
    client_actor = ClientActor("replica")
    client_actor.start()
    assert client_actor.give(replica(1), Redirect(2)) == {}
    assert client_actor.reply(replica(0), (2, 1)) == {replica(0): [(2, 2)]}


def test_all_clients_switch_together_when_the_leader_times_out() -> None:
    client_actor = ClientActor("replica")
    client_actor.start()
    client_actor.now += TIMEOUT_S / 2
    assert client_actor.reply(replica(0), (0, 1)) == {replica(0): [(0, 2)]}
    waiting = [(client, 1) for client in range(1, 6)]
    assert client_actor.pass_time(TIMEOUT_S / 2) == {replica(0): waiting}, "it replies to others"
    assert client_actor.pass_time(TIMEOUT_S / 2) == {replica(1): [(0, 2), *waiting]}
    assert client_actor.pass_time(TIMEOUT_S * 0.75) == {}, (
        "the timeout starts again for the next host"
    )


def test_redirects_to_a_host_that_has_just_timed_out_are_ignored() -> None:
    """The redirecting host has not noticed the crash yet. A later retry gets a better redirect."""
    client_actor = ClientActor("replica", clients=2)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S)
    assert client_actor.give(replica(1), Redirect(0)) == {}
    assert client_actor.pass_time(TIMEOUT_S / 4) == {replica(0): [(0, 1)], replica(1): [(0, 1)]}, (
        "only one client resends"
    )
    assert client_actor.give(replica(1), Redirect(2)) == {replica(2): [(0, 1), (1, 1)]}


def test_all_clients_switch_to_the_host_that_replied_to_the_probe() -> None:
    client_actor = ClientActor("replica", clients=3)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S)
    client_actor.give(replica(1), Redirect(0))
    client_actor.pass_time(TIMEOUT_S / 4)
    assert client_actor.reply(replica(1), (0, 1)) == {replica(1): [(1, 1), (2, 1), (0, 2)]}
    assert client_actor.pass_time(TIMEOUT_S * 0.9) == {}


def test_most_clients_wait_for_the_first_reply_of_a_new_leader() -> None:
    client_actor = ClientActor("replica", clients=3 * RETRIES_MIN)
    client_actor.start()
    first = [(client, 1) for client in range(RETRIES_MIN)]
    others = [(client, 1) for client in range(RETRIES_MIN, 3 * RETRIES_MIN)]
    assert client_actor.pass_time(TIMEOUT_S) == {replica(1): first}
    assert client_actor.give(replica(1), Redirect(2)) == {replica(2): first}
    assert client_actor.reply(replica(2), (0, 1)) == {replica(2): [*others, (0, 2)]}


def test_clients_return_at_once_to_a_leader_that_was_only_slow() -> None:
    client_actor = ClientActor("replica")
    client_actor.start()
    assert client_actor.pass_time(TIMEOUT_S).keys() == {replica(1)}
    sent = client_actor.reply(replica(0), (0, 1))
    assert sent.keys() == {replica(0)}
    assert sorted(sent[replica(0)]) == [(0, 2), *((client, 1) for client in range(1, 6))]


def test_an_old_repeated_reply_does_not_bring_clients_back_to_a_dead_host() -> None:
    client_actor = ClientActor("replica")
    client_actor.start()
    client_actor.reply(replica(0), (0, 1))
    client_actor.reply(replica(0), (0, 1))
    assert replica(2) in client_actor.pass_time(2.25 * TIMEOUT_S)
    assert client_actor.reply(replica(1), (1, 1)).keys() == {replica(1)}


def test_the_slow_replies_of_a_leader_do_not_lengthen_the_wait_for_a_dead_successor() -> None:
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    for sequence in range(1, 40):
        client_actor.pass_time(0.9 * TIMEOUT_S)
        client_actor.reply(replica(0), (0, sequence))
    while replica(1) not in client_actor.pass_time(TIMEOUT_S / 4):
        pass
    assert replica(2) in client_actor.pass_time(1.25 * TIMEOUT_S)


def test_a_slow_leader_does_not_receive_all_requests_again() -> None:
    """It still has the requests of clients that have not asked another host."""
    client_actor = ClientActor("replica", clients=3 * RETRIES_MIN)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S)
    client_actor.give(replica(1), Redirect(0))
    first = [(client, 1) for client in range(RETRIES_MIN)]
    assert client_actor.reply(replica(0), (99, 1)) == {replica(0): [*first, (99, 2)]}
    assert client_actor.reply(replica(0), (0, 1)) == {replica(0): [(0, 2)]}


def test_redirects_to_a_failed_host_are_followed_again_after_two_timeouts() -> None:
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S)
    client_actor.give(replica(1), Redirect(2))
    client_actor.give(replica(2), Redirect(0))
    client_actor.now += TIMEOUT_S * 1.9
    assert client_actor.give(replica(2), Redirect(0)) == {}
    client_actor.now += TIMEOUT_S * 0.1
    assert client_actor.give(replica(2), Redirect(0)) == {replica(0): [(0, 1)]}


def test_slow_replies_do_not_delay_the_return_to_a_leader() -> None:
    """They ignore redirects to a failed host for a fixed time, however long replies take."""
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    for sequence in range(1, 21):
        client_actor.now += TIMEOUT_S * 5
        client_actor.reply(replica(0), (0, sequence))
    client_actor.clients.on_disconnect(replica(0), client_actor.now)
    assert client_actor.drain() == {replica(1): [(0, 21)]}
    client_actor.now += TIMEOUT_S * 2
    assert client_actor.give(replica(1), Redirect(0)) == {replica(0): [(0, 21)]}


def test_clients_leave_a_host_without_a_leader_but_may_return() -> None:
    """It may lead by the time that another host redirects to it."""
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    client_actor.pass_time(TIMEOUT_S)
    for _ in range(3):
        assert client_actor.give(replica(1), Redirect(0)) == {}
        assert list(client_actor.pass_time(TIMEOUT_S / 4)) == [replica(0), replica(1)]
    assert list(client_actor.pass_time(TIMEOUT_S / 4)) == [replica(0), replica(2)]
    assert client_actor.give(replica(2), Redirect(1)) == {replica(1): [(0, 1)]}


def test_two_hosts_that_redirect_to_each_other_get_one_request_per_retry_timer() -> None:
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    assert client_actor.give(replica(0), Redirect(1)) == {replica(1): [(0, 1)]}
    assert client_actor.give(replica(1), Redirect(0)) == {}
    assert client_actor.pass_time(TIMEOUT_S / 4) == {replica(1): [(0, 1)]}
    assert client_actor.give(replica(1), Redirect(0)) == {replica(0): [(0, 1)]}
    assert client_actor.give(replica(0), Redirect(1)) == {}


def test_a_redirect_back_is_followed_if_the_host_has_replied_in_between() -> None:
    """A host that replied has led, and knows the next leader."""
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    client_actor.give(replica(0), Redirect(1))
    client_actor.reply(replica(1), (0, 1))
    assert client_actor.give(replica(1), Redirect(0)) == {replica(0): [(0, 2)]}


def test_a_redirect_of_the_leader_to_itself_resends_all_requests() -> None:
    client_actor = ClientActor("replica", clients=1)
    client_actor.start()
    client_actor.give(replica(0), Redirect(1))
    for _ in range(2):
        assert client_actor.give(replica(1), Redirect(1)) == {replica(1): [(0, 1)]}


@given(st.lists(st.tuples(st.integers(0, 2), st.integers(0, 2)), max_size=30))
def test_clients_recover_from_any_sequence_of_redirects(redirects: list[tuple[int, int]]) -> None:
    """At the end host 0 does not answer, and host 1 redirects to host 2."""
    client_actor = ClientActor("replica")
    client_actor.start()
    for number, (host, leader) in enumerate(redirects):
        client_actor.give(replica(host), Redirect(leader))
        client_actor.pass_time(TIMEOUT_S * (number % 3) / 8)
    reached: set[int] = set()
    for _ in range(4 * 4):  # One timeout for each host, and one more.
        sent = client_actor.pass_time(TIMEOUT_S / 4)
        if replica(1) in sent:
            sent |= client_actor.give(replica(1), Redirect(2))
        reached.update(client for client, _ in sent.get(replica(2), []))
    assert reached == set(range(6))


@pytest.mark.parametrize("client_timeout_ms", [400, 500])
def test_after_a_leader_crash_clients_resume_within_the_timeout(
    client_timeout_ms: int,
) -> None:
    """Other replicas may not know the new leader when the clients time out."""
    config = WorkloadConfig(clients=50, client_timeout_ms=client_timeout_ms, suspect_timeout_ms=500)
    system = System(config, Network(delay_max_s=0.001))
    system.world.run(1.0)
    system.crash(0)
    system.world.run(0.01)  # Deliver the messages in flight.
    detection_s, retry_s = 0.75, client_timeout_ms / 4e3
    assert run_until(system, system.completed + 1, detection_s + retry_s)


def test_one_client_probes_a_failed_host_that_others_take_for_the_leader_for_too_long() -> None:
    client_actor = ClientActor("replica", clients=2)
    client_actor.start()
    client_actor.reply(replica(0), (0, 1))
    client_actor.clients.on_disconnect(replica(0), client_actor.now)
    client_actor.give(replica(1), Redirect(0))
    assert client_actor.pass_time(TIMEOUT_S / 4) == {replica(1): [(0, 2)]}, "none suspects it yet"
    client_actor.give(replica(1), Redirect(0))
    assert client_actor.pass_time(TIMEOUT_S / 4) == {replica(0): [(0, 2)], replica(1): [(0, 2)]}
    client_actor.reply(replica(0), (0, 2))
    assert client_actor.give(replica(1), Redirect(0)) == {replica(0): [(0, 3), (1, 1)]}


@pytest.mark.parametrize("protocol", ["jpaxos", "raft", "compartmentalized"])
@pytest.mark.parametrize("winner", [0, 1, 2])
def test_after_all_hosts_restart_clients_find_any_leader_soon(protocol: str, winner: int) -> None:
    config = WorkloadConfig(protocol=protocol, clients=1, crash_model="full")
    system = System(config, Network(delay_min_s=0.01, delay_max_s=0.01))
    system.world.run(0.1)
    system.clients[0].stop()  # So the logs are equal, and any replica can win.
    system.world.run(0.3)
    for host in range(3):
        system.crash(host)
        system.disconnect(host)
    system.clients[0].start(system.world.now)
    system.world.drain(NodeId("client_actor", 0))
    system.world.run(1.0)
    for host in range(3):
        system.restart(host)
    system.world.run(0.1)
    system.suspect(winner)
    assert run_until(system, system.completed + 5, TIMEOUT_S + 0.2)
    assert system.leader == winner


def test_clients_of_coordinators_ignore_redirects() -> None:
    client_actor = ClientActor()
    client_actor.start()
    assert client_actor.give(coordinator(0), Redirect(1)) == {}


# --- Invalid messages -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    "message",
    [Alive(0, 0, 0), Redirect(3), Redirect(-1), Replies(b""), Replies(b"x" * 9), replies((6, 1))],
    ids=str,
)
def test_invalid_messages_are_rejected(message: Message) -> None:
    client_actor = ClientActor()
    client_actor.start()
    with pytest.raises(RemoteProtocolError):
        client_actor.give(coordinator(0), message)


@given(
    st.lists(
        st.lists(st.tuples(st.integers(0, 5), st.integers(1, 6)), min_size=1, max_size=4),
        max_size=30,
    )
)
def test_any_sequence_of_replies_completes_each_request_once_and_in_order(
    steps: list[list[tuple[int, int]]],
) -> None:
    client_actor = ClientActor("replica")
    client_actor.start()
    answered = [0] * 6
    for step in steps:
        sent = client_actor.give(replica(0), *(replies(row) for row in step))
        completing = {client for client, sequence in step if sequence == answered[client] + 1}
        for client in completing:
            answered[client] += 1
        expected = sorted((client, answered[client] + 1) for client in completing)
        assert sorted(row for found in sent.values() for row in found) == expected
    acknowledged: U32s = client_actor.clients.completed_per_client()
    assert acknowledged.tolist() == answered
    assert acknowledged.dtype == U32
    assert client_actor.clients.latencies.table().completed.sum() == np.sum(answered)
