"""Hides from Paxoscope what macOS lacks, in every process with this folder in PYTHONPATH.

Ray and psutil are still Linux builds, so they keep /proc. Each process adds its command line to
the file that WITHOUT_LINUX_LOG names.
"""

import errno
import os
import resource
import sys
from collections import namedtuple

import psutil

_OURS = ("actors", "experiments", "dashboards", "paxoscope")
_CpuTimes = namedtuple("_CpuTimes", "user nice system idle")


def _is_our_call() -> bool:
    """Return whether the nearest caller outside of the standard library is Paxoscope."""
    frame = sys._getframe()
    while frame := frame.f_back:
        package = frame.f_globals.get("__name__", "").partition(".")[0]
        if package != __name__ and package not in sys.stdlib_module_names:
            return package in _OURS
    return False


def _hide(path: object) -> None:
    if str(path).startswith(("/proc", "/sys", "/dev/shm", "\0")) and _is_our_call():  # noqa: S108 - hidden.
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(path))


def _audit(event: str, arguments: tuple[object, ...]) -> None:
    if event in ("open", "os.scandir", "os.listdir"):
        _hide(arguments[0])
    elif event in ("socket.bind", "socket.connect"):
        _hide(arguments[1])
    elif event == "resource.setrlimit" and arguments[0] == resource.RLIMIT_AS:
        raise ValueError("current limit exceeds maximum limit")


def _stat(path, *, _real=os.stat, **options):
    _hide(path)
    return _real(path, **options)


def _cpu_times(*arguments, _real=psutil.cpu_times, **options):
    times = _real(*arguments, **options)
    return _CpuTimes(*times[:4]) if _is_our_call() else times


def _cmdline(process, _real=psutil.Process.cmdline):
    if process.pid == 1:  # As for a protected process on macOS.
        raise SystemError("proc_cmdline returned a result with an exception set")
    return _real(process)


for _name in (
    "sched_getaffinity", "sched_setaffinity", "fdatasync", "posix_fallocate", "posix_fadvise",
    "pidfd_open", "pipe2", "memfd_create", "eventfd", "O_DIRECT", "O_TMPFILE",
):  # fmt: skip
    vars(os).pop(_name, None)
if hasattr(os, "process_cpu_count"):  # As without `sched_getaffinity`.
    os.process_cpu_count = os.cpu_count
del psutil.Process.cpu_affinity, psutil.Process.io_counters, psutil.Process.rlimit
os.stat, psutil.cpu_times = _stat, _cpu_times
psutil.Process.cmdline = _cmdline
sys.addaudithook(_audit)

if _log := os.environ.get("WITHOUT_LINUX_LOG"):
    with open(_log, "a") as _file:
        print(*sys.orig_argv, file=_file)
