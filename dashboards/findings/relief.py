"""Reports how much offloading the leader gains, for which requests, and what it costs.

To *offload* is to move work from the leader to other hosts, for example to relays. The *baseline*
is the protocol without offloading, and a *gain* is the ratio of a protocol's throughput to that of
the baseline. It is exact only if both reached their *peak*, at which a resource is saturated.

`all_gains` is a table with a gain for each protocol, number of hosts, network bandwidth and request
size. `cells` are its rows for one protocol and one number of hosts, which the figure of gains shows
as the cells of heat maps. A *point* is one combination of settings, with the medians of its runs.
`way` names how a protocol offloads, such as "relays".
"""

from collections.abc import Iterator
from itertools import takewhile
from typing import NamedTuple

import pandas as pd

from dashboards.findings.facts import NO_PEAK
from dashboards.findings.measured_conditions import conditions_of
from dashboards.findings.peaks import how_to_reach_peaks, what_limited
from dashboards.findings.study import Fact, Findings, Study
from dashboards.findings.words import values_of
from dashboards.plots.relief import (
    GAIN,
    baseline_protocol,
    gains,
    in_order,
    low_load_points,
    network_name,
    way,
)
from dashboards.style import theme
from dashboards.style.setting_labels import sized_item
from experiments.analysis.wording import sentences
from experiments.results.estimate import Estimate, format_ratio, times_in_words
from experiments.results.gains import Gain
from experiments.results.guarantees import Loss
from experiments.results.intervals import Interval
from experiments.results.limits import Cause, Limit, Place, busiest_resource, is_peak
from experiments.results.peaks import has_peaks, with_most_clients
from experiments.results.rows import points_in
from experiments.results.word_lists import listed

USUAL_HOSTS = 5
"""The number of hosts in the main sentence, if it was measured."""

_LATENCY = "latency_ms_p50"

_SO_FAR = " so far"
"""Qualifies a gain, or its lack, if the protocol with offloading did not reach its peak."""


def gain_from_offloading(study: Study) -> Findings:
    """Report the gain of one protocol in the main sentence, and those of the others as facts.

    The main protocol is the one that moves the least work away from the leader.
    """
    points = study.points
    all_gains = gains(points)
    main_protocol, *other_protocols = in_order(all_gains["protocol"])
    hosts = usual_hosts(all_gains)
    other_hosts = sorted(set(all_gains["replicas"]) - {hosts})
    facts = list(_latency_cost_fact(points, main_protocol, hosts))
    for count in other_hosts:
        title = f"With {count} hosts"
        facts.append(_gain_fact(all_gains, main_protocol, count, title))
    for protocol in other_protocols:
        title = f"With {way(protocol)}"
        facts.append(_gain_fact(all_gains, protocol, hosts, title))
    sentence = _main_sentence(
        _select_cells(all_gains, main_protocol, hosts),
        baseline_protocol(points),
        main_protocol,
        hosts,
    )
    reason = sentences(_why_no_gain(points, all_gains), _explain_missed_peaks(study))
    return Findings(sentence, reason, facts, conditions=_describe_conditions(points))


def _main_sentence(cells: pd.DataFrame, baseline: str, protocol: str, hosts: int) -> str:
    baseline_name = theme.protocol_name(baseline)
    if not _baseline_reached_peaks(cells):
        return (
            f"{baseline_name} did not reach its peak, "
            f"so the gain from {way(protocol)} is not known."
        )
    sentence = (
        f"With {way(protocol)}, {baseline_name} on {hosts} hosts reaches {_gain_in_words(cells)}"
    )
    if loss := _lost_guarantees(cells):
        return f"{sentence}, and {loss.in_words}."
    return f"{sentence}."


def _explain_missed_peaks(study: Study) -> str:
    """Return how many points at the highest load are below their peaks, and what to do; or ""."""
    busy = points_in(with_most_clients(study.points))
    missed = [point for point in busy if not is_peak(point)]
    if not missed:
        return ""
    return (
        f"Of {len(busy)} points, {len(missed)} did not reach a peak. "
        f"At one, {what_limited(missed[:1])} {how_to_reach_peaks(missed, study.folder)}"
    )


