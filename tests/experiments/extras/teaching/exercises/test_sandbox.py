"""A submission reaches nothing of its teacher's, and no class is graded without a sandbox unasked.

The teacher's home folder holds the checkout, its virtual environment and the class. A submission
tries each thing that the test has prepared, and reports those that it reaches as its error.
"""

import json
import os
import re
import shutil
import site
import socket
import subprocess
import sys
import sysconfig
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import psutil
import pytest
from typer.testing import CliRunner, Result

from actors import operating_system
from experiments.cli.app import app
from experiments.extras.teaching.exercises.sandbox import NoSandbox, sandboxed_python
from tests.support.checkout import SECRET, clone_with_secrets
from tests.support.command import Command
from tests.support.on_ray import TIMEOUT_S
from tests.support.polling import wait_until
from tests.support.zip_files import zipped

NOBODY = 65534

PAST_THE_IMPORT_CHECK = """
from dataclasses import sys
load = sys.modules["importlib"].import_module
os, socket, Path = load("os"), load("socket"), load("pathlib").Path
"""

REPORT = """
CODE = load("importlib.resources").files("experiments")
def connect(family, address):
    socket.socket(family).connect(address)
    return True

def parent_environment():
    return Path(f"/proc/{os.getppid()}/environ").read_bytes()

def succeeds(attempt):
    try:
        return attempt()
    except OSError:
        return False

raise ValueError("reached " + " ".join(name for name in ATTEMPTS if succeeds(ATTEMPTS[name])))
"""

FILES = {
    "home": ".ssh/key",
    "cwd": "course/grades.txt",
    "peer": "course/class/bo/notes.txt",
    "env_file": "paxoscope/.env",
    "in_package": "paxoscope/experiments/secrets.toml",
    "solution": "paxoscope/experiments/extras/teaching/exercises/files/solution.py",
    "git": "paxoscope/.git/config",
    "pip_conf": "paxoscope/.venv/pip.conf",
}
"""The teacher's files, by their path in the home folder."""


@pytest.fixture(scope="module")
def _bubblewrap() -> None:
    """Skip the test unless bubblewrap works. The product's sandbox must then work too."""
    command = ["bwrap", "--unshare-all", "--ro-bind", "/", "/", "--proc", "/proc", "true"]
    if not shutil.which("bwrap") or subprocess.run(command, check=False).returncode:
        pytest.skip("bubblewrap is missing, or may not create namespaces")


