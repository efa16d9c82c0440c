"""In a browser, every value of every figure lies within its axes, for sweeps of any kind."""

import math
import re
from contextlib import suppress
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from experiments.errors import InputError
from paxoscope._results import Results
from tests.properties.drawn import FAULTS, Draw, Settings, brief, is_possible_sweep, stored
from tests.support.figure_faults import faults_of_sweep
from tests.support.shared_browser import in_thread

AXES: Settings = {
    "protocol": ["jpaxos", "spaxos", "raft"],
    "clients": [1, 3, 12, 40],
    "replicas": [3, 5, 7],
    "request_bytes": [0, 100, 4000],
    "network_delay_ms": [2, 10, 80],
    "arrival_rate_rps": [10, 100, 1000],
    "reads_from": ["log", "leader", "any_replica"],
    "workload": ["ycsb-a", "ycsb-b"],
    "faults": ["", *FAULTS],
}

NAMES = ("a", "a follower without a quorum", "東京データセンター三台構成", "<b>R&D</b>, 50%")
STORE = {"workload": "ycsb-b", "service": "kv", "kv_keys": 10}
RUNS_MAX = 12


def drawn_results(draw: Draw, folder: Path) -> Results:
    """Simulate a sweep of up to three settings. It may have repeats, and cases with long names."""
    while True:
        keys = draw.sample(sorted(AXES), draw.choice((1, 2, 2, 3)))
        axes = {
            key: draw.sample(AXES[key], draw.randint(2, min(3, len(AXES[key])))) for key in keys
        }
        names = draw.sample(NAMES, draw.choice((0, 0, 2, 3)))
        cases: Settings = {name: {"window": number} for number, name in enumerate(names, 2)}
        repeats = draw.choice((1, 1, 2))
        base = brief(draw) | (STORE if {"reads_from", "workload"} & set(keys) else {})
        base = {key: value for key, value in base.items() if key not in axes}
        runs = repeats * max(len(cases), 1) * math.prod(map(len, axes.values()))
        with suppress(InputError):
            if runs <= RUNS_MAX and is_possible_sweep(base, axes):
                return stored(folder, base, repeats, axes=axes, cases=cases)[1]


@pytest.mark.long
def test_values_are_within_their_axes(draw: Draw, browser: Browser, tmp_path: Path) -> None:
    """Label placement is a heuristic, so only the gallery checks it."""
    faults = faults_of_sweep(browser, in_thread(drawn_results, draw, tmp_path / "laws"))
    assert [each for each in faults if not re.search('" (overlaps|is cut)', each)] == []
