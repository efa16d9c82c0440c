"""The commands of the cluster guide work over ssh, with the shipped cluster file and script.

Only the addresses in the file are replaced. The hosts have no network, so their environments see
the packages of this one.
"""

import os
import shlex
import shutil
import site
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from pathlib import Path

import pytest
from rich.text import Text

from experiments.errors import InputError
from experiments.results import store
from experiments.results.reproduction_files import read_scores
from experiments.testbed import ssh_hosts
from experiments.testbed.ssh_hosts import LAPTOP, SshHosts
from tests.docs.pages import blocks, read
from tests.experiments.testbed import TIMEOUT_S
from tests.support.guardian import if_abandoned

pytestmark = pytest.mark.testbed

ROOT = Path(__file__).parents[3]
BIN = Path(sys.executable).parent
WHEELS = Path(sys.prefix) / "wheels"
CLUSTER_FILE = "docs/cluster/on-premises.yaml"
CHECKOUT = ("actors", "dashboards", "docs/cluster", "experiments", "paxoscope")
FILES = ("pyproject.toml", "constraints.txt", "README.md", "LICENSE")

REPRODUCTION_S = 3600
"""The longest that the quick reproduction may take, beside other tests on a slow machine."""

VARIABLES = {
    "PIP_NO_INDEX": "1",
    "PIP_CONFIG_FILE": os.devnull,
    "PIP_FIND_LINKS": str(WHEELS),
    "PATH": f"{Path(sys.executable).resolve().parent}:/usr/bin:/bin",
    "RAY_USAGE_STATS_ENABLED": "0",
}

SCRIPT = """
import paxoscope

paxoscope.run("demo", out="~/results/sweep", case="this machine", protocol="jpaxos", clients=8,
              repeats=1, duration_s=1)
"""


class Laptop:
    """A checkout on the laptop of a test bed, whose cluster file names the three hosts."""

    def __init__(self, hosts: SshHosts) -> None:
        self.hosts = hosts
        self.checkout = hosts.home(LAPTOP) / "paxoscope"
        for name in CHECKOUT:
            shutil.copytree(ROOT / name, self.checkout / name)
        for name in FILES:
            shutil.copy(ROOT / name, self.checkout)
        for number, host in enumerate(hosts.names):
            self.edit_cluster_file(f"192.0.2.1{number}", hosts.address(host))
            _lend_packages(hosts.home(host) / "paxoscope-env")

    def edit_cluster_file(self, old: str, new: str) -> None:
        path = self.checkout / CLUSTER_FILE
        assert old in path.read_text()
        path.write_text(path.read_text().replace(old, new))

    def run(self, line: str, timeout_s: float = 5 * TIMEOUT_S) -> str:
        """Run a command in the checkout, and return its output."""
        done = subprocess.run(
            self.hosts.laptop_command(shlex.split(line, comments=True)),
            cwd=self.checkout,
            env={"PATH": f"{BIN}:{os.environ['PATH']}", "RAY_USAGE_STATS_ENABLED": "0"},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=timeout_s,
            check=False,
        )
        assert done.returncode == 0, f"{line}\n{done.stdout}"
        return Text.from_ansi(done.stdout).plain  # `ray submit` gives its script a terminal.

    def sweep(self) -> tuple[str, list[int]]:
        """Submit a script with a run of three hosts; return its output and the column `nodes`."""
        (self.checkout / "sweep.py").write_text(SCRIPT)
        output = self.run(f"ray submit {CLUSTER_FILE} sweep.py")
        head = self.hosts.home(self.hosts.names[0])
        assert not (head / "~").exists()
        nodes = store.runs(head / "results/sweep")["nodes"].to_list()
        shutil.rmtree(head / "results/sweep")
        return output, nodes


def _lend_packages(environment: Path) -> None:
    """Let a future virtual environment see our packages, so that pip only installs Paxoscope."""
    packages = Path(sysconfig.get_path("purelib", "venv", {"base": str(environment)}))
    packages.mkdir(parents=True)
    # Python reads these files in the order of their names. The host's own code must come first.
    (packages / "tests.pth").write_text("\n".join(site.getsitepackages()))
    (environment / "bin").mkdir()
    for name, module in {"pip": "pip", "ray": "ray.scripts.scripts"}.items():
        program = environment / "bin" / name
        program.write_text(f'#!/bin/sh\nexec {environment}/bin/python -P -m {module} "$@"\n')
        program.chmod(0o755)


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[SshHosts]:
    """Return three hosts with sshd."""
    try:
        ssh_hosts.check_prerequisites()
    except InputError as error:
        pytest.skip(str(error))
    with ssh_hosts.ssh_hosts(tmp_path, 3, VARIABLES) as started:
        number = str(started.bed.number)
        with if_abandoned(sys.executable, "-m", "experiments", "testbed", "down", number):
            yield started


@pytest.fixture
def laptop(hosts: SshHosts) -> Laptop:
    if not any(WHEELS.glob("setuptools-*.whl")):
        pytest.skip("the hosts need setuptools; `make ssh` downloads it")
    return Laptop(hosts)


def test_a_host_sees_neither_our_processes_nor_our_ray(hosts: SshHosts) -> None:
    """So the `ray stop` of a cluster file reaches nothing outside of its host."""
    options = ["-o", "StrictHostKeyChecking=no", f"{ssh_hosts.USER}@{hosts.address('host-1')}"]
    asked = "pwd; readlink /proc/self/ns/pid; ls -A /tmp/ray"
    output = subprocess.check_output(hosts.laptop_command(["ssh", *options, asked]), text=True)
    home, processes = output.splitlines()
    assert Path(home) == hosts.home("host-1")
    assert processes != str(Path("/proc/self/ns/pid").readlink())


@pytest.mark.long
@pytest.mark.timeout(REPRODUCTION_S + 1200)
def test_the_paper_is_reproduced_with_the_commands_of_the_guide(laptop: Laptop) -> None:
    """The cluster is then started again, without workers, so that a sweep has to ask for them."""
    up, submit, fetch, down = blocks(read("guides/cluster.md"), "console")[0].splitlines()
    head = laptop.hosts.address("host-0")
    laptop.run(up)

    output = laptop.run(submit, timeout_s=REPRODUCTION_S)
    assert f"on the Ray cluster at {head}:6379" in output
    assert "ray rsync-down" in output
    output, nodes = laptop.sweep()
    assert f"on the Ray cluster at {head}:6379" in output
    assert nodes == [3]

    laptop.run(fetch)
    folder = laptop.checkout / "cluster-results/reproduction-quick"
    assert (folder / "report.html").stat().st_size > 0
    verdicts = {score["id"]: score["verdict"] for score in read_scores(folder)}
    assert verdicts["spaxos-ratio"] == "reproduced"
    assert "not measured" not in verdicts.values()
    laptop.run(down)

    laptop.edit_cluster_file("\nprovider:", "\nmin_workers: 0\nprovider:")
    laptop.run(up)
    assert laptop.sweep()[1] == [3]
    laptop.run(down)
