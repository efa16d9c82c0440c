"""The peaks of a reproduction as a table of texts, for the terminal and the report."""

from collections.abc import Mapping
from typing import NamedTuple

import pandas as pd

from actors.notation.formatting import format_significant, joined
from experiments.analysis import Estimate
from experiments.reproduction.main_claim import ratios_by_hosts
from experiments.reproduction.readings import (
    COMPARED,
    Points,
    cpu_times_us,
    fastest,
    measured,
    peak_of,
    ratio_of_peaks,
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
LEGEND = (
    "Each number is the median over repeats. In parentheses, a throughput has the spread of its "
    f"repeats, and a speedup its 95% confidence interval. {SATURATING}"
)

SUITES = (REPLICAS, LINKS, "srds12_replicas")
"""The suites that have peaks by host count: with small requests, with large ones, and modelled."""


def peak_rows(
    points: Points,
    stated: Mapping[str, Mapping[int, Estimate]] = {},
    *,
    has_rate_intervals: bool = True,
) -> list[PeakRow]:
    """Return a row for each peak of the `SUITES` that has a valid run.

    Speedups that a scorecard has `stated` take precedence, so the table agrees with its verdict.
    """
    rows = []
    for suite in (suite for suite in SUITES if suite in points):
        speedups = {**_speedups(points, suite), **stated.get(suite, {})}
        valid = points[suite][points[suite]["throughput_rps"] > 0]
        for _, of_point in valid.groupby(["replicas", "protocol"]):
            rows.append(_row(of_point, speedups, has_rate_interval=has_rate_intervals))
    return rows


def _speedups(points: Points, suite: str) -> dict[int, Estimate]:
    """Return the speedups by host count, with the intervals that their claim states."""
    ratios = ratios_by_hosts(points, suite)
    if suite != LINKS:
        return ratios
    # The link-bound claim is judged on the most hosts, so nothing is chosen.
    return {
        hosts: ratio_of_peaks(
            measured(points, suite, "spaxos", replicas=hosts),
            measured(points, suite, "jpaxos", replicas=hosts),
        )
        for hosts in ratios
    }


def _row(
    of_point: pd.DataFrame, speedups: Mapping[int, Estimate], *, has_rate_interval: bool
) -> PeakRow:
    point = fastest(of_point)
    peak = peak_of(of_point)
    speedup = None if point["protocol"] == "jpaxos" else speedups.get(point["replicas"])
    leader_us, follower_us = cpu_times_us(point)
    return PeakRow(
        request_bytes=f"{point['request_bytes']:,}",
        hosts=str(point["replicas"]),
        protocol=COMPARED[point["protocol"]],
        throughput=estimate_text(peak) if has_rate_interval else number_text(peak),
        speedup=_speedup_text(speedup) if speedup else "",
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
