"""Draws the manual's pictures of modelled results.

`make pictures` runs this with the folder into which it has made these results.
"""

import sys
from pathlib import Path

import paxoscope
from dashboards.paper import images
from dashboards.report.reproduction_report import draw
from experiments.reproduction.figures import FIGURES

_IMAGES = Path(__file__).parents[1] / "images"
_WIDTH_CM = 14.0
_WIDTH_OF_PANELS_CM = 20.0
_DPI = 140


def store(folder: Path) -> None:
    """Replace the pictures of the reproduction and of the findings."""
    peaks = draw(folder / "reproduction-quick", FIGURES["throughput_by_replicas"])
    designs = draw(folder / "reproduction-family", FIGURES["designs"])
    assert peaks is not None, f"{folder} has no valid peak"
    assert designs is not None, f"{folder} has no valid run of a design"
    relief = paxoscope.load(folder / "raft_relief").figure("relief")
    images.save({_IMAGES / "reproduction.png": peaks}, _WIDTH_CM, _DPI)
    with_panels = {_IMAGES / "designs.png": designs, _IMAGES / "raft_relief.png": relief}
    images.save(with_panels, _WIDTH_OF_PANELS_CM, _DPI)


if __name__ == "__main__":
    store(Path(sys.argv[1]))
