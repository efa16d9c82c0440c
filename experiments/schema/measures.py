"""Declares the measured columns of the table of runs: what each means, and how it is shown.

A new measured column needs an entry here, in addition to the code that computes it. Stored runs
without it read as nan. A `Measure` can be on an axis of a figure, and has a median in each point.
columns.toml describes all other columns.
"""

import math
from collections.abc import Mapping
from enum import Enum, auto
from functools import partial
from typing import Any, Final, NamedTuple

import pandas as pd

from experiments.schema.phases import PHASES

REAL_LIMITS = ("host_cores", "link_mbit_s")
"""The limits of a host that are not modelled, as far as its actors know them."""

SURVEYED_UPLINK: Final = "surveyed_uplink_mbit_s"
SURVEYED_DOWNLINK: Final = "surveyed_downlink_mbit_s"
SURVEYED_LINK = (SURVEYED_UPLINK, SURVEYED_DOWNLINK)
"""The rates that the folder's survey has measured. Being noisy, they do not identify hardware."""


MEDIAN = "latency_ms_p50"
P99 = "latency_ms_p99"


class ComparedAt(Enum):
    """The load at which a measure is compared, among the loads of one protocol."""

    PEAK = auto()
    """The peak, or else the load with the highest throughput."""
    RATE_OR_PEAK = auto()
    """The reference rate, because peaks differ in their batching. Without one, as `PEAK`."""
    RATE_OR_LOWEST_LOAD = auto()
    """The reference rate, or else the lowest load. At a peak, it would only measure a queue."""


class Measure(NamedTuple):
    """A number that each run measures."""

    column: str
    name: str
    """What a sentence calls this measure."""
    unit: str
    meaning: str
    heading: str = ""
    """The heading in tables of points, with the unit. They omit a measure that has none."""
    brief: str = ""
    """A shorter heading, for tables in the terminal."""
    compared_at: ComparedAt = ComparedAt.PEAK

    def needs_equal_load(self, *, has_rates: bool) -> bool:
        """Return whether it is compared below the peaks, in a sweep with or without rates."""
        if self.compared_at is ComparedAt.RATE_OR_PEAK:
            return has_rates
        return self.compared_at is ComparedAt.RATE_OR_LOWEST_LOAD

    @property
    def label(self) -> str:
        """The name with a capital first letter."""
        return self.name[0].upper() + self.name[1:]

    @property
    def title(self) -> str:
        """The title of an axis, with the unit in parentheses."""
        return f"{self.label} ({self.unit})"


_latency = partial(Measure, compared_at=ComparedAt.RATE_OR_LOWEST_LOAD)
_cost = partial(Measure, compared_at=ComparedAt.RATE_OR_PEAK)


def _as_modifier(label: str) -> str:
    """Hyphenate a label, as in "to-host latency", unless it already holds a compound."""
    return label.lower() if "-" in label else label.lower().replace(" ", "-")


def _latency_measure(percent: str, name: str) -> Measure:
    """Return the measure of a percentile, such as "99.9", of the latency of all requests."""
    meaning = f"{percent}% of the requests completed within this time"
    titles = f"p{percent} (ms)", f"p{percent} ms"
    return _latency(f"latency_ms_p{percent.replace('.', '')}", name, "ms", meaning, *titles)


def _operation_measure(kind: str, percent: str) -> Measure:
    """Return the measure of a percentile of the latency of reads or of writes."""
    heading = f"{kind.title()}s, p{percent} (ms)" if percent in ("50", "99") else ""
    meaning = (
        f"{percent}% completed within this time of being sent; nan unless replies can be checked"
    )
    column = f"{kind}_ms_p{percent.replace('.', '')}"
    return _latency(column, f"{kind} latency, p{percent}", "ms", meaning, heading)


_BY_OPERATION = [
    _operation_measure(kind, percent)
    for kind in ("read", "write")
    for percent in ("50", "95", "99", "99.9")
]
_HOSTS = {"leader_host": "the leader's host", "other_hosts": "a non-leader host"}
_USAGE = (
    ("cpu_cores", "CPU of", "cores", "busy cores"),
    ("network_mbit_s_out", "network out,", "Mbit/s", "sent to other hosts and to clients"),
    ("network_mbit_s_in", "network in,", "Mbit/s", "received from other hosts and from clients"),
)

