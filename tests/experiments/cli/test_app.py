import os
import re
import resource
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
import typer
from typer.testing import CliRunner, Result

from experiments import __version__
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.cli.app import app
from experiments.errors import ConnectionFailed, RunFailed
from experiments.metrics.run_result import RunResult
from experiments.runner.events import RunEvent
from experiments.schema.columns import described_tables
from experiments.storage import store
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec, Suite, built_in_suites
from experiments.suite.run_config import DECLARED, KINDS, RunConfig
from experiments.text import result_table
from tests.support.fake_backend import FakeBackend, measured

SUITE = """
repeats = 1
[base]
soft_quota_cores = 0
warmup_s = 0.2
duration_s = 0.5
[axes]
protocol = ["jpaxos", "spaxos"]
clients = [1, 1000]
"""


class Bench:
    """A suite of four runs, a folder for its results, and a backend to run it on."""

    def __init__(self, folder: Path) -> None:
        self.suite = folder / "x.toml"
        self.suite.write_text(SUITE)
        self.out = folder / "out"
        self.behave: Callable[[RunConfig], RunResult] = measured
        self.backends: list[FakeBackend] = []
        self.addresses: list[str | None] = []

    def make_backend(self, address: str | None, *_: object, **__: object) -> FakeBackend:
        self.addresses.append(address)
        self.backends.append(FakeBackend(self.behave))
        return self.backends[-1]

    def run(self, *options: str) -> Result:
        return _invoke("run", str(self.suite), "--out", str(self.out), "--no-report", *options)


