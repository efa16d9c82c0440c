"""No command ignores an option in silence."""

import shlex
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from experiments.cli import advise, bench, check, run, tune
from experiments.cli.app import app
from experiments.errors import RunFailed
from experiments.jobs import submit
from experiments.reproduction import reproduce


@pytest.fixture(autouse=True)
def _without_runs(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """End each command where it would start its runs, or contact a cluster."""

    def stop(*_: object, **__: object) -> None:
        raise RunFailed("stopped")

    monkeypatch.chdir(tmp_path)
    (tmp_path / "live.toml").write_text("[base]\nclients = 5")
    (tmp_path / "free.toml").write_text("[base]\nreplicas = 5")
    for module, name in ((run, "run_suite"), (tune, "Command"), (bench, "RayBackend")):
        monkeypatch.setattr(module, name, stop)
    monkeypatch.setattr(check, "check_seeds", stop)
    monkeypatch.setattr(check, "replay", stop)
    monkeypatch.setattr(submit, "submit", stop)
    monkeypatch.setattr(advise, "advise", stop)
    monkeypatch.setattr(reproduce, "reproduce", stop)


def _invoke(line: str) -> Result:
    return CliRunner().invoke(app, shlex.split(line))


def _notes(result: Result) -> list[str]:
    return [line for line in result.stderr.splitlines() if line.startswith("note: ")]


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("line", "named"),
    [
        ("run demo --set clients=64,128", "64128"),
        ("advise --load 64,128", "64128"),
        ("tune tuning --p99-ms 1,500", "1500"),
        ("run demo --set clients=64 --set clients=128", "--set clients=64 "),
        ("run demo --precision 5 --set precision=2", "--set precision=2"),
        ("run demo --no-peak --set peak=true", "--set peak=true"),
        ("run demo --out a --out=b", "--out"),
        ("run demo --peak --no-peak", "--no-peak"),
        ("run demo --set repeats_max=5", "repeats_max"),
        ("run demo --set loads_below_peak=2", "loads_below_peak"),
        ("run live.toml --peak --set loads_below_peak=2", "loads_below_peak"),
        ("run live.toml --parallel 2", "--parallel"),
        ("reproduce --figure messages --address local", "--address"),
        ("submit live.toml --address http://127.0.0.1:1 --parallel 2", "--parallel"),
        ("tune tuning --p99-ms 5 --set p99_ms_max=9", "p99_ms_max"),
        ("bench --replicas 3 --replicas 5", "--replicas"),
        ("bench --seconds 1 --set duration_s=2", "--seconds"),
        ("check --faults groups --protocol raft --protocol mencius", "than mencius."),
        ("check --faults skips --protocol jpaxos --seed 1", "than jpaxos."),
        ("check --faults epoch --protocol jpaxos --protocol raft", "For raft,"),
        ("list settings --all", "--all"),
        ("figure a throughput --with b --runs 1:x", "b "),
        ("testbed run --hosts 1 --hosts 2 no-such-program", "--hosts"),
    ],
)
def test_an_option_without_effect_is_named_in_a_note(line: str, named: str) -> None:
    (note,) = _notes(_invoke(line))
    assert named in note


@pytest.mark.parametrize(
    "line",
    [
        "run demo --set clients=[64,128] --set replicas=5 --parallel 2",
        "run free.toml --peak --precision 5 --set repeats_max=5 --set loads_below_peak=2",
        "check --faults groups --protocol raft",
        "check --faults all",
        "reproduce --figure messages --figure throughput_by_clients --address local",
        "bench --clients 1 --clients 2 --set replicas=5",
        "testbed run no-such-program --hosts 1 --hosts 2",
    ],
)
def test_options_that_all_apply_get_no_note(line: str) -> None:
    assert _notes(_invoke(line)) == []


@pytest.mark.parametrize(
    ("line", "named"),
    [
        ("bench --set peak=true", "--set peak"),
        ("bench --set precision=5", "--set precision"),
        ("tune tuning --p99-ms 5 --set peak=true", "--set peak"),
        ("reproduce validation --precision 0", "--precision"),
        ("grade a.py --json x --csv ./x", "--csv"),
        ("advise --replicas 3 --set replicas=5", "--replicas"),
        ("advise --link 100 --set egress_mbit_s=10 --set ingress_mbit_s=20", "--link"),
        ("advise --disk ssd --set crash_model=crash_stop", "--disk"),
        ("advise --workload ycsb-a --set service=null", "--workload"),
    ],
)
def test_an_option_that_a_command_cannot_follow_is_refused(line: str, named: str) -> None:
    result = _invoke(line)
    assert result.exit_code == 2
    assert result.stderr.startswith(f"paxoscope: {named} ")


@pytest.mark.parametrize(
    "line",
    [
        "advise --set replicas=5",
        "advise --replicas 5 --set replicas=5",
        "advise --link 100 --set egress_mbit_s=10",
        "advise --disk none --workload none --set crash_model=crash_stop",
    ],
)
def test_a_setting_that_contradicts_no_option_is_accepted(line: str) -> None:
    assert "stopped" in _invoke(line).stderr


def test_a_hint_for_several_files_is_named_in_a_note(tmp_path: Path) -> None:
    for student in ("anna", "ben"):
        (tmp_path / "class" / student).mkdir(parents=True)
        (tmp_path / "class" / student / "essay.txt").write_text("later")
    (note,) = _notes(_invoke("grade class --hint 1"))
    assert "--hint" in note


@pytest.mark.parametrize(("typed", "p99_ms"), [("30s", 30_000), ("500 us", 0.5), (".5", 0.5)])
def test_an_option_takes_its_number_with_a_unit(
    typed: str, p99_ms: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    given = []
    monkeypatch.setattr(tune, "run", lambda *_, **options: given.append(options["p99_ms"]))
    _invoke(f"tune tuning --p99-ms '{typed}'")
    assert given == [p99_ms]


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("tune tuning --p99-ms 5kB", " ms,"),
        ("bench --seconds long", " in s"),
        ("compare a b --threshold 5s", "%"),
        ("testbed up --rate-mbit-s fast", "Mbit/s"),
        ("grade a.py --memory 2s", "MB"),
        ("grade a.py --seconds 1500ms", "whole number"),
        ("grade a.py --seconds 2h", "3,600"),
        ("tune tuning --p99-ms nan", "0.001"),
    ],
)
def test_a_refused_number_is_reported_with_the_allowed_values(line: str, hint: str) -> None:
    result = _invoke(line)
    assert result.exit_code == 2
    assert hint in result.stderr
