"""Stores a measurement of real hosts as the one that comes with Paxoscope, and draws it.

`make measurement` runs this with the folder of `paxoscope reproduce measured`.
"""

import sys
from pathlib import Path

import msgspec
import plotly.graph_objects as go

from dashboards.plots.claim_evidence import draw_evidence
from docs.generator import image_files
from experiments.reproduction.paper_rules import CLAIMED_RATIO, ratios_by_hosts
from experiments.reproduction.real_hosts.stored import SHIPPED_FILE, StoredMeasurement, summarise
from experiments.reproduction.real_hosts.suites import LINKS, REPLICAS
from experiments.results.storage.claim_evidence import Evidence, Mark, Series


def store(folder: Path) -> None:
    """Replace the shipped measurement, and its figure in the README."""
    measurement = summarise(folder)
    content = msgspec.json.encode(measurement)
    SHIPPED_FILE.write_bytes(content.replace(b"],", b"],\n") + b"\n")  # A line for each column.
    image_files.save({"measured.png": draw(measurement)})


def draw(measurement: StoredMeasurement) -> go.Figure:
    """Return the gain of S-Paxos by the number of hosts, with a bar for each limit."""
    of_links, of_cpus = (ratios_by_hosts(measurement.points, name) for name in (LINKS, REPLICAS))
    evidence = Evidence(
        x_title="Hosts, emulated on one machine (count)",
        y_title="S-Paxos over JPaxos (times)",
        series=(
            Series.of("limited by CPUs", "spaxos", of_cpus, is_secondary=True),
            Series.of("limited by links", "spaxos", of_links),
        ),
        mark=Mark(f"claimed: up to {CLAIMED_RATIO} times", "y", CLAIMED_RATIO),
        kind="bars",
    )
    return draw_evidence(evidence)


if __name__ == "__main__":
    store(Path(sys.argv[1]))
