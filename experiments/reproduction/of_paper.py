"""The claims of the S-Paxos paper (SRDS 2012), judged by `paper_rules` on modelled hosts.

Every host executes every request, so the S-Paxos speedup depends on execution's share of the CPU
time per request. The profile `srds12` assumes that share, so two claims also report other shares.
Three more claims are built into the profile, and are not evidence.
"""

from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import Any

import pandas as pd
from msgspec.structs import replace

from actors.notation.formatting import joined
from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction import paper_rules as rules
from experiments.reproduction.claim import Claim, CostFigure, Finding, series_of
from experiments.reproduction.groups import PAPER
from experiments.reproduction.main_claim import judge_ratio, judged_hosts
from experiments.reproduction.of_model import ratio_with_backend
from experiments.reproduction.readings import (
    NotMeasuredError,
    Points,
    measured,
    peaks_by,
    ratios_by,
)
from experiments.storage.claim_evidence import Evidence
from experiments.text.numbers import spelled_out_rate, spelled_out_times

ASSUMED_SHARE = 0.1
"""Execution's share of the CPU time per request in the profile `srds12`."""

_REPLICAS = "srds12_replicas"
_SPLIT = "srds12_split"
_CLIENTS = "srds12_clients"
_UNLOADED = "srds12_unloaded"
_REQUEST_SIZE = "srds12_request_size"

_BY_ASSUMPTION = (
    f"The model assumes that execution takes {ASSUMED_SHARE:.0%} of a request's CPU time."
)


def _judge_spaxos_ratio(points: Points) -> Finding:
    finding = judge_ratio(points, _REPLICAS)
    reason = finding.reason
    with suppress(NotMeasuredError):  # A quick reproduction has no runs on Ray.
        reason += f" On Ray actors it is {spelled_out_times(ratio_with_backend(points, 'ray'))}."
    by_share = _ratios_by_share(points)
    extremes = _extremes(by_share, judged_hosts(points, _REPLICAS))
    dependence = _dependence_on_share(
        [(share, spelled_out_times(ratio)) for share, ratio in extremes]
    )
    return finding._replace(
        reason=reason,
        evidence=_with_other_shares(finding, by_share),
        caveat=joined(finding.caveat, dependence),
    )


def _judge_spaxos_peak(points: Points) -> Finding:
    finding = rules.judge_spaxos_peak(points, _REPLICAS)
    by_share = _peaks_by_share(points)
    hosts = rules.CLAIMED_TO_GROW_UP_TO
    results = [(share, spelled_out_rate(rate)) for share, rate in _extremes(by_share, hosts)]
    return finding._replace(
        evidence=_with_other_shares(finding, by_share),
        caveat=joined(finding.caveat, _dependence_on_share(results, f"On {hosts} hosts, the peak")),
    )


def _judge_jpaxos_bottleneck(points: Points) -> Finding:
    finding = rules.judge_jpaxos_bottleneck(points, _REPLICAS)
    return finding._replace(
        verdict="assumed" if finding.verdict == "reproduced" else finding.verdict,
        reason="The model makes the leader's CPU the bottleneck, so this is not evidence.",
    )


def _judge_jpaxos_peak(points: Points) -> Finding:
    finding = rules.judge_jpaxos_peak(points, _REPLICAS)
    verdict = "fitted" if finding.verdict == "reproduced" else finding.verdict
    reason = "The model was fitted to this number, so it is not evidence."
    return finding._replace(verdict=verdict, reason=reason)


def _judge_jpaxos_followers(points: Points) -> Finding:
    finding = rules.judge_followers(points, _CLIENTS)
    return finding._replace(
        verdict="assumed" if finding.verdict == "reproduced" else finding.verdict,
        reason=f"The model charges a follower the assumed {ASSUMED_SHARE:.0%} of a request's CPU "
        "time, so this is not evidence.",
    )


# --- The assumed share of execution -------------------------------------------------------------

ByShare = Mapping[float, Mapping[Any, Estimate]]
"""Results by the share of execution, and then by the number of replicas."""


def speedups_at_extreme_shares(points: Points, hosts: int) -> list[tuple[float, Estimate]]:
    """Return the largest and the smallest share, each with its speedup, if they were measured."""
    return _extremes(_ratios_by_share(points), hosts)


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
    """Return the speedups with other shares, or nothing if they were not measured."""
    try:
        jpaxos = _split_by_share(points, "jpaxos")
        spaxos = _split_by_share(points, "spaxos")
        shares = sorted(jpaxos.keys() & spaxos.keys())
        return {share: ratios_by("replicas", spaxos[share], jpaxos[share]) for share in shares}
    except NotMeasuredError:
        return {}


