"""`paxoscope advise`: compare designs of a replicated system for the user's hosts.

The table of designs appears at once with computed numbers. Simulations then replace them, and the
command ends with a recommendation.
"""

import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from rich.console import Group
from rich.live import Live
from rich.table import Table
from rich.text import Text

from actors.notation.formatting import format_duration
from actors.plugins.extensions import importing_users_code
from experiments.cli.report import write_report
from experiments.cli.run import conclude
from experiments.errors import EXIT_FAILED, ArgumentError
from experiments.extras.advice import plan
from experiments.extras.advice.advise import advise
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.design import COMPUTED
from experiments.extras.advice.design_table import DesignTable
from experiments.extras.advice.question import Question, option_of
from experiments.terminal import Terminal, titled_table

DASHBOARD = "http://127.0.0.1:8050/design"

_HEADING_WIDTH_MAX = 11
"""A heading wraps at this many characters, unless its cells are wider."""


def run(given: Mapping[str, Any], settings: Mapping[str, Any], out: Path | None) -> int:
    """Answer the question with these fields and settings; return the exit code."""
    try:
        with importing_users_code():
            question = Question.of(given, settings)
    except ArgumentError as error:  # Name the option of the command, instead of the field.
        option = option_of(error.name).removeprefix("--")
        raise ArgumentError(option, error.value, error.reason) from error
    console = Terminal()
    # No thread refreshes the table, because other processes are started meanwhile.
    with Live(console=console, auto_refresh=False, transient=True) as live:
        advice = advise(question, out, _Progress(console, live).show)
    show(advice, console)
    if question.query:
        console.print(
            f"link, for `paxoscope dashboard`: {DASHBOARD}{question.query}", soft_wrap=True
        )
    write_report(Path(advice.folder))
    return 0 if advice else EXIT_FAILED  # An `Advice` is true once its simulations are complete.


class _Progress:
    """Shows the table of peaks while the simulations run. A log gets only the first one."""

    def __init__(self, console: Terminal, live: Live) -> None:
        self._console = console
        self._live = live
        self._expected_time = ""

    def show(self, advice: Advice) -> None:
        is_first = not self._expected_time
        if is_first:
            self._expected_time = format_duration(plan.expected_s(advice.question, advice.designs))
        status = f"{COMPUTED} computed. Simulating for about {self._expected_time}"
        peaks = Text(f"{advice.hosts}\n"), _table(advice, advice.tables()[0], self._console.width)
        if self._console.is_terminal:
            progress = Text(f"\n{status}: {advice.simulated_share:.0%}", "dim")
            self._live.update(Group(*peaks, progress), refresh=True)
        elif is_first:
            self._console.print(Group(*peaks, Text(f"\n{status}.\n")))


def show(advice: Advice, console: Terminal) -> None:
    """Print the tables and the recommendation."""
    console.print(Text(f"{advice.hosts}\n"))
    for table in advice.tables():
        console.print(_table(advice, table, console.width), "")
    console.print(Text("\n".join([*advice.remarks, ""]), "dim"))
    conclude(console, advice.sentence, advice.reasons)
    console.print()
    for caveat in filter(None, [*advice.assumption_notes, advice.model_errors]):
        console.print(Text(caveat), soft_wrap=True)


def _table(advice: Advice, texts: DesignTable, width: int) -> Table:
    """Return a table of the designs. The recommended one is bold, and excluded ones are dim."""
    gap, wrapped = _fit_headings(texts, width)
    look = {"box": None, "padding": (0, gap, 0, 0), "pad_edge": False}
    table = titled_table(texts.title, min_width=len(texts.title), **look)
    for heading, lines in zip(texts.headings, wrapped, strict=True):
        if heading in texts.numeric_headings:
            table.add_column("\n".join(lines), justify="right", no_wrap=True)
        else:
            table.add_column(heading)
    recommended = advice.recommended
    for design, row in zip(advice.designs, texts.rows, strict=True):
        style = None
        if advice.why_excluded(design):
            style = "dim"
        elif design is recommended:
            style = "bold"
        table.add_row(*row, style=style)
    return table


def _fit_headings(texts: DesignTable, width: int) -> tuple[int, list[list[str]]]:
    """Return the column gap and each heading's lines, as wide as `width` allows."""
    least_widths = [
        max(map(len, [*heading.split(), *cells]))
        for heading, *cells in zip(texts.headings, *texts.rows, strict=True)
    ]
    for heading_width in range(_HEADING_WIDTH_MAX, 0, -1):
        wrapped = [
            textwrap.wrap(heading, max(heading_width, least))
            for heading, least in zip(texts.headings, least_widths, strict=True)
        ]
        widths = [
            max(least, *map(len, lines)) for lines, least in zip(wrapped, least_widths, strict=True)
        ]
        if sum(widths) + 2 * (len(widths) - 1) <= width:
            return 2, wrapped
    return 1, wrapped
