"""Sends the requests of clients to hosts, and retransmits those that get no reply.

The `ClientPool` decides when a client sends, and writes the request into `LastRequests`. The
`Router` decides where the request goes. All state is in arrays that are indexed by the id of a
client, and an argument named `clients` is an array of such ids.

A request goes to one of two kinds of host:

- The *presumed leader*, if the protocol's clients follow the leader. All clients use the same one,
  and switch together (`leader_choice`).
- The client's *own host* otherwise: the nearest one, or the request key's host (`host_choice`).
  Reads that any replica may answer (the setting `reads_from`) always go to the own host.

A client without a reply retransmits its request after a timeout (`retry_timeouts`), with the same
sequence number. It moves to another host once its host has replied to no client for that long, even
if it has just retransmitted there. It also leaves its own host after a second timeout. If a
connection breaks, its clients move at once.

Clients return to a failed own host when that host replies again. To give it the chance, one client
now and then repeats its last request there.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple, Protocol

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.host_choice import HostChoice
from actors.protocols.clients.keys import partition
from actors.protocols.clients.leader_choice import LeaderChoice
from actors.protocols.clients.retry_timeouts import RETRIES_MIN, RetryTimeouts
from actors.protocols.config import Clients, WorkloadConfig
from actors.protocols.execution.service import Workload
from actors.protocols.messages import Message, Reads, Redirect, Replies, Requests
from actors.protocols.request_batch import U32, ClientIndex, RequestBatch, U32s
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId, Role

SendMessage = Callable[[NodeId, Message], None]


class Retry(NamedTuple):
    """A retransmission of a request."""

    first_sent_at: float
    resent_at: float

    @property
    def waited_s(self) -> float:
        """How long the request had been waiting for its reply."""
        return self.resent_at - self.first_sent_at


class LastRequests:
    """The last request of each client, by its id. The pool numbers it, and a router sends it."""

    def __init__(self, client_actor: int, share: slice, clients: int, workload: Workload) -> None:
        self.client_actor = client_actor
        self.workload = workload
        """Returns the command of a request."""
        self.share = share
        """The ids of the clients of this client actor. The arrays cover all actors' clients."""
        self.sequences: U32s = np.zeros(clients, U32)
        self.is_outstanding = np.zeros(clients, np.bool_)
        self.sent_at = np.zeros(clients)
        """When the request was first sent."""
        self.is_read = np.zeros(clients, np.bool_)
        """Whether the request is a read that a replica answers without ordering it."""
        self.groups = np.zeros(clients, np.int16)
        """The group that orders the request, if the hosts run several independent logs."""
        self.longest_retry: Retry | None = None
        """Of all retransmissions so far, the one whose request had been waiting longest."""
        self.trace_sent: Callable[[bytes, ReplicaId], None] = lambda _batch, _host: None
        """Marks that an encoded batch is sent to a host."""

    def record_retry(self, clients: U32s, now: float) -> None:
        """Record that these clients, if any, retransmit their requests."""
        if not len(clients):
            return
        retry = Retry(float(self.sent_at[clients].min()), now)
        if self.longest_retry is None or retry.waited_s > self.longest_retry.waited_s:
            self.longest_retry = retry


def index_of(clients: U32s) -> ClientIndex:
    """Return an index that selects `clients` in an array, faster than their ids would."""
    if len(clients) == 1:
        client = clients.item()
        return slice(client, client + 1)
    return clients.astype(np.intp)  # numpy would convert them at each use.


