"""The general generator of faults: swarm testing, after Groce and others (ISSTA 2012).

A fault has four parts, which are drawn independently: what it does, the message that triggers it,
whom it hits, and for how long. So a restart may hit the source of a snapshot, or a replica that has
just answered another one's recovery, without anyone having thought of that.

Each case first draws a `Mix`, which leaves out most kinds of faults and types of messages. The few
that remain then meet far more often than they would among all. A *preset* has a fixed mix.
"""

from collections.abc import Iterator, Sequence
from functools import cached_property, partial
from typing import Literal, NamedTuple

from actors.checker.faults import FAULTS_S, WAIT_MAX_S, Fault, always
from actors.checker.nemesis.fault_kinds import TYPES_MAX, FaultKind, FaultKinds, Kind
from actors.checker.nemesis.message_filters import LastLinks, MessageType, types_in_use
from actors.protocols.types import ReplicaId

Victim = ReplicaId | Literal["the leader", "its sender", "its receiver"]
"""The host that a fault hits. "Its" refers to the message that triggers the fault."""

FAULTS_MAX = 24

_SPANS_S = FAULTS_S / 4, FAULTS_S / 2, FAULTS_S, 2 * FAULTS_S
_LENGTHS_S = 0.002, 0.01, 0.05, 0.2


class Mix(NamedTuple):
    """What the faults of a case are drawn from. Whatever is listed twice is twice as likely."""

    kinds: Sequence[tuple[Kind, float]]
    """Each with the seconds that its faults last at most."""
    triggers: Sequence[MessageType | None] = (None,)
    span_s: float = FAULTS_S
    """The faults begin within this time, or then wait for their trigger."""


class SwarmFaults(FaultKinds):
    """Draws independent faults."""

    def _swarm(self) -> Iterator[Fault]:
        """Draw a mix, and then its faults."""
        rng = self._rng
        kinds = self._some_of(self._kinds())
        if rng.random() < 0.5:
            kinds = self._some_of(kinds)
        triggers = rng.sample(types_in_use(self._system.config), rng.randint(0, TYPES_MAX))
        # Each kind has its own usual length, so that short crashes meet long cuts.
        lengths_s = rng.choices(_LENGTHS_S, k=len(kinds))
        mix = Mix([*zip(kinds, lengths_s, strict=True)], [None, *triggers], rng.choice(_SPANS_S))
        self.faults_s = mix.span_s + WAIT_MAX_S + max(lengths_s) / 2
        faults = [*self._faults_of(mix, rng.randint(2, FAULTS_MAX))]
        if rng.random() < 0.5:  # A step that takes long meets many more faults.
            faults.append(self._fault(self._lose_everywhere(self.faults_s), None, 0.0, 0.0))
        return iter(faults)

    def _preset(self, *kinds: Kind, at_least: int, at_most: int) -> Iterator[Fault]:
        """Draw faults of these kinds, without triggers."""
        mix = Mix([(kind, FAULTS_S / 2) for kind in kinds])
        return self._faults_of(mix, self._rng.randint(at_least, at_most))

    def _kinds(self) -> list[Kind]:
        """Return all kinds of faults. One that is listed twice is left out more rarely."""
        return [
            *(self._crash_host, self._crash_process, self._crash_host, self._crash_all),
            *(self._cut_off, self._lose_messages, self._hold_back_messages),
            *(self._election, self._disconnection, self._pause, self._overload, self._drift),
            self._silence_clients,
        ]

    def _faults_of(self, mix: Mix, count: int) -> Iterator[Fault]:
        rng = self._rng
        for _ in range(count):
            kind, longest_s = rng.choice(mix.kinds)
            length_s = rng.uniform(0.0, longest_s)
            at_s = rng.uniform(0.0, mix.span_s)
            yield self._fault(kind(length_s), rng.choice(mix.triggers), at_s, length_s)

    @cached_property
    def _last_links(self) -> LastLinks:
        self._world.network.filters.append(links := LastLinks())
        return links

    def _fault(
        self, fault_kind: FaultKind, trigger: MessageType | None, at_s: float, length_s: float
    ) -> Fault:
        host = self._draw_host()
        victims: list[Victim] = [host, host, "the leader"]
        if trigger:
            victims = [host, "its sender", "its sender", "its receiver"]
        victim = self._rng.choice(victims)

        def act() -> None:
            hit = self._find(victim, trigger, host)
            fault_kind.begin(hit)
            if fault_kind.end:
                self._world.schedule(self._world.now + length_s, partial(fault_kind.end, hit))

        words = fault_kind.words.format(f"host {victim}" if isinstance(victim, int) else victim)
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
