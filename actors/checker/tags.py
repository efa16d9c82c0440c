"""Tags each command with its request, so that the checker recognizes it when it is executed."""

import struct
from collections.abc import Iterable, Sequence
from typing import NamedTuple, cast

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.service import ReadableWorkload, Workload, is_keyed
from actors.protocols.request_batch import U32, ByteStringArray, U32s

_TAG = struct.Struct("<II")
DRAWN_AHEAD = 16
"""How many commands of a client are generated at once."""


class Request(NamedTuple):
    """Identifies a request."""

    client: int
    sequence: int

    def __str__(self) -> str:
        return f"request {self.sequence} of client {self.client}"


def tag_command(request: Request, command: bytes) -> bytes:
    """Return the command with its tag in front: client u32, sequence u32."""
    return _TAG.pack(*request) + command


def request_of(command: bytes) -> Request:
    """Return the request in the tag of a command. Missing bytes count as 0."""
    if len(command) < _TAG.size:
        command = command.ljust(_TAG.size, b"\0")
    return Request._make(_TAG.unpack_from(command))


def untag_command(command: bytes) -> bytes:
    """Return a tagged command without its tag."""
    return command[_TAG.size :]


def untagged(commands: Iterable[bytes]) -> ByteStringArray:
    """Return tagged commands without their tags, as a service takes them."""
    return ByteStringArray.from_bytes_list([*map(untag_command, commands)])


class TaggedWorkload:
    """A workload whose commands contain their request.

    Commands are generated ahead, because a simulation requests few at a time.
    """

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        if is_keyed(workload):
            self.keys = workload.keys
        self._drawn: dict[Request, bytes] = {}

    def commands(self, clients: U32s, sequences: U32s) -> ByteStringArray:
        """Return the tagged command of each (client, sequence)."""
        requests = [*map(Request, clients.tolist(), sequences.tolist(), strict=True)]
        if missing := [request for request in requests if request not in self._drawn]:
            self._draw(missing)
        return ByteStringArray.from_bytes_list([self._drawn[request] for request in requests])

    def reads(self, commands: ByteStringArray) -> NDArray[np.bool_]:
        """Return which of the tagged commands change nothing."""
        return cast(ReadableWorkload, self._workload).reads(untagged(commands.values()))

    def _draw(self, requests: Sequence[Request]) -> None:
        """Generate the commands of requests and the next commands of their clients."""
        drawn = [
            Request(client, sequence)
            for client, first in requests
            for sequence in range(first, first + DRAWN_AHEAD)
        ]
        clients, sequences = np.array([*zip(*drawn, strict=True)], U32)
        commands = self._workload.commands(clients, sequences).values()
        for request, command in zip(drawn, commands, strict=True):
            self._drawn[request] = tag_command(request, command)