@pytest.fixture
def bench(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Bench:
    bench = Bench(tmp_path)
    live = ModuleType("experiments.runner.on_ray.ray_backend")
    live.RayBackend = bench.make_backend  # type: ignore[attr-defined] # Stands in for the real one.
    monkeypatch.setitem(sys.modules, "experiments.runner.on_ray.ray_backend", live)
    monkeypatch.setattr("ray.is_initialized", lambda: False)  # Other tests leave a connection.
    return bench


def _invoke(*arguments: str) -> Result:
    return CliRunner(env={"COLUMNS": "200"}).invoke(app, list(arguments))


def _assert_usage_error(result: Result, line: str) -> None:
    assert (result.stderr, result.stdout, result.exit_code) == (f"paxoscope: {line}\n", "", 2)


@pytest.mark.system
def test_a_sweep_ends_with_a_table_of_its_points(bench: Bench) -> None:
    result = bench.run()
    assert result.exit_code == 0
    *_, table = result.stdout.rpartition("\N{BOX DRAWINGS LIGHT HORIZONTAL}")
    rows = [line.replace("\N{GREATER-THAN OR EQUAL TO}", "").split() for line in table.splitlines()]
    assert [(*row[:2], row[2].rstrip("\N{DAGGER}")) for row in rows if "JPaxos" in row[1:2]] == [
        ("1", "JPaxos", "70.0"),
        ("1,000", "JPaxos", "70,000"),
    ]
    assert "--set duration_s=" in result.stdout


@pytest.mark.long
def test_without_a_terminal_every_run_prints_one_plain_line(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("experiments.runner.suite_run.slowness", lambda: 1.0)
    lines = [line for line in bench.run().stdout.splitlines() if not line.endswith(" left")]
    assert lines[0] == "x: 4 runs, about 13 s, on this machine"
    assert [line.split("]")[0] for line in lines[1:5]] == ["[1/4", "[2/4", "[3/4", "[4/4"]
    assert (
        "protocol=jpaxos clients=1,000: 70,000 req/s, p50 8.13 ms, p99 8.13 ms, "
        "CPU 21.4 µs/req, bottleneck: none (not saturated), safe"
    ) in {line.split("] ")[1] for line in lines[1:5]}


@pytest.mark.system
def test_overrides_and_address_reach_the_runs(bench: Bench) -> None:
    bench.run("--set", "clients=7", "--set", "protocol=spaxos", "--address", "head:6379")
    assert [(config.protocol, config.clients) for config in bench.backends[0].ran] == [
        ("spaxos", 7)
    ]
    assert bench.addresses == ["head:6379"]


@pytest.mark.long
def test_a_precision_may_be_written_with_its_unit(bench: Bench) -> None:
    assert bench.run("--precision", "5%").exit_code == 0
    assert {*store.read_runs(bench.out)["precision"]} == {5.0}


@pytest.mark.long
def test_results_go_to_a_folder_named_after_the_suite(
    bench: Bench, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    assert _invoke("run", str(bench.suite), "--no-report").exit_code == 0
    assert len(store.read_runs(tmp_path / "results" / "x")) == 4


@pytest.mark.long
def test_a_finished_sweep_starts_no_backend(bench: Bench) -> None:
    bench.run()
    result = bench.run()
    assert result.exit_code == 0
    assert "x: all runs are finished" in result.stdout
    assert len(bench.backends) == 1


@pytest.mark.system
def test_a_failed_run_is_reported_and_makes_the_sweep_fail(bench: Bench) -> None:
    def fail(config: RunConfig) -> RunResult:
        if config.clients == 1:
            raise RunFailed("no quorum")
        return measured(config)

    bench.behave = fail
    result = bench.run()
    assert result.exit_code == 1
    assert result.stdout.count("no quorum") == 2 + 1, "in each line, and in the warning"
    assert len(store.read_runs(bench.out)) == 4


@pytest.mark.system
def test_a_sweep_fails_if_a_trace_changes_meanwhile_and_can_be_retried(
    bench: Bench, tmp_path: Path
) -> None:
    trace = tmp_path / "trace.csv"
    trace.write_text("operation,key,size\nput,a,8\n")
    options = ("--set", "service=kv", "--set", f"kv_trace={trace}")

    def edit(config: RunConfig) -> RunResult:
        trace.write_text("operation,key,size\nput,b,16\n")
        return measured(config)

    bench.behave = edit
    result = bench.run(*options)
    assert result.exit_code == 1
    assert result.stdout.count("failed: your protocol, service or trace has changed") == 4
    assert bench.run(*options).exit_code == 0
    assert bench.run(*options, "--set", "repeats=3").exit_code == 0
    points = aggregate_repeats(store.read_runs(bench.out))
    assert points["repeats"].tolist() == [3] * 4


@pytest.mark.system
def test_an_unsafe_run_is_reported_and_fails_later_sweeps_too(bench: Bench) -> None:
    bench.behave = lambda config: measured(config, safety="request 5 was executed twice")
    result = bench.run()
    assert result.exit_code == 1
    assert result.stdout.count("request 5 was executed twice") == 4 + 1
    assert bench.run().exit_code == 1


def test_a_backend_that_cannot_start_is_reported_in_one_line(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(backend: FakeBackend) -> FakeBackend:
        raise RunFailed("no cluster at head:6379")

    monkeypatch.setattr(FakeBackend, "__enter__", refuse)
    result = bench.run()
    assert re.fullmatch("paxoscope: .*no cluster at head:6379\n", result.stderr)
    assert result.exit_code == 1


@pytest.mark.long
@pytest.mark.parametrize(
    ("number", "word", "code"),
    [(signal.SIGINT, "interrupted", 130), (signal.SIGTERM, "terminated", 143)],
)
def test_an_interrupted_sweep_prints_how_to_resume(
    bench: Bench,
    monkeypatch: pytest.MonkeyPatch,
    number: signal.Signals,
    word: str,
    code: int,
) -> None:
    """This holds for every backend, also for one that does not handle signals."""

    def interrupt_third(config: RunConfig) -> RunResult:
        if len(bench.backends[0].ran) == 3:
            signal.raise_signal(number)
        return measured(config)

    monkeypatch.setattr(sys, "argv", ["paxoscope", "run", "x.toml", "--set", "clients=[1, 9]"])
    bench.behave = interrupt_third
    result = bench.run()
    assert result.stderr == (
        f"paxoscope: {word}; 2 of 4 runs are saved; "
        "resume with: paxoscope run x.toml --set 'clients=[1, 9]'\n"
    )
    assert result.exit_code == code
    assert not bench.backends[0].is_open
    bench.behave = measured
    assert bench.run().exit_code == 0
    assert len(bench.backends[1].ran) == 2


def test_a_sweep_that_loses_its_cluster_prints_how_to_resume(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    def lose_third(runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        yield from FakeBackend.run_all(bench.backends[0], islice(runs, 2))
        raise ConnectionFailed("Ray has stopped answering")

    monkeypatch.setattr(sys, "argv", ["paxoscope", "run", "x.toml", "--address", "head:6379"])
    make = bench.make_backend

    def make_lossy(address: str | None, *_: object, **__: object) -> FakeBackend:
        backend = make(address)
        monkeypatch.setattr(backend, "run_all", lose_third, raising=False)
        return backend

    monkeypatch.setattr(
        sys.modules["experiments.runner.on_ray.ray_backend"], "RayBackend", make_lossy
    )
    result = bench.run()
    assert result.stderr == (
        "paxoscope: Ray has stopped answering; 2 of 4 runs are saved; "
        "resume with: paxoscope run x.toml --address head:6379\n"
    )
    assert result.exit_code == 1


@pytest.mark.system
def test_the_report_is_written_and_its_path_printed(bench: Bench) -> None:
    result = _invoke("run", str(bench.suite), "--out", str(bench.out))
    answer, path = result.stdout.splitlines()[-2:]
    assert "on Ray" in result.stdout
    assert "inconclusive" in answer, "single runs on Ray cannot show a tie"
    assert path == f"report: {bench.out / 'report.html'}"
    again = _invoke("report", str(bench.out))
    assert again.stdout == f"report: {bench.out / 'report.html'}\n"


@pytest.mark.long
def test_the_terminal_and_the_report_have_the_same_answer(bench: Bench) -> None:
    """Runs with other settings than the last ones may be needed for a comparison."""
    for protocols in ("[jpaxos, spaxos]", "raft"):
        options = "--out", str(bench.out), "--set=repeats=3", "--set", f"protocol={protocols}"
        result = _invoke("run", str(bench.suite), *options)
        sentence = result.stdout.splitlines()[-2]
        assert "JPaxos" in sentence
        html = (bench.out / "report.html").read_text()
        assert sentence in re.sub("<[^>]*>", "", html)


def test_an_invalid_suite_is_reported_before_anything_is_created(bench: Bench) -> None:
    bench.suite.write_text("[axes]\nreplicas = [3, 4]")
    line = f"{bench.suite}: replicas = 4: must be odd (1, 3, 5, 7, ...)"
    _assert_usage_error(bench.run(), line)
    assert not bench.out.exists()
    assert bench.backends == []


def test_an_invalid_override_is_reported(bench: Bench) -> None:
    line = f"{bench.suite}: clients = 0: must be a whole number from 1 to 4,194,304"
    _assert_usage_error(bench.run("--set", "clients=0"), line)


def test_invalid_toml_is_reported_with_its_line(bench: Bench) -> None:
    bench.suite.write_text("[base]\nclients = = 3\n")
    line = f"{bench.suite}: not valid TOML: Invalid value (at line 2, column 11); text needs quotes"
    _assert_usage_error(bench.run(), line)


def test_a_missing_suite_is_reported(tmp_path: Path) -> None:
    path = tmp_path / "y.toml"
    line = f"{path}: no such suite or file; `paxoscope list` shows the built-in suites"
    _assert_usage_error(_invoke("run", str(path)), line)


def test_a_folder_given_as_a_suite_is_reported(tmp_path: Path) -> None:
    _assert_usage_error(_invoke("run", str(tmp_path)), f"{tmp_path}: Is a directory")


def test_a_folder_that_cannot_be_written_is_reported(bench: Bench) -> None:
    bench.out.touch()
    _assert_usage_error(bench.run(), f"{bench.out}: is a file, not a folder")


def test_a_folder_in_use_is_reported(bench: Bench) -> None:
    with ResultsWriter(bench.out, Suite(name="x")):
        _assert_usage_error(bench.run(), f"{bench.out}: another sweep is writing here")


class Interrupted:
    """A backend whose second run has a side effect before its result is saved."""

    def __init__(self, effect: Callable[[], object]) -> None:
        self._effect = effect
        self._ended = 0

    def __call__(self, config: RunConfig) -> RunResult:
        self._ended += 1
        if self._ended == 2:
            self._effect()
        return measured(config)


@pytest.mark.long
def test_a_full_disk_ends_a_sweep_with_what_is_saved_and_how_to_resume(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Files cannot grow beyond a limit here. A full disk gives the same kind of error."""
    unlimited = resource.getrlimit(resource.RLIMIT_FSIZE)
    bench.behave = Interrupted(
        lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1000, unlimited[1]))
    )
    monkeypatch.setattr(sys, "argv", ["paxoscope", "run", "x.toml"])
    try:
        result = bench.run()
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, unlimited)
    assert result.exit_code == 2
    (table,) = re.findall(r"^paxoscope: (.*): File too large; ", result.stderr)
    assert Path(table).parent.parent == bench.out
    assert Path(table).suffix == ".parquet"
    assert result.stderr.endswith("; 1 of 4 runs are saved; resume with: paxoscope run x.toml\n")
    assert len(store.read_runs(bench.out)) == 1
    assert bench.run().exit_code == 0
    assert len(bench.backends[-1].ran) == 3


def test_a_folder_that_is_removed_during_a_sweep_is_reported(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    bench.behave = Interrupted(lambda: shutil.rmtree(bench.out))
    monkeypatch.setattr(sys, "argv", ["paxoscope", "run", "x.toml"])
    result = bench.run()
    assert result.exit_code == 2
    assert result.stderr.startswith(f"paxoscope: {bench.out}/timeline/")
    assert result.stderr.endswith(
        ".parquet: No such file or directory; "
        "no run is saved; start again with: paxoscope run x.toml\n"
    )


@pytest.mark.long
def test_a_sweep_of_very_many_points_prints_only_the_first_rows(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(result_table, "ROWS_MAX", 3)
    result = bench.run()
    assert result.exit_code == 0
    table = result.stdout.rpartition("─")[2]
    assert (table.count("JPaxos  "), table.count("S-Paxos  ")) == (2, 1)
    assert "1 more row" in table


def test_a_report_on_a_folder_without_results_is_refused(tmp_path: Path) -> None:
    line = f"{tmp_path}: no results here (no runs.parquet)"
    _assert_usage_error(_invoke("report", str(tmp_path)), line)


@pytest.mark.long
def test_the_table_of_runs_names_its_folder(bench: Bench) -> None:
    bench.run()
    table = str(bench.out / "runs.parquet")
    assert _invoke("report", table).stdout == f"report: {bench.out}/report.html\n"
    assert _invoke("compare", table, table).exit_code == 0


@pytest.mark.parametrize("command", ["run", "report", "compare"])
@pytest.mark.long
def test_damaged_results_are_reported(bench: Bench, command: str) -> None:
    bench.run()
    path = bench.out / "runs.parquet"
    content = path.read_bytes()
    path.write_bytes(content.replace(b"commit", b"commi\xff"))
    out = str(bench.out)
    result = {
        "run": bench.run,
        "report": lambda: _invoke("report", out),
        "compare": lambda: _invoke("compare", out, out),
    }[command]()
    reason = "damaged; restore it, or run the suite into a new folder"
    _assert_usage_error(result, f"{path}: cannot be read: {reason}")


@pytest.mark.long
def test_a_report_is_not_written_through_a_link(bench: Bench, tmp_path: Path) -> None:
    bench.run()
    (tmp_path / "thesis").write_text("not theirs")
    (bench.out / "report.html").symlink_to(tmp_path / "thesis")
    refused = _invoke("report", str(bench.out))
    assert refused.exit_code == 2
    assert "report.html" in refused.stderr
    assert (tmp_path / "thesis").read_text() == "not theirs"


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["run"], "Missing argument 'suite'."),
        (["runn"], "No such command 'runn'. Did you mean 'run'?"),
        (["report", "--nothing"], "No such option: --nothing"),
        (
            ["run", "demo", "--clients", "5"],
            "No such option: --clients; to change a setting, write --set KEY=VALUE",
        ),
        (["report"], "Missing argument 'DIR'."),
        (
            ["tune", "tuning", "--p99-ms", "0"],
            "Invalid value for '--p99-ms': must be a number from 0.001 ms",
        ),
        (
            ["reproduce", "--precision", "five"],
            "Invalid value for '--precision': precision = 'five': must be a percentage from 0 to "
            "100",
        ),
    ],
)
def test_an_invalid_command_line_is_reported_in_one_line(arguments: list[str], line: str) -> None:
    _assert_usage_error(_invoke(*arguments), line)


@pytest.mark.parametrize(("no_color", "is_red"), [("", True), ("1", False)])
def test_errors_are_red_unless_the_user_wants_no_colours(no_color: str, is_red: bool) -> None:
    environment = {"FORCE_COLOR": "1", "TERM": "xterm", "NO_COLOR": no_color}
    result = CliRunner(env=environment).invoke(app, ["runn"])
    assert ("\x1b[31m" in result.stderr) == is_red


@pytest.mark.system
def test_the_list_shows_suites_protocols_and_services() -> None:
    short, listed = _invoke("list"), _invoke("list", "--all")
    assert listed.exit_code == short.exit_code == 0
    assert len(short.stdout.splitlines()) < 30
    assert all(f" {name} " in listed.stdout for name in built_in_suites())
    assert "demo" in listed.stdout
    assert re.search(r"\bspaxos +S-Paxos", listed.stdout)
    assert re.search(r"\bkv +key-value store", listed.stdout)


def test_the_list_of_settings_has_each_default_meaning_and_range() -> None:
    listed = " ".join(_invoke("list", "settings").stdout.split())
    assert all(f"{key} = " in listed for key in KINDS)
    assert f" window = 2 {DECLARED['window'].description} a whole number from 1 to 65,536" in listed


def test_the_list_of_columns_has_each_unit_and_meaning() -> None:
    listed = " ".join(_invoke("list", "columns").stdout.split())
    for table in described_tables().values():
        for names, column in table.columns.items():
            assert (f"{names} ({column.unit}" if column.unit else names) in listed
            assert " ".join(column.meaning.split()) in listed


@pytest.mark.parametrize("argument", ["list", "--help"])
def test_the_first_steps_come_first(argument: str) -> None:
    named = re.findall(
        r"^\W*(?:paxoscope )?([a-z]+)(?: intro)?  ", _invoke(argument).stdout, re.MULTILINE
    )
    first = [name for name in named if name not in ("version", "help")][:7]
    assert first == ["reproduce", "run", "dashboard", "submit", "advise", "playground", "check"]


@pytest.mark.parametrize(
    ("arguments", "commands"),
    [
        ([], ["run", "list", "report"]),
        (["--help"], ["run", "list", "report"]),
        (["testbed"], ["up", "run", "list", "down"]),
    ],
)
def test_help_names_the_commands(arguments: list[str], commands: list[str]) -> None:
    shown = _invoke(*arguments)
    assert shown.exit_code == 0
    assert all(re.search(rf"^\W+{command} ", shown.stdout, re.MULTILINE) for command in commands)


@pytest.mark.long
def test_the_help_shows_no_type_after_a_flag() -> None:
    root: Any = typer.main.get_command(app)
    beds = [["testbed", name] for name in root.commands["testbed"].commands]
    for words in [[], *([name] for name in root.commands), *beds]:
        shown = _invoke(*words, "--help").stdout
        assert "--help" in shown
        assert "<bool>" not in shown, words


def test_the_version_is_shown() -> None:
    shown = _invoke("--version")
    assert (shown.exit_code, shown.stdout) == (0, f"paxoscope {__version__}\n")


@pytest.mark.system
@pytest.mark.parametrize("argument", ["--help", "list"])
def test_help_and_list_do_not_import_slow_modules(argument: str) -> None:
    program = (
        "import sys; from experiments.cli.app import app\n"
        "try: app([sys.argv[1]])\n"
        "except SystemExit: pass\n"
        "assert not {'pandas', 'plotly', 'ray'} & set(sys.modules)"
    )
    subprocess.run([sys.executable, "-c", program, argument], check=True, capture_output=True)


SIGNAL_AT_IMPORT = """
import os, runpy, sys

class Signal:
    def find_spec(self, name, *_):
        if name == {module!r}:
            os.kill(os.getpid(), {number:d})

sys.meta_path.insert(0, Signal())
sys.argv = ["paxoscope", "run", "no-such-suite"]
runpy.run_module("experiments", run_name="__main__")
"""


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("module", "number", "code", "word"),
    [  # The command line handles signals once it is imported, `main` before.
        ("experiments.cli.app", signal.SIGINT, 130, "interrupted"),
        ("typer", signal.SIGTERM, 143, "terminated"),
        ("experiments.cli.run", signal.SIGINT, 130, "interrupted"),
        ("pandas", signal.SIGTERM, 143, "terminated"),
    ],
)
def test_a_signal_during_imports_ends_the_command_without_a_stack_trace(
    module: str, number: signal.Signals, code: int, word: str
) -> None:
    program = SIGNAL_AT_IMPORT.format(module=module, number=number)
    ended = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=False
    )
    assert (ended.returncode, ended.stdout) == (code, "")
    assert ended.stderr in {"", f"paxoscope: {word}\n"}


@pytest.mark.system
@pytest.mark.sampled(every=2, first=1)
@pytest.mark.parametrize("how", [["-O"], []])
def test_python_without_assertions_is_refused(how: list[str]) -> None:
    """Assertions check invariants. Without them, a wrong run might look valid."""
    environment = os.environ | ({} if how else {"PYTHONOPTIMIZE": "1"})
    command = [sys.executable, *how, "-m", "experiments", "list"]
    ended = subprocess.run(command, env=environment, check=False, capture_output=True, text=True)
    line = "paxoscope: needs Python's assertions: run it without -O and PYTHONOPTIMIZE"
    assert (ended.stderr, ended.stdout, ended.returncode) == (f"{line}\n", "", 2)
