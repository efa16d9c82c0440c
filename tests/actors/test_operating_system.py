"""Paxoscope works without what only Linux has. No test here has run on a real Mac."""

import errno
import fcntl
import json
import os
import platform
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from actors import operating_system
from actors.cluster.inventory import this_node
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.storage import store
from experiments.storage.environment import ROOT
from tests.support.command import Command
from tests.support.on_ray import TIMEOUT_S
from tests.support.safety import assert_safe

LINUX_ONLY = re.compile(
    r"""/proc\b|/sys/|/dev/shm|["']\\0\w|boot_id|sched_[gs]et|fdatasync|os\.fsync|posix_fa|prctl"""
    r"|pidfd|memfd|eventfd|timerfd|epoll|pipe2|O_DIRECT\b|O_TMPFILE|RLIMIT_AS|prlimit|RUSAGE_THREAD"
    r"|CLOCK_BOOTTIME|TCP_(CORK|QUICKACK|KEEPIDLE|USER_TIMEOUT|INFO)|SO_PEERCRED|MSG_MORE"
    r"|cpu_affinity|(?<!net_)io_counters|memory_maps|\.iowait|\.guest|sigtimedwait|sigwaitinfo|SIGRTMIN"
    r"""|get_context\(["']fork["']\)"""
)
EXEMPT = ("actors/operating_system.py", "experiments/testbed/")


@pytest.mark.system
def test_only_one_module_and_the_test_bed_use_what_only_linux_has() -> None:
    packages = ("actors", "experiments", "dashboards", "paxoscope")
    paths = [path for package in packages for path in (ROOT / package).rglob("*.py")]
    uses = {str(path.relative_to(ROOT)): LINUX_ONLY.search(path.read_text()) for path in paths}
    assert uses[EXEMPT[0]]
    assert {name: use[0] for name, use in uses.items() if use and not name.startswith(EXEMPT)} == {}


# --- Fallbacks ----------------------------------------------------------------------------------


@pytest.mark.parametrize("has_proc", [True, False])
def test_the_counters_of_a_sample_agree_with_psutil(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, has_proc: bool
) -> None:
    if not has_proc:
        monkeypatch.setattr(operating_system, "PROCESS", tmp_path / "self")
    name, before = next(iter(psutil.net_io_counters(pernic=True).items()))
    sent, received = operating_system.InterfaceBytes(name).sent_and_received() or (-1, -1)
    after = psutil.net_io_counters(pernic=True)[name]
    assert before.bytes_sent <= sent <= after.bytes_sent
    assert before.bytes_recv <= received <= after.bytes_recv
    assert operating_system.InterfaceBytes("no such").sent_and_received() is None
    size_bytes = operating_system.ResidentMemory().size_bytes()
    assert size_bytes == pytest.approx(psutil.Process().memory_info().rss, rel=0.05)
    times_s = operating_system.MachineTimes().busy_and_idle_s()
    assert times_s == pytest.approx(
        operating_system.busy_and_idle_s(psutil.cpu_times()._asdict()), rel=0.05
    )


def _pretend_cores(folder: Path, monkeypatch: pytest.MonkeyPatch, cores: list[tuple]) -> None:
    """Make up physical cores, each with its number of threads, its capacity and its top MHz."""
    count = 0
    for threads, capacity, *top_mhz in cores:
        siblings = range(count, count := count + threads)
        for number in siblings:
            about = folder / f"devices/system/cpu/cpu{number}"
            (about / "topology").mkdir(parents=True)
            (about / "topology/thread_siblings_list").write_text(",".join(map(str, siblings)))
            if capacity:
                (about / "cpu_capacity").write_text(f"{capacity}\n")
            for mhz in top_mhz:
                (about / "cpufreq").mkdir()
                (about / "cpufreq/cpuinfo_max_freq").write_text(f"{1000 * mhz}\n")
    monkeypatch.setattr(operating_system, "DEVICES", folder)
    monkeypatch.setattr(operating_system, "allowed_cores", lambda: set(range(count)))


@pytest.mark.parametrize(
    ("cores", "equal"),
    [
        ([(1, 1024)] * 6 + [(1, 600)] * 10, range(6, 16)),
        ([(2, None)] * 6 + [(1, None)] * 10, range(12, 22)),
        ([(1, 400)] * 4 + [(1, 1024)] * 4, range(4, 8)),
        ([(2, 1024)] * 2 + [(2, 980)] * 6, range(16)),
        ([(1, None, 5100)] * 6 + [(1, None, 4400)] * 8 + [(1, None, 2500)] * 2, range(6, 14)),
        ([(2, 1024, 5100)] * 4 + [(2, 1024, 3300)] * 8, range(8, 24)),
        ([(2, None, 5300)] * 2 + [(2, None, 5100)] * 6, range(16)),
        ([(1, 1024, 3000)] * 4 + [(1, 500, 3000)] * 2, range(4)),
    ],
    ids=[
        "capacities", "threads", "as many fast as slow", "favoured cores", "frequencies",
        "one capacity for all", "a small boost", "one frequency for all",
    ],
)  # fmt: skip
def test_the_most_cores_of_one_kind_come_first(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, cores: list, equal: range
) -> None:
    _pretend_cores(tmp_path, monkeypatch, cores)
    found = operating_system.equal_cores()
    assert set().union(*found) == set(equal)
    assert operating_system.physical_cores()[: len(found)] == found
    node = this_node()
    assert (len(node.core_ids), len(node.with_equal_cores().core_ids)) == (len(cores), len(found))


