"""Starts Python inside a bubblewrap sandbox, or without one.

Each sandbox has its own users, processes and network, and no capabilities. It sees only Python, the
installed libraries and a copy of Paxoscope's tracked files, all read-only. These are mounted one
by one, so the rest of a home folder, checkout or virtual environment that holds them stays hidden.
No environment variable and no open file but the standard streams is inherited.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from importlib.util import cache_from_source
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from actors import operating_system
from experiments.search_path import OWN_FOLDER, OWN_SEARCH_PATH
from experiments.storage.source_files import copy_files, tracked_files

_CODE = "/paxoscope"
"""Where a sandbox sees the copy of Paxoscope."""

_SYSTEM_LIBRARIES = ("/lib", "/lib64", "/usr/lib", "/usr/lib64", "/etc/ld.so.cache")
"""Not all of /usr, where containers often keep their working folder."""

_VARIABLES = {
    "PYTHONHASHSEED": "0",  # Otherwise, sets have another order each time.
    "OPENBLAS_NUM_THREADS": "1",  # Otherwise, importing numpy starts a thread per core.
}


class NoSandbox(Exception):  # noqa: N818 - the machine's state, not an error of this program.
    """No sandbox works on this machine. The message says why."""


class Python(NamedTuple):
    """How to start a Python that imports Paxoscope, and nothing from the working folder."""

    command: tuple[str, ...]
    variables: Mapping[str, str]
    search_path: tuple[str, ...]
    """The folders that come first in `sys.path`."""

    def start(self, code: str) -> subprocess.Popen[bytes]:
        """Run code with pipes for its input and output. Errors go to the output."""
        program = f"import sys; sys.path[:0] = sys.argv[1:]\n{code}"
        return subprocess.Popen(  # noqa: S603 - our own program.
            [*self.command, "-P", "-c", program, *self.search_path],
            env=self.variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,  # It has no terminal, and does not receive Ctrl-C.
        )


def unconfined_python() -> Python:
    """Return a Python with all the rights of this process."""
    return Python((sys.executable,), os.environ | _VARIABLES, OWN_SEARCH_PATH)


@contextmanager
def sandboxed_python(trial: str) -> Iterator[Python]:
    """Yield a Python that starts in a new sandbox each time. Raise NoSandbox if `trial` fails.

    `trial` is trusted code that imports what later code needs. Only its sandbox may write to the
    copy of Paxoscope, so that later sandboxes find bytecode there.
    """
    if not operating_system.is_linux():
        raise NoSandbox("bubblewrap needs Linux")
    bubblewrap = shutil.which("bwrap")
    if bubblewrap is None:
        raise NoSandbox("bubblewrap is not installed")
    with TemporaryDirectory(prefix="paxoscope-sandbox-") as copy:
        _copy_paxoscope(Path(copy))
        process = _in_sandbox(bubblewrap, "--bind", copy).start(trial)
        output, _ = process.communicate()
        if process.returncode != 0:
            *_, last_line = output.decode(errors="replace").strip().split("\n")
            raise NoSandbox(last_line or f"bwrap exits with {process.returncode}")
        yield _in_sandbox(bubblewrap, "--ro-bind", copy)


def _copy_paxoscope(folder: Path) -> None:
    """Copy the tracked files, and the bytecode that exists for them."""
    root = Path(OWN_FOLDER)
    files = tracked_files(root)
    bytecode = (Path(cache_from_source(file)) for file in files if file.suffix == ".py")
    existing = [file for file in bytecode if not file.is_absolute() and (root / file).is_file()]
    copy_files([*files, *existing], root, folder)


def _in_sandbox(bubblewrap: str, mount_option: str, copy: str) -> Python:
    """Return a Python in a sandbox, which mounts the copy of Paxoscope with `mount_option`."""
    executable = os.path.realpath(sys.executable)
    prefix = os.path.realpath(sys.base_prefix)
    libraries = os.path.join(prefix, "lib")  # pyenv, uv and conda keep shared libraries here.
    standard_library = os.path.realpath(sysconfig.get_path("stdlib"))
    packages = _package_folders()
    readable = (*_SYSTEM_LIBRARIES, executable, libraries, standard_library, *packages)
    processes = str(operating_system.PROCESS.parent)  # The memory limit reads its own process.
    command = (
        bubblewrap,
        *("--unshare-all", "--unshare-user", "--cap-drop", "ALL", "--die-with-parent"),
        *(word for path in readable for word in ("--ro-bind-try", path, path)),
        *(mount_option, copy, _CODE),
        *("--proc", processes, "--remount-ro", processes),
        *("--remount-ro", "/", "--chdir", "/"),
        *(executable, "-S"),  # Without `site`, no .pth file adds the checkout to the search path.
    )
    variables = {
        **_VARIABLES,
        "LD_LIBRARY_PATH": libraries,
        "PYTHONHOME": prefix,
        "PYTHONPATH": os.pathsep.join(packages),
    }
    return Python(command, variables, (_CODE,))


def _package_folders() -> list[str]:
    """Return the folders from which this process imports installed packages."""
    names = ("site-packages", "dist-packages")
    return [os.path.realpath(folder) for folder in sys.path if Path(folder).name in names]
