"""The claims of the S-Paxos paper. docs/internals/claims.md names their sources.

`CLAIMS`, at the end, lists them. Each names the function that judges it from the measured points,
and returns our value, the verdict and the data of its figure. The thresholds in these functions say
how close a value must come to the claim to count as reproduced, or as a trend.

Every host executes every request, so the gain of S-Paxos depends on the share of execution in the
CPU time of a request. We can only assume that share, so claims also show their results with others.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

import numpy as np
import pandas as pd

from experiments.analysis.wording import sentences
from experiments.reproduction.claim import (
    Claim,
    Finding,
    format_rate,
    format_ratio,
    grade,
    grade_minimum,
    if_exact,
)
from experiments.reproduction.groups import PAPER
from experiments.reproduction.of_model import ratio_with_backend
from experiments.reproduction.readings import (
    NotMeasuredError,
    Points,
    fastest,
    measured,
    peak_of,
    peaks_by,
    ratios_by,
    why_bounded,
)
from experiments.results.bounds import Bounded
from experiments.results.claim_evidence import Evidence, Mark, Series
from experiments.results.limit_words import limit_in_words
from experiments.results.limits import Cause, cause_of
from experiments.results.reproduction_files import Verdict

CLAIMED_TO_GROW_UP_TO = 11
"""Replicas up to which the paper claims that the throughput of S-Paxos grows."""

ASSUMED_SHARE = 0.1
"""The share of execution in the CPU time of a request, as the profile `srds12` has it."""

RESOLUTION_PERCENT = 2
"""A search for a peak ignores smaller gains, so smaller differences between peaks prove little."""

# The suites that vary the replicas, the share of execution, and the clients.
_REPLICAS = "srds12_replicas"
_SPLIT = "srds12_split"
_CLIENTS = "srds12_clients"

# The titles of axes.
_HOSTS = "Hosts (count)"
_PEAK = "Peak (requests/s)"
_RATIO = "Peak relative to JPaxos (times)"

_BY_ASSUMPTION = f"It assumes that execution takes {ASSUMED_SHARE:.0%} of a request's CPU time."


# --- S-Paxos ------------------------------------------------------------------------------------


def _judge_spaxos_ratio(points: Points) -> Finding:
    jpaxos = measured(points, _REPLICAS, "jpaxos")
    spaxos = measured(points, _REPLICAS, "spaxos")
    ratios = ratios_by("replicas", spaxos, jpaxos)
    claimed = [replicas for replicas in ratios if replicas <= CLAIMED_TO_GROW_UP_TO]
    hosts = max(claimed, key=lambda replicas: ratios[replicas].value)
    reason = f"This is the ratio of the peaks with {hosts} hosts."
    with suppress(NotMeasuredError):  # A quick reproduction leaves it out.
        reason += f" On Ray actors it is {format_ratio(ratio_with_backend(points, 'ray'))}."
    by_share = _ratios_by_share(points)
    evidence = Evidence(
        x_title=_HOSTS,
        y_title=_RATIO,
        series=_with_other_shares(ratios, by_share),
        mark=Mark("claimed: 5 times", "y", 5),
    )
    span = [(share, format_ratio(ratio)) for share, ratio in _extremes(by_share, hosts)]
    return Finding(
        format_ratio(ratios[hosts]),
        grade_minimum(ratios[hosts], reproduced_from=4.75, trend_from=2),
        reason,
        evidence,
        sentences(why_bounded("replicas", spaxos, jpaxos), _dependence_on_share(span)),
    )


def _judge_spaxos_grows(points: Points) -> Finding:
    spaxos = measured(points, _REPLICAS, "spaxos")
    peaks = peaks_by("replicas", spaxos)
    claimed = [peak for replicas, peak in peaks.items() if replicas <= CLAIMED_TO_GROW_UP_TO]
    growth = claimed[-1].over(claimed[0])
    verdict = grade_minimum(growth, reproduced_from=1.5, trend_from=1.1)
    rates = [peak.value for peak in claimed]
    if verdict == "reproduced" and rates != sorted(rates):
        verdict = "trend"
    series = [Series.of("S-Paxos", "spaxos", peaks)]
    with suppress(NotMeasuredError):  # It only shows the contrast.
        jpaxos = measured(points, _REPLICAS, "jpaxos")
        series.append(Series.of("JPaxos", "jpaxos", peaks_by("replicas", jpaxos)))
    mark = Mark("claimed: grows until here", "x", 7, CLAIMED_TO_GROW_UP_TO)
    most = max(replicas for replicas in peaks if replicas <= CLAIMED_TO_GROW_UP_TO)
    return Finding(
        f"{format_ratio(growth)} from {min(peaks)} to {most} hosts",
        verdict,
        "The hosts share the clients, but each one acknowledges and executes all requests.",
        Evidence(x_title=_HOSTS, y_title=_PEAK, series=tuple(series), mark=mark),
        why_bounded("replicas", spaxos),
    )


def _judge_spaxos_peak(points: Points) -> Finding:
    spaxos = measured(points, _REPLICAS, "spaxos")
    claimed = spaxos[spaxos["replicas"] <= CLAIMED_TO_GROW_UP_TO]
    peak = peak_of(claimed)
    by_share = _peaks_by_share(points)
    evidence = Evidence(
        x_title=_HOSTS,
        y_title=_PEAK,
        series=_with_other_shares(peaks_by("replicas", spaxos), by_share),
        mark=Mark("claimed: 500,000", "y", 500e3),
    )
    extremes = _extremes(by_share, CLAIMED_TO_GROW_UP_TO)
    span = [(share, format_rate(rate)) for share, rate in extremes]
    dependence = _dependence_on_share(span, f"On {CLAIMED_TO_GROW_UP_TO} hosts, it")
    return Finding(
        format_rate(peak),
        grade_minimum(peak, reproduced_from=450e3, trend_from=200e3),
        f"This is the highest peak on up to {CLAIMED_TO_GROW_UP_TO} hosts. It has "
        f"{fastest(claimed)['replicas']} hosts.",
        evidence,
        sentences(why_bounded("replicas", claimed), dependence),
    )


def _judge_latency(points: Points) -> Finding:
    jpaxos_ms = _unloaded_latencies_ms(points, "jpaxos")
    spaxos_ms = _unloaded_latencies_ms(points, "spaxos")
    growth = spaxos_ms / jpaxos_ms - 1
    verdict = grade(
        reproduced=bool(growth.between(0.2, 0.45).all()),
        trend=bool(growth.between(0, 0.8, inclusive="right").all()),
    )
    reason = (
        "This is the mean latency without load, over one client at each host. A batch must be "
        "stable before it is ordered, which takes longer with more hosts."
    )
    evidence = Evidence(
        x_title=_HOSTS,
        y_title="Latency above JPaxos (%)",
        series=(Series.of("S-Paxos", "spaxos", (100 * growth).to_dict()),),
        mark=Mark("claimed: +33%", "y", 33),
        kind="bars",
    )
    shares = _join(f"{share:+.0%}" for share in growth)
    return Finding(f"{shares} with {_join(growth.index)} hosts", verdict, reason, evidence)


def _unloaded_latencies_ms(points: Points, protocol: str) -> "pd.Series[float]":
    """Return the mean latency by number of hosts, with the better setting of `accept_to`."""
    rows = measured(points, "srds12_unloaded", protocol)
    return rows.groupby("replicas")["latency_ms_mean"].min()


def _judge_leader_network(points: Points) -> Finding:
    jpaxos = measured(points, "srds12_request_size", "jpaxos")
    spaxos = measured(points, "srds12_request_size", "spaxos")
    ratios = ratios_by("request_bytes", spaxos, jpaxos)
    size = max(ratios)
    of_jpaxos = fastest(jpaxos[jpaxos["request_bytes"] == size])
    # The paper names no number. With three hosts, the links allow a ratio of 2 at most.
    verdict = grade_minimum(ratios[size], reproduced_from=1.5, trend_from=1.1)
    if cause_of(of_jpaxos) is not Cause.UPLINK:
        verdict = "undecided"
    limit = limit_in_words(of_jpaxos)
    evidence = Evidence(
        x_title="Request size (bytes)",
        y_title=_RATIO,
        series=(Series.of("S-Paxos", "spaxos", ratios),),
        mark=Mark("claimed: more than JPaxos", "y", 1),
        is_x_log=True,
    )
    return Finding(
        f"{format_ratio(ratios[size])} with requests of {size:,} bytes",
        verdict,
        f"With these requests and {of_jpaxos['replicas']} hosts, JPaxos is limited by {limit}.",
        evidence,
        why_bounded("request_bytes", spaxos, jpaxos),
    )


# --- The assumed share of execution -------------------------------------------------------------

ByShare = Mapping[float, Mapping[Any, Bounded]]
"""Results by the share of execution, and then by the number of replicas."""


def _split_by_share(points: Points, protocol: str) -> dict[Any, pd.DataFrame]:
    """Return the points of a protocol for each share of execution that was measured."""
    rows = measured(points, _SPLIT, protocol)
    execution_us = rows["cpu_us_per_executed_request"]
    share = execution_us / (execution_us + rows["cpu_us_per_client_request"])
    shares = share.round(3)
    return {value: rows[shares == value] for value in sorted(shares.unique())}


def _peaks_by_share(points: Points) -> ByShare:
    """Return the peaks of S-Paxos with other shares, or nothing if they were not measured."""
    try:
        spaxos = _split_by_share(points, "spaxos")
    except NotMeasuredError:
        return {}
    return {share: peaks_by("replicas", rows) for share, rows in spaxos.items()}


def _ratios_by_share(points: Points) -> ByShare:
    """Return the ratios of the peaks with other shares, or nothing if they were not measured."""
    try:
        jpaxos = _split_by_share(points, "jpaxos")
        spaxos = _split_by_share(points, "spaxos")
        shares = sorted(jpaxos.keys() & spaxos.keys())
        return {share: ratios_by("replicas", spaxos[share], jpaxos[share]) for share in shares}
    except NotMeasuredError:
        return {}


def _extremes(by_share: ByShare, hosts: int) -> list[tuple[float, Bounded]]:
    """Return the largest and the smallest share, each with its result on so many hosts."""
    shares = [share for share, results in by_share.items() if hosts in results]
    if len(shares) < 2:
        return []
    return [(share, by_share[share][hosts]) for share in (max(shares), min(shares))]


def _dependence_on_share(span: list[tuple[float, str]], subject: str = "It") -> str:
    """Return the assumption and, if they were measured, the results with its extreme values."""
    if not span:
        return _BY_ASSUMPTION
    (large, with_large), (small, with_small) = span
    return (
        f"{_BY_ASSUMPTION} {subject} is {with_large} if that share is {large:.0%}, and "
        f"{with_small} if it is {small:.0%}."
    )


def _with_other_shares(assumed: Mapping[Any, Bounded], by_share: ByShare) -> tuple[Series, ...]:
    """Return the line of S-Paxos, and one each for the smallest and the largest share."""
    main = Series.of(f"{ASSUMED_SHARE:.0%} execution", "spaxos", assumed)
    if not by_share:
        return (main,)
    others = [
        Series.of(f"{share:.0%}", "spaxos", by_share[share], is_secondary=True)
        for share in (min(by_share), max(by_share))
    ]
    return (main, *others)


# --- JPaxos -------------------------------------------------------------------------------------


def _judge_jpaxos_saturates(points: Points) -> Finding:
    rows = measured(points, _CLIENTS, "jpaxos")
    at_peak = measured(points, _REPLICAS, "jpaxos", replicas=rows["replicas"].iloc[0])
    peak = peak_of(at_peak)
    rates = rows.groupby("clients")["throughput_rps"].max()
    shares = rates / peak.value
    evidence = Evidence(
        x_title="Clients (count)",
        y_title="Throughput (requests/s)",
        series=(Series.of("JPaxos", "jpaxos", rates.to_dict()),),
        mark=Mark("claimed: 1,000", "x", 1000),
        is_x_log=True,
    )
    if shares.max() < 0.95:
        reason = f"It reaches only {shares.max():.0%} of its peak with these clients."
        return Finding(f"over {rates.index[-1]:,} clients", "not reproduced", reason, evidence)
    clients = _clients_at(shares, 0.95)
    stays_saturated = shares.iloc[-1] > 0.9
    verdict = grade(
        reproduced=500 <= clients <= 2000 and stays_saturated, trend=100 <= clients <= 4000
    )
    return Finding(
        f"about {clients:,} clients",
        if_exact(peak, verdict),
        "There it reaches 95% of its peak. The number is interpolated between two runs.",
        evidence,
        why_bounded("replicas", at_peak),
    )


def _clients_at(shares: "pd.Series[float]", wanted: float) -> int:
    """Return with how many clients a share of the peak is first reached, to two digits."""
    first = int(np.argmax(shares.to_numpy() >= wanted))
    around = shares.iloc[max(first - 1, 0) : first + 1]
    clients = np.exp(np.interp(wanted, around.to_numpy(), np.log(around.index.to_numpy(float))))
    return int(float(f"{clients:.2g}"))


def _judge_jpaxos_replicas(points: Points) -> Finding:
    jpaxos = measured(points, _REPLICAS, "jpaxos")
    peaks = peaks_by("replicas", jpaxos)
    fewest = min(peaks)
    most = max(peaks)
    changes = {}
    for replicas, peak in peaks.items():
        ratio = peak.over(peaks[fewest])
        changes[replicas] = Bounded(100 * (ratio.value - 1), ratio.bound)
    change = changes[most]
    verdict = grade(
        reproduced=-20 <= change.value < -RESOLUTION_PERCENT, trend=-30 <= change.value <= 1
    )
    reason = "The leader sends each proposal to more followers, but batching amortizes that cost."
    if abs(change.value) <= RESOLUTION_PERCENT:
        reason += f" A search cannot tell peaks apart that are within {RESOLUTION_PERCENT}%."
    evidence = Evidence(
        x_title=_HOSTS,
        y_title=f"Change from {fewest} hosts (%)",
        series=(Series.of("JPaxos", "jpaxos", changes),),
        mark=Mark("claimed: slightly lower", "y", -20, -RESOLUTION_PERCENT),
    )
    return Finding(
        f"{change.qualify(f'{change.value:+.1f}%')} from {fewest} to {most} hosts",
        if_exact(change, verdict),
        reason,
        evidence,
        why_bounded("replicas", jpaxos),
    )


def _judge_jpaxos_peak(points: Points) -> Finding:
    jpaxos = measured(points, _REPLICAS, "jpaxos")
    peaks = peaks_by("replicas", jpaxos)
    peak = peaks[min(peaks)]
    verdict: Verdict = "fitted" if abs(peak.value - 70e3) <= 7e3 else "not reproduced"
    evidence = Evidence(
        x_title=_HOSTS,
        y_title=_PEAK,
        series=(Series.of("JPaxos", "jpaxos", peaks),),
        mark=Mark("claimed: 70,000", "y", 70e3),
        kind="bars",
    )
    return Finding(
        format_rate(peak),
        if_exact(peak, verdict),
        "The model was fitted to this number, so it is no evidence.",
        evidence,
        why_bounded("replicas", jpaxos),
    )


def _judge_jpaxos_followers(points: Points) -> Finding:
    rows = measured(points, _CLIENTS, "jpaxos").sort_values("clients")
    percents = 100 * rows["cpu_cores_other_hosts"] / rows["cpu_cores_leader_host"]
    percent = percents.iloc[int(np.argmax(rows["throughput_rps"].to_numpy()))]
    by_clients = dict(zip(rows["clients"], percents, strict=True))
    evidence = Evidence(
        x_title="Clients (count)",
        y_title="CPU relative to the leader (%)",
        series=(Series.of("follower of JPaxos", "jpaxos", by_clients),),
        mark=Mark("claimed: lightly loaded", "y", 0, 25),
        is_x_log=True,
    )
    return Finding(
        f"{percent:.0f}% of the leader's CPU",
        "assumed" if percent <= 25 else "not reproduced",
        f"A follower mostly executes requests, so this repeats the assumed {ASSUMED_SHARE:.0%}.",
        evidence,
    )


def _join(values: Iterable[object]) -> str:
    return ", ".join(map(str, values))


CLAIMS = (
    Claim(
        "spaxos-ratio",
        "S-Paxos reaches up to 5 times the throughput of JPaxos",
        "5 times",
        (_REPLICAS,),
        _judge_spaxos_ratio,
        group=PAPER,
        figure="throughput_by_replicas",
        caveat_suites=(_SPLIT,),
    ),
    Claim(
        "spaxos-grows",
        "S-Paxos gains throughput with more replicas",
        "up to 7 to 11 hosts",
        (_REPLICAS,),
        _judge_spaxos_grows,
        group=PAPER,
        filter={"protocol": "spaxos"},
        figure="throughput_by_replicas",
    ),
    Claim(
        "spaxos-peak",
        "S-Paxos reaches up to 500,000 requests/s",
        "500,000 requests/s",
        (_REPLICAS,),
        _judge_spaxos_peak,
        group=PAPER,
        filter={"protocol": "spaxos"},
        figure="calibration",
        caveat_suites=(_SPLIT,),
    ),
    Claim(
        "latency",
        "S-Paxos adds only about one third to the latency of JPaxos",
        "+33%",
        ("srds12_unloaded",),
        _judge_latency,
        group=PAPER,
        columns=("latency_ms_mean",),
        figure="latency_without_load",
    ),
    Claim(
        "leader-network",
        "S-Paxos also offloads a leader whose network is the bottleneck",
        "more than JPaxos",
        ("srds12_request_size",),
        _judge_leader_network,
        group=PAPER,
        figure="throughput_by_request_size",
    ),
    Claim(
        "jpaxos-saturates",
        "JPaxos saturates at about 1,000 clients",
        "1,000 clients",
        (_CLIENTS, _REPLICAS),
        _judge_jpaxos_saturates,
        group=PAPER,
        filter={"protocol": "jpaxos"},
        figure="throughput_by_clients",
    ),
    Claim(
        "jpaxos-replicas",
        "More replicas lower the throughput of JPaxos slightly",
        "slightly lower",
        (_REPLICAS,),
        _judge_jpaxos_replicas,
        group=PAPER,
        filter={"protocol": "jpaxos"},
        figure="throughput_by_replicas",
    ),
    Claim(
        "jpaxos-peak",
        "JPaxos is limited by its leader's CPU",
        "70,000 requests/s",
        (_REPLICAS,),
        _judge_jpaxos_peak,
        group=PAPER,
        filter={"protocol": "jpaxos"},
        figure="throughput_by_clients",
    ),
    Claim(
        "jpaxos-followers",
        "Followers of JPaxos are only lightly loaded",
        "lightly",
        (_CLIENTS,),
        _judge_jpaxos_followers,
        group=PAPER,
        filter={"protocol": "jpaxos"},
        columns=("throughput_rps", "cpu_cores_leader_host", "cpu_cores_other_hosts"),
        figure="usage_of_hosts",
    ),
)
"""The main claim comes first."""
