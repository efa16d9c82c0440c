"""A system with a manual network whose nodes can crash and restart from their journals."""

from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.executor import Executor
from actors.protocols.log.durable_state import AnyRecord, decode
from actors.protocols.messages import Message, Requests
from actors.protocols.node import Node, Store
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.types import NodeId, ReplicaId
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    Echo,
    Loss,
    ManualNetwork,
    coordinator,
    no_loss,
    replica,
    replied,
    requests,
)

CLIENTS = 40


class RestartableSystem(ManualNetwork):
    """All nodes of one protocol. Records are synced immediately, unless they are lazy."""

    def __init__(self, protocol: str, **settings: object) -> None:
        defaults = {"protocol": protocol, "clients": CLIENTS}
        self.config = WorkloadConfig(**{**defaults, **settings})  # type: ignore[arg-type]
        self.protocol = PROTOCOLS.find(protocol)
        self.services: dict[ReplicaId, Echo] = {}
        self.replicas: dict[ReplicaId, ReplicaNode] = {}
        addresses = [replica(host) for host in range(self.config.replicas)]
        if self.protocol.coordinator:
            addresses += [coordinator(host) for host in range(self.config.replicas)]
        super().__init__({address: self._build(address, []) for address in addresses})

    def _build(self, address: NodeId, records: list[bytes]) -> Node:
        if address.role == "coordinator":
            assert self.protocol.coordinator
            return self.protocol.coordinator(address.number, self.config, records)
        service = self.services[address.number] = Echo()
        node = self.protocol.replica(address.number, self.config, service, records)
        self.replicas[address.number] = node
        return node

    # --- Crashes ---

    def survivors(self, address: NodeId) -> list[bytes]:
        """Return the records that survive a crash. Only lazy records at the end are lost."""
        stored = self.stored[address]
        synced = max((i for i, store in enumerate(stored, 1) if not store.lazy), default=0)
        return [store.record for store in stored[:synced]]

    def written(self, address: NodeId) -> list[AnyRecord]:
        """Return all records in a node's journal."""
        return decode(store.record for store in self.stored[address])

    def crash(self, address: NodeId) -> None:
        """Crash a node. Its messages stay in flight."""
        records = self.survivors(address)
        super().crash(address)
        self.stored[address] = [Store(record) for record in records]

    def revive(self, address: NodeId) -> None:
        """Restart a crashed node."""
        self.nodes[address] = self._build(address, self.survivors(address))
        self.nodes[address].start(self.now)
        self.drain(address)

    def restart(self, *addresses: NodeId) -> None:
        """Crash all of these nodes, then restart them."""
        for address in addresses:
            self.crash(address)
        for address in addresses:
            self.revive(address)

    # --- Time and load ---

    def pass_time(self, seconds: float, without: Loss = no_loss) -> list[Message]:
        """Let timers expire in order and deliver messages; return those sent to clients."""
        sent = self.settle_for_clients(without)
        end = self.now + seconds
        while self.timers:
            (address, name), at = min(self.timers.items(), key=lambda timer: timer[1])
            if at > end:
                break
            self.expire(address, name)
            sent += self.settle_for_clients(without)
        self.now = end
        return sent

    def ask(self, host: ReplicaId, *asked: tuple[int, int]) -> None:
        """Send requests to a host, given as rows of (client, sequence)."""
        self.give(
            CLIENT_ACTOR, NodeId(self.protocol.client_facing_role, host), Requests(requests(*asked))
        )

    def serve(self, host: ReplicaId, *asked: tuple[int, int]) -> list[tuple[int, int]]:
        """Send requests one by one and deliver all messages; return the answered requests."""
        answered = []
        for each in asked:
            self.ask(host, each)
            answered += replied(self.settle_for_clients())
        return answered

    def executor(self, host: ReplicaId) -> Executor:
        """Return the executor of a host."""
        return self.replicas[host].executor

    def executed(self, host: ReplicaId) -> list[bytes]:
        """Return the commands that a host has executed, in order."""
        return self.services[host].executed


def command(client: int, sequence: int) -> bytes:
    """Return the command that `manual_network.requests` creates."""
    return b"%4d:%4d" % (client, sequence)


def commands(*asked: tuple[int, int]) -> list[bytes]:
    """Return the commands of several requests."""
    return [command(client, sequence) for client, sequence in asked]
