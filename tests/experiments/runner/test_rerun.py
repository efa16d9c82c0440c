"""A rerun on other hardware is announced before it starts, with the command that avoids it."""

import shlex
from pathlib import Path

import pytest
from msgspec.structs import replace

from actors import operating_system
from dashboards.app.form import origins
from dashboards.app.form.fields import NAME
from dashboards.app.form.review import review
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.runner.preparation import prepare_sweep
from experiments.runner.rerun import hardware_change, warn_of_other_hardware
from experiments.suite import Suite
from experiments.terminal import Terminal
from experiments.testbed import cgroups, testbed
from experiments.text.differences import differences
from tests.support.results.folders import write_results
from tests.support.sweeps import sweep_of

SUITE = Suite(name="synthetic", base={"backend": "ray"}, axes={"replicas": [3, 5]})
HERE = {"machines": 1.0, "own_node": 0.0, "cpu_model": operating_system.cpu_model()}
TEST_BED = HERE | {"own_node": 1.0, "link_mbit_s": 10.0, "host_cores": 0.25, "ray_cores": 0.01}


@pytest.fixture(autouse=True)
def without_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAY_ADDRESS", "local")


@pytest.fixture
def on_test_bed(tmp_path: Path) -> Path:
    write_results(tmp_path / "bed", sweep_of().assign(**TEST_BED), SUITE)
    return tmp_path / "bed"


def test_the_terminal_wraps_the_typed_command_in_the_stored_test_bed(
    on_test_bed: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    typed = ["paxoscope", "run", str(on_test_bed / "suite.toml"), "--out", "once more"]
    words = [*typed[1:], "--address", "local"]
    warn_of_other_hardware(Terminal(), prepare_sweep(typed[2], None), words, "local")
    wanted = f"testbed run --hosts 5 --rate-mbit-s 10 --cores 0.25 -- {shlex.join(typed)}\n"
    assert capsys.readouterr().out.endswith(wanted)


@pytest.mark.parametrize(("limits", "differs"), [("10 0.25", False), ("100 0.25", True)])
def test_a_test_bed_must_have_the_same_limits(
    on_test_bed: Path, monkeypatch: pytest.MonkeyPatch, limits: str, differs: bool
) -> None:
    monkeypatch.setattr(testbed, "FOLDERS", on_test_bed.parent)
    monkeypatch.setattr(cgroups, "cgroup_root", lambda: on_test_bed.parent)
    bed = testbed.Testbed(1)
    bed.folder.mkdir()
    bed._limits_file.write_text(limits)
    assert bool(hardware_change(on_test_bed, SUITE, bed.address)) == differs


@pytest.mark.parametrize(
    ("columns", "named"),
    [
        ({}, ""),
        ({"backend": "simulation", "cpu_model": "Z80"}, ""),
        ({"cpu_model": "Z80"}, "Z80"),
        ({"machines": 4.0}, "4 machines"),
    ],
)
def test_another_cpu_or_a_cluster_matters_only_to_real_runs(
    tmp_path: Path, columns: dict[str, object], named: str
) -> None:
    write_results(tmp_path, sweep_of().assign(**HERE | columns), SUITE)
    change = hardware_change(tmp_path, SUITE)
    assert bool(change) == bool(named)
    assert change is None or named in change.warning
    assert not hardware_change(tmp_path, replace(SUITE, base={"backend": "simulation"}))


def test_the_form_adds_no_local_runs_to_a_test_bed_result(on_test_bed: Path) -> None:
    origin = origins.stored(on_test_bed, "bed")
    assert not review(origin, origin.entries, on_test_bed.parent).errors
    errors = review(origin, origin.entries | {NAME: "bed"}, on_test_bed.parent).errors
    assert "10 Mbit/s" in errors[NAME]


def test_a_comparison_names_a_dropped_test_bed() -> None:
    sides = (Sweep(sweep_of().assign(**hardware), NO_SUITE) for hardware in (TEST_BED, HERE))
    (difference,) = differences(*sides)
    assert "10 Mbit/s" in difference.before
