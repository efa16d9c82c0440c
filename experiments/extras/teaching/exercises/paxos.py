"""`Paxos`, the base class of the exercises in which a student writes one part of Paxos.

The student's subclass defines some methods. A replica calls those, and otherwise does what JPaxos
does. A view is a ballot of Paxos, and has one leader: that of view 7 among 3 replicas is replica 1.
The `number` of a batch is its instance, from 0.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from actors.protocols import messages
from actors.protocols.config import CrashModel, WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.messages import Message
from actors.protocols.quorums import Majority
from actors.protocols.types import NodeId, ReplicaId, View, other_replicas
from experiments.extras.teaching.exercises import guided_log
from experiments.extras.teaching.exercises.guided_log import GuidedLog, GuidedQuorums, merge

Batches = guided_log.Batches

MESSAGES: tuple[type[Message], ...] = ()
"""The messages are those of JPaxos."""

CRASH_MODELS: tuple[CrashModel, ...] = ("crash_stop", "full")
"""A crashed replica restarts with its disk, or not at all."""


class Prepare(NamedTuple):
    """Phase 1a: a replica asks for promises, to lead `view`."""

    view: int


class Accepted(NamedTuple):
    """Phase 2b: a replica has accepted the proposal of `view` in instance `number`."""

    view: int
    number: int


class Paxos(JPaxosReplica):
    """A replica, which leads or follows.

    An exercise may override `is_quorum`, `choose` and `vote`, and may define these methods:

    - `start_view(view)`: try to lead `view`, because this replica suspects the leader
    - `on_promise(sender, view, accepted)`: handle a promise, which answers a `Prepare`
    - `on_propose(leader, view, number, batch)`: handle a proposal, which may be late
    """

    promises: dict[NodeId, Batches]
    """For the exercise to fill: the batches that each replica has reported in its promise."""
    # These subclasses of JPaxos's log and quorums call the methods of the exercise.
    _log_type = GuidedLog
    _quorums = GuidedQuorums

    def __init__(
        self,
        me: ReplicaId,
        config: WorkloadConfig,
        service: Service,
        records: Sequence[bytes] = (),
    ) -> None:
        super().__init__(me, replace(config, accept_to="leader"), service, records)
        self.me = me
        """The number of this replica, from 0."""
        self.address = NodeId("replica", me)
        self.others = other_replicas(me, config.replicas)
        """The addresses of all other replicas."""
        # Tell the log which methods the exercise defines: those of the classes below this one.
        classes = type(self).__mro__
        classes_of_exercise = classes[: classes.index(Paxos)]
        defined = {name for subclass in classes_of_exercise for name in vars(subclass)}
        assert isinstance(self.ordering, GuidedLog)
        self._guided = self.ordering.follow(self, defined)

    def is_quorum(self, replicas: int) -> bool:
        """Return whether that many replicas are a quorum, in phase 1 and in phase 2."""
        voters = (1 << replicas) - 1  # A bit mask with one bit for each of so many replicas.
        return Majority(len(self.others) + 1).can_decide(voters)

    def choose(self, promises: Iterable[Batches]) -> dict[int, bytes]:
        """Return the batches that a new leader must propose again."""
        return merge(self._guided, promises)

    def vote(self, leader: NodeId, view: int, number: int, batch: bytes) -> None:
        """Join `view`, accept a batch, and send the vote to the leader."""
        proposal = messages.Propose(view, number, batch, undecided=0)
        self._guided.vote(leader, proposal)

    # --- What the methods of an exercise may call ---

    @property
    def view(self) -> View:
        """The highest view that this replica has joined."""
        return self.ordering.view

    def join(self, view: View) -> None:
        """Promise a higher view. The promise survives restarts."""
        self._guided.observe_view(view)

    def accept(self, view: View, number: int, batch: bytes) -> None:
        """Store a batch on disk. Messages that are sent later wait until it is there."""
        self._guided.accept(number, view, batch)

    def send(self, to: NodeId, message: Accepted) -> None:
        """Send a message to a replica."""
        self._out.send(to, messages.Accept(*message))

    def send_all(self, message: Prepare) -> None:
        """Send a message to all replicas, this one included."""
        self._guided.request_promises(message.view, self._now)

    def lead(self, batches: Mapping[int, bytes]) -> None:
        """Lead the current view. First propose `batches` again, with no-ops in their gaps."""
        self._guided.lead(batches, self._now)
