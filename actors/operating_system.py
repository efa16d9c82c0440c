"""Everything that only Linux offers, each with a fallback for macOS and other Unix systems.

No other module uses such calls or paths, except the test bed, which refuses to run elsewhere.
The playground imports this module in browsers, which lack `psutil` and `resource`.
"""

import fcntl
import json
import math
import os
import platform
import re
import signal
import struct
import subprocess
import sys
import threading
import time
import weakref
from collections.abc import Callable, Collection, Generator, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

PROCESS = Path("/proc/self")
"""The folder in which Linux describes this process. Other systems have none."""

DEVICES = Path("/sys")
"""The folder in which Linux describes the hardware."""

_SIBLINGS = "topology/thread_siblings_list"

_THREAD_HEAP_BYTES = 64 << 20
"""The size of the heaps from which glibc serves threads, such as an actor's event loop thread."""

EQUAL_SPEED_SHARE = 0.9
"""Cores of one kind reach at least this share of the speed of their best one, which may boost."""

SHORT_TEMPORARY_FOLDERS = ("/tmp", "/var/tmp", "/dev/shm")  # noqa: S108 - callers make a private one.
"""Folders for the files of Unix sockets, whose paths are limited to 108 bytes, or 104 on macOS.

macOS lacks the last one.
"""

PRINT_PATH_OF_OUTPUT = "readlink /proc/$$/fd/1 || lsof -a -p $$ -d 1 -Fn | sed -n 's/^n//p'"
"""A shell command that prints the path of the shell's standard output."""

MEMORY_POLL_S = 0.02
"""The CPU time between two checks of a memory limit."""

MEMORY_GRACE_BYTES = 16 << 20
"""How much a process may allocate beyond its memory limit, to handle `MemoryExceeded`."""


def is_linux() -> bool:
    """Return whether this is Linux, with /proc mounted."""
    return sys.platform == "linux" and PROCESS.exists()


# --- The machine --------------------------------------------------------------------------------


def expand_home(path: str | os.PathLike[str]) -> Path:
    """Return a user's path with the home folder in place of a leading `~` or `~user`.

    Like a shell, and unlike `Path.expanduser`, this keeps the name if there is no such user.
    """
    return Path(os.path.expanduser(path))


@cache
def machine_id() -> str:
    """Return the id of this machine, the same for all processes on it."""
    boot_id = _read_or_empty("/proc/sys/kernel/random/boot_id") or _sysctl("kern.bootsessionuuid")
    return boot_id or platform.node()


def clock_id() -> str:
    """Return the id of the monotonic clock, the same for all processes that share its origin.

    Since Linux 5.6, containers and the hosts of a test bed may have clocks of their own.
    """
    return machine_id() + _read_or_empty(PROCESS / "timens_offsets")


def has_floating_cores() -> bool:
    """Return whether this is a laptop's virtual machine, which may move cores to another kind."""
    release = platform.release().lower()
    return any(name in release for name in ("microsoft", "linuxkit", "orbstack"))


def cpu_model() -> str:
    """Return the processor's name, or at least its architecture."""
    for line in _read_or_empty("/proc/cpuinfo").splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return _sysctl("machdep.cpu.brand_string") or platform.machine()


def is_virtual_interface(name: str) -> bool:
    """Return whether no network card is known to be behind an interface, as in a pod."""

    def has_card(folder: Path) -> bool:  # A bond or a VLAN has links to its lower interfaces.
        return (folder / "device").exists() or any(map(has_card, folder.glob("lower_*")))

    interface = DEVICES / "class/net" / name
    return interface.exists() and not has_card(interface)


def shaped_rate_mbit_s(name: str) -> float:
    """Return the rate to which a token bucket limits what an interface sends; inf without one."""
    with suppress(OSError, ValueError, LookupError):  # Only Linux has `tc`, if it is installed.
        command = ["tc", "-json", "qdisc", "show", "dev", name, "root"]
        queue, *_ = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)  # noqa: S603 # No shell.
        if queue["kind"] == "tbf":
            return float(queue["options"]["rate"]) * 8 / 1e6
    return math.inf


def busy_and_idle_s(times: Mapping[str, float]) -> tuple[float, float]:
    """Return the busy and the idle seconds in the fields of `psutil.cpu_times`."""
    idle_s = times["idle"] + times.get("iowait", 0.0)
    # Linux counts virtual machines twice: as guest time and as user time.
    guests_s = times.get("guest", 0.0) + times.get("guest_nice", 0.0)
    return sum(times.values()) - idle_s - guests_s, idle_s


