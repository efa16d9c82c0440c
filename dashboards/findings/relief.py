"""Says whether other hosts can relieve the leader, for which requests, and what it costs."""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from dashboards.findings.bottleneck import capacities
from dashboards.findings.comparison import Row
from dashboards.findings.facts import Fact
from dashboards.findings.peaks import how_to_reach_peaks, what_limited
from dashboards.findings.words import each_of, how_often, listed
from dashboards.plots.relief import (
    GAIN,
    HELPS_FROM,
    OF_PEAK,
    gains,
    in_order,
    network_name,
    unloaded,
    unrelieved,
    way,
)
from dashboards.style import theme
from experiments.results.limits import RESOURCES, is_peak
from experiments.results.peaks import has_peaks, with_most_clients

USUAL_HOSTS = 5
"""The number of hosts in the main sentence, if it was measured."""

_SO_FAR = " so far"
"""Qualifies the lack of a gain if the protocol with offloading did not reach its peak."""


def relief_in_words(
    points: pd.DataFrame, folder: Path | None = None
) -> tuple[str, str, list[Fact], str]:
    """Return the main sentence, its reason, further facts and the conditions.

    The points are those of `dashboards.plots.relief`.
    """
    found = gains(points)
    main, *others = in_order(found["protocol"])
    counts = sorted(found["replicas"].unique())
    hosts = USUAL_HOSTS if USUAL_HOSTS in counts else counts[len(counts) // 2]
    plain = theme.protocol_name(unrelieved(points))
    facts = [
        *_cost(points, main, hosts),
        *(_fact(found, main, each, f"With {each} hosts") for each in counts if each != hosts),
        *(_fact(found, each, hosts, f"With {way(each)}") for each in others),
    ]
    told = _told(_at(found, main, hosts))
    sentence = f"With {way(main)}, {plain} on {hosts} hosts reaches {told}."
    reason, busy = _reason(points, found), with_most_clients(points).to_dict("records")
    if missed := [each for each in busy if not is_peak(each)]:
        if not _at(found, main, hosts)[OF_PEAK].all():
            sentence = f"{plain} did not reach its peak, so the gain from {way(main)} is not known."
        example = what_limited(missed[:1])
        counted = f"Of {len(busy)} points, {len(missed)} did not reach a peak. In one, {example}"
        reason = f"{reason} {counted} {how_to_reach_peaks(missed, folder)}".strip()
    return sentence, reason, facts, _conditions(points)


def _at(found: pd.DataFrame, protocol: str, hosts: int) -> pd.DataFrame:
    return found[(found["protocol"] == protocol) & (found["replicas"] == hosts)]


class _Gain(NamedTuple):
    """What relief brings in one network."""

    network: str
    times: float
    """The highest ratio of throughputs; 0 if it never helps."""
    is_bound: bool
    """Whether a ratio may be higher, because a peak was not reached."""
    sizes: str
    """The requests for which it helps."""


def _by_network(cells: pd.DataFrame) -> Iterator[_Gain]:
    for network, rows in cells.groupby("egress_mbit_s"):
        # Larger requests gain more. So those above the last size without a gain count.
        helped = rows[(rows[GAIN] >= HELPS_FROM)[::-1].cummin()[::-1]]
        times = float(helped[GAIN].max()) if len(helped) else 0.0
        sizes = f"from {helped['request_bytes'].min():,} bytes on" if len(helped) else ""
        name = network_name(float(str(network)))
        yield _Gain(
            name,
            times,
            not rows["limited_by"].isin(RESOURCES).all(),
            "of any size" if len(helped) == len(rows) else sizes,
        )


def _told(cells: pd.DataFrame) -> str:
    """Say the ratio of peak throughputs in each network, and from which size of requests on."""
    gains_there = [*_by_network(cells)]
    sizes = {each.sizes for each in gains_there if each.times}
    if not sizes:
        is_bound = any(each.is_bound for each in gains_there)
        return f"no higher throughput{_SO_FAR if is_bound else ''}"
    parts, noun = [], " the peak throughput"
    for each in gains_there:
        which = f" ({each.sizes})" if len(sizes) > 1 else ""
        if each.times:
            bound = "at least" if each.is_bound else "up to"
            parts.append(f"{bound} {_format(each.times)} times{noun} at {each.network}{which}")
            noun = ""
        else:
            parts.append(f"no more{_SO_FAR if each.is_bound else ''} at {each.network}")
    return listed(parts) + (f" ({min(sizes)})" if len(sizes) == 1 else "")


def _fact(found: pd.DataFrame, protocol: str, hosts: int, title: str) -> Fact:
    cells = _at(found, protocol, hosts)
    gains_there = [*_by_network(cells)]
    most = max(each.times for each in gains_there)
    value = f"up to {_format(most)} times" if most else "No gain"
    if not cells[OF_PEAK].all():
        value = "No peak"
    elif any(each.is_bound for each in gains_there):
        value = f"at least {_format(most)} times" if most else f"No gain{_SO_FAR}"
    parts = [
        f"{each.network}: {_format(each.times)} times ({each.sizes})"
        if each.times
        else f"{each.network}: no gain"
        for each in gains_there
    ]
    return Fact(title, value, f"{'; '.join(parts)}.", {"replicas": hosts})


def _format(times: float) -> str:
    return f"{times:.1f}" if times < 9.95 else f"{times:.0f}"


def _cost(points: pd.DataFrame, protocol: str, hosts: int) -> Iterator[Fact]:
    """Compare the latencies of all protocols while the load is low."""
    idle = unloaded(points)
    rows = {row["protocol"]: row for row in idle[idle["replicas"] == hosts].to_dict("records")}
    plain = unrelieved(points)
    if {plain, protocol} <= rows.keys():
        more = rows[protocol]["latency_ms_p50"] / rows[plain]["latency_ms_p50"] - 1
        ordered = [rows[each] for each in (plain, *in_order(rows.keys() - {plain}))]
        text = f"Median: {each_of(ordered, 'latency_ms_p50', 'ms')}."
        settings = {"clients": int(idle["clients"].iloc[0])}
        yield Fact(
            "Latency if the load is low", f"{more:+.0%} with {way(protocol)}", text, settings
        )


def _reason(points: pd.DataFrame, found: pd.DataFrame) -> str:
    """Say what relays do not relieve, if that limits the leader where they do not help."""
    busy = with_most_clients(points[points["protocol"] == unrelieved(points)])
    useless = found[found[GAIN] < HELPS_FROM]
    keys = ["egress_mbit_s", "request_bytes", "replicas"]
    limits = busy.merge(useless[keys], on=keys)["busiest_resource"]
    if len(limits) and (limits == "CPU of the leader").all():
        return "Where it does not help, the leader saturates its CPU with the requests of clients."
    return ""


def _conditions(points: pd.DataFrame) -> str:
    point: Row = with_most_clients(points).iloc[0].to_dict()
    where = "Simulated hosts" if point["backend"] == "simulation" else "Hosts on Ray"
    cores = capacities(point)["cpu_cores"]
    has = f" with {cores:g} CPU" if cores < float("inf") else ""
    busy = "tuned for the peak" if has_peaks(points) else f"{point['clients']:,} clients"
    loads = f"{busy}, and {points['clients'].min():,} clients for the latency"
    return f"{where}{has}; {loads}; {how_often(point, points['repeats'])}."