def test_an_interface_is_virtual_unless_a_card_is_behind_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for path in ("eth0/device", "bond0/lower_eth0/device", "veth0", "br0/lower_veth0"):
        (tmp_path / "class/net" / path).mkdir(parents=True)
    monkeypatch.setattr(operating_system, "DEVICES", tmp_path)
    names = "eth0", "bond0", "veth0", "br0", "en0"
    assert list(filter(operating_system.is_virtual_interface, names)) == ["veth0", "br0"]


def test_allocating_without_fallocate_keeps_the_content(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(os, "posix_fallocate", raising=False)
    (path := tmp_path / "file").write_bytes(b"abc")
    with path.open("r+b") as file:
        for size in (5, 2):
            operating_system.allocate(file.fileno(), size)
    assert path.read_bytes() == b"abc\0\0"


@pytest.mark.parametrize("is_supported", [True, False])
def test_a_sync_flushes_the_cache_of_the_drive_where_fsync_does_not(
    monkeypatch: pytest.MonkeyPatch, is_supported: bool
) -> None:
    calls: list[object] = []

    def control(_: int, command: int) -> None:
        if not is_supported:
            raise OSError(errno.ENOTSUP, "not on this file system")
        calls.append(command)

    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control)
    monkeypatch.setattr(os, "fsync", lambda _: calls.append("fsync"))
    operating_system.sync(0)
    operating_system.sync_data(0)
    assert calls == 2 * [51 if is_supported else "fsync"]


