"""The cores that a process may use, with control groups of both versions in a folder."""

import math
import os
from pathlib import Path

import pytest

from actors.runtime import cores
from actors.runtime.cores import QuotaUsage, available_cores, cpu_quota


def _quota(folder: Path, membership: str, mount: str, quotas: dict[str, dict[str, str]]) -> float:
    """Return the quota of a process with these groups. `mount` is a root and a kind of system."""
    root, system = mount.split(maxsplit=1)
    (folder / "cgroup").write_text(f"4:memory:/other\n{membership}\n")
    (folder / "mountinfo").write_text(
        f"31 23 0:30 / / rw,relatime - ext4 /dev/root rw\n"
        f"32 23 0:31 {root} {folder}/tree rw,relatime shared:4 - {system}\n"
    )
    for group, files in quotas.items():
        (folder / "tree" / group).mkdir(parents=True, exist_ok=True)
        for name, content in files.items():
            (folder / "tree" / group / name).write_text(f"{content}\n")
    return cpu_quota(folder).cores


def _v1(quota_us: int) -> dict[str, str]:
    return {"cpu.cfs_quota_us": str(quota_us), "cpu.cfs_period_us": "100000"}


V1, V2 = "cgroup cgroup rw,cpu,cpuacct", "cgroup2 cgroup rw"


@pytest.mark.parametrize(
    ("membership", "mount", "quotas", "expected"),
    [
        ("0::/", f"/ {V2}", {"": {"cpu.max": "200000 100000"}}, 2),
        ("0::/", f"/ {V2}", {"": {"cpu.max": "max 100000"}}, math.inf),
        ("0::/", f"/ {V2}", {"": {}}, math.inf),
        ("0::/a/b", f"/ {V2}", {"a": {"cpu.max": "150000 100000"}, "a/b": {}}, 1.5),
        ("0::/a/b", f"/ {V2}", {"a": {"cpu.max": "4000 1000"}, "a/b": {"cpu.max": "max 1"}}, 4),
        ("0::/a", f"/ {V2}", {"a": {}, "b": {"cpu.max": "100000 100000"}}, math.inf),
        ("3:cpu,cpuacct:/", f"/ {V1}", {"": _v1(300_000)}, 3),
        ("3:cpu,cpuacct:/a/b", f"/ {V1}", {"a": _v1(200_000), "a/b": _v1(-1)}, 2),
        ("3:cpu,cpuacct:/docker/1/c", f"/docker/1 {V1}", {"": _v1(400_000), "c": _v1(50_000)}, 0.5),
        ("3:cpu,cpuacct:/docker/1", f"/elsewhere {V1}", {"": _v1(200_000)}, 2),
        ("3:cpuset:/", "/ cgroup cgroup rw,cpuset", {"": _v1(100_000)}, math.inf),
    ],
)
def test_the_smallest_quota_of_all_groups_around_a_process_counts(
    tmp_path: Path, membership: str, mount: str, quotas: dict[str, dict[str, str]], expected: float
) -> None:
    assert _quota(tmp_path, membership, mount, quotas) == expected


def test_processes_of_one_group_share_its_quota(tmp_path: Path) -> None:
    _quota(tmp_path, "0::/a", f"/ {V2}", {"a": {"cpu.max": "1 1"}, "b": {"cpu.max": "1 1"}})
    one = cpu_quota(tmp_path)
    assert one == cpu_quota(tmp_path)
    (tmp_path / "cgroup").write_text("0::/b\n")
    assert one != cpu_quota(tmp_path)


@pytest.mark.parametrize(
    ("quota", "expected"), [("50000 100000", 1), ("max 100000", None), ("9999999 1", None)]
)
def test_a_process_may_use_the_smaller_of_its_affinity_and_its_quota(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, quota: str, expected: int | None
) -> None:
    _quota(tmp_path, "0::/", f"/ {V2}", {"": {"cpu.max": quota}})
    monkeypatch.setattr(cores, "PROCESS", tmp_path)
    assert available_cores() == (expected or len(os.sched_getaffinity(0)))


def test_without_control_groups_the_affinity_counts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cores, "PROCESS", tmp_path)
    assert available_cores() == len(os.sched_getaffinity(0))


USAGE = {"quota_cpu_s": 7.0, "quota_exhausted_s": 3.0, "throttled_s": 2.0}
STAT_V1 = {"cpu.stat": "nr_periods 50\nnr_throttled 30\nthrottled_time 2000000000"}
STAT_V2 = {"cpu.stat": "usage_usec 7000000\nnr_throttled 30\nthrottled_usec 2000000"}


@pytest.mark.parametrize(
    ("membership", "mount", "files", "expected"),
    [
        ("0::/a/b", V2, {"cpu.max": "20000 100000", **STAT_V2}, USAGE),
        ("0::/a/b", V2, {"cpu.max": "max 100000", **STAT_V2}, {}),
        (
            "3:cpu,cpuacct:/a/b",
            V1,
            {**_v1(20_000), **STAT_V1, "cpuacct.usage": "7" + "0" * 9},
            USAGE,
        ),
    ],
)
def test_the_usage_comes_from_the_cgroup_with_the_quota(
    tmp_path: Path, membership: str, mount: str, files: dict[str, str], expected: dict[str, float]
) -> None:
    _quota(tmp_path, membership, f"/ {mount}", {"a": files, "a/b": {"cpuacct.usage": "1"}})
    assert QuotaUsage(tmp_path).totals() == pytest.approx(expected)


@pytest.mark.parametrize(
    ("system", "file"), [(V2, "memory.max"), ("cgroup cgroup rw,memory", "memory.limit_in_bytes")]
)
def test_a_container_limits_the_memory(tmp_path: Path, system: str, file: str) -> None:
    _quota(tmp_path, "0::/other", f"/ {system}", {"": {file: "5000"}, "other": {file: "max"}})
    assert cores.available_memory_bytes(tmp_path) == 5000
