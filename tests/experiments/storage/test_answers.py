"""Which runs count at each moment of a search, and which windows further repeats get."""

from pathlib import Path

import pandas as pd
import pytest
from msgspec.structs import replace

from experiments.runner.sweep import pending_runs, run_all
from experiments.storage.answers import found_by_searches
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, run_of
from tests.support.fake_backend import FakeBackend
from tests.support.results.single_run import row_of

SUITE = Suite(name="s", repeats=3, base={"duration_s": 0.3}, axes={"clients": [10, 20]})

SEARCHED = {"tuned": "clients", "duration_s": 1.0}
TRIALS = [
    row_of(
        f"{protocol} {clients}",
        protocol=protocol,
        peak_role="trial",
        clients=clients,
        throughput_rps=throughput_rps,
        **SEARCHED,
    )
    for protocol in ("jpaxos", "spaxos")
    for clients, throughput_rps in ((10, 100.0), (20, 200.0), (40, 150.0))
]
LATER = {
    "jpaxos at": {"protocol": "jpaxos", "peak_role": "at", "duration_s": 5.0},
    "spaxos at": {"protocol": "spaxos", "peak_role": "at", "duration_s": 5.0},
    "rate": {"protocol": "jpaxos", "peak_role": "rate", "arrival_rate_rps": 50.0},
    "replaced rate": {"protocol": "jpaxos", "peak_role": "trial", "arrival_rate_rps": 50.0},
    "failed": {"protocol": "spaxos", "peak_role": "trial", "outcome": "no quorum"},
}


@pytest.mark.parametrize(
    ("later", "counted"),
    [
        (["jpaxos at"], ["spaxos 20", "jpaxos at"]),
        (["rate"], ["jpaxos 20", "spaxos 20", "rate"]),
        (["failed"], ["jpaxos 20", "spaxos 20", "failed"]),
        (["jpaxos at", "spaxos at", "replaced rate"], ["jpaxos at", "spaxos at"]),
    ],
)
def test_the_best_trial_counts_until_its_peak_has_a_run(
    later: list[str], counted: list[str]
) -> None:
    rows = [row_of(name, clients=20, **(SEARCHED | LATER[name])) for name in later]
    assert list(found_by_searches(pd.DataFrame(TRIALS + rows))["run_id"]) == counted


@pytest.mark.system
def test_later_and_resumed_repeats_get_the_windows_of_the_first(tmp_path: Path) -> None:
    point, other_point = SUITE.points()
    first_two = [run_of(SUITE, replace(point, window=7)), run_of(SUITE, point, 1)]
    with ResultsWriter(tmp_path, SUITE) as results, FakeBackend() as backend:
        run_all(SUITE, first_two, backend=backend, results=results)
    assert [config.window for config in backend.ran] == [7, 7]

    with ResultsWriter(tmp_path, SUITE) as results:
        resumed = map(results.answers().with_windows, pending_runs(SUITE, results))
        found = [(run.config.clients, run.config.window, run.has_final_windows) for run in resumed]
    assert sorted(found) == [(10, 7, True), *[(20, other_point.window, False)] * 3]
