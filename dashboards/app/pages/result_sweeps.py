"""The parts of "Results" that choose, annotate and compare sweeps.

The buttons need no callbacks: `sweep_dialogs.js` handles their data attributes.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from dash import html

from dashboards.app import activity
from dashboards.app.components import view_link
from dashboards.app.result_index import ResultIndex
from dashboards.report.sweep_view import SweepView
from experiments.analysis import LastSuite, SweepPair
from experiments.storage import read_notes
from experiments.text import pair_text
from experiments.text.differences import Difference

_DIFFERENCES_MAX = 4


def picker(results: ResultIndex, name: str) -> Any:
    """Return the button that opens the sweep list."""
    text = results.label(name)
    return _list_button(html.Span(text), "folder", name, f"Switch sweep: {text}", "button picker")


def compare_button(name: str) -> Any:
    """Return the button that chooses a baseline."""
    return _list_button("Compare with…", "baseline", name, "Compare with…", "button")


def edit_button(results: ResultIndex, name: str) -> Iterator[Any]:
    """Yield the button that edits the title and the note, if this reader may."""
    if activity.can_start_suites(results):
        label = "Edit title and note"
        attributes: Any = {"data-edit": name, "aria-label": label}
        yield html.Button(className="button icon edit", title=label, **attributes)


def job_button(results: ResultIndex, name: str) -> Iterator[Any]:
    """Yield a link to the sweep's last job in Ray's own dashboard, if the cluster has that job."""
    if (cluster := results.cluster_state) is None or not activity.can_start_suites(results):
        return
    for folder, jobs in results.jobs_by_folder().items():
        if activity.is_within(name, folder) and jobs.last in cluster.jobs:
            yield html.A(
                "Ray job",
                href=cluster.job_url(jobs.last),
                target="_blank",
                rel="noreferrer",
                title=f"Open {jobs.last} and its log in Ray's dashboard",
                className="button",
            )


def note(results: ResultIndex, name: str) -> Iterator[Any]:
    """Yield the user's note about a sweep, if there is one."""
    if text := read_notes(results.root / name).note:
        yield html.P(text, className="sweep-note")


def baseline_bar(pair: SweepPair, view: SweepView) -> Any:
    """Return the line that names the baseline, and what has changed since.

    Its links change only the sweeps of the `view`.
    """
    name, baseline = pair.current.name, pair.baseline.name
    title = pair.titles[baseline]
    differences, remark = pair_text(pair)
    label: Any = {"aria-label": "Comparison"}
    links = [
        view_link("Swap", replace(view, folder=baseline, baseline=name)),
        view_link("Stop comparing", replace(view, baseline="")),
    ]
    parts = [
        html.Span("Baseline", className="role"),
        _name_link(title, view, baseline),
        *map(_difference, differences[:_DIFFERENCES_MAX]),
        *_folded(differences[_DIFFERENCES_MAX:]),
        html.Span(remark, className="remark" if pair.is_comparable else "tag warning"),
        html.Span(links, className="ends"),
    ]
    return html.Section(parts, className="baseline", **label)


def awaited_baseline_bar(results: ResultIndex, view: SweepView, baseline: str) -> Any:
    """Return the line that names the baseline of a rerun that is still running."""
    parts = [
        html.Span("Baseline", className="role"),
        _name_link(title_of(results, baseline), view, baseline),
        html.Span("Not shown until this sweep ends.", className="remark"),
        html.Span(view_link("Compare now", replace(view, baseline=baseline)), className="ends"),
    ]
    return html.Section(parts, className="baseline")


def unused_parent_bar(results: ResultIndex, view: SweepView) -> Iterator[Any]:
    """Yield the line that says why a rerun is not compared with its parent, if it has one."""
    if parent := results.parent(view.folder):
        yield baseline_bar(results.pair(view.folder, parent), view)
    elif named := read_notes(results.root / view.folder).parent:
        remark = "Deleted or unreadable, so nothing is compared. Sweeps restores it from the trash."
        parts = [
            html.Span("Baseline", className="role"),
            html.Span(named, className="name"),
            html.Span(remark, className="remark"),
        ]
        yield html.Section(parts, className="baseline")


def title_of(results: ResultIndex, name: str) -> str:
    """Return the title of a sweep, which may have no runs yet."""
    folder = results.root / name
    return read_notes(folder).title or LastSuite.read(folder).description[0] or results.label(name)


def _folded(differences: Sequence[Difference]) -> Iterator[Any]:
    if differences:
        yield html.Details(
            [html.Summary(f"{len(differences)} more"), *map(_difference, differences)]
        )


def _difference(difference: Difference) -> Any:
    return html.Span(difference.text, className="tag changed" if difference.is_setting else "tag")


def _name_link(title: str, view: SweepView, baseline: str) -> Any:
    alone = replace(view, folder=baseline, baseline="")
    return view_link(title, alone, title=baseline, className="name")


def _list_button(content: Any, parameter: str, name: str, label: str, class_name: str) -> Any:
    attributes: Any = {
        "data-choose": parameter,
        "data-shown": name,
        "aria-label": label,
        "aria-haspopup": "dialog",
    }
    return html.Button(content, className=class_name, **attributes)
