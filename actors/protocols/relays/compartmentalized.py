"""Compartmentalized MultiPaxos: the leader only orders, and all hosts share its other tasks.

The rules follow the paper (VLDB 2021):

- The leader sends each proposal to a proxy leader.
- Votes use grid quorums (Flexible Paxos): the replicas form a grid, in which each row intersects
  each column. The proxy relays the proposal to one column, collects the votes and sends the
  decision to all replicas. A new leader needs the promises of one row.
- In several regions, the grid and the turns of the proxies follow the distance between hosts.
- The leader does not answer its clients. The proxy does, as soon as it has executed the requests.

In the paper each task has machines of its own. Here the hosts take turns, so that all protocols can
be compared on the same hosts. The leader takes its turn only to answer.

Proxies are relays of PigPaxos whose group is a column. If one fails, or none is connected to all
replicas, the leader sends proposals to all, as in Multi-Paxos. Safety needs no state of proxies.

`ProxyRoutes` carries proposals and votes, and `CompartmentalizedReplica` sends the replies. Many
sets of replicas here are integers with bit i for replica i, so `not a & ~b` tests for a subset.
"""

import math
from collections import deque
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.client_pool import client_actors
from actors.protocols.clients.regions import parse
from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.jpaxos.replica import JPaxosReplica, cost
from actors.protocols.jpaxos.routes import RoutedPropose
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.messages import Accept, Message, Propose, Votes
from actors.protocols.milestones import DECIDED
from actors.protocols.node import EffectBuffer
from actors.protocols.paxos.paxos import Paxos
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.presentation import Paper
from actors.protocols.quorums import Grid, bits
from actors.protocols.registry import LEADER, NUMBER, Protocol, Round
from actors.protocols.relays.pigpaxos import Collection, Relay, RelayedPropose, RelayRoutes
from actors.protocols.request_batch import RequestBatch
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId, View


class Decision(Message, frozen=True, tag=53):
    """A proxy announces the value that was decided in `instance`, in `view`."""

    view: View
    instance: Instance
    value: bytes


class RegionalGrid(Grid):
    """A grid that is filled in the order of the distance from the first leader.

    So the farthest replicas only execute. All replicas must use the same grid in all views.
    """

    def __init__(self, config: Config) -> None:
        super().__init__(config.replicas)
        hosts = parse(config.regions).by_distance(LEADER, range(config.replicas))
        # `Grid` has replica i in place i. Put the i-th nearest host there instead.
        self.columns = [[hosts[place] for place in column] for column in self.columns]
        self._columns = [*map(bits, self.columns)]
        self._rows = [
            bits(host for place, host in enumerate(hosts) if row >> place & 1) for row in self._rows
        ]


class ProxyGrid(Grid):
    """The quorums that the protocol declares. With `regions`, `in_regions` gives the quorums."""

    in_regions = RegionalGrid


def _grid(config: Config) -> Grid:
    return ProxyGrid.in_regions(config) if config.regions else ProxyGrid(config.replicas)


class _ProxiedPaxos(Paxos):
    """Paxos for proxies. They decide without asking the leader, so its proposal is its vote."""

    _syncs_before_proposing = True


class _ProxiedLog(ReplicatedLog):
    _consensus_type = _ProxiedPaxos


