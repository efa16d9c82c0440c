"""Attacks on local reads: a replica reads, but misses what others have decided.

In attacks on leases, host 0 leads at first. The clients run in the client actors 0 and 1. Cutting
one of them from a host makes some clients write elsewhere while the others stay.
"""

from collections.abc import Iterator

from actors.checker.attacks.steps import AttackSteps
from actors.checker.faults import Fault
from actors.protocols.messages import Lease
from actors.protocols.quorums import Grid
from actors.protocols.types import NodeId, ReplicaId

LEASE_S = 0.1
"""The length of a lease in these attacks."""


class ReadAttacks(AttackSteps):
    """Draws attacks on reads."""

    def _split_after_majority(
        self, hosts: list[ReplicaId]
    ) -> tuple[list[ReplicaId], list[ReplicaId]]:
        """Split `hosts` into those that form a majority with two further hosts, and the rest."""
        needed = self._majority - 2
        return hosts[:needed], hosts[needed:]

    # --- Reads at any replica ---

    def _cut_off_readers(self) -> Iterator[Fault]:
        """Cut off some hosts, which then miss decisions. With grid quorums, cut off a column."""
        readers = self._rng.sample(self._hosts, self._down_max)
        if isinstance(self._quorums, Grid) and len(self._hosts) > 3:
            readers = list(self._rng.choice(self._quorums.columns))
        others = self._others(*readers)
        leader = self._rng.choice(others)
        yield self._make_leader(leader)
        yield self._partition(readers, others, when=self._leads(leader))
        yield self._heal(after_s=self._rng.uniform(0.05, 0.1))

    def _late_read_index(self) -> Iterator[Fault]:
        """Delay the answers to a query for the read index until the reader has sent its next one.

        The hosts that would answer the next query in time are cut off from the reader.
        """
        leader, reader, *rest = self._shuffle_hosts()
        cut_off, delayed = self._split_after_majority(rest)
        late_s = self._rng.uniform(0.02, 0.06)
        yield self._make_leader(leader)
        yield self._wait(f"replica {leader} leads", self._leads(leader))
        for host in delayed:
            yield self._delay_messages(host, by_s=late_s, to=reader)
        yield self._partition([leader, *cut_off], [reader], after_s=self._rng.uniform(0.01, late_s))
        yield self._heal(after_s=late_s + 0.01)

    def _instances_given_up(self) -> Iterator[Fault]:
        """Let only a leader know the instances that it has opened, and replace it at once.

        A read whose index lies among these instances waits forever, unless the new leader fills
        them.
        """
        leader, other, *_ = self._shuffle_hosts()
        yield self._make_leader(leader)
        yield self._partition([leader], self._others(leader), when=self._leads(leader))
        yield self._force_election(other, when=self._has_filled_window(leader))
        yield self._heal(when=self._leads(other))

    # --- Reads at the leader ---

    def _distant_hosts(self) -> Iterator[Fault]:
        """Make every round trip as long as a lease, so that a lease ends before its grants come."""

        def act() -> None:
            network = self._world.network
            network.delay_min_s = network.delay_max_s = LEASE_S / 2

        yield Fault(0.0, f"messages take {LEASE_S / 2 * 1e3:g} ms from now on", act)

    def _deposed_reader(self) -> Iterator[Fault]:
        """Cut off the first leader, which has a lease, and make another host lead."""
        leader, *others = self._hosts
        yield self._partition([leader], others, after_s=self._rng.uniform(0.0, 0.05))
        yield self._force_election(self._rng.choice(others), after_s=self._short_delay(0.02))
        yield self._heal(after_s=self._rng.uniform(0.05, 0.3))

    def _early_candidate(self) -> Iterator[Fault]:
        """Make a host lead as soon as its clock, which is fast, says that the lease has ended."""
        leader, *others = self._hosts
        for host in others:
            yield self._set_clock_rate(host, rate=1.2)
        yield self._partition([leader], others, after_s=self._rng.uniform(0.0, 0.05))
        candidate = self._rng.choice(others)
        yield self._force_election(candidate, after_s=0.4 * LEASE_S)
        for _ in range(10):  # The host starts no election while the lease that it granted lasts.
            yield self._force_election(candidate, after_s=0.05 * LEASE_S)
        yield self._heal(after_s=self._rng.uniform(0.05, 0.1))

    def _ignored_candidate(self) -> Iterator[Fault]:
        """Make a host a candidate that the others ignore, because they trust their leader.

        The leader's replies are lost, so some clients move to the candidate. If the candidate
        replies to a write that the leader has not yet executed, a read at the leader misses it.
        """
        leader, candidate, *_ = self._hosts
        yield self._partition([candidate], self._others(candidate))
        yield self._cut_clients([leader], client_actors=[1], one_way=True)
        yield self._force_election(candidate, after_s=1.2 * LEASE_S)
        yield self._heal(after_s=self._rng.uniform(0.3, 0.8) * LEASE_S)
        yield self._partition([candidate], [leader])
        yield self._heal(after_s=self._rng.uniform(0.05, 0.1))

    def _forgotten_lease(self) -> Iterator[Fault]:
        """Restart a replica whose grant the leader's lease needs. Then ask for its promise.

        If the grantor has forgotten the lease, a new leader writes while the old one still reads.
        """
        leader, *others = self._hosts
        _, (grantor, *rest) = self._split_after_majority(others)
        yield self._partition([leader], rest)
        yield self._cut_clients([leader], client_actors=[1])
        yield self._crash(NodeId("replica", grantor), after_s=self._rng.uniform(1.0, 1.2) * LEASE_S)
        yield from self._restart(grantor, after_s=0.0)
        yield self._partition([leader], others)
        yield self._force_election(
            rest[0], after_s=self._short_delay(0.005), when=self._has_recovered(grantor)
        )
        yield self._heal(after_s=self._rng.uniform(0.05, 0.15))

    def _late_grants(self) -> Iterator[Fault]:
        """Delay the grants of a lease, cut the leader off, and make another host lead."""
        leader, *others = self._hosts
        # These clients have nowhere else to go, so they keep reading at the leader.
        yield self._cut_clients(others, client_actors=[0])
        for host in others:
            yield self._delay_messages(host, by_s=self._rng.uniform(2.0, 4.0) * LEASE_S, to=leader)
        yield self._partition([leader], others, after_s=LEASE_S / 2)
        yield self._cut_clients([leader], client_actors=[1])
        yield self._force_election(self._rng.choice(others), after_s=1.2 * LEASE_S)
        yield self._heal(after_s=self._rng.uniform(0.03, 0.1) + 2 * LEASE_S)

    def _new_reader(self) -> Iterator[Fault]:
        """Make a host lead that does not know the last decisions. It gets a lease, but no votes."""
        former, leader, *rest = self._hosts
        yield self._partition([former], [leader, *rest], when=self._is_ahead(former))
        yield self._cut_clients([former], client_actors=[1])
        yield self._force_election(leader, after_s=1.2 * LEASE_S)
        yield Fault(
            0.0,
            "deliver all Lease messages from now on",
            self._protect_leases,
            condition=self._leads(leader),
        )
        yield self._partition(rest, [leader], one_way=True)
        yield self._heal(after_s=self._rng.uniform(0.05, 0.1))

    def _protect_leases(self) -> None:
        self._world.never_lost = Lease
