"""Tests the objections that Heidi Howard's notes raise against the S-Paxos paper.

`CLAIMS`, at the end, lists the objections, and docs/internals/claims.md has their source. Each
names a function that judges it from the measured points, which it gets as a table for each suite.
That function returns a `Finding`: our value, the verdict, and the data of a figure (`Evidence`).
The verdict "reproduced" means that the objection holds.

The paper compares S-Paxos with JPaxos by their peaks.
"""

from functools import cache

import numpy as np
import pandas as pd

from actors.notation.formatting import format_significant, joined
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.ratio import times_of
from experiments.extras.checking import message_counts
from experiments.reproduction.claim import (
    Claim,
    CostFigure,
    Finding,
    grade,
    grade_minimum,
    if_exact,
    series_of,
)
from experiments.reproduction.groups import NOTES
from experiments.reproduction.readings import (
    COMPARED,
    NotMeasuredError,
    Points,
    fastest,
    measured,
    peak_of,
    ratio_of_peaks,
    why_bounded,
)
from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import cell, points_in
from experiments.storage.claim_evidence import Evidence, Mark, Series
from experiments.text.numbers import spelled_out_rate, spelled_out_times

EQUAL_LATENCY_MS = 10.0
"""The latency at which the throughputs are compared."""

_MEDIAN = "latency_ms_p50"
_TAIL = "latency_ms_p99"


def _judge_equal_latency(points: Points) -> Finding:
    """Confirm the objection if the speedup at equal latency is clearly below the peak speedup."""
    curves = {
        protocol: measured(points, "srds12_equal_latency", protocol).sort_values("clients")
        for protocol in COMPARED
    }
    hosts = curves["spaxos"]["replicas"].iloc[0]
    at_peaks = {
        protocol: measured(points, "srds12_replicas", protocol, replicas=hosts)
        for protocol in COMPARED
    }
    spaxos_at_median = _throughput_within(curves["spaxos"], _MEDIAN)
    spaxos_at_tail = _throughput_within(curves["spaxos"], _TAIL)
    ratio_at_median = spaxos_at_median.over(_throughput_within(curves["jpaxos"], _MEDIAN))
    ratio_at_tail = spaxos_at_tail.over(_throughput_within(curves["jpaxos"], _TAIL))
    ratio_at_peaks = ratio_of_peaks(at_peaks["spaxos"], at_peaks["jpaxos"])
    # The share of S-Paxos's advantage at the peaks that remains at equal median latency.
    remaining_share = ratio_at_median.over(ratio_at_peaks)
    verdict = grade(reproduced=remaining_share.value <= 0.8, trend=remaining_share.value <= 0.95)
    spaxos_peak = fastest(at_peaks["spaxos"])
    ours = (
        f"{spelled_out_times(ratio_at_median)} at a median of {EQUAL_LATENCY_MS:g} ms, "
        f"{spelled_out_times(ratio_at_tail)} at a p99 of {EQUAL_LATENCY_MS:g} ms"
    )
    reason = (
        f"On {hosts} hosts, the peak speedup is {spelled_out_times(ratio_at_peaks)}. At its peak, "
        f"S-Paxos has {spaxos_peak['clients']:,} clients and a median latency of "
        f"{cell(spaxos_peak, _MEDIAN):,.0f} ms."
    )
    ratio_to_jpaxos_peak = spaxos_at_median.over(peak_of(at_peaks["jpaxos"]))
    caveat_on_tuning = (
        "Both curves use the same fixed window and batch size, which are not tuned for this "
        "latency. If JPaxos reached its peak at that median, the speedup would be "
        f"{spelled_out_times(ratio_to_jpaxos_peak)}."
    )
    return Finding(
        ours=ours,
        verdict=if_exact(remaining_share, verdict),
        reason=reason,
        evidence=_latency_curves(curves),
        caveat=joined(caveat_on_tuning, why_bounded("replicas", *at_peaks.values())),
    )


