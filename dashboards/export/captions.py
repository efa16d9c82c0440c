"""Writes the captions of a paper: what a figure or the table shows, and under which conditions.

The caption of a figure has three parts:

1. `FigureType.caption`, a template whose placeholders, such as `{faults}`, `_phrases` fills.
2. The meaning of the marks that this figure has, such as error bars.
3. The setup: hosts, round trips, load and workload.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import PurePath

import pandas as pd
import plotly.graph_objects as go

from dashboards.export.tables import shown_rows, table_caveats
from dashboards.figures import headline
from dashboards.figures.catalogue import entry_of
from dashboards.figures.drawing.curves import at_lowest_load, size_name, varies
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.drawing.highest_load import at_highest_load
from dashboards.figures.drawing.view import View
from dashboards.figures.latency import delay_measures
from dashboards.figures.offloading import baseline_protocol, low_load_points
from dashboards.figures.style import theme
from experiments.analysis import (
    KEYS,
    REGION,
    Sweep,
    SweepContext,
    aggregate_repeats,
    has_lifted_quota,
    place_in_regions,
)
from experiments.schema import (
    DOWNTIME,
    LOWER_LOADS,
    MEAN_LATENCY,
    RATE,
    has_peaks,
    is_valid,
    runs_in,
)
from experiments.storage import protocol_name
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import (
    BESIDE_HOST_0,
    counted_values,
    describe_faults,
    describe_read_paths,
    either,
    format_span,
    format_values,
    has_clients_beside_host_0,
    hosts_of,
    kind_of_intervals,
    measure_name,
    protocol_names,
    sentence,
    setting_noun,
    target_of_leader_faults,
    where_clients_were,
    workload_name,
)

_ALONG_SUBJECT = (
    headline.throughput,
    headline.latency,
    headline.latency_at_rate,
    headline.request_cost,
)
"""The figures whose axes depend on the sweep, so that their captions must name them."""


def of_table(sweep: Sweep) -> str:
    """Return the caption of the table of results, with the meaning of its marks.

    The caption is made from the runs. The description of their suite may be wrong, because the
    settings of a suite can be overridden.
    """
    table = sweep.table()
    valid = sweep.runs[is_valid(sweep.runs)]
    parts = [f"Throughput and latency of {protocol_names(valid)}.", _setup_sentence(valid)]
    if intervals := kind_of_intervals(table.points):
        parts.append(f"Each number is the median of the repeats, with {intervals} in parentheses.")
    shown = dict.fromkeys([PERCENTILE_COLUMNS[sweep.percentile], table.question.measure])
    for measure in shown:
        if any(row.cell(measure).has_wide_run_interval for row in shown_rows(table)):
            name = f"An imprecise single-run {measure_name(measure)}"
            parts.append(f"{name} has its 95% confidence interval in parentheses.")
    if (table.points["overloaded"] > 0).any():
        parts.append("A dash replaces the latency of an overloaded point.")
    notes = (f"{each.mark} {each.text}".strip() for each in table_caveats(sweep, table))
    return " ".join([*parts, *notes])


def of_figure(
    plot: theme.FigureType[...],
    figure: go.Figure,
    runs: pd.DataFrame,
    context: SweepContext,
    *,
    has_own_axes: bool = False,
) -> str:
    """Return the caption of a figure that `plot` has drawn from these runs.

    If the user has chosen its axes, they replace the first sentence of `plot.caption`.
    """
    valid = runs[is_valid(runs)]
    shown_runs = with_printed_values(figure, entry_of(plot).shown_runs(valid, context))
    is_light = has_lifted_quota(shown_runs)
    if (
        plot in _ALONG_SUBJECT
        and is_light.any()
        and is_light.equals(shown_runs["peak_role"] == RATE)
    ):
        # Without a curve, one figure has the peaks, and the other the light load without a quota.
        shown_runs = shown_runs[is_light == (plot in (headline.latency, headline.latency_at_rate))]
    if run_ids := facts_of(figure).get("run_ids"):
        shown_runs = shown_runs[shown_runs["run_id"].isin(run_ids)]

    def fill(placeholder: re.Match[str]) -> str:
        return _phrases(context)[placeholder["name"]](shown_runs)

    filled_caption = re.sub(r"\{(?P<name>\w+)\}", fill, plot.caption)
    if has_own_axes and "panels" in facts_of(figure):
        _, *further_sentences = re.split(r"(?<!\bvs)\. ", filled_caption, maxsplit=1)
        filled_caption = " ".join([_axes_sentence(figure), *further_sentences])
    words = filled_caption.split()  # This drops the extra space that an empty phrase leaves.
    return " ".join([*words, *_explain_marks(figure, shown_runs), _setup_sentence(shown_runs)])


def of_sweep_figure(plot: theme.FigureType[...], figure: go.Figure, sweep: Sweep) -> str:
    """Return the caption of a figure that a sweep's page shows."""
    runs, chosen = sweep.runs, sweep.context.chosen_point
    if chosen and not chosen.is_peak:  # Its readings come from the open loops alone.
        runs = runs[runs["arrival_rate_rps"] > 0]
    return of_figure(plot, figure, runs, sweep.context, has_own_axes=plot in _ALONG_SUBJECT)


