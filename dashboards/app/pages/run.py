"""The page "Run", which shows everything about one run.

From top to bottom, `_page` yields a heading, links to related runs, the bottleneck (or why the run
does not count), a tile for each main measure, figures, and tables of the settings.

A `run` is a row of the result folder's table of runs. `tables_over_time` holds the detailed
`_TABLES` of the run, by name.

The functions that this page calls need the run in different forms: as a pandas row, as a dict of
the type `Run`, which `as_run` makes of the row, or as `one_run`, a table with only that row.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import partial
from html import unescape
from typing import Any
from urllib.parse import parse_qs, urlencode

import dash_mantine_components as dmc
import msgspec
import pandas as pd
import plotly.graph_objects as go
from dash import html

from dashboards.app.components import (
    error_alert,
    explained_graph,
    help_button,
    link,
    measure_with_small_unit,
    table,
    tile,
    warning_badge,
    warnings_alert,
    warnings_for_column,
)
from dashboards.app.figure_code import figure_code
from dashboards.app.result_index import ResultIndex
from dashboards.figures.breakdown import has_breakdown, latency_breakdown
from dashboards.figures.distribution import latency_distribution
from dashboards.figures.drawing.hover import has_unmodelled_cpu
from dashboards.figures.failures import attempt
from dashboards.figures.host_service import served_by_run, service_by_host
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.placement import placement
from dashboards.figures.style import theme
from dashboards.figures.style.setting_labels import point_name, repeat_name
from dashboards.figures.time_series.events import events_in_window, has_faults
from dashboards.figures.time_series.run import run_over_time
from dashboards.report.page_style import restyle
from dashboards.reproduction.provenance import backends
from experiments.analysis import Cell, StoredTable, Sweep, matching
from experiments.analysis.setting_origins import chosen_in_run
from experiments.analysis.warnings.result_checks import PERCENTILE as DEFAULT_PERCENTILE
from experiments.analysis.warnings.result_checks import at_percentile
from experiments.analysis.warnings.rules import RULES
from experiments.metrics.window_latency import PERCENTILES as PERCENTILE_COLUMNS
from experiments.schema import (
    DOWNTIME,
    MEASURES,
    POINT,
    THROUGHPUT,
    Run,
    as_asked,
    as_point,
    as_run,
    is_valid,
)
from experiments.schema.measures import DOWNTIME_PARTS
from experiments.schema.peak_roles import AT, RATE
from experiments.schema.validity import is_undecided
from experiments.storage import (
    MACHINE_COLUMNS,
    ResultsError,
    has_placement,
    protocol_name,
    store,
)
from experiments.suite import DECLARED, RunConfig
from experiments.text import MISSING_VALUE, bottleneck_explanation, format_value

_TABLES = ("timeline", "latency", "counters", "events")
"""The tables with the measurements of a run over time. `store` has a function to read each."""

_CPU = "cpu_us_per_request"
_TILES = (THROUGHPUT, "latency_ms_p50", "latency_ms_p99", "latency_ms_p999", _CPU)
_TILES_OF_FAULTS = (DOWNTIME, "recovery_s", "catch_up_s")
"""The measures at the top of the page: for every run, and in addition for a run with faults."""

_TILES_IN_ONE_ROW_MAX = 6

_VERDICT_COLUMNS = (
    "outcome", "safety", "linearizability_checked",
    "retried", "unavailability_s", "recovery_s", "lag_ms",
)  # fmt: skip
_PROVENANCE_COLUMNS = ("started_at", "wall_s", "backend", "seed", "run_id", "suite", "commit")
"""The columns in two of the tables at the bottom of the page."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the query of a link: `folder` and `run`."""
    parameters = parse_qs(query, keep_blank_values=True)
    folder = parameters.get("folder", [""])[-1]
    run_id = parameters.get("run", [""])[-1]
    if not folder and not run_id:
        text = ["Click a point in ", link("Runs", "/runs"), " to open one of its runs."]
        return dmc.Alert(dmc.Text(text, size="sm"), title="Choose a run", color="blue")
    try:
        return dmc.Stack(list(_page(results, folder, run_id)), gap="sm")
    except ResultsError as error:
        return error_alert("This run cannot be shown", str(error))


