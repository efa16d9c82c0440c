"""The measured peaks as a table of texts, for the terminal and the report."""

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
from experiments.text.numbers import ends_text, estimate_text, with_bound

PEAK_HEADINGS = ("bytes", "hosts", "protocol", "requests/s", "speedup", "bottleneck")
HEADINGS = (*PEAK_HEADINGS, "leader CPU (µs/request)", "follower CPU (µs/request)")
NUMERIC_HEADINGS = tuple(text for text in HEADINGS if text not in ("protocol", "bottleneck"))

LEGEND = "Each number is the median over repeats, with its interval in parentheses."


def peak_rows(points: Points) -> list[list[str]]:
    """Return a row for each peak with small and with large requests that has a valid run."""
    tables = [points[suite] for suite in (REPLICAS, LINKS) if suite in points]
    rows = []
    for valid in (table[table["throughput_rps"] > 0] for table in tables):
        for (hosts, _), of_point in valid.groupby(["replicas", "protocol"]):
            baseline = select(valid, {"replicas": hosts, "protocol": "jpaxos"})
            rows.append(_row(of_point, baseline))
    return rows


def _row(of_point: pd.DataFrame, baseline: pd.DataFrame) -> list[str]:
    point = fastest(of_point)
    has_speedup = point["protocol"] != "jpaxos" and not baseline.empty
    return [
        f"{point['request_bytes']:,}",
        str(point["replicas"]),
        COMPARED[point["protocol"]],
        estimate_text(peak_of(of_point)),
        _speedup_text(ratio_of_peaks(of_point, baseline)) if has_speedup else "",
        short_name(Bottleneck.of(point)),
        *map(format_significant, cpu_times_us(point)),
    ]


def _speedup_text(times: Estimate) -> str:
    one_decimal = "{:.1f}".format
    return joined(with_bound(one_decimal(times.value), times.bound), ends_text(times, one_decimal))
