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
    """Return where the hosts and client actors of a run with these three settings are."""
    table = parse(regions)
    # A client actor is in the same region as the host with its number.
    peers = range(max(replicas, client_actors))
    delays_ms = {table.delay_ms(host, peer) for host in range(replicas) for peer in peers}
    return Placement(
        hosts=[table.name(host) for host in range(replicas)],
        client_actors=[table.name(actor) for actor in range(client_actors)],
        round_trips_ms=sorted(2 * delay_ms for delay_ms in delays_ms if delay_ms > 0),
    )
