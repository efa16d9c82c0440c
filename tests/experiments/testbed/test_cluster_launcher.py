"""The commands of the cluster guide work over ssh, with the built-in cluster file and script.

Only the addresses in the file are replaced. The hosts have no network, so their environments see
the packages of this one. The hosts have all the obstacles that the guide names, at once.
"""

import os
import re
import resource
import shlex
import shutil
import site
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from subprocess import PIPE

import psutil
import pytest
from rich.text import Text

import paxoscope
from experiments.errors import InputError
from experiments.storage import store
from experiments.storage.reproduction_files import read_scores
from experiments.testbed import ray_start
from tests.docs.pages import blocks, names, read, section
from tests.experiments.testbed import TIMEOUT_S
from tests.support import ssh_hosts
from tests.support.checkout import SECRET, clone_with_secrets, files_with_secret
from tests.support.guardian import if_abandoned
from tests.support.ssh_hosts import KEY, LAPTOP, SshHosts

pytestmark = pytest.mark.testbed

ROOT = Path(__file__).parents[3]
BIN = Path(sys.executable).parent
WHEELS = Path(sys.prefix) / "wheels"
CLUSTER_FILE = "docs/cluster/on-premises.yaml"

REPRODUCTION_S = 3600
"""The timeout for the quick reproduction, beside other tests on a slow machine."""

VARIABLES = {
    "PIP_NO_INDEX": "1",
    "PIP_CONFIG_FILE": os.devnull,
    "PIP_FIND_LINKS": str(WHEELS),
    "PATH": f"{Path(sys.executable).resolve().parent}:/usr/bin:/bin",
    "RAY_USAGE_STATS_ENABLED": "0",
}

GUIDE = read("guides/cluster.md")
PORTS = [name for name in names(section(GUIDE, "Prepare the machines")) if name[0].isdigit()]

SCRIPT = """
import paxoscope

paxoscope.run("demo", out="~/results/sweep", case="this machine", protocol="jpaxos", clients=8,
              repeats=1, duration_s=1)
"""

UBUNTU_BASHRC = "case $- in *i*) ;; *) return;; esac\nexport PATH=~/conda/bin:$PATH"
"""It returns early in scripts, puts another Python first, and lacks its last newline."""

OTHER_RAY = """#!/usr/bin/env -S python -P
from ray._private import utils
from ray.scripts import scripts

ray_version, python_version = utils.compute_version_info()
utils.compute_version_info = lambda: (ray_version, f"{python_version}9")
scripts.main()
"""
"""The command `ray` of a host that claims another patch version of Python."""

SRUN = """#!/bin/bash
# Runs a command on the hosts that are not excluded, with this environment, as srun does.
while [[ $1 == --* ]]; do
    if [[ $1 == --exclude=* ]]; then excluded=${1#*=}; fi
    shift
done
for host in $SLURM_JOB_NODELIST; do
    [ "$host" != "$excluded" ] || continue
    { export -p; printf '%q ' "$@"; } |
        ssh -i ~/key -o StrictHostKeyChecking=no "paxoscope@$host" bash &
done
wait
"""

CONNECT = """
import asyncio, sys
from actors.protocols.types import NodeId
from actors.transport.transport import TransportAddress
from tests.actors.transport.peers import Peer

async def main(host, port=None):
    listener, dialler = NodeId("replica", 0), NodeId("replica", 1)
    if port is None:
        print((await Peer(listener).transport.listen(host)).port, flush=True)
        await asyncio.to_thread(sys.stdin.read)
        return
    transport = Peer(dialler).transport
    transport.dial({listener: TransportAddress(host, int(port))})
    await transport.wait_connected([listener], 2)

asyncio.run(main(*sys.argv[1:]))
"""
"""Listens at an address and prints its port, or connects to an address and a port."""


