"""Files are written completely or not at all, and never through a link out of the folder."""

import errno
from pathlib import Path

import pytest

from experiments.storage.atomic_files import make_folder, replace_file, replace_files


def test_a_link_that_leads_out_of_the_folder_is_not_written_through(tmp_path: Path) -> None:
    folder, outside = tmp_path / "folder", tmp_path / "outside"
    outside.mkdir()
    folder.mkdir()
    (outside / "file").write_bytes(b"not theirs")
    (folder / "link").symlink_to(outside / "file")
    (folder / "below").symlink_to(outside)
    for path in (folder / "link", folder / "below" / "file", folder / "below" / "new"):
        with pytest.raises(OSError, match="leads out of the folder"):
            replace_files({path: b"new"}, folder)
    assert [path.name for path in outside.iterdir()] == ["file"]
    assert (outside / "file").read_bytes() == b"not theirs"


def test_only_the_old_file_remains_if_writing_fails(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "file"
    replace_file(path, b"old")

    def refuse(_: int) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr("os.fsync", refuse)
    with pytest.raises(OSError, match="No space"):
        replace_file(path, b"new")
    assert path.read_bytes() == b"old"
    assert [each.name for each in tmp_path.iterdir()] == ["file"]


def test_an_error_names_the_file_that_was_to_be_written(tmp_path: Path) -> None:
    """It does not name the temporary file beside it."""
    (tmp_path / "folder").mkdir()
    for path in (tmp_path / "missing" / "file", tmp_path / "folder"):
        with pytest.raises(OSError, match=r"No such file|Is a directory") as refusal:
            replace_file(path, b"new")
        assert refusal.value.filename == str(path)
    assert [each.name for each in tmp_path.iterdir()] == ["folder"]


@pytest.mark.parametrize("below", [".", "new/folder"])
def test_a_file_in_place_of_a_folder_is_named(tmp_path: Path, below: str) -> None:
    path = tmp_path / "notes.txt"
    path.write_bytes(b"kept")
    with pytest.raises(OSError, match=r"is a file, not a folder: .*notes\.txt'"):
        make_folder(path / below)
