"""A stored run counts until another replaces it for a stated reason."""

import pytest

from experiments.storage.acceptance import Acceptance
from experiments.storage.record import Reason, Replacement
from tests.support.results.single_run import row_of


def after(*rows) -> Acceptance:
    acceptance = Acceptance()
    for row in rows:
        acceptance.add(row)
    return acceptance


def accepted(*rows) -> list[str]:
    replaced = after(*rows).replaced
    return [row["run_id"] for row in rows if row["run_id"] not in replaced]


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
    "jpaxos at": {"protocol": "jpaxos", "peak_role": "at"},
    "spaxos at": {"protocol": "spaxos", "peak_role": "at"},
    "rate": {"protocol": "jpaxos", "peak_role": "rate", "arrival_rate_rps": 50.0},
    "failed": {"protocol": "spaxos", "peak_role": "trial", "outcome": "no quorum"},
}


@pytest.mark.parametrize(
    ("later", "counted"),
    [
        (["jpaxos at"], ["spaxos 20", "jpaxos at"]),
        (["rate"], ["jpaxos 20", "spaxos 20", "rate"]),
        (["failed"], ["jpaxos 20", "spaxos 20", "failed"]),
        (["jpaxos at", "spaxos at"], ["jpaxos at", "spaxos at"]),
    ],
)
def test_the_best_trial_counts_until_its_peak_has_a_run(
    later: list[str], counted: list[str]
) -> None:
    rows = [row_of(name, clients=20, **(SEARCHED | LATER[name])) for name in later]
    assert accepted(*TRIALS, *rows) == counted


def attempt(name: str, clients: int, **columns):
    return row_of(name, peak_role="at", clients=clients, **SEARCHED | columns)


def test_a_further_attempt_replaces_all_repeats_of_the_earlier_one() -> None:
    first = attempt("a", 10), attempt("b", 10, repeat=1, seed=2)
    assert accepted(*first) == ["a", "b"]
    replacement = Replacement(Reason.REMEASURED, by="c")
    assert after(*first, attempt("c", 20)).replaced == {"a": replacement, "b": replacement}


def test_a_failed_attempt_hides_no_answer() -> None:
    rows = attempt("a", 10), attempt("b", 20, outcome="lost")
    assert accepted(*rows) == ["a", "b"]
    assert accepted(*rows, attempt("c", 30)) == ["c"]


def test_an_attempt_that_is_asked_for_again_returns() -> None:
    acceptance = after(attempt("a", 10), attempt("b", 20))
    acceptance.reinstate("a")
    assert acceptance.replaced.keys() == {"b"}


@pytest.mark.parametrize("step", [1, -1])
def test_a_full_run_replaces_its_short_twin_in_either_order(step: int) -> None:
    rows = [row_of("short", run_length="as_needed"), row_of("full", run_length="fixed")]
    assert accepted(*rows[::step]) == ["full"]


@pytest.mark.parametrize(("backend", "counted"), [("simulation", ["b"]), ("ray", ["a", "b"])])
def test_only_in_the_simulator_a_seed_counts_once(backend: str, counted: list[str]) -> None:
    rows = (row_of(name, backend=backend, seed=2, repeat=n) for n, name in enumerate("ab"))
    assert accepted(*rows) == counted
