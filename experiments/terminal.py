"""Prints to the terminal, so that a user's text is never taken as markup or control codes."""

from collections.abc import Iterable
from functools import partial
from io import TextIOWrapper
from typing import IO, Any, cast

from rich import box
from rich.console import Console, ConsoleOptions, RenderableType  # noqa: TID251 - Used only here.
from rich.progress import Progress, ProgressColumn, TaskID, TextColumn  # noqa: TID251 - As above.
from rich.segment import Segment
from rich.table import Column, Table
from rich.text import Text

from experiments.output_streams import TolerantStream

_CONTROLS = {*range(0x20), *range(0x7F, 0xA0)} - {ord("\n")}
"""Unicode's control characters, such as the escape that moves the cursor. A newline is allowed."""

_DIRECTIONS = {0x61C, 0x200E, 0x200F, *range(0x2028, 0x202F), *range(0x2066, 0x206A)}
"""Unicode's marks that change the direction of text, and its separators of lines and paragraphs."""

_INVISIBLE = dict.fromkeys(_CONTROLS | _DIRECTIONS)
"""A table for `str.translate` that deletes all these characters."""


def visible(text: str) -> str:
    """Return a text without the characters that move the cursor or reorder other characters."""
    return text.translate(_INVISIBLE)


def titled_table(title: str | Text, *columns: Column | str, **look: Any) -> Table:
    """Return a table in the style of all commands. `look` are further options of `rich.Table`."""
    look.setdefault("box", box.SIMPLE_HEAD)
    return Table(*columns, title=title, title_justify="left", **look)


def numbers(*headers: str) -> list[Column]:
    """Return a right-aligned column for each header."""
    return [Column(header, justify="right", no_wrap=True) for header in headers]


class Terminal(Console):
    """A console without markup such as [red], emoji codes such as :smile:, and control characters.

    To give text a style, print a `rich.text.Text`.
    """

    def __init__(self, **options: Any) -> None:
        super().__init__(markup=False, emoji=False, **options)

    @property
    def file(self) -> IO[str]:
        """The stream to print to. Its errors do not reach the calling program."""
        file = super().file
        return cast(IO[str], TolerantStream(file)) if isinstance(file, TextIOWrapper) else file

    @file.setter
    def file(self, new_file: IO[str]) -> None:
        self._file = new_file

    def print_progress(self, text: str | Text) -> None:
        """Print a line about the progress, except in a notebook, which would keep it for ever."""
        if not self.is_jupyter:
            self.print(text, soft_wrap=True)

    def render(
        self, renderable: RenderableType, options: ConsoleOptions | None = None
    ) -> Iterable[Segment]:
        """Render an object without invisible characters, except those that rich itself sends."""
        for segment in super().render(renderable, options):
            is_text = segment.control is None
            yield segment._replace(text=visible(segment.text)) if is_text else segment


def note(*sentences: str) -> None:
    """Print remarks about the user's input to standard error, one line each."""
    console = Terminal(stderr=True, highlight=False, soft_wrap=True)
    for sentence in sentences:
        console.print(f"note: {sentence}.", style="yellow")


PlainColumn = partial(TextColumn, markup=False)
"""A column of a progress bar, without markup."""


class LiveProgress(Progress):
    """Progress bars on a terminal or in a notebook, and nothing elsewhere. They vanish at the end.

    A notebook has one output for them, which is updated.
    """

    def __init__(self, *columns: ProgressColumn, console: Terminal) -> None:
        is_visible = console.is_terminal or console.is_jupyter
        super().__init__(*columns, console=console, disable=not is_visible, transient=True)
        self._notebook_output: Any = None

    def start(self) -> None:
        """Show the bars."""
        if self.console.is_jupyter:
            from IPython.display import display  # noqa: PLC0415 # Only notebooks have it.

            self._notebook_output = display(self, display_id=True)
        else:
            super().start()

    def stop(self) -> None:
        """Remove the bars."""
        if self._notebook_output:
            self._notebook_output.update({}, raw=True)
        else:
            super().stop()

    def update(self, task_id: TaskID, **changes: Any) -> None:
        """Change a bar."""
        super().update(task_id, **changes)
        if self._notebook_output:
            self._notebook_output.update(self)
