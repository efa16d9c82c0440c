"""What a run of an external system needs from the Ray node of a host: traffic and a firewall.

`block` cuts links with nftables. That is allowed only on a test bed, where each host has a network
namespace of its own.

A host's traffic is read from its `Interface` if it has one to itself, and otherwise from the
sockets of its process (`SocketTraffic`).
"""

import os
import shutil
import subprocess
from collections.abc import Collection

from actors.cluster.errors import ClusterError
from actors.cluster.external_systems.process import HostProcess
from actors.host_limits.profiles import TCP_HEADER_BYTES
from actors.operating_system import TcpCounts, socket_ids, tcp_connections

TESTBED_VARIABLE = "PAXOSCOPE_TESTBED"
"""Set on a test bed, where each host has a network namespace and so a firewall of its own."""

_TABLE = "inet paxoscope"


def why_links_cannot_be_cut(is_cluster: bool = True) -> str:
    """Return why this process cannot cut links, and what to do; "" if it can."""
    if not (is_cluster and os.getenv(TESTBED_VARIABLE)):
        return (
            "an external system's links can be cut only on a test bed; use `sudo \"$(which "
            'paxoscope)" testbed run -- paxoscope run SUITE --address auto`, or pause a host '
            "instead"
        )
    return "" if shutil.which("nft") else "cutting links needs nft; install the nftables package"


def command_to_heal() -> str:
    """Return a shell command that removes all cuts of this node; "" if it can have none."""
    return "" if why_links_cannot_be_cut() else f"nft delete table {_TABLE}"


def block(senders: Collection[str]) -> None:
    """Drop all packets from these IP addresses, and from no others. Raise ClusterError."""
    if reason := why_links_cannot_be_cut():
        raise ClusterError(reason)
    # Adding the table first lets the deletion succeed if there is none.
    script = [f"add table {_TABLE}", f"delete table {_TABLE}"]
    if senders:
        script += [
            f"add table {_TABLE}",
            f"add chain {_TABLE} cuts {{ type filter hook input priority 0; }}",
            f"add rule {_TABLE} cuts ip saddr {{ {', '.join(senders)} }} drop",
        ]
    result = subprocess.run(
        ["nft", "-f", "-"],  # noqa: S607 - wherever it is installed.
        input="\n".join(script),
        capture_output=True,
        text=True,
        check=False,
    )
    if result.returncode:
        raise ClusterError(f"nft cannot cut links: {' '.join(result.stderr.split())}")


class SocketTraffic:
    """Counts the TCP traffic of a process, with the headers that Ethernet would add.

    This is for a host that shares its interface with others. What a connection carries between the
    last sample and its end is missed. On systems other than Linux there are no counts.
    """

    def __init__(self, process: HostProcess) -> None:
        self._process = process
        self._machine_sockets: set[int] = set()
        """The sockets of the whole machine at the last search for the process's sockets."""
        self._process_sockets: dict[int, TcpCounts] = {}
        """The sockets of the process, each with its counts at the last call."""
        self._totals = {"network_bytes_out": 0.0, "network_bytes_in": 0.0}

    def counts(self) -> dict[str, float]:
        """Return the bytes in each direction since the first call."""
        connections = tcp_connections()
        # The search takes long with many sockets, so repeat it only if there is a new one.
        if not connections.keys() <= self._machine_sockets:
            self._find_own_sockets(connections)
        for socket_id in self._process_sockets.keys() & connections.keys():
            current = connections[socket_id]
            sent, received, packets_out, packets_in = (
                max(0, new - old)
                for new, old in zip(current, self._process_sockets[socket_id], strict=True)
            )
            self._totals["network_bytes_out"] += sent + TCP_HEADER_BYTES * packets_out
            self._totals["network_bytes_in"] += received + TCP_HEADER_BYTES * packets_in
            self._process_sockets[socket_id] = current
        return dict(self._totals) if self._machine_sockets else {}

    def _find_own_sockets(self, connections: dict[int, TcpCounts]) -> None:
        """Update which of the machine's connections belong to the process or its descendants."""
        sockets: set[int] = set()
        for member in self._process.members:
            sockets |= socket_ids(member.pid)
        is_first_call = not self._machine_sockets
        process_sockets = {}
        for socket_id in sockets & connections.keys():
            # What a connection has carried before the first call does not count.
            initial_counts = connections[socket_id] if is_first_call else TcpCounts()
            process_sockets[socket_id] = self._process_sockets.get(socket_id, initial_counts)
        self._process_sockets = process_sockets
        self._machine_sockets = set(connections)
