"""What a host of a real system has of its node: cores, traffic, and a firewall for cuts."""

import math
import os
import shutil
import subprocess
from collections.abc import Collection

import psutil

from actors.cluster.errors import ClusterError
from actors.cluster.real_systems.process import HostProcess
from actors.host_limits.profiles import TCP_HEADER_BYTES
from actors.operating_system import TcpCounts, allowed_cores, socket_ids, tcp_connections
from actors.runtime.cores import cpu_quota
from actors.runtime.machine import declared_link_mbit_s

CORES_VARIABLE = "PAXOSCOPE_HOST_CORES"
"""The CPU quota of a Ray node, if it cannot see its control group, as on a test bed."""

TESTBED_VARIABLE = "PAXOSCOPE_TESTBED"
"""Set on a test bed, where each host has a network namespace and so a firewall of its own."""

_TABLE = "inet paxoscope"


def host_cores() -> float:
    """Return how many cores a process that this thread starts may use."""
    quota = float(os.getenv(CORES_VARIABLE) or 0) or cpu_quota().cores
    return float(min(len(allowed_cores()), quota))


def why_links_cannot_be_cut(is_cluster: bool = True) -> str:
    """Return why this process cannot cut links, and what to do; "" if it can."""
    if not (is_cluster and os.getenv(TESTBED_VARIABLE)):
        return (
            "the links of a real system can be cut only on a test bed; use `sudo paxoscope testbed "
            "run -- paxoscope run SUITE --address auto`, or pause a host instead"
        )
    return "" if shutil.which("nft") else "cutting links needs nft; install the package nftables"


def command_to_heal() -> str:
    """Return a shell command that removes all cuts of this node; "" if it can have none."""
    return "" if why_links_cannot_be_cut() else f"nft delete table {_TABLE}"


def block(senders: Collection[str]) -> None:
    """Drop all packets from these IP addresses, and from no others. Raise ClusterError."""
    if reason := why_links_cannot_be_cut():
        raise ClusterError(reason)
    script = [f"add table {_TABLE}", f"delete table {_TABLE}"]
    if senders:
        script += [
            f"add table {_TABLE}",
            f"add chain {_TABLE} cuts {{ type filter hook input priority 0; }}",
            f"add rule {_TABLE} cuts ip saddr {{ {', '.join(senders)} }} drop",
        ]
    done = subprocess.run(
        ["nft", "-f", "-"],  # noqa: S607 - wherever it is installed.
        input="\n".join(script),
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise ClusterError(f"nft cannot cut links: {' '.join(done.stderr.split())}")


class Interface:
    """The network interface with an IP address. Offloaded packets count one header each."""

    def __init__(self, ip: str) -> None:
        addresses = psutil.net_if_addrs().items()
        self._name = next((name for name, own in addresses if ip in {x.address for x in own}), "")
        self._before = self._totals()

    def rate_mbit_s(self) -> float:
        """Return the rate of the link in each direction, or nan if it is not known."""
        reported = getattr(psutil.net_if_stats().get(self._name), "speed", 0)
        return declared_link_mbit_s() or float(reported) or math.nan

    def counts(self) -> dict[str, float]:
        """Return the bytes in each direction since this was created."""
        return {name: total - self._before[name] for name, total in self._totals().items()}

    def _totals(self) -> dict[str, float]:
        if (found := psutil.net_io_counters(pernic=True).get(self._name)) is None:
            return {}
        return {"network_bytes_out": found.bytes_sent, "network_bytes_in": found.bytes_recv}


class SocketTraffic:
    """Counts the TCP traffic of a process, with the headers that Ethernet would add.

    It serves a host that shares its interface with others. It misses what a connection carries
    between the last sample and its end. Only Linux counts.
    """

    def __init__(self, process: HostProcess) -> None:
        self._process = process
        self._known: set[int] = set()
        self._own: dict[int, TcpCounts] = {}
        self._totals = {"network_bytes_out": 0.0, "network_bytes_in": 0.0}

    def counts(self) -> dict[str, float]:
        """Return the bytes in each direction since the first call."""
        connections = tcp_connections()
        if not connections.keys() <= self._known:  # The search takes long with many sockets.
            members = (socket_ids(each.pid) for each in self._process.members)
            own = connections.keys() & set().union(*members)
            start = {each: TcpCounts() for each in own} if self._known else connections
            self._own = {each: self._own.get(each, start[each]) for each in own}
            self._known = {*connections}
        for each in self._own.keys() & connections.keys():
            now, before = connections[each], self._own[each]
            sent, received, packets_out, packets_in = (
                max(0, new - old) for new, old in zip(now, before, strict=True)
            )
            self._totals["network_bytes_out"] += sent + TCP_HEADER_BYTES * packets_out
            self._totals["network_bytes_in"] += received + TCP_HEADER_BYTES * packets_in
            self._own[each] = now
        return dict(self._totals) if self._known else {}
