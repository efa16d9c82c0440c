"""When a message is sent again, and to whom.

A missing answer may be lost, or only queued behind other traffic. A retransmission repairs a loss,
but makes a queue longer. So a sender finds out which it is:

1. When the retransmission timeout expires, it sends a `Probe` to each receiver that has not
   answered. It repeats that at irregular intervals, so that no flapping link drops them all.
2. Links keep the order of messages. So if the receiver answers the probe but not the message, the
   message was lost. It is sent again at once, however long the link was down.
3. Until then, the message may be queued as long as the receiver's heartbeats arrive. Nothing is
   sent again, unless the receiver reports that it suspects the sender.
4. Without probe replies or heartbeats the timeout decides, and doubles with each retransmission.

`Prepare` and proposals go again to the same replicas, always directly. So do the suggestions and
revocations of Mencius. Queries for decisions and payloads go to the next replica that has them.

A *routed* message passes other replicas, so a probe may overtake it, and any of them may have it in
a queue. It is due only after its timeout, and when it is due for all receivers but one: a
single slow replica or broken link must not hold up the others.

A coordinator of S-Paxos repeats batches only within its host, so it needs none of this.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from math import inf

from actors.protocols.log.peers import Peers
from actors.protocols.messages import Probe, ProbeReply
from actors.protocols.node import EffectBuffer
from actors.protocols.types import NodeId, ReplicaId

BACKOFF_MAX = 8
"""The largest factor of backoff. A larger one would prolong an outage after its cause ends."""

RELAY_HOPS = 4
"""The hops of a routed message and its answer: to a relay, to the relay's group, and back."""

_GOLDEN_RATIO = (1 + 5**0.5) / 2
"""The fractional parts of its multiples have no period. They make the probes irregular."""


class RetransmissionTimeout:
    """The timeout of RFC 6298. As in Linux, `min_s` bounds the margin above the round trip."""

    def __init__(self, min_s: float, longest_s: float = 0.0) -> None:
        self.base_s = min_s
        """The timeout without backoff."""
        self.current_s = min_s
        """The timeout of the next message."""
        self.longest_s = longest_s
        """Backoff may go on up to this time, however short the round trip is."""
        self._min_s = min_s
        self._smoothed_s: float | None = None
        self._variation_s = 0.0

    def measure(self, sample_s: float) -> None:
        """Learn from a round trip (section 2).

        Karn's first rule: pass none of a retransmitted message, whose answer is ambiguous.
        """
        if self._smoothed_s is None:
            self._smoothed_s, self._variation_s = sample_s, sample_s / 2
        else:
            self._variation_s += (abs(self._smoothed_s - sample_s) - self._variation_s) / 4
            self._smoothed_s += (sample_s - self._smoothed_s) / 8
        self.current_s = self.base_s = self._smoothed_s + max(self._min_s, 4 * self._variation_s)

    def back_off(self, expired_s: float) -> float:
        """Return twice the timeout that has expired (section 5.5).

        Karn's second rule: later messages keep it until a round trip is measured.
        """
        doubled_s = min(2 * expired_s, max(BACKOFF_MAX * self.base_s, self.longest_s))
        self.current_s = max(self.current_s, doubled_s)
        return doubled_s


@dataclass(slots=True)
class Unanswered:
    """A message that waits for answers."""

    sent_at: dict[ReplicaId, float]
    """When it was last sent to each receiver that has not answered."""
    first_sent_at: float
    timeout_s: float
    is_routed: bool
    retransmissions: int = 0
    is_probed: bool = False


