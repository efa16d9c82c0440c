"""Hosts on one machine, each with its own network interface, CPU quota and clock.

A host is a network namespace with a loopback interface and `eth0`. A bridge in a namespace of its
own connects all hosts, so the machine's interfaces and addresses do not change. Both ends of a link
send through a token bucket (`tbf`). The processes of a host are in a control group. Each host has
its own monotonic clock, except the first one by name.

All names begin with the network's name, so that its remains can be found and removed.
"""

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import psutil

from actors import operating_system
from experiments.errors import SUDO_PAXOSCOPE, InputError, RunFailed
from experiments.testbed import cgroups

BURST_MS = 1.0
"""How much may leave an interface at once, as time at its rate: timers are not exact."""

BURST_BYTES_MIN = 32 * 1024

RATE_MBIT_S_MIN = 0.1
RATE_MBIT_S_MAX = 100_000

SINGLE_PACKETS_MBIT_S_MAX = 100
"""Links up to this rate send single packets, so that the header of each one is counted.

Faster links keep segmentation offload, because a core moves only about 700 Mbit/s without it. Linux
then counts one header for many segments, so a saturated link appears to be 96% used.
"""

SEGMENTS_MAX = 65_535
"""Linux's default for the segments that an interface may send as one packet."""

QUEUE_MS = 50
"""How long data may wait for an interface before more of it is dropped."""

CLOCK_STEP_S = 100_000
"""The difference between the clocks of two hosts: a bit more than a day."""

KILL_TIMEOUT_S = 10.0

_SWITCH = "switch"
_TOOLS = ("ip", "tc", "unshare", "nsenter")
_NAMESPACES = Path("/run/netns")  # Has a file for each that `ip netns` has created.


class Limits(NamedTuple):
    """The limits of a host; 0 = none."""

    rate_mbit_s: float = 0.0
    """In each direction."""
    cores: float = 0.0


UNLIMITED = Limits()


def check_prerequisites(limits: Limits = UNLIMITED) -> None:
    """Raise InputError if this user cannot create hosts with these limits on this machine."""
    if not operating_system.is_linux():
        raise InputError("a test bed needs the network namespaces of Linux; use a Linux machine")
    for name, limit, least, most in (
        ("cores", limits.cores, cgroups.CORES_MIN, cgroups.CORES_MAX),
        ("rate_mbit_s", limits.rate_mbit_s, RATE_MBIT_S_MIN, RATE_MBIT_S_MAX),
    ):
        if limit != 0 and not least <= limit <= most:  # Also refuses nan.
            raise InputError(f"{name} = {limit:g}: must be from {least:g} to {most:g}, or 0")
    if os.geteuid() != 0:
        raise InputError(f"a test bed needs root; start the command with `{SUDO_PAXOSCOPE}`")
    if missing := [tool for tool in _TOOLS if shutil.which(tool) is None]:
        tools = " and ".join(missing)
        raise InputError(f"a test bed needs {tools}: install iproute2 and util-linux")
    try:
        _run_command("unshare --net true")
    except RunFailed as error:
        raise InputError(f"a test bed cannot create network namespaces here: {error}") from error


def list_networks(prefix: str) -> set[str]:
    """Return the names of all networks that begin with a prefix, also of incomplete ones."""
    groups = [group for root in cgroups.trees() for group in root.glob(f"{prefix}*/")]
    return {path.stem for path in (*_NAMESPACES.glob(f"{prefix}*.*"), *groups)}


