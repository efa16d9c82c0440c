"""Decides whether a command runs on this machine or on a Ray cluster, and on which.

The first of these applies:

1. The address that the user has given. "local" means this machine, as it does in Ray.
2. The variable RAY_ADDRESS, which `ray job submit`, KubeRay, test beds and our batch script set.
3. The running cluster whose head `ray up` has started here. `ray submit` sets no variable.
4. This machine.

Ray's own search also trusts a file that any earlier Ray may have left, and finds every Ray that
runs on the machine. This one does neither. The module does not import Ray, which takes seconds.
"""

import logging
import os
import sys
from functools import cache
from pathlib import Path

import msgspec
import psutil

from actors.operating_system import skipping_unreadable_process

LOCAL = "local"
AUTO = "auto"
"""Lets Ray find the cluster. It looks at RAY_ADDRESS first."""

LAUNCHER_FILE = "~/ray_bootstrap_config.yaml"
"""The copy of the cluster file that `ray up` puts on the head. It stays after `ray down`."""

_log = logging.getLogger(__name__)


class _NodeType(msgspec.Struct):
    min_workers: int = 0


class _ClusterFile(msgspec.Struct):
    available_node_types: dict[str, _NodeType]


def find_cluster(address: str | None) -> str | None:
    """Return the address of the cluster to use, given the user's; None for this machine."""
    if address is not None:
        return None if address == LOCAL else address
    environment_address = _address_in_environment()
    if environment_address == LOCAL:
        return None
    cluster = AUTO if environment_address else _launched_cluster()
    if cluster is None:
        return None
    # A program that has called `ray.init` has chosen its cluster.
    return connected_cluster() or cluster


def describe_place(address: str | None) -> str:
    """Return where a command with this address runs, such as "on this machine"."""
    cluster = find_cluster(address)
    if cluster is None:
        connected = connected_cluster()
        if connected is None:
            return "on this machine"
        return f"on this machine and the Ray at {connected}"
    if cluster == AUTO:
        cluster = _address_in_environment() or AUTO
    if cluster == AUTO:
        return "on the Ray cluster of this machine"
    return f"on the Ray cluster at {cluster}"


def launched_workers() -> int:
    """Return how many workers `ray up` starts for the head that runs here; 0 if there is none."""
    if _launched_cluster() is None:
        return 0
    try:  # Despite its name, the head's copy is JSON.
        text = Path(LAUNCHER_FILE).expanduser().read_bytes()
        node_types = msgspec.json.decode(text, type=_ClusterFile).available_node_types
    except OSError, msgspec.DecodeError:
        return 0
    return sum(node_type.min_workers for node_type in node_types.values())


def warn_of_idle_nodes(address: str | None) -> None:
    """Warn once if a command has found no cluster, although its SLURM job has several nodes."""
    is_chosen = LOCAL in (address, _address_in_environment())
    if is_chosen or find_cluster(address) or connected_cluster():
        return
    nodes = os.environ.get("SLURM_JOB_NUM_NODES", "")
    if nodes.isdecimal() and int(nodes) > 1:
        _warn_of_slurm_job(int(nodes))


@cache  # A command asks for each of its sweeps.
def _warn_of_slurm_job(nodes: int) -> None:
    _log.warning(
        "This SLURM job has %d nodes, but the command uses only this one, so the others idle. "
        "Submit it with docs/cluster/slurm.sh, or add --address auto if the job has started Ray.",
        nodes,
    )


def _address_in_environment() -> str:
    """Return RAY_ADDRESS, unless it names a dashboard: only `ray job` can use such an address."""
    address = os.environ.get("RAY_ADDRESS", "")
    return "" if address.startswith(("http://", "https://")) else address


def _launched_cluster() -> str | None:
    """Return the address of the cluster whose autoscaler runs here with this user's file."""
    cluster_file = os.path.expanduser(LAUNCHER_FILE)
    if not os.path.isfile(cluster_file):
        return None
    for process in psutil.process_iter():
        with skipping_unreadable_process():
            options = _parse_options(process.cmdline())
            is_autoscaler = "--autoscaling-config" in options and "--gcs-address" in options
            if not is_autoscaler:
                continue
            if _path_for(process, options["--autoscaling-config"]) == Path(cluster_file):
                return options["--gcs-address"]
    return None


def _path_for(process: psutil.Process, path: str) -> Path | None:
    """Return what a path means to a process, whose `~` may not be ours; None if that is unknown."""
    if not path.startswith("~/"):
        return Path(path)
    home = process.environ().get("HOME")
    return Path(home, path.removeprefix("~/")) if home else None


def _parse_options(command: list[str]) -> dict[str, str]:
    """Return the values of the options like --name=value in a command, by name."""
    split_words = (word.partition("=") for word in command)
    return {name: value for name, _, value in split_words}


def connected_cluster() -> str | None:
    """Return the address of the Ray that this process is connected to, if any."""
    ray = sys.modules.get("ray")
    if ray is None or not ray.is_initialized():
        return None
    return str(ray.get_runtime_context().gcs_address)