class Laptop:
    """A clone with secrets on a test bed's laptop, whose cluster file names three or four hosts."""

    def __init__(self, hosts: SshHosts) -> None:
        self.hosts = hosts
        self.checkout = clone_with_secrets(hosts.home(LAPTOP) / "paxoscope")
        if len(hosts.names) == 3:
            self.edit_cluster_file(", 192.0.2.13", "")
        for number, host in enumerate(hosts.names):
            self.edit_cluster_file(f"192.0.2.1{number}", hosts.address(host))
            _lend_packages(hosts.home(host) / "paxoscope-env")
        external = f"external_head_ip: {hosts.control_address('host-0')}"
        self.edit_cluster_file("# external_head_ip: 203.0.113.10", external)
        _create_differences(hosts)

    def edit_cluster_file(self, old: str, new: str) -> None:
        path = self.checkout / CLUSTER_FILE
        assert old in path.read_text()
        path.write_text(path.read_text().replace(old, new))

    def run(self, line: str, timeout_s: float = 5 * TIMEOUT_S, code: int = 0) -> str:
        """Run a command in the checkout that must exit with `code`, and return its output."""
        done = subprocess.run(
            self.hosts.command(LAPTOP, shlex.split(line, comments=True)),
            cwd=self.checkout,
            env={"PATH": f"{BIN}:{os.environ['PATH']}", "RAY_USAGE_STATS_ENABLED": "0"},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=timeout_s,
            check=False,
        )
        assert done.returncode == code, f"{line}\n{done.stdout}"
        return Text.from_ansi(done.stdout).plain  # `ray submit` gives its script a terminal.

    def sweep(self) -> tuple[str, list[int]]:
        """Submit a script with a run of three hosts; return its output and the column `nodes`."""
        (self.checkout / "sweep.py").write_text(SCRIPT)
        output = self.run(f"ray submit {CLUSTER_FILE} sweep.py")
        head = self.hosts.home(self.hosts.names[0])
        assert not (head / "~").exists()
        nodes = store.read_runs(head / "results/sweep")["nodes"].to_list()
        shutil.rmtree(head / "results/sweep")
        return output, nodes


def commands_in(heading: str) -> list[str]:
    """Return the lines of the first block of commands in a section of the guide."""
    return blocks(section(GUIDE, heading), "console")[0].splitlines()


def _create_differences(hosts: SshHosts) -> None:
    """Give the head a linked .bashrc, host 1 an empty one, and host 2 none and another Python."""
    head = hosts.home("host-0")
    (head / "dotfile").write_text(UBUNTU_BASHRC)
    (head / ".bashrc").symlink_to("dotfile")
    (head / "conda/bin").mkdir(parents=True)
    for program in ("python", "ray"):
        (head / "conda/bin" / program).symlink_to("/bin/false")
    (hosts.home("host-1") / ".bashrc").touch()
    _write_program(hosts.home("host-2") / "paxoscope-env/bin/ray", OTHER_RAY)


