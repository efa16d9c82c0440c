"""The service of the S-Paxos paper: it ignores requests and replies with eight zero bytes."""

from functools import lru_cache

import numpy as np

from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import ByteStringArray, U32s
from actors.protocols.types import RemoteProtocolError
from actors.services.registry import ServiceDefinition

REPLY_BYTES = 8


class NullService:
    """A state machine without any state."""

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        """Return `REPLY_BYTES` zero bytes for each command."""
        return _zero_strings(commands.count, REPLY_BYTES)

    def snapshot(self) -> bytes:
        """Return nothing: there is no state."""
        return b""

    def restore(self, snapshot: bytes) -> None:
        """Accept the empty snapshot; raise RemoteProtocolError for any other."""
        if snapshot:
            raise RemoteProtocolError(f"snapshot of {len(snapshot)} bytes for the null service")


class NullWorkload:
    """Sends `request_bytes` zero bytes in each request."""

    def __init__(self, config: WorkloadConfig) -> None:
        self._request_bytes = config.request_bytes

    def commands(self, clients: U32s, sequences: U32s) -> ByteStringArray:  # noqa: ARG002 - all are equal.
        """Return a command for each client."""
        return _zero_strings(len(clients), self._request_bytes)


def _zero_strings(count: int, size: int) -> ByteStringArray:
    """Return `count` byte strings of `size` zeros each."""
    if count == 1:
        return _single_zero_string(size)
    return ByteStringArray(count, size, None, np.zeros(count * size, np.uint8))


@lru_cache(maxsize=2)  # A command and a reply.
def _single_zero_string(size: int) -> ByteStringArray:
    return ByteStringArray(1, size, None, np.frombuffer(bytes(size), np.uint8))


SERVICE = ServiceDefinition(
    name="null",
    description="does no work and replies with 8 bytes, to measure the protocol alone",
    service=NullService,
    workload=NullWorkload,
)
