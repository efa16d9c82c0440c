"""The reader's choices on the page "Results", and their controls.

The link keeps the choices, as in `?folder=mine&subject=window&where.replicas=5`. A control changes
the link, and the page is laid out anew from that.
"""

import posixpath
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple, Self
from urllib.parse import parse_qs

from dash import ALL, ClientsideFunction, Dash, Input, Output, State

from dashboards.app import activity
from dashboards.app.activity import RunningCommand
from dashboards.app.components import link_control_id, select, switch
from dashboards.app.pages.operating_control import PARAMETERS, OperatingControl
from dashboards.app.result_index import ResultIndex
from dashboards.report.cards import SWITCHES
from dashboards.report.first_screen import percentiles
from experiments.analysis import (
    ComparisonTable,
    OperatingPoint,
    Question,
    RatioMap,
    Sweep,
    SweepPair,
)
from experiments.schema import DOWNTIME, PHASE_COLUMNS
from experiments.storage.joined_runs import BASELINE_PREFIX
from experiments.suite import MAIN_MEASURES
from experiments.suite import PERCENTILE_COLUMNS as COLUMNS
from experiments.text import Names, format_value, measure_heading

SHOWN_SWEEP = "shown-sweep"
"""The id of the element whose data attributes name the folder and the baseline of the page."""

WHERE = "where."
"""The prefix of a setting's name in a link."""


