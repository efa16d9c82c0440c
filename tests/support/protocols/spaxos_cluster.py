"""S-Paxos hosts whose messages a test delivers."""

from actors.protocols.config import Config
from actors.protocols.messages import Propose, Requests
from actors.protocols.spaxos.batch_ids import decode_ids
from actors.protocols.spaxos.coordinator import SPaxosCoordinator
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchStatus
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import BatchId, NodeId
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    Echo,
    ManualNetwork,
    coordinator,
    replica,
    requests,
)


class SPaxosCluster(ManualNetwork):
    """Replicas and coordinators of n hosts."""

    def __init__(self, kind: type[SPaxosReplica] = SPaxosReplica, **settings: object) -> None:
        defaults = {"clients": 100, "ack_delay_ms": 0}
        config = Config(**{**defaults, **settings})  # type: ignore[arg-type]
        self.services = [Echo() for _ in range(config.replicas)]
        self.replicas = [kind(me, config, service) for me, service in enumerate(self.services)]
        nodes: dict[NodeId, SPaxosReplica | SPaxosCoordinator] = {}
        for me, node in enumerate(self.replicas):
            nodes[replica(me)] = node
            nodes[coordinator(me)] = SPaxosCoordinator(me, config)
        super().__init__(nodes)

    def ask(self, host: int, *asked: tuple[int, int]) -> None:
        self.give(CLIENT_ACTOR, coordinator(host), Requests(requests(*asked)))

    def promote(self, candidate: int) -> None:
        self.replicas[candidate].suspect_leader(self.now)
        self.drain(replica(candidate))

    def stabilise(self, host: int, *asked: tuple[int, int], without: NodeId | None = None) -> None:
        """Disseminate and acknowledge requests without ordering them."""
        self.ask(host, *asked)
        for kind in (BatchPayload, BatchAck, BatchStatus):
            if without:
                self.lose(kind, to=without)
            self.deliver(kind)
        self.lose(BatchAck)

    def proposed(self, to: NodeId) -> list[BatchId]:
        """Return the ids in the proposals on the wire to one replica."""
        return [
            batch
            for envelope in self.on_wire(Propose, to=to)
            for batch in decode_ids(envelope.message.value)
        ]

    def executed(self) -> list[list[bytes]]:
        return [service.executed for service in self.services]


def command(client: int, sequence: int) -> bytes:
    return b"%4d:%4d" % (client, sequence)
