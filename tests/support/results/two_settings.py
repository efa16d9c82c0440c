"""Synthetic sweeps of the protocol, the hosts and the request size."""

from collections.abc import Sequence
from typing import Any

import pandas as pd

from tests.support.sweeps import at_equal_load, sweep_of

GAINS = {(3, 100): 1.0, (3, 1000): 2.0, (5, 100): 0.5, (5, 1000): 4.0}
"""The throughput of S-Paxos relative to JPaxos, by hosts and request size. PigPaxos has half."""

PRICES = {3: 1.2, 5: 1.6}
"""Its relative median latency at 100 requests/s, by hosts."""

TOP = "replicas == 5 and request_bytes == 1000"
"""A query for the cell with the highest gain."""


def peaks(**axes: Sequence[Any]) -> pd.DataFrame:
    """Return a saturated run with 100 clients for each combination."""
    return sweep_of(_throughput, **{"replicas": [3, 5], "request_bytes": [100, 1000], **axes})


def automatic(**axes: Sequence[Any]) -> pd.DataFrame:
    """Return the runs as `load = "auto"` stores them."""
    return at_equal_load(peaks(**axes), _medians_ms)


def _throughput(protocol: str, replicas: int, request_bytes: int, **_: Any) -> dict[str, Any]:
    gain = GAINS.get((replicas, request_bytes), replicas * request_bytes / 2000)
    return {"throughput_rps": 1000.0 * {"spaxos": gain, "pigpaxos": gain / 2}.get(protocol, 1)}


def _medians_ms(protocol: str, replicas: int, **_: Any) -> dict[float, float]:
    return {100: 10.0 * (PRICES.get(replicas, 1) if protocol == "spaxos" else 1)}
