"""The files of the tutorial on adding an external system."""

import re
from pathlib import Path

PAGE = Path(__file__).parents[2] / "docs" / "guides" / "external-systems.md"


def write_files(folder: Path) -> None:
    """Write each block of the page to the file that its first line names."""
    for name, text in re.findall(r"^```\w+\n# (\S+)\n(.*?)^```", PAGE.read_text(), re.M | re.S):
        (folder / name).write_text(text)
