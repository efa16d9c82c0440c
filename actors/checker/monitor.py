"""The interface by which the checker tests each step of a replica against a specification.

While a simulated run goes on, a `Monitor` records the steps of all replicas, such as promises and
votes. Afterwards its `Rules` judge these steps, one by one. The base class here serves protocols
without a specification. The module `specifications` lists the subclasses for Paxos, Raft and
Mencius.
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, Protocol

from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import ReplicaNode, quorums_of
from actors.protocols.types import BatchId, Instance, ReplicaId
from actors.simulation.process import DrainObserver, Process


class LogStep(NamedTuple):
    """A replica takes a step: for example, it promises a view, or accepts a value."""

    at_s: float
    host: ReplicaId
    record: Any
    """A record of its journal, a message, or whatever else the rules understand."""


class Proposal(NamedTuple):
    """A leader proposes the id of a batch for the first time in its view, as in S-Paxos.

    `holders` are replicas that store the batch or have executed it. A majority must, so the list
    ends once it has that many.
    """

    at_s: float
    leader: ReplicaId
    instance: Instance
    batch: BatchId
    holders: tuple[ReplicaId, ...]


class Rules(Protocol):
    """A specification: the state that the steps of all replicas lead to."""

    def broken_by(self, replica: ReplicaId, step: Any, at_s: float = 0.0, /) -> str:
        """Apply a step of a replica. Return the rule that it breaks, or an empty string."""


class Monitor:
    """Records nothing and has no rules. `clock` returns the simulated time in seconds."""

    def __init__(self, config: WorkloadConfig, clock: Callable[[], float]) -> None:
        self.steps: list[LogStep] = []
        """What the replicas have done, in order. Steps that a crash undoes are left out."""
        self.proposals: list[Proposal] = []
        """The proposed batches. It stays empty unless the log orders the ids of batches."""
        self.quorums = quorums_of(config)
        """The quorums that the protocol declares."""
        self._config = config
        self._clock = clock

    def watch(
        self,
        host: ReplicaId,  # noqa: ARG002 - for subclasses.
        replica: ReplicaNode,  # noqa: ARG002
        process: Process,  # noqa: ARG002
        has_restored: Callable[[], bool],  # noqa: ARG002
    ) -> DrainObserver | None:
        """Begin to record a replica that has just started or restarted.

        Return a function that the simulator calls with the replica's effects, such as the messages
        that it sends, or None. `has_restored` returns whether the replica has installed a snapshot.
        """
        return None

    def all_steps(self) -> Sequence[LogStep]:
        """Return the steps so far, including those that only the present state reveals."""
        return list(self.steps)

    def rules(self) -> Rules | None:
        """Return the specification in its initial state."""
        return None
