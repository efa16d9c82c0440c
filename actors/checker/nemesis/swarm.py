"""The general generator of faults: swarm testing, after Groce and others (ISSTA 2012).

A fault has four parts, which are drawn independently: what it does, the message that triggers it,
whom it hits, and for how long. So a restart may hit the source of a snapshot, or a replica that has
just answered another one's recovery, without anyone having thought of that.

Each case first leaves out most kinds of faults and types of messages. The few that remain then meet
far more often than they would among all.
"""

import random
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from itertools import permutations, product
from typing import Literal, NamedTuple, TypeVar

from actors.checker.faults import FAULTS_S, WAIT_MAX_S, Fault, always
from actors.checker.nemesis.message_filters import (
    LastLinks,
    MessageFault,
    MessageType,
    types_in_use,
)
from actors.checker.nemesis.random_faults import RandomFaults
from actors.protocols.types import NodeId, ReplicaId
from actors.simulation.network import Pair

Victim = ReplicaId | Literal["the leader", "its sender", "its receiver"]
"""The host that a fault hits. "Its" refers to the message that triggers the fault."""

_T = TypeVar("_T")

FAULTS_MAX = 24
KINDS_MAX = 6
TYPES_MAX = 3
"""How many types of messages a case uses as triggers, and how many it loses or holds back."""

_SPANS_S = FAULTS_S / 4, FAULTS_S / 2, FAULTS_S
"""The faults of a case begin within one of these times."""
_LENGTHS_S = 0.002, 0.01, 0.05, 0.2
"""A fault lasts for up to one of these times."""


class Harm(NamedTuple):
    """What a fault does to a host."""

    words: str
    """Its description, with {} for the host."""
    begin: Callable[[ReplicaId], None]
    end: Callable[[ReplicaId], None] | None = None


