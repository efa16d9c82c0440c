"""Which runs of a peak search count, at each moment at which a sweep can be stopped."""

import pandas as pd
import pytest

from experiments.schema.peak_roles import as_asked, found_by_searches
from tests.support.results.single_run import row_of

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


def test_a_fair_search_was_asked_for_the_same_as_one_of_release_1_0() -> None:
    runs = pd.DataFrame(
        {
            "tuned": ["clients", "clients cores_per_host lagging_replicas"],
            "planned": "",
            "clients": [250, 4000],
            "cores_per_host": [0, 1],
            "lagging_replicas": ["leave_behind", "wait"],
        }
    )
    assert len(as_asked(runs).drop_duplicates()) == 1
