"""`paxoscope check`: its options, its output, and how it minimizes a failing case."""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pytest
from typer.testing import CliRunner

from actors.checker.mutant import find_failing_seed
from actors.checker.mutants import MUTANTS
from actors.checker.scenarios import SCENARIOS, Case
from experiments.cli import check
from experiments.cli.app import app
from experiments.errors import InputError, WorkerLost
from experiments.extras.checking import case_options, workers
from experiments.extras.checking.seeds import CheckResult


@pytest.mark.parametrize("text", ["", "x", "3..1", "-1..4", "1..", "1..2..3", f"1..{1 << 63}"])
def test_invalid_seeds_are_refused_in_one_line(text: str) -> None:
    with pytest.raises(InputError, match=r"must be A\.\.B"):
        check.parse_seeds(text)


def test_a_protocol_without_replication_is_refused() -> None:
    result = CliRunner().invoke(
        app, ["check", "--protocol", "jpaxos", "--protocol", "unreplicated"]
    )
    assert result.exit_code == 2
    assert re.fullmatch("paxoscope: --protocol unreplicated: .* jpaxos, .*sraft\n", result.stderr)


def test_the_help_lists_all_scenarios() -> None:
    shown = CliRunner().invoke(app, ["check", "--help"]).output
    assert set(SCENARIOS) <= set(re.findall(r"[\w-]+", shown))


def test_a_range_of_seeds_includes_both_ends() -> None:
    assert list(check.parse_seeds("3..5")) == list(check.parse_seeds("3-5")) == [3, 4, 5]
    assert list(check.parse_seeds("7")) == [7]
    assert check.parse_seeds(f"0..{case_options.SEED_MAX}")[-1] == case_options.SEED_MAX


