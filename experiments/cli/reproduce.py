"""`paxoscope reproduce`: print the scorecard of a reproduction, and write its report."""

from collections.abc import Mapping, Sequence

from rich.table import Column, Table
from rich.text import Text

from experiments.cli.run import write_report
from experiments.errors import EXIT_FAILED
from experiments.reproduction.reproduce import Reproduction
from experiments.results.reproduction_files import VERDICT_COLOURS
from experiments.terminal import Terminal, titled_table

MIN_WIDTH_FOR_REASONS = 120
"""Width of a terminal, in columns, from which the reasons are shown."""


def show(ended: Reproduction, console: Terminal) -> int:
    """Print the scorecard and write the report; return the exit code."""
    console.print(_scorecard_table(ended.scores, has_room=console.width >= MIN_WIDTH_FOR_REASONS))
    write_report(ended.folder)
    return 0 if ended.has_succeeded else EXIT_FAILED


def _scorecard_table(scores: Sequence[Mapping[str, str]], *, has_room: bool) -> Table:
    caption = None if has_room else "The report gives the reasons."
    columns = ["claim", "paper", "ours", "verdict", *(["reason"] if has_room else [])]
    folded = (Column(each, overflow="fold") for each in columns)
    table = titled_table("Scorecard", *folded, caption=caption)
    for score in scores:
        style = VERDICT_COLOURS[score["verdict"]].replace("gray", "dim")
        table.add_row(*(Text(score[each], style if each == "verdict" else "") for each in columns))
    return table
