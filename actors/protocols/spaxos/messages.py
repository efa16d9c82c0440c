"""The messages of S-Paxos and of protocols that disseminate batches in the same way.

`origin` and `sequence` are the id of a batch. A `tag` identifies a type on the wire.
"""

from actors.protocols.messages import Message
from actors.protocols.types import ReplicaId


class BatchPayload(Message, frozen=True, tag=20):
    """From a coordinator or a replica to replicas: the requests of (`origin`, `sequence`)."""

    origin: ReplicaId
    sequence: int
    requests: bytes


class BatchAck(Message, frozen=True, tag=21):
    """The replica stores all batches of each origin up to `held[origin]`.

    `epochs` has the incarnation number of each replica, as far as the sender knows it. It shows the
    receiver who has restarted and lost its batches, and is empty unless the crash model is `epoch`.
    """

    held: list[int]
    epochs: list[int]


class BatchQuery(Message, frozen=True, tag=22):
    """Requests the batches `sequences` of `origin`."""

    origin: ReplicaId
    sequences: list[int]


# --- Between a host's replica and its coordinator (S-Paxos) -------------------------------------


class BatchStatus(Message, frozen=True, tag=30):
    """To the coordinator of the host: replica r stores all batches of `origin` up to `held[r]`."""

    origin: int
    held: list[int]


class BatchReplies(Message, frozen=True, tag=31):
    """To the coordinator of the host: the replies to requests of its batches."""

    replies: bytes


class ReplyQuery(Message, frozen=True, tag=32):
    """To the replica of the host: clients have retransmitted these `requests` (without commands).

    The replica sends the replies to those that it has executed.
    """

    requests: bytes


MESSAGES = BatchPayload, BatchAck, BatchQuery, BatchStatus, BatchReplies, ReplyQuery
