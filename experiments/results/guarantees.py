"""What a protocol with its groups guarantees, and what it gives up against another."""

from typing import NamedTuple

from actors.plugins.spelling import counted
from actors.protocols.config import Config
from actors.protocols.registry import PROTOCOLS, quorums_of
from experiments.results.limits import Row
from experiments.results.variants import Variant, variant_of


class Guarantees(NamedTuple):
    """The guarantees in which designs differ."""

    crashes_tolerated: int
    """How many hosts may crash, whichever they are, without stalling any request."""
    total_order: bool
    """Whether all requests are in one log."""


def guarantees(point: Row) -> Guarantees:
    """Return the guarantees of a run or a point."""
    PROTOCOLS.shipped()  # `quorums_of` imports nothing.
    config = Config(**Variant.named(variant_of(point))._asdict(), replicas=int(point["replicas"]))
    return Guarantees(quorums_of(config).crashes_tolerated, config.group_count == 1)


def given_up(point: Row, other: Row) -> str:
    """Return what a point lacks of the guarantees of another, to follow its name; "" if nothing."""
    (crashes, has_order), (more, had_order) = guarantees(point), guarantees(other)
    fewer = f"tolerates {counted(crashes, 'crash', 'crashes')} instead of {more}"
    lost = [fewer * (crashes < more), "keeps no total order" * (had_order and not has_order)]
    return " and ".join(filter(None, lost))
