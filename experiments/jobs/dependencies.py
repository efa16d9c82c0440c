"""Chooses the Python packages that Ray installs on a cluster for a job.

A small job first asks the cluster's head node for its versions. Ray then installs exactly the
versions that this machine has.

Installing needs a registry on every node. So the head's own packages do if they are supported, and
if those that affect a measurement have the versions that would be installed.
"""

import secrets
import shlex
from collections.abc import Mapping
from importlib import metadata
from typing import Literal

from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name

from actors.runtime.package_versions import MEASURED_PACKAGES
from experiments.errors import InputError
from experiments.jobs.job_client import RayJobClient
from experiments.storage import environment
from experiments.terminal import visible

Dependencies = Literal["auto", "pinned", "cluster"]
"""When to install packages: if the head lacks any (auto), always (pinned), or never (cluster)."""

_PRINT_VERSIONS = (
    "from importlib.metadata import distributions as all; import sys; "
    "print('python==%d.%d.%d' % sys.version_info[:3], "
    "*(f'{each.name}=={each.version}' for each in all()))"
)
"""A program for the head. It prints NAME==VERSION for Python itself and for each package."""


def pip_requirements(client: RayJobClient, dependencies: Dependencies) -> list[str]:
    """Return the requirements that Ray has to install for a job.

    Raise InputError if the head has no Python that Paxoscope supports.
    """
    if dependencies == "cluster":
        return []
    installed = _versions_on_head(client)
    _check_python_version(client, installed)
    # The cluster has its own Ray.
    supported = [each for each in environment.requirements() if each.name != "ray"]
    local = environment.installed_versions()
    names = (canonicalize_name(each.name) for each in supported)
    wanted = [Requirement(f"{name}=={local[name]}") for name in names]
    if dependencies == "auto":
        measured = [each for each in wanted if each.name in MEASURED_PACKAGES]
        others = [each for each in supported if each.name not in MEASURED_PACKAGES]
        lacking = sorted(str(each) for each in measured + others if not _is_met(each, installed))
        if not lacking:
            return []
        print(f"installing packages for this job, because the head lacks {', '.join(lacking)}")
    return sorted(map(str, wanted))


def _versions_on_head(client: RayJobClient) -> dict[str, str]:
    """Return the versions of `python` and of all packages on the head, by name."""
    job_id = f"paxoscope-versions-{secrets.token_hex(6)}"
    # PYTHONSAFEPATH keeps the current folder out of `sys.path`. The option -P does so too, but a
    # Python before 3.11 would refuse it, and not report its version.
    client.submit(job_id, f"PYTHONSAFEPATH=1 python3 -c {shlex.quote(_PRINT_VERSIONS)}")
    client.wait(job_id)
    versions: dict[str, str] = {}
    for word in client.log(job_id).split():
        name, _, version = word.partition("==")
        if version[:1].isdigit():  # The log also repeats the command.
            # If a package is installed twice, Python imports the one that is listed first.
            versions.setdefault(canonicalize_name(name), version)
    return versions


def _check_python_version(client: RayJobClient, installed: Mapping[str, str]) -> None:
    """Raise InputError if Paxoscope does not support the head's version of Python."""
    supported = SpecifierSet(metadata.metadata("paxoscope")["Requires-Python"])
    python = installed.get("python")
    if python is None or not supported.contains(python):
        description = (
            f"Python {visible(python)}" if python else "no python3 that reports its version"
        )
        raise InputError(
            f"{client.address}: the head has {description}; Paxoscope needs Python {supported}"
        )


def _is_met(requirement: Requirement, installed: Mapping[str, str]) -> bool:
    version = installed.get(canonicalize_name(requirement.name))
    return version is not None and requirement.specifier.contains(version, prereleases=True)
