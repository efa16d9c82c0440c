"""The messages of the replicated log and of clients, which protocols share.

All messages are encoded with msgpack, as an array that starts with `tag`. `value` is opaque to the
replicated log. `requests` and `replies` are encoded `RequestBatch`es.
"""

import msgspec

from actors.protocols.types import Instance, ReplicaId, Term, View


class Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """Base of all messages."""


# --- Replicated log -----------------------------------------------------------------------------


class Prepare(Message, frozen=True, tag=1):
    """Phase 1a: a candidate requests promises for `view`, and the votes from `first` on."""

    view: View
    first: Instance


class Accepted(Message, frozen=True):
    """Part of a `PrepareOk`: the value that the replica last accepted in `instance`."""

    instance: Instance
    view: View
    value: bytes


class PrepareOk(Message, frozen=True, tag=2):
    """Phase 1b: a replica promises `view`, and sends what it has `accepted` from `undecided` on.

    It knows all decisions below `undecided`. `epochs` holds the incarnation number of each replica,
    as far as known. It is empty unless `crash_model` is `epoch`.
    """

    view: View
    undecided: Instance
    accepted: list[Accepted]
    epochs: list[int]


class Propose(Message, frozen=True, tag=3):
    """Phase 2a, Lamport's *accept*: the leader proposes `value` in `instance`.

    All instances below `undecided` are decided.
    """

    view: View
    instance: Instance
    value: bytes
    undecided: Instance


class Accept(Message, frozen=True, tag=4):
    """Phase 2b, Lamport's *accepted*: a replica has accepted the value of `view` in `instance`."""

    view: View
    instance: Instance


class Votes(Message, frozen=True, tag=52):
    """A relay or a proxy reports that the `voters` have accepted the value in `instance`."""

    view: View
    instance: Instance
    voters: list[ReplicaId]


class Decide(Message, frozen=True, tag=5):
    """The leader of `view` announces that all instances below `undecided` are decided."""

    view: View
    undecided: Instance


class Alive(Message, frozen=True, tag=6):
    """Heartbeat to all replicas, with the sender's first undecided and first unexecuted instance.

    `has_leader` is false if the sender suspects the leader of `view`, or is this leader and has
    lost its quorum. The sender suspects the `silent` replicas.
    """

    view: View
    undecided: Instance
    executed: Instance
    has_leader: bool = True
    silent: list[ReplicaId] = []


class TimeoutNow(Message, frozen=True, tag=-3):
    """The leader of `view` transfers its leadership: the receiver campaigns at once."""

    view: View


class Probe(Message, frozen=True, tag=44):
    """Asks whether earlier messages are still in flight. `sent_s` is by the sender's clock."""

    sent_s: float


class ProbeReply(Message, frozen=True, tag=45):
    """The answer to the `Probe` of `sent_s`. It follows the answers to all earlier messages."""

    sent_s: float


class CatchUpQuery(Message, frozen=True, omit_defaults=True, tag=7):
    """A replica requests the decisions from `first` up to, not including, `last`.

    `responses` limits the size of the answering burst.
    """

    first: Instance
    last: Instance
    responses: int = 1


class CatchUpResponse(Message, frozen=True, omit_defaults=True, tag=8):
    """The decided values from `first` on. None was decided in a view above `view`.

    If it `is_continued`, another response to the same query follows.
    """

    view: View
    first: Instance
    values: list[bytes]
    is_continued: bool = False


class LogTruncated(Message, frozen=True, omit_defaults=True, tag=9):
    """The requested data was truncated. A replica that is behind `instance` needs a snapshot.

    A leader of Raft names its term in `leader_term`. If a payload was requested, `batch` is its
    origin and sequence, and only a replica that still lacks it needs the snapshot.
    """

    instance: Instance
    leader_term: Term | None = None
    batch: tuple[int, int] | None = None


# --- Raft ---------------------------------------------------------------------------------------


# The fields have the names of figure 2 of the Raft paper. Indexes begin at 0, so an empty log ends
# at index -1.


class AppendEntries(Message, frozen=True, tag=19):
    """The leader sends the `entries` after `prev_log_index`, or none to test whether logs match."""

    term: Term
    leader_id: ReplicaId
    prev_log_index: Instance
    prev_log_term: Term
    entries: list[bytes]
    leader_commit: Instance

    # Routes, such as relays, treat it as the `Propose` of its last entry.

    @property
    def view(self) -> View:
        """The term."""
        return self.term

    @property
    def instance(self) -> Instance:
        """The index of the last entry."""
        return self.prev_log_index + len(self.entries)

    @property
    def value(self) -> bytes:
        """The last entry, if there is one."""
        return self.entries[-1] if self.entries else b""


class AppendOk(Message, frozen=True, tag=70):
    """`AppendEntries` has succeeded: the logs match up to `match_index`."""

    term: Term
    match_index: Instance


class AppendRejected(Message, frozen=True, tag=71):
    """The `AppendEntries` after `prev_log_index` has failed, for its term or for a mismatch.

    The leader should back up to `conflict_index`: the end of the follower's log, or its first entry
    of the conflicting term.
    """

    term: Term
    prev_log_index: Instance
    conflict_index: Instance


class RequestVote(Message, frozen=True, tag=18):
    """A candidate requests votes. One that `is_forced` may replace a leader that is alive."""

    term: Term
    last_log_index: Instance
    last_log_term: Term
    is_forced: bool = False


class VoteGranted(Message, frozen=True, tag=72):
    """The sender votes for the receiver in `term`."""

    term: Term


