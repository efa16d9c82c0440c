"""What the topics of the playground's captions share: `Claim`, and the base class `Topic`.

Each subclass of `Topic` watches the `Scene` for one subject, such as elections, and makes claims
about it. The caption consists of the claims that are still true.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from actors.protocols.types import Instance, ReplicaId, View
from experiments.extras.teaching.captions import sentences
from experiments.extras.teaching.captions.scene import Scene

WAIT_MS = 15.0
"""A wait that is longer than this is an outage, not a round trip."""


class Claim(NamedTuple):
    """A sentence, and a function that returns whether it is still true of the scene."""

    text: str
    holds: Callable[[], object]
    is_notable: bool = True
    """Whether the playback pauses, so that the sentence can be read."""


class Sent(NamedTuple):
    """A message between two hosts. The clients are host -1."""

    sender: ReplicaId
    receiver: ReplicaId
    kind: str
    """The name of the message's type, such as "Prepare"."""
    view: View
    fields: Mapping[str, Any]
    arrived: float
    """The time of its arrival, in milliseconds."""


class Topic:
    """Makes claims about one subject, in the terms of the protocol's paper."""

    def __init__(self, scene: Scene) -> None:
        self.scene = scene
        self.play = scene.play
        self.templates = sentences.RAFT if scene.is_raft else sentences.PAXOS
        self._told: set[tuple[object, ...]] = set()

    def say(self, key: str, **fields: object) -> str:
        """Return the sentence with a key in `templates`, with its fields filled in."""
        return sentences.write(self.templates[key], fields)

    def claim(self, key: str, holds: Callable[[], object], **fields: object) -> Claim:
        """Return a claim whose sentence has a key in `templates`. It is shown while it `holds`."""
        return Claim(self.say(key, **fields), holds)

    def chosen(self, instance: Instance) -> Claim:
        """Return the claim that a quorum has accepted a value, and that no host knows it yet."""
        scene = self.scene
        _, cell = scene.chosen[instance]
        chosen = self.say("chosen", value=cell.value, instance=instance, view=cell.view)
        return Claim(f"{chosen} {self.say('unlearned')}", lambda: not scene.is_learned(instance))

    def once(self, *what: object) -> bool:
        """Return True only for the first call with these arguments, so that nothing is repeated."""
        is_new = what not in self._told
        self._told.add(what)
        return is_new


def host_of(address: str) -> int:
    """Return the number in an address, such as "host-2" or "r2"; -1 for the clients."""
    return int(re.sub(r"\D", "", address) or -1)