class Routing(Protocol):
    """What a pool of clients needs of its router."""

    @property
    def retried(self) -> int:
        """The number of retransmitted requests."""

    def send_new(self, clients: U32s, now: float) -> None:
        """Send the new requests of these clients."""

    def record_completed(self, clients: U32s, now: float) -> None:
        """Record that these clients have received their replies."""

    def on_message(
        self, sender: NodeId, message: Message, now: float, retry_at: float
    ) -> bytes | None:
        """Handle a message of a host, and return the replies in it, if any."""

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Handle the loss of the connection to `peer`."""

    def on_retry_timer(self, now: float) -> None:
        """Retransmit the requests that have timed out."""

    def ask_again(self, hosts: Iterable[int]) -> None:
        """Repeat a request at each of these hosts."""

    def outstanding_by_host(self) -> Counter[ReplicaId]:
        """Return how many clients wait for each host."""


RoutingType = Callable[[WorkloadConfig, LastRequests, Role, Clients, SendMessage], Routing]


class Router:
    """Routes the requests of one `group`, which is one replicated log. Most runs have only one.

    `hosts` are the hosts of the group, by default all. In this class they are numbered from 0.
    """

    def __init__(
        self,
        config: WorkloadConfig,
        requests: LastRequests,
        client_facing_role: Role,
        clients_go_to: Clients,
        send: SendMessage,
        *,
        group: int = 0,
        hosts: Sequence[ReplicaId] = (),
    ) -> None:
        hosts = hosts or range(config.replicas)
        self.retried = 0
        """The number of retransmitted requests."""
        self._requests = requests
        self._group = group
        self._send_message = send
        self._client_facing_role = client_facing_role
        self._hosts = hosts
        self._host_count = len(hosts)
        self._client_count = config.clients
        self._timeouts = RetryTimeouts(config)
        self._now = 0.0

        self._follows_leader = clients_go_to == "leader"
        self._follows_keys = clients_go_to == "key"
        self._reads_bypass_log = config.reads_from != "log"
        self._reads_bypass_leader = self._follows_leader and config.reads_from == "any_replica"

        self._requests_per_frame = config.requests_per_frame
        is_first_actor = requests.client_actor == 0
        self._aligns_frames = config.is_modelled and not is_first_actor
        """Whether `_send_to` shortens the first frame to a host. Only until the first reply."""

        self._own_hosts = HostChoice(requests.client_actor, config, hosts)
        self._leader_choice = LeaderChoice(config)
        for_ordering = self._leader_choice if self._follows_leader else self._own_hosts
        for_reads = self._own_hosts if self._reads_bypass_leader else for_ordering
        self._ordering_host = for_ordering.of_client
        """By client: the host for requests that are ordered. Only its choice changes it."""
        self._read_host = for_reads.of_client
        """By client: the host for reads that bypass the log. Only its choice changes it."""
        self._repliers: set[int] = set()
        """Hosts that have replied since `record_completed`, except to reads that any may answer."""

    def send_new(self, clients: U32s, now: float) -> None:
        """Send the new requests of these clients."""
        index = index_of(clients)
        self._timeouts.start(index, now)
        if self._leader_choice.is_switching:  # Some clients still have the old host.
            self._leader_choice.record_sent(index)
        if self._follows_keys:
            workload, sequences = self._requests.workload, self._requests.sequences[clients]
            key_hosts = partition(workload, clients, sequences, self._host_count)
            self._own_hosts.prefer(clients, key_hosts)
        elif self._own_hosts.hot_host is not None:
            self._own_hosts.take_turns(clients, self._requests.sequences[clients])
        self._send(clients)

    # --- Replies and redirects ---

    def on_message(
        self, sender: NodeId, message: Message, now: float, retry_at: float
    ) -> bytes | None:
        """Handle a message of a host, and return the replies in it, if any.

        The next retry timer expires at `retry_at`.
        """
        if type(message) is Replies:
            RequestBatch.validate(message.replies, self._client_count)
            self._own_hosts.record_reply(sender.number, now)
            if not (self._reads_bypass_leader and self._answers_read(message)):
                self._repliers.add(sender.number)
            return message.replies
        if type(message) is not Redirect:
            raise RemoteProtocolError(f"{sender} sends {type(message).__name__} to clients")
        if not 0 <= message.leader < self._host_count:
            raise RemoteProtocolError(f"redirect to unknown replica {message.leader}")
        self._now = now
        if self._follows_leader:
            is_trusted = self._leader_choice.on_redirect(
                sender.number, message.leader, now, retry_at
            )
            if is_trusted:
                self._begin_switch(message.leader)
        return None

    def _answers_read(self, message: Replies) -> bool:
        """Return whether these are replies to reads, which never share a frame with others."""
        clients = RequestBatch.decode(message.replies).clients
        return bool(self._requests.is_read[clients[:1]].any())

    def record_completed(self, clients: U32s, now: float) -> None:
        """Record that these clients have received their replies."""
        self._now = now
        choice = self._leader_choice
        if (host := choice.on_replies(self._repliers)) is not None:
            self._begin_switch(host)
        if choice.is_switching and choice.leader in self._repliers:
            self._finish_switch()
        self._repliers.clear()
        self._aligns_frames = False
        # The first client is the sample from which the timeouts learn how long replies take.
        waited_s = now - self._requests.sent_at.item(clients.item(0))
        self._timeouts.record_replies(len(clients), waited_s)

    # --- Failures ---

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Use other hosts at once if the connection to `peer` has broken."""
        self._now = now
        if self._host_count == 1:
            return
        moved_clients = self._own_hosts.leave_disconnected(peer.number)
        if self._follows_leader and self._leader_choice.on_disconnect(peer.number, now):
            self._begin_switch(self._own_hosts.alternatives(peer.number)[0])
        self._retransmit(moved_clients[self._waits_for_own_host[moved_clients]])

    def on_retry_timer(self, now: float) -> None:
        """Retransmit the requests that have timed out."""
        self._now = now
        uses_own_hosts = self._reads_bypass_leader or not self._follows_leader
        if uses_own_hosts:
            self._repeat_at_failed_hosts()
        if self._follows_leader:
            self._retry_at_leader()
        self._retry_at_own_hosts()
        self._timeouts.end_interval()

    def _retry_at_leader(self) -> None:
        """Retransmit late requests to the leader. If it is silent, look for another one instead."""
        choice, timeouts = self._leader_choice, self._timeouts
        timeout_s = self._leader_timeout_s()
        late_clients = timeouts.find_late(self._waits_for_leader, self._now, timeout_s)
        silent_since = self._now - timeout_s
        replied_at = self._own_hosts.replied_at[choice.leader]  # Kept for all hosts.
        is_silent = self._host_count > 1 and bool(replied_at <= silent_since)
        is_leader_new = self._now - choice.switched_at < timeout_s
        is_awaited = len(late_clients) > 0 or len(self._retried(self._waits_for_leader)) > 0
        is_unresponsive = is_silent and is_awaited and not is_leader_new
        self._find_leader(is_leader_unresponsive=is_unresponsive)
        if not is_silent:
            self._retransmit_late(late_clients)

    def _leader_timeout_s(self) -> float:
        """Return how long the presumed leader may be silent.

        The slow replies of one host are no reason to wait longer for the next, which may be dead.
        """
        if self._leader_choice.is_switching:
            return self._timeouts.shortest_s
        return self._timeouts.timeout_s

    def _retry_at_own_hosts(self) -> None:
        """Retransmit late requests to the clients' own hosts, or to others if these have failed."""
        timeout_s = self._timeouts.timeout_s
        is_waiting, silent_since = self._waits_for_own_host, self._now - timeout_s
        # The last replies of a dead host may arrive after a request to it was sent. A retry that
        # these replies have kept at that host does not count.
        stranded = self._own_hosts.find_stranded(self._retried(is_waiting), silent_since)
        self._timeouts.start(index_of(stranded), self._requests.sent_at[stranded])
        late_clients = self._timeouts.find_late(is_waiting, self._now, timeout_s)
        if len(late_clients):
            have_retried = self._timeouts.have_retried(late_clients)
            self._own_hosts.leave(late_clients, silent_since, have_retried)
            self._retransmit_late(late_clients)

    def _retried(self, is_waiting: NDArray[np.bool_]) -> U32s:
        """Return the waiting clients that have already retransmitted after a timeout."""
        clients = _clients_where(is_waiting)
        return clients[self._timeouts.have_retried(clients)]

    def _retransmit_late(self, clients: U32s) -> None:
        self._timeouts.back_off(clients)
        self._retransmit(clients)

    def _repeat_at_failed_hosts(self) -> None:
        """Repeat a request at the own hosts that have failed. A reply shows that one is back."""
        if hosts := self._own_hosts.ask_failed():
            clients = self._clients_in_group()
            if self._reads_bypass_leader:  # Only the leader replies to writes.
                clients = clients[self._requests.is_read[clients]]
            self._repeat_latest(clients, hosts)

    def ask_again(self, hosts: Iterable[int]) -> None:
        """Have the client that sent last repeat its request at each of these hosts."""
        self._repeat_latest(self._clients_in_group(), hosts)

    def _clients_in_group(self) -> U32s:
        """Return this actor's clients whose last request belongs to this router's group."""
        share = self._requests.share
        clients: U32s = _clients_where(self._is_in_group()[share]) + U32.type(share.start)
        return clients

    def _repeat_latest(self, clients: U32s, hosts: Iterable[int]) -> None:
        """Send the latest request of these clients, if there are any, to each of the hosts.

        A host ignores the request once its client has sent a newer one. The client that sent last
        has the best chance of a reply before that.
        """
        if len(clients):
            latest = clients.item(np.argmax(self._timeouts.sent_at[clients]))
            for host in hosts:
                self._repeat_at(host, latest)

    def _repeat_at(self, host: int, client: int) -> None:
        """Send a copy of a client's last request to `host`. Its own timeout keeps running."""
        is_read = self._requests.is_read[client]
        receiver = NodeId("replica" if is_read else self._client_facing_role, host)
        kind = Reads if is_read else Requests
        self._send_to(receiver, kind, np.array([client], U32), are_copies=True)

    def _find_leader(self, *, is_leader_unresponsive: bool) -> None:
        """Probe with one client's request, or switch to the next host, as `leader_choice` decides.

        A probe asks for a newer redirect, after a redirect that named a host which seems dead.
        """
        choice = self._leader_choice
        probing_client = _clients_where(self._waits_for_leader)[:1]  # Empty if no client waits.
        restarted_host = choice.possibly_restarted_host(self._now, self._own_hosts.replied_at)
        if restarted_host is not None and len(probing_client):
            self._repeat_at(restarted_host, probing_client.item())
        if choice.is_probing(self._now):
            self._retransmit(probing_client)
            return
        if choice.give_up_leader(self._now, is_silent=is_leader_unresponsive):
            self._repliers.clear()  # Repeated replies complete nothing, so these may be old.
            self._begin_switch((choice.leader + 1) % self._host_count)

    # --- What clients wait for ---

    def outstanding_by_host(self) -> Counter[ReplicaId]:
        """Return how many clients wait for each host, by its number in the whole system."""
        hosts = np.where(self._requests.is_read, self._read_host, self._ordering_host)
        awaited = hosts[self._waits_for_group]
        counts = np.bincount(awaited[awaited >= 0]).tolist()  # A lost request is at no host.
        return Counter(dict(zip(self._hosts, counts, strict=False)))

    def _is_in_group(self) -> NDArray[np.bool_]:
        """Return whether the last request of each client belongs to this router's group."""
        return np.equal(self._requests.groups, self._group)

    @property
    def _waits_for_group(self) -> NDArray[np.bool_]:
        """Whether each client waits for this router's group."""
        return self._requests.is_outstanding & self._is_in_group()

    @property
    def _waits_for_own_host(self) -> NDArray[np.bool_]:
        """Whether each client waits for a host of its own, and not for the leader."""
        if self._follows_leader:
            return self._waits_for_group & self._requests.is_read & self._reads_bypass_leader
        return self._waits_for_group

    @property
    def _waits_for_leader(self) -> NDArray[np.bool_]:
        """Whether each client waits for the leader."""
        return self._waits_for_group & ~self._waits_for_own_host

    # --- Switches and retransmissions ---

    def _begin_switch(self, host: int) -> None:
        """Presume that `host` leads. A few clients ask it first, and the others when it replies."""
        self._leader_choice.switch_to(host, self._now)
        self._timeouts.reset()
        self._retransmit(self._clients_unknown_to_leader()[:RETRIES_MIN])

    def _finish_switch(self) -> None:
        """Send all other outstanding requests to the presumed leader, which has now replied."""
        self._retransmit(self._clients_unknown_to_leader())
        self._leader_choice.finish_switch()

    def _clients_unknown_to_leader(self) -> U32s:
        """Return the clients that wait for the leader, but whose requests it does not have."""
        is_sent_elsewhere = self._ordering_host != self._leader_choice.leader
        return _clients_where(self._waits_for_leader & is_sent_elsewhere)

    def _retransmit(self, clients: U32s) -> None:
        """Send the requests of these clients to their hosts again, and restart their timeouts."""
        self.retried += len(clients)
        self._requests.record_retry(clients, self._now)
        self._timeouts.sent_at[clients] = self._now
        if self._follows_leader:
            self._leader_choice.record_sent(clients)
        self._send(clients, are_copies=True)

    # --- Frames: requests that travel in one message ---

    def _send(self, clients: U32s, *, are_copies: bool = False) -> None:
        """Send the last request of each client to its host. Copies are retransmissions."""
        if self._reads_bypass_log:
            is_read = self._requests.is_read[clients]
            for host, clients_of_host in _split_by_host(clients[is_read], self._read_host):
                self._send_to(NodeId("replica", host), Reads, clients_of_host)
            clients = clients[~is_read]
        for host, clients_of_host in _split_by_host(clients, self._ordering_host):
            receiver = NodeId(self._client_facing_role, host)
            self._send_to(receiver, Requests, clients_of_host, are_copies=are_copies)

    def _send_to(
        self,
        receiver: NodeId,
        kind: type[Reads | Requests],
        clients: U32s,
        *,
        are_copies: bool = False,
    ) -> None:
        """Send the last requests of clients to one receiver, in as many frames as they need."""
        sequences = self._requests.sequences[index_of(clients)]
        commands = self._requests.workload.commands(clients, sequences)
        requests = RequestBatch(clients, sequences, commands)
        batches: Sequence[RequestBatch] = (requests,)
        if self._aligns_frames:
            # A host with modelled limits handles up to a frame of requests at a time. Results must
            # not depend on the number of client actors, so cut the frames where a single actor with
            # all clients would: first fill up the last frame of the clients with lower ids.
            hosts = self._read_host if kind is Reads else self._ordering_host
            earlier_clients = int(np.count_nonzero(hosts[: clients.item(0)] == receiver.number))
            room_in_frame = -earlier_clients % self._requests_per_frame
            batches = requests.split(min(len(clients), room_in_frame))
        for batch in filter(len, batches):
            frames = [*batch.encode_chunks(self._requests_per_frame)]
            traced = frames[0] if len(frames) == 1 else batch.encode_ids()
            self._requests.trace_sent(traced, self._hosts[receiver.number])
            for frame in frames:
                message = Reads(frame) if kind is Reads else Requests(frame, are_copies)
                self._send_message(receiver, message)


def _split_by_host(clients: U32s, host_of: NDArray[np.int16]) -> Iterator[tuple[int, U32s]]:
    """Split `clients` by their entry in `host_of`, and yield each host with its clients."""
    if len(clients) == 1:
        yield int(host_of[clients.item()]), clients
        return
    hosts = host_of[clients]
    while len(clients):
        host = int(hosts[0])
        uses_host = hosts == host
        if uses_host.all():
            yield host, clients
            return
        yield host, clients[uses_host]
        clients, hosts = clients[~uses_host], hosts[~uses_host]


def _clients_where(mask: NDArray[np.bool_]) -> U32s:
    """Return the ids of the clients for which `mask` is true."""
    return np.flatnonzero(mask).astype(U32)