def _write_program(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def _lend_packages(environment: Path) -> None:
    """Let a future virtual environment see our packages, so that pip only installs Paxoscope."""
    packages = Path(sysconfig.get_path("purelib", "venv", {"base": str(environment)}))
    packages.mkdir(parents=True)
    # Python reads these files in the order of their names. The host's own code must come first.
    (packages / "tests.pth").write_text("\n".join(site.getsitepackages()))
    for name, module in {"pip": "pip", "ray": "ray.scripts.scripts"}.items():
        program = f'#!/bin/sh\nexec {environment}/bin/python -P -m {module} "$@"\n'
        _write_program(environment / "bin" / name, program)


def _announced_addresses(output: str) -> list[str]:
    (line,) = {line for line in output.splitlines() if "will talk over" in line}  # Of each sweep.
    return re.findall(r"\d+(?:\.\d+){3}", line)


def _open_files_of_raylets(hosts: SshHosts) -> list[int]:
    """Return the soft limit of Ray's daemon on each host, which its workers inherit."""
    limits = []
    for host in hosts.names:
        for process_id in hosts.bed.network.processes(host):
            with suppress(psutil.NoSuchProcess):
                if (process := psutil.Process(process_id)).name() == "raylet":
                    limits.append(process.rlimit(resource.RLIMIT_NOFILE)[0])
    return limits


@pytest.fixture
def hosts(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[SshHosts]:
    """Return hosts with sshd, by default three, whose firewalls admit the guide's ports."""
    try:
        ssh_hosts.check_prerequisites()
    except InputError as error:
        pytest.skip(str(error))
    with ssh_hosts.ssh_hosts(tmp_path, getattr(request, "param", 3), VARIABLES) as started:
        number = str(started.bed.number)
        with if_abandoned(sys.executable, "-m", "experiments", "testbed", "down", number):
            started.open_ports(PORTS)
            yield started


@pytest.fixture
def laptop(hosts: SshHosts) -> Laptop:
    if not any(WHEELS.glob("setuptools-*.whl")):
        pytest.skip("the hosts need setuptools; `make ssh` downloads it")
    return Laptop(hosts)


@pytest.fixture
def job_id() -> Iterator[str]:
    """Return the id of a SLURM job, whose folder for Ray leads to each host's own."""
    link = Path(f"/tmp/ray-{os.getpid()}")  # noqa: S108 - as in the script.
    link.symlink_to("ray")
    yield str(os.getpid())
    link.unlink()


def test_a_host_sees_neither_our_processes_nor_our_ray(hosts: SshHosts) -> None:
    """So the `ray stop` of a cluster file reaches nothing outside of its host."""
    options = ["-i", str(hosts.home(LAPTOP) / KEY), "-o", "StrictHostKeyChecking=no"]
    options.append(f"{ssh_hosts.USER}@{hosts.address('host-1')}")
    asked = "pwd; readlink /proc/self/ns/pid; ls -A /tmp/ray"
    output = subprocess.check_output(hosts.command(LAPTOP, ["ssh", *options, asked]), text=True)
    home, processes = output.splitlines()
    assert Path(home) == hosts.home("host-1")
    assert processes != str(Path("/proc/self/ns/pid").readlink())


@pytest.mark.long
def test_actors_pass_the_firewall_within_their_range_and_name_a_closed_port(
    hosts: SshHosts,
) -> None:
    hosts.open_ports(["19000-19009"])
    program = [sys.executable, "-c", CONNECT, ip := hosts.address("host-0")]
    for ports, is_open in (("19000-19009", True), ("19010-19019", False)):
        listen = hosts.bed.network.command("host-0", ["env", f"PAXOSCOPE_PORTS={ports}", *program])
        with subprocess.Popen(listen, cwd=ROOT, stdin=PIPE, stdout=PIPE, text=True) as listener:
            assert listener.stdout is not None
            port = listener.stdout.readline().strip()
            dial = hosts.bed.network.command("host-1", [*program, port])
            dialled = subprocess.run(dial, cwd=ROOT, capture_output=True, text=True, check=False)
        assert (dialled.returncode == 0) == is_open, dialled.stderr
        assert (f"{ip}:{port}" in dialled.stderr) != is_open


@pytest.mark.long
def test_a_key_with_a_passphrase_is_refused_before_ray_starts(laptop: Laptop) -> None:
    """The laptop can use such a key, so the head would start, and wait for its workers for ever."""
    home = laptop.hosts.home(LAPTOP)
    laptop.run(f"ssh-keygen -q -p -P '' -N passphrase -f {home / KEY}")
    _write_program(home / "ask", "#!/bin/sh\necho passphrase\n")
    asking = f"env SSH_ASKPASS={home}/ask SSH_ASKPASS_REQUIRE=force"
    assert "without a passphrase" in laptop.run(f"{asking} ray up -y {CLUSTER_FILE}", code=1)
    assert _open_files_of_raylets(laptop.hosts) == []


@pytest.mark.long
def test_a_sweep_runs_but_no_untracked_secret_and_no_personal_key_reaches_a_host(
    laptop: Laptop,
) -> None:
    (laptop.hosts.home(LAPTOP) / ".ssh/id_ed25519").write_text(SECRET)
    laptop.run(f"ray up -y {CLUSTER_FILE}")
    assert laptop.sweep()[1] == [3]
    for host in laptop.hosts.names:
        home = laptop.hosts.home(host)
        assert (home / "paxoscope-source/actors/__init__.py").is_file()
        assert files_with_secret(home.parent) == []  # With its folders for Ray and temporary files.
        assert [*home.rglob(".git")] == []
    assert laptop.hosts.packets_to_outside() == 0


@pytest.mark.long
def test_the_batch_script_runs_a_sweep_on_all_nodes_of_its_job(
    hosts: SshHosts, job_id: str
) -> None:
    """The hosts share the home folder of the first. `srun` is a stand-in."""
    home = hosts.home("host-0")
    programs = home / "paxoscope-env/bin"
    _write_program(programs / "srun", SRUN)
    start = f'[ "$1" != start ] || {{ shift; exec {shlex.join(ray_start.COMMAND)} "$@"; }}'
    _write_program(programs / "ray", f'#!/bin/sh\n{start}\nexec {BIN}/ray "$@"\n')
    shutil.copy(hosts.home(LAPTOP) / KEY, home / "key")
    (home / "sweep.py").write_text(SCRIPT)
    job = {
        "PATH": f"{BIN}:{os.environ['PATH']}",
        "RAY_USAGE_STATS_ENABLED": "0",
        "INTERFACE": "eth0",
        "SLURM_JOB_ID": job_id,
        "SLURM_JOB_NUM_NODES": "3",
        "SLURM_JOB_NODELIST": " ".join(hosts.names),
        "SLURMD_NODENAME": "host-0",
    }
    script = ["bash", "docs/cluster/slurm.sh", "python", str(home / "sweep.py")]
    done = subprocess.run(
        hosts.command("host-0", script),
        cwd=ROOT,
        env=job,
        capture_output=True,
        text=True,
        timeout=5 * TIMEOUT_S,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert _announced_addresses(done.stderr) == [*map(hosts.address, hosts.names)]
    assert store.read_runs(home / "results/sweep")["nodes"].to_list() == [3]
    assert "SLURM" not in done.stderr
    assert "Failed to start" not in done.stderr
    assert hosts.packets_to_outside() == 0


@pytest.mark.long
@pytest.mark.timeout(REPRODUCTION_S + 1200)
@pytest.mark.parametrize(
    ("options", "claim"),
    [
        pytest.param(" -- --claim=leader-network", "leader-network", id="one claim"),
        pytest.param("", "spaxos-ratio", id="all claims", marks=pytest.mark.release),
    ],
)
def test_the_paper_is_reproduced_with_the_commands_of_the_guide(
    laptop: Laptop, options: str, claim: str
) -> None:
    """The cluster is then started again, without workers, so that a sweep has to ask for them."""
    submit, fetch, down = commands_in("Reproduce the paper on three machines")
    (up,) = commands_in("Start the cluster")
    head = laptop.hosts.address("host-0")
    laptop.run(up)

    output = laptop.run(submit + options, timeout_s=REPRODUCTION_S)
    assert f"on the Ray cluster at {head}:6379" in output
    (printed_fetch,) = (line for line in output.splitlines() if "ray rsync-down" in line)
    laptop.run(printed_fetch)
    assert (laptop.checkout / "cluster-results/reproduction-quick/report.html").is_file()
    shutil.rmtree(laptop.checkout / "cluster-results")
    output, nodes = laptop.sweep()
    assert f"on the Ray cluster at {head}:6379" in output
    assert nodes == [3]
    assert _announced_addresses(output) == [*map(laptop.hosts.address, laptop.hosts.names)]
    assert (
        _open_files_of_raylets(laptop.hosts) == [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 3
    )
    assert (laptop.hosts.home("host-0") / ".bashrc").is_symlink()

    laptop.run(fetch)
    folder = laptop.checkout / "cluster-results/reproduction-quick"
    assert (folder / "report.html").stat().st_size > 0
    verdicts = {score["id"]: score["verdict"] for score in read_scores(folder)}
    assert verdicts[claim] == "reproduced"
    assert "not measured" not in verdicts.values()
    laptop.run(down)

    laptop.edit_cluster_file("\nprovider:", "\nmin_workers: 0\nprovider:")
    laptop.run(up)
    assert laptop.sweep()[1] == [3]
    laptop.run(down)
    assert laptop.hosts.packets_to_outside() == 0


@pytest.mark.release
@pytest.mark.timeout(REPRODUCTION_S)
@pytest.mark.parametrize("hosts", [4], indirect=True)
def test_the_commands_of_the_guide_measure_the_machines(laptop: Laptop) -> None:
    (up,), (submit,) = commands_in("Start the cluster"), commands_in("Measure your machines")
    laptop.run(up)
    output = laptop.run(submit, timeout_s=REPRODUCTION_S)
    assert {*_announced_addresses(output)} == {*map(laptop.hosts.address, laptop.hosts.names)}
    print(output)
    (fetch,) = (line for line in output.splitlines() if "ray rsync-down" in line)
    laptop.run(fetch)
    for suite in ("leader_cpu", "leader_link"):
        results = paxoscope.load(laptop.checkout / "cluster-results/leader" / suite)
        assert (results.folder / "report.html").stat().st_size > 0
        assert f"{suite}: {results.findings.sentence}" in output
        runs = results.runs
        assert ({*runs["nodes"]}, {*runs["clients_apart"]}) == ({3}, {1})
        assert {*runs.loc[runs["arrival_rate_rps"] > 0, "protocol"]} == {"jpaxos", "spaxos"}
        for name, row in zip(("JPaxos", "S-Paxos"), results.table().itertuples(), strict=True):
            line, output = re.split(rf"^ {name}  (.*)", output, maxsplit=1, flags=re.MULTILINE)[1:]
            numbers = [float(each) for each in re.findall(r"\d[\d.]*", line.replace(",", ""))]
            assert numbers[0] == pytest.approx(row.throughput_rps, rel=0.01)
            assert pytest.approx(row.latency_ms_p50, rel=0.01) in numbers
    assert laptop.hosts.packets_to_outside() == 0
