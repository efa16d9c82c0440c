"""Hypothesis strategies for every message that nodes may send."""

import msgspec
from hypothesis import strategies as st

from actors.protocols.mencius.messages import AcceptedNoOps, Range
from actors.protocols.messages import SHARED_MESSAGES, Accepted, AppendEntries, Propose
from actors.protocols.registry import PROTOCOLS

integers = st.integers(-(1 << 63), (1 << 64) - 1)
"""All integers that msgpack can encode."""


def struct(kind: type[msgspec.Struct]) -> st.SearchStrategy[msgspec.Struct]:
    """Return a strategy for one type of message, from the types of its fields."""
    return st.builds(kind, **{f.name: of_type[f.type] for f in msgspec.structs.fields(kind)})


of_type: dict[object, st.SearchStrategy] = {
    bool: st.booleans(),
    int: integers,
    float: st.floats(allow_nan=False),
    int | None: st.none() | integers,
    tuple[int, int] | None: st.none() | st.tuples(integers, integers),
    bytes: st.binary(),
    list[int]: st.lists(integers),
    list[bytes]: st.lists(st.binary()),
}
of_type[list[Accepted]] = st.lists(struct(Accepted))
of_type[list[AcceptedNoOps]] = st.lists(struct(AcceptedNoOps))
of_type[list[Range]] = st.lists(st.tuples(integers, integers))
of_type[Propose] = struct(Propose)
of_type[AppendEntries] = struct(AppendEntries)

OWN_MESSAGES = sorted(
    {kind for protocol in PROTOCOLS.built_in().values() for kind in protocol.messages},
    key=lambda kind: kind.__name__,
)
"""The message types that only some protocols use."""
MESSAGE_TYPES = (*SHARED_MESSAGES, *OWN_MESSAGES)
messages = st.one_of([struct(kind) for kind in MESSAGE_TYPES])
