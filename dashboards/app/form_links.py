"""Links that open the page "New sweep" with a finished sweep, and the query of that page.

A page shows the `change_button` beside the results of a folder, a `change_address` in footnotes,
`advice_links` in warnings, and a `curve_path` in a point's panel. None starts anything: the form
first shows what it will cost.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import parse_qs, urlencode

import dash_mantine_components as dmc
import pandas as pd
from dash import Dash
from flask import current_app, has_app_context

from dashboards.app import activity, prefix
from dashboards.app.form import destination, link_rate, loads, origins, size
from dashboards.app.form.fields import CASES, DESCRIPTION, FIELDS, NAME, Entry, entry_of
from dashboards.app.form.loads import LOAD
from dashboards.app.form.origins import Origin
from dashboards.app.form.review import review
from dashboards.app.result_index import ResultIndex
from experiments.analysis import Change
from experiments.analysis.warnings.result_checks import RuleSummary
from experiments.errors import InputError
from experiments.suite import AUTO, value_lists

PATH = "/start"


_RESULTS = "paxoscope.results"
"""The key of the `ResultIndex` among the extensions of the Flask application."""


class FormQuery(NamedTuple):
    """The parameters in the form's address."""

    suite: str = ""
    """The built-in suite to start from."""
    folder: str = ""
    """The result folder to start from."""
    changes: Mapping[str, str] = {}
    """Entries that replace settings of that origin, also in its cases."""
    to_choose: tuple[str, ...] = ()
    """The fields to highlight, so that the user chooses their values."""
    entries: Mapping[str, Entry] = {}
    """The entries that the user has made since."""

    @classmethod
    def parse(cls, query: str) -> FormQuery:
        """Return what a query holds. Its values are not checked."""
        given = parse_qs(query.removeprefix("?"), keep_blank_values=True)
        changes = (change.partition("=") for change in given.get("set", []))
        entries: dict[str, Entry] = {}
        for key in given:
            if key == CASES or (key in FIELDS and FIELDS[key].choices):
                entries[key] = [choice for choice in given[key] if choice]
            elif key in (*FIELDS, NAME, DESCRIPTION):
                entries[key] = given[key][-1]
        return cls(
            suite=given.get("suite", [""])[-1],
            folder=given.get("folder", [""])[-1],
            changes={key: entry for key, _, entry in changes},
            to_choose=tuple(key for key in given.get("choose", []) if key in FIELDS),
            entries=entries,
        )

    @property
    def is_blank(self) -> bool:
        """Whether the form opens with its defaults."""
        return self == FormQuery()

    @property
    def text(self) -> str:
        """The query, with its question mark."""
        of_origin = {
            "suite": self.suite,
            "folder": self.folder,
            "set": [f"{key}={entry}" for key, entry in self.changes.items()],
            "choose": self.to_choose,
        }
        parameters = {key: value for key, value in of_origin.items() if value}
        parameters |= {key: entry or "" for key, entry in self.entries.items()}
        return f"?{urlencode(parameters, doseq=True)}"

    @property
    def address(self) -> str:
        """The address of the form."""
        return PATH + self.text

    def unchanged_origin(self, results: ResultIndex) -> Origin:
        """Return the suite to start from, without the `changes`. Raise InputError."""
        if self.folder:
            return origins.stored(results.path(self.folder), self.folder)
        return origins.built_in(self.suite) if self.suite else origins.EXAMPLE

    def origin(self, results: ResultIndex) -> Origin:
        """Return the suite to start from. Raise InputError."""
        return self.unchanged_origin(results).with_changes(self.changes)


def connect(app: Dash, results: ResultIndex) -> None:
    """Let `advice_links` find the results, which the pages do not pass to their warnings."""
    app.server.extensions[_RESULTS] = results


def change_button(results: ResultIndex, folder: str, change: Change | None = None) -> list[Any]:
    """Return a list with the button "Edit and rerun", if a folder's sweep can be changed."""
    if not _can_change(results, folder):
        return []
    # The keyboard stops only at the link.
    button = dmc.Button("Edit and rerun", tabIndex=-1)
    return [prefix.link(button, _query(results, folder, change or {}).address)]


