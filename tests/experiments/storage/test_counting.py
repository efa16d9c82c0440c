"""The rows alone say which of them count, in any order."""

from itertools import permutations

import pytest

from experiments.storage.counting import counted_ids
from tests.support.results.single_run import row_of


def attempt(name: str, **columns):
    return row_of(name, **{"question_id": "q-at", "settings_id": "first"} | columns)


def counted(*rows) -> list[str]:
    (run_ids,) = {frozenset(counted_ids(order)) for order in permutations(rows)}
    return [row["run_id"] for row in rows if row["run_id"] in run_ids]


def trial(name: str, throughput_rps: float, **columns):
    ids = {"question_id": "q-trial", "settings_id": name}
    return attempt(name, peak_role="trial", throughput_rps=throughput_rps, **ids | columns)


TRIALS = trial("10", 100.0), trial("20", 200.0, round=2), trial("40", 150.0, round=3)


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        (attempt("peak"), ["peak"]),
        (attempt("other peak", question_id="p-at"), ["20", "other peak"]),
        (attempt("rate", question_id="q-rate-50"), ["20", "rate"]),
        (trial("80", 0.0, outcome="no quorum"), ["20", "80"]),
    ],
)
def test_the_best_trial_counts_until_its_peak_has_a_run(later, expected: list[str]) -> None:
    assert counted(*TRIALS, later) == expected


def test_a_failed_trial_counts_until_it_has_been_repeated() -> None:
    failed = trial("a", 0.0, outcome="lost")
    assert counted(failed, attempt("peak")) == ["a", "peak"]
    assert counted(failed, trial("b", 1.0, settings_id="a", round=2), attempt("peak")) == ["peak"]


def test_new_settings_replace_all_repeats_of_the_earlier_ones() -> None:
    first = attempt("a"), attempt("b", repeat=1)
    assert counted(*first) == ["a", "b"]
    assert counted(*first, attempt("c", settings_id="second", round=2)) == ["c"]


def test_a_failure_is_reported_but_replaces_no_answer() -> None:
    rows = attempt("a"), attempt("b", settings_id="second", round=2, outcome="lost")
    assert counted(*rows) == ["a", "b"]
    assert counted(*rows, attempt("c", settings_id="third", round=3)) == ["c"]
    assert counted(attempt("a"), attempt("b", round=2, outcome="lost")) == ["a"]


def test_settings_that_return_count_with_all_their_repeats() -> None:
    rows = attempt("a"), attempt("b", repeat=1), attempt("c", settings_id="second", round=2)
    assert counted(*rows, attempt("copy", round=3)) == ["b", "copy"]


def test_the_least_bad_attempt_of_the_latest_round_counts_however_slow_it_is() -> None:
    rows = [
        attempt("misplaced"),
        attempt("fast", round=2, attempt=2, badness=3.0, throughput_rps=9.0),
        attempt("slow", round=2, attempt=3, badness=2.0, throughput_rps=1.0),
        attempt("as bad", round=2, attempt=4, badness=2.0, throughput_rps=5.0),
    ]
    assert counted(*rows) == ["slow"]


@pytest.mark.parametrize("later", [{}, {"settings_id": "second"}])
def test_an_unsafe_attempt_always_counts(later: dict) -> None:
    rows = attempt("unsafe", safety="diverged", badness=9.0), attempt("safe", round=2, **later)
    assert "unsafe" in counted(*rows)


@pytest.mark.parametrize(("backend", "expected"), [("simulation", ["b"]), ("ray", ["a", "b"])])
def test_only_in_the_simulator_a_seed_counts_once(backend: str, expected: list[str]) -> None:
    short = attempt("a", backend=backend, seed=2, repeat=1, run_length="as_needed")
    assert counted(short, attempt("b", backend=backend, seed=2, question_id="p-at")) == expected


def test_a_full_run_replaces_its_short_twin_unless_it_failed() -> None:
    short = attempt("short", run_length="as_needed", round=2)
    assert counted(short, attempt("full")) == ["full"]
    assert counted(short, attempt("full", round=3, outcome="lost")) == ["short", "full"]
