"""The page of wire messages, from their classes."""

from collections.abc import Iterator, Sequence

from actors.protocols.messages import GROUP_MESSAGES, SHARED_MESSAGES, Message
from actors.protocols.registry import PROTOCOLS
from docs.generator.markdown import code, facts, prose

_INTRODUCTION = """\
A message is a msgpack array of its tag and fields, in the order shown. Messages travel between
replicas unless noted. Custom protocols use tags of 90 and above. Our `Propose` is Lamport's
*accept*, and our `Accept` is his *accepted*."""


def page() -> Iterator[str]:
    """Yield each message with its tag and its fields, and the protocols that use it."""
    users: dict[type[Message], list[str]] = {}
    for name, protocol in PROTOCOLS.built_in().items():
        for kind in protocol.messages:
            users.setdefault(kind, []).append(name)
    sections: dict[str, Sequence[type[Message]]] = {
        "Shared by all protocols": SHARED_MESSAGES,
        "Of single protocols": sorted(users, key=lambda kind: kind.__struct_config__.tag or 0),
        "With several groups": GROUP_MESSAGES,
    }
    yield "# Messages"
    yield _INTRODUCTION
    for title, kinds in sections.items():
        yield f"## {title}"
        for kind in kinds:
            yield f"### `{kind.__name__}`"
            yield prose(kind.__doc__)
            tag, fields = str(kind.__struct_config__.tag), code(*kind.__struct_fields__)
            yield facts(tag=tag, fields=fields, protocols=code(*users.get(kind, ())))