class ProxyRoutes(RelayRoutes):
    """The routes of a leader, a proxy or a member of a column."""

    _log: ReplicatedLog

    def __init__(self, replica: Any, config: Config, out: EffectBuffer) -> None:
        super().__init__(replica, config, out)
        self.repliers: dict[Instance, ReplicaId] = {}
        """By instance, until it is executed here: the proxy that replies to its clients."""
        self._columns = [(bits(column), column) for column in _grid(config).columns]
        """Each column of the grid: as a set with one bit for each member, and as a list."""
        others = (other.number for other in self._others)
        nearest = parse(config.regions).by_distance(self._me, others)
        self._proxies = [NodeId("replica", number) for number in nearest]
        heartbeats = math.ceil(config.suspect_timeout_ms / config.heartbeat_interval_ms)
        self._executed_before = deque([0], maxlen=heartbeats + 1)
        """How far this replica had executed at each heartbeat of the last `suspect_timeout_ms`.

        A proxy that has not reached the oldest of these would reply late, and is avoided.
        """

    def replicate(self, proposal: Propose, now: float) -> bool:
        """Send a new proposal to the next proxy, for a column whose members answer."""
        usable, fast = self._usable(now), ~self._slow(now)
        proxies = usable & self._connected_to_all(self._proxies, usable)
        columns = [(mask, column) for mask, column in self._columns if not mask & ~usable]
        if not (proxies and columns):
            return False
        self._turn += 1
        fast_columns = [(mask, column) for mask, column in columns if not mask & ~fast]
        columns = fast_columns or columns
        # In one cycle, each other replica is the proxy once. Adding the number of the cycle gives
        # each proxy another column in its next turn.
        cycle, place_in_cycle = divmod(self._turn, len(self._others))
        _, column = columns[(cycle + place_in_cycle) % len(columns)]
        executed_min = self._executed_before[0]
        up_to_date = bits(
            number for number, peer in enumerate(self._peers) if peer.executed >= executed_min
        )
        proxy = self._next_of(self._proxies, proxies, fast, up_to_date)
        members = [member for member in column if member not in (self._me, proxy.number)]
        # Only a whole column decides. So the proxy waits for it longer than the leader does.
        wait_s = self._log.proposals.routed.current_s + self._peers.suspect_s
        self._out.send(proxy, Relay(proposal, members, wait_s))
        return True

    def on_message(self, sender: NodeId, message: Message, now: float) -> bool:
        """Handle a message that belongs to these routes. Return whether it does."""
        if type(message) is not Decision:
            return super().on_message(sender, message, now)
        if sender not in self._others:
            raise RemoteProtocolError(f"{sender} is not another replica")
        self._log.learn(message.view, message.instance, message.value, now)
        return True

    def on_proposal(self, sender: NodeId, message: RoutedPropose, now: float) -> None:
        """Accept a proposal. As its proxy, pass it on and answer its clients later."""
        if isinstance(message, Relay) and message.proposal.view >= self._log.view:
            self._set_replier(message.proposal.instance, self._me)
        super().on_proposal(sender, message, now)

    def on_votes(self, sender: NodeId, message: Votes, now: float) -> None:
        """Learn a decision from the votes that a proxy has collected."""
        if self._log.leader_of(message.view) != self._me:
            self._count(sender.number, message, now)
            return
        super().on_votes(sender, message, now)
        if self._decides(message, message.voters):
            self._set_replier(message.instance, sender.number)

    def is_complete(self, vote: Accept, collection: Collection) -> bool:  # noqa: ARG002 - the base class uses `vote`.
        """Return whether the whole column has voted. A column has no vote to spare."""
        return not collection.missing

    def report(self, vote: Accept, collection: Collection, now: float) -> None:
        """Announce a decision to all replicas. Send votes that do not decide to the leader only.

        The leader and the voters have the value, and need only the votes. The others get the value.
        """
        if not self._decides(vote, collection.voters):
            self.send_votes(vote, collection.voters)
            return
        votes = Votes(vote.view, vote.instance, collection.voters)
        self._count(self._me, votes, now)
        informed = {self._log.leader_of(vote.view), *collection.voters}
        uninformed = [other for other in self._others if other.number not in informed]
        self._out.broadcast([other for other in self._others if other.number in informed], votes)
        self._out.broadcast(uninformed, Decision(vote.view, vote.instance, collection.value))

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        super().on_timer(name, now)
        if name == HEARTBEAT:
            executed = self._log.executed
            self.repliers = {
                instance: proxy for instance, proxy in self.repliers.items() if instance >= executed
            }
            self._executed_before.append(self._log.first_unfinished())

    def _set_replier(self, instance: Instance, proxy: ReplicaId) -> None:
        """Have the proxy answer the requests of an instance, unless it is the leader's turn."""
        is_leaders_turn = instance % len(self._peers) == 0  # The leader answers one instance in n.
        if instance >= self._log.executed and not is_leaders_turn:
            self.repliers[instance] = proxy


