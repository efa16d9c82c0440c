"""Explains what limited the throughput of a run.

`experiments.results.limits` finds the limit.
"""

import math
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

import pandas as pd

from dashboards.findings.comparison import limits_of
from dashboards.style import theme
from dashboards.style.markup import listed
from experiments.results import limits
from experiments.results.statistics import in_window, measured_window, usage_by_host

RESOURCES, capacities = limits.RESOURCE_OF_USAGE, limits.own_capacities


class BottleneckSummary(NamedTuple):
    """Text that explains what limited the throughput of a run."""

    headline: str
    sentences: list[str]


def explain(run: Mapping[Any, Any], counters: pd.DataFrame) -> BottleneckSummary:
    """Explain what limited a valid run.

    `run` is a row of the table of runs, and `counters` are the counters of that run.
    """
    used = usage_by_host(counters, *measured_window(run))
    has = limits_of(run)
    if has:
        # The measured throughput can slightly exceed the computed capacity. An unknown one is nan.
        reached = min(run["throughput_rps"] / run["capacity_rps"], 1.0)
        computed = [] if run.get("link_mbit_s", math.nan) > 0 else [_computed(run, reached)]
        sentences = [*computed, *_shares(used, has)]
    else:
        sentences = [*_on_this_machine(run, counters, used)]
    if not run["limited_by"]:
        reason = "faults were injected" if run["faults"] else "no request was answered"
        return BottleneckSummary(f"The bottleneck is unknown, because {reason}", sentences)
    limit = limits.limit_in_words(run)
    if limits.is_peak(run):
        return BottleneckSummary(f"The run reached its peak: it saturated {limit}", sentences)
    advice = ["To find the peak, run the suite with --peak."] if has and not run["tuned"] else []
    return BottleneckSummary(
        f"The run stayed below its peak: it was limited by {limit}", [*sentences, *advice]
    )


def _computed(run: Mapping[Any, Any], reached: float) -> str:
    if not math.isfinite(run["capacity_rps"]):
        return "The capacity of these hosts is not known for this protocol."
    return (
        f"The computed capacity is {theme.format_si(run['capacity_rps'], 'requests/s')}. "
        f"This run reached {_share(reached)} of that."
    )


def _share(part: float) -> str:
    return f"{part:.0%}" if part >= 0.01 else "less than 1%"


def _shares(used: pd.DataFrame, has: Mapping[str, float]) -> Iterator[str]:
    """Compare the utilisation of the leader's host with that of the other hosts."""
    # Modelled usage includes work that has only begun, so it can slightly exceed the capacity.
    shares = (used[[*has]] / pd.Series(has)).clip(upper=1.0)
    leader, others = shares[used["leads"]], shares[~used["leads"]]
    if len(leader) and len(others):
        own = listed(f"{leader[key].mean():.0%} of its {RESOURCES[key].name}" for key in has)
        average = listed(f"{others[key].mean():.0%}" for key in has)
        yield f"The leader's host used {own}. The other hosts used {average} on average."
    elif len(others):
        average = listed(f"{others[key].mean():.0%} of its {RESOURCES[key].name}" for key in has)
        yield f"On average, a host used {average}."


def _on_this_machine(
    run: Mapping[Any, Any], counters: pd.DataFrame, used: pd.DataFrame
) -> Iterator[str]:
    """Describe the CPU usage of the machine or the Ray nodes that ran the hosts and clients."""
    if run["backend"] == "simulation":
        yield "CPU cost is not modelled, so only the network takes time."
        return
    start_s, length_s = measured_window(run)
    window = in_window(counters, start_s, length_s)
    # CPU time is real, but the time of a run may be slowed down by its dilation.
    cores = float(window["cpu_s"].sum()) / (length_s * run["dilation"])
    used = used.assign(cpu_cores=used["cpu_cores"] / run["dilation"])
    busy = f"All hosts and clients together kept {theme.format_significant(cores)}"
    if run["nodes"] > 1:  # The table has the cores of one node only.
        yield f"{busy} cores busy. The hosts ran on {run['nodes']:.0f} nodes."
    else:
        there = f"of this machine's {run['cores']:.0f} cores"
        yield f"{busy} {there} busy. The result depends on this machine."
    leader, others = used[used["leads"]], used[~used["leads"]]
    if len(leader) and len(others):
        yield (
            f"The leader's host used {theme.format_significant(leader['cpu_cores'].mean())} cores, "
            f"each other host {theme.format_significant(others['cpu_cores'].mean())} on average."
        )