def take_notes(figure: go.Figure) -> None:
    """Move the notes that a screen prints above a figure's panels into its caption."""
    facts = facts_of(figure)
    if notes := [sentence(each.removesuffix(".")) for each in facts.get("notes", ())]:
        figure.layout.meta = {**facts, "notes": [], "marks": [*notes, *facts.get("marks", ())]}


def with_printed_values(figure: go.Figure, table: pd.DataFrame) -> pd.DataFrame:
    """Return the runs or points that match a figure's printed values."""
    printed = facts_of(figure).get("printed", ())
    where = {each["setting"]: each["value"] for each in printed if each["setting"] in KEYS}
    where |= facts_of(figure).get("where", {})
    return table[View(where=where).is_shown(table)]


# --- What a figure shows ------------------------------------------------------------------------


def _axes_sentence(figure: go.Figure) -> str:
    """Name the axes of a figure with a layout, as in "Latency (p50) vs. request size"."""
    facts = facts_of(figure)

    def names(key: str) -> str:
        titles = dict.fromkeys(panel[key].partition(" (")[0] for panel in facts["panels"])
        nouns = [re.sub(r", (.*)", r" (\1)", title) for title in titles if title]
        return " and ".join(re.sub(r"^[A-Z](?![A-Z])", lambda m: m[0].lower(), n) for n in nouns)

    x, y = names("x_title"), names("y_title")
    title = str(figure.layout.title.text).lower()
    if title == f"peak {y}":
        y = title
    elif load := re.fullmatch(
        rf"(?:{re.escape(y.lower())}|[\w. ]+(?= at \d))( at [\w,./():≤ ]+)", title
    ):
        y += load[1]
    relation = f"vs. {x}" if x else f"by {setting_noun(facts['x'] or REGION)}"
    return sentence(f"{y} {relation}")


def _high_load_phrase(runs: pd.DataFrame) -> str:
    if runs["arrival_rate_rps"].all():  # The rate is 0 in runs with closed-loop clients.
        return "at the highest offered load"
    most_clients = counted_values(runs["clients"].agg(["max"]), "client")
    return "at the peak" if has_peaks(runs) else f"with {most_clients}"


def _drawn_load_phrase(runs: pd.DataFrame) -> str:
    """Name the load of runs that are all drawn. It has a number only if they share it."""
    rates = runs["arrival_rate_rps"]
    if len(at_highest_load(runs)) < len(runs):
        return "at each load"
    if has_peaks(runs) and runs["tuned"].all() and not runs["peak_role"].isin(LOWER_LOADS).any():
        return "at the peak"
    if varies(rates) or (not rates.any() and varies(runs["clients"])):
        return "at the load that the figure names for each line"
    if rates.any():
        return f"at an offered load of {format_values(rates)} requests/s"
    return f"with {counted_values(runs['clients'], 'client')}"


def _low_load_phrase(runs: pd.DataFrame, context: SweepContext) -> str:
    idle = low_load_points(aggregate_repeats(runs), context)
    return f"{counted_values(idle['clients'], 'client')} and {_workload_phrase(idle)}"


def _delays_phrase(runs: pd.DataFrame) -> str:
    """Name the measure that the `delays` figure shows for these runs."""
    names = {MEAN_LATENCY: "mean latency", DOWNTIME: "downtime"}
    text = " and ".join(names[each] for each in delay_measures(runs["faults"])).capitalize()
    has_faults = runs["faults"] != ""
    if not has_faults.any():
        return text
    kinds = "with" if has_faults.all() else "with and without"
    return f"{text} over the whole measurement window, in runs {kinds} faults"


def _faults_sentence(runs: pd.DataFrame) -> str:
    """Describe the faults of runs. Return "" if they differ: then the methods describe them."""
    schedules = runs["faults"].unique()
    if len(schedules) != 1:
        return ""
    return " ".join([sentence(describe_faults(schedules[0])), *target_of_leader_faults(runs)])


def _if_repeated(text: str) -> Callable[[pd.DataFrame], str]:
    """Return a function that gives `text` for runs with repeats, and "" for other runs.

    In `text`, `{intervals}` stands for the name of the intervals around the medians.
    """

    def phrase(runs: pd.DataFrame) -> str:
        kind = kind_of_intervals(aggregate_repeats(runs))
        return text.format(intervals=kind) if kind else ""

    return phrase


