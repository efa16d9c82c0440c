"""The results of a suite for programs and notebooks: tables, the main finding, and figures."""

from collections.abc import Mapping
from functools import cached_property
from io import StringIO
from os import PathLike
from os.path import expanduser
from pathlib import Path

import pandas as pd
import plotly.graph_objects as go

from actors.notation.formatting import counted_values
from dashboards import folder_report
from dashboards.export import images
from dashboards.export.tables import latex_with_notes
from dashboards.figures.selection import figures
from dashboards.report import html
from dashboards.report.first_screen import ROWS_MAX
from dashboards.summary import Findings, findings_of
from experiments.analysis.curves.operating_point import OperatingPoint
from experiments.analysis.estimates.estimate import ENDS
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.sweep_pair import SweepPair
from experiments.analysis.warnings.result_checks import group_by_rule_among
from experiments.errors import InputError
from experiments.runner.outcome import print_outcome
from experiments.schema.points import POINT, varying_settings
from experiments.schema.validity import has_failed, is_unsafe
from experiments.suite.definition import PERCENTILE_COLUMNS
from experiments.suite.run_config import one_of
from experiments.terminal import Terminal, visible
from experiments.text.headline import headline_of
from experiments.text.methods.paragraph import methods_paragraph
from experiments.text.methods.references import MARKDOWN
from experiments.text.table_frame import table_frame
from experiments.text.text_table import text_table_of
from paxoscope._arguments import check_single_values

_SETTINGS = ("protocol", "replicas", "clients")
_MEASURES = ("throughput_rps", "latency_ms_p50", "latency_ms_p99", "cpu_us_per_request")


