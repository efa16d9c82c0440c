"""How the checker holds replicas to a specification.

A monitor records the steps of all replicas while a case runs. Afterwards its rules judge these
steps, one by one. `specifications` has the monitor for each value of `Protocol.specification`.
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, Protocol

from actors.protocols.config import WorkloadConfig
from actors.protocols.quorums import Quorums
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
    """A leader proposes a batch for the first time in its view.

    `holders` are replicas that store the batch or have executed it, at most as many as stability
    needs.
    """

    at_s: float
    leader: ReplicaId
    instance: Instance
    batch: BatchId
    holders: tuple[ReplicaId, ...]


class Rules(Protocol):
    """A specification: the state that the steps of all replicas lead to."""

    def broken_by(self, replica: ReplicaId, step: Any, at_s: float = 0.0, /) -> str:
        """Take a step of a replica. Return what it does wrong, or nothing."""


class Monitor:
    """Records nothing and has no rules. `clock` returns the simulated time in seconds."""

    def __init__(self, config: WorkloadConfig, clock: Callable[[], float]) -> None:
        self.steps: list[LogStep] = []
        """What the replicas have done, in order. Steps that a crash undoes are left out."""
        self.proposals: list[Proposal] = []
        """Only if the log orders the ids of batches."""
        quorums = quorums_of(config)
        in_regions = getattr(quorums, "in_regions", None)
        self.quorums: Quorums = in_regions(config) if config.regions and in_regions else quorums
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
        """Begin to record a new incarnation of a replica. Return the observer of its effects.

        `has_restored` returns whether it has installed a snapshot.
        """
        return None

    def all_steps(self) -> Sequence[LogStep]:
        """Return the steps so far, including those that only the present state reveals."""
        return list(self.steps)

    def rules(self) -> Rules | None:
        """Return the specification in its initial state."""
        return None