_ALL_MEASURES = (
    Measure("throughput_rps", "throughput", "requests/s",
            "answered in the measurement window; on real hosts, from burst to burst",
            "Requests/s", "req/s"),
    _latency("latency_ms_mean", "mean latency", "ms",
             "from the first attempt, or an open-loop arrival, to the reply; exact, but unlike the "
             "percentiles it excludes requests still pending when the window ends. It is marked as "
             "a lower bound if Little's law shows that it omits a fifth of a closed loop's time"),
    _latency_measure("50", "median latency"),
    _latency_measure("95", "95th percentile latency"),
    _latency_measure("99", "99th percentile latency"),
    _latency_measure("99.9", "99.9th percentile latency"),
    _latency("service_ms_p50", "service time, p50", "ms", "since sending; nan in a closed loop"),
    _latency("service_ms_p99", "service time, p99", "ms", "since sending; nan in a closed loop"),
    *_BY_OPERATION,
    Measure("missed_read_share", "missed reads", "share", "found no value; nan if unchecked"),
    Measure("loading_share", "loading requests", "share", "still loaded the store; older results"),
    _cost("cpu_us_per_request", "CPU of all hosts", "µs/request", "excluding the clients",
          "CPU per request (µs)", "CPU µs/req"),
    _cost("bytes_per_request", "network traffic", "bytes/request",
          "sent by all hosts, to other hosts and to clients; with packet headers if they are "
          "modelled, or if each host has its own network interface"),
    _cost("bytes_per_request_leader_host", "leader's network traffic", "bytes/request",
          "sent by the leader's host; nan without a single leader"),
    _cost("messages_per_request", "message count", "messages/request",
          "sent by all hosts, to other hosts and to clients; a batch is one message per "
          "receiver; nan for external systems"),
    _cost("messages_per_request_leader_host", "leader's message count", "messages/request",
          "sent by the leader's host; nan without a single leader"),
    *(
        _latency(phase.column, f"{_as_modifier(phase.label)} latency", "ms",
                 f"mean time {phase.meaning}; nan without a latency breakdown")
        for phase in PHASES
    ),
    Measure("in_flight", "requests in flight", "count", "arrived and not answered, on average"),
    _latency("lag_ms", "lag of the modelled hosts", "ms", "mean lag of the slowest actor"),
    Measure("leaderless_s", "election time", "s",
            "longest time from a fault that stopped or isolated the leader until another replica "
            "led; nan if that never happened", "Election (s)", "election s"),
    Measure("retry_wait_s", "client retry time", "s",
            "the part of the downtime from the election of a new leader until the client last "
            "retransmitted its request; nan if no leader was replaced, if the downtime is a lower "
            "bound, with several groups, and for external systems", "Client retry (s)", "retry s"),
    Measure("unavailability_s", "downtime", "s", "longest time a client waited for a reply",
            "Downtime (s)", "downtime s"),
    *(
        Measure(f"{kind}_unavailability_s", f"{kind} downtime", "s",
                f"longest wait for a successful {kind}; nan with only one kind of request",
                f"{kind.title()} downtime (s)")
        for kind in ("read", "write")
    ),
    Measure("failed", "failed operations", "count", "had no effect (external systems)", "Failed"),
    Measure("unknown", "unknown operations", "count", "may have had an effect (external systems)",
            "Unknown"),
    Measure("recovery_s", "recovery", "s", "longest time from a fault or a repair until throughput "
            "recovered; nan without faults or without recovery", brief="recovery s"),
    Measure("catch_up_s", "catch-up", "s", "longest time from the end of a fault until a live "
            "replica had caught up; nan if one never did (`replicas_behind`) or stayed down, "
            "without faults, for external systems, and with `group_replicas` below `replicas`",
            "Catch-up (s)", "catch-up s"),
    Measure("leader_changes", "leader changes", "count", "how often a replica became leader in the "
            "measurement window, in any group, also by transfer; lost elections do not count; nan "
            "without a log"),
    *(
        Measure(f"{column}_{whose}", f"{name} {host}", unit, meaning)
        for column, name, unit, meaning in _USAGE
        for whose, host in _HOSTS.items()
    ),
)  # fmt: skip