def _phrases(context: SweepContext) -> Mapping[str, Callable[[pd.DataFrame], str]]:
    """Return for each placeholder the function that builds its text from the drawn runs."""
    return {
        "baseline": lambda runs: protocol_name(baseline_protocol(runs)),
        "delays": _delays_phrase,
        "drawn_load": _drawn_load_phrase,
        "faults": _faults_sentence,
        "fewest_clients": lambda runs: counted_values(
            at_lowest_load(runs, context)["clients"], "client"
        ),
        "high_load": _high_load_phrase,
        "low_load": partial(_low_load_phrase, context=context),
        "numbers": _if_repeated("Each number is the median of the repeats, with {intervals}."),
        "pooled": _if_repeated("The samples of all repeats are pooled."),
        "reads": lambda runs: describe_read_paths({*runs["reads_from"]}),
        "size": lambda runs: size_name(runs).lower(),
        "trials": lambda runs: counted_values(aggregate_repeats(runs)["repeats"], "valid trial"),
        "unmodelled_cpu": lambda runs: (
            "We did not model CPU cost." if runs["cpu_us_per_request"].isna().all() else ""
        ),
        "worst_runs": _if_repeated(
            "Of the repeats, we show the one in which a client waited longest."
        ),
    }


_MARKS = {
    "bound: ": "The dashed line is the latency bound. Pale discs mark the best settings within it.",
}
"""Explanations of marks that a figure does not explain, by legend name prefix."""


def _explain_marks(figure: go.Figure, runs: pd.DataFrame) -> Iterator[str]:
    """Yield a sentence for each kind of mark that a figure has, and one for its error bars."""
    names = [trace.name or "" for trace in figure.select_traces({"type": "scatter"})]
    yield from facts_of(figure).get("marks", ())
    for prefix, explanation in _MARKS.items():
        if any(name.startswith(prefix) for name in names):
            yield explanation
    if not theme.has_error_bars(figure):
        return
    if intervals := kind_of_intervals(aggregate_repeats(runs)):
        yield f"We plot the median of the repeats, and error bars show {intervals}."
    else:  # Without repeats, only readings of curves and percentiles have intervals.
        yield "Error bars show 95% intervals."


# --- Conditions ---------------------------------------------------------------------------------


def _setup_sentence(runs: pd.DataFrame) -> str:
    """Return a sentence with the hosts, the load and the workload of valid runs."""
    phrases = (
        hosts_of(*runs_in(runs)),
        _round_trips_phrase(runs),
        _load_phrase(runs),
        _clients_phrase(runs),
        _workload_phrase(runs),
    )
    return f"Setup: {'; '.join(filter(None, phrases))}."


def _load_phrase(runs: pd.DataFrame) -> str:
    rates = runs.loc[runs["arrival_rate_rps"] > 0, "arrival_rate_rps"]
    clients = runs.loc[runs["arrival_rate_rps"] == 0, "clients"]
    closed = [counted_values(clients, "closed-loop client")] if len(clients) else []
    offered = [f"an open-loop load of {format_values(rates)} requests/s"] if len(rates) else []
    return either([*closed, *offered])


def _clients_phrase(runs: pd.DataFrame) -> str:
    rows = runs_in(runs)
    in_regions = [row for row in rows if row["regions"]]
    place = where_clients_were(rows)
    if not place and in_regions and all(map(has_clients_beside_host_0, in_regions)):
        place = BESIDE_HOST_0
    return f"clients {place}" if place else ""


def _workload_phrase(runs: pd.DataFrame) -> str:
    def describe(group: pd.DataFrame) -> str:
        # The service "null" does no work, "kv" is a key-value store, and any other is a file.
        service, trace = group[["service", "kv_trace"]].iloc[0]
        if service == "null":
            return f"payloads of {counted_values(group['request_bytes'], 'byte')}"
        if service != "kv":
            return f"the service {PurePath(service).name}"
        if trace:
            return f"the trace {PurePath(trace).name}"
        return workload_name(group) or "a key-value store"

    return either(describe(group) for _, group in runs.groupby(["service", "kv_trace", "workload"]))


def _round_trips_phrase(runs: pd.DataFrame) -> str:
    """Describe the modelled round trips, both without regions and between regions; or ""."""
    deployments = runs[["regions", "replicas", "client_actors"]].drop_duplicates().to_numpy()
    between_regions_ms: list[float] = []
    for regions, replicas, client_actors in deployments:
        between_regions_ms += place_in_regions(regions, replicas, client_actors).round_trips_ms
    delayed = runs.query("network_delay_ms > 0")
    without_regions_ms = 2 * delayed.query("regions == ''")["network_delay_ms"]
    added_ms = 2 * delayed.query("regions != ''")["network_delay_ms"]
    phrases = []
    if len(without_regions_ms):
        phrases.append(f"{format_values(without_regions_ms)} ms")
    if between_regions_ms:
        added = f" plus {format_values(added_ms)} ms" if len(added_ms) else ""
        phrases.append(f"{format_span(between_regions_ms)} ms between regions{added}")
    return f"round trips of {either(phrases)}" if phrases else ""
