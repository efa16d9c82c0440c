"""Draws the manual's pictures of modelled results.

`make pictures` runs this with the folder into which it has made the results of the findings. The
results of a guide come from the commands on its page.
"""

import os
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

import plotly.graph_objects as go

import paxoscope
from dashboards.reproduction.reproduction_report import draw
from docs.generator import examples, image_files
from experiments.suite.evaluations import FIGURES

_DOCS = Path(__file__).parents[1]
_WIDTH_OF_PANELS_CM = 20.0


class Example(NamedTuple):
    """A figure of what the first command of a page, or of one of its sections, has measured."""

    page: str
    figure: str
    where: Mapping[str, Any] | None = None
    section: str = ""


EXAMPLES = {
    "failover.png": Example("guides/faults.md", "faults_over_time"),
    "gain-map.png": Example("explanations/findings.md", "gain_map"),
    "peaks.png": Example("guides/sweeps.md", "latency", section="Find the peak throughput"),
    "regions.png": Example(
        "guides/sweeps.md", "latency_by_region", section="Spread hosts over regions"
    ),
    "results.png": Example("guides/results.md", "throughput_by_clients"),
    "service_by_host.png": Example(
        "guides/faults.md",
        "service_by_host",
        {"case": "left behind", "protocol": "spaxos"},
        section="Measure the cost of a slow host",
    ),
    "tuning.png": Example("guides/sweeps.md", "best_settings", section="Tune for a latency bound"),
    "workloads.png": Example(
        "guides/sweeps.md", "reads_and_writes", section="Run YCSB workloads and traces"
    ),
}

WIDE_EXAMPLES = {
    "breakdown.png": Example(
        "guides/results.md", "latency_breakdown", section="Break down latency and network cost"
    ),
    "first-experiment.png": Example("start/get-started.md", "latency_breakdown"),
}


def store(folder: Path) -> None:
    """Replace the pictures of the reproduction, of the findings and of the guides."""
    peaks = draw(folder / "reproduction-quick", FIGURES["throughput_by_replicas"])
    designs = draw(folder / "reproduction-family", FIGURES["designs"])
    assert peaks is not None, f"{folder} has no valid peak"
    assert designs is not None, f"{folder} has no valid run of a design"
    with_panels = {
        **{name: draw_example(each, folder) for name, each in WIDE_EXAMPLES.items()},
        "designs.png": designs,
        "raft_relief.png": paxoscope.load(folder / "raft_relief").figure("relief"),
        "slow_hosts.png": paxoscope.load(folder / "slow_hosts").figure("throughput"),
    }
    image_files.save(with_panels, _WIDTH_OF_PANELS_CM)
    of_guides = {name: draw_example(each, folder) for name, each in EXAMPLES.items()}
    image_files.save({"reproduction.png": peaks, **of_guides})


def draw_example(example: Example, parent: Path) -> go.Figure:
    """Run the example's command in a folder below `parent`, and return the figure."""
    folder = parent / example.page.removesuffix(".md") / example.figure
    folder.mkdir(parents=True, exist_ok=True)
    text = (_DOCS / example.page).read_text(encoding="utf-8")
    fences = examples.follow(text[text.index(f"# {example.section}") :], folder)
    script = next(fence.text for fence in fences if fence.language == "sh")
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    subprocess.run(script, shell=True, check=True, cwd=folder, env=os.environ | {"PATH": path})  # noqa: S602 - our own text.
    (results,) = (folder / "results").iterdir()
    return paxoscope.load(results).figure(example.figure, where=example.where)


if __name__ == "__main__":
    store(Path(sys.argv[1]))
