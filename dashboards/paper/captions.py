"""The captions of a paper: what a figure or the table shows, and under which conditions.

A caption explains only the marks that its figure has. Advice on how to read a figure is in its
`description`, for the dashboard and the report.
"""

from collections.abc import Callable, Iterator, Mapping
from pathlib import PurePath

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import listed
from dashboards.paper.about_hosts import CPU_COSTS, bandwidth
from dashboards.paper.about_measurement import kind_of_intervals
from dashboards.paper.about_workload import served, workload_name
from dashboards.paper.wording import count, either, protocol_names, sentence, span, values
from dashboards.plots import latency, open_loop, throughput, tuning
from dashboards.plots.curves import busiest, size_name
from dashboards.plots.host_usage import usage_of_hosts
from dashboards.plots.model_validation import capacity_and_throughput
from dashboards.plots.relief import relief, unloaded, unrelieved
from dashboards.plots.time_series.events import has_faults, select_runs
from dashboards.plots.time_series.faults import runs_with_faults
from dashboards.plots.time_series.partitions import AFTER_S, costs_of_broken_links
from dashboards.plots.transport_cost import transport_costs
from dashboards.style import theme
from experiments.analysis.fault_words import describe_faults
from experiments.analysis.placement import placement
from experiments.analysis.result_checks import KEPT_UP_SHARE
from experiments.results.peaks import has_peaks
from experiments.results.statistics import aggregate_repeats, is_valid
from experiments.suite.run_config import BIN_S


def of_table(runs: pd.DataFrame) -> str:
    """Return the caption of the table of results.

    The description of the suite may be wrong, as its settings can be overridden.
    """
    valid = runs[is_valid(runs)]
    text = f"Throughput and latency of {protocol_names(valid)}. {_conditions(valid)}"
    if kind := kind_of_intervals(aggregate_repeats(valid)):
        text += f" Each number is the median of the repeats, with {kind} in parentheses."
    return text


def of_figure(plot: theme.Plot[...], figure: go.Figure, runs: pd.DataFrame) -> str:
    """Return the caption of a figure that `plot` has drawn from these runs."""
    valid = runs[is_valid(runs)]
    shown = _SHOWN_RUNS[plot](valid) if plot in _SHOWN_RUNS else valid
    content = _CONTENTS[plot](shown) if plot in _CONTENTS else f"{plot.title}."
    return " ".join([content, *_marks(figure, shown), _conditions(shown)])


# --- What a figure shows ------------------------------------------------------------------------


def _readers(runs: pd.DataFrame) -> str:
    fewest = count(runs["clients"].agg(["min"]), "client")
    return (
        f"Throughput {_high_load(runs)} (top) and median latency with {fewest} (bottom), with "
        f"reads {served({*runs['reads_from']})}."
    )


def _high_load(runs: pd.DataFrame) -> str:
    most = count(runs["clients"].agg(["max"]), "client")
    return "at the peak" if has_peaks(runs) else f"with {most}"


def _faults(runs: pd.DataFrame) -> str:
    """Return the faults of runs as a sentence. Several schedules are left to the methods."""
    schedules = runs["faults"].unique()
    return f" {sentence(describe_faults(schedules[0]))}" if len(schedules) == 1 else ""


def _over_time(runs: pd.DataFrame) -> str:
    text = (
        "Throughput and latency over time (solid: median, dashed: 99th percentile), in bins of "
        f"{1000 * BIN_S:g} ms.{_faults(runs)} Vertical lines mark events."
    )
    if runs["faults"].str.contains("kill|pause|cut|slow").any():
        text += " The background is grey while a fault lasts."
    if aggregate_repeats(runs)["repeats"].max() > 1:
        text += " Of the repeats, we show the one in which a client waited longest."
    if (drawn := len(select_runs(runs))) < (points := len(aggregate_repeats(runs))):
        text += f" Of {points} configurations, we show the {drawn} with the longest waits."
    return text


