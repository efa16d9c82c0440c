"""A test bed: a Ray cluster whose nodes are hosts on this machine, with limits of their own.

The head runs Ray's control plane, the user's commands and the client actors, without limits. Every
other host is a Ray node with limits, for the hosts of a run. Its labels are `paxoscope=host` and
its name (`node=host-0`); the head has `paxoscope=client_actor`. The settings `host_labels` and
`client_labels` select these labels by default.

Test bed number 7 is the network `paxoscope-7` of 198.18.7.0/24 (a range reserved for tests) and
the folder /run/paxoscope-7. So its remains can be found and removed by its number.
"""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from actors.cluster.external_systems.host_node import TESTBED_VARIABLE
from actors.runtime.machine import LINK_VARIABLE
from actors.runtime.steady_cores import IDLE_CGROUP_VARIABLE
from experiments.errors import SUDO_PAXOSCOPE, InputError, RunFailed, Terminated
from experiments.signals import signals_ignored
from experiments.testbed import network, ray_start
from experiments.testbed.network import Limits, Network

FOLDERS = Path("/run")
"""Holds the folders of test beds. Linux empties it at boot, and Ray's sockets need short paths."""

NAME = "paxoscope-"
NUMBER_MAX = 255
_IP_PREFIX = "198.18."

OWN_TEST_BED_VARIABLE = "PAXOSCOPE_MEASURES_ON"
"""The number of the test bed that this command has built for itself."""

HEAD = "head"
RAY_PORT = 6379
JOBS_PORT = 8265

START_TIMEOUT_S = 120.0
"""Ray starts on a host within seconds, but the machine may be busy."""
RESTARTS = 2
"""How often to retry. Ray gives up after 30 s, which may be too little on a busy machine."""

NODE_CPUS = 1024
"""Logical CPUs of each node: enough for any number of actors."""

OBJECT_STORE_BYTES = 100_000_000
"""Memory that Ray reserves for objects on each node. Runs hardly use any."""

_ENVIRONMENT = {
    TESTBED_VARIABLE: "1",
    "RAY_AUTH_MODE": "disabled",  # Only root of this machine reaches these hosts.
    "RAY_USAGE_STATS_ENABLED": "0",
    # A local Ray of this process listens on the loopback interface only. These nodes must not.
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "1",
    # By default Ray's workers have a low priority. Here their speed is measured.
    "RAY_worker_niceness": "0",
    # Ray warns of its own future defaults, which users of this command cannot change.
    "RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO": "0",
}

_QUIET_RAY = {
    "RAY_enable_metrics_collection": "0",
    "RAY_task_events_report_interval_ms": "0",
    "RAY_io_context_event_loop_lag_collection_interval_ms": "-1",
    "REPORTER_UPDATE_INTERVAL_MS": "60000",
    "RAY_metrics_report_interval_ms": "60000",
    "RAY_local_fs_monitor_interval_ms": "10000",
    "RAY_raylet_check_gc_period_milliseconds": "10000",
    "RAY_memory_monitor_refresh_ms": "2500",
    "RAY_kill_idle_workers_interval_ms": "2500",
    "RAY_object_manager_timer_freq_ms": "1000",
    "RAY_raylet_report_resources_period_milliseconds": "1000",
}
"""Makes Ray do its periodic work on a host rarely or never, since it takes from the host's quota.

Ray's dashboard then lacks the metrics and the tasks of the hosts. The head keeps Ray's defaults.
"""


