"""The local state of a replica's log: decisions, the executed state, the journal.

The log truncates instances that all replicas have executed. If a replica is down or lags, it keeps
at most `retained_log_bytes_max` of executed instances. A snapshot covers the older ones.
"""

from collections.abc import Iterable, Iterator
from typing import Protocol

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    Checkpoint,
    CommitRecord,
    DurableState,
    LearnRecord,
    PromiseRecord,
)
from actors.protocols.log.log import Log
from actors.protocols.log.peers import Peers
from actors.protocols.log.snapshot_transfer import StateSnapshot
from actors.protocols.types import Instance, View


class PayloadStore(Protocol):
    """Stores payloads outside the log, if values contain only their ids."""

    def held_up_to(self) -> list[int]:
        """Return, per origin, the sequence up to which all batches are stored."""

    def unexecuted(self) -> Iterable[AnyRecord]:
        """Return the payloads that a checkpoint must include."""


class StoredLog:
    """The log, the state after its executed instances, and the records of both."""

    def __init__(
        self,
        config: Config,
        peers: Peers,
        log: Log,
        journal: DurableState,
        *,
        executor: Executor,
        payloads: PayloadStore | None,
    ) -> None:
        self.executed: Instance = 0
        """The first instance that this replica has not executed."""
        self.peers = peers
        """What this replica knows of the others."""
        self.log = log
        self.journal = journal
        """Stores the promises, votes and decisions of this replica."""
        self._executor = executor
        self._payloads = payloads
        self._retained_log_bytes_max = config.retained_log_bytes_max
        self._has_restored = False

    @property
    def view(self) -> View:
        """The current view."""
        raise NotImplementedError

    def _restore_view(self, view: View) -> None:
        """Continue in a view that a former incarnation has promised."""
        raise NotImplementedError

    def take_decided(self) -> Iterator[tuple[Instance, bytes]]:
        """Yield new decisions in order, each once."""
        return self.log.drain_decided()

    def take_restored(self) -> bool:
        """Return whether a snapshot was restored into the executor since the last call."""
        restored, self._has_restored = self._has_restored, False
        return restored

    def _held_payloads(self) -> list[int]:
        return [] if self._payloads is None else self._payloads.held_up_to()

    # --- The journal ---

    def _restore(self, records: Iterable[AnyRecord]) -> None:
        """Restore the records of former incarnations (`full`)."""
        for record in records:
            match record:
                case PromiseRecord(view):
                    self._restore_view(view)
                case AcceptRecord(instance, view, value) if instance >= self.log.first_retained:
                    self.log.accept(instance, view, value)
                case CommitRecord(undecided):
                    self._restore_decided(undecided)
                case LearnRecord(instance, value) if instance >= self.log.first_retained:
                    self.log.decide(instance, value)
                case Checkpoint(instance, state):
                    self._install_snapshot(StateSnapshot(instance, 0, state))
                case _:
                    pass  # A record of another module, or one older than the checkpoint.

    def _restore_decided(self, undecided: Instance) -> None:
        for instance in range(self.log.first_undecided, undecided):
            entry = self.log.find(instance)
            assert entry is not None, "a value is stored before its decision"
            self.log.decide(instance, entry.value)

    def _write_checkpoint(self) -> None:
        snapshot = self._take_snapshot()
        records: list[AnyRecord] = [
            Checkpoint(snapshot.instance, snapshot.state),
            PromiseRecord(self.view),
        ]
        for instance, entry in self.log.entries_from(snapshot.instance):
            if entry.accepted_view >= 0:
                records.append(AcceptRecord(instance, entry.accepted_view, entry.value))
            if entry.decided:
                records.append(LearnRecord(instance, entry.value))
        self.journal.rewrite([*records, *self._records_beside_entries()])

    def _records_beside_entries(self) -> Iterable[AnyRecord]:
        """Return what else a checkpoint must include."""
        return () if self._payloads is None else self._payloads.unexecuted()

    # --- Snapshots ---

    def _take_snapshot(self) -> StateSnapshot:
        return StateSnapshot(self.executed, self._executor.batches, self._executor.snapshot())

    def _is_newer(self, snapshot: StateSnapshot) -> bool:
        return snapshot.instance > self.executed or snapshot.batches > self._executor.batches

    def _install_snapshot(self, snapshot: StateSnapshot) -> None:
        self._executor.restore(snapshot.state)
        self._has_restored = True
        self.log.skip_to(snapshot.instance)
        self.executed = snapshot.instance

    def _truncate(self) -> None:
        """Drop the instances that all replicas have executed, and old ones."""
        self.peers[self.peers.me].executed = self.executed
        self.log.truncate(min(peer.executed for peer in self.peers))
        self.log.truncate_to_size(self._retained_log_bytes_max, self.executed)
