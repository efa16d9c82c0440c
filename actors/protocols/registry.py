"""Finds protocols by name. All other code treats them alike.

A protocol is a file that defines a `PROTOCOL`, in this package or in the current folder.
docs/guides/extend.md has an example. `Protocol` is the type of that declaration, and `PROTOCOLS`
finds and checks the declarations.

A protocol may also declare a *cost model*: a function that lists the messages of one `Round`, from
which the highest possible throughput is computed without a run. `order` helps to write one.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, get_args
from typing import Protocol as TypingProtocol

import msgspec

import actors.protocols
from actors.plugins.extensions import Extensions
from actors.protocols.config import AcceptTo, Clients, Config, CrashModel, ReadsFrom, WorkloadConfig
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.messages import GROUP_MESSAGES, SHARED_MESSAGES, Accept, Message, Propose
from actors.protocols.node import Node
from actors.protocols.presentation import Paper, format_validation_error, presentation_of
from actors.protocols.quorums import Majority, Quorums
from actors.protocols.status import Status, log_of
from actors.protocols.types import ReplicaId, Role, View

Records = Sequence[bytes]
"""What a node wrote to its journal before it crashed. There are no records at its first start."""


class ReplicaNode(Node, TypingProtocol):
    """The replica of any protocol. It needs neither a leader nor a log.

    It may also define `suspect_leader(now)`, which the fault `suspect` calls.
    """

    executor: Executor

    def status(self) -> Status:
        """Return who leads, and how far this replica is. Others call `status_of`."""


LEADER: ReplicaId = 0
"""The first leader of a run, and the leader in cost models."""

NUMBER = 100_000
"""A typical view, instance or sequence in cost models. msgpack writes it in 5 bytes."""


class Round(TypingProtocol):
    """The messages of one round of full batches, used to compute host capacity.

    A protocol sends only the required messages, without heartbeats or retransmissions.
    """

    def batch(self, bytes_max: int) -> bytes:
        """Return a batch with as many requests as fit, at least one."""

    def serve(self, host: ReplicaId, batch: bytes, replier: ReplicaId | None = None) -> None:
        """Send the requests of a batch from clients to a host. It replies, or `replier` does."""

    def execute(self, batch: bytes) -> None:
        """Execute a batch on every host."""

    def send(self, sender: ReplicaId, message: Message, receiver: ReplicaId | None = None) -> None:
        """Send a message from a host to another, or to all others."""


def order(round_: Round, config: WorkloadConfig, value: bytes) -> None:
    """Order one instance. If only the leader gets votes, its next Propose informs the others."""
    round_.send(LEADER, Propose(0, NUMBER, value, NUMBER))
    for follower in range(1, config.replicas):
        round_.send(follower, Accept(0, NUMBER), None if config.accept_to == "all" else LEADER)
    if config.leader_sends_accept:
        round_.send(LEADER, Accept(0, NUMBER))


class Formula(NamedTuple):
    """How many messages a request should take with n replicas, if nothing is batched.

    `paxoscope messages` compares the formula with the messages that it counts.

    Example:
        >>> from paxoscope.protocol import Formula
        >>> Formula("n + 2", lambda n: n + 2).value(5)
        7
    """

    text: str
    """The formula as it is printed, such as "n + 2"."""
    value: Callable[[int], int]
    """Returns the number of messages, given the number of replicas."""


class NoOptions(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The options of a protocol that has none."""


