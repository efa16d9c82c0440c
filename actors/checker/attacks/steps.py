"""The steps that attacks consist of, and the conditions that these steps wait for.

An attack is a generator that yields a scripted sequence of faults for a simulated run. The other
modules of this package define attacks in subclasses of `AttackSteps`, which has three kinds of
methods:

- Random draws, such as a host or a delay. They are all made before the system runs.
- Steps. A step changes nothing at once, but returns a `Fault` that is injected later: `after_s`
  seconds after the previous fault of the attack, once the condition `when` holds or it has waited
  for `WAIT_MAX_S`.
- Conditions. Each returns a function without arguments that tests the running system.

Conditions on the leader always hold for a protocol without a leader, and conditions on the log
always hold for a protocol without a replicated log. The fault then happens without waiting.
"""

import random
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import product
from math import inf
from typing import NamedTuple, cast

from actors.checker.faults import FAULTS_S, Condition, Fault, Hosts, always
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.messages import Message
from actors.protocols.registry import ReplicaNode, quorums_of
from actors.protocols.status import log_of, status_of
from actors.protocols.types import NodeId, ReplicaId, other_replicas
from actors.simulation.system import System


class Interval(NamedTuple):
    """An interval of simulated time."""

    since_s: float
    until_s: float


NEVER = Interval(inf, inf)


