"""The parts that scenarios consist of: presets, choices among attacks, and lasting cuts."""

import random
from collections.abc import Iterable, Iterator
from functools import partial
from itertools import chain, permutations
from math import inf

from actors.checker.faults import FAULTS_S, Action, Draw, Fault
from actors.checker.nemesis.fault_kinds import Kind
from actors.checker.nemesis.swarm import SwarmFaults
from actors.protocols.messages import RecoveryQuery, Replies, SnapshotQuery
from actors.protocols.spaxos.messages import BatchQuery
from actors.protocols.types import NodeId, ReplicaId, other_replicas
from actors.simulation.system import System


class RandomFaults(SwarmFaults):
    """Draws faults for scenarios. An attack that is listed twice is twice as likely."""

    def __init__(self, system: System, rng: random.Random) -> None:
        super().__init__(system, rng)
        self._lasting_cuts: list[tuple[ReplicaId, ReplicaId]] = []
        """The links, as sender and receiver, that stay cut after the other faults have ended."""
        self._minority: list[ReplicaId] = []
        """Each of those links has an end at one of these hosts."""
        self._lasting_faults: list[Action] = []
        """Other faults of links that the repair does not end."""

    def _draw_time(self) -> float:
        return self._rng.uniform(0.0, FAULTS_S)

    # --- Several faults ---

    def _disturbances(self) -> Iterator[Fault]:
        kinds = self._election, self._cut_off, self._pause, self._disconnection
        return self._preset(*kinds, at_least=1, at_most=5)

    def _crashes(self) -> Iterator[Fault]:
        return self._preset(self._crash_host, at_least=1, at_most=self._down_max + 1)

    def _kinds_of_crashes(self) -> tuple[Kind, ...]:
        return self._crash_host, self._crash_host, self._crash_process

    def _break_connections(self, host: ReplicaId, at_s: float) -> Fault:
        words = f"break the connections of host {host}"
        return Fault(at_s, words, partial(self._system.disconnect, host))

    def _draw_attacks(self, *kinds: Draw, at_most: int = 1) -> Iterator[Fault]:
        """Draw one or more attacks. Each begins when the previous one has ended."""
        attacks = (self._rng.choice(kinds)() for _ in range(self._rng.randint(1, at_most)))
        yield from self._in_sequence(attacks)

    def _in_sequence(self, attacks: Iterable[Iterator[Fault]]) -> Iterator[Fault]:
        for number, fault in enumerate(chain.from_iterable(attacks)):
            yield fault._replace(follows=number > 0)

    def _long_attack(self, kind: Draw) -> Iterator[Fault]:
        """Draw one attack, and give it twice the usual time."""
        self.faults_s = 2 * FAULTS_S
        return self._draw_attacks(kind)

    def _cut_spare_links(
        self, leader: ReplicaId, quorum: list[ReplicaId], at_s: float
    ) -> Iterator[Fault]:
        """Cut random links, but none between the leader and the members of its quorum."""
        may_cut_between_followers = self._rng.random() < 0.5
        for one, other in permutations(self._hosts, 2):
            touches_leader = leader in (one, other)
            is_needed = touches_leader and one in quorum and other in quorum
            may_cut = may_cut_between_followers or touches_leader
            if may_cut and not is_needed and self._rng.random() < 0.7:
                yield self._partition([one], [other], one_way=True, after_s=at_s)

    def _long_gap(self) -> Iterator[Fault]:
        """Let a host miss some values and accept many more, which it must then put in a promise."""
        host, candidate = self._rng.sample(self._hosts[1:], 2)
        at_s = self._draw_time() / 8
        cut = partial(self._system.cut, host)
        yield Fault(at_s, f"cut host {host} from all", cut)
        yield self._heal(at_s + 0.01)
        yield Fault(at_s + 0.01, f"cut host {host} from all one-way", partial(cut, one_way=True))
        lag = partial(self._system.cut, candidate)  # A promise covers what the candidate lacks.
        yield Fault(at_s + 0.01, f"cut host {candidate} from all", lag)
        self.faults_s = 2 * FAULTS_S
        yield self._heal(self.faults_s)
        yield self._force_election(candidate, self.faults_s)

    def _separate_all_hosts(self) -> Iterator[Fault]:
        """Separate all hosts. One lags and receives from the others, but gets no answers."""
        lagging, at_s = self._draw_host(), self._rng.uniform(0.5, 1.5)
        yield self._partition([lagging], self._others(lagging), after_s=at_s)
        yield self._heal(2 * at_s)
        for host in self._hosts:
            unreached = self._others(host, lagging)
            yield self._partition([host], unreached, one_way=True, after_s=2 * at_s)
        yield self._force_election(self._draw_host(), 3 * at_s)

    def _idle_transfer_pauses(self) -> Iterator[Fault]:
        """Mute the receiver of a snapshot repeatedly, until its source drops the snapshot.

        The clients are silent, so the source's next snapshot has the same state.
        """
        host = self._draw_host()
        others = self._others(host)
        timeout_s = self._timeout_s
        yield self._partition([host], others, when=self._is_sent(Replies))
        yield self._fault(self._silence_clients(10 * timeout_s), None, 3 * timeout_s, 0.0)
        yield self._heal(timeout_s)
        for _ in range(3):
            for _ in range(self._rng.randint(2, 4)):
                yield self._wait("chunks are requested", self._is_sent(SnapshotQuery))
            yield self._partition([host], others, one_way=True)
            yield self._heal(self._rng.uniform(1.0, 1.3) * timeout_s)

    def _starve(self, host: ReplicaId) -> Iterator[Fault]:
        """Let a host miss the batches of another one, and lose its queries for them.

        With `epoch`, it cannot recover either. But it still learns decisions.
        """
        yield self._lose_batches(self._rng.choice(self._others(host)), [host])
        replica, others = NodeId("replica", host), other_replicas(host, len(self._hosts))
        links = f"from {replica}", lambda _: {(replica, other) for other in others}
        for kind in (BatchQuery, RecoveryQuery):
            fault_kind = self._filter(links, [kind], 1.0, inf, loses=True)
            yield Fault(
                0.0, f"lose all {kind.__name__} from {replica}", partial(fault_kind.begin, host)
            )

    # --- Links that stay cut ---

    def _lose_a_minority(self) -> Iterator[Fault]:
        """Cut a minority off for good. Its hosts may also crash, and restart behind the cut."""
        self._minority = self._rng.sample(self._hosts, self._rng.randint(1, self._down_max))
        links = self._draw_cuts_of(self._minority)
        for host in self._minority:
            if self._rng.random() < 0.4:
                yield self._crash(host, self._draw_time())
        yield from self._cut_after_repair(links)

    def _cut_after_repair(self, links: list[tuple[ReplicaId, ReplicaId]]) -> Iterator[Fault]:
        """Plan the lasting cuts as a fault, so that a failing case lists them and can skip them."""
        if links:
            words = ", ".join(f"{sender} to {receiver}" for sender, receiver in sorted({*links}))
            act = partial(self._lasting_cuts.extend, links)
            yield Fault(0.0, f"after the repair, cut the links {words}", act)

    def _for_good(self, fault: Fault) -> Fault:
        """Return a fault of links that is repeated after the repair."""

        def act() -> None:
            fault.act()
            self._lasting_faults.append(fault.act)

        return fault._replace(description=f"{fault.description}, also after the repair", act=act)

    def _draw_cuts_of(self, minority: list[ReplicaId]) -> list[tuple[ReplicaId, ReplicaId]]:
        """Draw links to or from a minority. The other hosts stay connected."""
        links = [(one, other) for one in minority for other in self._others(one)]
        back = [(other, one) for one, other in links]
        match self._rng.choice(("apart", "mute", "deaf", "some")):
            case "mute":
                return links
            case "deaf":
                return back
            case "some":
                return [link for link in links + back if self._rng.random() < 0.5]
        return links + back

    def cut_lasting_links(self) -> None:
        """Cut the links that this scenario cuts for good, unless the majority needs them.

        It does if one of its hosts is down or still recovering.
        """
        if not all(map(self._system.has_recovered, self._others(*self._minority))):
            return
        for host, other in self._lasting_cuts:
            self._system.cut(host, other, one_way=True)
        for act in self._lasting_faults:
            act()