class Protocol(NamedTuple):
    """The declaration of a protocol: how to create its nodes, and what it supports.

    A protocol file defines one as `PROTOCOL`. Only `name`, `description` and `replica` are
    required, and `messages` if the protocol defines its own messages.

    Nodes are created with the journal records of their previous incarnations. If hosts have
    coordinators, the coordinators receive client requests.

    The fields `clients`, `specification` and `disseminates` are None by default. To read them, use
    `clients_go_to`, `specification_of` and `orders_ids`, which derive a missing value.

    Example:
        >>> from paxoscope.protocol import JPaxosReplica, Protocol
        >>> PROTOCOL = Protocol("mine", "JPaxos under another name", JPaxosReplica)
        >>> PROTOCOL.clients_go_to
        'leader'
    """

    name: str
    """The value of the setting `protocol`."""
    description: str
    """A one-line description for users."""
    replica: Callable[[ReplicaId, WorkloadConfig, Service, Records], ReplicaNode]
    """Creates a replica from its number, the settings, the service and its journal records."""
    coordinator: Callable[[ReplicaId, WorkloadConfig, Records], Node] | None = None
    """Creates the coordinator of a host, if a second process serves its clients, as in S-Paxos."""
    messages: tuple[type[Message], ...] = ()
    """The protocol's own messages, in addition to the messages that all protocols share."""
    is_replicated: bool = True
    """Whether it has several hosts and tolerates crashes, so that faults can be tested."""
    batches_requests: bool = True
    """Whether an instance can hold several requests."""
    crash_models: tuple[CrashModel, ...] = get_args(CrashModel)
    """The values of the setting `crash_model` that the protocol supports. By default, all."""
    quorums: Callable[[int], Quorums] = Majority
    """Returns the quorums for a number of replicas. The replicas and the checker both use them."""
    cost: Callable[[Round, WorkloadConfig], None] | None = None
    """Describes the messages of one `Round`. Without it, `capacity_rps` is not computed."""
    formulas: Mapping[AcceptTo, Formula] = {}
    """The expected messages per request, for each value of the setting `accept_to`."""
    reads_from: tuple[ReadsFrom, ...] = ("log",)
    """The values of the setting `reads_from` that the protocol supports.

    "leader" reads under a lease, which requires that only the leader replies to clients.
    """
    options: type[msgspec.Struct] = NoOptions
    """Settings that only this protocol has. See `parse_options`."""
    checked_options: Sequence[str] = ("",)
    """Values of `protocol_options` that `paxoscope check` uses in turn."""
    tuned_options: Sequence[str] = ()
    """Values of `protocol_options` that `--peak` tries in addition to the default."""
    label: str = ""
    """The display name, such as "S-Paxos". By default, `name`."""
    colour: str = ""
    """The colour in figures, such as "#D55E00". Choose one that shows on white and on black."""
    paper: Paper | None = None
    """The publication that `paxoscope paper` cites for it."""
    combines: tuple[str, ...] = ()
    """The protocols that it combines. Their papers are cited, too."""
    offloading: str = ""
    """How the protocol offloads its leader, such as "relays"."""
    baseline: str = ""
    """The protocol that this one offloads, such as "jpaxos". For built-in protocols only."""
    rank: float = math.inf
    """The place in the palette and in menus, by default the last. For built-in protocols only."""
    comparisons: tuple[tuple[str, ...], ...] = ()
    """The sets of protocols that the playground shows side by side. For built-in protocols only.

    By default, the playground shows this protocol beside JPaxos.
    """
    name_view: Callable[[Config, View], str] = lambda _, view: f"view {view}"
    """Returns what users call a view, such as "term 2"."""
    clients: Clients | None = None
    """Where clients send their requests: to the leader, to the nearest host, or by key."""
    specification: str | None = None
    """The rules for each step of a replica, such as "paxos" or "raft", which the checker applies.

    With "none" it checks only what replicas execute and what clients see.
    """
    disseminates: bool | None = None
    """Whether hosts disseminate batches and the log orders their ids, as in S-Paxos."""
    syncs: int = 1
    """Sequential log syncs that a lone request waits for with `crash_model = "full"`."""
    round_trips: int = 1
    """How many sequential quorum round trips the log takes to order a batch.

    Client, dissemination and relay round trips do not count.
    """
    relays: Callable[[Config], int] = lambda _: 0
    """Returns how many relays get each proposal from the leader. Any relay adds a round trip."""
    is_advised: bool = False
    """Whether `paxoscope advise` compares it with one leader. For built-in protocols only."""
    ignores: tuple[str, ...] = ()
    """Settings that it does not read, unlike similar protocols. For built-in protocols only."""

    @property
    def syncs_of_a_request(self) -> int:
        """The `syncs` of the log, and one for a batch that is disseminated before it is ordered."""
        return self.syncs + 1 if self.orders_ids else self.syncs

    @property
    def clients_go_to(self) -> Clients:
        """Where clients send their requests: the value of `clients`, if it is set.

        Otherwise they go to the leader, or to the nearest host if hosts have coordinators.
        """
        return self.clients or ("nearest" if self.coordinator else "leader")

    @property
    def orders_ids(self) -> bool:
        """Whether the log orders batch ids: the value of `disseminates`, if it is set.

        Otherwise this is true if the replicas store payloads as S-Paxos replicas do.
        """
        if self.disseminates is None:
            return hasattr(self.replica, "has_payload")
        return self.disseminates

    def specification_of(self, replica: ReplicaNode) -> str:
        """Return `specification`. By default, the specification of the replica's log, if any."""
        log = log_of(replica)
        return self.specification or ("none" if log is None else log.specification)

    @property
    def can_form_groups(self) -> bool:
        """Whether the setting `groups` applies: clients go to its leader, which has followers."""
        return self.is_replicated and self.clients_go_to == "leader" and not self.coordinator

    @property
    def strongest_crash_model(self) -> CrashModel:
        """The entry of `crash_models` under which a restarted host retains the most state."""
        return max(self.crash_models, key=get_args(CrashModel).index)

    @property
    def client_facing_role(self) -> Role:
        """Role of the nodes that receive requests."""
        return "coordinator" if self.coordinator else "replica"


