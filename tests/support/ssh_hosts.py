"""Emulates machines that can be reached by ssh, on which to test Ray's cluster launcher (`ray up`).

They are hosts of a test bed: network namespaces of this machine, on one virtual switch. Each runs
sshd and no Ray. A further host, the *laptop*, stands for the user's machine, and runs the
launcher.

The launcher runs `ray stop`, which ends every Ray that it can see. So each of these hosts has its
own process namespace, beside its network. It also has its own name, home folder, folder for Ray
and lists of users and hosts. All other files are those of the machine.

The hosts have the obstacles of real machines:

- Beside the network to measure (`eth0`), there is a *control network* (`eth1`). It has the default
  route and the names of the hosts. The laptop's commands should use it.
- A firewall admits only ssh, and on `eth0` the ports that were opened. It lets no packet out that
  is addressed to anything but the test bed.
- The soft limit of open files is 1,024.
- Each host has another TMPDIR.
"""

import os
import re
import shlex
import shutil
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from experiments.errors import InputError, RunFailed
from experiments.testbed import network, testbed
from experiments.testbed.testbed import Testbed

USER = "paxoscope"
"""Another name for root. It exists only on these hosts."""

LAPTOP = "laptop"

START_TIMEOUT_S = 60.0
POLL_S = 0.05

OPEN_FILES = 1024
"""The soft limit of most distributions."""

KEY = ".ssh/paxoscope"
"""The laptop's key for the hosts, in its home folder."""

_TOOLS = ("ssh", "ssh-keygen", "rsync", "bash", "nft")

_RAY_FOLDER = Path("/tmp/ray")  # noqa: S108 - Ray's default. Each host mounts its own over it.
_SSHD_FOLDER = Path("/run/sshd")
"""sshd needs this empty folder."""

_SSHD_PROGRAMS = {"SshdSessionPath": "sshd-session", "SshdAuthPath": "sshd-auth"}
"""Programs that sshd starts since version 9.8, by the options that name them."""

_ENTER_HOST = f"""
set -e
folder=$1 name=$2
shift 2
for file in passwd hosts nsswitch.conf; do mount --bind "$folder/$file" /etc/$file; done
mount --bind "$folder/ray" {_RAY_FOLDER}
echo "$name" > /proc/sys/kernel/hostname
ulimit -Sn {OPEN_FILES}
"$@" &
wait $!
"""
"""The script of the first process of a host. Its arguments are a folder, a host name and a command.

It mounts the host's own files and runs the command. While it waits, it also reaps orphan processes.
"""

_FIREWALL = """
table inet firewall
delete table inet firewall
table inet firewall {{
    chain input {{
        type filter hook input priority 0;
        iifname "lo" accept
        tcp dport 22 accept
        iifname "eth0" tcp dport {{ {ports} }} accept
        tcp flags & (syn | ack) == syn drop
    }}
    chain output {{
        type filter hook output priority 0;
        oifname "lo" accept
        ip daddr {{ {networks} }} accept
        meta nfproto ipv4 counter
        drop
    }}
}}
"""
"""Rules for nftables, which replace the earlier ones."""