def run_link(folder: str, run_id: str) -> str:
    """Return the address of the page of a run."""
    return f"/run?{urlencode({'folder': folder, 'run': run_id})}"


def _page(results: ResultIndex, folder: str, run_id: str) -> Iterator[Any]:
    path = results.path(folder)
    sweep = results.sweep(folder)
    runs = sweep.figure_runs.drop(columns=["point", "folder"])
    one_run = runs[runs["run_id"] == run_id]
    if one_run.empty:
        raise ResultsError(f"{folder}: no run {run_id}")
    run = one_run.iloc[0]
    yield _heading(run, folder)
    yield _links(runs, one_run, folder)
    tables_over_time: Mapping[str, pd.DataFrame] = {}
    try:
        tables_over_time = {name: getattr(store, name)(path, [run_id]) for name in _TABLES}
    except ResultsError as error:
        yield error_alert("The time series cannot be read", str(error))
    yield from _bottleneck_or_failure(one_run, tables_over_time)
    if run["retry_reason"]:
        text = f"Attempt {run['attempt']}. An earlier one was not enough: “{run['retry_reason']}”."
        yield dmc.Text(text, size="sm", c="dimmed")
    warnings = sweep.all_warnings
    yield from _tiles_and_warnings(as_run(run), warnings[warnings["run_id"] == run_id])
    if tables_over_time:
        yield from _figures(sweep.narrowed(one_run), tables_over_time)
    yield _configuration(run, chosen_in_run(one_run, sweep.context.suite.document))


# --- Heading and links --------------------------------------------------------------------------


def _heading(run: pd.Series[Any], folder: str) -> Any:
    case = f"{run['case']}, " if run["case"] else ""
    where = backends(pd.DataFrame([run]))
    about = dmc.Text(f"{case}{repeat_name(run['repeat'])}, {where}, of {folder}", c="dimmed")
    return dmc.Group([html.H1(point_name(as_run(run))), about], align="baseline")


def _links(runs: pd.DataFrame, one_run: pd.DataFrame, folder: str) -> Any:
    """Return links to the neighbouring repeats of a run, to other protocols, and to all runs."""
    targets = [*_neighbouring_repeats(runs, one_run), *_other_protocols(runs, one_run)]
    links = [link(text, run_link(folder, run_id), loads=True) for text, run_id in targets]
    links.append(link("All points of this sweep", f"/runs?{urlencode({'folders': folder})}"))
    return dmc.Group(links, className="links")


def _neighbouring_repeats(runs: pd.DataFrame, one_run: pd.DataFrame) -> Iterator[tuple[str, str]]:
    """Yield the text of a link and the id of the run, for the previous and the next repeat."""
    run = one_run.iloc[0]
    same_settings = matching(runs, one_run, keys=POINT)  # `POINT` lists the settings of a point.
    repeats = same_settings.sort_values("repeat")["run_id"].tolist()
    index = repeats.index(run["run_id"])
    if index > 0:
        yield "Previous repeat", repeats[index - 1]
    if index + 1 < len(repeats):
        yield "Next repeat", repeats[index + 1]


def _other_protocols(runs: pd.DataFrame, one_run: pd.DataFrame) -> Iterator[tuple[str, str]]:
    """Yield the text of a link and the id of the nearest repeat, for each other protocol."""
    run = one_run.iloc[0]
    other_settings = [key for key in POINT if key != "protocol"]
    # Each protocol has its own chosen settings. Only the loads below a peak differ in them alone.
    if run["peak_role"] in (AT, RATE):
        runs, one_run = as_asked(runs[runs["peak_role"] == run["peak_role"]]), as_asked(one_run)
    same_settings = matching(runs, one_run, keys=other_settings)
    distance = (same_settings["repeat"] - run["repeat"]).abs()
    nearest_first = same_settings.assign(distance=distance).sort_values("distance")
    for protocol, rows in nearest_first.groupby("protocol"):
        if protocol != run["protocol"]:
            yield f"Same point with {protocol_name(str(protocol))}", rows["run_id"].iloc[0]