def _read_or_empty(path: str | Path) -> str:
    with suppress(OSError):
        return Path(path).read_text(encoding="utf-8")
    return ""


def _sysctl(name: str) -> str:
    """Return a value of the kernel of macOS, or "" if there is none."""
    command = ["/usr/sbin/sysctl", "-n", name]
    with suppress(OSError, subprocess.CalledProcessError):
        result = subprocess.run(command, capture_output=True, text=True, check=True)  # noqa: S603 - our own arguments.
        return result.stdout.strip()
    return ""


# --- Counters that each sample reads --------------------------------------------------------------


class KernelFile:
    """A file of Linux with counters, which stays open as long as this object exists.

    With cold caches, opening such a file takes several times as long as reading it.
    """

    def __init__(self, path: Path) -> None:
        self._descriptor = -1
        with suppress(OSError):
            self._descriptor = os.open(path, os.O_RDONLY)
            weakref.finalize(self, os.close, self._descriptor)

    def read(self) -> bytes:
        """Return up to 4 KiB from the start, or nothing if there is no such file."""
        try:
            return os.pread(self._descriptor, 4096, 0)
        except OSError:
            return b""


class ResidentMemory:
    """The resident memory of the process that has created this."""

    def __init__(self) -> None:
        self._file = KernelFile(PROCESS / "statm")
        self._page_bytes = os.sysconf("SC_PAGE_SIZE")

    def size_bytes(self) -> int:
        """Return the size now."""
        if content := self._file.read():
            return int(content.split()[1]) * self._page_bytes
        import psutil  # noqa: PLC0415 - browsers lack it.

        return int(psutil.Process().memory_info().rss)


class MachineTimes:
    """The time that all cores of this machine have spent."""

    def __init__(self) -> None:
        self._file = KernelFile(PROCESS.with_name("stat"))
        self._tick_s = 1 / os.sysconf("SC_CLK_TCK")

    def busy_and_idle_s(self) -> tuple[float, float]:
        """Return the busy and the idle seconds so far."""
        if content := self._file.read():
            # See proc_stat(5). The later fields are parts of these.
            names = "user", "nice", "system", "idle", "iowait", "irq", "softirq", "steal"
            times_s = (int(ticks) * self._tick_s for ticks in content.split(None, 9)[1:9])
            return busy_and_idle_s(dict(zip(names, times_s, strict=True)))
        import psutil  # noqa: PLC0415 - browsers lack it.

        return busy_and_idle_s(psutil.cpu_times()._asdict())


class CoreWait:
    """The time for which the thread that has created this was ready to run, but had no core."""

    def __init__(self) -> None:
        self._file = KernelFile(PROCESS.with_name("thread-self") / "schedstat")

    def total_s(self) -> float:
        """Return the time so far; 0 if the system does not count it."""
        content = self._file.read()
        return 1e-9 * int(content.split()[1]) if content else 0.0