def _waits(runs: pd.DataFrame) -> str:
    leaderless = "the time without a leader and of " if runs["leaderless_s"].notna().any() else ""
    trials = count(aggregate_repeats(runs)["repeats"], "valid trial")
    return (
        f"Cumulative distribution of {leaderless}the longest wait of a client, over {trials} per "
        f"line.{_faults(runs)}"
    )


def _broken_links(runs: pd.DataFrame) -> str:
    medians = " Bars are medians of the repeats." if runs["repeat"].nunique() > 1 else ""
    return (
        "Effect of broken links: changes of leader (top), the longest wait of a client (middle), "
        f"and the throughput in the last {AFTER_S:g} s relative to that before the first fault "
        f"(bottom).{medians}"
    )


def _map(runs: pd.DataFrame) -> str:
    interval = kind_of_intervals(aggregate_repeats(runs))
    return (
        "The protocol with the lowest median latency for the clients of each region. Filled "
        "circles mark regions with a host."
    ) + (f" Numbers are the median of the repeats, with {interval} below." if interval else "")


def _usage(runs: pd.DataFrame) -> str:
    used = "CPU and network usage of each host"
    if runs["cpu_us_per_request"].isna().all():
        used = "Network usage of each host; CPU cost was not modelled"
    return f"{used}. Hatched bars belong to the leader's host."


def _offloading(runs: pd.DataFrame) -> str:
    idle = unloaded(aggregate_repeats(runs))
    return (
        f"Throughput relative to {theme.protocol_name(unrelieved(runs))} "
        f"{_high_load(runs)} (cells), and median latency with "
        f"{count(idle['clients'], 'client')} and {_workload(idle)} (bars)."
    )


def _text(text: str) -> Callable[[pd.DataFrame], str]:
    return lambda _: text


_CONTENTS: Mapping[theme.Plot[...], Callable[[pd.DataFrame], str]] = {
    throughput.throughput_by_clients: _text("Throughput against the number of clients."),
    throughput.throughput_by_request_size: lambda runs: (
        f"Throughput against the {size_name(runs).lower()}."
    ),
    throughput.throughput_by_workload: _text(
        "Throughput in each workload, relative to the protocol with the highest throughput."
    ),
    latency.latency_by_clients: _text("Latency percentiles against the number of clients."),
    latency.latency_by_throughput: _text(
        "Median (solid) and 99th percentile (dashed) of the latency against throughput, with a "
        "point for each number of clients."
    ),
    latency.latency_by_region: _text(
        "Median (bars) and 99th percentile (circles) of the latency of the clients in each region."
    ),
    latency.latency_map: _map,
    latency.waits_after_faults: _waits,
    runs_with_faults: _over_time,
    costs_of_broken_links: _broken_links,
    open_loop.latency_at_equal_load: _text(
        "Latency against offered load: the median and the 99th percentile since a request arrived, "
        "and the 99th percentile since it was sent (service time)."
    ),
    tuning.readers: _readers,
    tuning.reads_and_writes: lambda runs: (
        "Median latency of reads and of writes (hatched). "
        f"Reads were {served({*runs['reads_from']})}."
    ),
    tuning.best_settings: _text(
        "Throughput against the 99th percentile of the latency, with a marker for each combination "
        "of settings. Solid lines show the Pareto frontier of each protocol."
    ),
    usage_of_hosts: _usage,
    relief: _offloading,
    capacity_and_throughput: _text(
        "Computed capacity of the hosts, and the highest throughput in the simulator and on Ray."
    ),
    transport_costs: _text(
        "Throughput, median latency and CPU time per message against the number of clients, for "
        "each transport. All axes are logarithmic."
    ),
}
"""What each figure shows of its valid runs. Other figures have their title."""

_SHOWN_RUNS: Mapping[theme.Plot[...], Callable[[pd.DataFrame], pd.DataFrame]] = {
    latency.latency_map: lambda runs: runs[runs["replicas"] == runs["replicas"].max()],
    latency.waits_after_faults: lambda runs: runs[has_faults(runs)],
    runs_with_faults: lambda runs: runs[has_faults(runs)],
    open_loop.latency_at_equal_load: lambda runs: runs[runs["arrival_rate_rps"] > 0],
    tuning.reads_and_writes: tuning.with_fewest_clients,
    usage_of_hosts: busiest,
}
"""Selects the runs that a figure shows. Other figures show all."""

