"""Attacks on local reads: a replica reads, but misses what others have decided."""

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
        """Cut off hosts that do not learn what the others decide: in a grid, a column."""
        readers = self._rng.sample(self._hosts, self._down_max)
        if isinstance(self._quorums, Grid) and len(self._hosts) > 3:
            readers = list(self._rng.choice(self._quorums.columns))
        others = self._others(*readers)
        leader = self._rng.choice(others)
        yield self._make_leader(leader)
        yield self._division(readers, others, when=self._leads(leader))
        yield self._reconnection(self._rng.uniform(0.05, 0.1))

    def _late_read_index(self) -> Iterator[Fault]:
        """Delay the answers to a query until the next one, which others cannot answer."""
        leader, reader, *rest = self._shuffled()
        near, far = rest[: self._majority - 2], rest[self._majority - 2 :]
        late_s = self._rng.uniform(0.02, 0.06)
        yield self._make_leader(leader)
        yield self._wait(f"replica {leader} leads", self._leads(leader))
        for host in far:
            yield self._slowness(host, late_s, to=reader)
        yield self._division([leader, *near], [reader], after_s=self._rng.uniform(0.01, late_s))
        yield self._reconnection(late_s + 0.01)

    def _instances_given_up(self) -> Iterator[Fault]:
        """Let only a leader know the instances that it has opened, and replace it at once.

        Its reads then wait for instances that nobody else may need.
        """
        leader, other, *_ = self._shuffled()
        window = self._system.config.window
        is_full = self._when(lambda log: not log.is_leader or log.open_instances >= window, leader)
        yield self._make_leader(leader)
        yield self._division([leader], self._others(leader), when=self._leads(leader))
        yield self._suspicion(other, 0.0, is_full)
        yield self._reconnection(0.0, self._leads(other))

    # --- Reads at the leader ---

    def _distant_hosts(self) -> Iterator[Fault]:
        """Let messages take so long, for good, that a lease has ended when its grants arrive."""

        def act() -> None:
            network = self._world.network
            network.delay_min_s = network.delay_max_s = LEASE_S / 2

        yield Fault(0.0, f"messages take {LEASE_S / 2 * 1e3:g} ms from now on", act)

    def _deposed_reader(self) -> Iterator[Fault]:
        """Cut off the first leader, which has a lease, and make another host lead."""
        leader, *others = self._hosts
        yield self._division([leader], others, after_s=self._rng.uniform(0.0, 0.05))
        yield self._suspicion(self._rng.choice(others), self._short_delay(0.02))
        yield self._reconnection(self._rng.uniform(0.05, 0.3))

    def _early_candidate(self) -> Iterator[Fault]:
        """Make a host lead as soon as its clock, which is fast, says that the lease has ended."""
        leader, *others = self._hosts
        for host in others:
            yield self._clock_speed(host, 1.2)
        yield self._division([leader], others, after_s=self._rng.uniform(0.0, 0.05))
        candidate = self._rng.choice(others)
        yield self._suspicion(candidate, 0.4 * LEASE_S)
        for _ in range(10):  # It ignores a suspicion as long as it has granted a lease.
            yield self._suspicion(candidate, 0.05 * LEASE_S)
        yield self._reconnection(self._rng.uniform(0.05, 0.1))

    def _ignored_candidate(self) -> Iterator[Fault]:
        """Make a host ask for promises that the others, who trust their leader, do not give.

        The replies of the leader are lost, so clients wait for the candidate. Then it learns the
        decisions.
        """
        leader, candidate, *_ = self._hosts
        yield self._division([candidate], self._others(candidate))
        yield self._lost_clients([leader], [1], one_way=True)
        yield self._suspicion(candidate, 1.2 * LEASE_S)
        yield self._reconnection(self._rng.uniform(0.3, 0.8) * LEASE_S)
        yield self._division([candidate], [leader])
        yield self._reconnection(self._rng.uniform(0.05, 0.1))

    def _forgotten_lease(self) -> Iterator[Fault]:
        """Restart a replica that has granted a lease. Then it helps one that has granted none."""
        leader, *others = self._hosts
        grantor, *rest = others[self._majority - 2 :]
        yield self._division([leader], rest)
        yield self._lost_clients([leader], [1])
        yield self._crash(NodeId("replica", grantor), self._rng.uniform(1.0, 1.2) * LEASE_S)
        yield from self._restart(grantor, 0.0)
        yield self._division([leader], others)
        yield self._suspicion(rest[0], self._short_delay(0.005), self._is_back(grantor))
        yield self._reconnection(self._rng.uniform(0.05, 0.15))

    def _late_grants(self) -> Iterator[Fault]:
        """Delay the grants of a lease, cut the leader off, and make another host lead."""
        leader, *others = self._hosts
        yield self._lost_clients(others, [0])  # So some clients keep reading at the leader.
        for host in others:
            yield self._slowness(host, self._rng.uniform(2.0, 4.0) * LEASE_S, to=leader)
        yield self._division([leader], others, after_s=LEASE_S / 2)
        yield self._lost_clients([leader], [1])
        yield self._suspicion(self._rng.choice(others), 1.2 * LEASE_S)
        yield self._reconnection(self._rng.uniform(0.03, 0.1) + 2 * LEASE_S)

    def _new_reader(self) -> Iterator[Fault]:
        """Make a host lead that does not know the last decisions. It gets a lease, but no votes."""
        former, leader, *rest = self._hosts
        yield self._division([former], [leader, *rest], when=self._is_ahead(former))
        yield self._lost_clients([former], [1])
        yield self._suspicion(leader, 1.2 * LEASE_S)
        yield Fault(
            0.0, "deliver all Lease messages from now on", self._protect_leases, self._leads(leader)
        )
        yield self._division(rest, [leader], one_way=True)
        yield self._reconnection(self._rng.uniform(0.05, 0.1))

    def _protect_leases(self) -> None:
        self._world.never_lost = Lease
