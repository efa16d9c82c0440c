"""The mutants of Raft's rules."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections.abc import Mapping

from msgspec.structs import replace

from actors.checker.mutant import RAFT, mutant
from actors.protocols.log.failure_detector import FailureDetector
from actors.protocols.log.leadership import Leadership
from actors.protocols.log.replicated_log import ReplicatedLog
from actors.protocols.messages import Alive, PrepareOk, PreVoteOk, RequestVote
from actors.protocols.raft.elections import Elections
from actors.protocols.raft.entries import RaftEntries, encode_entry, value_of
from actors.protocols.raft.published import PublishedRaft
from actors.protocols.raft.raft import Raft
from actors.protocols.types import Instance, ReplicaId, View, leader_of

# --- Elections as published -----------------------------------------------------------------------


@mutant(PublishedRaft.may_vote_for, protocols=RAFT)
def two_votes_in_a_term(self: PublishedRaft, _candidate: ReplicaId, view: View) -> bool:
    """A replica votes for every candidate of its term."""
    return self.term_of(view) == self.term_of(self.view)


@mutant(PublishedRaft.restore, "split-votes", protocols=RAFT)
def vote_not_stored(self: PublishedRaft, view: View) -> None:
    """A replica that restarts knows its term, but not that it has voted in it."""
    vote_not_stored.original(self, view)
    self._voted_for = None


@mutant(PublishedRaft.start_view, protocols=RAFT)
def own_vote_not_recorded(self: PublishedRaft, now: float) -> None:
    """A candidate counts its own vote, and also gives it to a rival."""
    own_vote_not_recorded.original(self, now)
    self._voted_for = None


@mutant(Elections._is_up_to_date, protocols=RAFT)
def logs_not_compared(_self: Elections, _candidate: RequestVote) -> bool:
    """A replica grants votes and pre-votes whatever the candidate's log is."""
    return True


@mutant(Elections._is_up_to_date, "rivals", "plots", "views", protocols=RAFT)
def longer_log_preferred(self: Elections, candidate: RequestVote) -> bool:
    """A voter compares the lengths of the logs, but not the terms of their last entries."""
    return candidate.end >= self._log.end


@mutant(Elections._has_quorum, "isolated", protocols=RAFT, replicas=(5,))
def pre_vote_without_check_quorum(_self: Elections, _now: float) -> bool:
    """A leader without a majority stays, so its followers refuse every pre-vote."""
    return True


@mutant(Elections.on_alive, "views", "crash", protocols=RAFT)
def former_leader_trusted(self: Elections, sender: ReplicaId, message: Alive, now: float) -> None:
    """Heartbeats of a leader that has stepped down, or of a candidate, postpone elections."""
    former_leader_trusted.original(self, sender, replace(message, has_leader=True), now)


@mutant(Elections.on_alive, "idle", protocols=RAFT)
def idle_leader_replaced(self: Elections, sender: ReplicaId, message: Alive, now: float) -> None:
    """Only entries postpone an election, but heartbeats do not."""
    Leadership.on_alive(self, sender, message, now)


@mutant(Elections.on_pre_vote_ok, "links", protocols=RAFT)
def election_without_pre_votes(
    self: Elections, _sender: ReplicaId, _message: PreVoteOk, now: float
) -> None:
    """A replica that times out raises its term at once, so one broken link deposes the leader."""
    self.suspect_leader(now)


@mutant(ReplicatedLog._on_alive, "terms", protocols=RAFT)
def term_of_follower_ignored(
    self: ReplicatedLog, sender: ReplicaId, message: Alive, now: float
) -> None:
    """A replica learns no term from one without a leader, so neither gets the other's pre-vote."""
    if not message.has_leader:
        message = replace(message, view=min(message.view, self.view))
    term_of_follower_ignored.original(self, sender, message, now)


@mutant(Elections._draw_timeout_s, "outages", protocols=RAFT)
def timeout_without_randomness(self: Elections) -> float:
    """All replicas have the same election timeout, so their votes split again and again."""
    return self._timeout_min_s


# --- Elections in turn ----------------------------------------------------------------------------


@mutant(Raft.on_prepare, protocols=RAFT)
def vote_for_an_older_log(self: Raft, sender: ReplicaId, message: RequestVote) -> None:
    """A replica votes for a candidate whose log is older than its own."""
    vote_for_an_older_log.original(self, sender, replace(message, last_view=1 << 40))


