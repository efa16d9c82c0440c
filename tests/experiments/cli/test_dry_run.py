"""`paxoscope run --dry-run` lists the points and their plans, and neither runs nor writes."""

import re
import shlex
from pathlib import Path

import pytest

from actors.notation.formatting import format_duration
from dashboards.app.form import destination, size
from experiments.cli import run
from experiments.errors import InputError
from experiments.runner.progress import time_estimate
from experiments.runner.progress.suite_estimate import forecast_of
from experiments.runner.progress.time_estimate import expected_s
from experiments.runner.suite_plan import SuitePlan
from experiments.runner.sweep import drive
from experiments.storage.store import ResultsWriter
from experiments.suite import expand, load_suite
from experiments.suite.overrides import from_texts
from tests.support.fake_backend import FakeBackend
from tests.support.fake_reproduction import invoke

SMALL = ["backend=simulation", "protocol=jpaxos", "warmup_s=0.1", "duration_s=0.2"]
SMALL += ["request_bytes=8000"]


def printed(capsys: pytest.CaptureFixture[str], out: Path, *settings: str) -> list[list[str]]:
    options = {"address": None, "parallel": None, "report": True, "dry_run": True}
    assert run.run("intro", from_texts(settings), out=out, **options) == 0
    return [line.split() for line in capsys.readouterr().out.splitlines() if line.strip()]


def test_each_point_has_a_row_with_its_window(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = printed(capsys, tmp_path / "out", *SMALL, "clients=1..4:x4", "window=auto")
    assert [line[:2] for line in lines[2:4]] == [["1", "2"], ["4", "2"]]
    assert lines[-1][1] == "2"
    assert not (tmp_path / "out").exists()


@pytest.mark.parametrize("load", [(), ("clients=auto", "load=auto")])
def test_each_modelled_point_has_its_computed_capacity_and_bottleneck(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], load: tuple[str, ...]
) -> None:
    lines = printed(capsys, tmp_path, "backend=simulation", "replicas=[3, 5]", *load)
    assert any("Computed" in line for line in lines)
    rows = [line[3:] for line in lines if line[0] == "JPaxos,"]
    # The leader sends each request of 1,500 bytes to its followers, at 10 Mbit/s.
    assert [float(rate) for rate, *_ in rows] == pytest.approx([416, 208], rel=0.03)
    assert all(row[-1] == "uplink" for row in rows)


def test_a_search_lists_its_first_trials(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = printed(capsys, tmp_path, "backend=simulation", "clients=auto", "peak=true")
    assert [line[0] for line in lines[2:4]] == ["jpaxos", "spaxos"]


@pytest.mark.system
def test_finished_runs_are_not_counted(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    overrides = from_texts([*SMALL, "clients=1"])
    run.run("intro", overrides, out=tmp_path, address=None, parallel=None, report=False)
    assert printed(capsys, tmp_path, *SMALL, "clients=1..4")[-1][1] == "3"


def finish(folder: Path, *settings: str) -> None:
    suite = load_suite("intro", settings)
    with ResultsWriter(folder, suite) as results, FakeBackend() as backend:
        drive(SuitePlan(suite, results), lambda runs: (backend, runs), results)


@pytest.mark.parametrize("kind", ["precision=5", "peak=true"])
@pytest.mark.sampled(every=2)
def test_a_finished_open_ended_suite_has_nothing_to_do(
    kind: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    finish(tmp_path, *SMALL, "clients=1", kind)
    before = {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}
    assert printed(capsys, tmp_path, *SMALL, "clients=1", kind)[-1][-1] == "finished"
    assert {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")} == before


@pytest.mark.system
@pytest.mark.parametrize("kind", ["repeats=2", "precision=5"])
def test_the_form_estimates_the_same_time_for_a_partly_finished_folder(
    kind: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    finish(tmp_path / "out", *SMALL, "clients=1", kind)
    more = [*SMALL, "clients=1..2", kind]
    suite = load_suite("intro", from_texts(more))
    left_s = size.expected_time_s(suite, destination.choose("out", suite, tmp_path))
    total = " ".join(printed(capsys, tmp_path / "out", *more)[-1])
    assert total.endswith(f" {format_duration(left_s)}")
    missing = size.missing_runs(suite, destination.choose("out", suite, tmp_path))
    assert {run.config.clients for run in missing} == {2}


def test_a_damaged_run_is_counted(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    finish(tmp_path, *SMALL, "clients=1")
    next((tmp_path / "latency").iterdir()).unlink()
    assert printed(capsys, tmp_path, *SMALL, "clients=1")[-1][1] == "1"


def test_it_refuses_what_the_real_command_refuses(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    finish(tmp_path / "taken", *SMALL, "clients=1", "name=other")
    with pytest.raises(InputError, match="suite other"):
        printed(capsys, tmp_path / "taken", *SMALL)
    with pytest.raises(InputError, match="holds taken"):
        printed(capsys, tmp_path, *SMALL)
    with pytest.raises(InputError, match="--address"):
        printed(capsys, tmp_path / "new", "backend=ray", "faults=0.1 kill node leader")


def test_a_narrow_terminal_truncates_no_name_or_value(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    wide = "dissemination_batch_bytes_max=[1MiB,2MiB]", "dissemination_batch_delay_ms=[1,2]"
    lines = printed(capsys, tmp_path, "protocol=spaxos", "clients=4", *wide)
    assert sum("dissemination_batch_bytes_max=1,048,576" in line for line in lines) == 2


def test_a_slower_machine_expects_simulations_to_take_longer(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def total_s(slowness: float, *settings: str) -> float:
        monkeypatch.setattr(time_estimate, "slowness", lambda: slowness)
        return expected_s(expand(load_suite("intro", settings)))

    assert total_s(3, *SMALL) == pytest.approx(3 * total_s(1, *SMALL))
    assert total_s(3) - total_s(1) == pytest.approx(2 * time_estimate.RAY_START_S)


def test_only_a_long_sweep_gets_options_and_each_shortens_it() -> None:
    assert "--set" not in invoke("run", "demo", "--dry-run").stdout
    long = ["repeats=400", "replicas=[3, 5]"]
    printed = invoke("run", "demo", "--dry-run", *(f"--set={each}" for each in long)).stdout
    options = [shlex.split(each)[0] for each in re.findall(r": --set (.*)", printed)]
    whole_s, *shorter_s = (
        time_estimate.still_progress(forecast_of(load_suite("demo", long + more))).remaining_s()
        for more in ([], *([option] for option in options))
    )
    assert "repeats=1" in options
    assert max(shorter_s) < whole_s