# --- Bottleneck and metrics ---------------------------------------------------------------------


def _bottleneck_or_failure(
    one_run: pd.DataFrame, tables_over_time: Mapping[str, pd.DataFrame]
) -> Iterator[Any]:
    """Yield the run's bottleneck, or the reason why the run is not valid."""
    run = one_run.iloc[0]
    if not is_valid(one_run).iloc[0]:
        failed = run["outcome"] != "ok"
        lines = [run["outcome"] if failed else f"It violated a guarantee: {run['safety']}."]
        if not tables_over_time or tables_over_time["timeline"].empty:
            lines.append("Nothing was measured. Its settings and its machine are listed below.")
        yield error_alert("This run does not count", *lines)
    elif tables_over_time:
        summary = bottleneck_explanation.explain(as_run(run), tables_over_time["counters"])
        reasons = help_button("the bottleneck", *summary.sentences)
        line = dmc.Group([dmc.Text(summary.headline, fw=650), reasons], gap="xs", wrap="nowrap")
        yield dmc.Alert(line, color="blue", variant="light", py="xs")


def _tiles_and_warnings(run: Run, warnings: pd.DataFrame) -> Iterator[Any]:
    """Yield a tile for each main measure and one for safety, and then the warnings."""
    measures: list[str] = list(_TILES)
    if run["faults"]:
        measures += _TILES_OF_FAULTS
    # After a failover, the downtime is split into parts, such as the time without a leader and
    # the time until the client retries. Otherwise these are nan, and the comparison is False.
    has_downtime_parts = run["retry_wait_s"] >= 0
    if has_downtime_parts:
        measures += DOWNTIME_PARTS
    tiles = []
    for measure in measures:
        text = measure_with_small_unit(Cell.of(as_point({**run, "repeats": 1}), measure))
        if measure == _CPU and has_unmodelled_cpu(run):
            text = [theme.NOT_MODELLED]
        tiles.append(tile(MEASURES[measure].label, text, *_badge(warnings, measure)))
    tiles.append(tile("Safety", _describe_safety(run)))
    columns_if_wide = len(tiles) if len(tiles) <= _TILES_IN_ONE_ROW_MAX else 4
    columns = {"base": 2, "sm": 3, "lg": columns_if_wide}  # By the width of the screen.
    yield dmc.SimpleGrid(tiles, cols=columns, spacing="sm")
    if alert := warnings_alert(at_percentile(warnings)):
        yield alert


def _describe_safety(run: Run) -> str:
    if run["safety"] == "":
        return "not checked"
    if run["safety"] != "ok":
        return "broken"
    return "undecided" if is_undecided(run) else "passed"


def _badge(warnings: pd.DataFrame, column: str) -> Iterator[Any]:
    """Yield a badge with the warnings about one measure, if there are any."""
    # Warnings about the whole run are left out, because they would mark every measure.
    specific_rules = [name for name, rule in RULES.items() if rule.is_specific]
    specific = warnings[warnings["rule"].isin(specific_rules)]
    # Some warnings concern one percentile of the latency. Other measures take the default one.
    percentile = column if column in PERCENTILE_COLUMNS else DEFAULT_PERCENTILE
    return warning_badge(warnings_for_column(at_percentile(specific, percentile), column))


# --- Figures ------------------------------------------------------------------------------------


