"""The messages of Mencius, in which n hosts take turns in one log.

`first` and `end` are the bounds of a range (see `turns`). `undecided` is the sender's first
undecided instance. A `tag` identifies a type on the wire, and a `caption` describes a message in
the playground.
"""

from typing import ClassVar

from actors.protocols.messages import Accepted, Message
from actors.protocols.types import Instance

Ballot = int
"""An owner suggests in ballot 0. A higher ballot b belongs to the revoker b mod n."""

Range = tuple[Instance, Instance]
"""`first` and `end`."""


class Suggest(Message, frozen=True, tag=60):
    """Phase 2a in ballot 0: an owner proposes `value` in its own `instance`, and votes for it.

    It has skipped its instances from `skipped_from` up to this one.
    """

    caption: ClassVar[str] = "suggests {value} in its instance {instance}"

    instance: Instance
    value: bytes
    skipped_from: Instance
    undecided: Instance


class SuggestOk(Message, frozen=True, tag=61):
    """Phase 2b: a replica accepts the suggestion, and skips its own unused instances below it.

    It has skipped its instances from `skipped_from` up to `instance`.
    """

    caption: ClassVar[str] = "accepts the suggestion in instance {instance}"

    instance: Instance
    skipped_from: Instance
    undecided: Instance


class Learn(Message, frozen=True, tag=62):
    """An owner has counted a quorum of votes, so its suggestion is chosen."""

    caption: ClassVar[str] = "announces that instance {instance} is chosen"

    instance: Instance


class Skip(Message, frozen=True, tag=63):
    """The instances in `ranges` hold no-ops. No votes are needed: only owners propose requests.

    The sender knows of instances up to `log_end`, so the receiver skips its unused ones below that.
    """

    caption: ClassVar[str] = "announces skipped instances below {log_end}"

    ranges: list[Range]
    log_end: Instance
    undecided: Instance


# --- Revocation ---------------------------------------------------------------------------------


class Revoke(Message, frozen=True, tag=64):
    """Phase 1a: a revoker requests promises for the instances of an owner that seems to be down."""

    caption: ClassVar[str] = "starts to revoke the owner of instance {first}, up to {end}"

    ballot: Ballot
    first: Instance
    end: Instance


class AcceptedNoOps(Message, frozen=True):
    """Part of a `RevokeOk`: the replica has accepted the no-op in a range."""

    ballot: Ballot
    first: Instance
    end: Instance


class RevokeOk(Message, frozen=True, tag=65):
    """Phase 1b: a replica promises `ballot`, and sends its votes in the owner's instances.

    They are complete from `undecided` up to `end`, which is less than requested if no more fit.
    """

    caption: ClassVar[str] = "promises ballot {ballot} to the revoker"

    ballot: Ballot
    end: Instance
    accepted: list[Accepted]
    no_ops: list[AcceptedNoOps]
    undecided: Instance


class Fill(Message, frozen=True, tag=66):
    """Phase 2a: a revoker proposes no-ops, but keeps the suggestions that may have been chosen."""

    caption: ClassVar[str] = "proposes to fill the owner's instances from {first} to {end}"

    ballot: Ballot
    first: Instance
    end: Instance
    kept: list[Accepted]


class FillOk(Message, frozen=True, tag=67):
    """Phase 2b: a replica has accepted the `Fill` of `ballot` that ends at `end`."""

    ballot: Ballot
    end: Instance


class Filled(Fill, frozen=True, tag=68):
    """A quorum has accepted the revoker's proposal, so nobody waits for these instances."""

    caption: ClassVar[str] = "announces that the instances from {first} to {end} are revoked"


class Refuse(Message, frozen=True, tag=69):
    """The replica has promised a higher `ballot` for the instances of an owner up to `end`."""

    caption: ClassVar[str] = "refuses, because it has promised ballot {ballot}"

    ballot: Ballot
    end: Instance


MESSAGES = (Suggest, SuggestOk, Learn, Skip, Revoke, RevokeOk, Fill, FillOk, Filled, Refuse)
