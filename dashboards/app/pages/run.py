"""Shows one run: its bottleneck, metrics, plots and configuration."""

import html
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlencode

import dash_mantine_components as dmc
import msgspec
import pandas as pd

from dashboards.app.components import (
    error_alert,
    explained_graph,
    help_button,
    link,
    table,
    tile,
    warning_badge,
    warnings_alert,
    warnings_for_column,
)
from dashboards.app.export import figure_code
from dashboards.app.result_index import ResultIndex
from dashboards.findings import bottleneck
from dashboards.plots.curves import cpu_per_request, matching
from dashboards.plots.distribution import latency_distribution
from dashboards.plots.host_usage import usage_of_hosts
from dashboards.plots.time_series.events import events_in_window, has_faults
from dashboards.plots.time_series.run import run_over_time
from dashboards.report.failures import attempt
from dashboards.report.provenance import BACKENDS
from dashboards.style import theme
from dashboards.style.setting_labels import point_name, repeat_name
from experiments.analysis.result_checks import PERCENTILE, RULES, at_percentile, check_results
from experiments.results import limits, statistics, store
from experiments.results.estimate import in_words
from experiments.results.limits import Row
from experiments.results.measures import MEASURES, THROUGHPUT, WAIT, WAIT_PARTS
from experiments.results.store import ResultsError
from experiments.suite.run_config import DECLARED, RunConfig, format_value

