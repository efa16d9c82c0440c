"""User text appears in the terminal unchanged."""

from io import StringIO

import pytest
from rich.progress import Progress
from rich.table import Table
from rich.text import Text

from experiments.terminal import PlainColumn, Terminal, visible

TEXTS = ["load [low]", "x [/]", "[red]x", ":smile:", "{x} %s"]


@pytest.fixture
def terminal() -> Terminal:
    return Terminal(file=StringIO(), width=200)


def output(terminal: Terminal) -> str:
    assert isinstance(terminal.file, StringIO)
    return terminal.file.getvalue()


@pytest.mark.parametrize("text", TEXTS)
def test_text_that_looks_like_markup_is_only_text(terminal: Terminal, text: str) -> None:
    table = Table(f"{text} 1", title=f"{text} 2", caption=f"{text} 3")
    table.add_row(f"{text} 4")
    table.add_row(Text(f"{text} 5"))
    terminal.print(table)
    terminal.print(f"{text} 6", style="red")
    with Progress(PlainColumn("{task.description}"), console=terminal) as progress:
        progress.add_task(f"{text} 7")
    for number in range(1, 8):
        assert f"{text} {number}" in output(terminal)


def test_text_can_neither_move_the_cursor_nor_change_its_direction(terminal: Terminal) -> None:
    words = "a\x1b[31m\0b\x9b2Jc\u202ed\r\ne"
    table = Table.grid()
    table.add_row(Text(words))
    terminal.print(table)
    terminal.print(words)
    assert visible(words) == "a[31mb2Jcd\ne"
    assert [line.strip() for line in output(terminal).splitlines()] == ["a[31mb2Jcd", "e"] * 2
