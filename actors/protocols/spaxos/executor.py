"""Executes the batches of S-Paxos, where one instance of the log orders the ids of many batches."""

import msgspec

from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.spaxos.batch_ids import SequenceSet
from actors.protocols.spaxos.dissemination import Dissemination
from actors.protocols.types import RemoteProtocolError


class BatchExecutor(Executor):
    """An executor whose snapshots include the ids of the executed batches.

    A snapshot may be taken in the middle of an instance. The ids then show which of its batches are
    executed.
    """

    def __init__(self, service: Service, clients: int, dissemination: Dissemination) -> None:
        super().__init__(service, clients)
        self._dissemination = dissemination

    def snapshot(self) -> bytes:
        """Return the state, and which batches are executed."""
        executed = [sequences.to_ranges() for sequences in self._dissemination.executed_by_origin()]
        # Drop the last origins if nothing of them is executed. Replicas may know more or fewer of
        # these, but must take equal snapshots after equal batches.
        while executed and executed[-1] == (0, []):
            executed.pop()
        return msgspec.msgpack.encode((super().snapshot(), executed))

    def restore(self, snapshot: bytes) -> None:
        """Replace the state by a snapshot; raises RemoteProtocolError if it is invalid."""
        try:
            state, executed = msgspec.msgpack.decode(
                snapshot, type=tuple[bytes, list[tuple[int, list[int]]]]
            )
        except msgspec.DecodeError as error:
            raise RemoteProtocolError(f"not a snapshot: {error}") from error
        self._dissemination.restore([SequenceSet.from_ranges(*ranges) for ranges in executed])
        super().restore(state)
