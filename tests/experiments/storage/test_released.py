"""Results that the release wrote open as they did: `released` was written by commit 25bb1a1."""

import shutil
from pathlib import Path

import pandas as pd
import pytest
from typer.testing import CliRunner, Result

from experiments.analysis.estimates.points import aggregate_repeats
from experiments.cli.app import app
from experiments.schema.tables import TABLES
from experiments.storage import store

RELEASED = Path(__file__).with_name("released")

THROUGHPUT_RPS = {
    ("closed loop", "jpaxos"): 13_800.0,
    ("closed loop", "spaxos"): 12_800.0,
    ("leader crash", "jpaxos"): 12_301.7,
    ("leader crash", "spaxos"): 11_308.3,
    ("open loop", "jpaxos"): 1_990.0,
    ("open loop", "spaxos"): 1_991.7,
}
ROWS = {
    "timeline": 54,
    "latency": 513,
    "service": 441,
    "counters": 279,
    "events": 4,
    "phases": 0,
    "placement": 0,
}


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a copy of the results."""
    return shutil.copytree(RELEASED, tmp_path / "released")


def _paxoscope(*arguments: object) -> Result:
    return CliRunner(env={"COLUMNS": "200"}).invoke(app, [*map(str, arguments)])


def test_their_numbers_are_unchanged(folder: Path) -> None:
    points = aggregate_repeats(store.read_runs(folder))
    throughput = points.set_index(["case", "protocol"])["throughput_rps"].round(1)
    assert throughput.to_dict() == THROUGHPUT_RPS
    assert {name: len(getattr(store, name)(folder)) for name in TABLES} == ROWS


def test_they_have_network_costs_but_no_breakdown(folder: Path) -> None:
    runs = store.read_runs(folder)
    leader_bytes = runs["network_mbit_s_out_leader_host"] * 1e6 / 8 / runs["throughput_rps"]
    assert list(runs["bytes_per_request_leader_host"]) == pytest.approx(list(leader_bytes))
    assert (runs["messages_per_request"] > runs["messages_per_request_leader_host"]).all()
    assert runs["phase_ms_ordering"].isna().all()


def test_they_have_a_report_with_all_figures(folder: Path) -> None:
    assert _paxoscope("report", folder).exit_code == 0
    report = (folder / "report.html").read_text(encoding="utf-8")
    assert "Runs with faults" in report
    assert "could not be read" not in report


def test_they_can_be_compared(folder: Path) -> None:
    result = _paxoscope("compare", folder, RELEASED)
    assert result.exit_code == 0, result.output


def test_a_repeated_command_runs_nothing_again(folder: Path) -> None:
    before = pd.read_parquet(folder / "runs.parquet")
    result = _paxoscope("run", folder / "suite.toml", "--out", folder, "--no-report")
    assert result.exit_code == 0, result.output
    assert "Paxoscope 0.1.0" in result.stdout
    pd.testing.assert_frame_equal(pd.read_parquet(folder / "runs.parquet"), before)
