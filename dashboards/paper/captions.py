"""The captions of a paper: what a figure or the table shows, and under which conditions.

A caption explains only the marks that its figure has. Advice on how to read a figure is in its
`description`, for the dashboard and the report. The `caption` of a plot may name `_PHRASES` in
braces, which depend on the runs.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import PurePath

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings.measured_conditions import hosts_of
from dashboards.paper.about_hosts import are_led, in_place_of_the_leader
from dashboards.paper.about_workload import served, workload_name
from dashboards.paper.wording import protocol_names, sentence
from dashboards.plots.builders import CAPACITY_LABEL
from dashboards.plots.catalogue import entry_of
from dashboards.plots.curves import at_lowest_load, size_name
from dashboards.plots.relief import unloaded, unrelieved
from dashboards.plots.time_series.events import select_runs
from dashboards.plots.time_series.faults import FAULT_LABEL
from dashboards.style import theme
from dashboards.style.phrases import count, either, kind_of_intervals, span, values
from experiments.analysis.fault_words import describe_faults
from experiments.analysis.placement import placement
from experiments.analysis.result_checks import KEPT_UP_SHARE
from experiments.results.estimate import Estimate
from experiments.results.measures import in_tables
from experiments.results.peaks import has_peaks
from experiments.results.points import aggregate_repeats, is_valid
from experiments.results.rows import points_in, runs_in


def of_table(runs: pd.DataFrame) -> str:
    """Return the caption of the table of results.

    The description of the suite may be wrong, as its settings can be overridden.
    """
    valid = runs[is_valid(runs)]
    text = f"Throughput and latency of {protocol_names(valid)}. {_conditions(valid)}"
    if kind := kind_of_intervals(points := aggregate_repeats(valid)):
        text += f" Each number is the median of the repeats, with {kind} in parentheses."
    rows = points_in(points)
    cells = [Estimate.of(point, each.column) for point in rows for each in in_tables(valid)]
    if any(each.is_lower_bound for each in cells):
        text += " A value is only a lower bound if requests were still waiting when the load ended."
    if any(each.is_overloaded for each in cells):
        text += " An overloaded system has no steady latency, which a dash marks."
    return text


def of_figure(plot: theme.Plot[...], figure: go.Figure, runs: pd.DataFrame) -> str:
    """Return the caption of a figure that `plot` has drawn from these runs."""
    shown = entry_of(plot).shown(runs[is_valid(runs)])
    content = re.sub(r"\{(\w+)\}", lambda name: _PHRASES[name[1]](shown), plot.caption)
    return " ".join([*content.split(), *_marks(figure, shown), _conditions(shown)])


# --- What a figure shows ------------------------------------------------------------------------


def _high_load(runs: pd.DataFrame) -> str:
    if runs["arrival_rate_rps"].all():
        return "at the highest offered load"
    most = count(runs["clients"].agg(["max"]), "client")
    return "at the peak" if has_peaks(runs) else f"with {most}"


def _low_load(runs: pd.DataFrame) -> str:
    idle = unloaded(aggregate_repeats(runs))
    return f"{count(idle['clients'], 'client')} and {_workload(idle)}"


def _faults(runs: pd.DataFrame) -> str:
    """Return the faults of runs as a sentence. Several schedules are left to the methods."""
    schedules = runs["faults"].unique()
    if len(schedules) != 1:
        return ""
    return " ".join([sentence(describe_faults(schedules[0])), *in_place_of_the_leader(runs)])


def _worst_runs(runs: pd.DataFrame) -> str:
    text = _if_repeated("Of the repeats, we show the one in which a client waited longest.")(runs)
    if (drawn := len(select_runs(runs))) < (points := len(aggregate_repeats(runs))):
        text += f" Of {points} configurations, we show the {drawn} with the longest waits."
    return text


def _if_repeated(text: str) -> Callable[[pd.DataFrame], str]:
    """Return a phrase that is empty without repeats. It may name the kind of `{intervals}`."""

    def phrase(runs: pd.DataFrame) -> str:
        kind = kind_of_intervals(aggregate_repeats(runs))
        return text.format(intervals=kind) if kind else ""

    return phrase


_PHRASES: Mapping[str, Callable[[pd.DataFrame], str]] = {
    "baseline": lambda runs: theme.protocol_name(unrelieved(runs)),
    "faults": _faults,
    "fewest_clients": lambda runs: count(at_lowest_load(runs)["clients"], "client"),
    "hatched": lambda runs: "Hatched bars belong to the leader's host." * bool(are_led(runs).any()),
    "high_load": _high_load,
    "low_load": _low_load,
    "numbers": _if_repeated("Each number is the median of the repeats, with {intervals}."),
    "pooled": _if_repeated("The samples of all repeats are pooled."),
    "reads": lambda runs: served({*runs["reads_from"]}),
    "size": lambda runs: size_name(runs).lower(),
    "trials": lambda runs: count(aggregate_repeats(runs)["repeats"], "valid trial"),
    "unmodelled_cpu": lambda runs: (
        "We did not model CPU cost." if runs["cpu_us_per_request"].isna().all() else ""
    ),
    "worst_runs": _worst_runs,
}
"""What a caption can say about the valid runs that its figure shows."""

_MARKS = {
    CAPACITY_LABEL: "Thin dotted lines show the computed capacity of the hosts.",
    FAULT_LABEL: "The background is grey while a fault lasts.",
    "knee": "Pale discs mark the knee, where throughput divided by median latency is highest.",
    "overloaded": (
        f"At hollow points, less than {KEPT_UP_SHARE:.0%} of the offered load was served."
    ),
    "bound: ": "The dashed line is the latency bound. Pale discs mark the best settings within it.",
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
    parts = hosts_of(*runs_in(runs)), _round_trips(runs), _load(runs), _workload(runs)
    return f"Setup: {'; '.join(filter(None, parts))}."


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


def _round_trips(runs: pd.DataFrame) -> str:
    systems = runs[["regions", "replicas", "client_actors"]].drop_duplicates().to_numpy()
    far_ms = [ms for system in systems for ms in placement(*system).round_trips_ms]
    near_ms = 2 * runs.query("regions == '' and network_delay_ms > 0")["network_delay_ms"]
    near = [f"{values(near_ms)} ms"] if len(near_ms) else []
    far = [f"{span(far_ms)} ms between regions"] if far_ms else []
    return f"round trips of {either([*near, *far])}" if near or far else ""
