"""Attacks with crashes: a host restarts, and may have lost state that other hosts rely on.

`rest[: self._majority - 2]` selects the further hosts that two hosts need to form a majority.

`_crash(host)` crashes the replica and the coordinator of a host, and `_crash(NodeId(...))` only
one.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise

from actors.checker.attacks.steps import AttackSteps
from actors.checker.faults import FAULTS_S, Condition, Fault, always
from actors.protocols.messages import PrepareOk, SnapshotChunk, SnapshotQuery
from actors.protocols.registry import LEADER
from actors.protocols.status import status_of
from actors.protocols.types import NodeId, ReplicaId

LATE_PROMISE_S = 0.2
"""The delay of a promise that must arrive after several replicas have recovered."""


class RestartAttacks(AttackSteps):
    """Draws attacks with crashes and restarts."""

    def _candidate_crashes(self) -> Iterator[Fault]:
        """Crash a candidate after its first promise, and let the voter take over."""
        candidate, voter, *_ = self._shuffle_hosts()
        yield self._make_leader(candidate)
        yield self._crash(candidate, 0.0, self._have_joined([voter], candidate))
        yield self._force_election(voter, self._short_delay(0.01))
        yield from self._restart(candidate, self._short_delay(0.03))

    def _snapshot_breaks_off(self) -> Iterator[Fault]:
        """Crash a lagging host, or the host that it asks, during a snapshot transfer."""
        host, other, *_ = self._shuffle_hosts()
        at_s = self._rng.uniform(0.0, FAULTS_S / 4)
        away_s = self._rng.uniform(0.02, 0.08)
        if self._system.can_restart(host) and self._rng.random() < 0.5:
            yield self._crash(host, at_s)
            yield from self._restart(host, away_s)
        else:
            yield self._partition([host], self._others(host), after_s=at_s)
            yield self._heal(away_s)
        if self._rng.random() < 0.5:  # Before or after the snapshot is synced.
            victim = host
            yield self._wait(f"replica {host} installs a snapshot", self._installs_snapshot(host))
            yield self._crash(victim, self._rng.uniform(0.0, self._world.sync_max_s))
        else:
            victim = self._rng.choice((host, host, other))
            yield self._crash(victim, self._short_delay(0.002), self._is_sent(SnapshotQuery))
        yield from self._restart(victim, self._short_delay(0.02))

    def _source_crashes(self) -> Iterator[Fault]:
        """Crash the only host that a lagging one reaches, after a part of its snapshot."""
        host, source, *others = self._shuffle_hosts()
        yield self._make_leader(source)
        yield self._partition([host], [source, *others], when=self._leads(source))
        yield self._heal(self._rng.uniform(0.03, 0.08))
        yield self._partition([host], others)
        yield self._crash(source, self._short_delay(0.002), self._is_sent(SnapshotChunk))
        yield self._heal()

    def _source_changes(self) -> Iterator[Fault]:
        """Let a lagging host get a part of a snapshot from one leader, and then reach the next."""
        host, successor, *_ = self._rng.sample(self._others(LEADER), len(self._hosts) - 1)
        yield self._partition([host], self._others(host))
        yield self._heal(self._rng.uniform(0.1, 0.2))
        yield self._partition([host], self._others(host, LEADER))
        yield self._wait("a snapshot is sent", self._is_sent(SnapshotChunk))
        # A burst is in flight, and the gaps that it leaves are never filled.
        yield self._heal(self._rng.uniform(0.005, 0.04), self._is_sent(SnapshotChunk))
        yield self._partition([host], [LEADER])
        yield self._force_election(successor)
        yield self._heal(self._rng.uniform(0.1, 0.2))

    def _restart_while_cut_off(self) -> Iterator[Fault]:
        """Restart a coordinator, fill its window while it is cut off, and restart its replica."""
        host = self._draw_host()
        replica, *coordinator = self._system.nodes_of(host)
        for node in coordinator:
            yield self._crash(node, self._rng.uniform(0.0, 0.05))
            yield from self._restart(host, 0.0)
        yield self._partition([host], self._others(host), after_s=self._short_delay(0.01))
        yield self._crash(replica, self._rng.uniform(0.0, 0.02), self._is_coordinator_blocked(host))
        yield from self._restart(host, self._short_delay(0.01))
        yield self._heal(self._short_delay(0.02))

    def _coordinator_returns(self) -> Iterator[Fault]:
        """Crash and restart a coordinator or its replica repeatedly."""
        host = self._draw_host()
        yield self._make_leader(self._draw_host())
        for _ in range(self._rng.randint(2, 4)):
            node = self._rng.choice(self._system.nodes_of(host))
            yield self._crash(node, self._short_delay(0.02))
            yield from self._restart(host, self._short_delay(0.01))

    def _disks_fill(self) -> Iterator[Fault]:
        """Fill the disks of as many replicas as may fail for good."""
        yield self._make_leader(self._draw_host())
        for host in self._rng.sample(self._hosts, self._rng.randint(1, self._down_max)):
            disk = self._world.process(NodeId("replica", host)).disk
            at_s = self._rng.uniform(0.0, 0.03)
            yield Fault(at_s, f"fill the disk of replica {host}", disk.fill)

    def _decision_forgotten(self) -> Iterator[Fault]:
        """Crash a replica that has announced decisions before it has stored them.

        It restarts with its own proposals, and a lagging replica can ask only this one.
        """
        host, lagging, leader, *rest = self._shuffle_hosts()
        yield self._make_leader(host)
        yield self._partition([host], self._others(host), one_way=True, when=self._leads(host))
        yield self._partition([host], self._others(host), when=self._has_open_instances(host))
        yield self._force_election(leader)
        yield self._partition([lagging], self._others(lagging), when=self._leads(leader))
        yield self._heal(0.0, self._is_ahead(leader, [host, lagging]))
        yield self._partition([lagging], [leader, *rest])
        yield self._partition([host], [leader, *rest], when=self._has_caught_up(host, leader))
        yield self._crash(NodeId("replica", host), self._rng.uniform(0.01, 0.06))
        yield from self._restart(host, self._short_delay(0.01))
        yield self._heal(self._rng.uniform(0.03, 0.1))

    def _restart_after_announcement(self) -> Iterator[Fault]:
        """Crash a replica between announcing decisions and syncing them. Another one then asks it.

        The replica has fetched these decisions, which it stores lazily. It restarts with the values
        that it has proposed in the same instances as a former leader. Paxos needs five replicas
        for this: among three, whoever accepts a value knows that it is decided.
        """
        host, lagging, leader, *_ = self._shuffle_hosts()
        # `host` leads, and proposes values that nobody else receives. Half of the clients are cut
        # off now and the other half later, so that the two leaders get different requests.
        yield self._cut_clients(self._hosts, client_actors=[1])
        yield self._make_leader(host)
        yield self._wait(f"replica {host} leads", self._leads(host))
        decides = self._grows(host, lambda replica: status_of(replica).decided)
        yield self._isolate_replica(host, one_way=True, when=decides)
        yield self._heal(0.0, self._has_longest_log(host))
        yield self._isolate_replica(host)
        # `leader` decides other values in these instances, and `lagging` misses the decisions.
        yield self._cut_clients(self._hosts, client_actors=[0])
        yield self._force_election(leader)
        yield self._wait(f"replica {lagging} accepts another value", self._disagree(host, lagging))
        yield from self._cut_all_input(lagging)
        yield self._heal(0.02, self._is_ahead(leader, [host, lagging]))
        yield from self._cut_all_input(lagging)
        # `host` fetches the decisions, announces them to `lagging`, and loses them in a crash.
        yield self._heal(0.0, self._has_caught_up(host, leader))
        yield from self._cut_all_input(host)
        yield self._partition([lagging], self._others(lagging, host))
        yield self._power_cut(host, self._rng.uniform(0.02, 0.03))  # After its next heartbeat.
        yield from self._repartition([host, lagging])
        yield from self._restart(host, self._short_delay(0.01))
        yield self._heal(self._rng.uniform(0.05, 0.1))

    def _cut_all_input(self, host: ReplicaId) -> Iterator[Fault]:
        """Drop all messages to a host, and all requests: a new vote would sync earlier records."""
        yield self._partition(self._others(host), [host], one_way=True)
        yield self._cut_clients(self._hosts)

    def _restart_after_promise(self) -> Iterator[Fault]:
        """Restart a voter after a promise that only the candidate gets. It rejoins the older view.

        The other voters restart, too, and must learn of its restart again before they promise. The
        first promise reaches the candidate before theirs, or after them.
        """
        leader, candidate, voter, *rest = self._shuffle_hosts()
        partners = rest[: self._majority - 2]
        yield self._make_leader(leader)
        yield self._wait(f"replica {leader} leads", self._leads(leader))
        side = [candidate, voter]
        yield self._partition(side, self._others(*side), when=self._have_joined(side, leader, 2))
        yield self._force_election(candidate, 0.01)
        if self._rng.random() < 0.7:
            yield self._delay_messages(voter, LATE_PROMISE_S, to=candidate)
        yield self._crash(NodeId("replica", voter), 0.0, self._is_sent(PrepareOk))
        yield from self._repartition([candidate])
        yield from self._restart(voter, self._short_delay(0.005))
        for former, partner in pairwise([voter, *partners]):
            yield self._crash(NodeId("replica", partner), 0.0, self._has_recovered(former))
            yield from self._restart(partner, self._short_delay(0.005))
        last_restarted = partners[-1] if partners else voter
        yield from self._repartition([candidate, *partners], self._has_recovered(last_restarted))
        yield self._heal(LATE_PROMISE_S)

    def _restart_after_ack(self) -> Iterator[Fault]:
        """Deliver a replica's acknowledgements of batches after it has restarted without them.

        Then one other replica gets the batches. With the replica of their origin, only two store
        them, which is one less than a majority of five.
        """
        origin, late, other, leader, *_ = self._shuffle_hosts()
        yield self._make_leader(leader)
        yield from self._withhold_batches(origin, self._others(origin, late), self._leads(leader))
        yield self._delay_messages(late, 0.1)
        yield self._crash(NodeId("replica", late), self._rng.uniform(0.005, 0.02))
        yield self._heal()
        yield from self._withhold_batches(origin, self._others(origin))
        yield from self._restart(late, 0.0)
        yield self._heal(0.0, self._has_recovered(late))
        yield from self._withhold_batches(origin, self._others(origin, other))
        yield self._heal(self._rng.uniform(0.05, 0.1))

    def _forgotten_promise(self) -> Iterator[Fault]:
        """Crash a voter after its promise. It restarts, joins the older view and votes there.

        Then the candidate receives other promises. It must not count the forgotten one.
        """
        leader, candidate, voter, *rest = self._shuffle_hosts()
        partners = rest[: self._majority - 2]
        yield self._make_leader(leader)
        yield self._partition([candidate], [leader, *rest], when=self._leads(leader))
        yield self._force_election(candidate)
        yield self._crash(NodeId("replica", voter), 0.0, self._have_joined([voter], candidate))
        yield self._partition([candidate], [voter])
        yield from self._restart(voter, self._short_delay(0.01))
        yield self._heal(self._short_delay(0.005), self._has_recovered(voter))
        others = self._others(candidate, *partners)
        yield self._partition([candidate, *partners], others)
        yield self._cut_clients(others, when=self._leads(candidate))
        yield self._heal(0.08 + self._short_delay(0.08))

    def _return_to_a_former_leader(self) -> Iterator[Fault]:
        """Restart a replica that has joined a new leader. Then it reaches only the former one.

        Neither leader knows of the other. The former one has nothing to do for a while.
        """
        former, leader, voter, *rest = self._shuffle_hosts()
        partners, others = rest[: self._majority - 2], rest[self._majority - 2 :]
        new_side = [leader, *partners]
        former_side = [former, *others]
        yield self._make_leader(former)
        yield self._cut_clients([former], when=self._leads(former))
        yield self._partition(new_side, former_side, when=self._is_idle(former))
        yield self._partition([voter], former_side, one_way=True)
        yield self._force_election(leader)
        has_begun = self._rng.choice((self._leads(leader), self._is_ahead(leader, [former])))
        yield self._crash(NodeId("replica", voter), 0.0, has_begun)
        yield from self._repartition(new_side)
        yield from self._restart(voter, self._short_delay(0.01))
        yield self._wait(f"replica {voter} has recovered", self._has_recovered(voter))
        yield self._heal(self._rng.uniform(0.03, 0.1))

    def _gap_in_a_journal(self) -> Iterator[Fault]:
        """Restart a replica that has missed an instance, but not the next one.

        Then it promises a new leader that knows neither instance.
        """
        former, leader, voter, *rest = self._shuffle_hosts()
        side = [leader, *rest[: self._majority - 2]]
        yield self._make_leader(former)
        yield self._partition(side, self._others(*side), when=self._leads(former))
        yield self._partition([former], [voter], one_way=True)
        yield from self._repartition(side, self._has_open_instances(former))
        yield self._crash(NodeId("replica", voter), self._short_delay(0.01), self._has_gap(voter))
        yield self._partition([former], self._others(former))
        yield from self._restart(voter, self._short_delay(0.01))
        yield from self._repartition([former], self._has_recovered(voter))
        yield self._force_election(leader)
        yield self._heal(self._rng.uniform(0.03, 0.1))

    def _holders_crash(self) -> Iterator[Fault]:
        """Crash one of the replicas that store a batch and, after its restart, the others."""
        hosts = self._shuffle_hosts()
        first, *others = hosts[: self._majority]
        rest = hosts[self._majority :]
        yield self._make_leader(rest[0])
        yield self._partition([first, *others], rest, one_way=True, when=self._leads(rest[0]))
        yield self._crash(NodeId("replica", first), self._rng.uniform(0.005, 0.02))
        yield self._heal()
        yield self._partition(others, rest, one_way=True)
        yield from self._restart(first, self._short_delay(0.01))
        yield from self._crash_together(others, 0.0, self._has_recovered(first))

    def _late_holder_crashes(self) -> Iterator[Fault]:
        """Crash all replicas that store a batch, one of them before the others have received it.

        The coordinator knows that the first replica stored the batch, but not that it has
        restarted.
        """
        hosts = self._shuffle_hosts()
        first, origin, *late = hosts[: self._majority]
        rest = hosts[self._majority :]
        yield self._make_leader(rest[0])
        yield self._partition(
            [first, origin], [*late, *rest], one_way=True, when=self._leads(rest[0])
        )
        yield self._crash(NodeId("replica", first), self._rng.uniform(0.005, 0.02))
        yield self._heal()
        yield self._partition([origin], [*late, *rest], one_way=True)
        yield self._partition([first], [origin], one_way=True)
        yield self._partition(late, rest, one_way=True)
        yield from self._restart(first, self._short_delay(0.01))
        yield self._heal(0.0, self._has_recovered(first))
        yield self._partition([origin, *late], rest, one_way=True)
        yield self._partition([first], [origin], one_way=True)
        yield from self._crash_together([origin, *late], self._rng.uniform(0.01, 0.06))

    def _crash_together(
        self, hosts: Iterable[ReplicaId], after_s: float, when: Condition = always
    ) -> Iterator[Fault]:
        """Crash replicas at the same time, without their coordinators, and restart them."""
        for host in hosts:
            yield self._crash(NodeId("replica", host), after_s, when)
            after_s, when = 0.0, always
        yield self._heal(self._short_delay(0.02))
        for host in hosts:
            yield from self._restart(host, self._short_delay(0.01))
