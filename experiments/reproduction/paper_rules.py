"""The rules by which the claims of the S-Paxos paper are judged, on any kind of hosts.

Each rule takes the names of the suites to judge by. `of_paper`, `of_java` and `of_real_hosts` apply
them to their own suites, and add what their hosts assume. The thresholds say how close our value
must come to the claim to count as reproduced, or at least as the same trend.
`main_claim` has the rule for the speedup. docs/internals/claims.md names the source of each claim.
"""

from collections.abc import Collection, Mapping
from contextlib import suppress

import numpy as np
import pandas as pd

from actors.notation.formatting import joined, round_significant
from experiments.analysis.estimates import ratio
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.ratio import judge, times_of
from experiments.reproduction.claim import (
    Finding,
    agreed,
    grade,
    grade_minimum,
    if_exact,
    possible_values,
    series_of,
)
from experiments.reproduction.readings import (
    NotMeasuredError,
    Points,
    cpu_times_us,
    fastest,
    growth_by,
    measured,
    peak_of,
    peaks_by,
    ratios_by,
    why_bounded,
)
from experiments.schema.bottleneck import Bottleneck, Cause, Place, busiest_resource
from experiments.schema.bottleneck_names import describe_bottleneck, short_name
from experiments.schema.measures import MEAN_LATENCY, THROUGHPUT, quotient
from experiments.schema.rows import Point, cell, points_in
from experiments.storage.claim_evidence import Evidence, Mark
from experiments.storage.reproduction_files import Verdict
from experiments.text.numbers import spelled_out, spelled_out_rate, spelled_out_times

CLAIMED_TO_GROW_UP_TO = 11
"""Replicas up to which the paper claims that the throughput of S-Paxos grows."""

LIGHT_LOAD_PERCENT_MAX = 25
"""A follower counts as lightly loaded up to this share of the leader's CPU time."""

RESOLUTION_PERCENT = 2
"""A peak search ignores smaller improvements, so smaller differences prove little."""

SATURATED_SHARE = 0.95
"""A protocol counts as saturated from this share of its peak."""

_NEVER = 100_000
"""Stands for more clients than were measured, and than any verdict allows."""

# Axis titles.
_HOSTS = "Hosts"
_CLIENTS = "Clients"
_PEAK = "Peak (requests/s)"
_RATIO = "Speedup over JPaxos"

_NO_DECLINE = (
    "The source reports that throughput then drops with more clients. These runs do not show that."
)


# --- S-Paxos ------------------------------------------------------------------------------------


def judge_growth(points: Points, suite: str) -> Finding:
    """Judge whether the peak of S-Paxos grows with the number of replicas."""
    spaxos = measured(points, suite, "spaxos")
    peaks = peaks_by("replicas", spaxos)
    claimed_peaks = [peak for replicas, peak in peaks.items() if replicas <= CLAIMED_TO_GROW_UP_TO]
    most_hosts = max(replicas for replicas in peaks if replicas <= CLAIMED_TO_GROW_UP_TO)
    growth = growth_by("replicas", spaxos)[most_hosts]
    verdict = grade_minimum(growth, reproduced_from=1.5, trend_from=1.1)
    rates = [peak.value for peak in claimed_peaks]
    never_falls = rates == sorted(rates)
    if verdict == "reproduced" and not never_falls:
        verdict = "trend"
    series = [series_of("S-Paxos", "spaxos", peaks)]
    with suppress(NotMeasuredError):  # JPaxos is only drawn for comparison.
        jpaxos = measured(points, suite, "jpaxos")
        series.append(series_of("JPaxos", "jpaxos", peaks_by("replicas", jpaxos)))
    mark = Mark("claimed: scales up to here", "x", 7, CLAIMED_TO_GROW_UP_TO)
    return Finding(
        ours=f"{spelled_out_times(growth)} from {min(peaks)} to {most_hosts} hosts",
        verdict=verdict,
        reason=f"Peak throughput on {most_hosts} hosts relative to {min(peaks)} hosts.",
        evidence=Evidence(x_title=_HOSTS, y_title=_PEAK, series=tuple(series), mark=mark),
        caveat=why_bounded("replicas", spaxos),
    )


def judge_spaxos_peak(points: Points, suite: str) -> Finding:
    """Judge whether S-Paxos reaches 500,000 requests/s."""
    spaxos = measured(points, suite, "spaxos")
    claimed_points = spaxos[spaxos["replicas"] <= CLAIMED_TO_GROW_UP_TO]
    peak = peak_of(claimed_points)
    evidence = Evidence(
        x_title=_HOSTS,
        y_title=_PEAK,
        series=(series_of("S-Paxos", "spaxos", peaks_by("replicas", spaxos)),),
        mark=Mark("claimed: 500,000", "y", 500e3),
    )
    return Finding(
        ours=f"{spelled_out_rate(peak)} on {fastest(claimed_points)['replicas']} hosts",
        verdict=grade_minimum(peak, reproduced_from=450e3, trend_from=200e3),
        reason=f"The highest peak on up to {claimed_points['replicas'].max()} hosts.",
        evidence=evidence,
        caveat=why_bounded("replicas", claimed_points),
    )