def test_a_failure_is_shown_with_the_command_that_replays_it(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    failures = {Case(9, "spaxos", 3, "all"): ["integrity: executed twice"]}
    monkeypatch.setattr(
        workers, "results_of", lambda *_: iter([CheckResult(20, Counter(restarts=3), failures)])
    )
    assert check.run_seeds(["spaxos"], [3], range(20), "all", None) == 1
    shown = capsys.readouterr().out
    assert "integrity: executed twice" in shown
    assert "3 restarts" in shown
    assert "paxoscope check --protocol spaxos --replicas 3 --faults all --seed 9 " in (
        shown.replace("\n", " ").replace("  ", " ")
    )


def test_failures_of_the_same_kind_are_shown_once(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """A protocol that ignores lost messages fails in nearly every case."""
    stuck = {Case(seed, "jpaxos", 3, "crash"): [f"liveness: stuck {seed}"] for seed in range(30)}
    failures = {**stuck, Case(40, "jpaxos", 5, "full"): ["agreement: replicas differ"]}
    monkeypatch.setattr(
        workers, "results_of", lambda *_: iter([CheckResult(40, Counter(), failures)])
    )
    assert check.run_seeds(["jpaxos"], [3], range(40), "all", None) == 1
    shown = " ".join(capsys.readouterr().out.split())
    assert [shown.count(each) for each in ("liveness: ", "agreement: ", "replay: ")] == [1, 1, 2]
    assert "29 more like this: n = 3 faults crash seed 1, n = 3 faults crash seed 2, " in shown
    assert shown.endswith(" 31 failures")
    assert shown.index("agreement: ") < shown.index("liveness: "), "safety comes first"
    assert re.search(r"Safety .* 1 case\. Liveness .* 30 cases", shown)


class LossyPool:
    """A worker pool that loses every task after the first, at each attempt."""

    def __init__(self, _address: str | None) -> None:
        self.begun: list[Any] = []
        self._first: Any = None

    count = 1

    def __enter__(self) -> LossyPool:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def submit(self, work: Callable[[Any], Any], item: Any) -> int:
        self.begun.append(item)
        self._first = self._first or work(item)
        return len(self.begun)

    def wait(self, calls: Sequence[int]) -> Iterator[tuple[int, Any]]:
        lost = WorkerLost(f"lost {self.begun.count(self.begun[-1])} times")
        for ended in calls:
            yield ended, self._first if ended == 1 else lost


@pytest.mark.long
def test_results_so_far_are_shown_if_a_task_is_lost_repeatedly(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(workers, "worker_pool", LossyPool)
    arguments = ["check", "--protocol", "jpaxos", "--replicas", "3", "--seeds", "1..60"]
    result = CliRunner().invoke(app, arguments)
    assert result.exit_code == 1
    assert result.stderr.endswith(f": lost {workers.TRIES} times\n")
    assert "20 cases in " in result.stdout
    assert "20 of 88 cases, no failure" in result.stdout


def test_mutants_tested_so_far_are_shown_if_a_task_is_lost_repeatedly(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(workers, "worker_pool", LossyPool)
    monkeypatch.setattr(check, "_hunt", lambda number: (number, None))
    result = CliRunner().invoke(app, ["check", "--mutants"])
    assert (result.exit_code, result.stderr.count("\n")) == (1, 1)
    assert check.MUTANTS[0].name in result.stdout
    untried = len(check.MUTANTS) - 1
    assert f"0 of 1 mutants caught; {untried} not tried" in result.stdout


def test_a_seed_is_replayed_with_its_faults() -> None:
    result = CliRunner().invoke(
        app, ["check", "--protocol", "spaxos", "--faults", "views", "--seed", "4"]
    )
    assert result.exit_code == 0, result.output
    assert "start an election" in result.output
    assert "ok: no violations" in result.output


@pytest.mark.system
def test_a_failed_seed_shows_a_few_events_and_keeps_the_rest_for_the_trace(
    capsys: pytest.CaptureFixture[str],
) -> None:
    mutant = next(each for each in MUTANTS if each.name == "quorum-short")
    caught = find_failing_seed(mutant)
    assert caught is not None
    with mutant.patched():
        assert check.replay(caught.case, trace=False) == 1
        short = capsys.readouterr().out.splitlines()
        assert check.replay(caught.case, trace=True) == 1
        traced = capsys.readouterr().out.splitlines()
    proof = [line for line in short if re.match(r" +[\d.]+ s  replica \d", line)]
    assert 2 <= len(proof) < len(short) < 50 < len(traced)
    assert set(proof) <= set(traced)


@pytest.mark.parametrize(
    ("options", "line"),
    [
        ("--mutants --seed 3", "--seed cannot be combined with --mutants"),
        ("--mutants --replicas 5", "--replicas cannot be combined with --mutants"),
        ("--protocol jpaxos --seed 3 --seeds 1..3", "--seeds cannot be combined with --seed"),
        ("--trace", "--trace needs --seed"),
        (
            f"--protocol jpaxos --seed {1 << 64}",
            "--seed 18446744073709551616: must be at most 9223372036854775807",
        ),
        (  # The playground would refuse the link to the case.
            "--protocol jpaxos --seed 3 --requests 1001",
            "Invalid value for '--requests': Input should be less than or equal to 1000",
        ),
        (
            "--protocol jpaxos --faults none --seed 3 --without 99",
            "--without 99: this case has no faults",
        ),
    ],
)
def test_an_invalid_combination_of_options_is_refused(options: str, line: str) -> None:
    result = CliRunner().invoke(app, ["check", *options.split()])
    assert (result.exit_code, result.stderr.strip()) == (2, f"paxoscope: {line}")


def test_the_full_range_of_seeds_can_be_checked(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The range is too long for `len`."""
    monkeypatch.setattr(workers, "results_of", lambda *_: iter([CheckResult(20)]))
    seeds = check.parse_seeds(f"0..{case_options.SEED_MAX}")
    assert check.run_seeds(["jpaxos"], [3], seeds, "all", None) == 0
    assert "20 of 15,372,286,728,091,293,008 cases" in capsys.readouterr().out


def test_a_surviving_mutant_is_reported(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(check, "MUTANTS", check.MUTANTS[:1])
    monkeypatch.setattr(workers, "results_of", lambda *_: iter([(0, None)]))
    assert check.test_mutants(None) == 1
    shown = capsys.readouterr().out
    assert "nothing" in shown
    assert shown.endswith("\n0 of 1 mutants caught\n")
