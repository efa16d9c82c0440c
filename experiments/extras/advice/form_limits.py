"""The values that the form on the dashboard's Design page accepts, by `Question` field.

`paxoscope advise` accepts more. It prints a link to the page only if the form accepts its question.
"""

from collections.abc import Mapping
from typing import Any

from actors.host_limits.profiles import DISKS, NONE
from actors.protocols.clients import regions
from actors.services.workloads import WORKLOADS
from experiments.extras.advice.question_numbers import P99_MS_MAX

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


def form_accepts(field: str, value: Any) -> bool:
    """Return whether the form has a field, and accepts a value in it."""
    if field in MAXIMA:
        return bool(value <= MAXIMA[field])
    return value in CHOICES.get(field, [])
