"""The classes and functions for writing your own protocol or service.

This module needs neither pandas nor Ray, so your protocol also works in a browser.
"""

from actors.protocols.config import WorkloadConfig
from actors.protocols.display import Slot
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import (
    CheckedWorkload,
    ClassifiedWorkload,
    ReadableService,
    ReadableWorkload,
    Service,
    Workload,
)
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.jpaxos.routes import PassedPropose, RoutedPropose
from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.replica import BasicReplica, FixedLeaderReplica, LogReplica
from actors.protocols.messages import Accept, Message, Propose, Requests
from actors.protocols.node import EffectBuffer, Node
from actors.protocols.presentation import Paper
from actors.protocols.quorums import Grid, Majority, Quorums, bits
from actors.protocols.registry import Formula, Protocol, Records, Round, parse_options, quorums_of
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.status import Status
from actors.protocols.types import (
    Instance,
    LocalProtocolError,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    View,
)
from actors.services.null import NullWorkload
from actors.services.registry import ServiceDefinition

__all__ = [
    "NO_OP",
    "Accept",
    "BasicReplica",
    "ByteStringArray",
    "CheckedWorkload",
    "ClassifiedWorkload",
    "ClientSessions",
    "EffectBuffer",
    "Executor",
    "FixedLeaderReplica",
    "Formula",
    "Grid",
    "Instance",
    "JPaxosReplica",
    "LocalProtocolError",
    "LogReplica",
    "Majority",
    "Message",
    "Node",
    "NodeId",
    "NullWorkload",
    "Paper",
    "PassedPropose",
    "Propose",
    "Protocol",
    "Quorums",
    "ReadableService",
    "ReadableWorkload",
    "Records",
    "RemoteProtocolError",
    "ReplicaId",
    "Requests",
    "Round",
    "RoutedPropose",
    "SPaxosReplica",
    "Service",
    "ServiceDefinition",
    "Slot",
    "Status",
    "View",
    "Workload",
    "WorkloadConfig",
    "bits",
    "parse_options",
    "quorums_of",
]