def grade_latency(increases: Collection[float]) -> Verdict:
    """Return the verdict on the claim that S-Paxos adds a third, given the shares that it adds."""
    return grade(
        reproduced=all(0.2 <= increase <= 0.45 for increase in increases),
        trend=all(0 < increase <= 0.8 for increase in increases),
    )


def judge_latency(points: Points, suite: str) -> Finding:
    """Judge whether S-Paxos adds a third to the latency at a low load."""
    of_jpaxos = measured(points, suite, "jpaxos")
    jpaxos = _quickest_by_hosts(of_jpaxos)
    spaxos = _quickest_by_hosts(measured(points, suite, "spaxos"))
    percents = {
        hosts: times_of(spaxos[hosts], jpaxos[hosts], MEAN_LATENCY).as_percent_more()
        for hosts in jpaxos
        if hosts in spaxos
    }
    if not percents:
        raise NotMeasuredError(f"Runs in {suite} were overloaded or are missing.")
    side_by_side = zip(*map(possible_values, percents.values()), strict=True)
    verdict = agreed(grade_latency([value / 100 for value in values]) for values in side_by_side)
    reason = "Mean unloaded latency, with one client per host."
    by_hosts = [
        f"{spelled_out(percent, '{:+.0f}%'.format)} with {hosts} hosts"
        for hosts, percent in percents.items()
    ]
    if lacking := sorted({*of_jpaxos["replicas"]} - percents.keys()):
        verdict = agreed([verdict, "not reproduced"])  # The missing points could only refute it.
        by_hosts += [f"no latency with {hosts} hosts" for hosts in lacking]
    return Finding(", ".join(by_hosts), verdict, reason, latency_evidence(percents))


def latency_evidence(percents: Mapping[int, Estimate] | Mapping[int, float]) -> Evidence:
    """Return the figure of what S-Paxos adds to the latency, by the number of hosts."""
    return Evidence(
        x_title=_HOSTS,
        y_title="Latency increase over JPaxos (%)",
        series=(series_of("S-Paxos", "spaxos", percents),),
        mark=Mark("claimed: +33%", "y", 33),
        kind="bars",
    )


def _quickest_by_hosts(rows: pd.DataFrame) -> dict[int, Point]:
    """Return the point with the better setting of `accept_to`, by the number of hosts.

    An overloaded point has no latency, and is left out.
    """
    rows = rows.dropna(subset=MEAN_LATENCY)
    quickest = rows.sort_values(["replicas", MEAN_LATENCY]).drop_duplicates("replicas")
    return {row["replicas"]: row for row in points_in(quickest)}


def judge_leader_network(points: Points, suite: str) -> Finding:
    """Judge whether S-Paxos is faster where the uplink is the JPaxos bottleneck.

    The suite varies the request size or, if that is fixed, the host count. The largest value
    decides.
    """
    jpaxos = measured(points, suite, "jpaxos")
    spaxos = measured(points, suite, "spaxos")
    varies_size = jpaxos["request_bytes"].nunique() > 1
    key = "request_bytes" if varies_size else "replicas"
    ratios = ratios_by(key, spaxos, jpaxos)
    largest = max(ratios)
    jpaxos_peak = fastest(jpaxos[jpaxos[key] == largest])
    # The paper names no number. With three hosts, the links allow a ratio of 2 at most.
    verdict = grade_minimum(ratios[largest], reproduced_from=1.5, trend_from=1.1)
    if _saturated(jpaxos_peak).cause is not Cause.UPLINK:
        verdict = "undecided"  # The claim is about a leader whose network is saturated.
    evidence = Evidence(
        x_title="Request size (bytes)" if varies_size else _HOSTS,
        y_title=_RATIO,
        series=(series_of("S-Paxos", "spaxos", ratios),),
        mark=Mark("claimed: more than JPaxos", "y", 1),
        is_x_log=varies_size,
    )
    hosts = jpaxos_peak["replicas"]
    requests = f"{jpaxos_peak['request_bytes']:,}-byte requests"
    condition = requests if varies_size else f"{hosts} hosts"
    return Finding(
        ours=f"{spelled_out_times(ratios[largest])} with {condition}",
        verdict=verdict,
        reason=f"With {requests} and {hosts} hosts, JPaxos is limited by "
        f"{_bottleneck(jpaxos_peak)}.",
        evidence=evidence,
        caveat=why_bounded(key, spaxos, jpaxos),
    )