class VoteRefused(Message, frozen=True, tag=73):
    """The sender is in a later term, has voted for another candidate, or has a newer log."""

    term: Term


class VoteWithEntries(Message, frozen=True, tag=74):
    """A vote with `elections=helped`. A voter with a newer log adds its uncommitted `entries`."""

    term: Term
    commit_index: Instance
    entries: list[bytes]


class PreVote(Message, frozen=True, tag=57):
    """A replica asks who would vote for it in `term`, before it increments its own."""

    term: Term
    last_log_index: Instance
    last_log_term: Term


class PreVoteOk(Message, frozen=True, tag=58):
    """The sender would vote for the receiver in `term`, but promises nothing."""

    term: Term


# --- Snapshots and recovery ---------------------------------------------------------------------


class SnapshotQuery(Message, frozen=True, omit_defaults=True, tag=40):
    """Requests `chunks` chunks, starting at byte `offset`.

    The snapshot is the one with this `checksum` after `batches` batches, or any (0).
    """

    batches: int
    offset: int
    chunks: int = 1
    checksum: int = 0


class SnapshotChunk(Message, frozen=True, omit_defaults=True, tag=41):
    """A part of a snapshot of `total_bytes`, from byte `offset` on.

    The snapshot covers all instances below `instance`, and `batches` batches. Nothing in it was
    decided in a view above `view`. If it `is_from_leader`, its sender leads that view. `checksum`
    is that of the whole snapshot.
    """

    view: View
    batches: int
    instance: Instance
    offset: int
    total_bytes: int
    part: bytes
    is_from_leader: bool = False
    checksum: int = 0


class RecoveryQuery(Message, frozen=True, tag=42):
    """A replica has restarted without its votes, with incarnation number `epoch`."""

    epoch: int


class RecoveryResponse(Message, frozen=True, tag=43):
    """The state that a restarted replica must reach before it rejoins, and the sender's `view`.

    It must execute all instances below `next`, which only the leader sets. In S-Paxos it must also
    store all batches of each origin up to `held`. `epoch` repeats the number in the query. `epochs`
    is as in `PrepareOk`.
    """

    epoch: int
    view: View
    next: Instance
    held: list[int]
    epochs: list[int]


# --- Local reads --------------------------------------------------------------------------------


class Lease(Message, frozen=True, tag=14):
    """The leader of `view` requests a lease. A replica that grants it returns the message.

    `sent_s` is when the leader has sent the request, by its own clock.
    """

    view: View
    sent_s: float


class ReadIndexQuery(Message, frozen=True, tag=15):
    """A replica asks another for its read index. Its reads wait for all below `awaited`."""

    number: int
    awaited: Instance


class ReadIndex(Message, frozen=True, tag=16):
    """The answer to the query with this `number`: the sender knows of no instance from `end` on."""

    number: int
    end: Instance


# --- Clients ------------------------------------------------------------------------------------


class Requests(Message, frozen=True, tag=10):
    """Requests of a client actor to a host. With `are_copies` they are retransmissions."""

    requests: bytes
    are_copies: bool = False


class Reads(Message, frozen=True, tag=17):
    """Requests of a client actor that only read. A replica answers without ordering them."""

    requests: bytes


class Replies(Message, frozen=True, tag=11):
    """Replies of a host to a client actor, which share a frame."""

    replies: bytes


class Redirect(Message, frozen=True, tag=12):
    """To a client actor: the replica does not lead. `leader` does, as far as it knows."""

    leader: ReplicaId


# --- Groups -------------------------------------------------------------------------------------


class InGroup[Inner: Message](Message, frozen=True, tag=-1):
    """A `message` of one of several groups. The replicas that it names are members of the group."""

    group: int
    message: Inner


class Heartbeats(Message, frozen=True, tag=-2):
    """The heartbeat of a host: the `Alive` of each group that it has in common with the peer."""

    groups: list[tuple[int, Alive]]


class ReadMark(Message, frozen=True, tag=-4):
    """Follows a frame to a slow modelled host on Ray, which returns it once it has read that frame.

    It stands for the acknowledgements of TCP, so it is free, and no node ever sees it.
    """

    position: float
    is_returned: bool = False


GROUP_MESSAGES = (InGroup, Heartbeats)
"""With several groups, they carry all other messages. Their tags leave the others to protocols."""

URGENT_MESSAGES = (Alive, Heartbeats)
"""The messages that overtake others in the network interface of a modelled host."""


def kind_of(message: Message) -> type[Message]:
    """Return the type by which a message is counted, in a group or not."""
    return type(message.message) if type(message) is InGroup else type(message)


SHARED_MESSAGES = (
    Prepare,
    PrepareOk,
    Propose,
    Accept,
    Votes,
    Decide,
    Alive,
    TimeoutNow,
    Probe,
    ProbeReply,
    CatchUpQuery,
    CatchUpResponse,
    LogTruncated,
    SnapshotQuery,
    SnapshotChunk,
    RecoveryQuery,
    RecoveryResponse,
    Lease,
    ReadIndexQuery,
    ReadIndex,
    Requests,
    Reads,
    Replies,
    Redirect,
)
"""The messages that every protocol may use. `registry.Protocol` names its own."""

RAFT_MESSAGES = (
    *(AppendEntries, AppendOk, AppendRejected),
    *(RequestVote, VoteGranted, VoteRefused, VoteWithEntries, PreVote, PreVoteOk),
)
"""A protocol that names `AppendEntries` may use all of these."""
