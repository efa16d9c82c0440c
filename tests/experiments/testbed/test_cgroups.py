"""Control groups of versions 1 and 2, in a temporary folder."""

import errno
from pathlib import Path

import pytest

from experiments.testbed import cgroups


@pytest.fixture
def v1(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the folder of version 1, which does not exist yet."""
    monkeypatch.setattr(cgroups, "V1", tmp_path / "cgroup" / "cpu")
    return tmp_path / "cgroup" / "cpu"


@pytest.fixture
def v2(v1: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the folder of version 2, which is empty."""
    monkeypatch.setattr(cgroups, "V2", v1.parent)
    v1.parent.mkdir()
    return v1.parent


def _read(folder: Path) -> dict[str, str]:
    return {path.name: path.read_text() for path in folder.iterdir() if path.is_file()}


def test_without_control_groups_there_is_no_root(v2: Path) -> None:
    assert cgroups.cgroup_root() is None


@pytest.mark.parametrize(("cores", "quota"), [(0.5, "5000"), (0.0, "-1")])
def test_version_1_has_a_quota_and_its_period(v1: Path, v2: Path, cores: float, quota: str) -> None:
    v1.mkdir()
    (v1 / "cpu.cfs_quota_us").write_text("-1")
    assert cgroups.cgroup_root() == v1
    cgroups.create_cgroup(v1 / "bed" / "host", cores)
    assert _read(v1 / "bed" / "host") == {"cpu.cfs_quota_us": quota, "cpu.cfs_period_us": "10000"}


@pytest.mark.parametrize(("cores", "most"), [(0.5, "5000 10000"), (0.0, "max 10000")])
def test_version_2_delegates_the_cpu_and_has_quota_and_period_in_one_file(
    v2: Path, cores: float, most: str
) -> None:
    (v2 / "cgroup.controllers").write_text("cpuset cpu io")
    assert cgroups.cgroup_root() == v2
    cgroups.create_cgroup(v2 / "bed" / "host", cores)
    assert _read(v2)["cgroup.subtree_control"] == "+cpu"
    assert _read(v2 / "bed") == {"cgroup.subtree_control": "+cpu", "cpu.weight": "1000"}
    assert _read(v2 / "bed" / "host") == {"cpu.max": most}


def test_version_2_without_delegation_of_the_cpu_is_not_used(v2: Path) -> None:
    (v2 / "cgroup.controllers").write_text("cpu")
    (v2 / "cgroup.subtree_control").mkdir()  # Cannot be written.
    assert cgroups.cgroup_root() is None
    (v2 / "cgroup.controllers").write_text("cpuset io")
    assert cgroups.cgroup_root() is None


@pytest.mark.parametrize(
    ("kind", "processes", "is_usable"),
    [
        ("domain", "1\n", False),
        ("domain threaded", "", False),
        ("domain invalid", "", False),
        ("domain", "", True),
    ],
)
def test_the_group_of_a_container_is_changed_only_if_its_children_can_have_processes(
    v2: Path, kind: str, processes: str, is_usable: bool
) -> None:
    """Linux accepts `+cpu` in a group with processes, and makes its children "domain invalid"."""
    files = {"controllers": "cpu", "type": f"{kind}\n", "procs": processes, "subtree_control": ""}
    for name, text in files.items():
        (v2 / f"cgroup.{name}").write_text(text)
    assert cgroups.cgroup_root() == (v2 if is_usable else None)
    assert _read(v2)["cgroup.subtree_control"] == ("+cpu" if is_usable else "")


def test_the_root_of_the_machine_is_used_although_it_has_processes(v2: Path) -> None:
    (v2 / "cgroup.controllers").write_text("cpu")
    (v2 / "cgroup.procs").write_text("2\n")
    assert cgroups.cgroup_root() == v2


def test_a_group_is_removed_once_its_processes_have_left_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Linux reports the end of a process a moment before that."""
    attempts = iter([OSError(errno.EBUSY, "busy"), OSError(errno.EBUSY, "busy"), None])

    def rmdir(_: Path) -> None:
        if error := next(attempts):
            raise error

    monkeypatch.setattr(Path, "rmdir", rmdir)
    cgroups.remove_cgroup(tmp_path)
    assert list(attempts) == []