class Testbed:
    """A test bed, by its number. It may not exist yet."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.folder = FOLDERS / f"{NAME}{number}"
        self.network = Network(self.folder.name)

    def ip(self, host: str) -> str:
        """Return the IP address of a host, or of the head."""
        last_byte = 1 if host == HEAD else 2 + _host_number(host)
        return f"{_IP_PREFIX}{self.number}.{last_byte}"

    @property
    def address(self) -> str:
        """The address of Ray on this test bed."""
        return f"{self.ip(HEAD)}:{RAY_PORT}"

    @property
    def hosts(self) -> list[str]:
        """The hosts with limits, in order."""
        return sorted(set(self.network.hosts()) - {HEAD}, key=_host_number)

    def start(self, count: int, limits: Limits) -> None:
        """Create `count` hosts and start Ray on them. If it raises RunFailed, parts may exist."""
        self.declare_rate(0)
        self.network.add_switch()
        self.network.add_host(HEAD, f"{self.ip(HEAD)}/24", network.UNLIMITED)
        hosts = [f"host-{number}" for number in range(count)]
        for host in hosts:
            self.network.add_host(host, f"{self.ip(host)}/24", network.UNLIMITED)
        self.start_ray([HEAD], RESTARTS)
        self.start_ray(hosts, RESTARTS)
        self.set_limits(limits)  # Only now, because Ray would not start in time with a small quota.

    def set_limits(self, limits: Limits) -> None:
        """Change the CPU quota and the link of all hosts, for the runs that begin after this.

        Call it on this machine or on the head. Raise InputError if Linux cannot set such limits.
        """
        network.check_prerequisites(limits)
        for host in self.hosts:
            self.limit_host(host, limits)
        self._limits_file.write_text(" ".join(map(str, limits)))
        self.declare_rate(limits.rate_mbit_s)

    @property
    def limits(self) -> Limits:
        """The limits that all hosts were last given."""
        if not self._limits_file.exists():
            return network.UNLIMITED
        return Limits(*map(float, self._limits_file.read_text().split()))

    def limit_host(self, host: str, limits: Limits) -> None:
        """Change the CPU quota and the link of one host."""
        self.network.limit_cpu(host, limits.cores)
        self.network.limit_rate(host, limits.rate_mbit_s, limits.rate_mbit_s)

    def declare_rate(self, rate_mbit_s: float) -> None:
        """Set the rate that later runs record for the links of the hosts; 0 = none is known."""
        self._rate_file.write_text(f"{rate_mbit_s:g}")

    def start_ray(self, hosts: Collection[str], restarts: int) -> None:
        """Start Ray on hosts where it does not run; raises RunFailed.

        If it fails on a host, retry up to `restarts` times, one host after the other.
        """
        starts = {host: self._begin_start(host) for host in hosts}
        failed = [host for host, start in starts.items() if not _wait_for_start(host, start)]
        for host in failed:
            if not restarts:
                lines = self._log_file(host).read_text(errors="replace").strip().splitlines()
                reason = lines[-1].strip() if lines else "it printed no reason"
                raise RunFailed(f"{host}: Ray does not start: {reason}")
            self.network.kill(host)
            self.start_ray([host], restarts - 1)

    def remove(self) -> None:
        """End all processes and remove everything that exists of this test bed."""
        with signals_ignored():
            self.network.remove()
            shutil.rmtree(self.folder, ignore_errors=True)

    def command(self, arguments: Sequence[str]) -> list[str]:
        """Return the command line that runs `arguments` on the head."""
        return self.network.command(HEAD, arguments)

    def environment(self) -> Mapping[str, str]:
        """Return the environment for a command on the head. It contains Ray's addresses."""
        jobs_address = f"http://{self.ip(HEAD)}:{JOBS_PORT}"
        addresses = {"RAY_ADDRESS": self.address, "RAY_API_SERVER_ADDRESS": jobs_address}
        return {**_environment(), **addresses}

    def run(self, command: Sequence[str]) -> int:
        """Run a command on the head, and wait for its end even after Ctrl-C."""
        process = subprocess.Popen(  # noqa: S603 # The command of the user.
            self.command(command), env=self.environment()
        )
        while True:
            try:
                code = process.wait()
                return code if code >= 0 else 128 - code  # As a shell reports a signal.
            except Terminated:
                process.terminate()
            except KeyboardInterrupt:
                continue  # The terminal has sent Ctrl-C to the command, too.

    def _begin_start(self, host: str) -> subprocess.Popen[bytes]:
        """Run `ray start` on a host, without waiting for it."""
        (self.folder / host).mkdir(exist_ok=True)
        with self._log_file(host).open("wb") as log:
            return subprocess.Popen(  # noqa: S603 # No shell, and our own arguments.
                self.network.command(host, self._start_command(host)),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                env=self._node_environment(host),
                start_new_session=True,  # Ctrl-C must not reach it.
            )

    def _start_command(self, host: str) -> list[str]:
        role = "client_actor" if host == HEAD else "host"
        command = list(ray_start.COMMAND)
        options = {
            "node-ip-address": self.ip(host),
            "temp-dir": self.folder / host,
            "labels": f"paxoscope={role},node={host}",
            "num-cpus": NODE_CPUS,
            "object-store-memory": OBJECT_STORE_BYTES,
            "include-log-monitor": False,
        }
        if host == HEAD:
            command.append("--head")
            options |= {"port": RAY_PORT, "dashboard-port": JOBS_PORT}
            options |= {"include-dashboard": True, "dashboard-host": self.ip(HEAD)}
        else:
            options |= {"address": self.address}
        return command + [f"--{option}={value}" for option, value in options.items()]

    def _node_environment(self, host: str) -> dict[str, str]:
        """Return the environment of Ray on a host, which tells actors the rate of its link."""
        return {
            **({} if host == HEAD else _QUIET_RAY),
            **_environment(),
            "TMPDIR": str(self.folder / host),
            IDLE_CGROUP_VARIABLE: str(self.network.idle_cgroup or ""),
            LINK_VARIABLE: "0" if host == HEAD else str(self._rate_file),
        }

    @property
    def _rate_file(self) -> Path:
        return self.folder / "link_mbit_s"

    @property
    def _limits_file(self) -> Path:
        return self.folder / "limits"

    def _log_file(self, host: str) -> Path:
        """Return the file with the output of the last start of Ray on a host."""
        return self.folder / f"{host}.log"


