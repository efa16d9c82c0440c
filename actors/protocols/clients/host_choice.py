"""The host that each client uses, if clients have hosts of their own.

At first these are the nearest hosts, the hosts of their keys, or a `hot_host`. Clients leave a host
that replies to none of them, and return when it replies again.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.hot_host import has_hot_host, uses_hot_host
from actors.protocols.clients.regions import parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.log.retransmission import BACKOFF_MAX
from actors.protocols.request_batch import U32, U32s
from actors.protocols.types import ReplicaId


class HostChoice:
    """The current host of each client of a client actor, as a position in `hosts`."""

    def __init__(
        self, client_actor: int, config: WorkloadConfig, hosts: Sequence[ReplicaId]
    ) -> None:
        # Clients have long learnt which hosts were down before the load began.
        live_hosts = [host for host in hosts if host not in config.down_hosts]
        self._hot_fraction = config.hot_host_fraction
        self.hot_host = hosts.index(live_hosts.pop(0)) if has_hot_host(config) else None
        """If there is one, `take_turns` must choose the host of each new request."""
        nearest_live = parse(config.regions).nearest_among(client_actor, live_hosts)
        nearest = np.array([hosts.index(live_hosts[position]) for position in nearest_live])
        self._nearest = nearest[np.arange(config.clients) % len(nearest)].astype(np.int16)
        self._preferred = self._nearest.copy()
        self.of_client = self._preferred.copy()
        self.replied_at: NDArray[np.float64] = np.full(len(hosts), -np.inf)
        """When each host last replied."""
        self._failed: dict[int, int] = {}
        """Hosts that clients have left, with the number of calls of `ask_failed` since."""
        self._hosts = len(hosts)
        self._last_retried_host = self.of_client.copy()
        self._has_stayed = np.zeros(config.clients, np.bool_)
        """Whether a client's last retry went to its host again, because that seemed to be up."""

    def take_turns(self, clients: U32s, sequences: U32s) -> None:
        """Have each client use the hot host, or the nearest other one, for its new request."""
        assert self.hot_host is not None
        is_hot = uses_hot_host(self._hot_fraction, clients, sequences)
        self.prefer(clients, np.where(is_hot, self.hot_host, self._nearest[clients]).astype(U32))

    def prefer(self, clients: U32s, hosts: U32s) -> None:
        """Have clients use these hosts for their new requests, or the next ones that are up."""
        self._preferred[clients] = self.of_client[clients] = hosts
        for host in self._failed:
            self.of_client[clients[hosts == host]] = self.alternatives(host)[0]
        self._last_retried_host[clients] = self.of_client[clients]

    def record_reply(self, host: int, now: float) -> None:
        """Have the clients of a host return if it had failed."""
        self.replied_at[host] = now
        if self._failed.pop(host, None) is not None:
            self.of_client[self._preferred == host] = host

    def ask_failed(self) -> list[int]:
        """Return the failed hosts to ask again: at the 1st, 2nd, 4th and every 8th call.

        A slow host might never reply if each call added a request to its queue.
        """
        for host in self._failed:
            self._failed[host] += 1
        # A power of two has a single bit.
        return [
            host
            for host, calls in self._failed.items()
            if calls.bit_count() == 1 or not calls % BACKOFF_MAX
        ]

    def leave(self, clients: U32s, since: float, retried: NDArray[np.bool_]) -> None:
        """Move late clients to the next host, if theirs has replied to nobody after `since`.

        Clients that have already `retried` in vain leave their host in any case. But if they have
        just returned from another host, they retry here first. Otherwise they would only ever ask
        the other one.
        """
        hosts = self.of_client[clients]
        has_returned = retried & (self._last_retried_host[clients] != hosts)
        is_silent = self.replied_at[hosts] < since
        is_leaving = ~has_returned & (retried | is_silent)
        self._has_stayed[clients] = ~is_leaving & ~is_silent
        leaving = clients[is_leaving]
        failed = np.unique(self.of_client[leaving]).tolist()
        for host in failed:
            self._failed.setdefault(host, 0)
        next_host = {host: self.alternatives(host)[0] for host in failed}
        self.of_client[leaving] = [next_host[host] for host in self.of_client[leaving].tolist()]
        self._last_retried_host[clients] = self.of_client[clients]

    def find_stranded(self, retried_clients: U32s, since: float) -> U32s:
        """Return the clients that stayed with a host which has replied to nobody after `since`."""
        hosts = self.of_client[retried_clients]
        is_same_host = self._last_retried_host[retried_clients] == hosts
        is_silent = self.replied_at[hosts] < since
        stranded: U32s = retried_clients[
            self._has_stayed[retried_clients] & is_same_host & is_silent
        ]
        return stranded

    def leave_disconnected(self, host: int) -> U32s:
        """Distribute the clients of a host among the others, and return them."""
        self._failed.setdefault(host, 0)
        clients = np.flatnonzero(self.of_client == host).astype(U32)
        self.of_client[clients] = np.resize(self.alternatives(host), len(clients))
        return clients

    def alternatives(self, host: int) -> list[int]:
        """Return the hosts that have not failed, from the one after `host` on; all if all have."""
        following = [(host + step) % self._hosts for step in range(1, self._hosts + 1)]
        return [other for other in following if other not in self._failed] or following
