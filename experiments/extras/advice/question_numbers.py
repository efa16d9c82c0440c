"""The values that the numeric fields of a `Question` may have, and those that the form accepts.

The form on the dashboard's Design page accepts fewer. `paxoscope advise` links to that page only
if the form accepts its question.
"""

from collections.abc import Mapping
from typing import Any

from actors.host_limits.profiles import DISKS, NONE
from actors.notation.quantities import Number
from actors.protocols.clients import regions
from actors.services.workloads import WORKLOADS
from experiments.suite.run_config import in_range

P99_MS_MAX = 3_600_000
"""An hour. No run depends on the latency target, so this only catches a wrong unit."""


CHOICES: Mapping[str, list[Any]] = {
    "replicas": [3, 5, 7, 9],
    "workload": list(WORKLOADS),
    "disk": list(DISKS),
    "regions": [NONE, *regions.TABLES],
    "one_order": [True, False],
    "crashes": [0, 1, 2, 3, 4],
}
"""The form offers only these names, since the command would read any other as a file name."""

MAXIMA: Mapping[str, float] = {
    "link_mbit_s": 400_000,
    "request_bytes": 65_536,
    "cpu_us": 100_000,
    "execution_us": 100_000,
    "cores": 256,
    "delay_ms": 1000,
    "load_rps": 1e8,
    "p99_ms": P99_MS_MAX,
}
"""The highest value of each number. Computing the answer for a higher one could take long."""


def _highest(setting: str) -> float:
    return float(in_range(setting, float("inf")))


NUMBERS: Mapping[str, Number] = {
    "replicas": Number(3, _highest("replicas"), is_whole=True),
    "link_mbit_s": Number(
        0.1, _highest("egress_mbit_s"), "Mbit/s", "mbit", if_zero="every link has a bandwidth"
    ),
    "request_bytes": Number(0, _highest("request_bytes"), "bytes", "bytes", is_whole=True),
    "cpu_us": Number(0, _highest("cpu_us_per_client_request"), "µs", "us"),
    "execution_us": Number(0, _highest("cpu_us_per_executed_request"), "µs", "us"),
    "cores": Number(1, _highest("modelled_cores"), is_whole=True),
    "delay_ms": Number(
        0.001, _highest("network_delay_ms"), "ms", "ms", if_zero="the simulator needs a delay"
    ),
    "crashes": Number(0, _highest("replicas") // 2, is_whole=True),
    "load_rps": Number(
        0.001,
        _highest("arrival_rate_rps"),
        "requests/s",
        "rps",
        if_zero="leave it out if you have no throughput target",
    ),
    "p99_ms": Number(
        0.001, P99_MS_MAX, "ms", "ms", if_zero="leave it out if you have no latency target"
    ),
}
"""The numeric fields of a `Question`."""


def form_accepts(field: str, value: Any) -> bool:
    """Return whether the form has a field, and accepts a value in it."""
    if field in MAXIMA:
        return bool(value <= MAXIMA[field])
    return value in CHOICES.get(field, [])
