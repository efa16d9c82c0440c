"""The options of Raft's elections, which `raft`, `pigraft` and `sraft` share."""

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from actors.protocols.config import Config
from actors.protocols.registry import parse_options, select_options
from actors.protocols.types import Term

ElectionRule = Annotated[
    Literal["published", "helped"],
    Meta(
        description="randomized election timeouts, as in the dissertation (published), or "
        "round-robin elections in which voters send the candidate its missing "
        "entries (helped)"
    ),
]
TimeoutSpread = Annotated[
    float,
    Meta(
        ge=0,
        le=100,
        description="range of the random election timeout above suspect_timeout_ms, as a multiple "
        "of it (elections=published)",
    ),
]


class RaftOptions(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The settings of Raft."""

    elections: ElectionRule = "published"
    timeout_spread: TimeoutSpread = 1.0


def options_of(config: Config) -> RaftOptions:
    """Return Raft's options. The protocol may have more."""
    return parse_options(select_options(config.protocol_options, RaftOptions), RaftOptions)


def name_term(_config: Config, term: Term) -> str:
    """Return what users call a view of Raft."""
    return f"term {term}"
