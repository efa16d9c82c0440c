"""The replicated log with the rules of Multi-Paxos. A replica that lags fetches what it lacks."""

from actors.protocols.log.consensus import RETRANSMIT
from actors.protocols.log.context import Context
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.rotation import Rotation
from actors.protocols.messages import Accept, Alive, Decide, Prepare, PrepareOk, Propose
from actors.protocols.paxos.paxos import Paxos
from actors.protocols.types import Instance, NodeId, ReplicaId, View, leader_of


class ReplicatedLog(LeaderLog):
    """One replica's copy of the log of Paxos."""

    specification = "paxos"
    _consensus_type: type[Paxos] = Paxos
    _consensus: Paxos
    _leadership: Rotation

    def _create_rules(self, context: Context, *, announce_at_once: bool) -> None:
        self._consensus = paxos = self._consensus_type(
            context, self.log, self._epochs, announce_at_once=announce_at_once
        )
        self._leadership = Rotation(context, self, paxos, paxos.start_view)
        self._handlers |= {
            Prepare: self._on_prepare,
            PrepareOk: self._on_prepare_ok,
            Propose: self._on_propose,
            Accept: paxos.on_accept,
            Decide: self._on_decide,
        }
        self._timers[RETRANSMIT] = paxos.on_retransmit

    def leader_of(self, view: View) -> ReplicaId:
        """Return the leader of a view."""
        return leader_of(view, len(self.peers))

    def proposer_of(self, proposal: Propose) -> NodeId:
        """Return the leader that has made a proposal."""
        return NodeId("replica", self.leader_of(proposal.view))

    def learn(self, view: View, instance: Instance, value: bytes, now: float) -> None:
        """Record a value that was decided in `view`, which another replica has announced."""
        # Enter the view first: "Why announced decisions are safe" in docs/internals/log.md.
        self._consensus.observe_view(view)
        entry = self.log.find(instance)
        is_known = instance < self.log.first_undecided or (entry is not None and entry.decided)
        if not is_known and not self._consensus.is_too_far_ahead(instance, value):
            self.log.decide(instance, value)
            self.journal.learn(instance, value)
            self._consensus.try_become_leader(now)

    def _on_prepare(self, sender: ReplicaId, message: Prepare, now: float) -> None:
        if not self._lease.is_granted(now):  # Otherwise the candidate asks again.
            self._consensus.on_prepare(sender, message)

    def _on_prepare_ok(self, sender: ReplicaId, message: PrepareOk, now: float) -> None:
        self.catch_up.record_peer_progress(sender, message.undecided, now)
        self._consensus.on_prepare_ok(sender, message, now)
        self._leadership.catch_up_now(sender, now)

    def _on_propose(self, sender: ReplicaId, message: Propose, now: float) -> None:
        if message.view >= self._consensus.view:
            self.catch_up.record_proposal(message.instance, now)
        self._consensus.on_propose(sender, message, now)
        self.catch_up.record_peer_progress(sender, message.undecided, now)

    def _on_decide(self, sender: ReplicaId, message: Decide, now: float) -> None:
        self._consensus.on_decide(sender, message)
        self.catch_up.record_peer_progress(sender, message.undecided, now)

    def _on_progress_report(self, sender: ReplicaId, message: Alive, now: float) -> None:
        if sender == self.leader and message.view == self.view:
            self._consensus.learn_decided_below(message.view, message.undecided)
        self._consensus.accept_postponed(now)
        self.catch_up.record_peer_progress(sender, message.undecided, now)
        self._leadership.catch_up_now(sender, now)

    def _on_fetched(self, now: float) -> None:
        self._consensus.accept_postponed(now)
        self._consensus.try_become_leader(now)