def create(hosts: int, limits: Limits) -> Testbed:
    """Start a new test bed. If that fails, nothing of it is left."""
    bed = allocate(limits)
    try:
        bed.start(hosts, limits)
    except BaseException:
        bed.remove()
        raise
    return bed


def allocate(limits: Limits = network.UNLIMITED) -> Testbed:
    """Reserve the number of a new test bed, for hosts with these limits; raises InputError."""
    network.check_prerequisites(limits)
    taken = {bed.number for bed in list_testbeds()}
    for number in range(1, NUMBER_MAX + 1):
        if number not in taken:
            bed = Testbed(number)
            with suppress(FileExistsError):  # Another process has just taken it.
                bed.folder.mkdir()
                return bed
    removal = f"{SUDO_PAXOSCOPE} testbed down N"
    raise InputError(f"{NUMBER_MAX} test beds exist; remove one with `{removal}`")


def list_testbeds() -> list[Testbed]:
    """Return all test beds, and those of which only parts exist; raises InputError."""
    network.check_prerequisites()
    names = {path.name for path in FOLDERS.glob(f"{NAME}*")} | network.list_networks(NAME)
    numbers = {int(name.removeprefix(NAME)) for name in names if re.fullmatch(rf"{NAME}\d+", name)}
    return [Testbed(number) for number in sorted(numbers)]


def find(number: int) -> Testbed:
    """Return the test bed with this number. Raise InputError if there is none."""
    existing = {bed.number: bed for bed in list_testbeds()}
    if number not in existing:
        numbers = ", ".join(map(str, existing)) or "none"
        raise InputError(f"there is no test bed {number}; up: {numbers}")
    return existing[number]


def host_at(ip: str) -> tuple[Testbed, str] | None:
    """Return the test bed on this machine with a host at an IP address, and that host; or None."""
    if not ip.startswith(_IP_PREFIX):
        return None
    bed = Testbed(int(ip.split(".")[2]))
    return next(((bed, host) for host in bed.hosts if bed.ip(host) == ip), None)


def at_address(address: str) -> Testbed | None:
    """Return the test bed on this machine whose Ray has this address, or None."""
    beds = map(Testbed, range(1, NUMBER_MAX + 1))
    return next((bed for bed in beds if bed.address == address and bed.folder.is_dir()), None)


def is_on_own_test_bed() -> bool:
    """Return whether this command runs on a test bed that it has built for itself."""
    return OWN_TEST_BED_VARIABLE in os.environ


def command_path() -> str:
    """Return the PATH on a test bed. It starts with our virtual environment, which sudo drops.

    So `paxoscope`, `ray` and a job's `python3` all come from the installation that is running.
    """
    return os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])


def _wait_for_start(host: str, start: subprocess.Popen[bytes]) -> bool:
    """Wait for a start of Ray, and return whether it was successful."""
    try:
        return start.wait(START_TIMEOUT_S) == 0
    except subprocess.TimeoutExpired as error:
        raise RunFailed(f"{host}: Ray is not up after {START_TIMEOUT_S:g} s") from error


def _host_number(host: str) -> int:
    """Return the number of a host that is not the head."""
    return int(host.rpartition("-")[2])


def _environment() -> dict[str, str]:
    """Return the environment of this process, with what each process on a test bed needs."""
    # A JVM would pick another garbage collector under a quota, changing more than its CPU.
    java_options = f"-XX:-UseContainerSupport {os.getenv('JAVA_TOOL_OPTIONS', '')}".strip()
    return {**os.environ, **_ENVIRONMENT, "PATH": command_path(), "JAVA_TOOL_OPTIONS": java_options}
