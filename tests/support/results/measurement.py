"""Writes synthetic runs as a measured reproduction that has no link-bound suite."""

import json
from pathlib import Path

import msgspec
import pandas as pd

from experiments.reproduction.of_real_hosts import scorecard
from experiments.reproduction.readings import points_of
from experiments.storage.reproduction_files import OPTIONS_FILE, write_scores
from experiments.suite.measured_suites import CLIENTS, REPLICAS
from tests.experiments.reproduction.real_hosts.made_up import cluster
from tests.support.results.folders import write_suite
from tests.support.results.result_set import at_peak, runs_of

HOSTS = (3, 5, 7)
PEAK_CLIENTS = {"jpaxos": 4_000, "spaxos": 16_000}


def peak_runs() -> pd.DataFrame:
    """Return the peaks of both protocols, each with its own client count."""
    parts = [runs_of((name,), HOSTS, (clients,)) for name, clients in PEAK_CLIENTS.items()]
    return at_peak(pd.concat(parts, ignore_index=True))


def write_measurement(root: Path, peaks: pd.DataFrame | None = None) -> Path:
    """Write peaks and a load curve on one machine, with their verdicts. Return the folder."""
    folder = root / "measured"
    hardware = cluster(1, 12)
    suites = {
        REPLICAS: peak_runs() if peaks is None else peaks,
        CLIENTS: runs_of(clients=(10, 100), repeats=1),
    }
    for name, runs in suites.items():
        write_suite(folder, name, runs)
    options = {"evaluation": "measured", "hardware": msgspec.to_builtins(hardware)}
    (folder / OPTIONS_FILE).write_text(json.dumps(options))
    points = {name: points_of(runs) for name, runs in suites.items()}
    write_scores(folder, scorecard(hardware, points))
    return folder
