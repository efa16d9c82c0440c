"""Which actors a run has, and which of them are connected.

Each host has a replica. In some protocols, such as S-Paxos, it also has a coordinator. Two peers
share one connection, and the one that opens it is said to *dial* the other.
"""

from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId, Role
from actors.systems.registry import find_protocol


def addresses(config: WorkloadConfig) -> list[NodeId]:
    """Return the addresses of a run: replicas, then coordinators, then client actors."""
    counts: dict[Role, int] = {
        "replica": config.replicas,
        "coordinator": config.replicas if find_protocol(config.protocol).coordinator else 0,
        "client_actor": config.client_actors,
    }
    return [NodeId(role, number) for role, count in counts.items() for number in range(count)]


def peers_of(me: NodeId, config: WorkloadConfig) -> tuple[list[NodeId], list[NodeId]]:
    """Return the peers that an actor dials, and those that dial it.

    Of two peers, the one that comes later in `addresses` dials. Replicas and coordinators dial
    replicas. Client actors dial the actors that accept their requests.
    """
    serves_clients = {find_protocol(config.protocol).client_facing_role}
    if config.reads_from != "log":  # Reads bypass the log, and go directly to replicas.
        serves_clients.add("replica")

    def dials(later: NodeId, earlier: NodeId) -> bool:
        if later.role == "client_actor":
            return earlier.role in serves_clients
        return earlier.role == "replica"

    everyone = addresses(config)
    position = everyone.index(me)
    outgoing = [peer for peer in everyone[:position] if dials(me, peer)]
    incoming = [peer for peer in everyone[position + 1 :] if dials(peer, me)]
    return outgoing, incoming
