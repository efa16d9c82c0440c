"""Stores a measurement of real hosts as the one that comes with Paxoscope, and draws it.

`make measurement` runs this with the folder of `paxoscope reproduce measured`.
"""

import sys
from pathlib import Path

import msgspec

from dashboards.report.reproduction_report import draw
from docs.generator import image_files
from experiments.reproduction.figures import FIGURES
from experiments.reproduction.real_hosts.stored import SHIPPED_FILE, summarise


def store(folder: Path) -> None:
    """Replace the shipped measurement, and its figure in the README."""
    content = msgspec.json.encode(summarise(folder))
    SHIPPED_FILE.write_bytes(content.replace(b"],", b"],\n") + b"\n")  # A line for each column.
    figure = draw(folder, FIGURES["real_peaks"])
    assert figure is not None, f"{folder} has no valid peak"
    image_files.save({"measured.png": figure})


if __name__ == "__main__":
    store(Path(sys.argv[1]))
