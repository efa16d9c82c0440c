"""Warns in the terminal before a stored sweep is rerun or continued on different hardware."""

import sys
from pathlib import Path

from rich.text import Text

from experiments.form.rerun import hardware_change
from experiments.results.storage.store import SUITE_FILE
from experiments.suite import Suite
from experiments.terminal import Terminal


def warn_of_other_hardware(
    console: Terminal, path_or_name: str, suite: Suite, out: Path | None, address: str | None
) -> None:
    """Check the result folder that the suite comes from, and the folder that it writes."""
    source = Path(path_or_name)
    folders = [source.parent] if source.name == SUITE_FILE else []
    for folder in dict.fromkeys([*folders, out or suite.default_folder]):
        if change := hardware_change(folder, suite, address):
            console.print(Text(change.warning, "yellow"))
            console.print(Text(f"  {change.command(_arguments_without_address())}"), soft_wrap=True)
            return


def _arguments_without_address() -> list[str]:
    return [
        word
        for previous, word in zip(sys.argv, sys.argv[1:], strict=False)
        if "--address" not in (previous, word.partition("=")[0])
    ]