class InterfaceBytes:
    """The traffic of the network interface with a name."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._file = KernelFile(PROCESS / "net" / "dev")
        self._line = re.compile(
            rb"^ *%b: *(\d+)(?: +\d+){7} +(\d+) " % re.escape(name.encode()), re.MULTILINE
        )

    def sent_and_received(self) -> tuple[int, int] | None:
        """Return the bytes so far, or None if there is no such interface."""
        if line := self._line.search(self._file.read()):
            return int(line[2]), int(line[1])
        import psutil  # noqa: PLC0415 - browsers lack it.

        counters = psutil.net_io_counters(pernic=True).get(self._name)
        return None if counters is None else (counters.bytes_sent, counters.bytes_recv)


# --- Processes ----------------------------------------------------------------------------------


def allowed_cores() -> set[int]:
    """Return the numbers of the cores that this thread may run on."""
    if hasattr(os, "sched_getaffinity"):
        return os.sched_getaffinity(0)
    return set(range(os.cpu_count() or 1))


def physical_cores() -> list[set[int]]:
    """Return the allowed cores, in a set for each physical core. The `equal_cores` come first."""
    equal = equal_cores()
    return sorted(_threads_by_core(), key=lambda threads: threads not in equal)


def equal_cores() -> list[set[int]]:
    """Return the largest group of equally fast physical cores, each as its allowed threads.

    Laptops have fast and slow cores. They differ in speed, or only the fast ones have two threads.
    """
    cores = _threads_by_core()
    is_single = [_about_core(min(core), _SIBLINGS).isdigit() for core in cores]
    kinds = list(zip(_relative_speeds([min(core) for core in cores]), is_single, strict=True))

    def up_to(highest: int, *, single: bool) -> list[set[int]]:
        return [
            core
            for core, (speed, has_one_thread) in zip(cores, kinds, strict=True)
            if has_one_thread == single and EQUAL_SPEED_SHARE * highest <= speed <= highest
        ]

    fastest_first = sorted(set(kinds), key=lambda kind: (-kind[0], kind[1]))
    return max((up_to(highest, single=single) for highest, single in fastest_first), key=len)


def equal_threads() -> set[int]:
    """Return the allowed threads of all `equal_cores`."""
    return set().union(*equal_cores())


def _relative_speeds(cores: Collection[int]) -> list[int]:
    """Return each core's capacity, or its top frequency if the capacities tell no cores apart.

    On x86, Linux states capacities only from 6.16 on, and for many processors the same for all.
    """
    capacities = [int(_about_core(core, "cpu_capacity") or 1) for core in cores]
    if len(set(capacities)) > 1:
        return capacities
    return [int(_about_core(core, "cpufreq/cpuinfo_max_freq") or 1) for core in cores]


def _threads_by_core() -> list[set[int]]:
    by_siblings: dict[str, set[int]] = {}
    for core in sorted(allowed_cores()):
        by_siblings.setdefault(_about_core(core, _SIBLINGS) or str(core), set()).add(core)
    return list(by_siblings.values())


def _about_core(core: int, file: str) -> str:
    return _read_or_empty(DEVICES / f"devices/system/cpu/cpu{core}" / file).strip()


def cpu_clock_of_thread() -> Callable[[], float]:
    """Return a function with which any thread reads this thread's CPU seconds, until it ends.

    On macOS, which has no such clocks, the function returns 0.
    """
    if not hasattr(time, "pthread_getcpuclockid"):
        return lambda: 0.0
    return partial(time.clock_gettime, time.pthread_getcpuclockid(threading.get_ident()))


def pin_thread(cores: Collection[int]) -> bool:
    """Restrict this thread to some cores. Return false if this system cannot do that."""
    if not hasattr(os, "sched_setaffinity"):
        return False
    os.sched_setaffinity(0, cores)
    return True


_BUSY_LOOP = """
import os, sys
parent = int(sys.argv[1])
while os.getppid() == parent:
    sum(range(100_000))