# --- JPaxos -------------------------------------------------------------------------------------


def judge_saturation(points: Points, suite: str, suite_of_peaks: str) -> Finding:
    """Judge at what client count JPaxos peaks, whether or not it declines beyond."""
    rows = measured(points, suite, "jpaxos")
    at_peak = measured(points, suite_of_peaks, "jpaxos", replicas=rows["replicas"].iloc[0])
    by_clients = _fastest_by_clients(rows)
    rates = {row["clients"]: Estimate.stored(row, THROUGHPUT) for row in by_clients}
    most_clients = max(rates)
    highest = fastest(rows)
    highest_rate = Estimate.stored(highest, THROUGHPUT)
    remaining_share = times_of(by_clients[-1], highest, THROUGHPUT)
    peak = peak_of(at_peak)
    beyond = ""
    caveat = joined(why_bounded("replicas", at_peak), _NO_DECLINE)
    if judge(remaining_share, 1 - SATURATED_SHARE) is ratio.Verdict.WORSE:
        # A curve that declines has passed its own peak, whatever other batches would reach.
        beyond = f"As in the source, throughput then declines: {most_clients:,} clients get "
        beyond += f"{remaining_share.value:.0%} of that peak."
        caveat = ""
        if highest_rate.value < SATURATED_SHARE * peak.value:
            caveat = f"With other batch settings, JPaxos reaches {spelled_out_rate(peak)}."
        peak = highest_rate
    evidence = Evidence(
        x_title=_CLIENTS,
        y_title="Throughput (requests/s)",
        series=(series_of("JPaxos", "jpaxos", rates),),
        mark=Mark("claimed: 1,000", "x", 1000),
        is_x_log=True,
    )
    shares_of_peak = {clients: rate.over(peak).interval for clients, rate in rates.items()}
    # The highest shares saturate with the fewest clients.
    clients, most, fewest = (
        _clients_at_saturation(pd.Series(shares, list(rates)))
        for shares in zip(*shares_of_peak.values(), strict=True)
    )
    verdict = agreed(
        grade(reproduced=500 <= count <= 2000, trend=100 <= count <= 4000)
        for count in possible_values(Estimate(clients, fewest, most))
    )
    if clients == _NEVER:
        highest_share = highest_rate.value / peak.value
        reason = f"JPaxos reaches only {highest_share:.0%} of its peak at these client counts."
        return Finding(f"over {most_clients:,} clients", verdict, reason, evidence)
    reason = (
        f"The client count at which JPaxos reaches {SATURATED_SHARE:.0%} of its peak, "
        "interpolated between two runs."
    )
    return Finding(
        ours=f"about {clients:,} clients",
        verdict=if_exact(peak, verdict),
        reason=joined(reason, beyond),
        evidence=evidence,
        caveat=caveat,
    )


def _fastest_by_clients(rows: pd.DataFrame) -> list[Point]:
    return [fastest(with_equal_clients) for _, with_equal_clients in rows.groupby("clients")]


def _clients_at_saturation(shares_of_peak: pd.Series[float]) -> int:
    """Return the client count that first reaches `SATURATED_SHARE`, to two digits, or `_NEVER`.

    The series is indexed by the number of clients. The result is interpolated, on a logarithmic
    scale of clients, between the first run that reaches the share and the run before it.
    """
    if shares_of_peak.max() < SATURATED_SHARE:
        return _NEVER
    first_index = int(np.argmax(shares_of_peak.to_numpy() >= SATURATED_SHARE))
    neighbours = shares_of_peak.iloc[max(first_index - 1, 0) : first_index + 1]
    log_clients = np.log(neighbours.index.to_numpy(float))
    clients = np.exp(np.interp(SATURATED_SHARE, neighbours.to_numpy(), log_clients))
    return int(round_significant(clients, 2))


def judge_jpaxos_replicas(points: Points, suite: str) -> Finding:
    """Judge whether more replicas lower the peak of JPaxos slightly."""
    jpaxos = measured(points, suite, "jpaxos")
    changes = {
        hosts: growth.as_percent_more() for hosts, growth in growth_by("replicas", jpaxos).items()
    }
    fewest_hosts = min(changes)
    most_hosts = max(changes)
    change = changes[most_hosts]
    verdict = agreed(
        grade(reproduced=-20 <= percent < -RESOLUTION_PERCENT, trend=-30 <= percent <= 1)
        for percent in possible_values(change)
    )
    reason = f"Peak throughput on {most_hosts} hosts vs. {fewest_hosts} hosts."
    if abs(change.value) <= RESOLUTION_PERCENT:
        reason += f" The peak search cannot resolve differences within {RESOLUTION_PERCENT}%."
    evidence = Evidence(
        x_title=_HOSTS,
        y_title=f"Change from {fewest_hosts} hosts (%)",
        series=(series_of("JPaxos", "jpaxos", changes),),
        mark=Mark("claimed: slightly lower", "y", -20, -RESOLUTION_PERCENT),
    )
    return Finding(
        ours=f"{spelled_out(change, '{:+.1f}%'.format)} from {fewest_hosts} to {most_hosts} hosts",
        verdict=if_exact(change, verdict),
        reason=reason,
        evidence=evidence,
        caveat=why_bounded("replicas", jpaxos),
    )


