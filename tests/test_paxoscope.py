"""`import paxoscope`: runs suites, tests protocols and reads results, from any program.

It finds its packages beside others of the same names, or names the others.
"""

import os
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import paxoscope
from actors.checker.scenarios import Case
from experiments.cli.check import Findings, replay_command
from experiments.errors import EXIT_INTERRUPTED, EXIT_USAGE
from tests.dashboards.report.test_suite_report import write_results
from tests.dashboards.result_set import runs_of

COMMAND = f"{sysconfig.get_path('scripts')}/paxoscope"

PROGRAM = """
import paxoscope
from experiments.suite.run_config import RunConfig
from experiments.runner.simulated_backend import run_parallel

run = RunConfig(clients=10, network_delay_ms=1, warmup_s=0.1, duration_s=0.2)
print([each.outcome for each in run_parallel([run])])
"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a folder with a user's package and module that are named like those of Paxoscope."""
    (tmp_path / "experiments").mkdir()
    (tmp_path / "experiments" / "__init__.py").touch()
    (tmp_path / "experiments" / "mine.py").touch()
    (tmp_path / "actors.py").touch()
    return tmp_path


def run(folder: Path, program: str) -> subprocess.CompletedProcess[str]:
    """Run a program like a notebook does: Python searches the current folder first."""
    command = [sys.executable, "-c", program]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


def test_runs_work_beside_packages_of_the_same_names_in_new_processes_too(folder: Path) -> None:
    ended = run(folder, PROGRAM)
    assert ended.stdout == "['ok']\n", ended.stderr


