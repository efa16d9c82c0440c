"""Multi-Paxos: each instance is decided (chosen) independently. Values are opaque bytes.

- Phase 1 runs once per view (ballot), for all instances. A promise contains the values that its
  sender has last accepted.
- In phase 2, a new leader first proposes again the values accepted in the highest view, and fills
  gaps with no-ops. Only then does it open new instances.
- A replica accepts the proposals of a view in any order.
"""

from collections.abc import Mapping

from actors.protocols.log.consensus import ACCEPTED_BYTES, NO_OP, RETRANSMIT, Consensus
from actors.protocols.messages import Accept, Accepted, Prepare, PrepareOk, Propose
from actors.protocols.types import Instance, NodeId, ReplicaId, View

__all__ = ["ACCEPTED_BYTES", "NO_OP", "RETRANSMIT", "Paxos"]


class Paxos(Consensus):
    """One replica's acceptor and learner and, in its own views, proposer."""

    # --- Becoming leader ---

    def on_prepare(self, sender: ReplicaId, message: Prepare) -> None:
        """Phase 1a: join the view and send what this replica has accepted."""
        if not self._follow(sender, message.view):
            return
        accepted = self._log.accepted_from(max(message.first, self._log.first_undecided))
        self._out.send(
            NodeId("replica", sender),
            PrepareOk(self.view, self._log.first_undecided, accepted, self._epochs.vector()),
        )

    def _take_over(self, promises: Mapping[ReplicaId, PrepareOk], now: float) -> None:
        self._next = self._log.first_undecided
        learned = self._merge_accepted(promises)
        for instance in range(self._log.first_undecided, max(learned, default=-1) + 1):
            accepted = learned.get(instance)
            self._propose(instance, accepted.value if accepted else NO_OP, now)

    def _merge_accepted(self, promises: Mapping[ReplicaId, PrepareOk]) -> dict[Instance, Accepted]:
        own = self._log.accepted_from(self._log.first_undecided)
        learned: dict[Instance, Accepted] = {accepted.instance: accepted for accepted in own}
        for promise in promises.values():
            for accepted in promise.accepted:
                best = learned.get(accepted.instance)
                if best is None or accepted.view > best.view:
                    learned[accepted.instance] = accepted
        return {i: accepted for i, accepted in learned.items() if i >= self._log.first_undecided}

    # --- Ordering ---

    def _propose(self, instance: Instance, value: bytes, now: float) -> None:
        self._accept(instance, self.view, value)
        self._open(instance, value, now)

    def on_propose(self, sender: ReplicaId, message: Propose, now: float) -> None:
        """Phase 2a: accept the leader's value."""
        if not self._follow(sender, message.view):
            return
        self.learn_decided_below(message.view, message.undecided)
        if self.is_too_far_ahead(message.instance, message.value):
            return  # Catch-up is in progress.
        if message.instance >= self._log.first_retained:
            self._accept(message.instance, message.view, message.value)
        accept = Accept(message.view, message.instance)
        if self._accepts_to_all:
            self._out.broadcast(self._others, accept)
        else:
            self._out.send(NodeId("replica", sender), accept)
        self._record_votes(message.instance, message.view, (sender, self._me), now)
        decide = self._last_decide
        if decide.view == message.view and message.instance < decide.undecided:
            self.learn_decided_below(decide.view, decide.undecided)  # It has overtaken a relay.

    def _accept(self, instance: Instance, view: View, value: bytes) -> None:
        entry = self._log.entry(instance)
        if view > entry.accepted_view:
            self._journal.vote(instance, view, value)
        entry.accept(view, value)

    def learn_decided_below(self, view: View, undecided: Instance) -> None:
        """Record that the values accepted in `view` below `undecided` are decided.

        A value accepted in another view may differ from the decided one. Catch-up fetches those.
        """
        for instance in range(self._log.first_undecided, undecided):
            entry = self._log.find(instance)
            if entry is None or not (entry.decided or entry.accepted_view == view):
                return
            self._log.decide(instance, entry.value)
