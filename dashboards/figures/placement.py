"""Shows which Ray node ran each actor of one run, stored or in progress."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.grid import facts_of, with_printed_values
from dashboards.figures.drawing.node_boxes import KEY_PIXELS, draw_nodes, has_link_load
from dashboards.figures.style import theme
from dashboards.figures.style.setting_labels import point_title, repeat_name
from experiments.analysis import Question, SweepContext, aggregate_repeats
from experiments.errors import InputError
from experiments.schema import THROUGHPUT, as_run, is_valid
from experiments.storage import PlacedNode, Placement, has_placement, measurements_of, to_placement
from experiments.suite import config_of
from experiments.text import shorten

_NAME_LENGTH_MAX = 150
_BELOW_NOTES_PIXELS = 6
_NO_PLACEMENT = "figure 'placement': needs a run on Ray that has stored its placement"


@theme.plot(
    "Placement",
    "Each box is a Ray node with its actors in one run, and a star marks the leader. Replicas and "
    "coordinators have the number of their host. CPU is the real utilization of the node, by all "
    "processes. Link is its busier direction, in Mbit/s if the link's rate is unknown. A saturated "
    "CPU or link is orange. Of several runs, the figure shows the one with the most nodes and "
    "hosts, and then the highest throughput.",
    "Placement of the actors on Ray nodes, with each node's utilization. A star marks the leader.",
)
def placement(
    run: pd.Series[Any], actors: pd.DataFrame, question: Question | None = None
) -> go.Figure:
    """Plot the Ray nodes of one run, from its rows of the table `placement`.

    The run's name includes the settings that its sweep's `question` varies.
    """
    placed = to_placement(actors.to_dict("records"))
    if placed is None:
        raise InputError(_NO_PLACEMENT)
    row = as_run(run)
    name = f"{point_title(row, question)}, {repeat_name(row['repeat'])}"
    return draw_placement(placed, name, is_modelled=config_of(row).is_modelled)


def draw_placement(placed: Placement, run_name: str, *, is_modelled: bool) -> go.Figure:
    """Draw a placement below its run's name, which is plain text."""
    figure = draw_nodes(placement.title, placed)
    notes = [shorten(run_name, _NAME_LENGTH_MAX)]
    if is_modelled:
        notes.append("The hosts are modelled, but this load is real.")
    elif any(node.cpu_share for node in placed.nodes) and not any(map(has_link_load, placed.nodes)):
        notes.append("Link utilization is unknown.")
    space_pixels = KEY_PIXELS if figure.layout.annotations else _BELOW_NOTES_PIXELS
    for note in reversed(notes):
        with_printed_values(figure, note, space_pixels)
    return figure.update_layout(meta={**facts_of(figure), "table": [*map(_row, placed.nodes)]})


def shown_run(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the one valid run that the figure shows, or no rows if none has a placement."""
    placed = runs[is_valid(runs) & has_placement(runs)]
    if placed.empty:
        return placed
    return placed.sort_values(["nodes", "replicas", THROUGHPUT], ascending=False).head(1)


def read_shown_run(folder: Path, runs: pd.DataFrame, context: SweepContext) -> Sequence[Any]:
    """Read the arguments of `placement`, for the `shown_run`. Raise InputError without one."""
    shown = shown_run(runs)
    if shown.empty:
        raise InputError(_NO_PLACEMENT)
    question = Question.of(aggregate_repeats(runs), context)
    return [shown.iloc[0], measurements_of("placement", folder, shown), question]


def _row(node: PlacedNode) -> dict[str, object]:
    """Return a node as a row of the exported data."""
    return {
        key: " ".join(map(str, value)) if isinstance(value, tuple) else value
        for key, value in msgspec.structs.asdict(node).items()
    }
