"""Where the hosts and the clients of runs were, and how far apart."""

from typing import NamedTuple

from actors.protocols.clients.regions import parse


class Placement(NamedTuple):
    """The regions that a system uses."""

    hosts: list[str]
    """The region of each host."""
    client_actors: list[str]
    """The region of each client actor."""
    round_trips_ms: list[float]
    """From each host to the hosts and clients in other regions, without `network_delay_ms`."""


def placement(regions: str, replicas: int, client_actors: int) -> Placement:
    """Return the placement that the settings of these names give."""
    table = parse(regions)
    others = range(max(replicas, client_actors))
    delays_ms = {table.delay_ms(host, other) for host in range(replicas) for other in others}
    return Placement(
        [*map(table.name, range(replicas))],
        [*map(table.name, range(client_actors))],
        sorted(2 * each for each in delays_ms if each),
    )