def change_address(results: ResultIndex, folder: str, change: Change) -> str:
    """Return the address of the form with a change of a folder's sweep, or "" if there is none."""
    return (
        prefix.address(_query(results, folder, change).address)
        if _can_change(results, folder)
        else ""
    )


def add_points_path(results: ResultIndex, folder: str) -> str:
    """Return the path of the form that continues a folder, or "" if the form cannot name it.

    A folder of other code gets no further runs, so its path is that of "Edit and rerun".
    """
    if not destination.is_plain_name(folder):
        return ""
    return FormQuery(folder=folder, entries=_same_folder(results, folder)).address


def _same_folder(results: ResultIndex, folder: str) -> dict[str, Entry]:
    """Return the entry that makes the form continue a folder, if it can be continued."""
    is_continued = destination.is_plain_name(folder) and results.is_of_installed_code(folder)
    return {NAME: folder} if is_continued else {}


def curve_path(results: ResultIndex, folder: str, run: Mapping[str, object]) -> str:
    """Return the path of the form that measures the whole curve with the settings of a run.

    Return "" if the sweep is a whole curve already, or if the form would refuse these settings.
    """
    origin = _origin(results, folder) if _can_change(results, folder) else None
    if origin is None or size.is_whole_curve(origin.suite):
        return ""
    suite, case = origin.suite, str(run[CASES])
    fixed = {
        link_rate.field_of(key, suite): [value for value in axis if value == run.get(key)]
        for key, axis in suite.axes.items()
        if key not in ("protocol", *loads.KEYS, *suite.cases.get(case, {}))
    }
    if not all(fixed.values()) or case not in (suite.cases or [""]):  # An earlier suite made it.
        return ""
    changes = {} if suite.load else {LOAD: AUTO}
    entries: dict[str, Entry] = {LOAD: AUTO}  # This choice also drops the suite's own rates.
    if suite.cases:  # A change might rename them.
        entries |= {key: entry_of(key, values) for key, values in fixed.items()} | {CASES: [case]}
    else:
        changes |= {key: value_lists.join(values) for key, values in fixed.items()}
    try:
        changed = origin.with_changes(changes)
    except InputError:
        return ""
    if review(changed, changed.entries_with(entries), results.root).errors:
        return ""
    return FormQuery(folder=folder, changes=changes, entries=entries).address


def _can_change(results: ResultIndex, folder: str) -> bool:
    """Return whether a folder's sweep has ended for good, and the form can be opened with it."""
    running = activity.running_commands(results)
    incomplete = [each.folder for each in running]
    if results.is_of_installed_code(folder):  # Otherwise it cannot be resumed.
        incomplete += activity.unfinished_folders(results, running)
    is_complete = not any(activity.is_within(folder, other) for other in incomplete)
    return is_complete and _origin(results, folder) is not None


def advice_links(summary: RuleSummary, warnings: pd.DataFrame) -> list[Any]:
    """Return a list with the links that open the form with what a warning advises, if any.

    `warnings` are the summarized warnings, with their `folder`.
    """
    results = current_app.extensions.get(_RESULTS) if has_app_context() else None
    if results is None or "folder" not in warnings or summary.fix is None:
        return []
    folders = warnings.loc[warnings["rule"] == summary.name, "folder"].unique()
    links = []
    for folder in folders:
        if _origin(results, folder) is None:
            continue
        of_folder = f" ({folder})" if len(folders) > 1 else ""
        address = _query(results, folder, summary.fix.change).address
        links.append(prefix.link(f"Rerun with this fix{of_folder}", address, className="link"))
    return [dmc.Group(links, gap="2px 20px")] if links else []


def _origin(results: ResultIndex, folder: str) -> Origin | None:
    """Return the suite of a folder, or None if the form cannot be opened with it."""
    if not activity.can_start_suites(results):
        return None
    try:
        return FormQuery(folder=folder).origin(results)
    except InputError:
        return None


def _query(results: ResultIndex, folder: str, change: Change) -> FormQuery:
    """Return the query for a change. Repeats go into the same folder, if it can be continued."""
    return FormQuery(
        folder=folder,
        changes={key: str(value) for key, value in change.items()},
        entries=_same_folder(results, folder) if change.keys() == {"repeats"} else {},
    )
