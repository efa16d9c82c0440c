"""The traffic of a host that shares its interface with others, from the counters of its sockets."""

from actors import operating_system
from actors.cluster.real_systems.process import HostProcess
from actors.host_limits.profiles import TCP_HEADER_BYTES
from actors.operating_system import TcpCounts


class SocketTraffic:
    """Counts the TCP traffic of a process, with the headers that Ethernet would add.

    It misses what a connection carries between the last sample and its end. Only Linux counts.
    """

    def __init__(self, process: HostProcess) -> None:
        self._process = process
        self._known: set[int] = set()
        self._own: dict[int, TcpCounts] = {}
        self._totals = {"network_bytes_out": 0.0, "network_bytes_in": 0.0}

    def counts(self) -> dict[str, float]:
        """Return the bytes in each direction since the first call."""
        connections = operating_system.tcp_connections()
        if not connections.keys() <= self._known:  # The search takes long with many sockets.
            members = (operating_system.socket_ids(each.pid) for each in self._process.members)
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
