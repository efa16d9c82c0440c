"""The shell scripts for clusters, in a home folder whose `python`, `ray` and `srun` are stand-ins.

`tests/experiments/testbed/test_cluster_launcher.py` runs them with Ray.
"""

import re
import resource
import shutil
import subprocess
from pathlib import Path

import pytest

from actors import operating_system
from tests.docs.pages import ROOT, names, read, section

pytestmark = pytest.mark.skipif(not operating_system.is_linux(), reason="the nodes run Linux")

PREPARE = "bash docs/cluster/prepare.sh"
OTHER_PYTHON = "export PATH=~/conda/bin:$PATH"
RETURN_IN_SCRIPTS = "case $- in *i*) ;; *) return;; esac\n"

RECORDER = '#!/bin/sh\necho "${0##*/} $*" >> ~/calls\n'
"""A program that only records how it was called."""


@pytest.fixture
def home(tmp_path: Path) -> Path:
    (tmp_path / "paxoscope-source").symlink_to(ROOT)
    (tmp_path / ".profile").touch()
    for name in ("python", "ray", "srun"):
        _write_program(tmp_path / "paxoscope-env/bin" / name, RECORDER)
    _write_program(tmp_path / "conda/bin/python", RECORDER)
    return tmp_path


def _write_program(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def _run(home: Path, command: str, *options: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["bash", *options, "-c", command],
        cwd=ROOT,
        env={"HOME": str(home), "PATH": "/usr/bin:/bin:/usr/sbin:/sbin"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        start_new_session=True,  # An interactive shell would take the terminal.
        check=False,
    )


def _python_of_launcher(home: Path) -> Path:
    return Path(_run(home, ". ~/.bashrc; type -P python", "--login", "-i").stdout.split()[-1])


def _assert_is_refused(done: subprocess.CompletedProcess[str], word: str) -> None:
    (line,) = done.stderr.splitlines()
    assert done.returncode == 2
    assert word in line


# --- prepare.sh ---------------------------------------------------------------------------------


@pytest.mark.parametrize("text", [None, "", OTHER_PYTHON, f"{RETURN_IN_SCRIPTS}{OTHER_PYTHON}\n"])
def test_the_launcher_finds_our_python_with_any_bashrc(home: Path, text: str | None) -> None:
    bashrc = home / ".bashrc"
    if text is not None:
        bashrc.write_text(text)
    for _ in range(2):
        assert _run(home, PREPARE).returncode == 0
    assert _python_of_launcher(home) == home / "paxoscope-env/bin/python"
    assert bashrc.read_text().startswith(text or "")
    assert sum("node.sh" in line for line in bashrc.read_text().splitlines()) == 1


def test_a_linked_bashrc_stays_a_link_and_a_later_change_of_path_is_overruled(home: Path) -> None:
    (home / ".bashrc").symlink_to("dotfile")
    for _ in range(2):
        with (home / "dotfile").open("a") as dotfile:
            dotfile.write(f"{OTHER_PYTHON}\n")
        assert _run(home, PREPARE).returncode == 0
    assert (home / ".bashrc").is_symlink()
    assert _python_of_launcher(home) == home / "paxoscope-env/bin/python"


@pytest.mark.parametrize("create", ["echo return > ~/.bashrc", "ln -s no/file ~/.bashrc"])
def test_a_bashrc_that_cannot_run_our_line_is_reported(home: Path, create: str) -> None:
    _assert_is_refused(_run(home, f"{create}; {PREPARE}"), "node.sh")


@pytest.mark.system
@pytest.mark.skipif(not shutil.which("ssh-keygen"), reason="needs ssh-keygen")
def test_only_a_key_with_a_passphrase_is_refused(home: Path) -> None:
    key = "-f ~/ray_bootstrap_key.pem"
    assert _run(home, f"ssh-keygen -q -t ed25519 -N '' {key}; {PREPARE}").returncode == 0
    refused = _run(home, f"ssh-keygen -q -p -P '' -N passphrase -a 1 {key}; {PREPARE}")
    _assert_is_refused(refused, "ssh_private_key")


# --- node.sh ------------------------------------------------------------------------------------


def test_a_node_may_open_as_many_files_as_its_hard_limit_allows(home: Path) -> None:
    done = _run(home, "ulimit -Sn 256; . docs/cluster/node.sh; ulimit -Sn")
    assert (int(done.stdout), done.stderr) == (resource.getrlimit(resource.RLIMIT_NOFILE)[1], "")


def test_the_guide_opens_every_port_of_a_node(home: Path) -> None:
    tables = names(section(read("guides/cluster.md"), "Prepare the machines"))
    opened = [[*map(int, name.split("-"))] for name in tables if name[0].isdigit()]
    used = _run(home, ". docs/cluster/node.sh; echo $PAXOSCOPE_PORTS $RAY_PORT_OPTIONS").stdout
    ports = [*map(int, re.findall(r"\d+", used))]
    assert len(ports) == len(set(ports)) > 2
    assert all(any(each[0] <= port <= each[-1] for each in opened) for port in ports)


# --- slurm.sh -----------------------------------------------------------------------------------


def _submit(home: Path, nodes: int, command: str) -> subprocess.CompletedProcess[str]:
    job = f"SLURM_JOB_ID=7 SLURM_JOB_NUM_NODES={nodes} SLURMD_NODENAME=first"
    return _run(home, f"{job} bash docs/cluster/slurm.sh {command}")


def _resolve_names_to(home: Path, *addresses: str) -> None:
    lines = "".join(f"echo {address} STREAM first\n" for address in addresses)
    _write_program(home / "paxoscope-env/bin/getent", f"#!/bin/sh\n{lines}")


@pytest.mark.parametrize("nodes", [1, 4])
def test_a_batch_job_gives_its_command_the_head_and_exits_with_its_code(
    home: Path, nodes: int
) -> None:
    _resolve_names_to(home, "127.0.1.1", "192.0.2.10")
    done = _submit(home, nodes, "sh -c 'echo $RAY_ADDRESS; exit 3'")
    assert (done.returncode, done.stdout) == (3, "192.0.2.10:6379\n")
    calls = (home / "calls").read_text()
    assert "--head --node-ip-address=192.0.2.10 " in calls
    assert "ray stop" in calls
    assert re.findall(r"srun --nodes=(\d+)", calls) == (["3"] if nodes == 4 else [])


def test_a_batch_job_without_a_command_or_an_address_starts_nothing(home: Path) -> None:
    _resolve_names_to(home, "127.0.1.1")
    _assert_is_refused(_submit(home, 4, ""), "sbatch")
    _assert_is_refused(_submit(home, 4, "true"), "INTERFACE")
    assert not (home / "calls").exists()


def test_a_batch_job_does_not_run_its_command_if_nodes_are_missing(home: Path) -> None:
    _resolve_names_to(home, "192.0.2.10")
    _write_program(home / "paxoscope-env/bin/python", "#!/bin/sh\nexit 1\n")
    done = _submit(home, 4, "echo started")
    assert (done.returncode, done.stdout) == (1, "")
