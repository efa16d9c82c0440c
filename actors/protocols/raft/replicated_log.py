"""The replicated log with Raft's rules."""

from typing import Any

from msgspec.structs import replace

from actors.protocols.config import Config
from actors.protocols.log.replicated_log import ReplicatedLog
from actors.protocols.log.snapshot_transfer import StateSnapshot
from actors.protocols.messages import Append, PreVote, PreVoteOk, Propose, RequestVote
from actors.protocols.raft.elections import Elections
from actors.protocols.raft.entries import RaftEntries, encode_entry, value_of, view_of
from actors.protocols.raft.options import options_of
from actors.protocols.raft.published import PublishedRaft
from actors.protocols.raft.raft import Raft
from actors.protocols.types import ReplicaId

MESSAGES = (PreVote, PreVoteOk, RequestVote, Append)
"""What a protocol with this log sends, beside the shared messages."""


class RaftLog(ReplicatedLog):
    """One replica's copy of the log. Snapshots contain the view of the last entry that they cover.

    Votes go to the leader, whatever `accept_to` says.
    """

    specification = "raft"
    log: RaftEntries
    _entries_type = RaftEntries
    _consensus_type = Raft

    def __init__(self, me: ReplicaId, config: Config, *arguments: Any, **options: Any) -> None:
        if options_of(config).elections == "published":
            self._consensus_type, self._leadership_type = PublishedRaft, Elections
        super().__init__(me, replace(config, accept_to="leader"), *arguments, **options)
        if isinstance(elections := self._leadership, Elections):
            self._handlers[PreVote] = elections.on_pre_vote
            self._handlers[PreVoteOk] = elections.on_pre_vote_ok
            self._handlers[RequestVote] = elections.on_request_vote

    def _on_propose(self, sender: ReplicaId, message: Propose, now: float) -> None:
        super()._on_propose(sender, message, now)
        if isinstance(self._leadership, Elections):
            self._leadership.on_leader_message(message.view, now)

    def _take_snapshot(self) -> StateSnapshot:
        snapshot = super()._take_snapshot()
        view = self.log.view_before(snapshot.instance)
        return snapshot._replace(state=encode_entry(view, snapshot.state))

    def _install_snapshot(self, snapshot: StateSnapshot) -> None:
        self.log.continue_after(snapshot.instance, view_of(snapshot.state))
        super()._install_snapshot(snapshot._replace(state=value_of(snapshot.state)))
