"""The token is random, lasts, and is never taken from a file that others may know."""

import os
import stat
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Barrier

import pytest

from dashboards.app import token_file
from experiments.errors import InputError


@pytest.fixture(autouse=True)
def path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return tmp_path / "state" / "paxoscope" / "dashboard-token"


def test_only_the_user_can_read_the_token_whatever_the_umask(path: Path) -> None:
    umask = os.umask(0)
    try:
        token = token_file.read_or_create()
    finally:
        os.umask(umask)
    assert path.read_text() == f"{token}\n"
    assert [stat.S_IMODE(each.stat().st_mode) for each in (path, path.parent)] == [0o600, 0o700]


def test_the_token_lasts_until_its_file_is_deleted(path: Path) -> None:
    token = token_file.read_or_create()
    assert token_file.read_or_create() == token
    path.unlink()
    assert token_file.read_or_create() != token


def test_dashboards_that_start_together_get_the_same_token(path: Path) -> None:
    together = Barrier(8)

    def start(_: int) -> str:
        together.wait()
        return token_file.read_or_create()

    with ThreadPoolExecutor(8) as pool:
        for _ in range(20):
            assert set(pool.map(start, range(8))) == {path.read_text().strip()}
            path.unlink()


@pytest.mark.parametrize("mode", [0o640, 0o604, 0o620])
def test_a_token_that_others_can_access_is_refused(path: Path, mode: int) -> None:
    token_file.read_or_create()
    path.chmod(mode)
    with pytest.raises(InputError, match="other users"):
        token_file.read_or_create()


def test_the_file_of_another_user_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    token_file.read_or_create()
    other_user = os.geteuid() + 1
    monkeypatch.setattr(os, "geteuid", lambda: other_user)
    with pytest.raises(InputError, match="other users"):
        token_file.read_or_create()


def test_a_symbolic_link_is_not_followed(path: Path, tmp_path: Path) -> None:
    path.parent.mkdir(parents=True)
    path.symlink_to(tmp_path / "elsewhere")
    with pytest.raises(InputError, match="XDG_STATE_HOME"):
        token_file.read_or_create()
    assert not (tmp_path / "elsewhere").exists()


@pytest.mark.parametrize("content", [b"1234", b"\xff" * 48])
def test_a_damaged_token_is_refused(path: Path, content: bytes) -> None:
    token_file.read_or_create()
    path.write_bytes(content)
    with pytest.raises(InputError, match="delete the file"):
        token_file.read_or_create()


def test_the_shown_path_does_not_name_the_home_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    assert token_file.shown_path() == "~/state/paxoscope/dashboard-token"