class Results:
    """The runs of a result folder, with their tables, their main finding and their figures.

    `paxoscope.run` and `paxoscope.load` return this. Printing it gives what `paxoscope run` prints
    at its end. A notebook also displays a figure. Results are falsy if a run failed, violated
    safety or is missing, so `assert results` tests that all went well. The methods raise
    `ResultsError` if a stored table cannot be read.

    Results keep their runs, whatever runs into their folder later.

    Example:
        >>> results = paxoscope.run("demo", backend="simulation", case="100 Mbit/s hosts",
        ...                         clients=24, duration_s=0.2)
        >>> results.points["protocol"].tolist()
        ['jpaxos', 'spaxos']
        >>> results.failures.empty
        True
        >>> figure = results.figure()
    """

    def __init__(self, folder: Path, runs: pd.DataFrame, *, is_complete: bool = True) -> None:
        self.folder = folder.absolute()
        """The absolute path of the result folder."""
        self.runs = runs.copy(deep=False)
        """A DataFrame with one row per run. `paxoscope list columns` describes the columns."""
        self.is_complete = is_complete
        """Whether all runs of the suite are there.

        Runs are missing if the sweep is running or was interrupted, or if your protocol file was
        edited during it.
        """
        self._context = SweepContext.read(folder)  # Now, since another sweep may replace the suite.
        self._without_baseline: Results | None = None

    def __bool__(self) -> bool:
        return self.is_complete and self.failures.empty

    @property
    def failures(self) -> pd.DataFrame:
        """The runs that failed or violated safety. `outcome` and `safety` give the reasons."""
        return self.runs[has_failed(self.runs) | is_unsafe(self.runs)]

    @cached_property
    def points(self) -> pd.DataFrame:
        """One row per point, which is one combination of settings, over all its valid repeats.

        Each measure has three columns. For example, `throughput_rps` is the median, and
        `throughput_rps_low` and `throughput_rps_high` are the ends of its interval. That is the 95%
        confidence interval with six or more repeats or with a precision, and otherwise the range.
        The settings that differ between points and the main measures come first.
        """
        points = aggregate_repeats(self.runs)
        varying = varying_settings(points, POINT) if len(points) else []
        measured = [f"{measure}{end}" for measure in _MEASURES for end in ENDS]
        settings = list(dict.fromkeys([*_SETTINGS, *varying]))
        first_columns = [*settings, "repeats", *measured, "limited_by"]
        other_columns = points.columns.difference(first_columns, sort=False)
        return points[[*first_columns, *other_columns]].sort_values(settings, ignore_index=True)

    @cached_property
    def findings(self) -> Findings:
        """The main finding: its `sentence`, its `reason`, its `conditions`, and further `facts`."""
        return findings_of(self._sweep)

    def table(
        self,
        subject: str = "",
        measure: str = "",
        *,
        by_load: bool = False,
        p99_limit_ms: float | None = None,
        rate_rps: float | None = None,
        percentile: str = "",
    ) -> pd.DataFrame:
        """Return the comparison table, which the dashboard, the report and the terminal show.

        It has a row for each protocol and combination of settings. Unless the load is the subject,
        a row has the throughput at the peak, and the latency at the reference rate of
        `load = "auto"` or else at the lowest load. The columns are:

        - The varied settings, the protocol, and the load of the highest throughput.
        - `latency_at_clients` or `latency_at_arrival_rate_rps`: the load for the latency columns.
          With `load = "auto"`, the costs per request are at this rate, too.
        - `limited_by`: the bottleneck, such as "uplink of the leader". `limited_by_text` has the
          dashboard's words for it, which also name a busy resource.
        - `vs_protocol` and `vs_first`: the main measure relative to the first protocol and to the
          subject's first value, respectively. Their `_direction` is "better", "worse", "tie" or
          "open" (inconclusive).
        - `throughput_vs_protocol`, `latency_vs_protocol` and their `_vs_first` counterparts: the
          same ratios of the throughput and the median latency, whatever the main measure.
        - Each measure, such as `throughput_rps`. With a `p99_limit_ms`, that is the highest offered
          rate within the limit, or nan, and `peak_rps` has the peak.
        - For each measure and ratio, its interval in `_low` and `_high`, and all its `_marks`.
          "~" marks a value that is interpolated between measured rates.
        - `warnings`: the names of the warnings that affect a value in the row, and `repeats`.
        - `notes`: the row's footnotes, which explain its marks and its missing numbers.
        - `overloaded`: whether the offered load exceeded capacity. If so, the point has no latency.
        - `p99_interval_low_ms` and `p99_interval_high_ms`: a single run's 95% interval for the p99.
          `p99_interval_share` gives the p99's precision as one relative half-width.

        Raise `InputError` if no run is valid, or if an argument does not apply.

        Args:
            subject: A setting that was varied. By default, the suite's subject or the first.
            measure: The main measure, such as "latency_ms_p99". The default depends on the sweep.
            by_load: Whether each load gets its own row.
            p99_limit_ms: With `load = "auto"`, compare the highest rates within this limit instead
                of the suite's. 0 compares the peaks.
            rate_rps: With `load = "auto"`, compare the latencies at this request rate.
            percentile: The percentile that `notes` covers beside the median, such as "p95". By
                default, the suite's.

        Example:
            >>> results = paxoscope.run("demo", backend="simulation", case="100 Mbit/s hosts",
            ...                         clients=30, duration_s=0.2)
            >>> results.table()[["protocol", "vs_protocol_direction"]].values.tolist()
            [['jpaxos', ''], ['spaxos', 'better']]
        """
        check_single_values(
            subject=subject, measure=measure, by_load=by_load, percentile=percentile
        )
        if percentile and percentile not in PERCENTILE_COLUMNS:
            raise InputError(f"percentile {percentile!r}: {one_of(percentile, PERCENTILE_COLUMNS)}")
        sweep = self._sweep.at(OperatingPoint.given(p99_limit_ms, rate_rps))
        return table_frame(
            sweep, sweep.table(subject, measure), by_load=by_load, percentile=percentile
        )

    def with_baseline(self, baseline: Results) -> Results:
        """Return these results and a baseline as one sweep, which also varies the `folder`.

        Figures overlay the baseline in paler lines, and `vs_first` of `table` is the ratio to it.
        `report` still covers only these results. Raise `InputError` if no points match.
        Each folder keeps its own `p99_limit_ms`; if they differ, throughputs have no such ratio.

        Args:
            baseline: The results of another folder.

        Example:
            >>> quick = {"backend": "simulation", "case": "100 Mbit/s hosts", "duration_s": 0.2}
            >>> few = paxoscope.run("demo", out="results/few", clients=3, **quick)
            >>> many = paxoscope.run("demo", out="results/many", clients=6, **quick)
            >>> many.with_baseline(few).table()["folder"].tolist()
            ['few', 'few', 'many', 'many']
        """
        sweep = paired(baseline, self).sweep
        is_complete = self.is_complete and baseline.is_complete
        both = Results(self.folder, sweep.runs, is_complete=is_complete)
        both._context, both._sweep = sweep.context, sweep
        both._without_baseline = self if self._without_baseline is None else self._without_baseline
        return both

    @cached_property
    def _sweep(self) -> Sweep:
        return Sweep(self.runs, self._context, self.folder)

    @cached_property
    def warnings(self) -> pd.DataFrame:
        """The reasons why numbers may mislead, with one row per run and warning.

        The column `severity` says how serious a warning is, and `words` holds its text.
        """
        return self._sweep.shown(self._sweep.all_warnings)

    @property
    def figures(self) -> list[str]:
        """The names of the figures that can be drawn from these runs, the main ones first."""
        return figures.names_of(self._sweep)

    def figure(self, name: str = "", **options: object) -> go.Figure:
        """Draw a figure, and return it as a Plotly figure.

        `name` is one of `figures`. Without it, you get the figure of the main finding. Each setting
        that varies gets a place in the figure, and these `options` change that:

        - `x`, `rows` and `columns` name the settings for the x axis and the panels.
        - `where` filters settings to one or more values: `{"replicas": [3, 5]}`.
        - `percentile` selects the latency percentile, such as "p50".
        - `log_x` and `log_y` make an axis logarithmic, or linear.
        - `p99_limit_ms` or `rate_rps` chooses the operating point, as for `table`. The latency
          breakdown and the load per host then show the nearest measured runs.

        The figure reference lists further options. Raise `InputError` if the figure or an option
        does not apply to these runs.
        """
        is_selection = isinstance(options.get("where"), Mapping)
        check_single_values(name=name, **(options | {"where": None} if is_selection else options))
        return figures.figure_of(self._sweep, name, None, **options)

    def save_figure(
        self, file: str | PathLike[str], name: str = "", width: str = "8.4cm", **options: object
    ) -> Path:
        """Draw a figure in the style of a paper, write it to a file, and return the file's path.

        The extension of `file` selects PDF, SVG or PNG. `name` is one of `figures`, by default the
        main finding's figure. `width` is the paper's column width in cm, mm, in or pt. `options`
        are the same as for `figure`. Drawing needs Chrome or Chromium.
        """
        check_single_values(file=file, width=width)
        path = Path(expanduser(file))
        images.save({path: self.figure(name, **options)}, images.parse_width(width))
        return path

    def latex_table(self) -> str:
        """Return `table(by_load=True)` for LaTeX, which needs the packages booktabs and siunitx."""
        sweep = (
            self._sweep
            if len(self._sweep.points)
            else Sweep(self._runs_to_describe(), self._context)
        )
        return latex_with_notes(sweep, sweep.table())

    def methods(self) -> str:
        """Return the methods paragraph for a paper, as Markdown. It says how the runs were made."""
        return methods_paragraph(self._runs_to_describe(), self._context, MARKDOWN, self.folder)

    def _runs_to_describe(self) -> pd.DataFrame:
        """Return the runs. Raise InputError if none of them is valid."""
        if self.points.empty:
            raise InputError(f"{self.folder}: no run is valid, so there is nothing to describe")
        return self.runs

    def report(self) -> Path:
        """Write the HTML report of these runs into their folder, and return its path.

        That is `report.html`, which always covers the whole folder. If other calls have used the
        folder too, these runs get a report of their own, such as `report-1f3a9c0e.html`.
        """
        own = self if self._without_baseline is None else self._without_baseline
        return folder_report.write_for(own._sweep)

    def __repr__(self) -> str:
        """Return what `paxoscope run` prints at its end, and where the results are."""
        screen = StringIO()
        console = Terminal(file=screen, force_terminal=False, force_jupyter=False)
        print_outcome(console, self._sweep)
        total = f"{counted_values([len(self.runs)], 'run')} in {self.folder}"
        if len(self.failures):
            total += f"; {len(self.failures):,} failed"
        if not self.is_complete:
            total += "; some are missing"
        return screen.getvalue() + visible(total)

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 # Only notebooks have it.

        table = None if self._sweep.points.empty else self._sweep.table()
        texts = table and text_table_of(self._sweep, table, ROWS_MAX)
        warnings = group_by_rule_among(
            texts.unstated(self.warnings) if texts else self.warnings,
            self.runs,
            self._context.suite,
        )
        head = headline_of(self._sweep, table)
        text = html.render("notebook.html", headline=head, table=texts, warnings=warnings)
        display({"text/plain": repr(self), "text/html": text}, raw=True)
        # On a terminal, IPython would open a browser for it.
        if Terminal().is_jupyter and self.figures:
            display(self.figure())


def paired(baseline: Results, current: Results) -> SweepPair:
    """Return the sweeps of two results as a pair."""
    return SweepPair.of(baseline._sweep, current._sweep)