_MARKS = {
    throughput.CAPACITY_LABEL: "Thin dotted lines show the computed capacity of the hosts.",
    "knee": "Rings mark the knee, where throughput divided by median latency is highest.",
    "overloaded": (
        f"At hollow points, less than {KEPT_UP_SHARE:.0%} of the offered load was served."
    ),
    "accepted": "The dashed line is the latency bound, and rings mark the best settings within it.",
}
"""The meaning of marks, by how the name of their line in the legend begins."""


def _marks(figure: go.Figure, runs: pd.DataFrame) -> Iterator[str]:
    """Explain the marks that a figure has."""
    names = [trace.name or "" for trace in figure.select_traces({"type": "scatter"})]
    yield from (text for key, text in _MARKS.items() if any(n.startswith(key) for n in names))
    bars = (getattr(trace, axis, None) for trace in figure.data for axis in ("error_x", "error_y"))
    if any(each is not None and each.visible for each in bars):
        kind = kind_of_intervals(aggregate_repeats(runs))
        yield f"We plot the median of the repeats, and error bars show {kind}."


# --- Conditions ---------------------------------------------------------------------------------


def _conditions(runs: pd.DataFrame) -> str:
    """Return a sentence with the hosts, the load and the workload of valid runs."""
    return f"Setup: {_hosts(runs)}; {_load(runs)}; {_workload(runs)}."


def _load(runs: pd.DataFrame) -> str:
    rates = runs.loc[runs["arrival_rate_rps"] > 0, "arrival_rate_rps"]
    clients = runs.loc[runs["arrival_rate_rps"] == 0, "clients"]
    closed = [count(clients, "closed-loop client")] if len(clients) else []
    offered = [f"an open-loop load of {values(rates)} requests/s"] if len(rates) else []
    return either([*closed, *offered])


def _workload(runs: pd.DataFrame) -> str:
    def describe(some: pd.DataFrame) -> str:
        service, trace = some[["service", "kv_trace"]].iloc[0]
        if service == "null":
            return f"payloads of {count(some['request_bytes'], 'byte')}"
        if service != "kv":
            return f"the service {PurePath(service).name}"
        if trace:
            return f"the trace {PurePath(trace).name}"
        return workload_name(some) or "a key-value store"

    return either(describe(some) for _, some in runs.groupby(["service", "kv_trace", "workload"]))


def _hosts(runs: pd.DataFrame) -> str:
    is_simulated = runs["backend"] == "simulation"
    hosts = count(runs["replicas"], "simulated host" if is_simulated.all() else "host")
    if not is_simulated.all():
        hosts += " (simulated or on Ray)" if is_simulated.any() else " (processes on Ray)"
    limits = [text] if (text := bandwidth(runs)) else []
    if (has_cpu := runs[[*CPU_COSTS]].any(axis=1)).any():
        limits.append(f"a modelled CPU{'' if has_cpu.all() else ' in some runs'}")
    if round_trips := _round_trips(runs):
        limits.append(round_trips)
    return f"{hosts} with {listed(limits)}" if limits else hosts


def _round_trips(runs: pd.DataFrame) -> str:
    systems = runs[["regions", "replicas", "client_actors"]].drop_duplicates().to_numpy()
    far_ms = [ms for system in systems for ms in placement(*system).round_trips_ms]
    near_ms = (
        2 * runs.loc[(runs["regions"] == "") & (runs["network_delay_ms"] > 0)]["network_delay_ms"]
    )
    near = [f"{values(near_ms)} ms"] if len(near_ms) else []
    far = [f"{span(far_ms)} ms between regions"] if far_ms else []
    return f"round trips of {either([*near, *far])}" if near or far else ""