class Network:
    """A switch with hosts, by name. Methods raise RunFailed if Linux refuses something."""

    def __init__(self, name: str) -> None:
        self.name = name

    def add_switch(self) -> None:
        """Create the switch and the `idle_cgroup`. Add the hosts after it."""
        switch = self._namespace(_SWITCH)
        _run_command(f"ip netns add {switch}")
        _run_command(f"ip -netns {switch} link add name {_SWITCH} type bridge")
        _run_command(f"ip -netns {switch} link set dev {_SWITCH} up")
        if self.idle_cgroup is not None:
            cgroups.create_idle_cgroup(self.idle_cgroup)

    def add_host(self, host: str, address: str, limits: Limits) -> None:
        """Create a host with an address such as 198.18.0.1/24."""
        namespace = self._namespace(host)
        switch = self._namespace(_SWITCH)
        _run_command(f"ip netns add {namespace}")
        _run_command(f"ip -netns {namespace} link set dev lo up")
        port = f"name {host} netns {switch}"
        _run_command(f"ip link add name eth0 netns {namespace} type veth peer {port}")
        _run_command(f"ip -netns {switch} link set dev {host} master {_SWITCH} up")
        _run_command(f"ip -netns {namespace} address add {address} dev eth0")
        _run_command(f"ip -netns {namespace} link set dev eth0 up")
        if limits.rate_mbit_s:
            self.limit_rate(host, limits.rate_mbit_s, limits.rate_mbit_s)
        if self._cgroup is not None:
            cgroups.create_cgroup(self._cgroup / host, limits.cores)
        for parent in self._cgroups:
            (parent / host).mkdir(parents=True, exist_ok=True)

    def limit_rate(self, host: str, uplink_mbit_s: float, downlink_mbit_s: float) -> None:
        """Change the rates at which a host sends and receives; 0 = no limit."""
        _limit_rate(self._namespace(host), "eth0", uplink_mbit_s)
        _limit_rate(self._namespace(_SWITCH), host, downlink_mbit_s)

    def limit_cpu(self, host: str, cores: float) -> None:
        """Change the CPU quota of a host; 0 = no limit."""
        if self._cgroup is not None:
            cgroups.set_quota(self._cgroup / host, cores)

    def hosts(self) -> list[str]:
        """Return the names of all hosts."""
        return sorted(set(self._hosts_and_switch()) - {_SWITCH})

    def command(self, host: str, arguments: Sequence[str]) -> list[str]:
        """Return the command line that runs `arguments` on a host."""
        # `ip netns exec` would hide the control groups, from which actors read their quota.
        own_mounts = ["unshare", "--mount", "--propagation=slave"]
        command = [*own_mounts, "nsenter", f"--net={_NAMESPACES / self._namespace(host)}"]
        command += arguments
        ahead_s = CLOCK_STEP_S * self.hosts().index(host)
        if ahead_s and Path("/proc/self/ns/time").exists():
            offsets = [f"--monotonic={ahead_s}", f"--boottime={ahead_s}"]
            command = ["unshare", "--time", *offsets, "--fork", *command]
        for group in (parent / host for parent in self._cgroups):
            if group.is_dir():  # The shell enters the control group, and then becomes the command.
                processes = str(group / "cgroup.procs")
                command = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', processes, *command]
        return command

    def processes(self, host: str) -> set[int]:
        """Return the processes that run on a host."""
        process_ids = []
        if (_NAMESPACES / self._namespace(host)).exists():
            process_ids += _run_command(f"ip netns pids {self._namespace(host)}").split()
        if self._cgroup is not None:
            with suppress(FileNotFoundError):
                process_ids += (self._cgroup / host / "cgroup.procs").read_text().split()
        return set(map(int, process_ids))

    def kill(self, *hosts: str) -> None:
        """Kill all processes of hosts at once, and wait until they have ended."""
        # This repeats until none is left, because a process may have started another one meanwhile.
        while running := set().union(*map(self.processes, hosts)):
            # Stop them first, so that none can report the end of another.
            for signal_number in (signal.SIGSTOP, signal.SIGKILL):
                for process in running:
                    with suppress(ProcessLookupError):
                        os.kill(process, signal_number)
            _wait_for_end(running)

    def remove(self) -> None:
        """Kill all processes and remove everything that exists of this network."""
        groups = [group for parent in self._cgroups for group in parent.glob("*/")]
        # An incomplete host may have only a namespace, or only a control group.
        hosts = set(self._hosts_and_switch()) | {group.name for group in groups}
        self.kill(*hosts)
        for host in self._hosts_and_switch():
            _run_command(f"ip netns delete {self._namespace(host)}")
        for group in (*groups, *filter(Path.is_dir, self._cgroups)):
            cgroups.remove_cgroup(group)
        if self.idle_cgroup is not None and self.idle_cgroup.is_dir():
            cgroups.remove_cgroup(self.idle_cgroup)

    @property
    def idle_cgroup(self) -> Path | None:
        """The control group for busy loops, which gets only the CPU time that all others leave."""
        return self._cgroup and self._cgroup.with_suffix(".idle")

    @property
    def _cgroups(self) -> list[Path]:
        """The parents of the hosts' control groups, one per tree."""
        return [root / self.name for root in cgroups.trees()]

    @property
    def _cgroup(self) -> Path | None:
        """The one of `_cgroups` in which hosts have quotas, if the machine has any."""
        return next(iter(self._cgroups), None)

    def _namespace(self, host: str) -> str:
        return f"{self.name}.{host}"

    def _hosts_and_switch(self) -> list[str]:
        return [path.suffix.removeprefix(".") for path in _NAMESPACES.glob(self._namespace("*"))]


def _limit_rate(namespace: str, device: str, rate_mbit_s: float) -> None:
    """Make a network interface send through a token bucket, or at once if the rate is 0."""
    queue = "noqueue"
    if rate_mbit_s:
        bytes_per_ms = rate_mbit_s * 1e3 / 8
        burst_bytes = max(BURST_BYTES_MIN, round(bytes_per_ms * BURST_MS))
        queue = f"tbf rate {rate_mbit_s * 1e6:.0f}bit burst {burst_bytes} latency {QUEUE_MS}ms"
    _run_command(f"tc -netns {namespace} qdisc replace dev {device} root {queue}")
    segments = 1 if 0 < rate_mbit_s <= SINGLE_PACKETS_MBIT_S_MAX else SEGMENTS_MAX
    _run_command(f"ip -netns {namespace} link set dev {device} gso_max_segs {segments}")


def _wait_for_end(processes: Iterable[int]) -> None:
    """Wait until processes have ended. They need not be children of this one."""
    deadline_s = time.monotonic() + KILL_TIMEOUT_S
    for process_id in processes:
        # This polls, because some builds of Python lack `os.pidfd_open`.
        with suppress(psutil.NoSuchProcess):
            process = psutil.Process(process_id)
            # A process shows as a zombie once its main thread has ended, even if others still run.
            while process.status() != psutil.STATUS_ZOMBIE or process.num_threads() > 1:
                if time.monotonic() > deadline_s:
                    raise RunFailed(f"process {process_id} cannot be killed")
                time.sleep(0.005)


def _run_command(command: str) -> str:
    """Return the output of a command; raises RunFailed if it fails."""
    done = subprocess.run(  # noqa: S603 # No shell, and our own arguments.
        command.split(), capture_output=True, text=True, check=False
    )
    if done.returncode != 0:
        raise RunFailed(f"{command}: {' '.join(done.stderr.split())}")
    return done.stdout
