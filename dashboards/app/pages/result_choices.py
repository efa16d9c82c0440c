"""What a reader can choose on the page "Results", and the controls for that.

The link keeps the choices, as in `?folder=mine&subject=window&where.replicas=5`. A control changes
the link, and the page is laid out anew from that.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple, Self
from urllib.parse import parse_qs

import dash_mantine_components as dmc
from dash import ALL, Dash, Input, Output, State

from dashboards.app.components import select
from dashboards.plots.curves import PERCENTILES as COLUMNS
from dashboards.report.first_screen import percentiles
from experiments.overview.names import Names
from experiments.overview.numbers import measure_heading
from experiments.overview.study import Study
from experiments.results.comparison.question import Question
from experiments.results.comparison.table import ComparisonTable
from experiments.results.measures import WAIT
from experiments.suite.definition import MAIN_MEASURES

FOLDER_SELECT = "findings-folder"

WHERE = "where."
"""What the name of a setting follows in a link."""


class Choices(NamedTuple):
    """The choices in a link. Those that do not fit its folder are ignored."""

    folder: str = ""
    subject: str = ""
    measure: str = ""
    percentile: str = ""
    where: Mapping[str, str] = {}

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
        )

    def table(self, study: Study) -> ComparisonTable:
        """Return the comparison table of a study that has points."""
        usual = study.table()
        subject = self.subject if self.subject in usual.question.subjects else ""
        measure = self.measure if self.measure in _measures(study, usual.question) else ""
        return study.table(subject, measure) if subject or measure else usual


def table_selectors(study: Study, table: ComparisonTable) -> list[Any]:
    """Return the selectors of the main measure and, if there is a choice, of the subject."""
    question = table.question
    measures = {each: measure_heading(each) for each in _measures(study, question)}
    selectors = [selector("measure", "Compare", measures, question.measure)]
    if len(question.subjects) > 1:
        subjects = {key: Names(table).heading(key) for key in question.subjects}
        selectors.append(selector("subject", "along", subjects, question.subject))
    return selectors


def selector(parameter: str, label: str, names: Mapping[str, str], shown: str) -> Any:
    """Return a choice of the value of a parameter of the link. `names` has the text of each."""
    return select(_id(parameter, shown), label, names, shown, size="xs", className="inline")


def percentile_switch(choices: Choices) -> Any:
    """Return the choice of the percentile that stands beside the median."""
    label: Any = {"aria-label": "Latency percentile"}
    offered = percentiles(choices.percentile)
    return dmc.SegmentedControl(
        id=_id("percentile", choices.percentile),
        data=offered,
        value=choices.percentile,
        size="xs",
        p=2,
        className="percentiles",
        **label,
    )


def connect(app: Dash) -> None:
    """Open the page with another link when a control changes."""
    every_control = _id(ALL, ALL)
    # Dash also calls this when the controls appear. It must not load the same page again.
    app.clientside_callback(
        "(values, ids, folder) => {"
        " const changed = ids.findIndex((id, i) => id.shown !== values[i]);"
        " if (changed < 0) return dash_clientside.no_update;"
        " const query = new URLSearchParams(location.search); query.set('folder', folder);"
        " query.set(ids[changed].parameter, values[changed]);"
        " return paxoscopePrefix.address(`/?${query}`); }",
        Output("address", "href", allow_duplicate=True),
        Input(every_control, "value"),
        State(every_control, "id"),
        State(FOLDER_SELECT, "value", allow_optional=True),
        prevent_initial_call=True,
    )


def _id(parameter: Any, shown: Any) -> dict[str, Any]:
    return {"parameter": parameter, "shown": shown}


def _measures(study: Study, question: Question) -> list[str]:
    """Return the main measures that say something about the points of a study."""
    points = study.points
    is_known = points[list(MAIN_MEASURES)].notna().any()
    is_known[WAIT] = bool(is_known[WAIT] and points["faults"].any())
    return [each for each in MAIN_MEASURES if is_known[each] or each == question.measure]
