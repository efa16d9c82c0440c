"""The values that the numeric fields of a `Question` may have."""

from collections.abc import Mapping

from actors.notation.quantities import Number
from experiments.suite.run_config import in_range

P99_MS_MAX = 3_600_000
"""An hour. No run depends on the latency target, so this only catches a wrong unit."""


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
