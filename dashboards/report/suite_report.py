"""Writes the report of a result folder."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import (
    Findings,
    accepted_p99_ms,
    compared_runs,
    find,
    host_load,
    listed,
)
from dashboards.paper.methods import methods
from dashboards.paper.references import PLAIN
from dashboards.paper.tables import intervals, to_latex
from dashboards.plots import headline
from dashboards.plots.curves import busiest
from dashboards.plots.time_series.events import has_faults
from dashboards.plots.world_map import place_name
from dashboards.report import html
from dashboards.report.figures import draw, of_report
from dashboards.report.run_table import (
    constant_settings,
    environment,
    peak_table,
    run_table,
    summarise_warnings,
)
from dashboards.style import theme
from dashboards.style.markup import shorten
from experiments.analysis.result_checks import at_percentile, check_results
from experiments.analysis.warm_up import enough_warmup_s
from experiments.results import statistics, store
from experiments.results.atomic_files import replace_file
from experiments.results.store import ResultsError
from experiments.suite.definition import split_description
from experiments.suite.profile_file import Profile, is_own

_FILE = "report.html"


def write(results_dir: Path, warnings: pd.DataFrame | None = None) -> Path:
    """Write `report.html` in a result folder, and return its path.

    `warnings` is the result of `check_results`, if the caller has it. Raises ResultsError if there
    are no runs, or if their table cannot be read.
    """
    results_dir = store.result_folder(results_dir)
    path = results_dir / _FILE
    replace_file(path, render_folder(results_dir, warnings).encode())
    return path


def update(folder: Path) -> None:
    """Write the report of a result folder, unless there is one that is as new as the results."""
    report, runs = folder / _FILE, folder / store.RUNS_FILE
    if not report.is_file() or report.stat().st_mtime < runs.stat().st_mtime:
        write(folder)


def render_folder(folder: Path, warnings: pd.DataFrame | None = None) -> str:
    """Return the report of a result folder as HTML.

    Raises ResultsError if the table of runs cannot be read. The report lists other unreadable
    tables and omits their figures.
    """
    runs = store.runs(folder)
    points = statistics.aggregate_repeats(runs)
    main = summary(folder, runs, points)
    regions = main["found"].regions if main["found"].runs is None else None
    figures, unread, description = [], [], ""
    try:
        description = str(store.read_suite(folder).get("description", ""))
    except ResultsError as error:
        unread.append(str(error))
    for plot in of_report(points, accepted_p99_ms(folder)):
        try:
            figures.append((plot, draw(plot, folder, runs, regions)))
        except ResultsError as error:
            unread.append(str(error))
    warnings = check_results(runs) if warnings is None else warnings
    days = sorted({str(moment)[:10] for moment in runs["started_at"]})
    return html.render(
        "suite.html",
        title=f"Paxoscope: {runs['suite'].iloc[0]}",
        period=days[0] if len(days) == 1 else f"{days[0]} to {days[-1]}",
        **main,
        introduction=split_description(description)[1],
        notes=[*_predictions(runs), *_places(runs), *_warm_up(folder, runs)],
        unread=dict.fromkeys(unread),
        warnings=summarise_warnings(at_percentile(warnings), runs),
        figures=figures,
        has_intervals=not points.empty and points["repeats"].max() > 1,
        peaks=peak_table(runs, warnings),
        runs=run_table(runs, warnings),
        methods="" if points.empty else methods(runs, PLAIN, folder),
        latex=_latency_in_latex(main["found"].regions),
        settings=constant_settings(runs),
        environment=environment(runs),
    )


def _predictions(runs: pd.DataFrame) -> Iterator[str]:
    """Say which runs are predictions of a calibrated profile, and what error it has shown."""
    for setting in filter(is_own, runs["profile"].unique()):
        try:
            profile = Profile.of(setting)
        except (KeyError, ValueError):  # Stored results may hold any text.
            continue
        if profile.error_percent is not None:
            which = "These runs" if runs["profile"].nunique() == 1 else "Some runs"
            yield (
                f'{which} are predictions of the profile "{profile.name}", whose largest error '
                f"at a measured peak is {profile.error_percent:g}%."
            )


def _places(runs: pd.DataFrame) -> Iterator[str]:
    """Name the region of each host, once for each value of the setting `regions`."""
    of_regions = runs[runs["regions"] != ""].groupby("regions")
    for text, replicas in of_regions["replicas"].max().items():
        names = map(place_name, statistics.host_regions(str(text), replicas))
        which = f" (regions = {shorten(str(text))})" if runs["regions"].nunique() > 1 else ""
        yield f"Hosts 0 to {replicas - 1} are in {listed(names)}, in this order{which}."


def _warm_up(folder: Path, runs: pd.DataFrame) -> Iterator[str]:
    """Report whether the warm-up was long enough for the faultless runs with the most clients."""
    is_fixed = runs["run_length"] == "fixed"
    measured = busiest(runs[statistics.is_valid(runs) & ~has_faults(runs) & is_fixed])
    with suppress(ResultsError):  # Figures need the same tables, and report it.
        timelines = dict([*store.timeline(folder, measured["run_id"]).groupby("run_id")])
        rows = [run for run in measured.to_dict("records") if run["run_id"] in timelines]
        found = [
            (statistics.measured_window(run)[0], needed_s)
            for run in rows
            if (needed_s := enough_warmup_s(run, timelines[run["run_id"]])) is not None
        ]
        if found:
            took_s, needed_s = max(found, key=lambda pair: pair[1] - pair[0])
            is_enough = needed_s <= took_s
            yield (
                f"The warm-up of {took_s:g} s was {'long enough' if is_enough else 'too short'}: "
                f"the throughput was steady after {needed_s:g} s."
            )
            if not is_enough:
                yield f"Repeat the runs with --set warmup_s={needed_s:g}."


def _latency_in_latex(regions: pd.DataFrame | None) -> str:
    """Return a LaTeX table with the median latency in each region, or nothing without regions."""
    if regions is None:
        return ""
    rows = regions.to_dict("records")
    medians = regions.assign(
        median=intervals(regions, "latency_ms_p50"),
        column=[f"{theme.protocol_name(row['protocol'])}, n = {row['replicas']}" for row in rows],
    )
    table = medians.pivot(index="region", columns="column", values="median")
    return to_latex(table.rename_axis(columns=None).reset_index())


def summary(folder: Path, runs: pd.DataFrame, points: pd.DataFrame) -> dict[str, Any]:
    """Return the arguments of the macro `headline`: the main finding and its figures."""
    found = find(runs, points, folder)
    return {
        "found": found,
        "sentence": theme.split_by_protocol(found.sentence),
        "headline": [*_headline_figures(folder, runs, found)],
    }


def _headline_figures(folder: Path, runs: pd.DataFrame, found: Findings) -> Iterator[go.Figure]:
    """Yield the figures below a headline about throughput."""
    if found.comparison is None or found.plot:
        return
    yield headline.throughput(found.comparison)
    compared = compared_runs(runs, found.comparison)
    with suppress(ResultsError):  # The figure of all hosts needs the same tables, and reports it.
        counters = store.counters(folder, compared["run_id"])
        if compared["run_id"].isin(counters["run_id"]).all():
            yield headline.host_usage(host_load(compared, counters))
