"""Makes one host lag until it, or the replicas that it depends on, reach their limits.

In a *lag*, the host misses decisions, batches or both, and cannot fetch them. Its length is drawn
so that some limits are reached and others are not. A second lag may begin during the snapshot
transfer that ends the first, or just after it. The source then retains more than usual, so the host
must work off a full backlog, which a newer snapshot would simply replace.

If the load ends, no later request reveals what the host lacks, or makes it ask again.
"""

from collections.abc import Iterator
from functools import partial
from itertools import product
from math import inf

from actors.checker.faults import Fault, always
from actors.checker.nemesis.fault_kinds import Links
from actors.checker.nemesis.message_filters import MessageType
from actors.checker.nemesis.random_faults import RandomFaults
from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import CatchUpQuery, SnapshotChunk, SnapshotQuery
from actors.protocols.registry import LEADER, PROTOCOLS
from actors.protocols.spaxos.messages import BatchQuery
from actors.protocols.types import NodeId, ReplicaId, other_replicas


class Lags(RandomFaults):
    """Draws the lags of a host, and the faults of its links that outlast them."""

    def _lag_beyond_limits(self, host: ReplicaId, *, ends_load: bool) -> Iterator[Fault]:
        """Draw one or two lags. The load may end during the last one, or soon after it."""
        ends_during_lag = ends_load and self._rng.random() < 0.7
        steps: list[Fault] = []
        # A single lag without load ends in a snapshot that covers all, and so tests the least.
        if self._rng.random() < (0.75 if ends_during_lag else 0.4):
            steps += *self._any_lag(host, ends_load=False), self._await_progress(host)
        steps += self._any_lag(host, ends_load=ends_during_lag)
        if ends_load and not ends_during_lag:
            steps += self._await_progress(host), self._pause_clients(self._short_delay(0.1))
        return self._under_load(steps)

    def _long_fetch(self, host: ReplicaId, *, ends_load: bool) -> Iterator[Fault]:
        """Let a host miss all batches of one origin for a long time."""
        links = self._links_from(self._draw_busy_origin(host), host)
        lag = self._lag(host, links, 3 * self._timeout_s, inf, ends_load=ends_load)
        return self._under_load([*lag])

    def _under_load(self, steps: list[Fault]) -> Iterator[Fault]:
        """Take the steps once the load has begun, and give them all the time that they may need."""
        steps = [self._wait("the load has begun", lambda: self._system.completed > 0), *steps]
        self.faults_s = sum(step.at_s for step in steps)
        self.overtime_s = sum(step.wait_max_s for step in steps if step.condition is not always)
        return self._in_sequence([iter(steps)])

    def _any_lag(self, host: ReplicaId, *, ends_load: bool) -> Iterator[Fault]:
        loaded_s = self._rng.uniform(1.0, 3.0) * self._timeout_s
        missing_s = self._rng.choice((inf, self._timeout_s / 3))
        links = self._draw_missed_links(host)
        yield from self._lag(host, links, loaded_s, missing_s, ends_load=ends_load)
        if self._system.can_restart(host) and self._rng.random() < 0.2:
            yield self._crash(self._rng.choice((host, NodeId("replica", host))), 0.0)
            yield from self._restart(host, 0.0)

    def _lag(
        self, host: ReplicaId, links: Links, loaded_s: float, missing_s: float, *, ends_load: bool
    ) -> Iterator[Fault]:
        """Lose a host's queries for `loaded_s`, and for a while longer if the load then ends.

        It also misses the messages on the `links`, for at most `missing_s`.
        """
        idle_s = self._rng.uniform(0.5, 1.5) * self._timeout_s if ends_load else 0.0
        length_s = loaded_s + idle_s
        yield self._lose(links, [], min(missing_s, length_s), host)
        queries: list[MessageType] = [CatchUpQuery, SnapshotQuery]
        if self._orders_ids:  # It may still fetch the decisions that it has no batches for.
            queries = [BatchQuery, *self._rng.choice((queries, [SnapshotQuery]))]
        yield self._lose(self._links_to_replicas(host), queries, length_s, host)
        if ends_load:
            yield self._pause_clients(loaded_s)
        yield self._wait("the lag has ended", always)._replace(at_s=idle_s or loaded_s)

    def _lasting_handicaps(self, host: ReplicaId) -> Iterator[Fault]:
        """Make a follower fetch batches all the time, or from far away. It can still keep up."""
        self._minority = [host]
        config = self._system.config
        if self._rng.random() < 0.7:
            followers = self._others(host, LEADER)
            # Raft's followers need their leader, and a recovery needs most other replicas.
            is_dispensable = not self.can_split_votes and config.crash_model != "epoch"
            if is_dispensable and self._rng.random() < 0.4:
                yield self._for_good(self._partition([host], self._some_of(followers)))
            else:
                for origin in self._some_of(self._others(host)):
                    yield self._for_good(self._lose_batches(origin, [host]))
        # The lowest limits on bursts and on a full replica suffice only for the usual round trip.
        has_long_bursts = config.queue_bytes_max == WorkloadConfig().queue_bytes_max
        fetches_enough = config.execution_backlog_max > 2 * config.clients
        if has_long_bursts and fetches_enough:
            yield self._for_good(self._delay_messages(host, self._timeout_s / 5))

    # --- Steps ---

    def _await_progress(self, host: ReplicaId) -> Fault:
        """Wait until a host executes again or, in half of the cases, begins to fetch a snapshot."""
        executes = self._grows(host, lambda replica: replica.executor.batches)
        wait = self._wait(f"replica {host} executes again", executes)
        if self._rng.random() < 0.5:
            fetches = self._is_sent(SnapshotChunk)
            wait = self._wait(f"replica {host} catches up", lambda: executes() or fetches())
        return wait._replace(wait_max_s=3 * self._timeout_s)

    def _pause_clients(self, after_s: float) -> Fault:
        def act() -> None:
            for address in self._client_actors:
                self._system.pause(address)

        return Fault(after_s, "pause the clients", act)

    def _lose(
        self, links: Links, types: list[MessageType], length_s: float, host: ReplicaId
    ) -> Fault:
        kind = self._filter(links, types, 1.0, length_s, loses=True)
        return Fault(0.0, kind.words.format(f"host {host}"), partial(kind.begin, host))

    # --- Links ---

    @property
    def _orders_ids(self) -> bool:
        return PROTOCOLS.find(self._system.config.protocol).orders_ids

    def _links_to_replicas(self, host: ReplicaId) -> Links:
        links = set(product([NodeId("replica", host)], other_replicas(host, len(self._hosts))))
        return "from {}", lambda _: links

    def _links_from(self, senders: list[NodeId], host: ReplicaId) -> Links:
        links = set(product(senders, self._system.nodes_of(host)))
        return f"from {', '.join(map(str, senders))} to {{}}", lambda _: links

    def _draw_busy_origin(self, host: ReplicaId) -> list[NodeId]:
        """Draw the coordinator of another host. With few clients, only the first hosts have any."""
        return [NodeId("coordinator", self._rng.choice(self._others(host)[:2]))]

    def _draw_missed_links(self, host: ReplicaId) -> Links:
        """Draw the links whose messages a host misses.

        Most often it misses the batches of one origin, because the others then fill its backlog.
        """
        own = self._system.nodes_of(host)
        others = [node for other in self._others(host) for node in self._system.nodes_of(other)]
        both_ways = {*product(others, own), *product(own, others)}
        choices = [self._links_from(others, host), ("to and from {}", lambda _: both_ways)]
        if coordinators := [node for node in others if node.role == "coordinator"]:
            replicas = [node for node in others if node.role == "replica"]
            choices += self._links_from(replicas, host), self._links_from(coordinators, host)
            choices += [self._links_from(self._draw_busy_origin(host), host)] * 5
        return self._rng.choice(choices)