class CompartmentalizedReplica(JPaxosReplica):
    """A replica of JPaxos with grid quorums and proxies, which also reply."""

    _log_type = _ProxiedLog
    _routes_type = ProxyRoutes
    _routes: ProxyRoutes

    def __init__(
        self, me: ReplicaId, config: WorkloadConfig, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        super().__init__(me, config, service, records)
        self._sessions.client_actors[:] = client_actors(config)
        self._answered_by: NDArray[np.int16] = np.full(config.clients, -1, np.int16)
        """The proxy that has answered the last request of each client, if this host led."""

    def _create_quorums(self, config: Config) -> Grid:
        return _grid(config)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Answer the requests of a proxy that has probably crashed. Suspect a leader that has."""
        super().on_disconnect(peer, now)
        if peer.role == "replica":
            routes = self._routes
            routes.repliers = {
                instance: proxy
                for instance, proxy in routes.repliers.items()
                if proxy != peer.number
            }
            # The proxy may have crashed before it sent the replies that were left to it.
            replies = self.executor.last_replies()
            self._sessions.answer(replies.take(self._answered_by[replies.clients] == peer.number))
            self._answered_by[self._answered_by == peer.number] = -1

    def _trace_decision(self, instance: Instance) -> None:
        if self._sessions.pending or instance in self._routes.repliers:
            self._out.tracer.mark(DECIDED, self.ordering.log.value_at(instance))

    def _reply_after_restore(self, replies: RequestBatch) -> None:
        """Reply to all clients if this proxy had to answer requests that the snapshot may cover."""
        if self._me in self._routes.repliers.values():
            self._sessions.release(replies)
            self._sessions.answer(replies)
        else:
            super()._reply_after_restore(replies)

    def _reply(self, instance: Instance, replies: RequestBatch) -> None:
        """Send the replies of an executed instance, unless they are left to another host."""
        replier = self._routes.repliers.pop(instance, None)
        if replier is None:
            super()._reply(instance, replies)
            return
        self._sessions.release(replies)
        if replier == self._me:
            self._sessions.answer(replies)
        else:
            self._answered_by[replies.clients] = replier


def _cost(round_: Round, config: WorkloadConfig) -> None:
    """List the messages of a typical round, from which the capacity of the hosts is computed.

    The round orders enough batches for each follower to be the proxy of each column.
    """
    if config.replicas == 1:
        cost(round_, config)
        return
    batch, columns = round_.batch(config.batch_bytes_max), _grid(config).columns
    proposal, vote = Propose(0, NUMBER, batch, NUMBER), Accept(0, NUMBER)
    followers = range(1, config.replicas)
    for proxy in followers:
        for number, column in enumerate(columns):
            is_leaders_turn = (proxy * len(columns) + number) % config.replicas == 0
            round_.serve(LEADER, batch, LEADER if is_leaders_turn else proxy)
            members = [host for host in column if host not in (LEADER, proxy)]
            round_.send(LEADER, Relay(proposal, members, 0.0), proxy)
            for member in members:
                round_.send(proxy, RelayedPropose(proposal), member)
                round_.send(member, vote, proxy)
            votes = Votes(0, NUMBER, [proxy, *members])
            for other in {LEADER, *followers} - {proxy}:
                has_value = other == LEADER or other in members
                round_.send(proxy, votes if has_value else Decision(0, NUMBER, batch), other)
            round_.execute(batch)


PROTOCOL = Protocol(
    "compartmentalized",
    "Compartmentalized MultiPaxos: all hosts take turns as proxy leaders and send replies",
    CompartmentalizedReplica,
    messages=(Relay, RelayedPropose, Decision),
    crash_models=("crash_stop", "full"),
    reads_from=("log", "any_replica"),
    quorums=ProxyGrid,
    cost=_cost,
    relays=lambda config: 1 if config.replicas > 1 else 0,
    syncs=2,
    clients="leader",
    specification="paxos",
    label="Compartmentalized",
    colour="#A6761D",
    paper=Paper(
        "Scaling Replicated State Machines with Compartmentalization",
        (
            "Whittaker, Michael",
            "Ailijiang, Ailidani",
            "Charapko, Aleksey",
            "Demirbas, Murat",
            "Giridharan, Neil",
            "Hellerstein, Joseph M.",
            "Howard, Heidi",
            "Stoica, Ion",
            "Szekeres, Adriana",
        ),
        2021,
        journal="Proceedings of the VLDB Endowment",
        volume=14,
        number=11,
        pages="2203-2215",
    ),
    offloading="proxies",
    baseline="jpaxos",
    rank=5,
    comparisons=(("pigpaxos", "compartmentalized"),),
    ignores=("accept_to",),
)
