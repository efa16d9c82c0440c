"""`paxoscope reproduce`: print the scorecard of a reproduction, and write its report."""

from collections.abc import Mapping, Sequence

from rich import box
from rich.table import Table
from rich.text import Text

from experiments.errors import EXIT_FAILED
from experiments.reproduction.reproduce import Reproduction
from experiments.terminal import Terminal, visible

MIN_WIDTH_FOR_REASONS = 120
"""Width of a terminal, in columns, from which the reasons are shown."""

_STYLES = {
    "reproduced": "green",
    "trend": "yellow",
    "not reproduced": "red",
    "fitted": "dim",
    "not measured": "dim",
}


def show(ended: Reproduction, console: Terminal) -> int:
    """Print the scorecard and write the report; return the exit code."""
    console.print(_scorecard_table(ended.scores, has_room=console.width >= MIN_WIDTH_FOR_REASONS))
    # Plotly is slow to import, and not needed until here.
    from dashboards.report import reproduction_report  # noqa: PLC0415

    measured = reproduction_report.available_figures(ended.folder)
    print(visible(f"report: {reproduction_report.write(ended.folder, measured)}"))
    return 0 if ended.has_succeeded else EXIT_FAILED


def _scorecard_table(scores: Sequence[Mapping[str, str]], *, has_room: bool) -> Table:
    caption = None if has_room else "The report gives the reasons."
    table = Table(title="Scorecard", title_justify="left", box=box.SIMPLE_HEAD, caption=caption)
    columns = ["claim", "paper", "ours", "verdict", *(["reason"] if has_room else [])]
    for column in columns:
        table.add_column(column, overflow="fold")
    for score in scores:
        style = _STYLES[score["verdict"]]
        table.add_row(*(Text(score[each], style if each == "verdict" else "") for each in columns))
    return table
