"""Compartmentalized MultiPaxos: the leader only orders, and all hosts share its other tasks.

The rules follow the paper (VLDB 2021):

- The leader sends each proposal to a proxy leader.
- Votes use grid quorums (Flexible Paxos). The proxy relays the proposal to one column, collects the
  votes and sends the decision to all replicas. A new leader needs the promises of one row.
- In several regions, the grid and the turns of the proxies follow the distance between hosts.
- The leader does not answer its clients. The proxy does, as soon as it has executed the requests.

In the paper each task has machines of its own. Here the hosts take turns, so that all protocols can
be compared on the same hosts. The leader takes its turn only to answer.

Proxies are relays of PigPaxos whose group is a column. If one fails, the leader sends the proposal
to all replicas, as in Multi-Paxos. Proxies keep no state that safety needs.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.client_pool import client_actors
from actors.protocols.clients.regions import parse
from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.jpaxos.replica import cost
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.log.quorums import Grid, bits
from actors.protocols.messages import Accept, Alive, Message, Propose, Votes
from actors.protocols.presentation import Paper
from actors.protocols.registry import LEADER, NUMBER, Protocol, Round
from actors.protocols.relays.pigpaxos import (
    SET_ASIDE_S,
    Awaited,
    Collection,
    PigPaxosReplica,
    Relay,
    RelayedPropose,
)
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
        self.columns = [[hosts[place] for place in column] for column in self.columns]
        self._columns = [*map(bits, self.columns)]
        self._rows = [
            bits(host for place, host in enumerate(hosts) if row >> place & 1) for row in self._rows
        ]


def _grid(config: Config) -> Grid:
    return RegionalGrid(config) if config.regions else Grid(config.replicas)


class CompartmentalizedReplica(PigPaxosReplica):
    """A replica: leader, proxy, or member of a column."""

    _avoids_late_relays = False  # Proxies send the decisions, too. So good ones are often late.

    def __init__(
        self, me: ReplicaId, config: WorkloadConfig, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        super().__init__(me, config, service, records)
        self._grid = _grid(config)
        nearest = parse(config.regions).by_distance(me, (each.number for each in self._others))
        self._proxies = [NodeId("replica", each) for each in nearest]
        self._sessions.client_actors[:] = client_actors(config)
        self._repliers: dict[Instance, ReplicaId] = {}
        """The proxies that answer the requests of instances which are not executed here."""
        self._answered_by: NDArray[np.int16] = np.full(config.clients, -1, np.int16)
        """The proxy that has answered the last request of each client, if this host led."""
        self._lag_s = 2 * config.heartbeat_interval_ms / 1e3
        self._executed_before: tuple[Instance, Instance] = 0, 0
        """What was executed here two heartbeats ago, and one. Who lags more becomes no proxy."""

    def _create_quorums(self, config: Config) -> Grid:
        return _grid(config)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a replica or a client actor."""
        if type(message) is Decision:
            if sender not in self._others:
                raise RemoteProtocolError(f"{sender} is not another replica")
            self._now = now
            self.ordering.learn(message.view, message.instance, message.value, now)
            return
        super().on_message(sender, message, now)

    def _on_alive(self, replica: ReplicaId, message: Alive) -> None:
        super()._on_alive(replica, message)
        if message.executed < self._executed_before[0]:
            # As a proxy it would reply late. It may still do so after it has caught up.
            self._silent.add(replica)
            self._vote_s[replica] = max(self._lag_s, self._vote_s.get(replica, SET_ASIDE_S))

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        super().on_timer(name, now)
        if name == HEARTBEAT:
            executed = self.ordering.executed
            self._repliers = {i: each for i, each in self._repliers.items() if i >= executed}
            self._executed_before = self._executed_before[1], executed

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Answer the requests of a proxy that has probably crashed. Suspect a leader that has."""
        super().on_disconnect(peer, now)
        if peer in self._others:
            self._repliers = {i: each for i, each in self._repliers.items() if each != peer.number}
            replies = self.executor.last_replies()
            self._sessions.answer(replies.take(self._answered_by[replies.clients] == peer.number))
            self._answered_by[self._answered_by == peer.number] = -1

    # --- Leader ---

    def replicate(self, proposal: Propose) -> None:
        """Send a new proposal to the next proxy, for a column whose members answer."""
        self._turn += 1
        slow, columns = self._slow_replicas(), self._grid.columns
        for avoided in (self._silent, slow):
            columns = [each for each in columns if avoided.isdisjoint(each)] or columns
        # Each proxy gets another column in its next turn.
        turn = sum(divmod(self._turn, len(self._others)))
        column = [NodeId("replica", i) for i in columns[turn % len(columns)]]
        proxy = self._next_relay(self._proxies, slow)
        members = [each for each in column if each.number not in (self._me, proxy.number)]
        self._send_relay(proxy, members, proposal, instead=self._others)

    def _on_votes(self, sender: NodeId, message: Votes, now: float) -> None:
        """Learn a decision from the votes that a proxy has collected."""
        leader = self._leader_of(message.view).number
        if leader != self._me:
            self._count(sender.number, message, now)
            return
        super()._on_votes(sender, message, now)
        if self._decides(leader, message.voters):
            self._set_replier(message.instance, sender.number)

    def _replace_missing_votes(self, awaited: Awaited, voters: Sequence[ReplicaId]) -> None:
        if not self._decides(self._me, voters):  # Some of the column are silent.
            self._silent |= {each.number for each in awaited.members} - {*voters}
            self._send_directly(awaited)

    def _record_times(self, awaited: Awaited, voters: Sequence[ReplicaId], now: float) -> None:
        super()._record_times(awaited, voters, now)
        missing = {each.number for each in awaited.members} - {*voters}
        self._vote_s |= dict.fromkeys(missing, now - awaited.sent_at)  # The proxy waited for them.

    # --- Proxy ---

    def _is_complete(self, _: View, collection: Collection) -> bool:
        return not collection.missing  # A column has no replica too many.

    def _on_relay(self, leader: NodeId, message: Relay) -> None:
        """Pass a proposal on, and answer its clients once it is executed."""
        super()._on_relay(leader, message)
        if message.proposal.view >= self.ordering.view:
            self._set_replier(message.proposal.instance, self._me)

    def _report(self, vote: Accept, collection: Collection) -> None:
        """Send a decision to all replicas: the votes to those that have accepted the value."""
        leader, voters = self._leader_of(vote.view).number, collection.voters
        if not self._decides(leader, voters):
            super()._report(vote, collection)
            return
        votes = Votes(vote.view, vote.instance, voters)
        self._count(self._me, votes, self._now)
        informed = {leader, *voters}
        members = [each for each in self._others if each.number in informed]
        others = [each for each in self._others if each.number not in informed]
        self._out.broadcast(members, votes)
        self._out.broadcast(others, Decision(vote.view, vote.instance, collection.value))

    def _decides(self, leader: ReplicaId, voters: Sequence[ReplicaId]) -> bool:
        """Return whether these votes decide. The leader has voted by its proposal."""
        return self._grid.can_decide(bits({leader, *voters}))

    # --- Replies ---

    def _set_replier(self, instance: Instance, proxy: ReplicaId) -> None:
        """Have the proxy answer the requests of an instance, unless it is the leader's turn."""
        if instance >= self.ordering.executed and instance % self._replicas:
            self._repliers[instance] = proxy

    def _reply_after_restore(self, replies: RequestBatch) -> None:
        """Reply to all clients if this proxy had to answer requests that the snapshot may cover."""
        if self._me in self._repliers.values():
            self._sessions.answer(replies)
        else:
            super()._reply_after_restore(replies)

    def _reply(self, instance: Instance, replies: RequestBatch) -> None:
        replier = self._repliers.pop(instance, None)
        if replier is None:
            super()._reply(instance, replies)
            return
        self._sessions.release(replies)
        if replier == self._me:
            self._sessions.answer(replies)
        else:
            self._answered_by[replies.clients] = replier


def _cost(round_: Round, config: WorkloadConfig) -> None:
    """Order so many batches that each host has been the proxy of each column."""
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
            members = [each for each in column if each not in (LEADER, proxy)]
            round_.send(LEADER, Relay(proposal, members, 0.0), proxy)
            for member in members:
                round_.send(proxy, RelayedPropose(proposal), member)
                round_.send(member, vote, proxy)
            votes = Votes(0, NUMBER, [proxy, *members])
            for other in {LEADER, *followers} - {proxy}:
                knows = other == LEADER or other in members
                round_.send(proxy, votes if knows else Decision(0, NUMBER, batch), other)
            round_.execute(batch)


PROTOCOL = Protocol(
    "compartmentalized",
    "Compartmentalized MultiPaxos: all hosts take turns as proxies of the leader, and reply",
    CompartmentalizedReplica,
    messages=(Relay, RelayedPropose, Decision),
    crash_models=("crash_stop", "full"),
    reads_from=("log", "any_replica"),
    quorums=Grid,
    cost=_cost,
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
)