MEASURES: Mapping[str, Measure] = {measure.column: measure for measure in _ALL_MEASURES}
"""The columns for which a point has a median and an interval."""

THROUGHPUT: Final = "throughput_rps"
MEAN_LATENCY: Final = "latency_ms_mean"
DOWNTIME: Final = "unavailability_s"

LATENCY_PREFIXES = ("latency_ms", "phase_ms")
"""Measures with these prefixes have no steady value under overload."""

USUAL = (THROUGHPUT, "latency_ms_p50", "latency_ms_p99")
"""The measures that every summary has."""

DOWNTIMES = ("read_unavailability_s", "write_unavailability_s")
"""The downtime of each kind of request, if the workload distinguishes them."""

DOWNTIME_PARTS = ("leaderless_s", "retry_wait_s")
"""The parts of the downtime in a failover: the protocol's and the client's."""

AFTER_FAULTS = (*DOWNTIME_PARTS, DOWNTIME, "recovery_s", "catch_up_s")
"""The measures that only runs with faults show."""

DIAGNOSTICS = (
    "completed", "retried", "dropped", "rejected", "unanswered", "unrecovered", "skipped_faults",
    "repair_cost_s",
    "lower_bound_percentile", "overloaded", "in_flight_first_third", "in_flight_last_third",
    "filling_share", "filling_requests", "burst_share", "throughput_error_share", "p99_error_share",
    "median_error_share",
    "window_full_share", "window_start_s", "window_s", "linearizability_checked", "host_cores",
    "link_mbit_s", "cpu_cores_busiest_client_actor", "cpu_us_per_request_leader_host",
    "cpu_us_per_request_other_hosts", "batch_bytes_mean", "follower_lag_share",
    "starved_share", "clock_error_ms", "p99_interval_share", "compaction_cycle_s",
    "p99_interval_low_ms", "p99_interval_high_ms",
    "p95_interval_low_ms", "p95_interval_high_ms", "p999_interval_low_ms", "p999_interval_high_ms",
    "imbalance_loss_share", "own_node", "ray_cores", "throttled_share", "throttled_s",
    "congested_share", "client_link_share", "dissemination_full_share", "disk_busy_share",
    "host_cpu_id", "lost_quota_share", "cores_kept_awake", "speed_probe_ms",
    *SURVEYED_LINK, "link_capacity_rps", "unix_buffer_bytes", "lost_core_share",
    "excess_quota_share", "usual_probe_ms", "disturbance",
)  # fmt: skip
"""Further numbers of a run, by which it is judged."""


def has_own_latencies(table: pd.DataFrame) -> bool:
    """Return whether reads and writes differ in latency, by more than the width of buckets."""
    difference = table["read_ms_p50"] - table["write_ms_p50"]
    return bool((difference.abs() > 0.05 * table["write_ms_p50"]).any())


def has_own_waits(run: Any) -> Any:
    """Return whether the read and write downtimes differ clearly.

    They must differ by more than a tenth of their sum, plus 0.1 s. `run` is a single run, or a
    table of runs, for which the result has a value in each row.
    """
    reads_s, writes_s = (run[key] for key in DOWNTIMES)
    return abs(reads_s - writes_s) > 0.1 * (reads_s + writes_s) + 0.1


def in_tables(table: pd.DataFrame, tail: str = "latency_ms_p99") -> list[Measure]:
    """Return the measures that a table of these runs or points shows, with one `tail` latency."""
    has_faults = table["faults"].any()
    hidden = {"latency_ms_p95", "latency_ms_p99", "latency_ms_p999"} - {tail}
    if not has_faults:
        hidden.update(AFTER_FAULTS)
    if not has_own_latencies(table):
        hidden.update(measure.column for measure in _BY_OPERATION)
    if not (has_faults and has_own_waits(table).any()):
        hidden.update(DOWNTIMES)
    hidden.update(column for column in ("failed", "unknown") if not table[column].any())
    return [
        measure
        for measure in _ALL_MEASURES
        if measure.heading and measure.column not in hidden and table[measure.column].notna().any()
    ]


def quotient(numerator: float, denominator: float) -> float:
    """Return the quotient of two numbers, or nan if the denominator is 0."""
    return numerator / denominator if denominator else math.nan