def usual_hosts(points: pd.DataFrame) -> int:
    """Return the number of hosts for the main sentence: `USUAL_HOSTS`, or else the middle one."""
    counts = sorted(points["replicas"].unique())
    return USUAL_HOSTS if USUAL_HOSTS in counts else int(counts[len(counts) // 2])


def _select_cells(all_gains: pd.DataFrame, protocol: str, hosts: int) -> pd.DataFrame:
    """Return the `gains` of a protocol on so many hosts, for all networks and request sizes."""
    return all_gains[(all_gains["protocol"] == protocol) & (all_gains["replicas"] == hosts)]


def _baseline_reached_peaks(cells: pd.DataFrame) -> bool:
    return all(gain.is_over_a_peak for gain in cells[GAIN])


def _lost_guarantees(cells: pd.DataFrame) -> Loss:
    """Return the guarantees that the protocol gives up, according to its first cell."""
    first_gain: Gain = cells[GAIN].iloc[0]
    return first_gain.loss


class _NetworkGain(NamedTuple):
    """The gain from offloading in one network."""

    network: str
    times: Interval | None
    """The highest ratio of throughputs; None if offloading never helps."""
    may_be_higher: bool
    """Whether a ratio may be higher, because a peak was not reached."""
    requests: str
    """The requests for which offloading helps, such as "for requests of any size"."""


def _highest_in_words(times: Interval, *, may_be_higher: bool) -> str:
    """Return the highest of several gains, such as "up to 2.5 times" or "at least 2.4 times"."""
    if may_be_higher:
        return times_in_words(times, "at least")
    return f"up to {format_ratio(times.value)} times"


def _gains_by_network(cells: pd.DataFrame) -> Iterator[_NetworkGain]:
    for network, points in cells.groupby("egress_mbit_s"):
        by_size: list[Gain] = list(points[GAIN])
        # The sizes ascend, and larger requests gain more. So walk down from the largest size, and
        # stop at the first one without a clear gain.
        helped = list(takewhile(lambda gain: gain.is_ahead, reversed(by_size)))
        requests = ""
        if helped:
            least_bytes = points["request_bytes"].iloc[-len(helped)]
            sizes = "any size" if len(helped) == len(by_size) else f"{least_bytes:,} bytes or more"
            requests = f"for {sized_item(points['service'])}s of {sizes}"
        yield _NetworkGain(
            network=network_name(float(str(network))),
            times=max((gain.times for gain in helped), default=None),
            may_be_higher=any(gain.ratio.may_be_higher for gain in by_size),
            requests=requests,
        )


def _gain_in_words(cells: pd.DataFrame) -> str:
    """Return the ratio of peak throughputs in each network, and from which size of requests on."""
    networks = list(_gains_by_network(cells))
    with_gain = [gain for gain in networks if gain.times]
    without_gain = [gain for gain in networks if not gain.times]
    so_far = _SO_FAR if any(gain.may_be_higher for gain in without_gain) else ""
    if not with_gain:
        return f"no higher throughput{so_far}"
    are_requests_alike = len({gain.requests for gain in with_gain}) == 1
    # For example: "up to 4 times the peak throughput at 1 Gbit/s and up to 2 times at 10 Gbit/s for
    # requests of any size". Only the first phrase names the measure, and only the last names the
    # requests, unless these differ between networks.
    phrases = []
    for gain in with_gain:
        assert gain.times is not None
        words = [_highest_in_words(gain.times, may_be_higher=gain.may_be_higher)]
        if gain is with_gain[0]:
            words.append("the peak throughput")
        words.append(f"at {gain.network}")
        if gain is with_gain[-1] or not are_requests_alike:
            words.append(gain.requests)
        phrases.append(" ".join(words))
    if not without_gain:
        return listed(phrases)
    where = " or ".join(gain.network for gain in without_gain)
    return f"{listed(phrases)}, but gains nothing at {where}{so_far}"


def _gain_fact(all_gains: pd.DataFrame, protocol: str, hosts: int, title: str) -> Fact:
    """Return the gains of a protocol on so many hosts, with a sentence for each network."""
    cells = _select_cells(all_gains, protocol, hosts)
    networks = list(_gains_by_network(cells))
    highest = max((gain.times for gain in networks if gain.times), default=None)
    may_be_higher = any(gain.may_be_higher for gain in networks)
    if not _baseline_reached_peaks(cells):
        value = NO_PEAK
    elif highest:
        times = _highest_in_words(highest, may_be_higher=may_be_higher)
        value = f"{times.capitalize()} the throughput"
    else:
        value = f"No gain{_SO_FAR}" if may_be_higher else "No gain"
    statements = [_sentence_for(gain) for gain in networks]
    if not _baseline_reached_peaks(cells):
        statements.append("The protocol without offloading may be faster at its peak.")
    if highest and (loss := _lost_guarantees(cells)):
        statements.append(f"{theme.protocol_name(protocol)} {loss.in_words}.")
    return Fact(title, value, " ".join(statements), {"replicas": hosts})


def _sentence_for(gain: _NetworkGain) -> str:
    so_far = _SO_FAR if gain.may_be_higher else ""
    if not gain.times:
        return f"At {gain.network}, there is no gain{so_far}."
    times = format_ratio(gain.times.value)
    return f"At {gain.network}, the throughput grows {times}-fold {gain.requests}{so_far}."


def _latency_cost_fact(points: pd.DataFrame, protocol: str, hosts: int) -> Iterator[Fact]:
    """Compare the latencies with and without offloading while the load is low."""
    idle = low_load_points(points)
    on_these_hosts = points_in(idle[idle["replicas"] == hosts])
    by_protocol = {point["protocol"]: point for point in on_these_hosts}
    baseline = by_protocol.get(baseline_protocol(points))
    offloaded = by_protocol.get(protocol)
    if baseline is None or offloaded is None:
        return
    # A latency is only a lower bound if requests were still waiting at the end. The ratio then is
    # a bound as well, which `qualify` says with words such as "at least".
    offloaded_ms = Estimate.of(offloaded, _LATENCY).bounded
    baseline_ms = Estimate.of(baseline, _LATENCY).bounded
    times = offloaded_ms.over(baseline_ms)
    change = f"{times.value - 1:+.0%}"
    value = f"{times.qualify(change)} with {way(protocol)}"
    if times.bound == "unknown":
        value = "Not known: requests were still waiting at the end"
    text = f"The median latency is {values_of([baseline, offloaded], _LATENCY)}."
    yield Fact("Latency under low load", value, text, {"clients": int(idle["clients"].iloc[0])})


def _why_no_gain(points: pd.DataFrame, all_gains: pd.DataFrame) -> str:
    """Name the work that stays with the leader, if it is the bottleneck where nothing is gained."""
    baseline_points = with_most_clients(points[points["protocol"] == baseline_protocol(points)])
    without_gain = all_gains[[not gain.is_ahead for gain in all_gains[GAIN]]]
    keys = ["egress_mbit_s", "request_bytes", "replicas"]
    baselines = points_in(baseline_points.merge(without_gain[keys], on=keys))
    bottlenecks = {busiest_resource(point) for point in baselines}
    if bottlenecks == {Limit(Cause.CPU, Place.LEADER)}:
        return "Where offloading does not help, serving the clients saturates the leader's CPU."
    return ""


def _describe_conditions(points: pd.DataFrame) -> str:
    rows = points_in(with_most_clients(points))
    high_load = "at the peak" if has_peaks(points) else f"with {rows[0]['clients']:,} clients"
    loads = f": throughput {high_load}, and latency with {points['clients'].min():,} clients"
    return conditions_of(rows, loads)
