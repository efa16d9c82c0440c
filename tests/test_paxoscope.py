"""`import paxoscope`: runs suites, tests protocols and reads results, from any program.

It finds its packages beside others of the same names, or reports the conflict.
"""

import ast
import inspect
import os
import subprocess
import sys
import sysconfig
from importlib import import_module
from pathlib import Path
from typing import Any, get_type_hints

import numpy as np
import pandas as pd
import pytest

import paxoscope
import paxoscope.protocol
from experiments import errors
from experiments.errors import EXIT_INTERRUPTED, EXIT_USAGE
from tests.support.own_protocols import example
from tests.support.results.folders import write_results
from tests.support.results.result_set import failed, runs_of

COMMAND = f"{sysconfig.get_path('scripts')}/paxoscope"

PROGRAM = """
import paxoscope
from experiments.suite.run_config import RunConfig
from experiments.runner.simulated.simulated_backend import run_parallel

run = RunConfig(clients=10, network_delay_ms=1, warmup_s=0.1, duration_s=0.2)
print([each.outcome for each in run_parallel([run])])
"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a folder with a user's package and module that are named like Paxoscope's."""
    (tmp_path / "experiments").mkdir()
    (tmp_path / "experiments" / "__init__.py").touch()
    (tmp_path / "experiments" / "mine.py").touch()
    (tmp_path / "actors.py").touch()
    return tmp_path


def run(folder: Path, program: str) -> subprocess.CompletedProcess[str]:
    """Run a program like a notebook does: Python searches the current folder first."""
    command = [sys.executable, "-c", program]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


@pytest.mark.long
def test_runs_work_beside_packages_of_the_same_names_in_new_processes_too(folder: Path) -> None:
    ended = run(folder, PROGRAM)
    assert ended.stdout == "['ok']\n", ended.stderr


@pytest.mark.system
@pytest.mark.parametrize("command", [COMMAND, f"{sys.executable} -m paxoscope"])
@pytest.mark.sampled(every=2, first=1)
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
def test_a_program_that_imports_both_is_told_what_to_rename(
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


def test_a_single_run_id_needs_no_list() -> None:
    folder = Path(__file__).with_name("released") / "results-68e0449e"
    run_id = paxoscope.runs(folder)["run_id"].iloc[0]
    assert {*paxoscope.measurements(folder, "timeline", run_id)["run_id"]} == {run_id}


# --- Names and types ----------------------------------------------------------------------------


def test_all_public_names_exist_and_the_types_of_functions_are_known_at_run_time() -> None:
    assert {*paxoscope.__all__} <= {*dir(paxoscope)}
    for name in paxoscope.__all__:
        if inspect.isfunction(found := getattr(paxoscope, name)):
            assert "return" in get_type_hints(found)
    assert get_type_hints(paxoscope.run)["return"] is paxoscope.Results
    assert not hasattr(paxoscope, "lode")


def test_type_checkers_see_the_names_that_programs_get() -> None:
    tree = ast.parse(inspect.getsource(paxoscope))
    imports = next(each for each in tree.body if isinstance(each, ast.If)).body
    typed = {
        name.asname: getattr(import_module(each.module), name.name)
        for each in imports
        for name in each.names
    }
    assert typed == {name: getattr(paxoscope, name) for name in paxoscope.__all__}


def test_every_error_that_a_program_may_catch_is_exported() -> None:
    exported = [getattr(paxoscope, name) for name in paxoscope.__all__]
    kinds = errors.OneLine.__subclasses__()
    for kind in kinds:
        kinds += kind.__subclasses__()
    # Ray derives a class of its own from each error that an actor has raised in an earlier test.
    own_kinds = [kind for kind in kinds if not kind.__module__.startswith("ray.")]
    assert [kind for kind in own_kinds if kind not in exported] == []


@pytest.mark.parametrize(
    ("statement", "unwanted"),
    [
        ("import paxoscope", "numpy rich typer pandas plotly ray"),
        ("import paxoscope.protocol", "rich typer pandas plotly ray"),
        ("from paxoscope import check, runs", "typer plotly ray"),
        ("from paxoscope import run", "typer ray"),
    ],
)
@pytest.mark.sampled(every=4)
def test_an_import_loads_no_slow_package_that_it_does_not_need(
    tmp_path: Path, statement: str, unwanted: str
) -> None:
    loaded = run(tmp_path, f"import sys; {statement}; print(*sys.modules)").stdout.split()
    assert "paxoscope" in loaded
    assert not {*loaded} & {*unwanted.split()}


# --- Stored results -----------------------------------------------------------------------------


@pytest.mark.long
def test_results_keep_their_folder_when_the_working_directory_changes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for place in ("here", "there"):
        (tmp_path / place / "out").mkdir(parents=True)
        write_results(tmp_path / place / "out", runs_of(clients=(10,), repeats=1))
    monkeypatch.chdir(tmp_path / "here")
    results = paxoscope.load("out")
    monkeypatch.chdir(tmp_path / "there")
    results.report()
    assert [*tmp_path.rglob("report.html")] == [tmp_path / "here" / "out" / "report.html"]


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("wrong", [{"outcome": "no quorum"}, {"safety": "two values"}])
def test_results_with_a_failed_or_unsafe_run_are_false(
    tmp_path: Path, wrong: dict[str, str]
) -> None:
    runs = runs_of(clients=(10,), repeats=1)
    assert paxoscope.Results(tmp_path, runs)
    assert not paxoscope.Results(tmp_path, runs, is_complete=False)
    results = paxoscope.Results(tmp_path, failed(runs, 0, **wrong))
    assert not results
    assert results.failures["run_id"].item() == runs["run_id"][0]
    assert "1 failed" in repr(results)


@pytest.mark.system
def test_a_comparison_is_false_if_the_second_results_are_worse(tmp_path: Path) -> None:
    runs = runs_of(("jpaxos",), clients=(10,))
    write_results(tmp_path, runs)
    slower = paxoscope.Results(tmp_path, runs.assign(throughput_rps=runs["throughput_rps"] / 2))
    assert paxoscope.compare(slower, tmp_path)
    assert paxoscope.compare(tmp_path, slower, threshold=60)
    compared = paxoscope.compare(tmp_path, slower)
    assert not compared
    assert compared.regressions["throughput_rps_change"].item() == pytest.approx(-0.5)
    assert "worse: protocol=jpaxos" in repr(compared)
    with pytest.raises(paxoscope.ArgumentError, match=r"^threshold = -1: "):
        paxoscope.compare(tmp_path, slower, threshold=-1)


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


@pytest.mark.long
def test_new_resumed_and_loaded_results_follow_the_order_and_measure_of_the_suite(
    suite: Path,
) -> None:
    suite.write_text(f'measure = "bytes_per_request"\n{SUITE}')
    settings = {"protocol": ["spaxos", "jpaxos"], "clients": 2, "parallel": 1}
    new, resumed = (paxoscope.run(suite, **settings) for _ in range(2))
    loaded = paxoscope.load(new.folder)
    for results in (new, resumed):
        pd.testing.assert_frame_equal(results.runs, loaded.runs)
        pd.testing.assert_frame_equal(results.table(), loaded.table())
    for table in (new.table(), new.with_baseline(resumed).table()):
        assert table.loc[0, ["case", "protocol"]].tolist() == ["near", "spaxos"]
        first, second = table["bytes_per_request"][:2]
        assert table["vs_protocol"][1] == pytest.approx(second / first)


@pytest.mark.long
def test_results_match_the_call_and_finished_runs_are_not_repeated(suite: Path) -> None:
    both = paxoscope.run(suite, clients=np.linspace(5, 10, 2), case="near")
    assert both
    assert sorted(both.runs["clients"]) == [5, 5, 10, 10]
    one = paxoscope.run(suite, clients=range(10, 11), case="near", protocol="S-Paxos")
    assert one.runs["run_id"].item() in {*both.runs["run_id"]}
    assert one.runs["started_at"].item() in {*both.runs["started_at"]}
    assert len(paxoscope.load("results/small").runs) == 4


@pytest.mark.long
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
        ({"clients": 1.5}, "clients = 1.5: must be a whole number"),
        ({"case": []}, r"case = \[\]: .*at least one"),
        ({"client": 5}, "'client': no such setting; did you mean clients"),
        ({"backend": "ray", "replicas": 4}, "replicas = 4: must be odd"),
        ({"parallel": -1}, "parallel = -1: must be a whole number from 1"),
    ],
)
def test_an_invalid_setting_is_refused_with_a_fix(
    suite: Path, settings: dict[str, object], reason: str
) -> None:
    with pytest.raises(ValueError, match=reason) as refused:
        paxoscope.run(suite, **settings)  # type: ignore[arg-type] # `out` is not among them.
    assert len(str(refused.value).splitlines()) == 1
    assert not Path("results").exists()


