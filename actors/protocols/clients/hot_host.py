"""Spreads clients unevenly, so that one *hot host* serves `hot_host_fraction` of them.

Clients take turns at that host, as behind a skewed load balancer. If each kept its host, the
closed-loop clients of the other hosts would send more, and make up for the imbalance.
"""

import math

import numpy as np
from numpy.typing import ArrayLike, NDArray

from actors.protocols.config import WorkloadConfig

_STEP = (math.sqrt(5) - 1) / 2
"""The fractional parts of the multiples of the golden ratio fill [0, 1) most evenly."""


def has_hot_host(config: WorkloadConfig) -> bool:
    """Return whether the clients that choose their host prefer the first one that is up."""
    has_choice = config.replicas - len(config.down_hosts) > 1 and config.group_count == 1
    return has_choice and config.hot_host_fraction > 0


def uses_hot_host(fraction: float, clients: ArrayLike, sequences: ArrayLike) -> NDArray[np.bool_]:
    """Return whether each client sends its request with this sequence number to the hot host."""
    is_hot: NDArray[np.bool_] = np.less(
        np.add(clients, sequences, dtype=float) * _STEP % 1, fraction
    )
    return is_hot
