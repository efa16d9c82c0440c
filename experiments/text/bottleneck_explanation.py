"""Explains the bottleneck of a run.

`experiments.metrics.bottlenecks.detection` has found it. This module adds the evidence: the hosts'
CPU and link utilization or, if they had no limits of their own, how busy the machine was.
"""

import math
from collections.abc import Iterator
from typing import NamedTuple

import pandas as pd

from actors.notation.formatting import format_significant, format_three_digits, listed
from experiments.metrics.bottlenecks.detection import doubt_about
from experiments.metrics.bottlenecks.host_resources import (
    RESOURCE_OF_USAGE,
    has_own_resources,
    limits_of,
)
from experiments.metrics.bottlenecks.unequal_hosts import utilization_by_host
from experiments.metrics.host_usage import follow_leader, usage_by_role
from experiments.metrics.measurement_window import in_window, measured_window
from experiments.schema.bottleneck import LINKS, Cause, cause_of, is_peak, is_unsustainable
from experiments.schema.bottleneck_names import describe_bottleneck, describe_doubt
from experiments.schema.rows import Run, is_external

_NOTABLE_SHARE = 0.1
"""Waits for a host's quota or link are mentioned only from this share of the time."""


class BottleneckSummary(NamedTuple):
    """Text that explains a run's bottleneck."""

    headline: str
    sentences: list[str]


def explain(run: Run, counters: pd.DataFrame) -> BottleneckSummary:
    """Explain the bottleneck of a valid run.

    `run` is a row of the table of runs, and `counters` are the counters of that run.
    """
    window = measured_window(run)
    capacities = limits_of(run)
    sentences: list[str] = []
    if not capacities:
        sentences += _describe_machine_usage(run, counters, usage_by_role(counters, *window))
    else:
        has_real_links = run.get("link_mbit_s", math.nan) > 0
        if not (has_real_links or has_own_resources(run)):
            sentences.append(_compare_with_capacity(run))
        by_role = follow_leader(utilization_by_host(run, counters), counters, *window)
        sentences += _describe_utilization(by_role, list(capacities))
    if cause_of(run) in LINKS and run.get("link_capacity_rps", math.nan) > 0:
        sentences.append(_compare_with_links(run))
    sentences += _describe_real_limits(run)
    if cause_of(run) is Cause.UNKNOWN:
        reason = "faults were injected" if run["faults"] else "no request was answered"
        return BottleneckSummary(f"The bottleneck is unknown, because {reason}", sentences)
    if cause_of(run) is Cause.UNDETERMINED and (doubt := doubt_about(run)):
        reason = describe_doubt(doubt)
        return BottleneckSummary(f"The bottleneck is unknown, because {reason}", sentences)
    bottleneck = describe_bottleneck(run)
    if is_peak(run):
        return BottleneckSummary(f"The run reached its peak: it saturated {bottleneck}", sentences)
    if cause_of(run) is Cause.LAGGING_FOLLOWER:
        return BottleneckSummary(
            f"The throughput is unsustainable: the run had {bottleneck}", sentences
        )
    if is_unsustainable(run):
        headline = (
            f"The throughput is unsustainable: the run saturated {bottleneck}, "
            "and a replica fell behind"
        )
        return BottleneckSummary(headline, sentences)
    if capacities and not run["tuned"]:  # `tuned` is empty unless the peak was searched for.
        sentences.append("To find the peak, run the suite with --peak.")
    headline = f"The run stayed below its peak: it was limited by {bottleneck}"
    return BottleneckSummary(headline, sentences)