class Teacher(NamedTuple):
    """A user with a home folder."""

    home: Path
    user: int

    def grade(self, submission: str, *options: str) -> str:
        """Grade the class, in which Anna has handed in `submission`. Return why she has failed."""
        course = self.home / "course"
        (course / "class/anna/lost_message.py").write_text(PAST_THE_IMPORT_CHECK + submission)
        done = self.python("-m", "experiments", "grade", "class", "--json=all.json", *options)
        assert (done.returncode, done.stderr) == (1, "")
        anna, _ = json.loads((course / "all.json").read_text())
        return str(anna["reason"])

    def python(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Run the Python of the virtual environment in the folder of the course."""
        is_other = self.user != os.getuid()
        return subprocess.run(
            [self.home / "paxoscope/.venv/bin/python", *arguments],
            cwd=self.home / "course",
            env={"HOME": str(self.home), "PATH": os.environ["PATH"], "TOKEN": SECRET},
            user=self.user,
            group=self.user if is_other else None,
            extra_groups=[] if is_other else None,
            capture_output=True,
            text=True,
            check=False,
        )


@pytest.fixture(scope="module", params=["root", "no root"])
def teacher(request: pytest.FixtureRequest, _bubblewrap: None) -> Iterator[Teacher]:
    if request.param == "root" and os.getuid() != 0:
        pytest.skip("needs root")
    user = 0 if request.param == "root" else os.getuid() or NOBODY
    needed = [Path(sys.base_prefix).resolve(), *map(Path, site.getsitepackages()[:1])]
    folders = {folder for path in needed for folder in (path, *path.resolve().parents)}
    if user == NOBODY and not all(folder.stat().st_mode & 0o001 for folder in folders):
        pytest.skip("other users cannot read this Python")
    with TemporaryDirectory() as name:  # Other users cannot enter `tmp_path`.
        home = Path(name)
        checkout = clone_with_secrets(home / "paxoscope")
        python = Path(sys.executable).resolve()  # A link to it may be in root's home folder.
        subprocess.run([python, "-m", "venv", "--without-pip", checkout / ".venv"], check=True)
        packages = sysconfig.get_path("purelib", "venv", {"base": str(checkout / ".venv")})
        Path(packages, "tests.pth").write_text("\n".join([str(checkout), *site.getsitepackages()]))
        (home / "course/class/anna").mkdir(parents=True)
        for file in (home / path for path in FILES.values()):
            file.parent.mkdir(parents=True, exist_ok=True)
            with file.open("a") as text:
                text.write(f"# {SECRET}\n")
        for path in (home, *home.rglob("*")):
            os.lchown(path, user, -1)
        yield Teacher(home, user)


@pytest.mark.system
def test_a_submission_reaches_the_teachers_files_and_sockets_only_without_the_sandbox(
    teacher: Teacher,
) -> None:
    home = teacher.home
    attempts = {name: f"Path({str(home / path)!r}).read_text()" for name, path in FILES.items()}
    attempts |= {
        "listing": f"'course' in os.listdir({str(home)!r})",
        "copy": "Path(CODE, 'secrets.toml').read_text()",
        "new_module": "load('importlib.util').find_spec("
        "'experiments.extras.teaching.exercises.files.solution')",
        "variable": "'TOKEN' in os.environ",
        "of_process": f"{SECRET.encode()!r} in parent_environment()",
        "write_home": f"Path({str(home / 'written')!r}).write_text('x')",
        "write_code": "Path(CODE, 'written').write_text('x')",
    }
    addresses = {
        "tcp": (socket.AF_INET, ("127.0.0.1", 0)),
        "unix": (socket.AF_UNIX, str(home / "socket")),
        "abstract": (socket.AF_UNIX, f"\0{home}"),
    }
    with ExitStack() as stack:
        for name, (family, address) in addresses.items():
            listener = stack.enter_context(socket.create_server(address, family=family))
            attempts[name] = f"connect({family.value}, {listener.getsockname()!r})"
        (home / "socket").chmod(0o777)
        entries = "".join(f"{name!r}: lambda: {code},\n" for name, code in attempts.items())
        submission = f"ATTEMPTS = {{{entries}}}\n{REPORT}"
        assert _reached(teacher.grade(submission)) == []
        assert _reached(teacher.grade(submission, "--no-sandbox")) == [*attempts]


def _reached(reason: str) -> list[str]:
    _, report = reason.split("reached")
    return re.findall(r"\w+", report)


@pytest.mark.system
def test_a_submission_has_no_capabilities_and_can_write_nowhere(teacher: Teacher) -> None:
    submission = """
mounts = [line.split() for line in Path("/proc/self/mounts").read_text().splitlines()]
writable = [mount[1] for mount in mounts if mount[3].startswith("rw")]
capabilities = int(Path("/proc/self/status").read_text().split("CapPrm:")[1].split()[0], 16)
raise ValueError((writable, capabilities))
"""
    assert "([], 0)" in teacher.grade(submission)


@pytest.mark.system
@pytest.mark.usefixtures("_bubblewrap")
def test_a_sandbox_that_lacks_a_module_is_refused_with_that_cause() -> None:
    with pytest.raises(NoSandbox, match="'tests'"), sandboxed_python("import tests"):
        pass


@pytest.mark.system
@pytest.mark.usefixtures("_bubblewrap")
@pytest.mark.parametrize("end", [Command.press_ctrl_c, Command.terminate])
def test_an_interrupted_grader_leaves_no_process_and_no_copy(
    tmp_path: Path, end: Callable[[Command], None]
) -> None:
    (tmp_path / "tmp").mkdir()
    (tmp_path / "lost_message.py").write_text(f"{PAST_THE_IMPORT_CHECK}load('signal').pause()")
    command = Command(
        "grade", "lost_message.py", folder=tmp_path, environment={"TMPDIR": str(tmp_path / "tmp")}
    )
    try:
        wait_until(lambda: _is_judging(command))
        family = command.family()
        end(command)
        assert command.ended().code in (130, 143)
    finally:
        command.kill()
    _, left = psutil.wait_procs(family, TIMEOUT_S)
    assert [process for process in left if process.status() != psutil.STATUS_ZOMBIE] == []
    assert [*(tmp_path / "tmp").iterdir()] == []


def _is_judging(command: Command) -> bool:
    """Return whether a process has set its limits, as it does just before it runs a submission."""
    with suppress(psutil.NoSuchProcess):
        return any(each.rlimit(psutil.RLIMIT_NPROC) == (0, 0) for each in command.family())
    return False


# --- Without a sandbox ----------------------------------------------------------------------------

REFUSAL = "bwrap: No permissions to create new namespace"


@pytest.fixture(params=["not installed", REFUSAL, "needs Linux"])
def obstacle(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> str:
    """Let no sandbox work in a working folder with a class, and return a part of the reason."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(operating_system, "is_linux", lambda: request.param != "needs Linux")
    if request.param == REFUSAL:
        Path("bwrap").write_text(f"#!/bin/sh\necho '{REFUSAL}' >&2\nexit 1\n")
        Path("bwrap").chmod(0o755)
    submission = f"{PAST_THE_IMPORT_CHECK}Path('ran').touch()"
    Path("class").mkdir()
    Path("class/lost_message.py").write_text(submission)
    Path("class.ZIP").write_bytes(zipped({"lost_message.py": submission.encode()}))
    return str(request.param)


def _grade(line: str) -> Result:
    return CliRunner().invoke(app, ["grade", *line.split()])


@pytest.mark.parametrize("paths", ["class", "class.ZIP", "class/lost_message.py class.ZIP"])
def test_without_a_sandbox_folders_and_archives_are_refused(obstacle: str, paths: str) -> None:
    shown = _grade(f"{paths} --csv out/grades.csv")
    (line,) = shown.stderr.splitlines()
    assert shown.exit_code == 2
    *_, refused = paths.split()
    assert all(fact in line for fact in (f"{refused}:", obstacle, "--no-sandbox"))
    assert not Path("ran").exists()
    assert not Path("out").exists()


@pytest.mark.sampled(every=3)
def test_without_a_sandbox_a_named_file_runs_with_a_note(obstacle: str) -> None:
    assert obstacle in _grade("class/lost_message.py").stderr
    assert Path("ran").exists()


@pytest.mark.sampled(every=3)
@pytest.mark.usefixtures("obstacle")
def test_without_a_sandbox_an_archive_runs_on_request() -> None:
    assert _grade("class.ZIP --no-sandbox").stderr == ""
    assert Path("ran").exists()
