"""Creates the replica of a host and the router of its clients, for one group or for several.

With several groups, a `GroupedReplica` wraps the replicas of a host. With one, the protocol's
replica is used directly. The other functions let the checks after a run treat both cases alike.
"""

from collections.abc import Callable, Mapping
from typing import cast

from actors.protocols.clients.answer_log import Rows
from actors.protocols.clients.keys import partition
from actors.protocols.clients.router import Router, RoutingType
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import (
    REPLY_PREFIX_BYTES,
    ReadBackWorkload,
    Service,
    Workload,
)
from actors.protocols.groups.group import Group, groups_on
from actors.protocols.groups.replica import GroupedReplica
from actors.protocols.groups.router import GroupRouter
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.registry import LEADER, PROTOCOLS, Records, ReplicaNode
from actors.protocols.status import log_of
from actors.protocols.types import ReplicaId
from actors.protocols.verdict.safety_check import ExecutionSummary


def create_replica(
    host: ReplicaId, config: WorkloadConfig, service: Callable[[int], Service], records: Records
) -> ReplicaNode:
    """Return the replica of a host. `service` creates the service of a group, given its number."""
    create = PROTOCOLS.find(config.protocol).replica
    if config.group_count == 1:
        return create(host, config, service(0), records)

    def create_member(group: Group, group_records: Records) -> ReplicaNode:
        member = group.hosts.index(host)
        replica = create(member, group.member_config(), service(group.number), group_records)
        hands_back_leadership = member != LEADER and config.group_leaders == "balanced"
        if hands_back_leadership and isinstance(log := log_of(replica), LeaderLog):
            log.prefer_leader(LEADER)
        return replica

    # Its `executor` only counts. To compare executors, use `replicas_by_group`.
    return cast(ReplicaNode, GroupedReplica(groups_on(host, config), create_member, records))


def replicas_by_group(replica: object) -> Mapping[int, ReplicaNode]:
    """Return the replicas that the replica of a host consists of, by the number of their group."""
    is_grouped = isinstance(replica, GroupedReplica)
    return cast(GroupedReplica, replica).replicas if is_grouped else {0: cast(ReplicaNode, replica)}


def execution_summaries(host: ReplicaId, replica: ReplicaNode) -> list[ExecutionSummary]:
    """Return what the safety check needs to know of each group on a host."""
    replicas = replicas_by_group(replica).items()
    return [ExecutionSummary.of(host, member.executor, group) for group, member in replicas]


def read_back(
    replica: ReplicaNode, of: ExecutionSummary, groups: int, workload: Workload, requests: Rows
) -> Rows:
    """Read the keys of `requests` from a replica's state after the run, to find lost writes.

    `requests` come from `Histories.to_read_back`. Return those that belong to the group of the
    summary `of`, with the replica's replies.
    """
    if not isinstance(workload, ReadBackWorkload):
        return requests
    group_of_request = partition(workload, requests["client"], requests["sequence"], groups)
    rows: Rows = requests[group_of_request == of.group]
    commands = workload.read_back().commands(rows["client"], rows["sequence"])
    replies = replicas_by_group(replica)[of.group].executor.inspect(commands)
    rows["reply"], rows["host"] = replies.prefixes(REPLY_PREFIX_BYTES), of.host
    return rows


def routing_type(config: WorkloadConfig) -> RoutingType:
    """Return the router of the client actors."""
    return Router if config.group_count == 1 else GroupRouter
