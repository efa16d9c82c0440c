"""The peaks of a reproduction as a table of texts, for the terminal and the report."""

from typing import NamedTuple

import pandas as pd

from actors.notation.formatting import format_significant, joined
from experiments.analysis import Estimate
from experiments.reproduction.readings import (
    COMPARED,
    Points,
    cpu_times_us,
    fastest,
    peak_of,
    ratio_of_peaks,
    select,
)
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.bottleneck_names import short_name
from experiments.suite.measured_suites import LINKS, REPLICAS
from experiments.text.numbers import ends_text, estimate_text, number_text, with_bound


class PeakRow(NamedTuple):
    """The cells of one protocol's peak."""

    request_bytes: str
    hosts: str
    protocol: str
    throughput: str
    speedup: str
    clients: str
    median_latency: str
    p99_latency: str
    bottleneck: str
    leader_cpu: str
    follower_cpu: str


HEADINGS = PeakRow(
    request_bytes="bytes",
    hosts="hosts",
    protocol="protocol",
    throughput="requests/s",
    speedup="speedup",
    clients="clients",
    median_latency="p50 (ms)",
    p99_latency="p99 (ms)",
    bottleneck="bottleneck",
    leader_cpu="leader CPU (µs/request)",
    follower_cpu="follower CPU (µs/request)",
)
NUMERIC_HEADINGS = tuple(text for text in HEADINGS if text not in ("protocol", "bottleneck"))

SATURATING = "These loads were chosen to saturate the hosts, so the latencies include queueing."
LEGEND = f"Each number is the median over repeats, with any interval in parentheses. {SATURATING}"

SUITES = (REPLICAS, LINKS, "srds12_replicas")
"""The suites that have peaks by host count: with small requests, with large ones, and modelled."""


def peak_rows(points: Points, *, has_rate_intervals: bool = True) -> list[PeakRow]:
    """Return a row for each peak of the `SUITES` that has a valid run."""
    tables = [points[suite] for suite in SUITES if suite in points]
    rows = []
    for valid in (table[table["throughput_rps"] > 0] for table in tables):
        for (hosts, _), of_point in valid.groupby(["replicas", "protocol"]):
            baseline = select(valid, {"replicas": hosts, "protocol": "jpaxos"})
            rows.append(_row(of_point, baseline, has_rate_interval=has_rate_intervals))
    return rows


def _row(of_point: pd.DataFrame, baseline: pd.DataFrame, *, has_rate_interval: bool) -> PeakRow:
    point = fastest(of_point)
    peak = peak_of(of_point)
    has_speedup = point["protocol"] != "jpaxos" and not baseline.empty
    leader_us, follower_us = cpu_times_us(point)
    return PeakRow(
        request_bytes=f"{point['request_bytes']:,}",
        hosts=str(point["replicas"]),
        protocol=COMPARED[point["protocol"]],
        throughput=estimate_text(peak) if has_rate_interval else number_text(peak),
        speedup=_speedup_text(ratio_of_peaks(of_point, baseline)) if has_speedup else "",
        clients=f"{point['clients']:,}",
        median_latency=number_text(Estimate.of(point, "latency_ms_p50")),
        p99_latency=number_text(Estimate.of(point, "latency_ms_p99")),
        bottleneck=short_name(Bottleneck.of(point)),
        leader_cpu=format_significant(leader_us),
        follower_cpu=format_significant(follower_us),
    )


def _speedup_text(times: Estimate) -> str:
    one_decimal = "{:.1f}".format
    return joined(with_bound(one_decimal(times.value), times.bound), ends_text(times, one_decimal))
