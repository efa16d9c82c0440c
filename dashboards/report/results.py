"""The results of a suite for programs and notebooks: tables, the main finding, and figures."""

from functools import cached_property
from os import PathLike
from os.path import expanduser
from pathlib import Path

import pandas as pd
import plotly.graph_objects as go

from dashboards import findings
from dashboards.findings import Findings
from dashboards.paper import images
from dashboards.paper.methods import methods
from dashboards.paper.references import MARKDOWN
from dashboards.paper.tables import result_table, to_latex
from dashboards.report import figures, folder_report, html
from dashboards.style.phrases import count
from experiments.analysis.result_checks import (
    at_percentile,
    check_results,
    group_by_rule,
)
from experiments.errors import InputError
from experiments.results.estimates.intervals import ENDS
from experiments.results.estimates.points import (
    POINT,
    aggregate_repeats,
    is_valid,
    varying_settings,
)
from experiments.terminal import Terminal

_SETTINGS = ("protocol", "replicas", "clients")
_MEASURES = ("throughput_rps", "latency_ms_p50", "latency_ms_p99", "cpu_us_per_request")


class Results:
    """The runs of a result folder, with their tables, their main finding and their figures.

    `paxoscope.run` and `paxoscope.load` return this. A notebook displays the main finding and its
    figure. Results count as false if a run failed, violated safety or is missing, so `assert
    results` tests that all went well. The methods raise `ResultsError` if a stored table cannot be
    read.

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
        self.runs = runs
        """A DataFrame with one row per run. `paxoscope list columns` describes the columns."""
        self.is_complete = is_complete
        """Whether all runs of the suite are there.

        Runs are missing if, for example, the file of your protocol was edited during the sweep.
        """

    def __bool__(self) -> bool:
        return self.is_complete and self.failures.empty

    @property
    def failures(self) -> pd.DataFrame:
        """The runs that failed or violated safety. `outcome` and `safety` give the reasons."""
        return self.runs[~is_valid(self.runs)]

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
        return findings.find(self.runs, self.points, self.folder)

    @cached_property
    def warnings(self) -> pd.DataFrame:
        """The reasons why numbers may mislead, with one row for each run and each warning about it.

        The column `severity` says how serious a warning is, and `words` holds its text.
        """
        return at_percentile(check_results(self.runs))

    @property
    def figures(self) -> list[str]:
        """The names of the figures that can be drawn from these runs, the main ones first."""
        return figures.names(self.folder, self.runs)

    def figure(self, name: str = "", **options: object) -> go.Figure:
        """Draw a figure, and return it as a Plotly figure.

        `name` is one of `figures`. Without it, you get the figure of the main finding. Each setting
        that varies gets a place in the figure, and these `options` change that:

        - `x`, `rows` and `columns` name the settings of the x axis and of the panels.
        - `where` gives the value or the values to draw of some settings: `{"replicas": [3, 5]}`.
        - `percentile` is that of the latency, such as "p50".
        - `log_x` and `log_y` make an axis logarithmic, or linear.

        The reference of figures lists further options. Raise `InputError` if the figure or an
        option does not suit these runs.
        """
        return figures.figure(self.folder, name, self.runs, None, **options)

    def save_figure(
        self, file: str | PathLike[str], name: str = "", width: str = "8.4cm", **options: object
    ) -> Path:
        """Draw a figure in the style of a paper, write it to a file, and return the file's path.

        The ending of `file` selects PDF, SVG or PNG. `name` is one of `figures`, by default that of
        the main finding. `width` is the width of the paper's column in cm, mm, in or pt. `options`
        are those of `figure`. Drawing needs Chrome or Chromium.
        """
        path = Path(expanduser(file))
        images.save({path: self.figure(name, **options)}, images.parse_width(width))
        return path

    def latex_table(self) -> str:
        """Return the points as a table for LaTeX, which needs the packages booktabs and siunitx."""
        return to_latex(result_table(self._runs_to_describe()))

    def methods(self) -> str:
        """Return the methods paragraph for a paper, as Markdown. It says how the runs were made."""
        return methods(self._runs_to_describe(), MARKDOWN, self.folder)

    def _runs_to_describe(self) -> pd.DataFrame:
        """Return the runs. Raise InputError if none of them is valid."""
        if self.points.empty:
            raise InputError(f"{self.folder}: no run is valid, so there is nothing to describe")
        return self.runs

    def report(self) -> Path:
        """Write the HTML report of the whole folder, and return its path."""
        return folder_report.write(self.folder)

    def __repr__(self) -> str:
        """Return the findings, the warnings, and where the results are."""
        warnings = [
            f"{summary.rule.severity}: {summary.text}"
            for summary in group_by_rule(self.warnings, self.runs)
        ]
        total = f"{count([len(self.runs)], 'run')} in {self.folder}"
        if len(self.failures):
            total += f"; {len(self.failures):,} failed"
        if not self.is_complete:
            total += "; some are missing"
        return "\n".join([repr(self.findings), *warnings, total])

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 # Only notebooks have it.

        warnings = group_by_rule(self.warnings, self.runs)
        text = html.render("notebook.html", found=self.findings, warnings=warnings)
        display({"text/plain": repr(self), "text/html": text}, raw=True)
        # On a terminal, IPython would open a browser for it.
        if Terminal().is_jupyter and self.figures:
            display(self.figure())
