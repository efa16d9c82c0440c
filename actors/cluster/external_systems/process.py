"""The process of one host of an external system, with its folder and its log.

Nothing outlives the actor that owns it, even if that is killed by SIGKILL: a guardian shell reads a
pipe from the actor. When the pipe closes, it kills the process group and removes the folder.
"""

import errno
import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

import psutil

from actors.operating_system import skipping_unreadable_process
from actors.systems.system import SPARE_PORTS, Host
from actors.transport.ports import declared_ports, no_free_port, shuffled

FOLDER_PREFIX = "paxoscope-host-"

PORTS = range(20_000, 32_768)
"""The default ports for hosts: above those of Ray's workers, and below the ephemeral ports."""

LOG_LINES = 3
LOG_CHARACTERS = 600
"""How much of the end of a log an error shows."""

LOG_BYTES = 1 << 20
"""How much of the end of each incarnation's log an unsafe run keeps."""

# The guardian gets the folder as $0 and a further command as $1. The last line of its input is the
# process group to kill. It runs in the background and is orphaned, because Ray kills the children
# of an actor together with the actor.
_GUARDIAN = """exec 3<&0; (
    while read -r line <&3; do group=$line; done
    [ -n "$group" ] && kill -s KILL -- "-$group"
    eval "$1"
    rm -rf "$0" || { sleep 1; rm -rf "$0"; }
) &"""


class HostProcess:
    """Reserves a folder and ports for a host at `ip`, and starts, signals and measures it.

    The guardian also runs the shell command `clean_up`.
    """

    def __init__(self, number: int, ip: str, clean_up: str = "") -> None:
        self._port_reservations = _reserve_ports(ip, 2 + SPARE_PORTS)
        folder = Path(tempfile.mkdtemp(prefix=FOLDER_PREFIX))
        guardian = subprocess.Popen(  # noqa: S603 - our own script.
            ["/bin/sh", "-c", _GUARDIAN, folder, clean_up],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
            bufsize=0,
        )
        guardian.wait()  # The shell ends at once, and leaves the guardian in the background.
        assert guardian.stdin is not None
        self._guardian_input = guardian.stdin
        peer_port, client_port = (bound.getsockname()[1] for bound in self._port_reservations[:2])
        self._earlier_logs = b""
        self.host = Host(number, ip, peer_port, client_port, folder)
        self.members: list[psutil.Process] = []
        """The process and its descendants, as of `find_descendants`."""
        self._process: subprocess.Popen[bytes] | None = None
        self._cpu_s: dict[psutil.Process, float] = {}

    def start(self, command: Sequence[str]) -> None:
        """Start the process in a group of its own. Raise OSError if there is no such program."""
        for reserved in self._port_reservations:
            reserved.close()
        self._earlier_logs = self.logs()
        with self.host.log.open("wb") as log:
            self._process = subprocess.Popen(  # noqa: S603 - the user's choice.
                command,
                cwd=self.host.folder,
                stdin=subprocess.PIPE,  # Some servers exit at the end of their input.
                stdout=log,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        self._guardian_input.write(b"%d\n" % self._process.pid)
        self.members = [psutil.Process(self._process.pid)]

    def find_descendants(self) -> None:
        """Measure the processes that this one has started, too. The search takes milliseconds."""
        if self.members:
            root = self.members[0]
            with skipping_unreadable_process():
                self.members = [root, *root.children(recursive=True)]

    def signal(self, number: signal.Signals) -> None:
        """Send a signal to the process and its descendants, if it is started."""
        if self._process is not None:
            with suppress(ProcessLookupError, PermissionError):  # macOS: only zombies are left.
                os.killpg(self._process.pid, number)

    def kill(self) -> None:
        """Kill the process, and wait until it has ended. Its folder stays."""
        if self._process is not None:
            self.cpu_s()  # Remembers its CPU time, which cannot be read after its end.
            self.signal(signal.SIGKILL)
            self._guardian_input.write(b"\n")  # Clears its group, whose id Linux may reuse.
            self._process.communicate()  # Closes its input, and waits.
            self._process = None
            self.members = []

    def remove(self) -> None:
        """Kill the process, and remove its folder."""
        self.kill()
        for reserved in self._port_reservations:
            reserved.close()
        shutil.rmtree(self.host.folder, ignore_errors=True)
        self._guardian_input.close()

    def exit_reason(self) -> str:
        """Return how the process has ended by itself, or "" if it has not."""
        code = self._process.poll() if self._process else None
        if code is None:
            return ""
        return f"exited with code {code}" if code >= 0 else f"was killed by signal {-code}"

    def end_of_log(self) -> str:
        """Return a clause with the last lines of the output."""
        lines = self._read_log_tail(LOG_CHARACTERS).decode(errors="replace").splitlines()
        last_lines = [line.strip() for line in lines if line.strip()][-LOG_LINES:]
        return f"its log ends: {' | '.join(last_lines)}" if last_lines else "its log is empty"

    def logs(self) -> bytes:
        """Return the end of the output of each start of the process, joined in order."""
        return self._earlier_logs + self._read_log_tail(LOG_BYTES)

    def _read_log_tail(self, size: int) -> bytes:
        with suppress(OSError), self.host.log.open("rb") as log:
            log.seek(max(0, os.fstat(log.fileno()).st_size - size))
            return log.read()
        return b""

    def cpu_s(self) -> float:
        """Return the CPU time so far, including killed processes."""
        for member in self.members:
            with skipping_unreadable_process():
                times = member.cpu_times()
                self._cpu_s[member] = max(self._cpu_s.get(member, 0.0), times.user + times.system)
        return sum(self._cpu_s.values())

    def rss_bytes(self) -> float:
        """Return the resident memory."""
        size = 0
        for member in self.members:
            with skipping_unreadable_process():
                size += member.memory_info().rss
        return size


def _reserve_ports(ip: str, count: int) -> list[socket.socket]:
    """Return sockets that are bound to free ports in a row. Raise OSError if there are none."""
    allowed = declared_ports() or PORTS
    for start in shuffled(range(allowed.start, allowed.stop - count + 1, count)):
        try:
            return _bind_all(ip, range(start, start + count))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
    raise no_free_port(ip, allowed)


def _bind_all(ip: str, ports: range) -> list[socket.socket]:
    """Return a bound socket for each port. If one is taken, close all and raise OSError."""
    family = socket.AF_INET6 if ":" in ip else socket.AF_INET
    with ExitStack() as on_error:
        sockets = [on_error.enter_context(socket.socket(family)) for _ in ports]
        for unbound, port in zip(sockets, ports, strict=True):
            unbound.bind((ip, port))
        on_error.pop_all()
    return sockets