class Retransmitter[Key]:
    """Decides when messages of one kind are due. Call `due` when the `timer` expires."""

    def __init__(self, timer: str, min_ms: float, peers: Peers, out: EffectBuffer) -> None:
        # Backoff must outgrow an unknown round trip, even if `min_ms` is far too short.
        self.direct = RetransmissionTimeout(min_ms / 1e3, peers.suspect_s)
        self.routed = RetransmissionTimeout(min_ms / 1e3, peers.suspect_s)
        self.unanswered: dict[Key, Unanswered] = {}
        self._probe_s = min(min_ms / 1e3, peers.heartbeat_s)  # The longest time between probes.
        self._timer = timer
        self._peers = peers
        self._out = out
        peers.timers.add(timer)

    def record_sent(
        self, key: Key, receivers: Iterable[ReplicaId], now: float, *, is_routed: bool = False
    ) -> None:
        """Record the first transmission of a message."""
        timeout = self.routed if is_routed else self.direct
        sent_at = dict.fromkeys(receivers, now)
        self.unanswered[key] = Unanswered(sent_at, now, timeout.current_s, is_routed)
        self._out.wake_by(self._timer, now + timeout.base_s)

    def record_routed(self, key: Key, now: float) -> None:
        """Record that the first transmission of a message has taken another route."""
        if (message := self.unanswered.get(key)) is not None:
            self.record_sent(key, message.sent_at, now, is_routed=True)

    def record_resent(self, key: Key, receivers: Iterable[ReplicaId], now: float) -> None:
        """Record a retransmission, and back off."""
        message = self.unanswered[key]
        message.timeout_s = self._timeout(message).back_off(message.timeout_s)
        message.is_routed = False
        message.retransmissions += 1
        message.sent_at.update(dict.fromkeys(receivers, now))
        self._out.wake_by(self._timer, now + self._probe_s)  # The link may fail again.

    def record_answer(self, key: Key, sender: ReplicaId, now: float) -> None:
        """Record the answer of one receiver."""
        message = self.unanswered.get(key)
        if message is None:
            return
        is_awaited = message.sent_at.pop(sender, None) is not None
        if is_awaited and not message.retransmissions:
            self._peers[sender].record_round_trip(now - message.first_sent_at, now)

    def record_part(self, key: Key, now: float) -> None:
        """Record that a part of a long answer has arrived. The rest gets the full timeout."""
        if (message := self.unanswered.get(key)) is not None:
            message.sent_at = dict.fromkeys(message.sent_at, now)

    def complete(self, key: Key, now: float) -> None:
        """Record that a message has got all the answers that it needs."""
        message = self.unanswered.pop(key, None)
        if message and not message.retransmissions:
            # If the timeout has passed without a probe, this replica itself was paused. A pause is
            # no round trip, so the sample then counts only up to the timeout.
            longest_s = inf if message.is_probed else message.timeout_s
            self._timeout(message).measure(min(now - message.first_sent_at, longest_s))

    def cancel(self, key: Key) -> None:
        """Forget a message whose answer is no longer needed."""
        self.unanswered.pop(key, None)

    def due(self, now: float) -> list[tuple[Key, list[ReplicaId]]]:
        """Return the messages to send again, each with its receivers, and probe late receivers."""
        due = []
        for key, message in self.unanswered.items():
            late = [
                receiver for receiver in message.sent_at if self._is_due(message, receiver, now)
            ]
            if not late:
                continue
            # A routed message waits until it is due for all its remaining receivers but one.
            if not message.is_routed or len(late) >= len(message.sent_at) - 1:
                due.append((key, late))
        return due

    def _timeout(self, message: Unanswered) -> RetransmissionTimeout:
        return self.routed if message.is_routed else self.direct

    def _is_due(self, message: Unanswered, receiver: ReplicaId, now: float) -> bool:
        """Return whether to send a message again to `receiver`, by the module's rules 1 to 4.

        Also probe the receiver if it is late, and set the timer for the next probe or timeout.
        """
        peer, sent_at = self._peers[receiver], message.sent_at[receiver]
        base_s = self._timeout(message).base_s
        due_at = sent_at + message.timeout_s  # Rule 4, unless there is evidence below.
        # Probing does not wait for the backoff, and begins at once after a retransmission.
        probe_at = sent_at if message.retransmissions else min(due_at, sent_at + base_s)
        has_answered_later_probe = peer.confirmed_at > sent_at
        if has_answered_later_probe and not message.is_routed:
            due_at = now  # Rule 2: the message or its answer is lost.
        elif has_answered_later_probe:
            # The probe went directly, and may have overtaken the routed message. So allow each hop
            # of the route as much time as the probe took.
            queued_s = min(RELAY_HOPS * peer.probe_s, BACKOFF_MAX * base_s)
            message.timeout_s = max(message.timeout_s, queued_s)
            due_at = sent_at + message.timeout_s
        elif now >= probe_at:
            message.is_probed = True
            probe_at = self.probe(receiver, now)  # Rule 1.
            if peer.heard_at > sent_at and self._peers.is_connected(receiver, now):
                # Rule 3: the receiver is up, so wait until it has been silent for a while.
                due_at = max(due_at, peer.heard_at + self._peers.busy_s)
        future_times = [time for time in (due_at, probe_at) if time > now]
        self._out.wake_by(self._timer, min(future_times, default=now + base_s))
        return now >= due_at

    def probe(self, receiver: ReplicaId, now: float) -> float:
        """Send a probe behind all earlier messages, unless one has just left.

        Return when the next probe may be sent to this receiver.
        """
        peer = self._peers[receiver]
        if now >= peer.next_probe_at:
            self._out.send(NodeId("replica", receiver), Probe(now))
            peer.probes += 1
            irregular = peer.probes * _GOLDEN_RATIO % 1  # From 0 to 1.
            peer.next_probe_at = now + self._probe_s * (1 - irregular / 2)
        return peer.next_probe_at

    # --- Missing data: first wait for it (`expect`), then query one holder after the other ---

    def expect(self, key: Key, now: float) -> None:
        """Wait for data that may be on its way through any peer, as for a routed message."""
        others = (number for number in range(len(self._peers)) if number != self._peers.me)
        self.record_sent(key, others, now, is_routed=True)

    def is_queried(self, key: Key) -> bool:
        """Return whether a query is in flight."""
        return key in self.unanswered and not self.unanswered[key].is_routed

    def choose_receiver(self, key: Key, holders: Sequence[ReplicaId], now: float) -> NodeId:
        """Record a query, and return its receiver: the next of the `holders` that may be up.

        Holders that report not hearing this replica come last. Behind a one-way cut, each query
        would otherwise begin with their timeouts.
        """
        suspects = self._peers.suspects(now)
        heard = [holder for holder in holders if holder not in suspects] or holders
        holders = sorted(heard, key=lambda holder: not self._peers.is_connected(holder, now))
        if not self.is_queried(key):
            self.record_sent(key, holders[:1], now)
            return NodeId("replica", holders[0])
        query = self.unanswered[key]
        receiver = holders[(query.retransmissions + 1) % len(holders)]
        query.sent_at.clear()
        self.record_resent(key, (receiver,), now)
        return NodeId("replica", receiver)


def on_probe_reply(
    peers: Peers, sender: ReplicaId, message: ProbeReply, out: EffectBuffer, now: float
) -> None:
    """Record that no message from before the probe is in flight, and have lost ones sent again."""
    peer = peers[sender]
    if peer.confirmed_at < message.sent_s <= now:  # A former incarnation may have another clock.
        peer.confirmed_at, peer.probe_s = message.sent_s, now - message.sent_s
        for timer in sorted(peers.timers):
            out.wake_by(timer, now)
