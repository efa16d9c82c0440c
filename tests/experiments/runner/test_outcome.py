"""Printing `Results` gives what `paxoscope run` prints at its end."""

import shutil
from pathlib import Path

import pytest
from msgspec.structs import replace

import paxoscope
from experiments.analysis.sweep_pair import SweepPair
from experiments.storage import store
from experiments.storage.notes import update_notes
from experiments.suite import Suite
from experiments.suite.run_config import BIN_S
from experiments.text.headline import pair_answer
from tests.support.fake_backend import FakeBackend, measured, use_fake_backends
from tests.support.fake_reproduction import invoke

pytestmark = pytest.mark.system


@pytest.fixture(autouse=True)
def _scattered_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make throughput level off at 64 clients, grow with the window, and vary between repeats."""

    def behave(config):
        clients = min(config.clients, 64) + 8 * (config.seed % 3)
        result = measured(replace(config, clients=clients * config.window))
        # By Little's law, all clients wait throughout each bin.
        result.tables["timeline"]["latency_ms_sum"] = 1e3 * BIN_S * config.clients
        return result

    monkeypatch.setenv("COLUMNS", "200")
    use_fake_backends(lambda _: FakeBackend(behave))


def run(out: Path, **settings) -> paxoscope.Results:
    usual = {"protocol": "raft", "window": 2, "warmup_s": 0.2, "duration_s": 0.5}
    return paxoscope.run(out=out, **usual | settings)


def ending_of_all(results: paxoscope.Results, suite_folder: Path) -> str:
    """Return the text that these results, the loaded ones and the command have in common."""
    arguments = str(suite_folder / "suite.toml"), "--out", str(results.folder), "--no-report"
    printed, _, _total = str(results).rpartition("\n")
    assert str(paxoscope.load(results.folder)) == str(results)
    assert invoke("run", *arguments).stdout.endswith(f"all runs are finished\n{printed}\n")
    return printed


def test_the_settings_at_the_peaks_are_printed(tmp_path: Path) -> None:
    results = run(tmp_path, peak=True, loads_below_peak=0)
    (clients,) = results.points["clients"]
    assert f"protocol=raft replicas=3 clients={clients:,}" in ending_of_all(results, tmp_path)


def test_a_point_that_misses_its_precision_is_named(tmp_path: Path) -> None:
    results = run(tmp_path, clients=8, precision=1, repeats_max=3)
    assert "protocol=raft replicas=3 clients=8: " in ending_of_all(results, tmp_path)


def test_a_rerun_ends_with_the_change_from_its_own_parent(tmp_path: Path) -> None:
    first = run(tmp_path / "first", clients=64, repeats=3)
    again = paxoscope.run(first.folder / "suite.toml", out=tmp_path / "again", window=4)
    answer = pair_answer(SweepPair.of(first._sweep, again._sweep))
    assert ending_of_all(again, again.folder).endswith(f"\n{answer}")
    assert str(again.with_baseline(first)).count(answer) == 1

    update_notes(first.folder, parent="again")  # As if a later sweep had reused its parent's name.
    earlier = paxoscope.Results(first.folder, first.runs.assign(started_at="2020-01-01T00:00:00"))
    assert "Baseline" not in str(earlier)
    shutil.rmtree(first.folder)
    assert answer not in str(again)


def test_printing_a_folder_imports_no_file_that_its_suite_names(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = run(tmp_path / "theirs", clients=8).folder
    monkeypatch.chdir(tmp_path)
    Path("their_protocol.py").write_text("open('imported', 'w').close()")
    suite = Suite(name="sweep", peak=True, axes={"protocol": ["raft", "their_protocol"]})
    (folder / "suite.toml").write_bytes(store.encode_suite(suite))
    assert "Raft" in str(paxoscope.load(folder))
    assert not Path("imported").exists()
