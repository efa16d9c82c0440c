"""Attacks on local reads: a replica reads, but misses what others have decided.

In attacks on leases, host 0 leads at first. The clients run in the client actors 0 and 1. Cutting
one of them from a host makes some clients write elsewhere while the others stay.
"""

from collections.abc import Iterator

from actors.checker.attacks.steps import AttackSteps
from actors.checker.faults import Fault
from actors.protocols.messages import Lease
from actors.protocols.quorums import Grid
from actors.protocols.types import NodeId

LEASE_S = 0.1
"""The length of a lease in the scenario `plots-reads`."""


class ReadAttacks(AttackSteps):
    """Draws attacks on reads."""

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
        yield self._heal(self._rng.uniform(0.05, 0.1))

    def _late_read_index(self) -> Iterator[Fault]:
        """Delay the answers to a query for the read index until the reader has sent its next one.

        The hosts that would answer the next query in time are cut off from the reader.
        """
        leader, reader, *rest = self._shuffle_hosts()
        near, far = rest[: self._majority - 2], rest[self._majority - 2 :]
        late_s = self._rng.uniform(0.02, 0.06)
        yield self._make_leader(leader)
        yield self._wait(f"replica {leader} leads", self._leads(leader))
        for host in far:
            yield self._delay_messages(host, late_s, to=reader)
        yield self._partition([leader, *near], [reader], after_s=self._rng.uniform(0.01, late_s))
        yield self._heal(late_s + 0.01)

    def _instances_given_up(self) -> Iterator[Fault]:
        """Let only a leader know the instances that it has opened, and replace it at once.

        Its reads then wait for instances that nobody else may need.
        """
        leader, other, *_ = self._shuffle_hosts()
        yield self._make_leader(leader)
        yield self._partition([leader], self._others(leader), when=self._leads(leader))
        yield self._force_election(other, 0.0, self._has_filled_window(leader))
        yield self._heal(0.0, self._leads(other))

    # --- Reads at the leader ---

    def _distant_hosts(self) -> Iterator[Fault]:
        """Make every round trip as long as a lease, which so ends before its grants arrive."""

        def act() -> None:
            network = self._world.network
            network.delay_min_s = network.delay_max_s = LEASE_S / 2

        yield Fault(0.0, f"messages take {LEASE_S / 2 * 1e3:g} ms from now on", act)

    def _deposed_reader(self) -> Iterator[Fault]:
        """Cut off the first leader, which has a lease, and make another host lead."""
        leader, *others = self._hosts
        yield self._partition([leader], others, after_s=self._rng.uniform(0.0, 0.05))
        yield self._force_election(self._rng.choice(others), self._short_delay(0.02))
        yield self._heal(self._rng.uniform(0.05, 0.3))

    def _early_candidate(self) -> Iterator[Fault]:
        """Make a host lead as soon as its clock, which is fast, says that the lease has ended."""
        leader, *others = self._hosts
        for host in others:
            yield self._set_clock_rate(host, 1.2)
        yield self._partition([leader], others, after_s=self._rng.uniform(0.0, 0.05))
        candidate = self._rng.choice(others)
        yield self._force_election(candidate, 0.4 * LEASE_S)
        for _ in range(10):  # The host starts no election while the lease that it granted lasts.
            yield self._force_election(candidate, 0.05 * LEASE_S)
        yield self._heal(self._rng.uniform(0.05, 0.1))

    def _ignored_candidate(self) -> Iterator[Fault]:
        """Make a host ask for promises that the others, who trust their leader, do not give.

        The replies of the leader are lost, so clients wait for the candidate. Then it learns the
        decisions.
        """
        leader, candidate, *_ = self._hosts
        yield self._partition([candidate], self._others(candidate))
        yield self._cut_clients([leader], client_actors=[1], one_way=True)
        yield self._force_election(candidate, 1.2 * LEASE_S)
        yield self._heal(self._rng.uniform(0.3, 0.8) * LEASE_S)
        yield self._partition([candidate], [leader])
        yield self._heal(self._rng.uniform(0.05, 0.1))

    def _forgotten_lease(self) -> Iterator[Fault]:
        """Restart a replica that has granted a lease. Then a candidate asks for its promise."""
        leader, *others = self._hosts
        grantor, *rest = others[self._majority - 2 :]
        yield self._partition([leader], rest)
        yield self._cut_clients([leader], client_actors=[1])
        yield self._crash(NodeId("replica", grantor), self._rng.uniform(1.0, 1.2) * LEASE_S)
        yield from self._restart(grantor, 0.0)
        yield self._partition([leader], others)
        yield self._force_election(rest[0], self._short_delay(0.005), self._has_recovered(grantor))
        yield self._heal(self._rng.uniform(0.05, 0.15))

    def _late_grants(self) -> Iterator[Fault]:
        """Delay the grants of a lease, cut the leader off, and make another host lead."""
        leader, *others = self._hosts
        # These clients have nowhere else to go, so they keep reading at the leader.
        yield self._cut_clients(others, client_actors=[0])
        for host in others:
            yield self._delay_messages(host, self._rng.uniform(2.0, 4.0) * LEASE_S, to=leader)
        yield self._partition([leader], others, after_s=LEASE_S / 2)
        yield self._cut_clients([leader], client_actors=[1])
        yield self._force_election(self._rng.choice(others), 1.2 * LEASE_S)
        yield self._heal(self._rng.uniform(0.03, 0.1) + 2 * LEASE_S)

    def _new_reader(self) -> Iterator[Fault]:
        """Make a host lead that does not know the last decisions. It gets a lease, but no votes."""
        former, leader, *rest = self._hosts
        yield self._partition([former], [leader, *rest], when=self._is_ahead(former))
        yield self._cut_clients([former], client_actors=[1])
        yield self._force_election(leader, 1.2 * LEASE_S)
        yield Fault(
            0.0, "deliver all Lease messages from now on", self._protect_leases, self._leads(leader)
        )
        yield self._partition(rest, [leader], one_way=True)
        yield self._heal(self._rng.uniform(0.05, 0.1))

    def _protect_leases(self) -> None:
        self._world.never_lost = Lease