def _latency_curves(curves: dict[str, pd.DataFrame]) -> Evidence:
    """Return the figure of the median and the 99th percentile against the throughput."""
    series = []
    for protocol, label in COMPARED.items():
        rows = points_in(curves[protocol])
        medians = {row["throughput_rps"]: cell(row, _MEDIAN) for row in rows}
        tails = {row["throughput_rps"]: cell(row, _TAIL) for row in rows}
        series.append(series_of(f"{label}, p50", protocol, medians))
        series.append(series_of(f"{label}, p99", protocol, tails, is_secondary=True))
    return Evidence(
        x_title="Throughput (requests/s)",
        y_title="Latency (ms)",
        series=tuple(series),
        mark=Mark(f"compared at {EQUAL_LATENCY_MS:g} ms", "y", EQUAL_LATENCY_MS),
        is_y_log=True,
    )


def _throughput_within(curve: pd.DataFrame, latency_key: str) -> Estimate:
    """Return the throughput at which a curve, ordered by clients, exceeds `EQUAL_LATENCY_MS`.

    It is interpolated between the last run within that latency and the next run. Without a next
    latency, the throughput of that last run is a lower bound.
    """
    rates = curve["throughput_rps"].to_numpy()
    latencies_ms = curve[latency_key].to_numpy()
    indexes_within = np.flatnonzero(latencies_ms <= EQUAL_LATENCY_MS)
    if len(indexes_within) == 0:
        protocol = curve["protocol"].iloc[0]
        raise NotMeasuredError(f"No run of {protocol} has {latency_key} <= {EQUAL_LATENCY_MS:g}.")
    last_index = indexes_within[-1]
    if last_index + 1 == len(curve) or np.isnan(latencies_ms[last_index + 1]):
        return Estimate.single(float(rates[last_index]), "at least")
    last_and_next = slice(last_index, last_index + 2)
    return Estimate.single(
        float(np.interp(EQUAL_LATENCY_MS, latencies_ms[last_and_next], rates[last_and_next]))
    )


def _judge_different_workloads(points: Points) -> Finding:
    jpaxos = fastest(measured(points, "srds12_clients", "jpaxos", clients=1000))
    spaxos = fastest(measured(points, "srds12_clients", "spaxos", clients=1000))
    times = times_of(spaxos, jpaxos, THROUGHPUT)
    series = []
    for protocol, label in COMPARED.items():
        rows = points["srds12_clients"]
        rates = rows[rows["protocol"] == protocol].groupby("clients")["throughput_rps"].max()
        series.append(series_of(label, protocol, rates.to_dict()))
    evidence = Evidence(
        x_title="Clients",
        y_title="Offered load (requests/s)",
        series=tuple(series),
        mark=Mark("same client count", "x", 1000),
        is_x_log=True,
    )
    jpaxos_text, spaxos_text = (
        spelled_out_rate(Estimate.single(each[THROUGHPUT])) for each in (jpaxos, spaxos)
    )
    return Finding(
        ours=f"{jpaxos_text} and {spaxos_text} from 1,000 clients",
        verdict=grade_minimum(times, reproduced_from=1.5, trend_from=1.1),
        reason="The request rates that closed-loop clients offered to JPaxos and to S-Paxos.",
        evidence=evidence,
    )


@cache
def _message_counts() -> list[message_counts.MessageCount]:
    """Count the messages once, although the claims are judged again after each suite."""
    return message_counts.count_all(("multipaxos", "spaxos"), message_counts.REPLICAS)