class SshHosts:
    """The hosts of a test bed, with their files in `folder`. Use `ssh_hosts` to start them."""

    def __init__(self, bed: Testbed, folder: Path, count: int) -> None:
        self.bed = bed
        self.names = [f"host-{number}" for number in range(count)]
        self._folder = folder
        self._servers: list[subprocess.Popen[bytes]] = []

    def address(self, host: str) -> str:
        """Return the IP address of a host, or of `LAPTOP`, in the network to measure."""
        return self.bed.ip(testbed.HEAD if host == LAPTOP else host)

    def control_address(self, host: str) -> str:
        """Return the IP address of a host, or of `LAPTOP`, in the control network."""
        return self.address(host).replace("198.18.", "198.19.", 1)

    def home(self, host: str) -> Path:
        """Return the home folder of `USER` on a host, or on `LAPTOP`."""
        return self._folder / host / "home"

    def command(self, host: str, arguments: Sequence[str]) -> list[str]:
        """Return the command that runs a command on a host, or on `LAPTOP`, without ssh.

        All processes that it starts end with it.
        """
        new_namespaces = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "--uts"]
        enter_host = ["bash", "-c", _ENTER_HOST, host, str(self._folder / host), host]
        at_home = ["env", f"HOME={self.home(host)}", *arguments]
        return self.bed.network.command(host, [*new_namespaces, *enter_host, *at_home])

    def open_ports(self, ports: Sequence[str]) -> None:
        """Open these ports or ranges, such as 10-19, between all hosts. Close all but ssh's."""
        networks = f"198.18.{self.bed.number}.0/24, 198.19.{self.bed.number}.0/24"
        rules = _FIREWALL.format(ports=", ".join(["22", *ports]), networks=networks)
        for host in self.names:
            self._run(host, "nft -f -", rules)

    def packets_to_outside(self) -> int:
        """Return how many packets to other networks were dropped since `open_ports`."""
        rules = "".join(self._run(host, "nft list table inet firewall") for host in self.names)
        return sum(map(int, re.findall(r"counter packets (\d+)", rules)))

    def start(self, variables: Mapping[str, str]) -> None:
        """Create the hosts, and wait until each runs sshd. Their shells get these variables."""
        for folder in (_RAY_FOLDER, _SSHD_FOLDER):
            folder.mkdir(exist_ok=True)
        self.bed.network.add_switch()
        for host in (LAPTOP, *self.names):
            self.bed.network.add_host(host, f"{self.address(host)}/24", network.UNLIMITED)
            self._create_files(host, variables)
        self.open_ports([])
        self._add_control_network()
        key = self.home(LAPTOP) / KEY
        _create_key(key)
        for host in self.names:
            shutil.copy(f"{key}.pub", self.home(host) / ".ssh/authorized_keys")
            self._start_sshd(host)

    def remove(self) -> None:
        """End all processes and remove the test bed. The files of the hosts stay."""
        self.bed.remove()
        for server in self._servers:
            server.wait()

    def _add_control_network(self) -> None:
        """Connect all hosts to a bridge on the laptop, which has no route to anywhere else."""
        gateway = self.control_address(LAPTOP)
        self._run(LAPTOP, "ip link add name control up type bridge")
        self._run(LAPTOP, f"ip address add {gateway}/24 dev control")
        for host in self.names:
            peer = f"name eth1 netns {self._run(host, 'ip netns identify').strip()}"
            self._run(LAPTOP, f"ip link add name {host} master control up type veth peer {peer}")
            self._run(host, f"ip address add {self.control_address(host)}/24 dev eth1")
            self._run(host, "ip link set dev eth1 up")
            self._run(host, f"ip route add default via {gateway}")

    def _run(self, host: str, command: str, text: str = "") -> str:
        """Return the output of a command in the network of a host. `text` is its input."""
        done = subprocess.run(
            self.bed.network.command(host, command.split()),
            input=text,
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode != 0:
            raise RunFailed(f"{host}: {command}: {' '.join(done.stderr.split())}")
        return done.stdout

    def _create_files(self, host: str, variables: Mapping[str, str]) -> None:
        home = self.home(host)
        (home / ".ssh").mkdir(parents=True)
        folder = self._folder / host
        (folder / "ray").mkdir()
        (folder / "tmp").mkdir()
        users = [f"{USER}:*:0:0::{home}:/bin/bash", "sshd:*:65534:65534::/run/sshd:/bin/false"]
        (folder / "passwd").write_text("".join(f"{user}\n" for user in users))
        names = [f"{self.control_address(name)} {name}\n" for name in (LAPTOP, *self.names)]
        (folder / "hosts").write_text("".join(["127.0.0.1 localhost\n", *names]))
        (folder / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        variables = {**variables, "TMPDIR": str(folder / "tmp")}
        exports = [f"export {name}={shlex.quote(value)}\n" for name, value in variables.items()]
        (home / ".profile").write_text("".join(exports))

    def _start_sshd(self, host: str) -> None:
        folder = self._folder / host
        _create_key(folder / "host_key")
        pid_file = folder / "sshd.pid"  # sshd writes it once it listens.
        sshd = _find_sshd()
        options = {"HostKey": folder / "host_key", "PidFile": pid_file, "StrictModes": "no"}
        options |= _program_options(sshd)
        # Stay in the foreground, log to standard error, and read no configuration file.
        command = [str(sshd), "-D", "-e", "-f", os.devnull]
        command += [f"-o{name}={value}" for name, value in options.items()]
        log = folder / "sshd.log"
        with log.open("wb") as output:
            server = subprocess.Popen(
                self.command(host, command), stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
        self._servers.append(server)
        deadline_s = time.monotonic() + START_TIMEOUT_S
        while not pid_file.exists():
            if server.poll() is not None or time.monotonic() > deadline_s:
                raise RunFailed(f"{host}: sshd does not start: {' '.join(log.read_text().split())}")
            time.sleep(POLL_S)


@contextmanager
def ssh_hosts(folder: Path, count: int, variables: Mapping[str, str]) -> Iterator[SshHosts]:
    """Start hosts whose shells have these variables, and remove them in the end.

    Raise InputError if this machine cannot have them, and RunFailed if one does not start.
    """
    check_prerequisites()
    hosts = SshHosts(testbed.allocate(), folder, count)
    try:
        hosts.start(variables)
        yield hosts
    finally:
        hosts.remove()


def check_prerequisites() -> None:
    """Raise InputError if this user cannot create hosts with sshd on this machine."""
    network.check_prerequisites()
    _find_sshd()
    for tool in _TOOLS:
        if shutil.which(tool) is None:
            raise InputError(f"hosts with sshd need {tool}; `make ssh` installs it")


def _find_sshd() -> Path:
    path = shutil.which("sshd") or shutil.which("/usr/sbin/sshd")
    if path is None:
        raise InputError("there is no sshd; `make ssh` unpacks one, and starts no service")
    return Path(path).resolve()


def _program_options(sshd: Path) -> dict[str, Path]:
    """Return the options that tell sshd where its further programs are, wherever it is unpacked."""
    folder = sshd.parents[1] / "lib/openssh"
    programs = {option: folder / name for option, name in _SSHD_PROGRAMS.items()}
    return {option: path for option, path in programs.items() if path.exists()}


def _create_key(path: Path) -> None:
    command = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(path)]
    subprocess.run(command, check=True)
