"""Basic types and errors of the protocols."""

import traceback
from functools import cache
from typing import Literal, NamedTuple

View = int
"""Number of a view: a ballot in Paxos, whose leader is replica v mod n, or a term in Raft."""

Term = View

Instance = int
"""Position in the replicated log, from 0: a slot in Paxos, an index in Raft."""

ReplicaId = int
"""Number of a replica and of its host, from 0 to n - 1."""

Role = Literal["replica", "coordinator", "client_actor"]


class NodeId(NamedTuple):
    """Address of a node: its role, and its number within that role."""

    role: Role
    number: int

    def __str__(self) -> str:
        return f"{self.role}-{self.number}"


class BatchId(NamedTuple):
    """Id of an S-Paxos batch: its origin, and its sequence from 1.

    The origin identifies the incarnation of a coordinator, see `origin_of`. A new incarnation does
    not know which sequences the former one has used.
    """

    origin: int
    sequence: int


MAX_RESTARTS = 256
"""The largest number of incarnations of a coordinator."""


def origin_of(host: ReplicaId, incarnation: int, replicas: int) -> int:
    """Return the origin of the batches of a coordinator in an incarnation, from 1.

    Without restarts, origins equal hosts.
    """
    return host + replicas * (incarnation - 1)


def host_of_origin(origin: int, replicas: int) -> ReplicaId:
    """Return the host of the coordinator with this origin."""
    return origin % replicas


def leader_of(view: View, replicas: int) -> ReplicaId:
    """Return the owner of a ballot among `replicas` replicas."""
    return view % replicas


def other_replicas(me: ReplicaId, replicas: int) -> tuple[NodeId, ...]:
    """Return the addresses of all replicas but `me`."""
    return tuple(NodeId("replica", number) for number in range(replicas) if number != me)


def is_member(address: NodeId, replicas: int) -> bool:
    """Return whether `address` is a replica or coordinator of a system of `replicas` hosts."""
    return address.role != "client_actor" and 0 <= address.number < replicas


def neighbour_of(address: NodeId) -> NodeId | None:
    """Return the other node of a host: a replica's coordinator, or a coordinator's replica."""
    if address.role == "client_actor":
        return None
    return NodeId("coordinator" if address.role == "replica" else "replica", address.number)


@cache  # Modelled hosts ask for each message.
def is_host_local(one: NodeId, other: NodeId) -> bool:
    """Return whether two nodes share a host."""
    return other == neighbour_of(one)


class ProtocolError(Exception):
    """A violation of the protocol."""


class RemoteProtocolError(ProtocolError):
    """A peer has sent an invalid message. The host disconnects it."""


class LocalProtocolError(ProtocolError):
    """The caller has violated the contract of a node."""


class RestartError(Exception):
    """A crashed node cannot restart from its records, or must not."""


def format_error(error: BaseException) -> str:
    """Return the type and the message of an exception in one line."""
    return " ".join(f"{type(error).__name__}: {error}".split()).removesuffix(":")


def describe_error(error: BaseException, file: str = "") -> str:
    """Return an exception in one line, with the place in the code that raised it.

    If the traceback passes a file with the name `file`, the place is the last one in that file.
    """
    places = traceback.extract_tb(error.__traceback__)
    places_in_file = [
        frame for frame in places if file and frame.filename.rpartition("/")[2] == file
    ]
    place = (places_in_file or places)[-1]
    name = place.filename.rpartition("/")[2]
    return f"{format_error(error)} ({name}:{place.lineno}, in {place.name})"