def parse_options[Options: msgspec.Struct](text: str, options: type[Options]) -> Options:
    """Return a protocol's own options, parsed from the setting `protocol_options`.

    Args:
        text: Pairs of the form `name=value`, separated by spaces.
        options: A `msgspec.Struct` with a field for each option.

    Raises:
        ValueError: An option is unknown, is given twice, or has an invalid value.

    Example:
        >>> import msgspec
        >>> from paxoscope.protocol import parse_options
        >>> class Options(msgspec.Struct):
        ...     fan_out: int = 2
        >>> parse_options("fan_out=3", Options)
        Options(fan_out=3)
    """
    given: dict[str, str] = {}
    for pair in text.split():
        name, _, value = pair.partition("=")
        if name not in options.__struct_fields__:
            known = ", ".join(options.__struct_fields__) or "none"
            raise ValueError(f"{name} is not an option of this protocol; its options are: {known}")
        if name in given:
            raise ValueError(f"{name} is given twice")
        given[name] = value
    try:
        return msgspec.convert(given, options, strict=False)
    except msgspec.ValidationError as error:
        raise ValueError(format_validation_error(error)) from error


def select_options(text: str, options: type[msgspec.Struct]) -> str:
    """Return the part of `protocol_options` that concerns one part of a combined protocol."""
    known = options.__struct_fields__
    return " ".join(pair for pair in text.split() if pair.partition("=")[0] in known)


def _check(protocol: Protocol) -> None:
    """Raise ValueError if the declaration of a protocol is invalid."""
    presentation_of(protocol)
    if protocol.clients not in (None, *get_args(Clients)):
        raise ValueError(f"clients = {protocol.clients!r}: must be one of {get_args(Clients)}")
    models = get_args(CrashModel)
    if not protocol.crash_models or any(model not in models for model in protocol.crash_models):
        raise ValueError(f"crash_models = {protocol.crash_models!r}: must be a subset of {models}")
    for field in ("round_trips", "syncs"):
        count = getattr(protocol, field)
        if not isinstance(count, int) or count < 0:
            raise ValueError(f"{field} = {count!r}: must be a whole number, at least 0")
    assert protocol.quorums(3).crashes_tolerated >= 0
    tags = {message.__struct_config__.tag for message in (*SHARED_MESSAGES, *GROUP_MESSAGES)}
    for message in [kind for kind in protocol.messages if kind not in SHARED_MESSAGES]:
        tag = message.__struct_config__.tag
        if tag is None or tag in tags:
            raise ValueError(f"{message.__name__} needs a unique tag of 90 or higher")
        tags.add(tag)


PROTOCOLS = Extensions(Protocol, actors.protocols, "PROTOCOL", _check)


def quorums_of(config: Config) -> Quorums:
    """Return the quorums that the protocol of a run declares.

    Args:
        config: The settings of the run. With several groups, the quorums apply to a single group.

    Example:
        >>> from paxoscope.protocol import WorkloadConfig, quorums_of
        >>> quorums_of(WorkloadConfig(protocol="jpaxos", replicas=5)).crashes_tolerated
        2
    """
    protocol = protocol_of(config)
    quorums = (protocol.quorums if protocol else Majority)(config.group_size)
    # Some quorum systems, such as grids, arrange their members by the regions of the hosts.
    in_regions: Callable[[Config], Quorums] | None = getattr(quorums, "in_regions", None)
    spans_all_hosts = config.group_size == config.replicas  # Smaller groups have their own regions.
    return in_regions(config) if config.regions and in_regions and spans_all_hosts else quorums


def protocol_of(config: Config) -> Protocol | None:
    """Return the protocol of a run without importing anything. None if nobody has found it yet."""
    return PROTOCOLS.known().get(config.protocol)


def replicated_protocols() -> list[str]:
    """Return the names of the protocols that tolerate crashes."""
    return [name for name, protocol in PROTOCOLS.built_in().items() if protocol.is_replicated]
