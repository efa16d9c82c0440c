"""Which replicas store which batches, and which batches are stable.

- A replica acknowledges, for each origin, the sequence up to which it stores all batches. So lost,
  repeated and late acknowledgements do no harm.
- A batch is stable when f + 1 replicas store it, because one of them survives any f crashes.
- A replica that restarts without its memory (crash model `epoch`) stores nothing. Only then may a
  batch lose its stability.
"""

from collections.abc import Sequence

from actors.protocols.config import Config
from actors.protocols.types import MAX_RESTARTS, BatchId, RemoteProtocolError, ReplicaId


def stable_up_to(held: Sequence[int], holders: int) -> int:
    """Return the sequence up to which at least `holders` replicas store all batches."""
    return sorted(held, reverse=True)[holders - 1]


class Stability:
    """What one replica knows of the batches of all. Lists are indexed by origin."""

    def __init__(self, me: ReplicaId, config: Config) -> None:
        self.held = [[0] * config.replicas for _ in range(config.replicas)]
        """For each replica and origin, the sequence up to which it stores all batches."""
        self.stable = [0] * config.replicas
        """For each origin, the sequence up to which all batches are stable."""
        self._me = me
        self._quorum = config.stability_quorum
        # By origin, how many replicas store unstable batches. Most acks make no batch stable, and
        # this count avoids comparing all replicas for each of them.
        self._ahead_of_stable = [0] * config.replicas

    @property
    def missing_here(self) -> int:
        """The number of stable batches that this replica has yet to acknowledge."""
        pairs = zip(self.stable, self.held[self._me], strict=True)
        return sum(stable - held for stable, held in pairs if stable > held)

    def ensure_origin(self, origin: int) -> None:
        """Extend all lists to `origin`; raises RemoteProtocolError if it is too high."""
        if origin >= len(self.stable):
            if origin >= len(self.held) * MAX_RESTARTS:
                raise RemoteProtocolError(f"invalid origin {origin}")
            zeros = [0] * (origin + 1 - len(self.stable))
            for by_origin in (self.stable, self._ahead_of_stable, *self.held):
                by_origin.extend(zeros)

    def record(self, replica: ReplicaId, origin: int, sequence: int) -> None:
        """Record that a replica stores more batches of an origin: all up to `sequence`."""
        before, stable = self.held[replica][origin], self.stable[origin]
        assert sequence > before, (replica, origin, sequence, before)
        self.held[replica][origin] = sequence
        if before <= stable < sequence:
            self._ahead_of_stable[origin] += 1
            if self._ahead_of_stable[origin] >= self._quorum:
                self._update(origin)
                assert self.stable[origin] > stable, "a quorum stores the next batch"

    def record_holders(self, origin: int, held: Sequence[int]) -> None:
        """Record how many batches of an origin each of the other replicas stores."""
        self.ensure_origin(origin)
        for replica, sequence in enumerate(held):
            if replica != self._me and sequence > self.held[replica][origin]:
                self.record(replica, origin, sequence)

    def reset_replica(self, replica: ReplicaId) -> None:
        """Record that a replica has restarted and stores nothing."""
        assert replica != self._me, "a replica knows what it stores itself"
        self.held[replica] = [0] * len(self.stable)
        for origin in range(len(self.stable)):
            self._update(origin)

    def holders(self, origin: int) -> list[int]:
        """Return, for each replica, the sequence up to which it stores the batches of an origin."""
        return [of_replica[origin] for of_replica in self.held]

    def is_everywhere(self, batch: BatchId) -> bool:
        """Return whether all replicas store a batch."""
        return all(of_replica[batch.origin] >= batch.sequence for of_replica in self.held)

    def _update(self, origin: int) -> None:
        held = self.holders(origin)
        stable = self.stable[origin] = stable_up_to(held, self._quorum)
        self._ahead_of_stable[origin] = sum(sequence > stable for sequence in held)