class AttackSteps:
    """Draws the steps of attacks on a system, and the conditions that they wait for."""

    def __init__(self, system: System, rng: random.Random) -> None:
        self.restarts = 0
        """Number of restarted hosts."""
        self.faults_s = FAULTS_S
        """How long the faults last, unless an attack takes longer."""
        self.overtime_s = FAULTS_S
        """How much longer an attack may take."""
        self.leader_must_stay = NEVER
        """When the leader reaches all hosts that it needs."""
        self.replies_must_flow = NEVER
        """When nothing must interrupt the replies to clients."""
        self.stay_down: set[ReplicaId] = set()
        """The hosts that the repair does not restart, whatever the crash model."""
        self._system = system
        self._world = system.world
        self._rng = rng
        self._hosts = range(system.config.replicas)
        self._quorums = quorums_of(system.config)
        self._has_leader = system.has_leader
        self._down_max = self._quorums.crashes_tolerated
        """How many hosts may be down at the same time: f."""
        self._majority = system.config.replicas - self._down_max
        self._any_may_crash = system.config.crash_model == "full"
        """Whether replicas keep their votes in a crash, so that more than f may be down."""
        status = system.statuses[0]
        self.can_split_votes = status.can_split_votes or status.views_per_term > 1
        """Whether elections work as in Raft, where a candidate with an older log loses."""

    @property
    def _timeout_s(self) -> float:
        """The time after which a replica suspects a silent peer."""
        return self._system.config.suspect_timeout_ms / 1e3

    # --- Hosts and random draws ---

    def _short_delay(self, within_s: float) -> float:
        """Draw a delay of up to `within_s`. Half of the delays are 0."""
        return self._rng.choice((0.0, self._rng.uniform(0.0, within_s)))

    def _draw_host(self) -> ReplicaId:
        return self._rng.choice(self._hosts)

    def _shuffle_hosts(self) -> list[ReplicaId]:
        return self._rng.sample(self._hosts, len(self._hosts))

    def _others(self, *hosts: ReplicaId) -> list[ReplicaId]:
        return [host for host in self._hosts if host not in hosts]

    # --- Steps ---

    def _make_leader(self, host: ReplicaId) -> Fault:
        """Begin an attack by making a host lead."""
        can_win = self._has_longest_log(host, by=0) if self.can_split_votes else always
        return self._force_election(host, self._rng.uniform(0.0, FAULTS_S / 4), can_win)

    def _wait(self, words: str, until: Condition) -> Fault:
        return Fault(0.0, f"wait until {words}", lambda: None, until)

    def _force_election(
        self, host: ReplicaId, after_s: float = 0.0, when: Condition = always
    ) -> Fault:
        """Make a replica start its own view, as if it suspected the leader."""
        act = partial(self._system.suspect, host)
        return Fault(after_s, f"suspect replica {host}", act, when)

    def _partition(
        self,
        hosts: Hosts,
        others: Hosts,
        *,
        one_way: bool = False,
        after_s: float = 0.0,
        when: Condition = always,
    ) -> Fault:
        """Cut `hosts` from `others`. With `one_way`, only the messages of `hosts` are lost."""

        def act() -> None:
            for host, other in product(hosts, others):
                self._system.cut(host, other, one_way=one_way)

        words = (
            f"cut hosts {_join_numbers(hosts)} from {_join_numbers(others)}{_direction(one_way)}"
        )
        return Fault(after_s, words, act, when)

    def _isolate_replica(
        self, host: ReplicaId, *, one_way: bool = False, when: Condition = always
    ) -> Fault:
        """Cut a replica off from the others. The batches of coordinators still arrive."""
        replica, others = NodeId("replica", host), other_replicas(host, len(self._hosts))
        act = partial(self._world.network.partition, [replica], others, one_way=one_way)
        return Fault(0.0, f"cut {replica} from all replicas{_direction(one_way)}", act, when)

    def _cut_clients(
        self,
        hosts: Hosts,
        client_actors: Sequence[int] = (0, 1),
        *,
        one_way: bool = False,
        when: Condition = always,
    ) -> Fault:
        """Cut hosts from the clients of some client actors, so that these clients use other hosts.

        With `one_way`, only the replies are lost.
        """
        clients = [NodeId("client_actor", number) for number in client_actors]
        nodes = [node for host in hosts for node in self._system.nodes_of(host)]
        act = partial(self._world.network.partition, nodes, clients, one_way=one_way)
        words = (
            f"cut hosts {_join_numbers(hosts)} from client actors {_join_numbers(client_actors)}"
        )
        return Fault(0.0, f"{words}{_direction(one_way)}", act, when)

    def _withhold_batches(
        self, origin: ReplicaId, replicas: Hosts, when: Condition = always
    ) -> Iterator[Fault]:
        """Drop a coordinator's batches to some replicas, and keep them from being fetched."""
        yield self._lose_batches(origin, replicas, when)
        yield self._partition(self._others(origin), [origin], one_way=True)

    def _lose_batches(self, origin: ReplicaId, replicas: Hosts, when: Condition = always) -> Fault:
        """Drop a coordinator's batches to some replicas."""
        words = f"lose batches of origin {origin} to {_join_numbers(replicas)}"
        nodes = [NodeId("replica", replica) for replica in replicas]
        sender = [NodeId("coordinator", origin)]
        act = partial(self._world.network.partition, sender, nodes, one_way=True)
        return Fault(0.0, words, act, when)

    def _set_clock_rate(self, host: ReplicaId, rate: float) -> Fault:
        words = f"run the clock of host {host} at rate {rate:.3f}"
        return Fault(0.0, words, partial(self._system.set_clock, host, rate))

    def _delay_messages(self, host: ReplicaId, by_s: float, to: ReplicaId | None = None) -> Fault:
        """Delay the messages from a host by `by_s`: those to the host `to`, or else all."""
        act = partial(self._system.slow, host, to, by_s)
        where = "" if to is None else f" to host {to}"
        return Fault(0.0, f"slow host {host}{where} by {by_s * 1e3:g} ms", act)

    def _heal(self, after_s: float = 0.0, when: Condition = always) -> Fault:
        """Remove all partitions and additional delays."""
        return Fault(after_s, "heal all cuts", self._system.reconnect, when)

    def _repartition(self, side: Hosts, when: Condition = always) -> Iterator[Fault]:
        """Replace all cuts by one between these hosts and the others."""
        yield self._heal(0.0, when)
        yield self._partition(side, self._others(*side))

    def _crash(self, who: ReplicaId | NodeId, after_s: float, when: Condition = always) -> Fault:
        """Crash a whole host, given by its number, or one of its processes, given by a `NodeId`."""
        name = f"host {who}" if isinstance(who, int) else who
        return Fault(after_s, f"crash {name}", partial(self._crash_if_tolerated, who), when)

    def _power_cut(self, host: ReplicaId, after_s: float) -> Fault:
        """Crash a replica that has a journal. None of its unsynced writes survives."""
        address = NodeId("replica", host)

        def act() -> None:
            self._world.process(address).disk.discard()
            self._system.crash(address)

        return Fault(after_s, f"crash {address} and lose its unsynced writes", act)

    def _restart(self, host: ReplicaId, after_s: float) -> Iterator[Fault]:
        """Restart a host, if the crash model allows it."""
        if self._system.can_restart(host):
            act = partial(self._restart_if_down, host)
            yield Fault(after_s, f"restart host {host}", act)

    def _crash_if_tolerated(self, who: ReplicaId | NodeId) -> None:
        """Crash a host or node, unless the crash model does not tolerate one more."""
        host = who if isinstance(who, int) else who.number
        others_down = sum(not self._system.has_recovered(other) for other in self._others(host))
        if self._any_may_crash or others_down < self._down_max:
            self._system.crash(who)

    def _restart_if_down(self, host: ReplicaId) -> None:
        if not self._system.has_recovered(host) and self._system.can_restart(host):
            self.restarts += 1
            self._system.restart(host)

    # --- Conditions ---

    def _replica(self, host: ReplicaId) -> ReplicaNode | None:
        """Return the replica of a host, or None while it is down."""
        return cast(ReplicaNode | None, self._world.nodes.get(NodeId("replica", host)))

    def _leads(self, host: ReplicaId) -> Condition:
        if not self._has_leader:
            return always
        return lambda: (replica := self._replica(host)) is not None and status_of(replica).is_leader

    def _have_joined(self, hosts: Hosts, leader: ReplicaId, number: int = 1) -> Condition:
        """Wait until `number` of the hosts have joined a view of the leader."""

        def follow() -> bool:
            replicas = filter(None, map(self._replica, hosts))
            return sum(status_of(replica).leader == leader for replica in replicas) >= number

        return follow if self._has_leader else always

    def _has_recovered(self, host: ReplicaId) -> Condition:
        return partial(self._system.has_recovered, host)

    def _logs_satisfy(self, holds: Callable[..., bool], *hosts: ReplicaId) -> Condition:
        """Wait until `holds` is true. It gets the `LeaderLog` of each host, in the given order.

        The wait also ends if one of the replicas is down, or has no replicated log.
        """

        def condition() -> bool:
            logs = [log_of(replica) for host in hosts if (replica := self._replica(host))]
            return len(logs) < len(hosts) or None in logs or holds(*logs)

        return condition

    def _has_open_instances(self, leader: ReplicaId) -> Condition:
        """Wait until a leader has open instances, or no longer leads."""
        wanted = min(self._rng.choice((1, 2, 2, 3)), self._system.config.window)
        return self._logs_satisfy(
            lambda log: not log.is_leader or log.open_instances >= wanted, leader
        )

    def _has_filled_window(self, leader: ReplicaId) -> Condition:
        """Wait until a leader has as many open instances as it may, or no longer leads."""
        window = self._system.config.window
        return self._logs_satisfy(
            lambda log: not log.is_leader or log.open_instances >= window, leader
        )

    def _is_idle(self, leader: ReplicaId) -> Condition:
        """Wait until a leader has decided all instances that it has opened."""
        return self._logs_satisfy(lambda log: log.open_instances == 0, leader)

    def _is_ahead(self, leader: ReplicaId, behind: Hosts = ()) -> Condition:
        """Wait until a leader knows more decisions than others, or no longer leads."""
        behind = behind or self._others(leader)

        def is_ahead(ordering: LeaderLog) -> bool:
            others = filter(None, map(self._replica, behind))
            known = max((status_of(other).decided for other in others), default=0)
            return not ordering.is_leader or ordering.log.first_undecided > known

        return self._logs_satisfy(is_ahead, leader)

    def _has_gap(self, host: ReplicaId) -> Condition:
        """Wait until a replica has accepted an instance, but not the one before."""

        def has_gap(ordering: LeaderLog) -> bool:
            first = ordering.log.first_undecided
            votes = ordering.log.accepted_from(first)
            return bool(votes) and votes[0].instance > first

        return self._logs_satisfy(has_gap, host)

    def _has_longest_log(self, host: ReplicaId, by: int = 1) -> Condition:
        """Wait until the log of a replica is at least `by` instances longer than any other."""
        return self._logs_satisfy(
            lambda one, *others: all(one.log.end >= other.log.end + by for other in others),
            host,
            *self._others(host),
        )

    def _disagree(self, host: ReplicaId, other: ReplicaId) -> Condition:
        """Wait until two replicas have accepted different values for an undecided instance."""

        def disagree(one: LeaderLog, another: LeaderLog) -> bool:
            first = max(one.log.first_undecided, another.log.first_undecided)
            values = {vote.instance: vote.value for vote in one.log.accepted_from(first)}
            return any(
                vote.instance in values and values[vote.instance] != vote.value
                for vote in another.log.accepted_from(first)
            )

        return self._logs_satisfy(disagree, host, other)

    def _has_caught_up(self, host: ReplicaId, leader: ReplicaId) -> Condition:
        """Wait until a replica knows all decisions that a leader knows."""
        return self._logs_satisfy(
            lambda one, other: one.log.first_undecided >= other.log.first_undecided, host, leader
        )

    def _grows(self, host: ReplicaId, measure: Callable[[ReplicaNode], float]) -> Condition:
        """Wait until `measure` of a replica is larger than when the wait began."""
        return rises(lambda: measure(replica) if (replica := self._replica(host)) else None)

    def _installs_snapshot(self, host: ReplicaId) -> Condition:
        return self._grows(host, lambda replica: replica.counts().get("snapshots_installed", 0))

    def _is_coordinator_blocked(self, host: ReplicaId) -> Condition:
        """Wait until the coordinator of a host sends no more batches, if there is one."""
        address = NodeId("coordinator", host)
        window = self._system.config.dissemination_window
        return lambda: self._system.unstable_batches().get(address, window) >= window

    def _is_sent(self, kind: type[Message]) -> Condition:
        """Wait until a message of this type is sent."""
        return rises(lambda: self._world.sent[kind])


def rises(measure: Callable[[], float | None]) -> Condition:
    """Wait until `measure` returns more than its first value. A result of None is ignored."""
    seen: list[float] = []

    def has_risen() -> bool:
        if (value := measure()) is not None:
            seen.append(value)
        return bool(seen) and seen[-1] > seen[0]

    return has_risen


def _direction(one_way: bool) -> str:
    """Return the end of the description of a cut."""
    return " one-way" if one_way else ""


def _join_numbers(hosts: Iterable[ReplicaId]) -> str:
    return ", ".join(map(str, hosts))
