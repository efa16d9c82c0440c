"""Observes which features take effect at the same time in a checker case.

A drawn setting proves little: a limit may never be reached, or only after a replica has recovered.
So a case is cut into short intervals, and a pair counts only if both features act in the same one.
The probe knows the internals of JPaxos and S-Paxos. It does not change the case.
"""

from collections.abc import Iterator, Sequence
from copy import copy
from enum import StrEnum
from itertools import combinations

from actors.checker.scenarios import Case, set_up
from actors.protocols import messages
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.log.replica import LogReplica
from actors.protocols.messages import Message, kind_of
from actors.protocols.registry import PROTOCOLS
from actors.protocols.spaxos.messages import BatchPayload, BatchQuery
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.spaxos.steps import OrderingLayer
from actors.protocols.status import log_of
from actors.protocols.types import NodeId
from actors.simulation.network import Pair as Link
from actors.simulation.simulator import gc_disabled
from actors.simulation.system import System

INTERVALS_PER_TIMEOUT = 4
"""An interval lasts `suspect_timeout_ms` divided by this."""


class Feature(StrEnum):
    """A mechanism, limit or condition that can be in effect during a case."""

    FIVE_REPLICAS = "5+ replicas"
    GROUPS = "groups"
    HOST_DOWN = "host down"
    PERMANENT_CUT = "permanent cut"
    RECOVERY = "epoch recovery"
    REPLAY = "journal replay"
    CHECKPOINT = "checkpoint"
    ELECTION = "election"
    CATCH_UP = "catch-up"
    SNAPSHOT = "snapshot"
    CHUNKS = "chunked snapshot"
    LEASE_READ = "lease read"
    QUORUM_READ = "quorum read"
    FULL_WINDOW = "full window"
    FULL_QUEUE = "full request queue"
    WAIT = "leader waits"
    FETCH = "payload fetch"
    PAUSED_FETCH = "paused fetch"
    NEW_ORIGIN = "restarted coordinator"
    FULL_DISSEMINATION = "full dissemination window"
    FULL_PAYLOADS = "full payload backlog"
    FULL_IDS = "full id backlog"


Pair = frozenset[Feature]

_EXCLUSIVE = {
    Pair({Feature.RECOVERY, Feature.REPLAY}),
    Pair({Feature.RECOVERY, Feature.CHECKPOINT}),
    Pair({Feature.LEASE_READ, Feature.QUORUM_READ}),
}
"""These pairs need two values of one setting."""

_OF_DISSEMINATION = {
    *(Feature.FETCH, Feature.PAUSED_FETCH, Feature.NEW_ORIGIN),
    *(Feature.FULL_DISSEMINATION, Feature.FULL_PAYLOADS, Feature.FULL_IDS),
}

_OF_MESSAGE = {
    BatchQuery: Feature.FETCH,
    messages.CatchUpResponse: Feature.CATCH_UP,
    messages.SnapshotChunk: Feature.SNAPSHOT,
    messages.RecoveryQuery: Feature.RECOVERY,
}
_OF_READS = {"leader": Feature.LEASE_READ, "any_replica": Feature.QUORUM_READ}


def valid_pairs(protocol: str) -> list[Pair]:
    """Return the pairs that can take effect together in a protocol."""
    declared = PROTOCOLS.find(protocol)
    absent = {feature for reads, feature in _OF_READS.items() if reads not in declared.reads_from}
    if not declared.can_form_groups:
        absent.add(Feature.GROUPS)
    if not declared.orders_ids:
        absent |= _OF_DISSEMINATION
    pairs = map(Pair, combinations(Feature, 2))
    return [pair for pair in pairs if not pair & absent and pair not in _EXCLUSIVE]


@gc_disabled()
def observe(case: Case) -> tuple[set[Pair], list[str]]:
    """Run a case. Return the pairs that took effect, and the violations."""
    system, run = set_up(case)
    probe = _Probe(system)
    probe.begin()
    problems = run.execute()
    return {Pair(pair) for each in probe.intervals for pair in combinations(each, 2)}, problems


def _is_held_back(leader: LogReplica) -> bool:
    """Return whether flow control leaves a leader no room for another batch."""
    log = log_of(leader)
    if not log._flow_control.is_on:
        return False
    if isinstance(leader, OrderingLayer) and (proposed := leader._proposed_or_ordered):
        return sum(each.size for each in proposed.values()) >= log.batches_max
    return not log._flow_control.has_room(log._consensus.next_instance - log.executed)


