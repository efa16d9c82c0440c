"""What all parts of a replicated log have in common.

The log of one replica consists of parts, such as its consensus rules, its catch-up and its failure
detector. They share one `Context`, which the base class `Part` unpacks into attributes.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from actors.protocols.config import Config
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.peers import Peers
from actors.protocols.node import EffectBuffer
from actors.protocols.quorums import Quorums
from actors.protocols.types import ReplicaId, other_replicas

Handlers = dict[type, Callable[[ReplicaId, Any, float], None]]
"""For each type of message, the method that gets its sender, the message and the time."""


class Context(NamedTuple):
    """One replica's settings, its table of peers, and where its messages and records go."""

    config: Config
    peers: Peers
    quorums: Quorums
    journal: DurableState
    out: EffectBuffer


class Part:
    """A part of a replicated log, with the context at hand."""

    def __init__(self, context: Context) -> None:
        self._config, self._peers, self._quorums, self._journal, self._out = context
        self._me, self._replicas = context.peers.me, context.config.replicas
        self._others = other_replicas(self._me, self._replicas)
