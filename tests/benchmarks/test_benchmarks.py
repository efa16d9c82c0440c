"""Checks that the benchmarks still work: imports all of them and runs the fast ones."""

import asyncio
import importlib
import math
import pkgutil
import re
from pathlib import Path

import pandas as pd
import pytest

from actors.protocols.config import WorkloadConfig
from actors.services.trace_file import read_trace
from experiments.storage import store
from tests import benchmarks
from tests.benchmarks import (
    history_files,
    overhead,
    scaling,
    simulator,
    time_estimate,
    traces,
    transport,
    virtual_time,
)
from tests.benchmarks.cluster import submit
from tests.benchmarks.virtual_time import Case

NAMES = sorted(
    module.name.removeprefix("tests.benchmarks.")
    for module in pkgutil.walk_packages(benchmarks.__path__, "tests.benchmarks.")
    if not (module.ispkg or ".test_" in module.name)
)


@pytest.mark.parametrize("name", NAMES)
def test_every_benchmark_documents_its_command(name: str) -> None:
    module = importlib.import_module(f"tests.benchmarks.{name}")
    assert callable(module.main)
    assert f"python -m tests.benchmarks.{name}" in str(module.__doc__)


@pytest.mark.parametrize("part", ["telemetry", "clients"])
def test_costs_of_the_driver_are_printed(part: str, capsys: pytest.CaptureFixture[str]) -> None:
    scaling.PARTS[part]()
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) >= 3
    assert all(re.search(r"\d\.\d", line) for line in lines)


def test_the_share_of_cpu_time_to_keep_replies_is_measured() -> None:
    config = WorkloadConfig(clients=10, service="kv", kv_writes="put")
    assert 0 < overhead.share_of_keeping(config, load_s=0.05) < 1


@pytest.mark.long
def test_costs_of_a_sweep_are_printed(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scaling, "RUNS", (1000,))
    scaling.PARTS["results"]()
    assert "of that the disk: 11 times" in capsys.readouterr().out


@pytest.mark.long
def test_the_measurement_excludes_the_first_bin_and_the_end() -> None:
    """So twice the measured time gives twice the requests."""
    short, long = (virtual_time.measured(Case("jpaxos", 3, 6, load_s)) for load_s in (0.2, 0.3))
    assert (short.window_s, long.window_s) == pytest.approx((0.1, 0.2))
    assert min(short.requests, short.messages, short.cpu_s, short.memory_bytes) > 0
    assert long.requests == pytest.approx(2 * short.requests, rel=0.02)
    assert long.messages == pytest.approx(2 * short.messages, rel=0.02)


@pytest.mark.long
def test_a_case_is_printed_with_the_capacity_of_its_hosts(
    capsys: pytest.CaptureFixture[str],
) -> None:
    virtual_time.print_costs([Case("jpaxos", 3, 30, 0.2)])
    assert re.search(r"jpaxos, n = +3, .* of +70,380 requests/s, CPU", capsys.readouterr().out)


def test_frames_over_loopback_are_counted(capsys: pytest.CaptureFixture[str]) -> None:
    asyncio.run(transport.measure(1000, 100, unix_sockets=True))
    assert "frames/s" in capsys.readouterr().out


def test_seeds_are_counted(capsys: pytest.CaptureFixture[str]) -> None:
    simulator.measure("jpaxos", 3, "all", requests=5, seconds=1e-3)
    assert " 0 of " in capsys.readouterr().out


def test_the_cost_of_a_trace_is_measured(tmp_path: Path) -> None:
    traces.write_trace(tmp_path / "trace.csv", 1000, 10)
    elapsed_s, cpu_s, _ = traces.measure(str(tmp_path / "trace.csv"), str(tmp_path))
    assert min(elapsed_s, cpu_s) > 0
    assert len(read_trace(str(tmp_path / "trace.csv")).keys) == 1000


@pytest.mark.parametrize("form", history_files.FORMS)
def test_the_cost_of_a_history_file_is_measured(form: str, tmp_path: Path) -> None:
    history_files.write_history(tmp_path / "history", form, 20_000)
    decision, cpu_s, memory_mb = history_files.measure(tmp_path / "history")
    assert decision == "linearizable"
    assert min(cpu_s, memory_mb) > 0


@pytest.mark.long
def test_announced_and_measured_times_are_printed(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "sys.argv", ["time_estimate", "demo", "--set=backend=simulation", "--set=clients=3"]
    )
    time_estimate.main()
    assert re.search(r"after +10%: announced \d", capsys.readouterr().out)


def test_time_between_runs_excludes_the_runs() -> None:
    began = [f"2026-01-02T03:04:{second}+00:00" for second in ("10", "05", "20")]
    runs = pd.DataFrame({"started_at": began, "wall_s": [9.0, 4.0, 3.0]})
    assert submit._between_s(runs) == pytest.approx((1 + 1) / 2)
    assert math.isnan(submit._between_s(runs[:1]))


def test_simulated_runs_give_no_overhead_figures(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    runs = pd.DataFrame({"started_at": ["2026-01-02T03:04:05+00:00"], "backend": ["simulation"]})
    monkeypatch.setattr(store, "read_runs", lambda _: runs)
    submit._print_overhead(Path("simulated"))
    assert not re.search(r"nan|\d", capsys.readouterr().out)