def _of_backlog(replica: SPaxosReplica) -> Iterator[Feature]:
    backlog = copy(replica._dissemination.backlog)  # `_lags` changes it.
    if replica._fetcher.paused:
        yield Feature.PAUSED_FETCH
    if backlog.payloads.unexecuted_bytes > backlog.bytes_max and backlog._lags(replica._now):
        yield Feature.FULL_PAYLOADS
    if len(backlog.queue) > backlog.queue_max:
        yield Feature.FULL_IDS


class _Probe:
    """Watches all messages, and samples the state at the end of each interval."""

    def __init__(self, system: System) -> None:
        self.intervals: set[frozenset[Feature]] = set()
        self._system = system
        self._world = system.world
        self._config = system.config
        self._active: set[Feature] = set()
        self._replicas = system.replicas
        self._journals: dict[int, list[bytes]] = {}
        self._reads = 0
        self._is_repaired = False

    def begin(self) -> None:
        self._world.network.filters.append(self._on_message)
        self._end_interval()

    def _on_message(self, _: Link, message: Message, delays_s: Sequence[float]) -> Sequence[float]:
        if feature := _OF_MESSAGE.get(kind_of(message)):
            self._active.add(feature)
        match message.message if isinstance(message, messages.InGroup) else message:
            case messages.SnapshotChunk(offset=offset) if offset > 0:
                self._active.add(Feature.CHUNKS)
            case messages.Prepare() if self._world.now > 0:  # Not the first leader's.
                self._active.add(Feature.ELECTION)
            case BatchPayload(origin=origin) if origin >= self._config.replicas:
                self._active.add(Feature.NEW_ORIGIN)
        return delays_s

    def _end_interval(self) -> None:
        filters = self._world.network.filters
        if self._on_message not in filters:  # The repair removes all filters.
            filters.append(self._on_message)
            self._is_repaired = True
        self._active.update(self._of_system(), self._of_logs(), self._of_journals())
        self.intervals.add(frozenset(self._active))
        self._active.clear()
        interval_s = self._config.suspect_timeout_ms / 1e3 / INTERVALS_PER_TIMEOUT
        self._world.schedule(self._world.now + interval_s, self._end_interval)

    def _of_system(self) -> Iterator[Feature]:
        config = self._config
        if config.replicas >= 5:
            yield Feature.FIVE_REPLICAS
        if config.group_count > 1:
            yield Feature.GROUPS
        if len(self._system.replicas) < config.replicas:
            yield Feature.HOST_DOWN
        if self._is_repaired and self._world.network.cut:
            yield Feature.PERMANENT_CUT
        if (reads := int(self._system.reads.sum())) > self._reads:
            self._reads = reads
            yield _OF_READS[config.reads_from]
        for address, node in self._world.nodes.items():
            if address.role == "coordinator":
                yield from self._of_queue(node.gauges())
                if node.gauges()["unstable_batches"] >= config.dissemination_window:
                    yield Feature.FULL_DISSEMINATION
            elif isinstance(node, SPaxosReplica):
                yield from _of_backlog(node)

    def _of_logs(self) -> Iterator[Feature]:
        for host in self._system.replicas.values():
            for replica in replicas_by_group(host).values():
                log = log_of(replica)
                if log.is_recovering:
                    yield Feature.RECOVERY
                if log.is_leader:
                    yield from self._of_queue(replica.gauges())
                    if log.open_instances >= self._config.window:
                        yield Feature.FULL_WINDOW
                    if _is_held_back(replica):
                        yield Feature.WAIT

    def _of_queue(self, gauges: dict[str, float]) -> Iterator[Feature]:
        if gauges.get("pending_requests", 0) >= self._config.pending_requests_max:
            yield Feature.FULL_QUEUE

    def _of_journals(self) -> Iterator[Feature]:
        if self._config.crash_model != "full":
            return
        for host, replica in self._system.replicas.items():
            records = self._world.process(NodeId("replica", host)).disk.records
            if replica is not self._replicas[host]:
                yield Feature.REPLAY
            if records is not self._journals.get(host, records):  # A checkpoint replaces the list.
                yield Feature.CHECKPOINT
            self._replicas[host], self._journals[host] = replica, records
