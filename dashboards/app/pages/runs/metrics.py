"""Lists the metrics and settings that an axis can show, with their titles."""

from collections.abc import Mapping
from types import MappingProxyType

import msgspec

from dashboards.plots.curves import LATENCIES
from dashboards.plots.scatter import Axis
from dashboards.style import theme
from experiments.suite.run_config import RunConfig

LATENCY = "latency"
"""The metric that has a column for each percentile."""

_PLAIN = theme.PLAIN_TICKS
_METRICS = (
    Axis("throughput_rps", "Throughput (requests/s)"),
    Axis(LATENCY, "Latency (ms)", _PLAIN),
    Axis("service_ms_p50", "Service time, open loop, p50 (ms)", _PLAIN),
    Axis("service_ms_p99", "Service time, open loop, p99 (ms)", _PLAIN),
    Axis("read_ms_p50", "Latency of reads, p50 (ms)", _PLAIN),
    Axis("read_ms_p99", "Latency of reads, p99 (ms)", _PLAIN),
    Axis("write_ms_p50", "Latency of writes, p50 (ms)", _PLAIN),
    Axis("write_ms_p99", "Latency of writes, p99 (ms)", _PLAIN),
    Axis("cpu_us_per_request", "CPU of all hosts (\N{MICRO SIGN}s/request)", _PLAIN),
    Axis("cpu_cores_leader_host", "CPU of the leader's host (cores)", _PLAIN),
    Axis("cpu_cores_other_hosts", "CPU of another host (cores)", _PLAIN),
    Axis("network_mbit_s_out_leader_host", "Network out, leader's host (Mbit/s)", _PLAIN),
    Axis("network_mbit_s_in_leader_host", "Network in, leader's host (Mbit/s)", _PLAIN),
    Axis("network_mbit_s_out_other_hosts", "Network out, another host (Mbit/s)", _PLAIN),
    Axis("network_mbit_s_in_other_hosts", "Network in, another host (Mbit/s)", _PLAIN),
    Axis("in_flight", "Requests in flight (count)"),
    Axis("lag_ms", "Lag of the modelled hosts (ms)", _PLAIN),
)
METRICS: Mapping[str, Axis] = MappingProxyType({each.column: each for each in _METRICS})
"""The measured columns. Each has an interval over the repeats."""

_USUAL = (
    Axis("clients", "Clients (count)", is_log=True),
    Axis("arrival_rate_rps", "Offered load (requests/s)"),
    Axis("replicas", "Replicas (count)", _PLAIN),
    Axis("request_bytes", "Request size (bytes)", is_log=True),
    Axis("batch_bytes_max", "Batch size (bytes)", is_log=True),
    Axis("window", "Window (open instances)", _PLAIN),
)
_OTHERS = (
    Axis(key, key, _PLAIN)  # Their names end with the unit.
    for key, value in msgspec.structs.asdict(RunConfig()).items()
    if type(value) in {int, float} and key not in {"seed", *(each.column for each in _USUAL)}
)
SETTINGS: Mapping[str, Axis] = MappingProxyType({each.column: each for each in (*_USUAL, *_OTHERS)})
"""The settings that are numbers. Those that are usually varied come first."""


def axis_of(key: str, percentile: str) -> Axis:
    """Return the axis of a metric or setting."""
    if key == LATENCY:
        return Axis(LATENCIES[percentile], f"Latency, {percentile} (ms)", _PLAIN)
    return METRICS.get(key) or SETTINGS[key]