class Choices(NamedTuple):
    """The choices in a link. Those that do not fit its folder are ignored."""

    folder: str = ""
    subject: str = ""
    measure: str = ""
    percentile: str = ""
    where: Mapping[str, str] = {}
    switches: Mapping[str, str] = {}
    """The positions of the cards' switches, by option."""
    point: str = ""
    """The id of the point in the side panel, or of one of its runs."""
    baseline: str = ""
    """The folder to compare with."""
    awaited_baseline: str = ""
    """The parent that becomes the baseline when the running sweep ends."""
    cell: str = ""
    """The `cell_id` of the selected cell of a map."""
    operating: Mapping[str, str] = {}
    """The parameters of the `OperatingControl`."""

    @property
    def folders(self) -> list[str]:
        """The folder, and then the baseline if there is one."""
        return [self.folder, self.baseline] if self.baseline else [self.folder]

    @classmethod
    def parse(cls, query: str) -> Self:
        """Return the choices in the query of a link."""
        given = {key: values[-1] for key, values in parse_qs(query.removeprefix("?")).items()}
        percentile = given.get("percentile", "")
        return cls(
            folder=given.get("folder", ""),
            subject=given.get("subject", ""),
            measure=given.get("measure", ""),
            percentile=percentile if percentile in COLUMNS else "",
            where={k.removeprefix(WHERE): v for k, v in given.items() if k.startswith(WHERE)},
            switches={
                each.option: given[each.option]
                for each in SWITCHES.values()
                if given.get(each.option) in each.positions
            },
            point=given.get("point", ""),
            baseline=given.get("baseline", ""),
            cell=given.get("cell", ""),
            operating={key: given[key] for key in PARAMETERS if key in given},
        )

    @classmethod
    def of_link(cls, results: ResultIndex, query: str) -> Self:
        """Return the choices with their defaults: the latest sweep, and its parent as baseline.

        The parent must be comparable, and the sweep must have ended: runs that are still to come
        would look like changed settings. An empty `baseline` in the link turns the comparison off.
        """
        choices = cls.parse(query)
        running = activity.running_commands(results)
        folder, baseline = _sweep_of_link(results, running, choices.folder), choices.baseline
        given = parse_qs(query.removeprefix("?"), keep_blank_values=True)
        if "baseline" not in given and not results.problem(folder):
            parent = results.parent(folder)
            if activity.is_filling(running, folder):
                return choices._replace(folder=folder, awaited_baseline=parent)
            baseline = cls(folder, baseline=parent).drawable(results).baseline
        return choices._replace(folder=folder, baseline="" if baseline == folder else baseline)

    def pair(self, results: ResultIndex) -> SweepPair | None:
        """Return the two sweeps, or None unless there is a baseline and both can be read."""
        if self.baseline and not any(map(results.problem, self.folders)):
            return results.pair(self.folder, self.baseline)
        return None

    def drawable(self, results: ResultIndex) -> Self:
        """Return the choices without a baseline that is gone, or has no matching point."""
        pair = self.pair(results)
        return self if pair and pair.is_comparable else self._replace(baseline="")

    def of_point(self, results: ResultIndex) -> Self:
        """Return the choices for the one folder that holds the chosen `point`."""
        point = self.point.removeprefix(BASELINE_PREFIX)
        is_baseline = point != self.point or point in results.points([self.baseline]).index
        folder = self.baseline if is_baseline and self.baseline else self.folder
        return self._replace(folder=folder, baseline="", point=point)

    def values_among(self, printed: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
        """Return the chosen value of each `Printed` setting of a figure that offers it."""
        return {
            each["setting"]: value
            for each in printed
            for value in each["values"]
            if format_value(value) == self.where.get(each["setting"])
        }

    def selected_cell(self, ratio_map: RatioMap) -> Mapping[str, Any]:
        """Return the chosen cell's settings: by default, the highest gain that matches `where`."""

        def fit(cell: Mapping[str, Any]) -> tuple[bool, int]:
            matches = sum(format_value(value) == self.where.get(key) for key, value in cell.items())
            return cell_id(cell) == self.cell, matches

        return max(ratio_map.cells_by_gain(), key=fit)

    def control(self, results: ResultIndex) -> OperatingControl | None:
        """Return the control of the operating point, if the sweep has one."""
        return OperatingControl.of(results.sweep(*self.folders), self.operating)

    def operating_point(self, results: ResultIndex) -> OperatingPoint | None:
        """Return the chosen operating point, unless it is what the suite has asked."""
        control, points = self.control(results), results.sweep(*self.folders).points
        is_own = control and control.operating_point != OperatingPoint.of_suite(points)
        return control.operating_point if control and is_own else None

    def sweep(self, results: ResultIndex) -> Sweep:
        """Return the sweep with its baseline, at the chosen operating point."""
        sweep, chosen = results.sweep(*self.folders), self.operating_point(results)
        return results.cached(chosen, self.folders, lambda: sweep.at(chosen)) if chosen else sweep

    def table(self, sweep: Sweep) -> ComparisonTable:
        """Return the comparison table of a sweep that has points."""
        usual = sweep.table()
        subject = self.subject if self.subject in usual.question.subjects else ""
        measure = self.measure if self.measure in _measures(sweep, usual.question) else ""
        return sweep.table(subject, measure) if subject or measure else usual


def cell_id(settings: Mapping[str, Any]) -> str:
    """Return what identifies a cell of a map in a link."""
    return "_".join(map(format_value, settings.values()))


def table_selectors(sweep: Sweep, table: ComparisonTable) -> list[Any]:
    """Return the selectors of the main measure and, if there is a choice, of the subject."""
    question = table.question
    measures = {each: measure_heading(each) for each in _measures(sweep, question)}
    selectors = [selector("measure", "Compare", measures, question.measure)]
    if len(question.subjects) > 1:
        subjects = {key: Names(table).heading(key) for key in question.subjects}
        selectors.append(selector("subject", "along", subjects, question.subject))
    return selectors


def selector(parameter: str, label: str, names: Mapping[str, str], shown: str) -> Any:
    """Return a dropdown for a link parameter. `names` maps each value to its label."""
    look = {"size": "xs", "className": "inline", "maxDropdownHeight": 420}
    menu = {"width": "max-content", "position": "bottom-end"}
    return select(
        link_control_id(parameter, shown), label, names, shown, comboboxProps=menu, **look
    )


def percentile_switch(choices: Choices) -> Any:
    """Return the switch for the percentile shown beside the median."""
    shown = choices.percentile
    names = {name: name for name in percentiles(shown)}
    return switch(link_control_id("percentile", shown), "Latency percentile", names, shown)


def percentile_selector(choices: Choices) -> Any:
    """Return the table's dropdown for the percentile, for a page without `percentile_switch`."""
    names = {name: name for name in percentiles(choices.percentile)}
    return selector("percentile", "Percentile", names, choices.percentile)


def connect(app: Dash) -> None:
    """Open the page with another link when a control changes, or a map's cell is clicked."""
    app.clientside_callback(
        ClientsideFunction("ratioMaps", "selectCell"),
        Output(link_control_id("cell", ALL), "value"),
        Input({"graph": ALL}, "clickData"),
        State(link_control_id("cell", ALL), "data"),
        prevent_initial_call=True,
    )
    every_control = link_control_id(ALL, ALL)
    # Dash also calls this when the controls appear. It must not load the same page again.
    app.clientside_callback(
        "(values, ids, folder) => {"
        " const changed = ids.findIndex((id, i) => id.shown !== values[i]);"
        " if (changed < 0) return dash_clientside.no_update;"
        " const query = new URLSearchParams(location.search); query.set('folder', folder);"
        # Each kind of operating point has its own main measure.
        " if (ids[changed].parameter === 'at') query.delete('measure');"
        " query.set(ids[changed].parameter, values[changed]);"
        " return paxoscopePrefix.address(`/?${query}`); }",
        Output("address", "href", allow_duplicate=True),
        Input(every_control, "value"),
        State(every_control, "id"),
        State(SHOWN_SWEEP, "data-folder", allow_optional=True),
        prevent_initial_call=True,
    )


def _sweep_of_link(results: ResultIndex, running: Sequence[RunningCommand], folder: str) -> str:
    """Return the sweep that a link's `folder` stands for. A running sweep is the latest.

    The folder of a reproduction stands for its running suite, or else for its first one with runs.
    """
    folder = folder or (running[0].folder if running else results.latest())
    if not results.awaits_runs(folder):
        return folder
    suites = [command.sweep for command in running if command.folder == folder]
    suites += [name for name in results.names() if (posixpath.dirname(name) or ".") == folder]
    return next((name for name in suites if not results.problem(name)), folder)


def _measures(sweep: Sweep, question: Question) -> list[str]:
    """Return the main measures that are meaningful for a sweep's points."""
    points = sweep.points
    is_known = points[list(MAIN_MEASURES)].notna().any()
    is_known[list(PHASE_COLUMNS)] = (points[list(PHASE_COLUMNS)] > 0).any()
    is_known[DOWNTIME] = bool(is_known[DOWNTIME] and points["faults"].any())
    return [each for each in MAIN_MEASURES if is_known[each] or each == question.measure]
