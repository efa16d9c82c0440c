"""A run is on disk with all its tables or not at all, wherever the power is cut."""

import os
from pathlib import Path

import pytest

from experiments.storage import store
from experiments.storage.store import RUNS_FILE, ResultsWriter
from tests.support.results.single_run import SUITE, row_of, tables


class ForgetfulDisk:
    """Knows what remains of a folder after a power cut: what was synced.

    The names of files in the folder itself may reach the disk at once, and those in its subfolders
    late. So a row may get there as early as possible, and its tables as late as possible.
    """

    def __init__(self, root: Path, *, names_at_once: bool) -> None:
        self._root = root
        self._names_at_once = names_at_once
        self._contents: dict[int, bytes] = {}  # By inode.
        self._names: dict[Path, dict[str, int]] = {}  # Inodes by folder and name.
        self._open: list[int] = []  # Otherwise, new files get the inodes of removed ones.

    def sync(self, descriptor: int) -> None:
        self._open.append(os.dup(descriptor))
        path = Path(f"/proc/self/fd/{descriptor}")
        if path.is_dir():
            self._sync_names(path.readlink())
        else:
            self._contents[path.stat().st_ino] = path.read_bytes()

    def _sync_names(self, folder: Path) -> None:
        files = {path.name: path.stat().st_ino for path in folder.iterdir() if path.is_file()}
        self._names[folder] = files

    def cut_power(self, copy: Path) -> Path:
        """Write what remains into a new folder, and return it."""
        if self._names_at_once:
            self._sync_names(self._root)
        for folder, files in self._names.items():
            if folder.is_relative_to(self._root):
                there = copy / folder.relative_to(self._root)
                there.mkdir(parents=True, exist_ok=True)
                for name, inode in files.items():
                    (there / name).write_bytes(self._contents.get(inode, b""))
        return copy

    def close(self) -> None:
        for descriptor in self._open:
            os.close(descriptor)


@pytest.mark.system
@pytest.mark.parametrize("small", [store.SMALL, -1000], ids=["table of runs", "journal"])
@pytest.mark.parametrize("names_at_once", [False, True])
@pytest.mark.sampled(every=4, first=3)
def test_a_power_cut_leaves_a_run_with_all_its_tables_or_without_a_row(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, small: int, names_at_once: bool
) -> None:
    folder, copies = tmp_path / "folder", iter(range(1000))
    disk = ForgetfulDisk(folder, names_at_once=names_at_once)
    fsync, replace = os.fsync, Path.replace
    seen: list[list[str]] = []

    def check() -> list[str]:
        remains = disk.cut_power(tmp_path / f"after {next(copies)}")
        if not (remains / RUNS_FILE).is_file():
            return []
        store.read_measurement_files(remains)  # Raises if one is missing or incomplete.
        return store.read_runs(remains)["run_id"].to_list()

    def synced(descriptor: int) -> None:
        fsync(descriptor)
        disk.sync(descriptor)
        seen.append(check())

    def renamed(self: Path, target: Path) -> Path:
        path = replace(self, target)
        seen.append(check())
        return path

    monkeypatch.setattr(os, "fsync", synced)
    monkeypatch.setattr(Path, "replace", renamed)
    with ResultsWriter(folder, SUITE) as writer:
        writer.save_run(row_of("a"), tables())
        assert check() == ["a"]
        monkeypatch.setattr(store, "SMALL", small)
        for run_id in "bc":
            writer.save_run(row_of(run_id), tables())
            assert check()[-1] == run_id, "a saved run stays"
    assert check() == ["a", "b", "c"]
    assert [each for number, each in enumerate(seen) if each not in seen[:number]] == [
        [],
        ["a"],
        ["a", "b"],
        ["a", "b", "c"],
    ]
    disk.close()
