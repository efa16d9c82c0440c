"""Who owns the results of a command under sudo."""

import os
from pathlib import Path

import pytest

from experiments.reproduction.folder import lock_options
from experiments.storage.journal import Journal

pytestmark = [
    pytest.mark.system,
    pytest.mark.skipif(os.geteuid() != 0, reason="changing a file's owner needs root"),
]

USER = 4321, 8765
ROOT = 0, os.getegid()


def _owners_of_new_results(parent: Path) -> set[tuple[int, int]]:
    folder = parent / "results" / "measured"
    lock_options(folder, {})
    with Journal(folder):
        created = [path.stat() for path in parent.rglob("*")]
    assert len(created) == 4
    return {(status.st_uid, status.st_gid) for status in created}


@pytest.mark.parametrize(
    ("parent_owner", "parent_mode", "owner"),
    [(USER, 0o755, USER), (ROOT, 0o1777, USER), (ROOT, 0o755, ROOT)],
)
def test_the_sudo_user_owns_results_in_folders_that_they_can_write_to(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    parent_owner: tuple[int, int],
    parent_mode: int,
    owner: tuple[int, int],
) -> None:
    monkeypatch.setenv("SUDO_UID", str(USER[0]))
    monkeypatch.setenv("SUDO_GID", str(USER[1]))
    os.chown(tmp_path, *parent_owner)
    tmp_path.chmod(parent_mode)
    assert _owners_of_new_results(tmp_path) == {owner}


def test_without_sudo_root_keeps_its_results(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SUDO_UID", raising=False)
    os.chown(tmp_path, *USER)
    assert _owners_of_new_results(tmp_path) == {ROOT}


def test_a_hard_link_to_another_file_keeps_its_owner(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SUDO_UID", str(USER[0]))
    monkeypatch.setenv("SUDO_GID", str(USER[1]))
    os.chown(tmp_path, *USER)
    (other := tmp_path / "other").touch()
    (tmp_path / "runs.journal").hardlink_to(other)
    with Journal(tmp_path):
        assert other.stat().st_uid == 0