def _judge_network_load(points: Points) -> Finding:
    # The messages per request, by protocol and then by the number of hosts.
    messages: dict[str, dict[int, float]] = {"multipaxos": {}, "spaxos": {}}
    for count in _message_counts():
        if count.accept_to == "all":  # Votes go to all hosts, and not only to the leader.
            messages[count.protocol][count.replicas] = count.network_messages
    multipaxos_messages = messages["multipaxos"][3]
    spaxos_messages = messages["spaxos"][3]
    evidence = Evidence(
        x_title="Hosts",
        y_title="Messages per request",
        series=(
            series_of("Multi-Paxos", "multipaxos", messages["multipaxos"]),
            series_of("S-Paxos", "spaxos", messages["spaxos"]),
        ),
        mark=Mark("compared here", "x", 3),
    )
    return Finding(
        ours=f"{spaxos_messages} messages per request vs. {multipaxos_messages}, with 3 hosts",
        verdict=grade(
            reproduced=spaxos_messages >= 1.5 * multipaxos_messages,
            trend=spaxos_messages > multipaxos_messages,
        ),
        reason="The verdict is based on message counts without batching, not on bytes.",
        evidence=evidence,
        caveat=_cost_with_batching(points),
    )


def _cost_with_batching(points: Points) -> str:
    """Return the network cost per request at the highest load, or "" if that was not measured."""
    try:
        curves = [measured(points, "srds12_clients", name) for name in ("spaxos", "jpaxos")]
    except NotMeasuredError:
        return ""
    spaxos, jpaxos = (fastest(rows.nlargest(1, "clients")) for rows in curves)

    def compared(column: str) -> str:
        return " vs. ".join(format_significant(cell(each, column)) for each in (spaxos, jpaxos))

    return (
        f"With batching and {spaxos['clients']:,} clients, S-Paxos vs. JPaxos sends "
        f"{compared('messages_per_request')} messages and {compared('bytes_per_request')} bytes "
        f"per request. The leader's host sends {compared('bytes_per_request_leader_host')} bytes."
    )


def _judge_formulas(_: Points) -> Finding:
    counts = _message_counts()
    matching_counts = sum(count.messages == count.formula for count in counts)
    # The count in percent of its formula, by protocol and formula, and then by the number of hosts.
    percents: dict[tuple[str, str], dict[int, float]] = {}
    for count in counts:
        assert count.formula, count
        percent_by_hosts = percents.setdefault((count.protocol, count.formula_text), {})
        percent_by_hosts[count.replicas] = 100 * count.messages / count.formula
    series: list[Series] = []
    for (protocol, formula), by_hosts in percents.items():
        is_second_formula = any(earlier.protocol == protocol for earlier in series)
        series.append(series_of(formula, protocol, by_hosts, is_secondary=is_second_formula))
    evidence = Evidence(
        x_title="Hosts",
        y_title="Messages (% of formula)",
        series=tuple(series),
        mark=Mark("formula", "y", 100),
        kind="bars",
    )
    return Finding(
        ours=f"{matching_counts} of {len(counts)} counts",
        verdict=grade(reproduced=matching_counts == len(counts), trend=False),
        reason="We counted Multi-Paxos and S-Paxos messages twice: with votes sent to all hosts, "
        "and only to the leader.",
        evidence=evidence,
    )


CLAIMS = (
    Claim(
        claim_id="equal-latency",
        claim="Throughput means little without latency",
        paper="compare at equal latency",
        suites=("srds12_equal_latency", "srds12_replicas"),
        judge=_judge_equal_latency,
        group=NOTES,
        filter={"replicas": 11},
        columns=("throughput_rps", _MEDIAN, _TAIL),
    ),
    Claim(
        claim_id="different-workloads",
        claim="The same client count gives each protocol a different load",
        paper="different rates",
        suites=("srds12_clients",),
        judge=_judge_different_workloads,
        group=NOTES,
        filter={"clients": 1000},
    ),
    Claim(
        claim_id="network-load",
        claim="S-Paxos puts more load on the network",
        paper="substantially more",
        suites=(),
        judge=_judge_network_load,
        group=NOTES,
        caveat_suites=("srds12_clients",),
        cost_figure=CostFigure("usage_of_hosts", "srds12_clients", {"scale": "per_request"}),
    ),
    Claim(
        claim_id="formulas",
        claim="Messages per request follow four formulas",
        paper="exactly",
        suites=(),
        judge=_judge_formulas,
        group=NOTES,
    ),
)