@mutant(Raft._take_over, protocols=RAFT)
def longest_log_wins(self: Raft, promises: Mapping[ReplicaId, PrepareOk], now: float) -> None:
    """A candidate mistakes the longest log for the most up-to-date one."""
    longest = max(
        (each.accepted for each in promises.values()),
        key=lambda accepted: accepted[-1].instance if accepted else -1,
    )
    if longest and longest[-1].instance >= self._log.end:
        for entry in longest:
            self._store(entry.instance, entry.value)
    longest_log_wins.original(self, {}, now)


@mutant(FailureDetector.trusts_leader, "isolated", "links", protocols=RAFT, replicas=(5,))
def pre_vote_with_check_quorum(self: FailureDetector, view: View, now: float) -> bool:
    """A replica connected to its leader refuses to vote, although that leader has no quorum."""
    return leader_of(view, self._replicas) not in self._peers.suspects(now)


@mutant(Raft._take_over, protocols=RAFT)
def entries_renamed(self: Raft, promises: Mapping[ReplicaId, PrepareOk], now: float) -> None:
    """A new leader puts its own view on the entries of earlier ones."""
    for instance in range(self._log.first_undecided, self._log.end):
        entry = self._log.entry(instance)
        entry.value = encode_entry(self.view, value_of(entry.value))
        entry.accepted_view = self.view
    entries_renamed.original(self, promises, now)


# --- Entries --------------------------------------------------------------------------------------


@mutant(Raft._record_votes, protocols=RAFT, replicas=(5, 3))
def earlier_view_counted(
    self: Raft, instance: Instance, view: View, voters: tuple[ReplicaId, ...], now: float
) -> None:
    """A leader decides an entry of an earlier view by counting its replicas (figure 8)."""
    earlier_view_counted.original(self, instance, view, voters, now)
    entry = self._log.find(instance)
    has_votes = entry is not None and self._quorums.can_decide(entry.votes.voters)
    if entry and has_votes and not entry.decided and self.is_leader:
        self._decide(instance, entry, now)


@mutant(Raft._store, protocols=RAFT)
def late_message_truncates(self: Raft, instance: Instance, entry: bytes) -> None:
    """A late message removes the entries after its own, although nothing conflicts."""
    late_message_truncates.original(self, instance, entry)
    if self._log.first_undecided <= instance < self._log.end:
        self._log._drop_from(instance + 1)


@mutant(RaftEntries.follows, protocols=RAFT)
def previous_view_ignored(self: RaftEntries, instance: Instance, _previous_view: View) -> bool:
    """A replica appends an entry to any other, without comparing their views."""
    return instance <= self.end


@mutant(RaftEntries._drop_from, protocols=RAFT)
def rest_kept_after_a_conflict(self: RaftEntries, instance: Instance) -> None:
    """A replica replaces an entry and keeps those after it."""
    self._entries.pop(instance, None)


@mutant(Raft.learn_decided_below, protocols=RAFT)
def decided_without_a_match(self: Raft, view: View, undecided: Instance) -> None:
    """A replica treats its entries as committed before it has matched them with the leader's."""
    self._matching = self._log.end
    decided_without_a_match.original(self, view, undecided)


@mutant(Raft._enter_view, protocols=RAFT)
def match_of_an_earlier_view(self: Raft, view: View) -> None:
    """A replica that has compared its log with one leader's trusts the next one, too."""
    matching = self._matching
    match_of_an_earlier_view.original(self, view)
    self._matching = min(matching, self._log.end)


@mutant(RaftEntries.continue_after, "snapshots", "views", "tight", protocols=RAFT)
def snapshot_without_its_view(self: RaftEntries, instance: Instance, _view: View) -> None:
    """A replica that installs a snapshot forgets the view of the last entry in it."""
    snapshot_without_its_view.original(self, instance, 0)


@mutant(Raft._propose, protocols=RAFT)
def view_begun_without_an_entry(self: Raft, instance: Instance, value: bytes, now: float) -> None:
    """A new leader appends no no-op, so the entries of earlier views are never committed."""
    if value:
        view_begun_without_an_entry.original(self, instance, value, now)
