"""The parts of "Results" that choose, annotate and compare sweeps.

The buttons need no callbacks: `sweep_dialogs.js` handles their data attributes.
"""

from collections.abc import Iterator, Sequence
from typing import Any
from urllib.parse import urlencode

from dash import html

from dashboards.app import activity, prefix
from dashboards.app.result_index import ResultIndex
from experiments.analysis import SweepPair
from experiments.analysis.sweep import suite_description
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


def baseline_bar(pair: SweepPair) -> Any:
    """Return the line that names the baseline, and what has changed since."""
    name, baseline = pair.current.name, pair.baseline.name
    title = pair.titles[baseline]
    differences, remark = pair_text(pair)
    label: Any = {"aria-label": "Comparison"}
    links = [
        prefix.link("Swap", _address(baseline, name)),
        prefix.link("Stop comparing", _address(name, "")),
    ]
    parts = [
        html.Span("Baseline", className="role"),
        prefix.link(title, _address(baseline, ""), title=baseline, className="name"),
        *map(_difference, differences[:_DIFFERENCES_MAX]),
        *_folded(differences[_DIFFERENCES_MAX:]),
        html.Span(remark, className="remark" if pair.is_comparable else "tag warning"),
        html.Span(links, className="ends"),
    ]
    return html.Section(parts, className="baseline", **label)


def awaited_baseline_bar(results: ResultIndex, name: str, baseline: str) -> Any:
    """Return the line that names the baseline of a rerun that is still running."""
    parts = [
        html.Span("Baseline", className="role"),
        prefix.link(title_of(results, baseline), _address(baseline, ""), className="name"),
        html.Span("Not shown until this sweep ends.", className="remark"),
        html.Span(prefix.link("Compare now", _address(name, baseline)), className="ends"),
    ]
    return html.Section(parts, className="baseline")


def title_of(results: ResultIndex, name: str) -> str:
    """Return the title of a sweep, which may have no runs yet."""
    folder = results.root / name
    return read_notes(folder).title or suite_description(folder)[0] or results.label(name)


def _folded(differences: Sequence[Difference]) -> Iterator[Any]:
    if differences:
        yield html.Details(
            [html.Summary(f"{len(differences)} more"), *map(_difference, differences)]
        )


def _difference(difference: Difference) -> Any:
    return html.Span(difference.text, className="tag changed" if difference.is_setting else "tag")


def _address(name: str, baseline: str) -> str:
    return f"/?{urlencode({'folder': name, 'baseline': baseline})}"


def _list_button(content: Any, parameter: str, name: str, label: str, class_name: str) -> Any:
    attributes: Any = {
        "data-choose": parameter,
        "data-shown": name,
        "aria-label": label,
        "aria-haspopup": "dialog",
    }
    return html.Button(content, className=class_name, **attributes)
