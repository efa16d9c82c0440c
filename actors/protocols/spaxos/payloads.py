"""The payloads that a replica of S-Paxos stores, by the ids of their batches.

A replica keeps a payload until it has executed it, and then until all replicas store it. It also
drops executed payloads that exceed `retained_log_bytes_max`. Lagging replicas then fetch a
snapshot. While a replica sends a snapshot, its limit is higher by `Peers.reserved_bytes`.
"""

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator

from actors.protocols.config import Config
from actors.protocols.log.durable_state import PayloadRecord
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.log.peers import Peers
from actors.protocols.spaxos.batch_ids import SequenceSet
from actors.protocols.spaxos.stability import Stability
from actors.protocols.types import BatchId


class Payloads:
    """The requests of batches, by id, and which batches are executed."""

    def __init__(self, config: Config, stability: Stability, peers: Peers | None = None) -> None:
        self.executed: defaultdict[int, SequenceSet] = defaultdict(SequenceSet)
        """For each origin, the batches that this replica has executed."""
        self.last_bytes = config.dissemination_batch_bytes_max
        """The size of the latest payload."""
        self.unexecuted_bytes = 0
        """The memory of the payloads that wait for execution."""
        self._stability = stability
        self._peers = peers or Peers(0, config)  # The default reserves no bytes.
        self._entries: dict[tuple[int, int], bytes] = {}  # By origin and sequence.
        self._executed_payloads: deque[BatchId] = deque()  # In order of execution.
        self._kept_bytes = 0  # The memory of the executed payloads.
        self._kept_bytes_max = config.retained_log_bytes_max

    def __len__(self) -> int:
        return len(self._entries)

    def find(self, batch: tuple[int, int]) -> bytes | None:
        """Return the payload of a batch, or None."""
        return self._entries.get(batch)

    def is_executed(self, batch: BatchId) -> bool:
        """Return whether a batch is executed. Its payload may be dropped."""
        return batch.sequence in self.executed[batch.origin]

    def has(self, origin: int, sequence: int) -> bool:
        """Return whether a batch is stored or executed."""
        return (origin, sequence) in self._entries or sequence in self.executed[origin]

    def unexecuted(self) -> Iterator[PayloadRecord]:
        """Yield the payloads that a checkpoint must include."""
        for (origin, sequence), requests in self._entries.items():
            if sequence not in self.executed[origin]:
                yield PayloadRecord(origin, sequence, requests)

    def add(self, origin: int, sequence: int, requests: bytes) -> None:
        """Store a payload."""
        self._entries[origin, sequence] = requests
        self.last_bytes = len(requests)
        self.unexecuted_bytes += self.last_bytes + ENTRY_BYTES

    def mark_executed(self, batches: Iterable[BatchId]) -> None:
        """Record that batches were executed, and drop payloads that nobody needs."""
        for batch in batches:
            is_new = self.executed[batch.origin].add(batch.sequence)
            assert is_new, f"{batch} is executed twice"
            self._executed_payloads.append(batch)
            size_bytes = len(self._entries[batch]) + ENTRY_BYTES
            self._kept_bytes += size_bytes
            self.unexecuted_bytes -= size_bytes
        self.prune()

    def prune(self) -> None:
        """Drop executed payloads that all replicas store, or that exceed the limit."""
        kept = self._executed_payloads
        bytes_max = self._kept_bytes_max + self._peers.reserved_bytes
        while kept and (self._kept_bytes > bytes_max or self._stability.is_everywhere(kept[0])):
            self._kept_bytes -= len(self._entries.pop(kept.popleft())) + ENTRY_BYTES

    def restore(self, executed: Iterable[SequenceSet]) -> None:
        """Drop the payloads that a snapshot covers. It names the executed batches by origin."""
        for origin, sequences in enumerate(executed):
            self.executed[origin].update(sequences)
        self._entries = {
            (record.origin, record.sequence): record.requests for record in self.unexecuted()
        }
        self.unexecuted_bytes = sum(len(each) + ENTRY_BYTES for each in self._entries.values())
        self._executed_payloads.clear()
        self._kept_bytes = 0