"""
"""The program of a busy loop. The loop ends with its parent, even if the parent is killed."""


@contextmanager
def idle_loops(cores: Collection[int], cgroup: Path | None = None) -> Iterator[list[int]]:
    """Run a busy loop on each core, which yields to any other work; yield their process ids.

    A low priority counts only within a control group. So the loops join `cgroup`, if given, which
    needs root. Raise OSError if the system has no such scheduling class.
    """
    if not (is_linux() and hasattr(os, "sched_setscheduler")):
        raise OSError("only Linux has the scheduling class SCHED_IDLE")
    command = [sys.executable, "-I", "-S", "-c", _BUSY_LOOP, str(os.getpid())]
    with ExitStack() as undo:
        loops = []
        for core in cores:
            # In a process group of its own, it does not receive Ctrl-C.
            loop = undo.enter_context(subprocess.Popen(command, process_group=0))  # noqa: S603 - our own program.
            undo.callback(loop.kill)
            os.sched_setaffinity(loop.pid, [core])
            os.sched_setscheduler(loop.pid, os.SCHED_IDLE, os.sched_param(0))
            if cgroup is not None:
                (cgroup / "cgroup.procs").write_text(str(loop.pid))
            loops.append(loop.pid)
        yield loops


class TimerFile:
    """A file that becomes readable at a time of `time.monotonic`. Raises OSError off Linux."""

    def __init__(self) -> None:
        if not hasattr(os, "timerfd_create"):
            raise OSError("no timer file is available")
        self.descriptor = os.timerfd_create(time.CLOCK_MONOTONIC)

    def set(self, at_s: float | None) -> None:
        """Make the file unreadable until a time, or for ever."""
        at_ns = 0 if at_s is None else max(1, math.ceil(at_s * 1e9))
        os.timerfd_settime_ns(self.descriptor, flags=os.TFD_TIMER_ABSTIME, initial=at_ns)

    def close(self) -> None:
        """Close the file."""
        os.close(self.descriptor)


def keep_free_memory() -> None:
    """Make glibc, if this process uses it, reuse freed blocks until `release_free_memory`.

    By default it returns large blocks to the kernel, so each new batch faults its pages in again.
    """
    _set_spare_memory(_THREAD_HEAP_BYTES)  # With less, a heap is unmapped whenever it empties.


def release_free_memory() -> None:
    """Return the free memory of this process to the system, if it uses glibc."""
    import ctypes  # noqa: PLC0415 - browsers lack it.

    _set_spare_memory(128 << 10)  # The default.
    bytearray(1 << 20)  # The end of this thread's heap is trimmed only when a large block is freed.
    with suppress(AttributeError):
        ctypes.CDLL(None).malloc_trim(0)


def _set_spare_memory(size_bytes: int) -> None:
    import ctypes  # noqa: PLC0415 - browsers lack it.

    trim_threshold, top_pad, mmap_threshold = -1, -2, -3  # From malloc.h.
    with suppress(AttributeError):
        set_option = ctypes.CDLL(None).mallopt
        set_option(mmap_threshold, _THREAD_HEAP_BYTES // 2)  # The maximum.
        set_option(trim_threshold, size_bytes)
        set_option(top_pad, size_bytes)


def raise_limit_of_open_files() -> None:
    """Let this process, and those that it starts, open as many files as the hard limit allows."""
    import resource  # noqa: PLC0415 - browsers lack it.

    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with suppress(ValueError, OSError):  # macOS may refuse a hard limit that is infinite.
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def skipping_unreadable_process() -> suppress:
    """Return a context that ends quietly if psutil cannot read a process.

    The process may have ended, or belong to another user. On macOS, that can raise SystemError.
    """
    import psutil  # noqa: PLC0415 - browsers lack it.

    return suppress(psutil.Error, SystemError)


def has_stopped(process: int) -> bool:
    """Return whether all threads of a process are suspended, or it has ended."""
    if not is_linux():
        import psutil  # noqa: PLC0415 - browsers lack it.

        with skipping_unreadable_process():
            return psutil.Process(process).status() in (psutil.STATUS_STOPPED, psutil.STATUS_ZOMBIE)
        return True
    try:
        threads = [path.read_text() for path in Path(f"/proc/{process}/task").glob("*/stat")]
    except OSError:  # A thread has just ended.
        return False
    # The state follows the name of the program, which is in parentheses and may contain anything.
    states = [stat.rpartition(")")[2].split()[0] for stat in threads]
    return all(state in ("T", "t", "Z", "X") for state in states)  # Stopped, traced, zombie, dead.


class MemoryExceeded(BaseException):
    """The process has grown beyond its limit. Code that catches Exception does not catch this."""


def limit_memory(more_bytes: int) -> None:
    """Make the main thread raise an exception when this process grows by more than `more_bytes`.

    A timer checks the resident memory, and raises MemoryExceeded. Enough memory is left then for a
    traceback, which Python cannot build once allocations fail. Linux also refuses to allocate much
    more, so that a single large allocation raises MemoryError. macOS has no reliable equivalent.
    """
    import resource  # noqa: PLC0415 - browsers lack it.

    import psutil  # noqa: PLC0415 - as above.

    process = psutil.Process()
    if is_linux():
        refused_bytes = process.memory_info().vms + more_bytes + MEMORY_GRACE_BYTES
        resource.setrlimit(resource.RLIMIT_AS, (refused_bytes, refused_bytes))
    limit = process.memory_info().rss + more_bytes

    def check(*_: object) -> None:
        nonlocal limit
        if (used := process.memory_info().rss) > limit:
            limit = used + MEMORY_GRACE_BYTES
            raise MemoryExceeded

    signal.signal(signal.SIGPROF, check)
    signal.setitimer(signal.ITIMER_PROF, MEMORY_POLL_S, MEMORY_POLL_S)


def stop_memory_checks() -> None:
    """Stop the timer of `limit_memory`. Linux still refuses large allocations."""
    signal.signal(signal.SIGPROF, signal.SIG_IGN)


def delaying_syncs(delay_ms: float) -> list[str]:
    """Return a command prefix that delays each of the command's syncs. It needs strace."""
    if not delay_ms:
        return []
    syncs = "fdatasync,fsync"
    return [
        # With -D, the command keeps its process id. With seccomp, no other call is slowed down.
        *("strace", "-D", "-f", "-qq", "--seccomp-bpf", "-o", os.devnull),
        *("-e", f"trace={syncs}"),
        *("-e", f"inject={syncs}:delay_exit={round(1e3 * delay_ms)}"),
    ]


