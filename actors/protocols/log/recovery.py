"""Recovery of a replica that has restarted without its votes (`crash_model = "epoch"`).

The rules follow EpochSS in JPaxos. docs/internals/log.md#crash-recovery explains why they are safe.

- Each start of a replica has an incarnation number, which it stores before it sends anything.
  Promises carry the numbers that their sender knows. A candidate ignores promises of former
  incarnations.
- A restarted replica queries all others. It rejoins only after a majority has responded, including
  the leader of the highest view among the responses. That leader knows every instance in which the
  former incarnation may have voted. Responses of former incarnations do not count.
- Before it rejoins, it executes all instances below the next one of this leader. In S-Paxos it also
  stores all batches that the responding replicas store.
- Until then it vouches for nothing: it sends no vote, promise, lease or acknowledgement.
"""

from itertools import zip_longest
from typing import NamedTuple

from actors.protocols.config import Config
from actors.protocols.log.peers import Peers
from actors.protocols.messages import RecoveryQuery, RecoveryResponse
from actors.protocols.node import EffectBuffer
from actors.protocols.types import (
    Instance,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    View,
    leader_of,
    other_replicas,
)

RECOVER = "recover"


class IncarnationVector:
    """The incarnation number of each replica, as far as this one knows; used only with `epoch`."""

    def __init__(self, me: ReplicaId, config: Config, epoch: int) -> None:
        self._enabled = config.crash_model == "epoch"
        self._numbers = [1] * config.replicas
        self._numbers[me] = epoch
        self.restarted: set[ReplicaId] = set()
        """Replicas whose restart became known since the last `drain_restarted`."""

    def __getitem__(self, replica: ReplicaId) -> int:
        return self._numbers[replica]

    def vector(self) -> list[int]:
        """Return all numbers, or an empty list if the crash model does not use them."""
        return list(self._numbers) if self._enabled else []

    def learn(self, replica: ReplicaId, epoch: int) -> bool:
        """Record a number; return whether it belongs to the latest incarnation of `replica`."""
        if epoch > self._numbers[replica]:
            self._numbers[replica] = epoch
            self.restarted.add(replica)
        return epoch == self._numbers[replica]

    def learn_all(self, sender: ReplicaId, epochs: list[int]) -> bool:
        """Record the numbers that `sender` knows; return whether it is in its latest incarnation.

        Raises RemoteProtocolError if there is not one number per replica.
        """
        if len(epochs) != (len(self._numbers) if self._enabled else 0):
            raise RemoteProtocolError(f"replica {sender} sent {len(epochs)} incarnation numbers")
        for replica, epoch in enumerate(epochs):
            self.learn(replica, epoch)
        return not epochs or epochs[sender] == self._numbers[sender]

    def drain_restarted(self) -> set[ReplicaId]:
        """Return `restarted` and clear it."""
        restarted, self.restarted = self.restarted, set()
        return restarted


class RejoinCondition(NamedTuple):
    """What a restarted replica must reach before it rejoins `view`."""

    view: View
    next_instance: Instance
    """The next instance of the leader. All below it must be executed."""
    held: list[int]
    """For each origin of batches, the sequence up to which all must be stored."""


class Recovery:
    """Both sides of the recovery: a restarted replica, and those that it queries."""

    def __init__(
        self, peers: Peers, config: Config, epochs: IncarnationVector, out: EffectBuffer
    ) -> None:
        me, self._peers = peers.me, peers
        self.in_progress = config.crash_model == "epoch" and epochs[me] > 1
        self._epoch = epochs[me]
        self._epochs = epochs
        self._replicas = config.replicas
        self._majority = config.majority
        self._interval_s = config.retransmit_timeout_ms / 1e3
        self._others = other_replicas(me, config.replicas)
        self._out = out
        self._responses: dict[ReplicaId, RecoveryResponse] = {}

    def send_queries(self, now: float) -> None:
        """Query all other replicas, and set the timer to repeat this."""
        if self.in_progress:
            for replica in self._peers.suspects(now):  # It may have lost what it has reported.
                self._responses.pop(replica, None)
            self._out.broadcast(self._others, RecoveryQuery(self._epoch))
            self._out.set_timer(RECOVER, now + self._interval_s)

    def on_response(self, sender: ReplicaId, message: RecoveryResponse) -> None:
        """Record a response.

        Only the first one of a view and incarnation counts. Otherwise the replica would have to
        reach a target that moves on forever.
        """
        if message.epoch != self._epoch or not self.in_progress or self._is_stale(sender, message):
            return
        earlier = self._responses.get(sender)
        has_restarted = earlier is not None and message.epochs[sender] > earlier.epochs[sender]
        if earlier is None or message.view > earlier.view or has_restarted:
            self._responses[sender] = message

    def _is_stale(self, sender: ReplicaId, response: RecoveryResponse) -> bool:
        """Return whether `sender` has restarted since, and may have forgotten this restart."""
        return response.epochs[sender] < self._epochs[sender]

    def rejoin_condition(self) -> RejoinCondition | None:
        """Return the condition to rejoin, or None if it is not known yet."""
        by_sender = {
            sender: response
            for sender, response in self._responses.items()
            if not self._is_stale(sender, response)
        }
        if not self.in_progress or len(by_sender) < self._majority:
            return None
        responses = by_sender.values()
        view = max(response.view for response in responses)
        leader_response = by_sender.get(leader_of(view, self._replicas))
        if leader_response is None or leader_response.view != view:
            return None
        origins = max(len(response.held) for response in responses)
        held = [
            max(response.held[origin] for response in responses if origin < len(response.held))
            for origin in range(origins)
        ]
        return RejoinCondition(view, leader_response.next, held)

    def finish(self, executed: Instance, held: list[int]) -> View | None:
        """Return the view to rejoin, if this replica has executed and stores enough by now."""
        condition = self.rejoin_condition()
        if condition is None:
            return None
        if executed < condition.next_instance or not self._holds_all(condition.held, held):
            return None
        self.in_progress = False
        self._responses.clear()
        return condition.view

    def _holds_all(self, wanted: list[int], held: list[int]) -> bool:
        """Return whether, for each origin, the stored batches reach the `wanted` sequence."""
        return all(
            stored >= required for stored, required in zip_longest(held, wanted, fillvalue=0)
        )

    # --- The other replicas' side ---

    def respond(
        self, sender: ReplicaId, view: View, next_instance: Instance, held: list[int]
    ) -> None:
        """Send a restarted replica the state that it must reach. Its epoch is known already."""
        response = RecoveryResponse(
            self._epochs[sender], view, next_instance, held, self._epochs.vector()
        )
        self._out.send(NodeId("replica", sender), response)