@pytest.mark.parametrize("command", [COMMAND, f"{sys.executable} -m paxoscope"])
def test_the_command_works_beside_packages_of_the_same_names(folder: Path, command: str) -> None:
    settings = (
        "--set protocol=jpaxos --set clients=10 --set backend=simulation --set duration_s=0.2"
    )
    case = ("--set", "case=100 Mbit/s hosts", "--no-report")
    ended = subprocess.run(
        [*command.split(), "run", "demo", *settings.split(), *case],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(folder)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stderr
    assert list(paxoscope.runs(folder / "results" / "demo")["outcome"]) == ["ok"]


@pytest.mark.parametrize(
    ("program", "other"),
    [
        ("import experiments, paxoscope", "experiments"),
        ("import actors, paxoscope", "actors.py"),
        ("import paxoscope; from experiments import mine", "experiments"),
        ("import paxoscope; import actors.mine", "actors.py"),
    ],
)
def test_a_program_that_imports_both_learns_what_to_rename(
    folder: Path, program: str, other: str
) -> None:
    error = run(folder, program).stderr.splitlines()[-1]
    reason = "has the name of a package of Paxoscope. Rename it to use both."
    assert error == f"ImportError: {folder / other} {reason}"


def test_the_tables_of_a_result_folder_are_read_by_its_name(tmp_path: Path) -> None:
    runs = runs_of(clients=(10,), repeats=1)
    write_results(tmp_path, runs)
    assert list(paxoscope.runs(str(tmp_path))["run_id"]) == list(runs["run_id"])
    with pytest.raises(ValueError, match="no results here"):
        paxoscope.runs(tmp_path / "nothing")
    with pytest.raises(ValueError, match="no table 'runs': there are timeline, latency"):
        paxoscope.measurements(tmp_path, "runs")  # type: ignore[arg-type]


# --- Running suites -----------------------------------------------------------------------------

SUITE = """
[base]
backend = "simulation"
network_delay_ms = 1
warmup_s = 0.1
duration_s = 0.2
[axes]
protocol = ["jpaxos", "spaxos"]
[cases]
near = {}
far = { network_delay_ms = 5 }
"""


@pytest.fixture
def suite(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the path of a small suite in the current folder."""
    monkeypatch.chdir(tmp_path)
    Path("small.toml").write_text(SUITE, encoding="utf-8")
    return Path("small.toml")


def test_the_results_are_those_of_the_call_and_finished_runs_are_not_repeated(suite: Path) -> None:
    both = paxoscope.run(suite, clients=np.array([5, 10]), case="near")
    assert sorted(both.runs["clients"]) == [5, 5, 10, 10]
    one = paxoscope.run(suite, clients=range(10, 11), case="near", protocol="S-Paxos")
    assert one.runs["run_id"].item() in {*both.runs["run_id"]}
    assert one.runs["started_at"].item() in {*both.runs["started_at"]}
    assert len(paxoscope.load("results/small").runs) == 4


def test_cases_that_the_settings_make_impossible_are_left_out(
    suite: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    """Virtual time needs a delay."""
    suite.write_text(SUITE.replace("near = {}", "near = { network_delay_ms = 0 }"))
    with pytest.raises(ValueError, match="case 'near': backend = 'simulation'"):
        paxoscope.run(suite)  # The file itself is wrong.
    suite.write_text(suite.read_text().replace('backend = "simulation"', ""))
    results = paxoscope.run(suite, backend="simulation", protocol="jpaxos")
    assert results.runs["case"].item() == "far"
    assert "left out: small.toml: case 'near': backend = 'simulation'" in capfd.readouterr().err


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({"clients": None}, "clients = None: must be a text, a number, or a list of these"),
        ({"clients": [0]}, "small.toml: clients = 0: must be a whole number from 1 to"),
        ({"client": 5}, "'client': no such setting; did you mean clients"),
        ({"backend": "ray", "replicas": 4}, "replicas = 4: must be odd"),
        ({"parallel": -1}, "parallel = -1: must be a whole number from 1"),
    ],
)
def test_an_invalid_setting_is_refused_with_what_would_be_right(
    suite: Path, settings: dict[str, object], reason: str
) -> None:
    with pytest.raises(ValueError, match=reason) as refused:
        paxoscope.run(suite, **settings)  # type: ignore[arg-type] # `out` is not among them.
    assert len(str(refused.value).splitlines()) == 1
    assert not Path("results").exists()


STOPPED = """
import os, signal, paxoscope
from experiments.runner.progress_display import ProgressDisplay

ProgressDisplay.finished = lambda *_: os.kill(os.getpid(), signal.SIGINT)
paxoscope.run("small.toml", clients=[5], parallel=1)
"""


def test_an_interrupted_program_keeps_finished_runs_and_shows_how_to_resume(suite: Path) -> None:
    """The program has no guard against being imported by the worker processes."""
    Path("program.py").write_text(STOPPED, encoding="utf-8")
    ended = subprocess.run(
        [sys.executable, "program.py"], capture_output=True, text=True, check=False
    )
    hint = (
        "1 of 4 runs are saved; resume with: paxoscope.run('small.toml', clients=[5], parallel=1)"
    )
    assert ended.stderr.splitlines()[-1] == f"{Path.cwd()}/program.py:6: {hint}"
    assert ended.returncode == EXIT_INTERRUPTED
    assert len(paxoscope.runs("results/small")) == 1


def test_a_program_ends_with_one_line_if_it_does_not_catch_an_invalid_setting(suite: Path) -> None:
    ended = run(suite.parent, "import paxoscope\npaxoscope.run('small.toml', client=5)")
    reason = "small.toml: 'client': no such setting; did you mean clients?"
    assert (ended.stderr, ended.returncode) == (f"<string>:2: {reason}\n", EXIT_USAGE)
    ended = run(suite.parent, "import paxoscope\nint('x')")
    assert ended.stderr.startswith("Traceback"), "errors of others stay as they are"


# --- Testing protocols --------------------------------------------------------------------------


def test_an_own_protocol_is_tested_by_its_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    own = "from actors.protocols.jpaxos.replica import PROTOCOL"
    for name in ("my_jpaxos.py", "protocols/mine.py"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(own, encoding="utf-8")
        found = paxoscope.check(name, seeds=range(2), replicas=[3], faults="none")
        assert str(found) == "2 cases, no failure"
    found = paxoscope.check(Path("my_jpaxos.py"), seeds=7, replicas=3, faults="none")
    assert str(found) == "1 case, no failure"


def test_failures_come_with_the_command_that_replays_them() -> None:
    case = Case(7, "spaxos", 3, "network")
    found = Findings(20, failures={case: ["agreement: two values", "liveness: no reply"]})
    assert str(found).splitlines() == [
        "20 cases, 1 failure",
        "spaxos n = 3 faults network seed 7: agreement: two values",
        f"  replay: {replay_command(case)}",
    ]


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"replicas": [4]}, "^replicas 4: must be odd"),
        ({"faults": "rain"}, "^faults rain: must be one of"),
        ({"seeds": [-1]}, "^seeds: -1: must be from 0 to"),
        ({"seeds": "1..9"}, "^seeds: '1': must be a whole number, or several in a list"),
        ({"seeds": []}, "^seeds: must be at least one"),
    ],
)
def test_invalid_options_of_a_check_are_refused(options: dict[str, Any], reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        paxoscope.check("spaxos", **options)
