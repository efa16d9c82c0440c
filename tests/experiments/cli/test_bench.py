"""`paxoscope bench` on a backend that needs no cluster."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from experiments.cli.app import app
from experiments.errors import RunFailed, Terminated
from experiments.metrics.run_result import RunResult
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import FakeBackend, measured


class Bench:
    """The command, a backend to run it on, and a file for its rows."""

    def __init__(self, folder: Path) -> None:
        self.file = folder / "rows.json"
        self.behave: Callable[[RunConfig], RunResult] = measured
        self.backends: list[FakeBackend] = []

    def make_backend(self, address: str | None) -> FakeBackend:
        self.backends.append(FakeBackend(self.behave))
        return self.backends[-1]

    def run(self, *options: str) -> Result:
        arguments = ["bench", *options]
        for option, value in (("--seconds", "0.5"), ("--json", str(self.file))):
            if option not in options:
                arguments += [option, value]
        return CliRunner(env={"COLUMNS": "200"}).invoke(app, arguments)


@pytest.fixture
def bench(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Bench:
    bench = Bench(tmp_path)
    monkeypatch.setattr("experiments.cli.bench.RayBackend", bench.make_backend)
    return bench


ONE = ("--protocol", "spaxos", "--clients", "10")


@pytest.mark.system
def test_rows_are_written_to_the_requested_file(bench: Bench) -> None:
    result = bench.run("--clients", "10", "--protocol", "jpaxos", "--protocol", "spaxos")
    assert result.exit_code == 0
    rows = json.loads(bench.file.read_text())
    assert [(row["protocol"], row["clients"]) for row in rows] == [("jpaxos", 10), ("spaxos", 10)]
    assert [path.name for path in bench.file.parent.iterdir()] == ["rows.json"]


def test_a_bench_is_never_labelled_as_simulated(bench: Bench) -> None:
    result = bench.run(*ONE, "--set", "backend=simulation", "--set", "profile=srds12")
    assert (result.exit_code, bench.backends) == (2, [])


@pytest.mark.system
def test_rows_contain_the_settled_and_the_final_memory_of_each_role(bench: Bench) -> None:
    bench.run(*ONE, "--set", "replicas=1")
    (row,) = json.loads(bench.file.read_text())
    # The fake actors use 100 MB, and 1 MB more after each bin.
    assert row["settled_s"] == row["warmup_s"] == 1.0
    assert (row["rss_mb_replica_settled"], row["rss_mb_replica"]) == (109, 117)
    assert row["rss_mb_client_actor"] is row["rss_mb_coordinator_settled"] is None


@pytest.mark.long
def test_the_memory_table_shows_when_memory_had_settled(bench: Bench) -> None:
    def lines(*options: str) -> list[list[str]]:
        out = bench.run(*ONE, *options).stdout
        table = out[out.index("largest actor") :].splitlines()
        return [line.split("  ") for line in table if "spaxos" in line]

    (short,), (long,) = lines(), lines("--seconds", "12")
    assert [cell.strip() for cell in short if cell][3:] == ["1", "109 -> 117", "-", "-"]
    assert [cell.strip() for cell in long if cell][3:5] == ["10", "199 -> 232"]


def test_existing_rows_survive_a_bench_that_cannot_start(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(backend: FakeBackend) -> FakeBackend:
        raise RunFailed("no cluster at head:6379")

    monkeypatch.setattr(FakeBackend, "__enter__", refuse)
    bench.file.write_text("precious")
    result = bench.run()
    assert result.stderr.endswith(": no cluster at head:6379\n")
    assert (len(result.stdout.splitlines()), result.exit_code) == (1, 1), "it prints no table"
    assert bench.file.read_text() == "precious"
    bench.file.unlink()
    bench.run()
    assert not bench.file.exists()


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("end", "line", "code"),
    [(KeyboardInterrupt, "interrupted", 130), (Terminated, "terminated", 143)],
)
def test_an_interrupted_bench_saves_the_rows_so_far(
    bench: Bench, end: type[BaseException], line: str, code: int
) -> None:
    def break_off_second(config: RunConfig) -> RunResult:
        if len(bench.backends[0].ran) == 2:
            raise end
        return measured(config)

    bench.behave = break_off_second
    result = bench.run()
    assert (result.stderr, result.exit_code) == (f"paxoscope: {line}\n", code)
    assert not bench.backends[0].is_open
    assert len(json.loads(bench.file.read_text())) == 1


def test_a_folder_instead_of_a_file_is_refused_before_anything_runs(
    bench: Bench, tmp_path: Path
) -> None:
    result = bench.run("--json", str(tmp_path))
    line = f"paxoscope: Invalid value for '--json': file '{tmp_path}' is a directory.\n"
    assert (result.stderr, result.exit_code, bench.backends) == (line, 2, [])


@pytest.mark.parametrize(
    ("options", "line"),
    [
        (["--seconds", "0"], "duration_s = 0.0: must be a number from 0.1 to 86,400"),
        (["--clients", "0"], "clients = 0: must be a whole number from 1 to 4,194,304"),
        (["--replicas", "4"], "replicas = 4: must be odd (1, 3, 5, 7, ...)"),
        (["--set", "window=0"], "window = 0: must be a whole number from 1 to 65,536"),
    ],
)
def test_an_invalid_option_is_refused(bench: Bench, options: list[str], line: str) -> None:
    result = bench.run(*options)
    assert (result.stderr, result.exit_code) == (f"paxoscope: bench: {line}\n", 2)
