import json
import subprocess
from pathlib import Path

import pytest

from experiments.storage import environment


def _git(folder: Path, *arguments: str) -> str:
    identity = ["-c", "user.name=x", "-c", "user.email=x@example.org"]
    command = ["git", "-C", str(folder), *identity, *arguments]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    (tmp_path / "actors").mkdir()
    (tmp_path / "actors" / "code.py").write_text("one = 1\n")
    _git(tmp_path, "init")
    _git(tmp_path, "add", ".")
    _git(tmp_path, "commit", "-m", "x")
    return tmp_path


def test_a_clean_checkout_is_named_by_its_commit(checkout: Path) -> None:
    assert environment.commit(checkout) == _git(checkout, "rev-parse", "HEAD")


def test_results_in_a_checkout_leave_it_clean(checkout: Path) -> None:
    (checkout / "results").mkdir()
    (checkout / "results" / "runs.parquet").touch()
    assert "-dirty" not in environment.commit(checkout)


@pytest.mark.parametrize("name", ["code.py", "new.py"])
def test_changed_or_added_code_gives_a_checkout_a_name_of_its_own(
    checkout: Path, name: str
) -> None:
    names = set()
    for number in (2, 3):
        (checkout / "actors" / name).write_text(f"number = {number}\n")
        names.add(named := environment.commit(checkout))
        assert named == environment.commit(checkout)
        assert named.startswith(f"{_git(checkout, 'rev-parse', 'HEAD')}-dirty-")
    assert len(names) == 2


def test_code_outside_of_a_checkout_has_no_commit(tmp_path: Path) -> None:
    (tmp_path / "actors").mkdir()
    assert environment.commit(tmp_path) == ""


def test_code_installed_inside_of_another_checkout_has_no_commit(checkout: Path) -> None:
    installed = checkout / "venv"
    (installed / "actors").mkdir(parents=True)
    (installed / "actors" / "code.py").touch()
    assert environment.commit(installed) == ""


def test_code_that_pip_installed_from_git_is_named_by_its_commit(tmp_path: Path) -> None:
    described = tmp_path / "paxoscope-0.1.0.dist-info"
    described.mkdir()
    (described / "METADATA").write_text("Name: paxoscope\nVersion: 0.1.0\n")
    assert environment.commit(tmp_path) == ""
    origin = {"url": "file:///clone", "vcs_info": {"vcs": "git", "commit_id": "c0ffee"}}
    (described / "direct_url.json").write_text(json.dumps(origin))
    assert environment.commit(tmp_path) == "c0ffee"


def _copied(root: Path, folder: Path) -> set[str]:
    environment.copy_code(folder, root)
    return {str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file()}


def test_a_copy_has_edits_and_new_modules_but_no_other_untracked_file(checkout: Path) -> None:
    for name in ("data.json", "deleted.py"):
        (checkout / "actors" / name).touch()
    _git(checkout, "add", ".")
    (checkout / "actors/deleted.py").unlink()
    (checkout / ".gitignore").write_text("ignored.py")
    for name in ("code.py", "né.py", "ignored.py", ".env", ".token.py", "secrets.json"):
        (checkout / "actors" / name).write_text("edited")
    copy = checkout / "copy"
    code = {"actors/code.py", "actors/né.py", "actors/data.json"}
    assert _copied(checkout, copy) == {*code, environment.COMMIT_FILE}
    assert (copy / "actors/code.py").read_text() == "edited"


def test_a_copy_of_installed_code_has_no_hidden_file_and_no_bytecode(tmp_path: Path) -> None:
    (tmp_path / "actors/__pycache__").mkdir(parents=True)
    for name in ("code.py", "data.json", ".env", "__pycache__/code.pyc"):
        (tmp_path / "actors" / name).touch()
    code = {"actors/code.py", "actors/data.json"}
    assert _copied(tmp_path, tmp_path / "copy") == {*code, environment.COMMIT_FILE}


def test_the_machine_and_the_versions_are_described() -> None:
    described = environment.describe()
    assert described["cpu_model"]
    assert int(described["memory_bytes"]) > 1 << 20
    assert {"paxoscope_version", "python_version", "ray_version", "os", "commit"} <= set(described)


def test_a_package_that_ray_bundles_hides_no_installed_version(tmp_path, monkeypatch) -> None:
    installed = environment.installed_versions()["psutil"]
    bundled = tmp_path / "ray" / "thirdparty_files" / "psutil-0.1.dist-info"
    bundled.mkdir(parents=True)
    (bundled / "METADATA").write_text("Name: psutil\nVersion: 0.1\n")
    monkeypatch.syspath_prepend(bundled.parent)
    assert environment.installed_versions()["psutil"] == installed
