"""What is known about a cluster's nodes and jobs. This module does not import Ray."""

from collections.abc import Mapping
from typing import NamedTuple

from actors.cluster.demand import Nodes
from experiments.text import counted


class ListedJob(NamedTuple):
    """A Paxoscope job. Its texts come from whoever submitted it."""

    id: str
    name: str
    """The name of its suite or reproduction."""
    summary: str
    """The first line of its suite's description."""
    status: str
    """Ray's word in lower case, such as "running"."""
    has_ended: bool
    started_at_s: float


class ClusterState(NamedTuple):
    """The result of the latest survey of a cluster."""

    address: str
    nodes: Nodes | None = None
    """None until the cluster has answered."""
    jobs: Mapping[str, ListedJob] = {}
    """By ID, the latest first. After a failed survey, nodes and jobs are the last known ones."""
    problem: str = ""
    """Why the latest survey failed, in one line."""
    has_this_machine: bool = False
    """Whether this machine is one of its nodes."""

    @property
    def size_text(self) -> str:
        """The size, such as "4 nodes, 64 CPUs", or "" if it is unknown."""
        if self.nodes is None or self.problem:
            return ""
        cpus = sum(node.cpus for node in self.nodes.values())
        return f"{counted(len(self.nodes), 'node')}, {counted(cpus, 'CPU')}"

    @property
    def why_unavailable(self) -> str:
        """Why no job can be submitted now, or ""."""
        return self.problem or (f"connecting to {self.address}" if self.nodes is None else "")

    def job_url(self, job_id: str) -> str:
        """Return the address of a listed job in Ray's own dashboard."""
        return f"{self.address}/#/jobs/{job_id}"