def _extremes(by_share: ByShare, hosts: int) -> list[tuple[float, Estimate]]:
    """Return the largest and the smallest share, each with its result on `hosts` hosts."""
    shares = [share for share, results in by_share.items() if hosts in results]
    if len(shares) < 2:
        return []
    return [(share, by_share[share][hosts]) for share in (max(shares), min(shares))]


def _dependence_on_share(
    results_at_extremes: list[tuple[float, str]], subject: str = "The speedup"
) -> str:
    """Return sentences on the assumed share, and on the results with other shares, if measured.

    `results_at_extremes` has the largest and the smallest share, each with its result as text.
    """
    if not results_at_extremes:
        return _BY_ASSUMPTION
    (large, with_large), (small, with_small) = results_at_extremes
    return (
        f"{_BY_ASSUMPTION} {subject} is {with_large} if that share is {large:.0%}, and "
        f"{with_small} if it is {small:.0%}."
    )


def _with_other_shares(finding: Finding, by_share: ByShare) -> Evidence:
    """Return the figure of a finding, with further lines for the smallest and the largest share."""
    assert finding.evidence is not None
    (line,) = finding.evidence.series
    lines = [replace(line, name=f"{ASSUMED_SHARE:.0%} execution")]
    if by_share:
        lines += [
            series_of(f"{share:.0%}", "spaxos", by_share[share], is_secondary=True)
            for share in (min(by_share), max(by_share))
        ]
    return replace(finding.evidence, series=tuple(lines))


CLAIMS = (
    Claim(
        claim_id="spaxos-ratio",
        claim="S-Paxos reaches up to 5 times the throughput of JPaxos",
        paper="5 times",
        suites=(_REPLICAS,),
        judge=_judge_spaxos_ratio,
        group=PAPER,
        caveat_suites=(_SPLIT,),
    ),
    Claim(
        claim_id="spaxos-grows",
        claim="S-Paxos throughput grows with the host count",
        paper="up to 7 to 11 hosts",
        suites=(_REPLICAS,),
        judge=partial(rules.judge_growth, suite=_REPLICAS),
        group=PAPER,
        filter={"protocol": "spaxos"},
    ),
    Claim(
        claim_id="spaxos-peak",
        claim="S-Paxos reaches up to 500,000 requests/s",
        paper="500,000 requests/s",
        suites=(_REPLICAS,),
        judge=_judge_spaxos_peak,
        group=PAPER,
        filter={"protocol": "spaxos"},
        caveat_suites=(_SPLIT,),
    ),
    Claim(
        claim_id="latency",
        claim="S-Paxos has only about one third more latency than JPaxos",
        paper="+33%",
        suites=(_UNLOADED,),
        judge=partial(rules.judge_latency, suite=_UNLOADED),
        group=PAPER,
        columns=("latency_ms_mean",),
        cost_figure=CostFigure("latency_breakdown", _UNLOADED),
    ),
    Claim(
        claim_id="leader-network",
        claim="S-Paxos also offloads a leader whose network is the bottleneck",
        paper="more than JPaxos",
        suites=(_REQUEST_SIZE,),
        judge=partial(rules.judge_leader_network, suite=_REQUEST_SIZE),
        group=PAPER,
    ),
    Claim(
        claim_id="jpaxos-saturates",
        claim="JPaxos saturates at about 1,000 clients",
        paper="1,000 clients",
        suites=(_CLIENTS, _REPLICAS),
        judge=partial(rules.judge_saturation, suite=_CLIENTS, suite_of_peaks=_REPLICAS),
        group=PAPER,
        filter={"protocol": "jpaxos"},
    ),
    Claim(
        claim_id="jpaxos-replicas",
        claim="JPaxos throughput drops slightly with more hosts",
        paper="slightly lower",
        suites=(_REPLICAS,),
        judge=partial(rules.judge_jpaxos_replicas, suite=_REPLICAS),
        group=PAPER,
        filter={"protocol": "jpaxos"},
    ),
    Claim(
        claim_id="jpaxos-bottleneck",
        claim="The JPaxos bottleneck is the leader's CPU",
        paper="leader's CPU",
        suites=(_REPLICAS,),
        judge=_judge_jpaxos_bottleneck,
        group=PAPER,
        filter={"protocol": "jpaxos"},
    ),
    Claim(
        claim_id="jpaxos-peak",
        claim="JPaxos peaks at 70,000 requests/s",
        paper="70,000 requests/s",
        suites=(_REPLICAS,),
        judge=_judge_jpaxos_peak,
        group=PAPER,
        filter={"protocol": "jpaxos"},
    ),
    Claim(
        claim_id="jpaxos-followers",
        claim="JPaxos followers are only lightly loaded",
        paper="lightly",
        suites=(_CLIENTS,),
        judge=_judge_jpaxos_followers,
        group=PAPER,
        filter={"protocol": "jpaxos"},
        columns=("throughput_rps", "cpu_cores_leader_host", "cpu_cores_other_hosts"),
    ),
)
"""The main claim comes first."""
