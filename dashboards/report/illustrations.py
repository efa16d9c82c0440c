"""Chooses the figures that answer a sweep, for the page Findings and for the report.

Only the figures and their x axes are chosen here. `place_settings` gives every other setting its
place.
"""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import Findings
from dashboards.findings.questions import BY_CLIENTS, Plots
from dashboards.findings.sweep import load_setting
from dashboards.plots import headline
from dashboards.plots.catalogue import entry_of, read_host_load, read_throughput
from dashboards.plots.curves import has_curves_by_clients, split_into_curves
from dashboards.plots.latency_under_load import latency_under_load
from dashboards.plots.layout import View
from dashboards.plots.scatter import LATENCY, custom
from dashboards.plots.throughput import throughput_by_clients
from dashboards.report.failures import Failure, attempt
from dashboards.style import theme
from experiments.results.comparison.variation import PROTOCOL, is_quantity, matching
from experiments.results.estimates.peaks import as_asked


class Illustration(NamedTuple):
    """A figure, and the arguments with which `Results.figure` draws it."""

    plot: theme.Plot[...]
    options: Mapping[str, Any]

    def with_options(self, **options: object) -> "Illustration":
        """Return the same figure with further arguments."""
        return self._replace(options={**self.options, **options})

    def draw(
        self, folder: Path, runs: pd.DataFrame, points: pd.DataFrame, findings: Findings
    ) -> go.Figure | Failure:
        """Draw the figure from those of a folder's runs and points that its findings compare."""
        if findings.runs is not None:
            runs = runs[runs["run_id"].isin(findings.runs["run_id"])]
        return attempt(self.plot, partial(self._figure, folder, runs, points, findings))

    def _figure(
        self, folder: Path, runs: pd.DataFrame, points: pd.DataFrame, findings: Findings
    ) -> go.Figure:
        # Markers carry the index of their row, so the given points are used wherever they suffice.
        points = _compared(findings, points)
        entry = entry_of(self.plot)
        options = dict(self.options)
        view = View.taken_from(options)
        if self.plot is headline.throughput:
            comparison, all_points = read_throughput(folder, runs, findings)
            return headline.throughput(comparison, None if all_points is None else points, view)
        if self.plot is headline.host_usage:
            return headline.host_usage(*read_host_load(folder, runs, findings))
        if entry.takes_points and entry.takes_view:
            return self.plot(points, view=view, **options)
        return entry.draw(folder, runs, view, **options)


def main_figure(findings: Findings, points: pd.DataFrame) -> Illustration | None:
    """Return the figure of the main sentence, if it has one."""
    if findings.plot:
        return Illustration(findings.plot, {})
    if findings.varied:
        x = _x_of_sweep(findings, _compared(findings, points))
        return Illustration(headline.throughput, {"x": x})
    return None if points.empty else Illustration(headline.throughput, {})


def latency_figure(findings: Findings, points: pd.DataFrame) -> Illustration | None:
    """Return the latency against throughput if the load varies, or else against what does."""
    points = _compared(findings, points)
    if not points["latency_ms_p50"].notna().any():
        return None
    curves = split_into_curves(points, load_setting(points))
    has_loads = any(len(curve.records) > 1 for curve in curves)
    if findings.varied and not has_loads:
        options = {"x": _x_of_sweep(findings, points), "y": LATENCY}
        return Illustration(custom, options)
    # Single points add nothing to a finding that has its own figure, such as one about faults.
    if has_loads or not findings.plot:
        return Illustration(latency_under_load, {})
    return None


def usage_figure(findings: Findings) -> Illustration | None:
    """Return the load on the hosts in the comparison of a finding on throughput, if it has one."""
    has_usage = findings.comparison and not findings.plot
    return Illustration(headline.host_usage, {}) if has_usage else None


def figures_of_sweep(
    findings: Findings, points: pd.DataFrame, plots: Plots
) -> tuple[list[Illustration], list[theme.Plot[...]]]:
    """Return the figures of the page Findings, and those of the `plots` that add to them.

    The latency against the load is left to the `plots`.
    """
    chosen = main_figure(findings, points), latency_figure(findings, points), usage_figure(findings)
    of_sweep = [each for each in chosen if each and each.plot is not latency_under_load]
    left_out = {each.plot for each in of_sweep}
    if not has_curves_by_clients(points):  # They would have a single marker in each panel.
        left_out.update(BY_CLIENTS)
    if Illustration(headline.throughput, {"x": "clients"}) in of_sweep:
        left_out.add(throughput_by_clients)
    return of_sweep, [plot for plot in plots if plot not in left_out]


def _compared(findings: Findings, points: pd.DataFrame) -> pd.DataFrame:
    return points if findings.runs is None else matching(points, findings.runs)


def _x_of_sweep(findings: Findings, points: pd.DataFrame) -> str:
    """Return the varied setting with the most values on a scale, or else one with names.

    The load is chosen only if it has more values than any other.
    """
    asked = as_asked(points)
    keys = [key for key in (*findings.varied, load_setting(points)) if asked[key].nunique() > 1]

    def rank(key: str) -> tuple[bool, int]:
        values = asked[key].unique()
        return all(is_quantity(key, value) for value in values), len(values)

    return max(keys, key=rank, default=PROTOCOL)
