"""The interfaces of a replicated service and of its workload."""

from typing import Protocol, TypeGuard, runtime_checkable

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.accesses import Accesses, Numbers
from actors.protocols.request_batch import Bytes, ByteStringArray, U32s


class Service(Protocol):
    """A deterministic state machine: the same command sequence gives the same replies."""

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        """Execute the commands in order; return one reply for each.

        Return an error reply for an invalid command. Never raise. The commands are read-only, and
        may be kept. The next call may reuse the buffer of the replies.
        """

    def snapshot(self) -> bytes:
        """Return the whole state. Equal states may give different bytes."""

    def restore(self, snapshot: bytes) -> None:
        """Replace the state with a snapshot."""


def has_canonical_snapshots(service: Service) -> bool:
    """Return whether a service declares that its snapshots may be compared byte by byte.

    A pickled set, for example, differs between correct replicas.
    """
    return bool(getattr(service, "has_canonical_snapshots", False))


@runtime_checkable
class ReadableService(Service, Protocol):
    """A service with read-only commands, which need no ordering."""

    def read(self, commands: ByteStringArray) -> ByteStringArray:
        """Return one reply for each command, an error reply if it would change the state."""


class Workload(Protocol):
    """Generates the commands that clients send."""

    def commands(self, clients: U32s, sequences: U32s) -> ByteStringArray:
        """Return the command of each (client, sequence), the same one on each call."""


@runtime_checkable
class ReadableWorkload(Workload, Protocol):
    """The workload of a `ReadableService`."""

    def reads(self, commands: ByteStringArray) -> NDArray[np.bool_]:
        """Return which of the commands are read-only."""


class KeyedWorkload(Workload, Protocol):
    """A workload whose requests each access one key, so that groups can split the keys."""

    def keys(self, clients: U32s, sequences: U32s) -> Numbers:
        """Return the key of each (client, sequence)."""


def is_keyed(workload: Workload) -> TypeGuard[KeyedWorkload]:
    """Return whether a workload has the method `keys`. It may use that name for their number."""
    return callable(getattr(workload, "keys", None))


REPLY_PREFIX_BYTES = 9
"""How much of each reply a `CheckedWorkload` needs."""


@runtime_checkable
class CheckedWorkload(Workload, Protocol):
    """A workload that knows what its requests read and write, so that replies can be checked."""

    def accesses(self, clients: U32s, sequences: U32s, replies: Bytes) -> Accesses:
        """Return what each (client, sequence) has read and written.

        `replies` are the first bytes of the replies, shape (requests, REPLY_PREFIX_BYTES).
        """


@runtime_checkable
class ReadBackWorkload(CheckedWorkload, Protocol):
    """A checked workload whose keys are read after the load, so that lost writes are found."""

    def read_back(self) -> CheckedWorkload:
        """Return the workload in which each (client, sequence) reads the key that it has here."""


OUTCOMES = ("load", "write", "read", "missed read")
"""What requests do: fill the store before the workload begins, write, read, or find nothing."""


@runtime_checkable
class ClassifiedWorkload(CheckedWorkload, Protocol):
    """A checked workload whose read and write latencies are reported separately."""

    def outcomes(self, clients: U32s, sequences: U32s, replies: Bytes) -> Bytes:
        """Return the index in `OUTCOMES` of each (client, sequence). `replies` as in `accesses`."""