def _describe_real_limits(run: Run) -> Iterator[str]:
    """Describe the signs of saturation that the utilization of a real host does not show."""
    if run.get("throttled_share", 0.0) >= _NOTABLE_SHARE:
        quota = "soft CPU quota" if run.get("lost_quota_share", math.nan) >= 0 else "CPU quota"
        yield f"A host was throttled by its {quota} {run['throttled_share']:.0%} of the time."
    elif cause_of(run) is Cause.CPU and has_own_resources(run) and not is_external(run):
        yield "An actor is single-threaded, so it can use at most one core."
    if run.get("lost_quota_share", 0.0) >= _NOTABLE_SHARE:
        yield f"A host lost {run['lost_quota_share']:.0%} of its soft quota, waiting for a core."
    if run.get("congested_share", 0.0) >= _NOTABLE_SHARE:
        yield f"A host's link was congested {run['congested_share']:.0%} of the time."


def _compare_with_capacity(run: Run) -> str:
    """Compare a run's throughput with the computed capacity of its hosts."""
    if not math.isfinite(run["capacity_rps"]):
        return "This protocol has no computed capacity."
    reached = run["throughput_rps"] / run["capacity_rps"]
    if not is_unsustainable(run):  # A burst can exceed it slightly.
        reached = min(reached, 1.0)
    return (
        f"The computed capacity is {format_three_digits(run['capacity_rps'])} requests/s. "
        f"This run reached {_format_share(reached)} of that."
    )


def _compare_with_links(run: Run) -> str:
    capacity_rps = run["link_capacity_rps"]
    return (
        f"The measured links allow {format_three_digits(capacity_rps)} requests/s. "
        f"This run reached {_format_share(run['throughput_rps'] / capacity_rps)} of that."
    )


def _format_share(share: float) -> str:
    return f"{share:.0%}" if share >= 0.01 else "less than 1%"


def _describe_utilization(by_role: pd.DataFrame, resources: list[str]) -> Iterator[str]:
    """Compare the utilization of the leader's host and the other hosts."""
    # Modelled usage includes work that has only begun, so it can slightly exceed the capacity.
    shares = by_role[resources].clip(upper=1.0)
    leader = shares[by_role["leads"]]
    other_hosts = shares[~by_role["leads"]]
    if len(leader) and len(other_hosts):
        average = listed(f"{other_hosts[column].mean():.0%}" for column in resources)
        yield (
            f"The leader's host used {_format_mean_shares(leader)}. "
            f"The other hosts used {average} on average."
        )
    elif len(other_hosts):
        yield f"On average, a host used {_format_mean_shares(other_hosts)}."


def _format_mean_shares(shares: pd.DataFrame) -> str:
    """Return a text such as "90% of its CPU and 12% of its uplink"."""
    return listed(
        f"{shares[column].mean():.0%} of its {RESOURCE_OF_USAGE[column].name}"
        for column in shares.columns
    )


def _describe_machine_usage(run: Run, counters: pd.DataFrame, usage: pd.DataFrame) -> Iterator[str]:
    """Describe the CPU usage of the machine or the Ray nodes that ran the hosts and clients."""
    if run["backend"] == "simulation":
        yield "CPU time is not modelled, so all latency comes from the network."
        return
    start_s, length_s = measured_window(run)
    window = in_window(counters, start_s, length_s)
    # CPU time is real, but the time of a run may be slowed down by its dilation.
    cores = float(window["cpu_s"].sum()) / (length_s * run["dilation"])
    usage = usage.assign(cpu_cores=usage["cpu_cores"] / run["dilation"])
    opening = f"All hosts and clients together kept {format_significant(cores)}"
    if run["nodes"] > 1:  # The table has the cores of one node only.
        yield f"{opening} cores busy. The hosts ran on {run['nodes']:.0f} nodes."
    else:
        of_all_cores = f"of this machine's {run['cores']:.0f} cores"
        yield f"{opening} {of_all_cores} busy. The result depends on this machine."
    leader, other_hosts = usage[usage["leads"]], usage[~usage["leads"]]
    if len(leader) and len(other_hosts):
        leader_cores = format_significant(leader["cpu_cores"].mean())
        other_cores = format_significant(other_hosts["cpu_cores"].mean())
        yield (
            f"The leader's host used {leader_cores} cores, "
            f"each other host {other_cores} on average."
        )
