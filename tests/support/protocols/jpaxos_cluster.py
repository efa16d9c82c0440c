"""JPaxos replicas whose messages a test delivers."""

from itertools import permutations

from actors.protocols.config import WorkloadConfig
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.messages import Alive, Requests
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    Echo,
    ManualNetwork,
    replica,
    requests,
)


class JPaxosCluster(ManualNetwork):
    def __init__(self, protocol: str = "jpaxos", **settings: object) -> None:
        config = WorkloadConfig(**{"clients": 100, **settings})  # type: ignore[arg-type]
        self.services = [Echo() for _ in range(config.replicas)]
        self.replicas = []
        for me, service in enumerate(self.services):
            node = PROTOCOLS.find(protocol).replica(me, config, service, ())
            assert isinstance(node, JPaxosReplica)
            self.replicas.append(node)
        super().__init__({replica(me): node for me, node in enumerate(self.replicas)})

    def hear_all(self, *, but: NodeId | None = None) -> None:
        """Give each replica a heartbeat of all others."""
        for sender, receiver in permutations(self.nodes, 2):
            if sender != but:
                log = self.replicas[sender.number].ordering
                self.give(sender, receiver, Alive(0, log.log.first_undecided, log.executed))

    def ask(self, host: NodeId, *asked: tuple[int, int]) -> None:
        self.give(CLIENT_ACTOR, host, Requests(requests(*asked)))

    def ask_again(self, host: NodeId, *asked: tuple[int, int]) -> None:
        self.give(CLIENT_ACTOR, host, Requests(requests(*asked), are_copies=True))

    def promote(self, candidate: int) -> None:
        self.replicas[candidate].suspect_leader(self.now)
        self.drain(replica(candidate))