STOPPED = """
import os, signal, paxoscope
from experiments.runner.progress.progress_display import ProgressDisplay

ProgressDisplay.finished = lambda *_: os.kill(os.getpid(), signal.SIGINT)
paxoscope.run("small.toml", clients=[5], parallel=1)
"""


@pytest.mark.long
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


@pytest.mark.long
def test_a_program_ends_with_one_line_if_it_does_not_catch_an_invalid_setting(suite: Path) -> None:
    ended = run(suite.parent, "import paxoscope\npaxoscope.run('small.toml', client=5)")
    reason = "small.toml: 'client': no such setting; did you mean clients?"
    assert (ended.stderr, ended.returncode) == (f"<string>:2: {reason}\n", EXIT_USAGE)
    ended = run(suite.parent, "import paxoscope\nint('x')")
    assert ended.stderr.startswith("Traceback"), "errors of others stay as they are"


# --- Testing protocols --------------------------------------------------------------------------


@pytest.mark.system
def test_a_custom_protocol_is_tested_by_its_file(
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


@pytest.mark.long
def test_a_check_with_failures_is_false_and_prints_its_summary(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    """The protocol of the first tutorial does not retransmit."""
    monkeypatch.chdir(tmp_path)
    Path("lossy.py").write_text(example(), encoding="utf-8")
    assert paxoscope.check("lossy.py", seeds=1, replicas=5, faults="none")
    found = paxoscope.check("lossy.py", seeds=1, replicas=5, faults="network")
    assert not found
    assert [*found.failures] == [paxoscope.Case(1, "lossy", 5, "network")]
    assert capfd.readouterr().err == f"{found!r}\n"


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"replicas": [4]}, "^replicas = 4: .*odd"),
        ({"faults": "rain"}, "^faults = 'rain': .*network"),
        ({"seeds": [-1]}, "^seeds = -1: .*from 0 to"),
        ({"seeds": "1..9"}, r"^seeds = '1\.\.9': .*whole number"),
        ({"seeds": []}, r"^seeds = \[\]: .*at least one"),
    ],
)
def test_invalid_options_of_a_check_are_refused(options: dict[str, Any], reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        paxoscope.check("spaxos", **options)


def test_a_list_in_place_of_a_protocol_is_refused() -> None:
    with pytest.raises(paxoscope.ArgumentError) as refused:
        paxoscope.check(["jpaxos"])
    assert refused.value.name == "protocols"
