"""The command `paxoscope compare`: its output, exit codes and errors."""

import shutil
from pathlib import Path

import pandas as pd
import pytest
from typer.testing import CliRunner, Result

import paxoscope
from experiments.cli.app import app
from experiments.storage.reproduction_files import OPTIONS_FILE
from tests import released
from tests.support.records import mark_unfinished
from tests.support.results.result_set import failed, runs_of
from tests.support.sweeps import at_equal_load, sweep_of

RUNS = runs_of(clients=(1, 100))


def folder(path: Path, runs: pd.DataFrame) -> Path:
    path.mkdir()
    runs.to_parquet(path / "runs.parquet")
    return path


def invoke(*arguments: object) -> Result:
    return CliRunner().invoke(app, ["compare", *map(str, arguments)])


def compared(tmp_path: Path, a: pd.DataFrame, b: pd.DataFrame, *options: str) -> Result:
    return invoke(folder(tmp_path / "a", a), folder(tmp_path / "b", b), *options)


def slower(runs: pd.DataFrame, factor: float) -> pd.DataFrame:
    return runs.assign(throughput_rps=runs["throughput_rps"] * factor)


def block(result: Result, point: str) -> list[list[str]]:
    """Return the lines about a point, split into words. The first line has its name."""
    lines = [line.split() for line in result.stdout.splitlines()]
    first = next(number for number, line in enumerate(lines) if point.split() == line[1:])
    return lines[first : first + 5]


@pytest.mark.long
def test_equal_sets_succeed(tmp_path: Path) -> None:
    result = compared(tmp_path, RUNS, RUNS)
    assert result.exit_code == 0
    assert "Settings, code, versions and machine are the same." in result.stdout
    assert result.stdout.endswith("4 points: 4 within (threshold 5%).\n")


@pytest.mark.system
def test_a_point_shows_both_sides_the_change_and_its_interval(tmp_path: Path) -> None:
    result = compared(tmp_path, RUNS, slower(RUNS, 0.5))
    name, throughput, *others = block(result, "protocol=jpaxos clients=100")
    assert name[0] == "worse:"
    assert throughput[0] == "req/s"
    before, after, change, low, to, high, verdict = throughput[1:]
    assert int(before.replace(",", "")) == pytest.approx(2 * int(after.replace(",", "")), abs=2)
    assert (change, to, verdict) == ("-50.0%", "to", "worse")
    assert float(low.rstrip("%")) < -50 < float(high.rstrip("%")) < 0
    assert [line[:2] for line in others] == [["p50", "ms"], ["p99", "ms"], ["CPU", "µs/req"]]


@pytest.mark.system
@pytest.mark.parametrize(
    ("factor", "threshold", "code"), [(0.5, "5", 1), (0.5, "60", 0), (0.95, "5", 0), (2.0, "5", 0)]
)
@pytest.mark.sampled(every=4)
def test_it_fails_if_throughput_falls_by_more_than_the_threshold(
    tmp_path: Path, factor: float, threshold: str, code: int
) -> None:
    result = compared(tmp_path, RUNS, slower(RUNS, factor), "--threshold", threshold)
    assert result.exit_code == code


@pytest.mark.system
def test_a_drop_that_may_be_chance_is_reported_without_failing(tmp_path: Path) -> None:
    scattered = runs_of(("jpaxos",), clients=(1,)).assign(throughput_rps=[100.0, 150.0, 50.0])
    result = compared(tmp_path, scattered, slower(scattered, 0.8))
    assert result.exit_code == 0
    assert "1 unclear" in result.stdout
    assert "\nunclear: " in result.stdout, "the verdict is explained"


@pytest.mark.system
def test_it_fails_if_the_99th_percentile_rises(tmp_path: Path) -> None:
    assert compared(tmp_path, RUNS, RUNS.assign(latency_ms_p99=99.0)).exit_code == 1


@pytest.mark.system
def test_single_repeats_are_enough_to_show_that_the_throughput_has_halved(tmp_path: Path) -> None:
    single = RUNS[RUNS["repeat"] == 0]
    result = compared(tmp_path, RUNS, slower(single, 0.5))
    assert result.exit_code == 1


@pytest.mark.system
def test_a_point_without_valid_runs_in_b_fails_with_the_reason(tmp_path: Path) -> None:
    single = RUNS[RUNS["repeat"] == 0]
    result = compared(tmp_path, single, failed(single, 0, outcome="no [bold]quorum"))
    assert result.exit_code == 1
    assert "lost: protocol=jpaxos clients=1\n" in unpadded(result)
    assert "  invalid in B: failed: no [bold]quorum\n" in unpadded(result)


@pytest.mark.long
def test_points_in_only_one_set_are_listed_and_do_not_fail(tmp_path: Path) -> None:
    result = compared(tmp_path, RUNS, RUNS[RUNS["clients"] == 1])
    assert result.exit_code == 0
    assert "only in A: protocol=spaxos clients=100\n" in unpadded(result)
    assert "4 points: 2 within, 2 only in A" in result.stdout