# --- Files and sockets --------------------------------------------------------------------------


def sync(descriptor: int) -> None:
    """Make a file or a folder survive a power cut. Raise OSError if that fails."""
    if hasattr(fcntl, "F_FULLFSYNC"):  # On macOS, fsync leaves the data in the drive's cache.
        with suppress(OSError):  # Some file systems lack it.
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
    os.fsync(descriptor)


def sync_data(descriptor: int) -> None:
    """Sync a file as `sync` does, but skip its timestamps where that is possible."""
    if hasattr(os, "fdatasync") and not hasattr(fcntl, "F_FULLFSYNC"):
        os.fdatasync(descriptor)
    else:
        sync(descriptor)


def allocate(descriptor: int, size: int) -> None:
    """Extend a file to `size` bytes on disk, keeping its content. Raise OSError without space."""
    if hasattr(os, "posix_fallocate"):
        os.posix_fallocate(descriptor, 0, size)
        return
    fcntl.flock(descriptor, fcntl.LOCK_EX)  # Another process may extend it, and then write to it.
    try:
        while (end := os.fstat(descriptor).st_size) < size:
            os.pwrite(descriptor, bytes(size - end), end)
    finally:
        fcntl.flock(descriptor, fcntl.LOCK_UN)


def abstract_socket(name: str) -> str:
    """Return the address of a Unix socket without a file, or "" if this system has none.

    A socket with a file is no substitute: a killed process would leave the file behind, and macOS
    limits its path to 104 bytes.
    """
    return f"\0{name}" if is_linux() else ""


class TcpCounts(NamedTuple):
    """The traffic of a TCP connection so far. The bytes are without headers."""

    bytes_out: int = 0
    bytes_in: int = 0
    packets_out: int = 0
    packets_in: int = 0


def tcp_connections() -> dict[int, TcpCounts]:
    """Return the established TCP connections of this machine by the ids of their sockets.

    Any user may ask Linux for them, as `ss` does: see sock_diag(7). Other systems have none.
    """
    return {
        each.socket_id: TcpCounts(*_TCP_COUNTS.unpack_from(each.tcp_info))
        for each in _tcp_sockets()
        # Connections that nobody has accepted yet have the id 0.
        if each.socket_id and len(each.tcp_info) >= _TCP_COUNTS.size
    }


class _Connection(NamedTuple):
    """An established TCP connection, as the kernel describes it."""

    socket_id: int
    source: bytes
    destination: bytes
    unacknowledged_bytes: int
    tcp_info: bytes
    memory_info: bytes


def bytes_waiting_for_network(ip: str) -> tuple[int, int] | None:
    """Return the queued and the delayed bytes of the TCP connections from `ip` to other addresses.

    Queued bytes wait on this machine, although the receiver has room.
    Delayed bytes are acknowledged late, because of a queue on the way or of a slow reader.
    Return None if the system does not report this.
    """
    connections = [each for each in _tcp_sockets() if len(each.tcp_info) >= _TCP_SENDER.size]
    if not connections:
        return None
    own = _packed_addresses(ip)
    waiting = [
        _waiting_bytes(each)
        for each in connections
        if each.unacknowledged_bytes and each.source in own and each.destination not in own
    ]
    return sum(queued for queued, _ in waiting), sum(delayed for _, delayed in waiting)


@cache
def _packed_addresses(ip: str) -> set[bytes]:
    """Return the forms that an IP address or a name has in `inet_diag_msg`."""
    import socket  # noqa: PLC0415 - browsers need no sockets.

    if ":" in ip:
        return {socket.inet_pton(socket.AF_INET6, ip)}
    packed = socket.inet_aton(socket.gethostbyname(ip))
    return {packed + bytes(12), bytes(10) + b"\xff\xff" + packed}  # In IPv4 and in IPv6 sockets.


def _waiting_bytes(connection: _Connection) -> tuple[int, int]:
    """Return the queued and the delayed bytes of a connection."""
    segment_bytes, rtt_us, unsent_bytes, rtt_us_min, window_bytes = _TCP_SENDER.unpack_from(
        connection.tcp_info
    )
    sent_bytes = connection.unacknowledged_bytes - unsent_bytes
    if sent_bytes + segment_bytes > window_bytes:  # The receiver has no room for more.
        return 0, 0
    (at_interface_bytes,) = _SOCKET_MEMORY.unpack_from(connection.memory_info)
    # Any receiver may delay the acknowledgement of two segments.
    delayed_bytes = max(0, sent_bytes - 2 * segment_bytes) if rtt_us > 2 * rtt_us_min else 0
    return unsent_bytes + min(sent_bytes, at_interface_bytes), delayed_bytes