def test_a_stopped_process_is_recognised_without_proc(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(operating_system, "is_linux", lambda: False)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        try:
            assert not operating_system.has_stopped(process.pid)
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
            assert operating_system.has_stopped(process.pid)
        finally:
            process.kill()
    assert operating_system.has_stopped(process.pid)


@pytest.mark.system
@pytest.mark.skipif(not shutil.which("lsof"), reason="needs lsof, which macOS has")
def test_a_shell_finds_its_output_without_proc(tmp_path: Path) -> None:
    script = f'readlink() {{ false; }}; echo "$({operating_system.PRINT_PATH_OF_OUTPUT})"'
    with (path := tmp_path / "job log").open("w") as log:
        subprocess.run(["sh", "-c", script], stdout=log, check=True)
    assert path.read_text() == f"{path.resolve()}\n"


# --- Commands -----------------------------------------------------------------------------------


WITHOUT_LINUX = {"PYTHONPATH": f"{ROOT}/tests/support/without_linux{os.pathsep}{ROOT}"}


def without_linux(folder: Path, command: str, code: int = 0) -> subprocess.CompletedProcess[str]:
    """Run a command of Paxoscope. Neither it nor its children have what only Linux has."""
    done = subprocess.run(
        [sys.executable, "-m", "experiments", *command.split()],
        cwd=folder,
        env=os.environ | WITHOUT_LINUX | {"WITHOUT_LINUX_LOG": str(folder / "processes")},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done


SUITE = 'name = "s"\n[base]\nprotocol = "spaxos"\nclients = 2\nwarmup_s = 0.1\n'


@pytest.mark.long
def test_a_suite_runs_in_virtual_time_without_linux(tmp_path: Path) -> None:
    settings = 'backend = "simulation"\nnetwork_delay_ms = 2\nduration_s = 0.3\n'
    (tmp_path / "s.toml").write_text(f"repeats = 2\n{SUITE}{settings}")
    without_linux(tmp_path, "run s.toml --parallel=2")
    runs = store.read_runs(tmp_path / "results" / "s")
    assert [*runs["outcome"]] == ["ok", "ok"]
    assert {*runs["cores"]} == {os.cpu_count()}
    assert runs["cpu_model"].all()
    assert (tmp_path / "results" / "s" / "report.html").is_file()


@pytest.mark.ray
@pytest.mark.long
def test_a_suite_runs_on_ray_without_linux_but_cannot_pin_cores(tmp_path: Path) -> None:
    """The first case has a journal, a shared budget, a paused process and a restarted one."""
    faults = (
        "0.3s pause replica 2; 0.6s resume replica 2; 0.9s kill replica 1; 1s restart replica 1"
    )
    (tmp_path / "s.toml").write_text(
        f'repeats = 1\n{SUITE}duration_s = 2\n[cases.all]\ncrash_model = "full"\n'
        f'egress_mbit_s = 100\nfaults = "{faults}"\n'
        '[cases.pinned]\ncores_per_host = 1\nprotocol = "jpaxos"\n'
    )
    without_linux(tmp_path, "run s.toml --no-report", code=1)
    assert "default_worker.py" in (tmp_path / "processes").read_text()
    runs = store.read_runs(tmp_path / "results" / "s").set_index("case")
    assert_safe(runs.loc["all", "safety"])
    assert runs.loc["all", "outcome"] == "ok"
    assert runs.loc["all", "completed"] > 0
    assert "cores_per_host" in runs.loc["pinned", "outcome"]


@pytest.mark.ray
@pytest.mark.long
def test_a_soft_quota_works_without_linux_but_warns_of_sleeping_cores(tmp_path: Path) -> None:
    (tmp_path / "s.toml").write_text(
        f"repeats = 1\n{SUITE}duration_s = 3\nsoft_quota_cores = 0.05\n"
    )
    without_linux(tmp_path, "run s.toml --no-report")
    runs = store.read_runs(tmp_path / "results" / "s")
    assert runs["cpu_cores_leader_host"].item() == pytest.approx(0.05, rel=0.1)
    assert "sleeping-cores" in set(check_results(runs, NO_SUITE)["rule"])


WITH_REAPER = """
import runpy
import ray._private.utils
ray._private.utils.detect_fate_sharing_support = lambda: False
runpy.run_module("experiments", run_name="__main__")
"""


@pytest.mark.ray
@pytest.mark.long
@pytest.mark.parametrize("end", [signal.SIGINT, signal.SIGKILL])
def test_a_sweep_under_make_ends_with_its_ray_without_linux(tmp_path: Path, end: int) -> None:
    """As on macOS, Ray starts its reaper, and the command does not lead its process group."""
    (tmp_path / "s.toml").write_text(f"repeats = 50\n{SUITE}replicas = 1\nduration_s = 1\n")
    parent = "sh", "-c", 'trap : INT; "$@"; exit $?', "make", sys.executable, "-uc", WITH_REAPER
    command = Command("run", "s.toml", program=parent, folder=tmp_path, environment=WITHOUT_LINUX)
    try:
        command.read_until("[")
        _, driver, *of_ray = command.family()
        assert any("reaper" in " ".join(child.cmdline()) for child in driver.children())
        if end == signal.SIGINT:
            command.press_ctrl_c()
        else:
            driver.kill()
        assert command.ended().code == 128 + end
    finally:
        command.kill()
    _, left = psutil.wait_procs(of_ray, TIMEOUT_S)
    assert [process for process in left if process.status() != psutil.STATUS_ZOMBIE] == []
    assert set(store.read_runs(tmp_path / "results/s")["outcome"]) == {"ok"}


@pytest.mark.parametrize(
    "command",
    ["check --protocol jpaxos --seeds 2 --replicas 3 --faults crash", "messages --protocol jpaxos"],
)
@pytest.mark.long
def test_the_checker_works_without_linux(tmp_path: Path, command: str) -> None:
    assert without_linux(tmp_path, command).stdout


@pytest.mark.long
def test_grading_limits_memory_without_linux(tmp_path: Path) -> None:
    source = (ROOT / "experiments/extras/teaching/exercises/files/small_quorum.py").read_text()
    (tmp_path / "unsolved.py").write_text(source)
    # Bounded, so that a missing limit fails this test and not the machine.
    (tmp_path / "greedy.py").write_text(f"{source}\nKEPT = [b'x' * 10**6 for _ in range(600)]\n")
    without_linux(tmp_path, "grade unsolved.py greedy.py --memory 60 --json all.json", code=1)
    unsolved, greedy = json.loads((tmp_path / "all.json").read_text())
    assert re.search("MB|MemoryError", greedy["reason"])
    assert not re.search("MB|MemoryError|crashed", unsolved["reason"])


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("command", ["up", "list"])
def test_the_test_bed_refuses_in_one_line_without_linux(tmp_path: Path, command: str) -> None:
    (line,) = without_linux(tmp_path, f"testbed {command}", code=2).stderr.splitlines()
    assert "Linux" in line


KEEP_AND_RELEASE = """
import threading, psutil
from actors.operating_system import keep_free_memory, release_free_memory

def run():
    print(psutil.Process().memory_info().rss >> 20)
    keep_free_memory()
    [b"x" * (1 << 20) for _ in range(100)]
    print(psutil.Process().memory_info().rss >> 20)
    release_free_memory()
    print(psutil.Process().memory_info().rss >> 20)

threading.Thread(target=run).start()
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="needs glibc")
def test_a_thread_keeps_freed_memory_only_until_its_release() -> None:
    output = subprocess.check_output([sys.executable, "-c", KEEP_AND_RELEASE])
    before_mib, kept_mib, after_mib = map(int, output.split())
    assert kept_mib > before_mib + 60
    assert after_mib < before_mib + 10
