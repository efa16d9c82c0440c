"""The progress file of a sweep, which readers may find damaged, replaced or missing."""

import os
from pathlib import Path

import msgspec
import pytest

from experiments.storage import progress_file
from experiments.storage.progress_file import PROGRESS_FILE, ProgressFile
from tests.support.progress import PROGRESS


def test_written_progress_can_be_read(tmp_path: Path) -> None:
    progress_file.write(tmp_path, PROGRESS)
    assert progress_file.load(tmp_path) == PROGRESS
    assert [path.name for path in tmp_path.iterdir()] == [PROGRESS_FILE]


def test_there_is_no_progress_after_a_sweep_has_ended(tmp_path: Path) -> None:
    file = ProgressFile(tmp_path)
    file.remove()
    file.write(PROGRESS)
    file.remove()
    file.remove()
    assert progress_file.load(tmp_path) is None
    assert not list(tmp_path.iterdir())


def test_the_file_of_another_process_is_not_removed(tmp_path: Path) -> None:
    """Two commands may follow one job."""
    one, other = (ProgressFile(tmp_path) for _ in range(2))
    one.write(PROGRESS)
    other.write(msgspec.structs.replace(PROGRESS, updated_at_s=111.0))
    one.remove()
    assert progress_file.load(tmp_path) is not None
    other.remove()
    assert progress_file.load(tmp_path) is None


def test_two_processes_may_write_at_the_same_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The second process writes just before the first renames its file."""
    replace = Path.replace

    def after_another(fresh: Path, path: Path) -> Path:
        monkeypatch.undo()
        progress_file.write(tmp_path, PROGRESS)
        return replace(fresh, path)

    monkeypatch.setattr(Path, "replace", after_another)
    later = msgspec.structs.replace(PROGRESS, updated_at_s=111.0)
    progress_file.write(tmp_path, later)
    assert progress_file.load(tmp_path) == later
    assert [path.name for path in tmp_path.iterdir()] == [PROGRESS_FILE]


def test_a_write_error_leaves_no_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise OSError(28, "No space left on device")

    file = ProgressFile(tmp_path)
    with monkeypatch.context() as full:
        full.setattr(Path, "replace", refuse)
        file.write(PROGRESS)
    assert not list(tmp_path.iterdir())
    file.write(PROGRESS)
    assert progress_file.load(tmp_path) == PROGRESS


@pytest.mark.parametrize("content", [b"", b"{", b"[]", b'{"suite": "x"}', b"\xff\xfe", b"null"])
def test_invalid_content_is_ignored(tmp_path: Path, content: bytes) -> None:
    (tmp_path / PROGRESS_FILE).write_bytes(content)
    assert progress_file.load(tmp_path) is None


def test_pipes_and_links_are_not_read(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / PROGRESS_FILE)
    assert progress_file.load(tmp_path) is None
    (tmp_path / PROGRESS_FILE).unlink()
    (tmp_path / "other").mkdir()
    progress_file.write(tmp_path / "other", PROGRESS)
    (tmp_path / PROGRESS_FILE).symlink_to(tmp_path / "other" / PROGRESS_FILE)
    assert progress_file.load(tmp_path) is None
