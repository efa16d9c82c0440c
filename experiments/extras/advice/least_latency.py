"""The lowest p99 that some settings allow, to check a latency limit before anything runs."""

from actors.protocols.clients import regions
from actors.protocols.registry import LEADER, PROTOCOLS
from experiments.runner.planning.path import local_round_trip_s, slowest_path
from experiments.suite.run_config import RunConfig


def least_p99_ms(point: RunConfig) -> float:
    """Return a lower bound of a point's p99: the round trips and syncs of its farthest clients.

    It has no queues and no transmission times. It is 0 if the path is unknown, as for an external
    system or a single host.
    """
    protocol = PROTOCOLS.built_in().get(point.protocol)
    if protocol is None or point.replicas == 1:
        return 0.0
    table, path, hosts = regions.parse(point.regions), slowest_path(point), range(point.replicas)

    def round_trip_s(one: int, other: int) -> float:
        return local_round_trip_s(point) + 2e-3 * table.delay_ms(one, other)

    def in_hosts_s(host: int) -> float:
        to_hosts_s = sorted(round_trip_s(host, peer) for peer in hosts)
        return path.least_in_hosts_s(point, to_hosts_s[point.group_size // 2])

    # Unless all requests go to the first leader, the bound assumes the best host for each client.
    has_one_entry = protocol.clients_go_to == "leader" and point.group_count == 1
    is_entry_known = has_one_entry and point.reads_from == "log" and not point.hosts_down
    entries = [LEADER] if is_entry_known else hosts[: len(table.names)]
    in_entries_s = {host: in_hosts_s(host) for host in entries}
    return 1e3 * max(
        min(round_trip_s(client, host) + in_entries_s[host] for host in entries)
        for client in range(min(point.client_actors, len(table.names)))
    )