def judge_jpaxos_bottleneck(points: Points, suite: str) -> Finding:
    """Judge whether JPaxos is bound by the leader's CPU on the fewest hosts, at any throughput."""
    jpaxos = measured(points, suite, "jpaxos")
    hosts = jpaxos["replicas"].min()
    rows = jpaxos[jpaxos["replicas"] == hosts]
    point = fastest(rows)
    bottleneck = _saturated(point)
    verdict = grade(reproduced=bottleneck == Bottleneck(Cause.CPU, Place.LEADER), trend=False)
    ratios = {
        count: quotient(*cpu_times_us(fastest(part))) for count, part in jpaxos.groupby("replicas")
    }
    evidence = Evidence(
        x_title=_HOSTS,
        y_title="CPU time, leader / follower",
        series=(series_of("JPaxos", "jpaxos", ratios),),
        mark=Mark("claimed: the leader is busier", "y", 1),
    )
    return Finding(
        ours=short_name(bottleneck),
        verdict="undecided" if bottleneck.bound == "at least" else verdict,
        reason=f"On {hosts} hosts, JPaxos is limited by {_bottleneck(point)}.",
        evidence=evidence,
        caveat=why_bounded("replicas", rows),
    )


def judge_jpaxos_peak(points: Points, suite: str) -> Finding:
    """Judge whether JPaxos peaks at 70,000 requests/s on the fewest hosts."""
    jpaxos = measured(points, suite, "jpaxos")
    peaks = peaks_by("replicas", jpaxos)
    peak = peaks[min(peaks)]
    verdict = agreed(
        grade(reproduced=abs(rps - 70e3) <= 7e3, trend=False) for rps in possible_values(peak)
    )
    evidence = Evidence(
        x_title=_HOSTS,
        y_title=_PEAK,
        series=(series_of("JPaxos", "jpaxos", peaks),),
        mark=Mark("claimed: 70,000", "y", 70e3),
        kind="bars",
    )
    return Finding(
        ours=f"{spelled_out_rate(peak)} on {min(peaks)} hosts",
        verdict=if_exact(peak, verdict),
        reason=f"Peak throughput on {min(peaks)} hosts.",
        evidence=evidence,
        caveat=why_bounded("replicas", jpaxos),
    )


def judge_followers(points: Points, suite: str) -> Finding:
    """Judge whether the followers of JPaxos are lightly loaded at its highest throughput."""
    rows = measured(points, suite, "jpaxos")
    percents = {row["clients"]: _follower_percent(row) for row in _fastest_by_clients(rows)}
    busiest = fastest(rows)
    percent = percents[busiest["clients"]]
    evidence = Evidence(
        x_title=_CLIENTS,
        y_title="CPU relative to the leader (%)",
        series=(series_of("JPaxos follower", "jpaxos", percents),),
        mark=Mark("claimed: lightly loaded", "y", 0, LIGHT_LOAD_PERCENT_MAX),
        is_x_log=True,
    )
    verdict = agreed(
        grade(reproduced=value <= LIGHT_LOAD_PERCENT_MAX, trend=False)
        for value in possible_values(percent)
    )
    return Finding(
        ours=f"{spelled_out(percent, '{:.0f}%'.format)} of the leader's CPU on "
        f"{busiest['replicas']} hosts",
        verdict=verdict,
        reason=f"CPU time at the highest throughput, with {busiest['clients']:,} clients. The "
        f"leader uses {cell(busiest, 'cpu_cores_leader_host'):.2g} cores.",
        evidence=evidence,
    )


def _follower_percent(point: Point) -> Estimate:
    follower = Estimate.stored(point, "cpu_cores_other_hosts")
    share = follower.over(Estimate.stored(point, "cpu_cores_leader_host"))
    return share.converted(lambda value: 100 * value)


def _saturated(point: Point) -> Bottleneck:
    """Return a point's bottleneck or, if a follower lagged, the saturated resource."""
    bottleneck = Bottleneck.of(point)
    return busiest_resource(point) if bottleneck.cause is Cause.LAGGING_FOLLOWER else bottleneck


def _bottleneck(point: Point) -> str:
    return describe_bottleneck(point) or "an unknown bottleneck"