_TABLES = ("timeline", "latency", "counters", "events")
_TILES = (THROUGHPUT, "latency_ms_p50", "latency_ms_p99", "latency_ms_p999", "cpu_us_per_request")
_VERDICT = (
    "outcome", "safety", "linearizability_checked",
    "retried", "unavailability_s", "recovery_s", "lag_ms",
)  # fmt: skip
_PROVENANCE = ("started_at", "wall_s", "backend", "seed", "run_id", "suite", "commit")


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the query of a link: `folder` and `run`."""
    parameters = parse_qs(query, keep_blank_values=True)
    folder, run_id = (parameters.get(key, [""])[-1] for key in ("folder", "run"))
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
    runs = store.runs(path)
    found = runs[runs["run_id"] == run_id]
    if found.empty:
        raise ResultsError(f"{folder}: no run {run_id}")
    run = found.iloc[0]
    yield _head(run, folder)
    yield _links(runs, run, folder)
    measured: Mapping[str, pd.DataFrame] = {}
    try:
        measured = {name: getattr(store, name)(path, [run_id]) for name in _TABLES}
    except ResultsError as error:
        yield error_alert("The measurements over time cannot be read", str(error))
    yield from _verdict(found, measured)
    warnings = results.cached(
        "run-warnings", [folder], lambda: check_results(results.runs([folder]))
    )
    yield from _numbers(run.to_dict(), warnings[warnings["run_id"] == run_id])
    if measured:
        yield from _figures(path, found, measured)
    yield _configuration(run)


# --- Heading and links --------------------------------------------------------------------------


def _head(run: "pd.Series[Any]", folder: str) -> Any:
    case = f"{run['case']}, " if run["case"] else ""
    where = BACKENDS.get(run["backend"], run["backend"])
    about = dmc.Text(f"{case}{repeat_name(run['repeat'])}, {where}, of {folder}", c="dimmed")
    return dmc.Group([dmc.Title(point_name(run.to_dict()), order=2), about], align="baseline")


def _links(runs: pd.DataFrame, run: "pd.Series[Any]", folder: str) -> Any:
    own = run.to_frame().T
    repeats = matching(runs, own).sort_values("repeat")["run_id"].tolist()
    place = repeats.index(run["run_id"])
    others = matching(runs, own, [key for key in statistics.POINT if key != "protocol"])
    nearest = others.assign(away=(others["repeat"] - run["repeat"]).abs()).sort_values("away")
    found = [
        *([("Previous repeat", repeats[place - 1])] if place else []),
        *([("Next repeat", repeats[place + 1])] if place + 1 < len(repeats) else []),
        *(
            (f"Same point with {theme.protocol_name(str(protocol))}", rows["run_id"].iloc[0])
            for protocol, rows in nearest.astype({"protocol": str}).groupby("protocol")
            if protocol != run["protocol"]
        ),
    ]
    return dmc.Group(
        [
            *(link(name, run_link(folder, to), loads=True) for name, to in found),
            link("All points of these results", f"/runs?{urlencode({'folders': folder})}"),
        ],
        className="links",
    )


# --- Bottleneck and metrics ---------------------------------------------------------------------


def _verdict(found: pd.DataFrame, measured: Mapping[str, pd.DataFrame]) -> Iterator[Any]:
    """Yield the reason why a run is not valid or, if it is, what limited its throughput."""
    run = found.iloc[0]
    if not statistics.is_valid(found).iloc[0]:
        failed = run["outcome"] != "ok"
        lines = [run["outcome"] if failed else f"It violated a guarantee: {run['safety']}."]
        if not measured or measured["timeline"].empty:
            lines.append("Nothing was measured. Its settings and its machine are listed below.")
        yield error_alert("This run does not count", *lines)
    elif measured:
        summary = bottleneck.explain(run.to_dict(), measured["counters"])
        reasons = help_button("what limited this run", *summary.sentences)
        line = dmc.Group([dmc.Text(summary.headline, fw=650), reasons], gap="xs", wrap="nowrap")
        yield dmc.Alert(line, color="blue", variant="light", py="xs")


def _numbers(run: Row, warnings: pd.DataFrame) -> Iterator[Any]:
    shown = [*_TILES, *([WAIT, "recovery_s", "catch_up_s"] if run["faults"] else [])]
    if run["retry_wait_s"] >= 0:
        shown += WAIT_PARTS
    texts = {key: in_words(run, key) for key in shown} | {_TILES[-1]: cpu_per_request(run)}
    tiles = [tile(MEASURES[key].label, text, *_badge(warnings, key)) for key, text in texts.items()]
    safety = {"ok": "passed", "": "not checked"}.get(run["safety"], "broken")
    if safety == "passed" and limits.is_undecided(run):
        safety = "undecided"
    tiles.append(tile("Safety", safety))
    columns = {"base": 2, "sm": 3, "lg": len(tiles) if len(tiles) <= 6 else 4}
    yield dmc.SimpleGrid(tiles, cols=columns, spacing="sm")
    if alert := warnings_alert(at_percentile(warnings)):
        yield alert


def _badge(warnings: pd.DataFrame, column: str) -> Iterator[Any]:
    """Yield the badge of a number. Warnings about the whole run would mark all numbers."""
    warnings = warnings[warnings["rule"].isin([rule for rule in RULES if RULES[rule].is_specific])]
    percentile = column if column in statistics.PERCENTILES else PERCENTILE
    return warning_badge(warnings_for_column(at_percentile(warnings, percentile), column))


# --- Figures ------------------------------------------------------------------------------------


def _figures(path: Path, found: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Iterator[Any]:
    run = found.iloc[0]
    timeline, latency, counters, events = tables.values()

    def shown(name: str, plot: theme.Plot[...], *arguments: object) -> Any:
        code = figure_code({path: ""}, plot.__name__, [run["run_id"]])
        return explained_graph(name, plot, attempt(plot, lambda: plot(*arguments)), code)

    if len(timeline):
        yield shown("over-time", run_over_time, run, timeline, latency, counters, events)
        if has_faults(found).any():
            yield _events(run, events)
    if len(statistics.usage_by_run(found, counters)):
        yield shown("hosts", usage_of_hosts, found, counters)
    if len(latency):
        yield shown("distribution", latency_distribution, run, latency, timeline)


def _events(run: "pd.Series[Any]", events: pd.DataFrame) -> Any:
    rows = [
        [f"{time_s:.2f}", html.unescape(text), f"{end_s - time_s:.2f}" * (end_s > time_s)]
        for time_s, text, _, end_s in events_in_window(run.to_dict(), events)
    ]
    return table(["time in the measurement window (s)", "event", "duration (s)"], rows)


# --- Configuration ------------------------------------------------------------------------------


def _configuration(run: "pd.Series[Any]") -> Any:
    changed, others = [], []
    for key, default in msgspec.structs.asdict(RunConfig()).items():
        value = format_value(run[key])
        if run[key] == default:
            others.append([key, value, DECLARED[key].description])
        else:
            changed.append([key, value, format_value(default), DECLARED[key].description])
    versions = [key for key in run.index if str(key).endswith("_version")]
    first = "Configuration: changed settings"
    tables = {
        first: table(["setting", "value", "default", "description"], changed),
        "Configuration: settings with their default values": table(
            ["setting", "value", "description"], others
        ),
        "Verdict": _facts(run, [key for key in _VERDICT if key in run]),
        "Provenance": _facts(run, [*_PROVENANCE, *store.MACHINE_COLUMNS, *versions]),
        "Everything that was recorded": _facts(run, [*run.index]),
    }
    items = [
        dmc.AccordionItem([dmc.AccordionControl(title), dmc.AccordionPanel(each)], value=title)
        for title, each in tables.items()
    ]
    return dmc.Accordion(items, multiple=True, value=[first])


def _facts(run: "pd.Series[Any]", keys: Sequence[str]) -> Any:
    rows = [[k, theme.MISSING_VALUE if pd.isna(run[k]) else format_value(run[k])] for k in keys]
    return table(["name", "value"], rows)