def _tcp_sockets() -> Iterator[_Connection]:
    """Yield each established connection."""
    import socket  # noqa: PLC0415 - browsers need no sockets.

    if not is_linux():
        return
    with (
        suppress(OSError),
        socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as kernel,
    ):
        for family in (socket.AF_INET, socket.AF_INET6):  # Java uses IPv6 sockets for both.
            kernel.send(_request_for_connections(family))
            has_more = True
            while has_more:
                has_more = yield from _read_connections(kernel.recv(1 << 16))


# The numbers and the structures of the kernel's headers, under their names there.
_NETLINK_SOCK_DIAG = 4
_SOCK_DIAG_BY_FAMILY = 20
_NLM_F_REQUEST = 0x1
_NLM_F_DUMP = 0x300
_IPPROTO_TCP = 6
_INET_DIAG_INFO = 2
_INET_DIAG_SKMEMINFO = 7
_TCP_ESTABLISHED = 1

_REQUEST = struct.Struct("=IHH8xBBBxI48x")
"""`nlmsghdr` (size, type, flags) and `inet_diag_req_v2` (family, protocol, attributes, states)."""
_MESSAGE = struct.Struct("=IH")
"""The size and the type in `nlmsghdr`."""
_SOCKET = struct.Struct("=24x16s16s20xI4xI")
"""The addresses, the unacknowledged bytes and the inode in `nlmsghdr` and `inet_diag_msg`."""
_SOCKET_MEMORY = struct.Struct("=8xI")
"""`SK_MEMINFO_WMEM_ALLOC`: the memory of the packets that have not left the interface yet."""
_ATTRIBUTE = struct.Struct("=HH")
"""The size and the type in `nlattr`."""
_TCP_COUNTS = struct.Struct("=120xQQII")
"""The fields of `TcpCounts` in `tcp_info`."""
_TCP_SENDER = struct.Struct("=16xI48xI72xII76xI")
"""`snd_mss`, `rtt`, `notsent_bytes`, `min_rtt` and `snd_wnd` in `tcp_info`, since Linux 5.4."""


def _request_for_connections(family: int) -> bytes:
    """Return the request for all established TCP connections of a family, with their counts."""
    header = _REQUEST.size, _SOCK_DIAG_BY_FAMILY, _NLM_F_REQUEST | _NLM_F_DUMP
    attributes = 1 << (_INET_DIAG_INFO - 1) | 1 << (_INET_DIAG_SKMEMINFO - 1)
    states = 1 << _TCP_ESTABLISHED
    return _REQUEST.pack(*header, family, _IPPROTO_TCP, attributes, states)


def _read_connections(reply: bytes) -> Generator[_Connection, None, bool]:
    """Yield the connections in a part of the kernel's reply; return whether more parts follow."""
    message_start = 0
    while message_start < len(reply):
        message_bytes, message_type = _MESSAGE.unpack_from(reply, message_start)
        if message_type != _SOCK_DIAG_BY_FAMILY:  # The end of the reply, or an error.
            return False
        source, destination, unacknowledged, socket_id = _SOCKET.unpack_from(reply, message_start)
        values = {_INET_DIAG_INFO: b"", _INET_DIAG_SKMEMINFO: bytes(_SOCKET_MEMORY.size)}
        attribute_start = message_start + _SOCKET.size
        while attribute_start < message_start + message_bytes:
            attribute_bytes, attribute_type = _ATTRIBUTE.unpack_from(reply, attribute_start)
            if attribute_type in values:
                value = slice(attribute_start + _ATTRIBUTE.size, attribute_start + attribute_bytes)
                values[attribute_type] = reply[value]
            padding = -attribute_bytes % 4  # Attributes begin at multiples of 4 bytes.
            attribute_start += attribute_bytes + padding
        yield _Connection(socket_id, source, destination, unacknowledged, *values.values())
        message_start += message_bytes
    return True


def socket_ids(process: int) -> set[int]:
    """Return the ids of the sockets of a process; none if it has ended, or this is not Linux."""
    ids = set()
    with suppress(OSError):
        for descriptor in os.scandir(f"/proc/{process}/fd"):
            with suppress(OSError):
                if (target := os.readlink(descriptor)).startswith("socket:["):
                    ids.add(int(target.removeprefix("socket:[").removesuffix("]")))
    return ids
