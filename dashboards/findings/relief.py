"""Reports how much offloading the leader gains, for which requests, and what it costs."""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from dashboards.findings.bottleneck import capacities
from dashboards.findings.comparison import Row
from dashboards.findings.facts import NO_PEAK, Fact
from dashboards.findings.peaks import how_to_reach_peaks, what_limited
from dashboards.findings.words import each_of, how_often, kind_of_hosts, real_machines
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
from dashboards.style.markup import listed
from dashboards.style.setting_labels import sized_item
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
    hosts = usual_hosts(found)
    plain = theme.protocol_name(unrelieved(points))
    facts = [
        *_cost(points, main, hosts),
        *(_fact(found, main, each, f"With {each} hosts") for each in counts if each != hosts),
        *(_fact(found, each, hosts, f"With {way(each)}") for each in others),
    ]
    gain = _gain_in_words(_at(found, main, hosts))
    sentence = f"With {way(main)}, {plain} on {hosts} hosts reaches {gain}."
    reason, busy = _reason(points, found), with_most_clients(points).to_dict("records")
    if missed := [each for each in busy if not is_peak(each)]:
        if not _at(found, main, hosts)[OF_PEAK].all():
            sentence = f"{plain} did not reach its peak, so the gain from {way(main)} is not known."
        example = what_limited(missed[:1])
        counted = f"Of {len(busy)} points, {len(missed)} did not reach a peak. At one, {example}"
        reason = f"{reason} {counted} {how_to_reach_peaks(missed, folder)}".strip()
    return sentence, reason, facts, _conditions(points)


def usual_hosts(points: pd.DataFrame) -> int:
    """Return the number of hosts that the main sentence is about."""
    counts = sorted(points["replicas"].unique())
    return USUAL_HOSTS if USUAL_HOSTS in counts else int(counts[len(counts) // 2])


def _at(found: pd.DataFrame, protocol: str, hosts: int) -> pd.DataFrame:
    return found[(found["protocol"] == protocol) & (found["replicas"] == hosts)]


class _Gain(NamedTuple):
    """The gain from offloading in one network."""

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
        sizes = f"{helped['request_bytes'].min():,} bytes or more" if len(helped) else ""
        sizes = "any size" if len(helped) == len(rows) else sizes
        name = network_name(float(str(network)))
        yield _Gain(
            name,
            times,
            not rows["limited_by"].isin(RESOURCES).all(),
            f"for {sized_item(rows['service'])}s of {sizes}" if sizes else "",
        )


def _gain_in_words(cells: pd.DataFrame) -> str:
    """Return the ratio of peak throughputs in each network, and from which size of requests on."""
    networks = [*_by_network(cells)]
    helped = [each for each in networks if each.times]
    others = [each for each in networks if not each.times]
    so_far = _SO_FAR if any(each.is_bound for each in others) else ""
    if not helped:
        return f"no higher throughput{so_far}"
    has_one_size = len({each.sizes for each in helped}) == 1
    text = listed(
        f"{'at least' if each.is_bound else 'up to'} {_format(each.times)} times"
        f"{' the peak throughput' if each is helped[0] else ''} at {each.network}"
        f"{'' if has_one_size and each is not helped[-1] else f' {each.sizes}'}"
        for each in helped
    )
    useless = " or ".join(each.network for each in others)
    return f"{text}, but gains nothing at {useless}{so_far}" if others else text


def _fact(found: pd.DataFrame, protocol: str, hosts: int, title: str) -> Fact:
    cells = _at(found, protocol, hosts)
    gains_there = [*_by_network(cells)]
    most = max(each.times for each in gains_there)
    value = f"Up to {_format(most)} times the throughput" if most else "No gain"
    if not cells[OF_PEAK].all():
        value = NO_PEAK
    elif any(each.is_bound for each in gains_there):
        value = f"At least {_format(most)} times the throughput" if most else f"No gain{_SO_FAR}"
    parts = [
        f"At {each.network}, the throughput grows {_format(each.times)}-fold {each.sizes}."
        if each.times
        else f"At {each.network}, there is no gain."
        for each in gains_there
    ]
    return Fact(title, value, " ".join(parts), {"replicas": hosts})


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
        text = f"The median latency is {each_of(ordered, 'latency_ms_p50', 'ms')}."
        settings = {"clients": int(idle["clients"].iloc[0])}
        yield Fact("Latency under low load", f"{more:+.0%} with {way(protocol)}", text, settings)


def _reason(points: pd.DataFrame, found: pd.DataFrame) -> str:
    """Name the work that stays with the leader, if it is the bottleneck where nothing is gained."""
    busy = with_most_clients(points[points["protocol"] == unrelieved(points)])
    useless = found[found[GAIN] < HELPS_FROM]
    keys = ["egress_mbit_s", "request_bytes", "replicas"]
    limits = busy.merge(useless[keys], on=keys)["busiest_resource"]
    if len(limits) and (limits == "CPU of the leader").all():
        return "Where offloading does not help, serving the clients saturates the leader's CPU."
    return ""


def _conditions(points: pd.DataFrame) -> str:
    point: Row = with_most_clients(points).iloc[0].to_dict()
    where = kind_of_hosts(point)
    cores = capacities(point)["cpu_cores"]
    has = f" ({cores:g} {'core' if cores == 1 else 'cores'} each)" if cores < float("inf") else ""
    busy = "at the peak" if has_peaks(points) else f"with {point['clients']:,} clients"
    loads = f"throughput {busy}, and latency with {points['clients'].min():,} clients"
    machines = real_machines({**point, "dilation": points["dilation"].max()})
    return f"Measured on {where}{has}: {loads}.{machines} {how_often(point, points['repeats'])}"
