"""Stores a measurement of real hosts as the built-in one, and draws it.

`make measurement` runs this with the folder of `paxoscope reproduce measured`.
"""

import sys
from pathlib import Path

import msgspec

from dashboards.reproduction.claim_figures import draw_speedups
from docs.generator import image_files
from experiments.reproduction.of_real_hosts import scorecard
from experiments.reproduction.real_hosts.stored import BUILT_IN_FILE, summarise


def store(folder: Path) -> None:
    """Replace the built-in measurement, and its figure in the findings."""
    measurement = summarise(folder)
    content = msgspec.json.encode(measurement)
    BUILT_IN_FILE.write_bytes(content.replace(b"],", b"],\n") + b"\n")  # A line for each column.
    figure = draw_speedups(scorecard(measurement.hardware, measurement.points))
    assert figure is not None, f"{folder} lacks one of the two speedups"
    figure.update_xaxes(title_text="Hosts, emulated on one machine")
    image_files.save({"measured.png": figure})


if __name__ == "__main__":
    store(Path(sys.argv[1]))
