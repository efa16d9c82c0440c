"""Routes the requests of a client actor to the groups of their keys.

Each group has a `Router` of its own, which follows its leader and retransmits its requests. So a
group without a leader delays only the clients that wait for it.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from functools import partial

import numpy as np

from actors.protocols.clients.keys import partition
from actors.protocols.clients.router import LastRequests, Router, SendMessage
from actors.protocols.config import Clients, WorkloadConfig
from actors.protocols.groups.group import Group, groups_of
from actors.protocols.messages import InGroup, Message
from actors.protocols.request_batch import U32s
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId, Role


class GroupRouter:
    """The routers of all groups, with the methods of one."""

    def __init__(
        self,
        config: WorkloadConfig,
        requests: LastRequests,
        role: Role,
        clients_go_to: Clients,
        send: SendMessage,
    ) -> None:
        self._requests = requests
        self._groups = groups_of(config)
        self._routers = [
            Router(
                config,
                requests,
                role,
                clients_go_to,
                partial(_send_in, group, send),
                group=group.number,
                hosts=group.hosts,
            )
            for group in self._groups
        ]

    @property
    def retried(self) -> int:
        """The number of retransmitted requests."""
        return sum(router.retried for router in self._routers)

    def send_new(self, clients: U32s, now: float) -> None:
        """Send the new requests of these clients to their groups."""
        requests = self._requests
        requests.groups[clients] = self._choose_groups(clients)
        for router, group_clients in self._by_group(clients):
            router.send_new(group_clients, now)

    def _choose_groups(self, clients: U32s) -> U32s:
        workload, sequences = self._requests.workload, self._requests.sequences[clients]
        return partition(workload, clients, sequences, len(self._groups))

    def record_completed(self, clients: U32s, now: float) -> None:
        """Record that these clients have received their replies."""
        for router, group_clients in self._by_group(clients):
            router.record_completed(group_clients, now)

    def _by_group(self, clients: U32s) -> Iterator[tuple[Router, U32s]]:
        """Yield the router of each group with those `clients` whose last request belongs to it."""
        groups = self._requests.groups[clients]
        if len(clients) == 1:
            yield self._routers[groups.item()], clients
            return
        for group in np.bincount(groups).nonzero()[0].tolist():
            yield self._routers[group], clients[groups == group]

    def on_message(
        self, sender: NodeId, message: Message, now: float, retry_at: float
    ) -> bytes | None:
        """Handle a message of a host, and return the replies in it, if any."""
        if type(message) is not InGroup or not 0 <= message.group < len(self._groups):
            raise RemoteProtocolError(f"{sender} sends clients a message of no group")
        member = self._groups[message.group].to_member(sender)
        return self._routers[message.group].on_message(member, message.message, now, retry_at)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Use other hosts at once in all groups of `peer`."""
        for group, router in zip(self._groups, self._routers, strict=True):
            if group.has(peer):
                router.on_disconnect(group.to_member(peer), now)

    def on_retry_timer(self, now: float) -> None:
        """Retransmit the requests that have timed out."""
        for router in self._routers:
            router.on_retry_timer(now)

    def ask_again(self, hosts: Iterable[int]) -> None:
        """Repeat a request at each of these hosts, in each of its groups."""
        for host in hosts:
            for group, router in zip(self._groups, self._routers, strict=True):
                if host in group.hosts:
                    router.ask_again([group.hosts.index(host)])

    def outstanding_by_host(self) -> Counter[ReplicaId]:
        """Return how many clients wait for each host, in any group."""
        return sum((router.outstanding_by_host() for router in self._routers), Counter())


def _send_in(group: Group, send: SendMessage, member: NodeId, message: Message) -> None:
    send(group.to_host(member), InGroup(group.number, message))
