"""The guarantees of a design, and which it gives up against a baseline.

They depend on the protocol and its groups. Several groups keep no total order, and small ones
tolerate fewer crashes.
"""

from typing import NamedTuple

from actors.notation.formatting import counted
from actors.protocols.config import Config
from actors.protocols.registry import PROTOCOLS, quorums_of
from experiments.schema.rows import RunOrPoint
from experiments.schema.variants import Variant, variant_of


class Guarantees(NamedTuple):
    """The guarantees in which designs differ."""

    crashes_tolerated: int
    """How many hosts may crash, whichever they are, without stalling any request."""
    total_order: bool
    """Whether all requests are in one log."""

    @classmethod
    def of(cls, variant: Variant, replicas: int) -> Guarantees:
        """Return what a protocol with its groups guarantees on `replicas` hosts."""
        PROTOCOLS.built_in()  # This imports the protocols, which `quorums_of` does not.
        config = Config(**variant._asdict(), replicas=replicas)
        return cls(quorums_of(config).crashes_tolerated, config.group_count == 1)


def guarantees(row: RunOrPoint) -> Guarantees:
    """Return the guarantees of a run or a point."""
    return Guarantees.of(Variant.named(variant_of(row)), int(row["replicas"]))


class Loss(NamedTuple):
    """The guarantees that a design gives up against a baseline. Falsy if there are none."""

    design: Guarantees
    baseline: Guarantees

    @property
    def tolerates_fewer_crashes(self) -> bool:
        """Whether the design tolerates fewer crashes than the baseline."""
        return self.design.crashes_tolerated < self.baseline.crashes_tolerated

    @property
    def loses_total_order(self) -> bool:
        """Whether only the baseline has all requests in one log."""
        return self.baseline.total_order and not self.design.total_order

    def __bool__(self) -> bool:
        return self.tolerates_fewer_crashes or self.loses_total_order

    @property
    def text(self) -> str:
        """The lost guarantees, to follow the name of the design; empty if there are none."""
        clauses = []
        if self.tolerates_fewer_crashes:
            crashes = counted(self.design.crashes_tolerated, "crash", "crashes")
            clauses.append(f"tolerates {crashes} instead of {self.baseline.crashes_tolerated}")
        if self.loses_total_order:
            clauses.append("keeps no total order")
        return " and ".join(clauses)
