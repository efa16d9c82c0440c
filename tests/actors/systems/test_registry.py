from collections.abc import Iterator
from pathlib import Path

import pytest

from actors.plugins.extensions import importing_users_code
from actors.systems.registry import find_protocol, is_system, name_of
from experiments.errors import InputError
from experiments.extras.checking.case_options import check_protocols
from experiments.runner.backends import check_runs
from experiments.suite import Suite, expand
from tests.support import tutorial_system


@pytest.fixture(autouse=True)
def _importing() -> Iterator[None]:
    with importing_users_code():
        yield


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    tutorial_system.write_files(tmp_path)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_a_file_in_the_current_folder_is_chosen_like_a_protocol(folder: Path) -> None:
    assert name_of("tiny.py") == "tiny"
    assert is_system("tiny")
    assert not is_system("raft")
    with pytest.raises(LookupError, match="did you mean tiny"):
        find_protocol("tinyy")


def test_an_error_in_the_file_is_named(folder: Path) -> None:
    (folder / "broken.py").write_text("SYSTEM = 1 / 0\n")
    with pytest.raises(LookupError, match="ZeroDivisionError"):
        find_protocol("broken")


def test_another_version_of_a_system_makes_other_runs(tmp_path: Path) -> None:
    def run_id(version: str) -> str:
        program = tmp_path / version / "etcd"
        program.parent.mkdir(exist_ok=True)
        program.write_text(f"#!/bin/sh\necho etcd Version: {version}\n")
        program.chmod(0o755)
        with pytest.MonkeyPatch.context() as environment:
            environment.setenv("PATH", str(program.parent))
            return expand(Suite(name="one", base={"protocol": "etcd"}))[0].run_id

    assert run_id("3.5.1") == run_id("3.5.1") != run_id("3.6.0")


def test_a_missing_program_names_its_package(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "")
    runs = expand(Suite(name="one", base={"protocol": "etcd"}))  # It can still be submitted.
    with pytest.raises(InputError, match="etcd-server"):
        check_runs(runs, None)


def test_a_system_refuses_its_settings_before_any_run(folder: Path) -> None:
    picky = 'SYSTEM = SYSTEM._replace(name="picky", refusal=lambda _, __, local: "far" * local)\n'
    (folder / "picky.py").write_text((folder / "tiny.py").read_text() + picky)
    with pytest.raises(InputError, match="picky: far"):
        check_runs(expand(Suite(name="one", base={"protocol": "picky"})), None)


def test_links_are_cut_only_on_a_test_bed(folder: Path) -> None:
    runs = expand(Suite(name="one", base={"protocol": "tiny", "faults": "1 cut host 1"}))
    with pytest.raises(InputError, match="testbed run"):
        check_runs(runs, None)


def test_the_checker_refers_to_runs_with_faults() -> None:
    with pytest.raises(InputError, match="paxoscope run"):
        check_protocols(["etcd"])
