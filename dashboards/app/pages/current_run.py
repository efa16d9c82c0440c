"""Shows the current run of a sweep with its metrics. The activity bar has the sweep's progress.

`view` returns empty components: a head with texts, a figure and the placement. A callback fills
them whenever the sweep reports progress. While a run's actors start, it shows the previous metrics.

The callback sends only new samples, so that it hardly disturbs a run on the same machine. It sends
a whole figure only for a new run or a new event, such as a crash.

The callback's trigger, "current-clock", is a hidden button. A script in the browser clicks it
whenever there are new metrics, so the callback listens to its `n_clicks` and ignores the number.
"""

from collections.abc import Iterator, Mapping, Sequence
from html import unescape
from typing import Any

import dash_mantine_components as dmc
import pandas as pd
from dash import Dash, Input, Output, State, dcc, html, no_update

from dashboards.app import activity, following
from dashboards.app.activity_bar import progress_text
from dashboards.app.components import error_alert, figure_help, graph, note, tile
from dashboards.app.pages import current_placement
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_watcher import WatchedSweep
from dashboards.figures.time_series.progress import fault_events, new_data, run_in_progress
from experiments.schema import MEASURES, as_run
from experiments.schema.measures import USUAL as MAIN_MEASURES
from experiments.storage import CurrentRun, ProgressSample
from experiments.storage.progress_file import Progress
from experiments.text import measure_with_unit

EVENTS_LISTED = 6
"""Number of events in the list. It holds the latest ones."""

_TWO_COLUMNS_PIXELS_MIN = 900
"""In a narrower window, the titles of the right column would cover the left one."""


def view(folder: str) -> Any:
    """Return the view of the sweep in a folder."""
    figure = graph("current", tools=[figure_help(run_in_progress)])
    return dmc.Stack(
        [
            following.trigger("current-clock", following.Change.METRICS),
            dcc.Store(id="current-folder", data=folder),
            dcc.Store(id="current-drawn", data={}),
            dcc.Store(id="current-is-narrow"),
            html.Div(id="current-head"),
            html.Div(figure, id="current-run", hidden=True),
            dcc.Store(id="current-placed"),
            html.Div(id=current_placement.CONTAINER),
        ]
    )


def connect(app: Dash, results: ResultIndex) -> None:
    """Update the view while its sweep runs."""
    # Plotly cannot draw a hidden figure. So one call of `update_view` only unhides the figure, and
    # this callback requests a second call, which draws it.
    app.clientside_callback(
        "_ => { dash_clientside.activity.fireAgain('current-clock'); }",
        Input("current-run", "hidden"),
    )
    app.clientside_callback(
        f"_ => innerWidth < {_TWO_COLUMNS_PIXELS_MIN}",
        Output("current-is-narrow", "data"),
        Input("current-folder", "data"),
    )

    @app.callback(
        output={
            "head": Output("current-head", "children"),
            "is_hidden": Output("current-run", "hidden"),
            "drawn": Output("current-drawn", "data"),
            "figure": Output({"graph": "current"}, "figure"),
            "added": Output({"graph": "current"}, "extendData"),
            "placed": Output("current-placed", "data"),
        },
        inputs={
            "_clicks": Input("current-clock", "n_clicks"),
            "is_narrow": Input("current-is-narrow", "data"),
            "folder": State("current-folder", "data"),
            "drawn": State("current-drawn", "data"),
            "placed": State("current-placed", "data"),
            "scheme": State("scheme", "data"),
            "was_hidden": State("current-run", "hidden"),
        },
        running=following.one_at_a_time("current-clock"),
    )
    def update_view(
        _clicks: int,
        folder: str,
        drawn: Mapping[str, Any],
        *,
        placed: Mapping[str, Any] | None,
        scheme: str,
        was_hidden: bool,
        is_narrow: bool,
    ) -> dict[str, Any]:
        """Return the callback's outputs. `drawn` and `placed` remember what the figures show."""
        keys = ("head", "is_hidden", "drawn", "figure", "added", "placed")
        outputs: dict[str, Any] = dict.fromkeys(keys, no_update)
        sweep = results.watcher.sweep(folder)
        if sweep is None or sweep.was_killed or sweep.is_stopping:
            return {**outputs, "head": _head_without_run(results, folder, sweep)}
        outputs["head"] = _head(sweep)
        outputs["placed"] = current_placement.update(sweep.progress, placed, scheme)
        run = _plotted_run(sweep.progress)
        shall_hide = run is None
        # Setting `hidden`, even to the same value, triggers another call, and so an endless loop.
        if shall_hide != was_hidden:
            outputs["is_hidden"] = shall_hide
        if run and not was_hidden:  # A figure that this call unhides is drawn by the next call.
            outputs |= _figure_updates(run, drawn, is_narrow=is_narrow)
        return outputs


def _plotted_run(progress: Progress) -> CurrentRun | None:
    """Return the run whose metrics are shown: the current one, or the previous until it has any."""
    run = progress.run
    if run and run.has_lines:
        return run
    if run and not run.is_live:
        return None
    return progress.previous_run


