"""Draws the manual's pictures of modelled results.

`make pictures` runs this with the folder into which it has made these results.
"""

import sys
from pathlib import Path

import paxoscope
from dashboards.report.reproduction_report import draw
from docs.generator import image_files
from experiments.reproduction.figures import FIGURES

_WIDTH_OF_PANELS_CM = 20.0
_TUTORIAL = Path(__file__).parents[1] / "start" / "first-experiment.md"


def store(folder: Path) -> None:
    """Replace the pictures of the reproduction and of the findings."""
    peaks = draw(folder / "reproduction-quick", FIGURES["throughput_by_replicas"])
    designs = draw(folder / "reproduction-family", FIGURES["designs"])
    assert peaks is not None, f"{folder} has no valid peak"
    assert designs is not None, f"{folder} has no valid run of a design"
    relief = paxoscope.load(folder / "raft_relief").figure("relief")
    failover = paxoscope.load(folder / "failover").figure("faults_over_time")
    image_files.save({"reproduction.png": peaks, "failover.png": failover})
    with_panels = {"designs.png": designs, "raft_relief.png": relief}
    image_files.save(with_panels, _WIDTH_OF_PANELS_CM)
    store_slow_hosts(folder)
    store_first_experiment(folder)


def store_slow_hosts(folder: Path) -> None:
    """Replace the pictures of the suite `slow_hosts`."""
    results = paxoscope.load(folder / "slow_hosts")
    image_files.save({"slow_hosts.png": results.figure("throughput")}, _WIDTH_OF_PANELS_CM)
    starving = {"case": "shared dissemination", "slow_hosts": "follower link 25%"}
    image_files.save({"service_by_host.png": results.figure("service_by_host", where=starving)})


def store_first_experiment(folder: Path) -> None:
    """Run the suite of the tutorial, and replace its picture."""
    suite = folder / "first.toml"
    suite.write_text(_TUTORIAL.read_text(encoding="utf-8").split("```toml")[1].split("```")[0])
    results = paxoscope.run(suite, out=folder / "first", repeats=3)
    image_files.save({"first-experiment.png": results.figure("throughput_by_replicas")})


if __name__ == "__main__":
    store(Path(sys.argv[1]))