class SwarmFaults(RandomFaults):
    """Draws the faults of a swarm. Each kind of fault is a method that draws a `Harm`."""

    def _swarm(self) -> Iterator[Fault]:
        rng = self._rng
        types = types_in_use(self._system.config)
        self._filtered = rng.sample(types, rng.randint(1, TYPES_MAX))
        self._last_links = LastLinks()
        self._world.network.filters.append(self._last_links)
        triggers = [None, *rng.sample(types, rng.randint(0, TYPES_MAX))]
        kinds = rng.sample(self._kinds(), rng.randint(1, KINDS_MAX))
        # Each kind has its own usual length, so that short crashes meet long cuts.
        lengths_s = {kind: rng.choice(_LENGTHS_S) for kind in kinds}
        span_s = rng.choice(_SPANS_S)
        self.faults_s = span_s + WAIT_MAX_S + max(lengths_s.values()) / 2
        for _ in range(rng.randint(2, FAULTS_MAX)):
            kind = rng.choice(kinds)
            length_s = rng.uniform(0.0, lengths_s[kind])
            yield self._fault(
                kind(length_s), rng.choice(triggers), rng.uniform(0.0, span_s), length_s
            )

    def _kinds(self) -> list[Callable[[float], Harm]]:
        """Return all kinds of faults. One that is listed twice is left out more rarely."""
        return [
            *(self._crash_host, self._crash_process, self._crash_host),
            *(self._cut_off, self._lose_messages, self._hold_back_messages),
            *(self._election, self._disconnection, self._pause, self._overload, self._drift),
            self._silence_clients,
        ]

    def _some_of(self, options: Sequence[_T]) -> list[_T]:
        return self._rng.sample(options, self._rng.randint(1, len(options)))

    # --- When, and whom ---

    def _fault(
        self, harm: Harm, trigger: MessageType | None, at_s: float, length_s: float
    ) -> Fault:
        host = self._draw_host()
        victims: list[Victim] = [host, host, "the leader"]
        if trigger:
            victims = [host, "its sender", "its sender", "its receiver"]
        victim = self._rng.choice(victims)

        def act() -> None:
            hit = self._find(victim, trigger, host)
            harm.begin(hit)
            if harm.end:
                self._world.schedule(self._world.now + length_s, partial(harm.end, hit))

        words = harm.words.format(f"host {victim}" if isinstance(victim, int) else victim)
        if trigger is None:
            return Fault(at_s, words, act, always)
        return Fault(
            at_s, f"after {trigger.__name__}, {words}", act, self._last_links.is_sent(trigger)
        )

    def _find(self, victim: Victim, trigger: MessageType | None, default: ReplicaId) -> ReplicaId:
        """Return the host that is the victim now, or `default` if no host is."""
        if isinstance(victim, int):
            return victim
        if victim == "the leader":
            return self._system.leader
        if trigger is None or (link := self._last_links.of(trigger)) is None:
            return default
        sender, receiver = link
        actor = sender if victim == "its sender" else receiver
        return default if actor.role == "client_actor" else actor.number

    # --- Faults of hosts ---

    def _crash_host(self, length_s: float) -> Harm:
        return self._crash_of("{}", lambda host: host, length_s)

    def _crash_process(self, length_s: float) -> Harm:
        role = self._rng.choice(self._system.nodes_of(0)).role
        return self._crash_of(f"the {role} of {{}}", partial(NodeId, role), length_s)

    def _crash_of(
        self, words: str, part: Callable[[ReplicaId], ReplicaId | NodeId], length_s: float
    ) -> Harm:
        how_long = _lasting(length_s) if self._system.can_restart(0) else "for good"
        return Harm(
            f"crash {words} {how_long}",
            lambda host: self._crash_if_tolerated(part(host)),
            self._restart_if_down,
        )

    def _election(self, _length_s: float) -> Harm:
        return Harm("let {} start an election", self._system.suspect)

    def _disconnection(self, _length_s: float) -> Harm:
        return Harm("break the connections of {}", self._system.disconnect)

    def _pause(self, length_s: float) -> Harm:
        return Harm(f"pause {{}} {_lasting(length_s)}", self._system.pause, self._system.resume)

    def _overload(self, length_s: float) -> Harm:
        busy_s = self._rng.choice((0.0002, 0.001))
        return Harm(
            f"let {{}} take {1e3 * busy_s:g} ms for each event {_lasting(length_s)}",
            partial(self._system.slow_down, busy_per_event_s=busy_s),
            partial(self._system.slow_down, busy_per_event_s=0.0),
        )

    def _drift(self, _length_s: float) -> Harm:
        rate = self._rng.uniform(0.9, 1.1)  # Leases tolerate no more.
        words = f"run the clock of {{}} at rate {rate:.3f}"
        return Harm(words, partial(self._system.set_clock, rate=rate))

    # --- Faults of messages ---

    def _cut_off(self, length_s: float) -> Harm:
        return self._filter((), 1.0, length_s, loses=True)

    def _lose_messages(self, length_s: float) -> Harm:
        share = self._rng.choice((0.5, 0.9, 1.0))
        return self._filter(self._some_of(self._filtered), share, length_s, loses=True)

    def _hold_back_messages(self, length_s: float) -> Harm:
        types = self._rng.choice(([], self._some_of(self._filtered)))
        return self._filter(types, self._rng.choice((0.5, 1.0)), length_s, loses=False)

    def _silence_clients(self, length_s: float) -> Harm:
        """Hold back all requests, so that the hosts fall idle."""
        hosts = [node for host in self._hosts for node in self._system.nodes_of(host)]
        links = set(product(self._client_actors, hosts))

        def begin(_: ReplicaId) -> None:
            until_s = self._world.now + length_s
            fault = MessageFault(self._world, links, (), always, until_s, loses=False)
            self._world.network.filters.append(fault)

        return Harm(f"hold back all requests {_lasting(length_s)}", begin)

    def _filter(
        self, types: Collection[MessageType], share: float, length_s: float, *, loses: bool
    ) -> Harm:
        """Draw a fault of this share of the messages with these types, or of all without types."""
        where, links_of = self._draw_links()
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
        return Harm(f"{verb} {how_many} {which} {where} {_lasting(length_s)}", begin)

    @property
    def _client_actors(self) -> list[NodeId]:
        return [NodeId("client_actor", number) for number in range(len(self._system.clients))]

    def _draw_links(self) -> tuple[str, Callable[[ReplicaId], set[Pair]]]:
        """Draw links around a host. Return them in words, and a function that finds them."""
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