@pytest.mark.system
def test_warnings_are_shown_for_each_set_and_for_both_together(tmp_path: Path) -> None:
    settled = runs_of(clients=(16_000,)).assign(duration_s=5.0, limited_by="CPU")
    cold = settled.assign(warmup_s=0.0, requests_per_frame_max=1)
    words = compared(tmp_path, settled, cold).stdout
    assert "Warnings about A " not in words.replace("about A and B", "")
    of_b, of_both = words[words.index("about B") :].split("Warnings about A and B")
    assert " no-warmup: " in of_b
    assert " mixed-frames: " in of_both
    assert max(map(len, words.splitlines())) <= 80


def unpadded(result: Result) -> str:
    return "".join(f"{line.rstrip()}\n" for line in result.stdout.splitlines())


@pytest.mark.long
def test_everything_fits_80_columns(tmp_path: Path) -> None:
    a = RUNS.assign(case=[f"{'long ' * 20}{each % 2}" for each in RUNS.index], commit="c" * 46)
    b = slower(a, 1e-7).assign(commit="d" * 46, dissemination_batch_bytes_max=1)
    lines = compared(tmp_path, a, b).stdout.splitlines()
    assert max(map(len, lines)) <= 80
    assert "long 1" in " ".join(" ".join(lines).split())


@pytest.mark.long
def test_control_characters_in_files_do_not_reach_the_terminal(tmp_path: Path) -> None:
    a = RUNS.assign(suite="x\x1b[31m", commit="[bold]\n\x07")
    result = compared(tmp_path, a, RUNS)
    words = " ".join(result.stdout.split())
    assert "suite x?[31m" in words
    assert "[bold] ?" in words
    assert "\x1b" not in result.stdout


# --- Sets that cannot be compared ---------------------------------------------------------------


def assert_refused(result: Result, reason: str) -> None:
    assert (result.exit_code, result.stdout) == (2, "")
    assert result.stderr.startswith("paxoscope: ")
    assert reason in result.stderr
    assert result.stderr.count("\n") == 1


@pytest.mark.system
def test_a_folder_without_results_is_refused(tmp_path: Path) -> None:
    good = folder(tmp_path / "a", RUNS)
    assert_refused(invoke(good, tmp_path / "none"), "no results here")
    assert invoke(good / "runs.parquet", good).exit_code == 0


def test_a_file_in_a_result_folder_is_not_taken_for_that_folder(tmp_path: Path) -> None:
    (other := folder(tmp_path / "a", RUNS) / "some.csv").touch()
    assert invoke(other, other.parent).exit_code == 2


def test_a_corrupt_folder_is_refused(tmp_path: Path) -> None:
    good, bad = folder(tmp_path / "a", RUNS), folder(tmp_path / "b", RUNS)
    (bad / "runs.parquet").write_bytes(b"PAR1 and then nothing of the kind")
    assert_refused(invoke(good, bad), "cannot be read")


@pytest.mark.parametrize(
    ("threshold", "rule"), [("-1", "from 0"), ("nan", "in %"), ("inf", "from 0")]
)
def test_an_invalid_threshold_is_refused(tmp_path: Path, threshold: str, rule: str) -> None:
    result = compared(tmp_path, RUNS, RUNS, "--threshold", threshold)
    assert_refused(result, f"must be a number {rule}")


@pytest.mark.system
def test_sets_without_common_points_are_refused_with_the_differing_setting(
    tmp_path: Path,
) -> None:
    b = runs_of(clients=(7, 8, 9, 10, 11))
    reason = "clients is 1, 100 in A, 7, 8, 9, 10, ... in B"
    assert_refused(compared(tmp_path, RUNS, b), reason)


def test_sets_without_a_common_combination_of_settings_are_refused(tmp_path: Path) -> None:
    crossed = RUNS["protocol"].eq("jpaxos") == RUNS["clients"].eq(1)
    result = compared(tmp_path, RUNS[crossed], RUNS[~crossed])
    assert_refused(result, "no combination of protocol, clients is in both")


def test_sets_without_valid_runs_in_common_are_refused(tmp_path: Path) -> None:
    result = compared(tmp_path, RUNS.assign(outcome="no quorum"), RUNS)
    assert_refused(result, "no point in common with valid runs in both")


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("side", ["B", "A"])
@pytest.mark.system
def test_an_unfinished_sweep_is_named_and_fails(tmp_path: Path, side: str) -> None:
    a, b = folder(tmp_path / "A", RUNS), folder(tmp_path / "B", RUNS)
    mark_unfinished(tmp_path / side)
    result, comparison = invoke(a, b), paxoscope.compare(a, b)
    assert (result.exit_code, bool(comparison), comparison.unfinished) == (1, False, (side,))
    assert f"{side} is unfinished" in result.stdout


def test_an_older_suite_inherits_the_unfinished_state_only_from_a_reproduction(
    tmp_path: Path,
) -> None:
    suite = shutil.copytree(Path(released.__file__).with_name("results-72beb8ad"), tmp_path / "s")
    (tmp_path / ".unfinished").touch()
    assert paxoscope.load(suite)
    (tmp_path / OPTIONS_FILE).write_text("{}")
    assert not paxoscope.load(suite)


def test_sweeps_without_a_common_rate_fail_and_name_the_baselines_rate(tmp_path: Path) -> None:
    a, b = (at_equal_load(sweep_of(), lambda rate=rate, **_: {rate: 10.0}) for rate in (200, 50))
    result = compared(tmp_path, a, b)
    assert result.exit_code == 1
    assert "reference_rate_rps=200" in result.stdout
