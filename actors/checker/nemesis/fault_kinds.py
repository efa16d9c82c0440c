"""What a fault can do to a host, or to the messages around it."""

import random
from collections.abc import Callable, Collection, Sequence
from functools import cached_property, partial
from itertools import permutations, product
from typing import NamedTuple

from actors.checker.attacks.steps import AttackSteps
from actors.checker.nemesis.message_filters import MessageFault, MessageType, types_in_use
from actors.protocols.types import NodeId, ReplicaId
from actors.simulation.network import Pair

TYPES_MAX = 3
"""How many types of messages a case loses or holds back, and how many it uses as triggers."""

Links = tuple[str, Callable[[ReplicaId], set[Pair]]]
"""A description of links, with {} for a host, and a function that finds them for that host."""


class FaultKind(NamedTuple):
    """What a fault does to a host."""

    words: str
    """Its description, with {} for the host."""
    begin: Callable[[ReplicaId], None]
    end: Callable[[ReplicaId], None] | None = None


Kind = Callable[[float], FaultKind]
"""Draws a fault of one kind, given its duration in seconds."""


class FaultKinds(AttackSteps):
    """Has a method for each `Kind` of faults."""

    @cached_property
    def _filtered(self) -> list[MessageType]:
        """The types of messages that this case loses or holds back."""
        return self._rng.sample(types_in_use(self._system.config), self._rng.randint(1, TYPES_MAX))

    def _some_of[T](self, options: Sequence[T]) -> list[T]:
        return self._rng.sample(options, self._rng.randint(1, len(options)))

    # --- Faults of hosts ---

    def _crash_host(self, length_s: float) -> FaultKind:
        return self._crash_of("{}", lambda host: host, length_s)

    def _crash_process(self, length_s: float) -> FaultKind:
        role = self._rng.choice(self._system.nodes_of(0)).role
        return self._crash_of(f"the {role} of {{}}", partial(NodeId, role), length_s)

    def _crash_of(
        self, words: str, part: Callable[[ReplicaId], ReplicaId | NodeId], length_s: float
    ) -> FaultKind:
        return FaultKind(
            f"crash {words} {self._downtime(length_s)}",
            lambda host: self._crash_if_tolerated(part(host)),
            self._restart_if_down,
        )

    def _crash_all(self, length_s: float) -> FaultKind:
        """Crash all hosts, or as many as the crash model tolerates."""

        def begin(first: ReplicaId) -> None:
            for host in (first, *self._others(first)):
                self._crash_if_tolerated(host)

        def end(_: ReplicaId) -> None:
            for host in self._hosts:
                self._restart_if_down(host)

        words = f"crash {{}} and as many others as tolerated {self._downtime(length_s)}"
        return FaultKind(words, begin, end)

    def _downtime(self, length_s: float) -> str:
        return _lasting(length_s) if self._system.can_restart(0) else "permanently"

    def _election(self, _length_s: float) -> FaultKind:
        return FaultKind("let {} start an election", self._system.suspect)

    def _disconnection(self, _length_s: float) -> FaultKind:
        return FaultKind("break the connections of {}", self._system.disconnect)

    def _pause(self, length_s: float) -> FaultKind:
        return FaultKind(
            f"pause {{}} {_lasting(length_s)}", self._system.pause, self._system.resume
        )

    def _overload(self, length_s: float) -> FaultKind:
        busy_s = self._rng.choice((0.0002, 0.001))
        return FaultKind(
            f"let {{}} take {1e3 * busy_s:g} ms per event {_lasting(length_s)}",
            partial(self._system.slow_down, busy_per_event_s=busy_s),
            partial(self._system.slow_down, busy_per_event_s=0.0),
        )

    def _drift(self, _length_s: float) -> FaultKind:
        rate, ahead_s = self._rng.uniform(0.9, 1.1), 0.0  # Leases tolerate no more.
        if self._system.config.reads_from != "leader":
            rate, ahead_s = self._rng.uniform(0.8, 1.25), self._rng.choice((0.0, 0.0, 1.0))
        words = f"run the clock of {{}} at rate {rate:.3f}, {ahead_s:g} s ahead"
        return FaultKind(words, partial(self._system.set_clock, rate=rate, ahead_s=ahead_s))

    # --- Faults of messages ---

    def _cut_off(self, length_s: float) -> FaultKind:
        return self._filter(self._draw_links(), (), 1.0, length_s, loses=True)

    def _lose_messages(self, length_s: float) -> FaultKind:
        share = self._rng.choice((0.5, 0.9, 1.0))
        return self._filter(
            self._draw_links(), self._some_of(self._filtered), share, length_s, loses=True
        )

    def _hold_back_messages(self, length_s: float) -> FaultKind:
        types = self._rng.choice(([], self._some_of(self._filtered)))
        return self._filter(
            self._draw_links(), types, self._rng.choice((0.5, 1.0)), length_s, loses=False
        )

    def _lose_everywhere(self, length_s: float) -> FaultKind:
        """Lose most messages of some types between all hosts, so that their steps take long."""
        types = types_in_use(self._system.config)
        chosen = self._rng.sample(types, self._rng.randint(1, len(types) // 2))
        actors = [node for host in self._hosts for node in self._system.nodes_of(host)]
        links = "among all hosts", lambda _: set(permutations(actors, 2))
        return self._filter(links, chosen, self._rng.choice((0.5, 0.7)), length_s, loses=True)

    def _silence_clients(self, length_s: float) -> FaultKind:
        """Hold back all requests, so that the hosts fall idle."""
        hosts = [node for host in self._hosts for node in self._system.nodes_of(host)]
        links = "from clients", lambda _: set(product(self._client_actors, hosts))
        return self._filter(links, (), 1.0, length_s, loses=False)

    def _filter(
        self,
        links: Links,
        types: Collection[MessageType],
        share: float,
        length_s: float,
        *,
        loses: bool,
    ) -> FaultKind:
        """Return a fault of this share of the messages with these types, or with any if none."""
        where, links_of = links
        # Its own numbers, so that skipping it changes no other fault.
        chance = random.Random(self._rng.random()).random  # noqa: S311 - reproducible by design.

        def begin(host: ReplicaId) -> None:
            until_s = self._world.now + length_s
            self._world.network.filters.append(
                MessageFault(
                    self._world, links_of(host), types, lambda: chance() < share, until_s, loses
                )
            )

        verb = "lose" if loses else "hold back"
        how_many = "all" if share == 1 else f"{share:.0%} of"
        which = ", ".join(kind.__name__ for kind in types) or "messages"
        return FaultKind(f"{verb} {how_many} {which} {where} {_lasting(length_s)}", begin)

    @property
    def _client_actors(self) -> list[NodeId]:
        return [NodeId("client_actor", number) for number in range(len(self._system.clients))]

    def _draw_links(self) -> Links:
        """Draw links around a host."""
        peers = sorted(self._rng.choice((self._hosts, self._some_of(self._hosts))))
        actors = [node for host in peers for node in self._system.nodes_of(host)]
        others = f"hosts {', '.join(map(str, peers))}"
        if self._rng.random() < 0.3:
            actors += self._client_actors
            others += ", clients"
        nodes_of = self._system.nodes_of

        def from_host(host: ReplicaId) -> set[Pair]:
            return set(product(nodes_of(host), actors))

        def to_host(host: ReplicaId) -> set[Pair]:
            return set(product(actors, nodes_of(host)))

        choices: dict[str, Callable[[ReplicaId], set[Pair]]] = {
            f"from {{}} to {others}": from_host,
            f"from {others} to {{}}": to_host,
            f"between {{}} and {others}": lambda host: from_host(host) | to_host(host),
            f"among {others}": lambda _: set(permutations(actors, 2)),
        }
        return self._rng.choice(list(choices.items()))


def _lasting(length_s: float) -> str:
    return f"for {1e3 * length_s:.1f} ms"
