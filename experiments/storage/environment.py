"""The environment of a run: this package, other versions, the machine and the commit."""

import platform
import sys
from hashlib import blake2b
from importlib import metadata
from pathlib import Path

import msgspec
import psutil
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from actors import operating_system
from actors.runtime.cores import available_cores
from actors.runtime.package_versions import measured_versions
from experiments import __version__
from experiments.storage.source_files import copy_files, git, new_modules, tracked_files

COMMIT_FILE = "COMMIT"
"""Holds the commit of code that was copied from a checkout."""

ROOT = Path(__file__).parents[2]
"""The folder that holds Paxoscope's packages."""


def describe() -> dict[str, str | int]:
    """Return versions, machine and commit, one entry per column of the table of runs."""
    return {
        "paxoscope_version": __version__,
        **{f"{name}_version": version for name, version in measured_versions().items()},
        "python_version": platform.python_version(),
        "cpu_model": operating_system.cpu_model(),
        "cores": available_cores(),
        "memory_bytes": psutil.virtual_memory().total,
        "os": platform.platform(),
        "commit": commit(),
    }


def copy_code(folder: Path, root: Path = ROOT) -> None:
    """Copy the code at `root` and its commit into a folder, where `python -m paxoscope` can run it.

    Of a checkout's untracked files, only new modules are copied. Others may hold secrets.
    """
    copy_files({*tracked_files(root), *new_modules(root)}, root, folder)
    (folder / COMMIT_FILE).write_text(commit(root), encoding="utf-8")


def requirements() -> list[Requirement]:
    """Return the packages that this code needs, without extras."""
    lines = metadata.requires("paxoscope") or ()
    return [Requirement(line) for line in lines if "extra ==" not in line]


def installed_versions() -> dict[str, str]:
    """Return the version of each installed package, by its canonical name.

    Importing Ray puts its bundled packages, such as psutil, first on the path. They do not count.
    """
    path = [folder for folder in sys.path if Path(folder).name != "thirdparty_files"]
    versions: dict[str, str] = {}
    for package in metadata.distributions(path=path):
        if name := package.name:  # An interrupted installation can leave empty metadata.
            versions.setdefault(canonicalize_name(name), package.version)
    return versions


def commit(root: Path = ROOT) -> str:
    """Return the git commit of the code at `root`.

    If the code was changed, "-dirty-" and a digest of the changes follow. Empty if it is unknown,
    such as for a package that was not installed from git.
    """
    if (root / COMMIT_FILE).is_file():
        return (root / COMMIT_FILE).read_text(encoding="utf-8").strip()
    if installed := _installed_commit(root):
        return installed
    # Only changes to the code that makes the runs count, not those to the dashboards.
    folders = [name for name in ("actors", "experiments") if (root / name).is_dir()]
    # If git does not track these folders, the code may be installed in a virtual environment inside
    # the checkout of another project. That project's commit says nothing about this code.
    if not folders or not git(root, "ls-files", *folders):
        return ""
    head = git(root, "rev-parse", "HEAD")
    changes = git(root, "diff", "--binary", "HEAD", "--", *folders)
    listing = git(root, "ls-files", "-z", "--others", "--exclude-standard", "--", *folders)
    untracked = listing.split("\0")[:-1]
    if not changes and not untracked:
        return head
    digest = blake2b(changes.encode(errors="surrogateescape"), digest_size=4)
    for name in untracked:
        digest.update((root / name).read_bytes())
    return f"{head}-dirty-{digest.hexdigest()}"


def _installed_commit(root: Path) -> str:
    """Return the commit that pip has installed to `root` from git, or an empty text."""
    packages = metadata.distributions(name="paxoscope", path=[str(root)])
    package = next(iter(packages), None)
    if package is None:
        return ""
    # pip records in this file from where it has installed a package (PEP 610).
    origin = msgspec.json.decode(package.read_text("direct_url.json") or "{}")
    return str(origin.get("vcs_info", {}).get("commit_id", ""))
