"""A simulated network with delay, loss, duplication, reordering, partitions and slow links.

Each message draws its own delay, so messages overtake each other. Some links keep the order, as a
TCP connection does. `Network` holds the faults, which may be changed while the simulator runs. A
`NetworkPath` draws the fate of each message on one link.
"""

import math
import random
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Literal

from actors.protocols.messages import Message
from actors.protocols.types import NodeId

DelayShape = Literal["uniform", "exponential", "long_tailed"]
TAIL_MAX = 100.0
"""The longest "long_tailed" delay, in multiples of the range between the two bounds."""

Pair = tuple[NodeId, NodeId]

Filter = Callable[[Pair, Message, Sequence[float]], Sequence[float]]
"""Gets a link, a message and the delay of each of its copies, and returns other delays."""


# Each maps a uniform draw from [0, 1) to its distribution. The formulas come from
# `random.expovariate` and `random.paretovariate`, without the calls.
_SHAPES: dict[DelayShape, Callable[[float], float]] = {
    "uniform": lambda uniform: uniform,
    "exponential": lambda uniform: -math.log(1.0 - uniform),
    # Pareto with shape 1.2, shifted to begin at 0: mostly below 1, sometimes `TAIL_MAX`.
    "long_tailed": lambda uniform: min((1.0 - uniform) ** (-1.0 / 1.2) - 1.0, TAIL_MAX),
}


@dataclass
class Network:
    """Faults and delays between hosts. Times are in seconds, probabilities from 0 to 1.

    A delay lies between `delay_min_s` and `delay_max_s` if drawn uniformly. With "exponential" the
    maximum is the mean, and with "long_tailed" a few delays are many times longer. With equal
    bounds every delay is the same.
    """

    delay_min_s: float = 0.000_1
    delay_max_s: float = 0.000_5
    delay_shape: DelayShape = "uniform"
    loss: float = 0.0
    duplication: float = 0.0
    reordering: float = 0.0
    """Probability that a message is delayed by up to `held_back_max_s`. Others overtake it."""
    held_back_max_s: float = 0.05
    in_order: float = 0.0
    """Probability that one direction of a link keeps the order of its messages."""
    delivery_after_restart: float = 0.0
    """Probability that a message to a crashed node reaches its next incarnation."""
    coalesced_delivery: float = 0.0
    """Probability that a node receives the next message before it responds to this one."""
    back_pressure: bool = True
    """Whether messages from clients wait while a node does not read from them."""
    cut: set[Pair] = field(default_factory=set)
    """Pairs (sender, receiver) whose messages are lost."""
    slowed_s: dict[Pair, float] = field(default_factory=dict)
    """Additional delay by pair (sender, receiver)."""
    filters: list[Filter] = field(default_factory=list)
    """Each message between two hosts passes them in turn."""

    def partition(
        self, one: Iterable[NodeId], other: Iterable[NodeId], *, one_way: bool = False
    ) -> None:
        """Cut all links between two groups, or only those from the first to the second."""
        forward_links = set(product(one, other))
        self.cut |= forward_links
        if not one_way:
            self.cut |= {(receiver, sender) for sender, receiver in forward_links}

    def slow(self, senders: Iterable[NodeId], receivers: Iterable[NodeId], by_s: float) -> None:
        """Delay messages from one group to another."""
        self.slowed_s.update(dict.fromkeys(product(senders, receivers), by_s))

    def reconnect(self) -> None:
        """Remove all partitions and additional delays. Probabilities stay."""
        self.cut.clear()
        self.slowed_s.clear()

    def heal(self) -> None:
        """Remove all faults. From now on each message arrives once."""
        self.reconnect()
        self.filters.clear()
        self.loss = self.duplication = self.reordering = 0.0


class NetworkPath:
    """One direction of the link between two nodes of different hosts."""

    def __init__(self, pair: Pair, network: Network, rng: random.Random) -> None:
        self._pair = pair
        self._network = network
        self._random = rng.random
        self._shape = _SHAPES[network.delay_shape]
        self._keeps_order = network.in_order > 0 and rng.random() < network.in_order
        self._last_arrival = 0.0

    def delays_s(self, now: float) -> Sequence[float]:
        """Return the delay of each copy of a message sent now: none, one or two."""
        network = self._network
        if network.cut and self._pair in network.cut:
            return ()
        if network.loss and self._random() < network.loss:
            return ()
        if network.duplication and self._random() < network.duplication:
            return self._delay_s(now), self._delay_s(now)
        return (self._delay_s(now),)

    def _delay_s(self, now: float) -> float:
        network = self._network
        low = network.delay_min_s
        delay_s = low + (network.delay_max_s - low) * self._shape(self._random())
        if network.slowed_s:
            delay_s += network.slowed_s.get(self._pair, 0.0)
        if self._keeps_order:
            self._last_arrival = max(self._last_arrival, now + delay_s)
            return self._last_arrival - now
        if network.reordering and self._random() < network.reordering:
            delay_s += network.held_back_max_s * self._random()
        return delay_s
