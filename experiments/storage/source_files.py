"""Lists the files of Paxoscope's own packages, without others that a user keeps among them."""

import shutil
import subprocess
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

_PACKAGES = ("actors", "experiments", "dashboards", "paxoscope")


def tracked_files(root: Path) -> list[Path]:
    """Return the files of the packages that git tracks, relative to `root`.

    If git tracks none, as in an installed package, return all but hidden files and bytecode.
    """
    if tracked := _list_with_git(root, "--cached"):
        return tracked
    paths = (path for name in _PACKAGES for path in (root / name).rglob("*") if path.is_file())
    files = (path.relative_to(root) for path in paths)
    return [file for file in files if not _is_hidden(file) and "__pycache__" not in file.parts]


def new_modules(root: Path) -> list[Path]:
    """Return the Python files of the packages that git neither tracks nor ignores."""
    files = _list_with_git(root, "--others", "--exclude-standard")
    return [file for file in files if file.suffix == ".py" and not _is_hidden(file)]


def copy_files(files: Iterable[Path], root: Path, folder: Path) -> None:
    """Copy files from their paths below `root` to the same paths below `folder`."""
    for file in files:
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(root / file, folder / file)


def git(root: Path, *arguments: str) -> str:
    """Return the output of a git command in `root`; empty if it fails."""
    # Git distrusts another user's checkout, but this process already runs that checkout's code.
    command = ["git", "-c", f"safe.directory={root.resolve()}", "-C", str(root), *arguments]
    with suppress(OSError, subprocess.CalledProcessError):
        output = subprocess.check_output(command, stderr=subprocess.DEVNULL)  # noqa: S603 # Fixed arguments, no shell.
        return output.decode(errors="surrogateescape").strip()
    return ""


def _list_with_git(root: Path, *options: str) -> list[Path]:
    names = git(root, "ls-files", "-z", *options, "--", *_PACKAGES).split("\0")
    return [Path(name) for name in names if (root / name).is_file()]  # Git lists deleted files.


def _is_hidden(file: Path) -> bool:
    return any(part.startswith(".") for part in file.parts)