def _figure_updates(
    run: CurrentRun, drawn: Mapping[str, Any], *, is_narrow: bool
) -> dict[str, Any]:
    """Return the outputs that update the figure: none, the new samples, or a whole new figure.

    `drawn` says what the figure shows: its run, its number of events, and its last sample.
    """
    sample_keys = [_sample_key(moment) for moment in run.moments]
    latest = {
        "run_id": run.run_id,
        "events": len(run.events),
        "last": sample_keys[-1],
    }
    if drawn == latest:
        return {}
    # A retried run has the same id, which depends only on its settings. So its samples
    # must match, too.
    can_extend = (
        drawn.get("last") in sample_keys
        and drawn["run_id"] == latest["run_id"]
        and drawn["events"] == latest["events"]
    )
    if not can_extend:
        return {"figure": run_in_progress(run, is_narrow=is_narrow), "drawn": latest}
    first_new = sample_keys.index(drawn["last"]) + 1
    added = new_data(run, run.moments[first_new:])
    trace_numbers = list(range(len(added["y"])))
    # Dash's `extendData` takes the new values, and the numbers of the traces that they extend.
    return {"added": [added, trace_numbers], "drawn": latest}


def _sample_key(moment: ProgressSample) -> list[float | None]:
    """Return a sample's key. The time alone could match a sample of another run."""
    latencies_ms = (moment.latency_ms_p50, moment.latency_ms_p99)
    return [moment.time_s, moment.throughput_rps, *latencies_ms]


# --- Texts --------------------------------------------------------------------------------------


def describe(sweep: WatchedSweep) -> str:
    """Return the progress of a sweep in one sentence."""
    progress = sweep.progress
    if sweep.was_killed:
        return f"{progress.title} has stopped. To continue, run the same command again."
    if sweep.is_stopping:
        return f"{progress.title} is stopping. Its finished runs stay."
    return f"{progress.title} is running: {progress_text(progress)}"


def _head_without_run(results: ResultIndex, folder: str, killed: WatchedSweep | None) -> Any:
    """Return what the command of a folder does before its first run, or after its last."""
    for command in activity.running_commands(results):
        if command.folder == folder:
            if command.is_stopping:
                return dmc.Text("The sweep is stopping.")
            is_done = command.progress is None and not command.is_starting
            return dmc.Text(
                f"{command.last_step.capitalize()}." if is_done else "The sweep is starting."
            )
    if killed and killed.was_killed:
        text = "The sweep was probably killed. Finished runs are saved."
        return error_alert(describe(killed), text)
    return dmc.Alert("Its finished runs are saved.", title="The sweep has ended", color="teal")


def _head(sweep: WatchedSweep) -> Any:
    parts = list(_state_of_run(sweep.progress))
    if plotted := _plotted_run(sweep.progress):
        parts.append(
            dmc.SimpleGrid(_tiles(plotted, plotted.moments[-1]), cols={"base": 2, "sm": 4})
        )
        parts += _recent_events(plotted)
    return dmc.Stack(parts, gap="xs")


def _state_of_run(progress: Progress) -> Iterator[Any]:
    """Yield the name of the current run, why it is repeated, and whose metrics follow."""
    run = progress.run
    name = run.name if run else "between two runs"
    if progress.waiting_for:
        name = f"waiting for {progress.waiting_for} to finish measuring on the same nodes"
    elif progress.other_running:
        name += f" and {progress.other_running} more"
    yield dmc.Text([dmc.Text("Now: ", span=True, c="dimmed"), name])
    if run and run.repeat_reason:
        badge = dmc.Badge("Repeated", color="yellow", variant="light")
        yield dmc.Group([badge, dmc.Text(run.repeat_reason, size="sm")], gap="xs")
    sentences = []
    if run and not run.is_live:
        sentences.append("A simulated run shows its results when it finishes.")
    elif run and run.has_lines:
        sentences.append("The plots below grow while it runs.")
    elif run:
        sentences.append("Its actors are starting.")
    plotted = _plotted_run(progress)
    if plotted and plotted is not run:
        sentences.append(f"Below is the previous run: {plotted.name}.")
    yield note(" ".join(sentences))


def _tiles(run: CurrentRun, last: ProgressSample) -> Sequence[Any]:
    """Return tiles with the latest metrics of a run, and with its time."""
    # `text` formats a measure of a finished run, where a missing value is nan and not None. So
    # the sample is converted to that form.
    values = {key: getattr(last, key) for key in MAIN_MEASURES}
    sample_as_run = as_run(pd.Series(values, dtype=float))
    tiles = [
        tile(MEASURES[key].label, measure_with_unit(sample_as_run, key)) for key in MAIN_MEASURES
    ]
    tiles.append(tile("Time", f"{last.time_s:.0f} of {run.config.load_s:g} s"))
    return tiles


def _recent_events(run: CurrentRun) -> Iterator[Any]:
    """Yield a list of the latest events."""
    events = fault_events(run)
    unlisted_count = len(events) - EVENTS_LISTED
    words = [f"{unlisted_count} earlier"] if unlisted_count > 0 else []
    words += [f"{event.time_s:.1f} s {unescape(event.text)}" for event in events[-EVENTS_LISTED:]]
    if words:
        yield dmc.Text(f"Events: {'; '.join(words)}", size="sm")