def _figures(own: Sweep, tables_over_time: Mapping[str, pd.DataFrame]) -> Iterator[Any]:
    """Yield the figures for which a run has data. `own` is a sweep of only that run."""
    path, one_run = own.folder, own.all_runs
    assert path is not None
    run = one_run.iloc[0]
    timeline = tables_over_time["timeline"]
    latency = tables_over_time["latency"]
    counters = tables_over_time["counters"]
    events = tables_over_time["events"]

    def graph_of(
        name: str, plot: theme.FigureType[...], *arguments: object, **options: object
    ) -> Any:
        return graph_by(name, plot, lambda: plot(*arguments, **options))

    def graph_by(name: str, plot: theme.FigureType[...], drawn: Callable[[], go.Figure]) -> Any:
        """Return a figure's graph with its Python code, or an alert if drawing fails."""
        label_by_folder = {path: ""}  # Labels tell folders apart, so a single one needs none.
        code = figure_code(label_by_folder, plot.__name__, [run["run_id"]])
        return explained_graph(name, plot, attempt(plot, lambda: restyle(drawn())), code)

    if len(timeline):
        yield graph_of("over-time", run_over_time, run, timeline, latency, counters, events)
        if has_faults(one_run).any():
            yield _events_table(run, events)
    if has_placement(one_run).any():
        read = partial(store.placement, path, [run["run_id"]])
        yield graph_by("placement", placement, lambda: placement(run, read()))
    if has_breakdown(one_run[is_valid(one_run) & ~(one_run["overloaded"] > 0)]):
        yield graph_of(
            "breakdown", latency_breakdown, one_run, own.stored("phases"), context=own.context
        )
    if (counters["host"] >= 0).any():
        yield graph_of("hosts", usage_of_hosts, one_run, counters, context=own.context)
    stored_counters = StoredTable.of(counters)
    if len(stored_counters.analysed(served_by_run, one_run)) > 1:
        yield graph_of("service", service_by_host, one_run, stored_counters, context=own.context)
    if len(latency):
        yield graph_of("distribution", latency_distribution, run, latency, timeline)


def _events_table(run: pd.Series[Any], events: pd.DataFrame) -> Any:
    rows = []
    for event in events_in_window(as_run(run), events):
        duration_s = event.ended_s - event.time_s
        duration = f"{duration_s:.2f}" if duration_s > 0 else ""
        rows.append([f"{event.time_s:.2f}", unescape(event.text), duration])
    return table(["time in the measurement window (s)", "event", "duration (s)"], rows)


# --- Configuration ------------------------------------------------------------------------------


def _configuration(run: pd.Series[Any], chosen: Collection[str]) -> Any:
    """Return folded tables with the settings of a run, and with all that it has recorded."""
    asked, by_paxoscope, unchanged = [], [], []
    for key, default in msgspec.structs.asdict(RunConfig()).items():
        value, description = format_value(run[key]), DECLARED[key].description
        if key in chosen:
            by_paxoscope.append([key, value, description])
        elif run[key] == default:
            unchanged.append([key, value, description])
        else:
            asked.append([key, value, format_value(default), description])
    versions = [key for key in run.index if str(key).endswith("_version")]
    open_title = "Configuration: asked settings"
    tables = {open_title: table(["setting", "value", "default", "description"], asked)}
    if by_paxoscope:
        heading = ["setting", "value", "description"]
        tables["Configuration: chosen by Paxoscope"] = table(heading, by_paxoscope)
    tables |= {
        "Configuration: default settings": table(["setting", "value", "description"], unchanged),
        "Verdict": _columns_table(run, [key for key in _VERDICT_COLUMNS if key in run]),
        "Provenance": _columns_table(run, [*_PROVENANCE_COLUMNS, *MACHINE_COLUMNS, *versions]),
        "Everything that was recorded": _columns_table(run, list(run.index)),
    }
    items = [
        dmc.AccordionItem([dmc.AccordionControl(title), dmc.AccordionPanel(body)], value=title)
        for title, body in tables.items()
    ]
    return dmc.Accordion(items, multiple=True, value=[open_title], className="card", p=0)


def _columns_table(run: pd.Series[Any], keys: Sequence[str]) -> Any:
    """Return a table with the names and the values of some columns of a run."""
    rows = []
    for key in keys:
        value = MISSING_VALUE if pd.isna(run[key]) else format_value(run[key])
        rows.append([key, value])
    return table(["name", "value"], rows)
