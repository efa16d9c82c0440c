"""Finds the settings that cannot be combined with consensus groups, and says what they must be.

`groups` is the number of groups, and `group_replicas` the number of hosts of each.

The user may set either to 0, which stands for `replicas`, the number of all hosts. The properties
`group_count` and `group_size` are the two settings with that 0 resolved. So the checks use these
properties, and the messages name the settings.
"""

from collections.abc import Iterator

from actors.protocols.config import CLIENTS_MAX, WorkloadConfig
from actors.protocols.execution.service import CheckedWorkload, is_keyed
from actors.services.kv_commands import Operation
from actors.services.registry import SERVICES
from actors.services.trace_file import read_trace
from actors.systems.registry import find_protocol, is_system

_NO_ORDER = "a scan would cross groups, which have no common order"


def group_conflicts(config: WorkloadConfig) -> Iterator[tuple[str, str]]:
    """Yield each setting that conflicts with `groups` or `group_replicas`, and what it must be."""
    if config.group_count > 1 and (reason := _why_only_one_group(config.protocol)):
        yield "groups", f"must be 1 with protocol = {config.protocol}, {reason}"
    group_size = config.group_size
    hosts = config.replicas
    # Each group takes consecutive hosts, and begins one host after the previous group.
    groups_min = hosts - group_size + 1
    if config.group_replicas and (group_size % 2 == 0 or not 3 <= group_size <= hosts):
        yield "group_replicas", f"must be odd, from 3 to replicas = {hosts}, or 0 for all hosts"
    elif config.group_count < groups_min:
        idle_hosts = (
            f"with group_replicas = {group_size}, some of {hosts} hosts would have no group"
        )
        yield "groups", f"must be at least {groups_min}, or 0 for one per host: {idle_hosts}"
    if config.group_count * config.clients > CLIENTS_MAX:
        per_client_cost = f"each of {config.group_count} groups keeps a record of every client"
        yield (
            "clients",
            f"must be at most {CLIENTS_MAX // config.group_count:,}, because {per_client_cost}",
        )
    if config.group_count > 1:
        yield from _workload_conflicts(config)


def _why_only_one_group(name: str) -> str:
    """Return why a protocol cannot form groups, or nothing."""
    if is_system(name):
        return "which is an external system"
    protocol = find_protocol(name)
    if not protocol.is_replicated:
        return "which has a single host"
    if not protocol.can_form_groups:
        return "whose clients do not all go to one leader"
    return ""


def _workload_conflicts(config: WorkloadConfig) -> Iterator[tuple[str, str]]:
    """Yield a conflict if requests cannot be assigned to one group each by their key."""
    if config.kv_trace:
        if (read_trace(config.kv_trace).operations == Operation.SCAN).any():
            yield "groups", f"must be 1, because kv_trace has scans: {_NO_ORDER}"
    elif config.service == "kv":
        if config.kv_reads == "scan":
            yield "groups", f"must be 1 with kv_reads = scan: {_NO_ORDER}"
    else:
        workload = SERVICES.find(config.service).workload(config)
        # Without keys, requests are spread over the groups regardless of what they access. That
        # matters only if replies are checked, because a read may then miss another group's write.
        are_replies_checked = isinstance(workload, CheckedWorkload)
        if are_replies_checked and not is_keyed(workload):
            method = "`keys(clients, sequences)`"
            yield "groups", f"must be 1 unless the workload of {config.service} defines {method}"
