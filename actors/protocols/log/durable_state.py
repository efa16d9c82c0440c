"""Chooses the records that a node writes to stable storage, depending on the crash model.

The runtime writes them to the journal, and holds messages back until they are synced
(`actors.runtime.group_commit`).

- `crash_stop` stores nothing. A crashed node must not restart.
- `epoch` stores the incarnation number at each start. A restarted replica has forgotten its votes
  and payloads, and rejoins by the rules in `recovery`.
- `full` stores every promise and vote, and every payload before it is acknowledged. Decisions are
  stored lazily, because a restarted replica could also fetch them. A checkpoint replaces all
  earlier records, and must copy those that are not executed yet. So a replica with a large backlog
  postpones it: the copies would leave its disk no time to catch up.
"""

from collections.abc import Callable, Iterable, Sequence

import msgspec

from actors.protocols.config import Config
from actors.protocols.node import EffectBuffer
from actors.protocols.types import Instance, ReplicaId, RestartError, View


class Record(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """Base of all records. They are encoded like messages, with their number in `tag`."""


class StartRecord(Record, frozen=True, tag=1):
    """The node has started incarnation `epoch`."""

    epoch: int


class PromiseRecord(Record, frozen=True, tag=2):
    """The replica has joined `view` and ignores lower ones."""

    view: View


class TermRecord(PromiseRecord, frozen=True, tag=11):
    """Raft's currentTerm, which is the `view`, and votedFor."""

    voted_for: ReplicaId | None


class AcceptRecord(Record, frozen=True, tag=3):
    """The replica has accepted `value` in `instance` and `view`."""

    instance: Instance
    view: View
    value: bytes


class CommitRecord(Record, frozen=True, tag=4):
    """All instances below `undecided` are decided, with the values in this journal."""

    undecided: Instance


class LearnRecord(Record, frozen=True, tag=5):
    """Another replica has sent the decision of `instance`."""

    instance: Instance
    value: bytes


class PayloadRecord(Record, frozen=True, tag=6):
    """The replica stores the payload of a batch (S-Paxos)."""

    origin: int
    sequence: int
    requests: bytes


class Checkpoint(Record, frozen=True, tag=7):
    """The state after executing all instances below `instance`."""

    instance: Instance
    snapshot: bytes


class SkipRecord(Record, frozen=True, tag=8):
    """The replica has skipped its own instances from `first` up to `end` (Mencius)."""

    first: Instance
    end: Instance


class PromiseRangeRecord(Record, frozen=True, tag=9):
    """The replica has promised `ballot` for one owner's instances below `end` (Mencius)."""

    ballot: int
    end: Instance


class AcceptNoOpsRecord(Record, frozen=True, tag=10):
    """The replica has accepted the no-op in one owner's instances from `first` up to `end`."""

    ballot: int
    first: Instance
    end: Instance


AnyRecord = (
    StartRecord
    | PromiseRecord
    | TermRecord
    | AcceptRecord
    | CommitRecord
    | LearnRecord
    | PayloadRecord
    | Checkpoint
    | SkipRecord
    | PromiseRangeRecord
    | AcceptNoOpsRecord
)

_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(AnyRecord)


def decode(records: Iterable[bytes]) -> list[AnyRecord]:
    """Decode the records of former incarnations; raises RestartError if one is invalid."""
    try:
        return [_decoder.decode(record) for record in records]
    except msgspec.DecodeError as error:
        raise RestartError(f"the journal holds an invalid record: {error}") from error


class DurableState:
    """Stores the records that the crash model requires.

    `records` comes from former incarnations. Raises RestartError if the node must not restart.
    """

    def __init__(self, config: Config, out: EffectBuffer, records: Sequence[bytes]) -> None:
        self.persists_votes = config.crash_model == "full"
        self.recovered_records = decode(records)
        """The records of former incarnations, in order. Empty after the start."""
        starts = [
            record.epoch for record in self.recovered_records if isinstance(record, StartRecord)
        ]
        self.epoch = max(starts, default=0) + 1
        """The incarnation number, from 1."""
        self.observer: Callable[[AnyRecord], None] | None = None
        """Gets each record of the log at once, whether or not the crash model stores it."""
        self._keeps_epoch = config.crash_model != "crash_stop"
        self._out = out
        self._bytes = sum(map(len, records))
        self._bytes_max = config.journal_bytes_max
        self._copy_bytes_negligible = config.copy_bytes_negligible
        self._postponed_at_bytes = 0
        if records and not self._keeps_epoch:
            raise RestartError(
                "a node cannot restart with crash_model = crash_stop; use epoch or full"
            )

    def start(self) -> None:
        """Store the incarnation number, before the node sends anything."""
        self.recovered_records = []  # They may take as much memory as the log.
        if self._keeps_epoch:
            self._store(StartRecord(self.epoch))

    def promise(self, record: PromiseRecord) -> None:
        """Store a promise."""
        self._keep(record)

    def vote(self, instance: Instance, view: View, value: bytes) -> None:
        """Store a vote."""
        if self.persists_votes or self.observer is not None:  # Otherwise nobody needs the record.
            self._keep(AcceptRecord(instance, view, value))

    def skip(self, first: Instance, end: Instance) -> None:
        """Store a skip, so that no later incarnation uses these instances."""
        self._keep(SkipRecord(first, end))

    def promise_range(self, ballot: int, end: Instance) -> None:
        """Store a promise to a revoker."""
        self._keep(PromiseRangeRecord(ballot, end))

    def vote_no_ops(self, ballot: int, first: Instance, end: Instance) -> None:
        """Store a vote for a revoker's no-ops."""
        self._keep(AcceptNoOpsRecord(ballot, first, end))

    def learn(self, instance: Instance, value: bytes) -> None:
        """Store a decision that another replica has sent."""
        self._keep(LearnRecord(instance, value), lazy=True)

    def decide(self, undecided: Instance) -> None:
        """Store the first undecided instance."""
        self._keep(CommitRecord(undecided), lazy=True)

    def payload(self, origin: int, sequence: int, requests: bytes) -> None:
        """Store a payload."""
        if self.persists_votes:
            self._store(PayloadRecord(origin, sequence, requests))

    @property
    def needs_checkpoint(self) -> bool:
        """Whether a checkpoint should replace the journal."""
        return self.persists_votes and self._bytes > self._postponed_at_bytes + self._bytes_max

    def postpone_checkpoint(self, copied: Iterable[AnyRecord]) -> bool:
        """Postpone a checkpoint that would copy over half of what was stored since the last one.

        A negligible copy postpones nothing. Return whether the checkpoint is postponed. If so, it
        is due again after another `journal_bytes_max`.
        """
        copied_bytes = sum(len(_encoder.encode(record)) for record in copied)
        if copied_bytes <= max(self._bytes // 2, self._copy_bytes_negligible):
            return False
        self._postponed_at_bytes = self._bytes
        return True

    def rewrite(self, records: Iterable[AnyRecord]) -> None:
        """Replace the journal by `records`, and keep the incarnation number."""
        if self.persists_votes:
            encoded = [_encoder.encode(record) for record in (StartRecord(self.epoch), *records)]
            self._bytes = self._postponed_at_bytes = 0  # The checkpoint itself does not count.
            self._out.rewrite(encoded)

    def _keep(self, record: AnyRecord, *, lazy: bool = False) -> None:
        """Store a record of the log if the crash model requires it."""
        if self.persists_votes:
            self._store(record, lazy=lazy)
        if self.observer is not None:
            self.observer(record)

    def _store(self, record: AnyRecord, *, lazy: bool = False) -> None:
        encoded = _encoder.encode(record)
        self._bytes += len(encoded)
        self._out.store(encoded, lazy=lazy)
