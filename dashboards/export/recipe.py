"""The `Recipe` that reproduces a figure, and its `paxoscope figure` command."""

import json
import os
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.export import captions
from dashboards.figures import headline
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.drawing.view import View
from dashboards.figures.scatter import custom, label_by_folder
from dashboards.figures.selection import figures
from experiments.analysis import Sweep, SweepContext
from experiments.errors import InputError
from experiments.storage import read_runs
from experiments.suite import selection


@dataclass(frozen=True)
class Recipe:
    """A figure of the runs in some result folders."""

    folders: Sequence[Path]
    name: str
    options: Mapping[str, Any] = field(default_factory=dict)
    """The keyword arguments of `Results.figure`."""
    run_ids: Mapping[Path, Sequence[str]] = field(default_factory=dict)
    """The runs to draw per folder. If empty, all are drawn."""

    @cached_property
    def runs(self) -> pd.DataFrame:
        """The runs to draw from. Raises InputError if one of `run_ids` is missing."""
        parts = []
        for folder, label in zip(self.folders, folder_names(self.folders), strict=True):
            runs = read_runs(folder)
            wanted = self.run_ids.get(folder, ())
            if missing := set(wanted) - set(runs["run_id"]):
                raise InputError(f"--runs {min(missing)}: must be the id of a run in {folder}")
            is_wanted = runs["run_id"].isin(wanted) | (not self.run_ids)
            parts.append(runs.assign(folder=label, is_wanted=is_wanted))
        runs = label_by_folder(pd.concat(parts, ignore_index=True))
        return runs[runs["is_wanted"]].drop(columns="is_wanted")

    @cached_property
    def context(self) -> SweepContext:
        """The context of the `runs`."""
        return SweepContext.shared_by([SweepContext.read(folder) for folder in self.folders])

    def draw(self) -> go.Figure:
        """Draw the figure without its notes, which the `caption` has. Raises InputError."""
        if not self.name:
            raise InputError("figure '': must be the name of a figure, such as throughput")
        entry = CATALOGUE.get(self.name)
        if len(self.folders) > 1 and entry and not entry.takes_points:
            reason = "reads the tables of a single folder; leave out --with"
            raise InputError(f"figure {self.name!r}: {reason}")
        sweep = Sweep(self.runs, self.context, self.folders[0])
        figure = figures.figure_of(sweep, self.name, **self.options)
        captions.take_notes(figure)
        return figure

    def caption(self, figure: go.Figure) -> str:
        """Return the caption of the figure that `draw` has returned."""
        plot = CATALOGUE[self.name].plot
        records_its_runs = bool(facts_of(figure))
        has_own_caption = plot.caption != f"{plot.title}."
        if not (records_its_runs or has_own_caption):
            return plot.caption  # The figure may show only some runs, so no setup can be stated.
        runs = self.runs[View(where=self.options.get("where", {})).is_shown(self.runs)]
        is_along_subject = plot in (custom, headline.throughput, headline.latency)
        has_own_axes = is_along_subject or "x" in self.options or "percentile" in self.options
        return captions.of_figure(plot, figure, runs, self.context, has_own_axes=has_own_axes)

    def command(self, *further: str) -> str:
        """Return the command that draws the figure. `further` are its last arguments."""
        first, *others = (str(folder.absolute()) for folder in self.folders)
        words = ["paxoscope", "figure", first, self.name]
        for other in others:
            words += ["--with", other]
        for key, value in self.options.items():
            words += _arguments(key, value)
        if self.run_ids:
            words += ["--runs", ",".join(self._run_names())]
        return shlex.join([*words, *further])

    def _run_names(self) -> Iterator[str]:
        for number, folder in enumerate(self.folders, 1):
            prefix = f"{number}:" if number > 1 else ""
            yield from (prefix + run_id for run_id in self.run_ids.get(folder, ()))


def folder_names(folders: Sequence[Path]) -> list[str]:
    """Name folders by their paths relative to each other."""
    paths = [Path(os.path.abspath(folder)) for folder in folders]
    common = os.path.commonpath([path.parent for path in paths])
    return [path.relative_to(common).as_posix() for path in paths]


def parse_where(texts: Iterable[str]) -> dict[str, list[Any]]:
    """Return the values that the options `--where` give to each setting. Raises InputError."""
    return selection("--where", texts)


def parse_runs(text: str, folders: Sequence[Path]) -> dict[Path, list[str]]:
    """Return the ids that the option `--runs` names in each folder. Raises InputError."""
    by_number = {str(number): folder for number, folder in enumerate(folders, 1)}
    run_ids: dict[Path, list[str]] = {}
    for name in filter(None, map(str.strip, text.split(","))):
        number, _, run_id = name.rpartition(":")
        if (number or "1") not in by_number:
            raise InputError(f"--runs {name}: the number of its folder must be 1 to {len(folders)}")
        run_ids.setdefault(by_number[number or "1"], []).append(run_id)
    return run_ids


def _arguments(key: str, value: Any) -> list[str]:
    """Return the arguments of the command for an option of `Results.figure`."""
    if key == "where":
        return [word for pair in value.items() for word in ("--where", _where_text(*pair))]
    if key in ("log_x", "log_y"):
        return [f"--{'log' if value else 'linear'}-{key[-1]}"]
    return [f"--{key}", value]


def _where_text(key: str, values: Sequence[Any]) -> str:
    """Return a value of `--where`, without quotes and brackets if it needs none."""
    plain = f"{key}={values[0]}"
    if parse_where([plain]) == {key: list(values)}:
        return plain
    return f"{key}={json.dumps(list(values), ensure_ascii=False)}"
