"""Reports how much offloading the leader gains, for which requests, and what it costs."""

from collections.abc import Iterator
from typing import NamedTuple

import pandas as pd

from dashboards.findings.facts import NO_PEAK
from dashboards.findings.peaks import how_to_reach_peaks, what_limited
from dashboards.findings.study import Fact, Findings, Study
from dashboards.findings.words import conditions_of, each_of
from dashboards.plots.relief import (
    GAIN,
    HELPS,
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
from experiments.results.estimate import format_ratio
from experiments.results.guarantees import given_up
from experiments.results.limits import CPU, LEADER, RESOURCES, busiest, is_peak
from experiments.results.peaks import has_peaks, with_most_clients

USUAL_HOSTS = 5
"""The number of hosts in the main sentence, if it was measured."""

_SO_FAR = " so far"
"""Qualifies the lack of a gain if the protocol with offloading did not reach its peak."""


def gain_from_offloading(study: Study) -> Findings:
    """Report the gain of the first way to offload the leader, and those of the others as facts."""
    points, folder = study.points, study.folder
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
    gain = _gain_in_words(cells := _at(found, main, hosts))
    point = cells.to_dict("records")[0]
    lost = given_up(point, {**point, "protocol": unrelieved(points)})
    sentence = (
        f"With {way(main)}, {plain} on {hosts} hosts reaches {gain}{lost and f', and {lost}'}."
    )
    reason, busy = _reason(points, found), with_most_clients(points).to_dict("records")
    if missed := [each for each in busy if not is_peak(each)]:
        if not cells[OF_PEAK].all():
            sentence = f"{plain} did not reach its peak, so the gain from {way(main)} is not known."
        example = what_limited(missed[:1])
        counted = f"Of {len(busy)} points, {len(missed)} did not reach a peak. At one, {example}"
        reason = f"{reason} {counted} {how_to_reach_peaks(missed, folder)}".strip()
    return Findings(sentence, reason, facts, conditions=_conditions(points))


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
        helped = rows[rows[HELPS][::-1].cummin()[::-1]]
        times = float(helped[GAIN].max()) if len(helped) else 0.0
        sizes = f"{helped['request_bytes'].min():,} bytes or more" if len(helped) else ""
        sizes = "any size" if len(helped) == len(rows) else sizes
        is_bound = not rows["limited_by"].isin(RESOURCES).all()
        requests = f"for {sized_item(rows['service'])}s of {sizes}" if sizes else ""
        yield _Gain(network_name(float(str(network))), times, is_bound, requests)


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
        f"{'at least' if each.is_bound else 'up to'} {format_ratio(each.times)} times"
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
    is_bound = any(each.is_bound for each in gains_there)
    times = f"{'At least' if is_bound else 'Up to'} {format_ratio(most)} times the throughput"
    value = times if most else "No gain" + _SO_FAR * is_bound
    if not cells[OF_PEAK].all():
        value = NO_PEAK
    parts = [
        f"At {each.network}, the throughput grows {format_ratio(each.times)}-fold {each.sizes}."
        if each.times
        else f"At {each.network}, there is no gain."
        for each in gains_there
    ]
    point = cells.to_dict("records")[0]
    if most and (lost := given_up(point, {**point, "protocol": ""})):
        parts.append(f"{theme.protocol_name(protocol)} {lost}.")
    return Fact(title, value, " ".join(parts), {"replicas": hosts})


def _cost(points: pd.DataFrame, protocol: str, hosts: int) -> Iterator[Fact]:
    """Compare the latencies of all protocols while the load is low."""
    idle = unloaded(points)
    rows = {row["protocol"]: row for row in idle[idle["replicas"] == hosts].to_dict("records")}
    plain = unrelieved(points)
    if {plain, protocol} <= rows.keys():
        more = rows[protocol]["latency_ms_p50"] / rows[plain]["latency_ms_p50"] - 1
        text = f"The median latency is {each_of([rows[plain], rows[protocol]], 'latency_ms_p50')}."
        settings = {"clients": int(idle["clients"].iloc[0])}
        yield Fact("Latency under low load", f"{more:+.0%} with {way(protocol)}", text, settings)


def _reason(points: pd.DataFrame, found: pd.DataFrame) -> str:
    """Name the work that stays with the leader, if it is the bottleneck where nothing is gained."""
    busy = with_most_clients(points[points["protocol"] == unrelieved(points)])
    useless = found[~found[HELPS]]
    keys = ["egress_mbit_s", "request_bytes", "replicas"]
    limits = {*map(busiest, busy.merge(useless[keys], on=keys).to_dict("records"))}
    if limits == {(CPU, LEADER)}:
        return "Where offloading does not help, serving the clients saturates the leader's CPU."
    return ""


def _conditions(points: pd.DataFrame) -> str:
    rows = with_most_clients(points).to_dict("records")
    busy = "at the peak" if has_peaks(points) else f"with {rows[0]['clients']:,} clients"
    loads = f": throughput {busy}, and latency with {points['clients'].min():,} clients"
    return conditions_of(rows, loads)
