"""All settings of protocols and workloads, with units, ranges and defaults.

Field names are the keys of suite files and the columns of result tables. Descriptions are shown to
users. `experiments.suite` adds the settings of a run. What other code needs to know about a setting
stands in its field, too (`actors.protocols.traits`).
"""

from math import inf
from operator import attrgetter
from typing import Annotated, Literal, Self

import msgspec
from msgspec import Meta

from actors.protocols.speeds import FULL_SPEEDS, HostSpeeds, Speeds, speeds_of_hosts
from actors.protocols.traits import Label, MethodsPhrase, MistakenFor, Needs, Trait, settings_with

AcceptTo = Literal["all", "leader"]
Clients = Literal["leader", "nearest", "key"]
CrashModel = Literal["crash_stop", "epoch", "full"]
GroupLeaders = Literal["balanced", "sticky"]
LaggingReplicas = Literal["leave_behind", "wait"]
Transport = Literal["sockets", "tcp", "ray"]
Reads = Literal["get", "scan"]
Writes = Literal["mixed", "put", "exchange", "insert", "update", "read_and_update"]
PopularKeys = Literal["adjacent", "scattered", "latest"]
ValueSizes = Literal["fixed", "uniform", "exponential"]
ReadsFrom = Literal["log", "leader", "any_replica"]
Milliseconds = float

CLIENTS_MAX = 1 << 22
CLIENT_ACTORS_MAX = 256
GROUPS_MAX = 256
WINDOW_MAX = 65_536
"""Without batching, the window must hold all requests of a round trip."""
DILATION_MAX = 1000
REQUEST_BYTES_MAX = 1 << 20
SCANNED_KEYS_MAX = 100
"""Keys that a request of the kv service scans at most, as in YCSB."""

WRITES_PER_SYNC = 16
"""A modelled disk writes for at most this multiple of `disk_sync_ms` before it syncs.

Without a limit, all requests would end up in one group, and the disks would take turns.
"""


class HostLimits(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The limits of a modelled host. A profile is a named set of them."""

    profile: Annotated[
        str,
        Label("Host profile", "profile {value}"),
        Meta(description="host limits, by name or in a file; individual settings override it"),
    ] = "none"
    egress_mbit_s: Annotated[
        float,
        Label("Uplink", "{value} uplinks"),
        Meta(ge=0, le=1e6, description="uplink bandwidth per host, in Mbit/s; 0 = no limit"),
    ] = 0.0
    ingress_mbit_s: Annotated[
        float,
        Label("Downlink", "{value} downlinks"),
        Meta(
            ge=0,
            le=1e6,
            description="downlink bandwidth per host, in Mbit/s; 0 = no limit; "
            "in a suite, uplink = the same as egress_mbit_s",
        ),
    ] = 0.0
    network_delay_ms: Annotated[
        Milliseconds,
        Label("One-way delay", "{value} delay"),
        Meta(
            ge=0,
            le=10_000,
            description="one-way latency between hosts, and to clients; 0.1 by default within "
            "simulated regions",
        ),
    ] = 0.0
    packet_header_bytes: Annotated[
        float,
        Label("Packet header size"),
        Meta(ge=0, le=1000, description="header size per packet; 66 for Ethernet, IP and TCP"),
        Trait.OVERHEAD,
        MethodsPhrase("{} bytes of headers per packet"),
        Needs.LIMITED_HOSTS,
    ] = 0.0
    overhead_bytes_per_message: Annotated[
        float,
        Label("Overhead per message"),
        Meta(ge=0, le=1e6, description="extra bytes per message between hosts"),
        Trait.OVERHEAD,
        MethodsPhrase("{} bytes per message between hosts"),
        Needs.LIMITED_HOSTS | Needs.PEERS,
    ] = 0.0
    overhead_bytes_per_client_request: Annotated[
        float,
        Label("Overhead per client request"),
        Meta(ge=0, le=1e6, description="extra bytes per client request"),
        Trait.OVERHEAD,
        MethodsPhrase("{} bytes per client request"),
        Needs.LIMITED_HOSTS,
    ] = 0.0
    overhead_bytes_per_reply: Annotated[
        float,
        Label("Overhead per reply", "+{value} per reply"),
        Meta(ge=0, le=1e6, description="extra bytes per reply, which model the reply size"),
        Trait.OVERHEAD,
        MethodsPhrase("{} bytes per reply"),
        Needs.LIMITED_HOSTS,
    ] = 0.0
    overhead_bytes_per_replicated_request: Annotated[
        float,
        Label("Overhead per replicated request"),
        Meta(ge=0, le=1e6, description="extra bytes per request sent to another host"),
        Trait.OVERHEAD,
        MethodsPhrase("{} bytes per request sent to another host"),
        Needs.LIMITED_HOSTS | Needs.PEERS,
    ] = 0.0
    ack_bytes_per_replicated_request: Annotated[
        float,
        Label("Ack size per replicated request"),
        Meta(ge=0, le=1e6, description="bytes that acknowledge a request between hosts"),
        Trait.OVERHEAD,
        MethodsPhrase("{} bytes to acknowledge a request from another host"),
        Needs.LIMITED_HOSTS | Needs.PEERS,
    ] = 0.0
    cpu_us_per_client_request: Annotated[
        float,
        Label("CPU per client request"),
        Meta(ge=0, le=1e6, description="CPU time to receive a request and to reply"),
        Trait.CPU_COST,
        MethodsPhrase("{} µs to receive a request and reply"),
    ] = 0.0
    cpu_us_per_executed_request: Annotated[
        float,
        Label("Execution time", "{value} of execution"),
        Meta(ge=0, le=1e6, description="CPU time to execute a request"),
        Trait.CPU_COST,
        MethodsPhrase("{} µs to execute a request"),
    ] = 0.0
    cpu_us_per_replicated_request: Annotated[
        float,
        Label("CPU per replicated request"),
        Meta(ge=0, le=1e6, description="CPU time to send or receive a request between hosts"),
        Trait.CPU_COST | Trait.OVERHEAD,
        MethodsPhrase("{} µs per request sent to or received from another host"),
        Needs.PEERS,
    ] = 0.0
    cpu_us_per_message: Annotated[
        float,
        Label("CPU per message"),
        Meta(ge=0, le=1e6, description="CPU time to send or receive a message between hosts"),
        Trait.CPU_COST,
        MethodsPhrase("{} µs to send or receive a message between hosts"),
        Needs.PEERS,
    ] = 0.0
    cpu_ns_per_byte: Annotated[
        float,
        Label("CPU per byte"),
        Meta(ge=0, le=1e6, description="CPU time per byte sent or received"),
        Trait.CPU_COST,
        MethodsPhrase("{} ns per byte sent or received"),
    ] = 0.0
    modelled_cores: Annotated[
        int,
        Label("Cores per host", "{value} core{s}"),
        Meta(ge=1, le=1024, description="cores per modelled host"),
        Needs.MODELLED_CPU,
        MistakenFor("cores_per_host"),
    ] = 1
    execution_threads: Annotated[
        int,
        Label("Execution threads", "{value} execution thread{s}"),
        Meta(
            ge=1,
            le=1024,
            description="threads that execute the requests of a group; more than 1 assumes that "
            "requests never conflict",
        ),
        Needs.EXECUTION_ON_CORES,
        MistakenFor("modelled_cores"),
    ] = 1
    disk: Annotated[
        str,
        Label("Disk"),
        Meta(description="named set of disk limits; individual settings override it"),
        Needs.JOURNAL,
    ] = "none"
    disk_sync_ms: Annotated[
        Milliseconds,
        Label("Sync time", "{value} syncs"),
        Meta(ge=0, le=10_000, description="latency of an fsync, excluding the time to write"),
        Needs.JOURNAL,
    ] = 0.0
    disk_mb_s: Annotated[
        float,
        Label("Disk bandwidth", "{value} disks"),
        Meta(ge=0, le=1e6, description="disk write bandwidth, in MB/s; 0 = no limit"),
        Needs.JOURNAL,
    ] = 0.0
    dilation: Annotated[
        float,
        Label("Time dilation"),
        Meta(
            ge=1,
            le=DILATION_MAX,
            description="time dilation: factor that slows a run down; results are in modelled time",
        ),
        Needs.RAY,
    ] = 1.0
    cores_per_host: Annotated[
        int,
        Label("Pinned cores per host"),
        Meta(ge=0, le=1024, description="real cores that each host is pinned to; 0 = all"),
        Needs.RAY,
        MistakenFor("modelled_cores"),
    ] = 0
    soft_quota_cores: Annotated[
        float,
        Label("Soft quota per host", "{value}-core soft quota"),
        Meta(
            ge=0,
            le=1,
            description="share of a real core that each host may use, enforced by its own actors "
            "without root; 0 = no limit; sweeps choose it if unmodelled hosts share cores",
        ),
        Needs.RAY,
    ] = 0.0

    @property
    def is_modelled(self) -> bool:
        """Whether the host has any of the `MODELLED_LIMITS`."""
        return any(_modelled_limits(self))

    @property
    def has_costs(self) -> bool:
        """Whether a link, the CPU or the disk of the host takes time."""
        return bool(
            self.egress_mbit_s or self.ingress_mbit_s or self.models_cpu or self.models_disk
        )

    @property
    def has_overheads(self) -> bool:
        """Whether any of `OVERHEADS` is modelled."""
        return any(_overheads(self))

    @property
    def models_disk(self) -> bool:
        """Whether the time of a sync is modelled."""
        return bool(self.disk_sync_ms or self.disk_mb_s)

    @property
    def sync_bytes_max(self) -> float:
        """How many bytes a sync of a modelled disk covers at most, beyond its first record."""
        return WRITES_PER_SYNC * self.disk_sync_ms * 1e3 * self.disk_mb_s if self.disk_mb_s else inf

    def write_s(self, size: float) -> float:
        """Return how long a modelled disk writes `size` bytes, without the time of a sync."""
        return size / (1e6 * self.disk_mb_s) if self.disk_mb_s else 0.0

    @property
    def models_cpu(self) -> bool:
        """Whether CPU time is modelled."""
        return any(_cpu_costs(self))

    @property
    def has_execution_threads(self) -> bool:
        """Whether execution takes time on only some cores, so that it can be the bottleneck."""
        return (
            bool(self.cpu_us_per_executed_request) and self.execution_threads < self.modelled_cores
        )

    def at_speeds(self, speeds: Speeds) -> Self:
        """Return the limits of a host with these speeds."""
        if speeds == FULL_SPEEDS:
            return self
        return msgspec.structs.replace(
            self,
            egress_mbit_s=self.egress_mbit_s * speeds.link,
            ingress_mbit_s=self.ingress_mbit_s * speeds.link,
            disk_mb_s=self.disk_mb_s * speeds.disk,
            disk_sync_ms=self.disk_sync_ms / speeds.disk,
            **{key: getattr(self, key) / speeds.cpu for key in CPU_COSTS},
        )


OVERHEADS = settings_with(Trait.OVERHEAD, HostLimits)
CPU_COSTS = settings_with(Trait.CPU_COST, HostLimits)
MODELLED_LIMITS = (
    *CPU_COSTS, "egress_mbit_s", "ingress_mbit_s", "network_delay_ms", "disk_sync_ms", "disk_mb_s",
)  # fmt: skip
"""A host is modelled if any of these settings is not 0. Otherwise, on Ray, it is real."""
_overheads, _cpu_costs = attrgetter(*OVERHEADS), attrgetter(*CPU_COSTS)
_modelled_limits = attrgetter(*MODELLED_LIMITS)


class Config(HostLimits, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The settings of one replicated system."""

    protocol: Annotated[
        str,
        Label("Protocol", "{value}"),
        Meta(description="a built-in protocol, your own, or an external system"),
    ] = "jpaxos"
    protocol_options: Annotated[
        str,
        Label("Protocol options", "{value}"),
        Meta(description="protocol-specific options, such as relay_groups=3"),
        Trait.TUNED | Trait.SHOWN | Trait.TUNING,
    ] = ""
    replicas: Annotated[
        int,
        Label("Hosts", "{value} host{s}"),
        Meta(
            ge=1,
            le=201,
            description="number of replicas n; odd, except for external systems; tolerates "
            "(n - 1) / 2 crashes, compartmentalized fewer",
        ),
        Trait.CAPACITY,
    ] = 3
    slow_hosts: Annotated[
        str,
        Label("Host speeds", "{value}"),
        Meta(
            description="hosts with a slower or faster cpu, link or disk, such as "
            "follower link 25% or leader link 400%; empty = equal hosts",
        ),
        Trait.CAPACITY,
    ] = ""
    lagging_replicas: Annotated[
        LaggingReplicas,
        Label("Lagging replicas"),
        Meta(
            description="a leader goes on without a follower that cannot keep up (leave_behind), "
            "or stays within half of execution_backlog_max batches of it (wait)"
        ),
        Needs.REPLICATION | Needs.PEERS,
    ] = "leave_behind"
    groups: Annotated[
        int,
        Label("Groups"),
        Meta(
            ge=0,
            le=GROUPS_MAX,
            description="independent logs that share the hosts and split the keys, each with its "
            "own leader; 0 = one per host",
        ),
        Trait.CAPACITY,
    ] = 1
    group_replicas: Annotated[
        int,
        Label("Replicas per group"),
        Meta(ge=0, le=201, description="replicas of each group; odd, from 3; 0 = all hosts"),
        Trait.CAPACITY,
        Needs.GROUPS,
    ] = 0
    group_leaders: Annotated[
        GroupLeaders,
        Label("Group leaders"),
        Meta(
            description="after a fault, the leadership of a group returns to its first host "
            "(balanced), or stays with the host that was elected (sticky)"
        ),
        Needs.GROUPS,
    ] = "balanced"
    clients: Annotated[
        int,
        Label("Clients", "{value} client{s}"),
        Meta(ge=1, le=CLIENTS_MAX, description="total number of clients"),
        Trait.TUNED | Trait.THROTTLE | Trait.OPEN_LOOP,
    ] = 1000
    service: Annotated[
        str,
        Label("Service"),
        Meta(description="the replicated state machine: null, kv, or your own"),
        Trait.RANDOM,
    ] = "null"
    accept_to: Annotated[
        AcceptTo,
        Label("Vote recipients"),
        Meta(description="who receives Accept (phase 2b): all replicas, or the leader"),
        Trait.CAPACITY | Trait.TUNED | Trait.SHOWN,
        Needs.REPLICATION | Needs.PEERS,
    ] = "all"
    reads_from: Annotated[
        ReadsFrom,
        Label("Reads"),
        Meta(
            description="how reads are served: through the log like writes (log), by the leader "
            "under a lease (leader), or by any replica with a quorum read (any_replica)"
        ),
    ] = "log"
    window: Annotated[
        int,
        Label("Ordering window"),
        Meta(ge=1, le=WINDOW_MAX, description="pipeline depth: undecided instances in flight"),
        Trait.TUNED | Trait.SHOWN | Trait.THROTTLE | Trait.TUNING,
        Needs.REPLICATION,
    ] = 2
    batch_bytes_max: Annotated[
        int,
        Label("Batch size", "{value} batches"),
        Meta(
            ge=1,
            le=8 << 20,
            description="maximum size of a batch; a larger request is a batch of its own",
        ),
        Trait.CAPACITY | Trait.TUNED | Trait.SHOWN | Trait.THROTTLE | Trait.TUNING,
        Needs.BATCHES,
    ] = 65_507
    batch_delay_ms: Annotated[
        Milliseconds,
        Label("Batch delay"),
        Meta(
            ge=0,
            le=10_000,
            description="maximum wait for a batch to fill; 0 = only for the window",
        ),
        Trait.TUNED | Trait.SHOWN | Trait.THROTTLE | Trait.TUNING,
        Needs.BATCHES,
    ] = 0.0
    dissemination_batch_bytes_max: Annotated[
        int,
        Label("Dissemination batch size"),
        Meta(
            ge=1,
            le=8 << 20,
            description="maximum size of a disseminated batch; batch_bytes_max by default",
        ),
        Trait.CAPACITY | Trait.TUNED | Trait.SHOWN | Trait.THROTTLE | Trait.TUNING,
        Needs.DISSEMINATION,
        MistakenFor("batch_bytes_max"),
    ] = 65_507
    dissemination_batch_delay_ms: Annotated[
        Milliseconds,
        Label("Dissemination batch delay"),
        Meta(
            ge=0,
            le=10_000,
            description="maximum wait for a disseminated batch to fill; batch_delay_ms by default",
        ),
        Trait.TUNED | Trait.SHOWN | Trait.THROTTLE | Trait.TUNING,
        Needs.DISSEMINATION,
        MistakenFor("batch_delay_ms"),
    ] = 0.0
    dissemination_window: Annotated[
        int,
        Label("Dissemination window"),
        Meta(ge=1, le=1024, description="unstable batches in flight per coordinator"),
        Trait.TUNED | Trait.SHOWN | Trait.THROTTLE | Trait.TUNING,
        Needs.DISSEMINATION,
        MistakenFor("window"),
    ] = 2
    ack_delay_ms: Annotated[
        Milliseconds,
        Label("Ack delay"),
        Meta(ge=0, le=10_000, description="maximum wait to piggyback a BatchAck"),
        Needs.DISSEMINATION,
    ] = 0.0
    heartbeat_interval_ms: Annotated[
        Milliseconds,
        Label("Heartbeat interval"),
        Meta(ge=1, le=60_000, description="interval between heartbeats (Alive)"),
        Needs.REPLICATION,
    ] = 100.0
    suspect_timeout_ms: Annotated[
        Milliseconds,
        Label("Election timeout"),
        Meta(
            ge=10,
            le=600_000,
            description="time without messages until a replica suspects the leader",
        ),
        Trait.TUNED,
        Needs.REPLICATION,
    ] = 1000.0
    retransmit_timeout_ms: Annotated[
        Milliseconds,
        Label("Retransmission timeout"),
        Meta(ge=1, le=60_000, description="minimum retransmission timeout"),
        Trait.TUNED,
        Needs.REPLICATION | Needs.PEERS,
    ] = 200.0
    catch_up_delay_ms: Annotated[
        Milliseconds,
        Label("Catch-up delay"),
        Meta(ge=1, le=60_000, description="wait before missed decisions are requested"),
        Trait.TUNED,
        Needs.REPLICATION | Needs.PEERS,
    ] = 100.0
    fetch_delay_ms: Annotated[
        Milliseconds,
        Label("Fetch delay"),
        Meta(ge=1, le=60_000, description="wait before a missing payload is requested"),
        Trait.TUNED,
        Needs.DISSEMINATION,
    ] = 100.0
    pending_requests_max: Annotated[
        int,
        Label("Pending request limit"),
        Meta(
            ge=1,
            le=1 << 22,
            description="unanswered requests that cause backpressure, until half are left",
        ),
        Trait.TUNED | Trait.THROTTLE | Trait.TUNING,
        Needs.NODES,
    ] = 65_536
    requests_per_frame_max: Annotated[
        int,
        Label("Requests per frame"),
        Meta(
            ge=0,
            le=1 << 20,
            description="requests per client frame; 0 = all that are ready; sweeps on unmodelled "
            "hosts choose 1",
        ),
        Trait.CAPACITY,
        Needs.NODES,
    ] = 0
    client_groups: Annotated[
        int,
        Label("Client pools"),
        Meta(
            ge=1,
            le=CLIENTS_MAX,
            description="client pools that modelled hosts serve independently; more pools "
            "are more accurate, but slower to simulate",
        ),
        Needs.MODELLED_HOSTS,
        MistakenFor("client_actors"),
    ] = 32
    execution_backlog_max: Annotated[
        int,
        Label("Execution backlog limit"),
        Meta(
            ge=1,
            le=1 << 20,
            description="unexecuted decided batches at which an S-Paxos leader stops proposing, "
            "and a host with several modelled cores stops reading",
        ),
        Needs.BACKLOG_LIMIT,
    ] = 128
    frame_bytes_max: Annotated[
        int,
        Label("Frame size limit"),
        Meta(ge=4 << 20, le=256 << 20, description="maximum size of a frame from a peer"),
        Trait.TUNED | Trait.TUNING,
        Needs.NODES,
    ] = 16 << 20
    queue_bytes_max: Annotated[
        int,
        Label("Send queue size"),
        Meta(
            ge=1 << 16,
            le=1 << 30,
            description="maximum send queue per peer; further frames are dropped",
        ),
        Trait.TUNED | Trait.TUNING,
        Needs.NODES,
    ] = 64 << 20
    transport: Annotated[
        Transport,
        Label("Transport"),
        Meta(
            description="how messages travel: Unix sockets within a machine and TCP between "
            "machines or under a soft quota (sockets), TCP only (tcp), or Ray actor calls (ray)"
        ),
        Needs.RAY,
    ] = "sockets"

    regions: Annotated[
        str,
        Label("Regions"),
        Meta(
            description="round-trip times between regions: aws-2020, aws-2021, some of their "
            "regions (aws-2020: oregon, tokyo), or a table of your own; empty = a single region"
        ),
    ] = ""
    jitter_ms: Annotated[
        Milliseconds,
        Label("Jitter", "{value} jitter"),
        Meta(ge=0, le=10_000, description="mean jitter of a message, exponentially distributed"),
        Trait.RANDOM,
    ] = 0.0
    loss_fraction: Annotated[
        float,
        Label("Loss", "{value} loss"),
        Meta(ge=0, le=0.9, description="fraction of messages lost and retransmitted, as by TCP"),
        Trait.RANDOM,
    ] = 0.0
    crash_model: Annotated[
        CrashModel,
        Label("Crash model"),
        Meta(
            description="what survives a crash: nothing (crash_stop), the incarnation number "
            "(epoch), or all promises and votes (full, the default with a modelled disk)"
        ),
        Trait.CAPACITY,
    ] = "crash_stop"
    retained_log_bytes_max: Annotated[
        int,
        Label("Retained log size"),
        Meta(
            ge=1,
            le=1 << 34,
            description="executed log and payloads retained for lagging replicas; replicas that "
            "lag further fetch a snapshot, whose source retains twice its size and "
            "frame_bytes_max more meanwhile",
        ),
        Trait.TUNED | Trait.TUNING,
        Needs.REPLICATION,
    ] = 64 << 20
    journal_bytes_max: Annotated[
        int,
        Label("Journal size limit"),
        Meta(
            ge=1,
            le=1 << 36,
            description="journal size at which a snapshot compacts it, unless the replica lags "
            "(crash_model full)",
        ),
        Trait.TUNED | Trait.TUNING,
        Needs.JOURNAL | Needs.NODES,
    ] = 256 << 20

    def host_speeds(self, leader: int = 0) -> HostSpeeds:
        """Return the speeds of the `slow_hosts`, given who leads when the load begins."""
        return speeds_of_hosts(self.slow_hosts, self.replicas, leader)

    def limits_of(self, host: int) -> Self:
        """Return these settings with the limits that one modelled host has."""
        return self.at_speeds(self.host_speeds().get(host, FULL_SPEEDS))

    @property
    def group_count(self) -> int:
        """The number of groups."""
        return self.groups or self.replicas

    @property
    def group_size(self) -> int:
        """The number of replicas of each group."""
        return self.group_replicas or self.replicas

    @property
    def groups_per_host(self) -> int:
        """The mean number of groups on a host, rounded up."""
        return -(-self.group_count * self.group_size // self.replicas)

    @property
    def majority(self) -> int:
        """The size of a quorum."""
        return self.replicas // 2 + 1

    @property
    def is_proposal_a_vote(self) -> bool:
        """Whether a leader of Paxos votes before it proposes. With a journal, it does not wait."""
        return self.crash_model != "full"

    @property
    def leader_sends_accept(self) -> bool:
        """Whether a leader of Paxos broadcasts its vote apart from its proposal."""
        return self.accept_to == "all" and not self.is_proposal_a_vote

    @property
    def requests_per_piece(self) -> int:
        """How many requests pass a modelled host together (`actors.host_limits.client_pieces`)."""
        return max(1, self.clients // self.client_groups) if self.is_modelled else self.clients

    @property
    def requests_per_frame(self) -> int:
        """How many requests, or replies, share a frame at most; 0 = all that are ready."""
        if not self.is_modelled:
            return self.requests_per_frame_max
        return min(self.requests_per_frame_max or self.clients, self.requests_per_piece)

    @property
    def response_bytes_max(self) -> int:
        """Approximate size of a response to a lagging replica: 64 KiB, or 5 ms at 100 Mbit/s."""
        return min(1 << 16, self.frame_bytes_max // 16)

    @property
    def fetch_batches_max(self) -> int:
        """Batches per query. It bounds the response if they are much larger than the latest one."""
        return 64

    @property
    def copy_bytes_negligible(self) -> int:
        """How much a checkpoint may always copy without being postponed: about one batch."""
        return 64 << 10

    @property
    def stability_quorum(self) -> int:
        """The number of replicas that must store a batch before it may be ordered: f + 1."""
        return (self.replicas - 1) // 2 + 1


class WorkloadConfig(Config, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A replicated system and its clients."""

    workload: Annotated[
        str,
        Label("Workload", "{value}"),
        Meta(description="named set of workload settings, or a YCSB file; settings override it"),
    ] = "none"
    client_actors: Annotated[
        int,
        Label("Client actors", "{value} client actor{s}"),
        Meta(
            ge=1,
            le=CLIENT_ACTORS_MAX,
            description="number of client actors; one per region by default",
        ),
        Trait.TUNED | Trait.SHOWN | Trait.THROTTLE,
    ] = 1
    request_bytes: Annotated[
        int,
        Label("{Item} size", "{value} {item}s"),
        Meta(
            ge=0,
            le=REQUEST_BYTES_MAX,
            description="payload size of a request; with the kv service, size of a value",
        ),
        Trait.CAPACITY,
    ] = 20
    hot_host_fraction: Annotated[
        float,
        Label("Clients on one host", "{value} of clients on one host"),
        Meta(
            ge=0,
            le=1,
            description="share of the clients that host 0 serves; they take turns, so it is also "
            "its share of the requests; 0 = even",
        ),
        Trait.CAPACITY,
        Needs.OWN_HOSTS | Needs.PEERS,
    ] = 0.0
    arrival_rate_rps: Annotated[
        float,
        Label("Offered load", "{value} offered"),
        Meta(
            ge=0,
            le=1e8,
            description="total rate of open-loop Poisson arrivals; 0 = closed-loop clients",
        ),
        Trait.RANDOM | Trait.THROTTLE,
    ] = 0.0
    arrival_tick_ms: Annotated[
        Milliseconds,
        Label("Arrival tick"),
        Meta(
            ge=0.001,
            le=1000,
            description="open-loop requests that arrive within this time are sent together; their "
            "wait counts as latency, and a longer tick is faster to simulate",
        ),
        Needs.OPEN_LOOP,
    ] = 0.05
    client_timeout_ms: Annotated[
        Milliseconds,
        Label("Client timeout"),
        Meta(
            ge=10,
            le=600_000,
            description="silence until a client tries another host; longer if replies are slow",
        ),
        Trait.TUNED,
    ] = 2000.0
    hosts_down: Annotated[
        str,
        Label("Hosts down", "{value} down"),
        Meta(
            description="host numbers (from 0, not a count) that are down before the load begins, "
            "such as 3 4; empty = none (simulator only)"
        ),
    ] = ""
    kv_keys: Annotated[
        int,
        Label("Keys", "{value} key{s}"),
        Meta(ge=1, le=1 << 32, description="distinct keys"),
        Trait.OPEN_LOOP,
        Needs.RANDOM_KEYS,
    ] = 10_000
    kv_get_fraction: Annotated[
        float,
        Label("Read fraction", "{value} reads"),
        Meta(ge=0, le=1, description="fraction of requests that are reads"),
        Trait.CAPACITY,
        Needs.RANDOM_KEYS,
    ] = 0.5
    kv_reads: Annotated[
        Reads,
        Label("Read operation", "{value} reads"),
        Meta(description="read operation: get, or scan of up to 100 keys"),
        Trait.CAPACITY,
        Needs.RANDOM_KEYS,
    ] = "get"
    kv_writes: Annotated[
        Writes,
        Label("Write operation", "{value} writes"),
        Meta(
            description="80% puts, 10% compare-and-sets and 10% deletes (mixed), "
            "or one operation on a preloaded store: exchange returns the former value, insert puts "
            "a new key, and update replaces a tenth of a value"
        ),
        Trait.CAPACITY,
        Needs.RANDOM_KEYS,
    ] = "mixed"
    kv_start: Annotated[
        Literal["empty", "filled"],
        Label("Initial store", "{value} store"),
        Meta(
            description="with mixed writes, whether the clients fill the store before the "
            "measurement; sweeps choose filled, unless that takes too long"
        ),
        Needs.RANDOM_KEYS,
    ] = "empty"
    kv_zipf_skew: Annotated[
        float,
        Label("Zipf skew", "Zipf skew {value}"),
        Meta(
            ge=0,
            le=10,
            description="skew of the Zipf distribution of keys; 0 = uniform",
        ),
        Needs.RANDOM_KEYS,
    ] = 0.0
    kv_popular_keys: Annotated[
        PopularKeys,
        Label("Popular keys"),
        Meta(
            description="hot keys under a skew: adjacent, scattered as in YCSB, or the latest "
            "inserts"
        ),
        Needs.RANDOM_KEYS | Needs.SKEW,
        MistakenFor("kv_zipf_skew"),
    ] = "adjacent"
    kv_conflict_fraction: Annotated[
        float,
        Label("Hot-key fraction", "{value} for one key"),
        Meta(ge=0, le=1, description="fraction of requests that access one hot key"),
        Needs.RANDOM_KEYS,
    ] = 0.0
    kv_value_sizes: Annotated[
        ValueSizes,
        Label("Value sizes"),
        Meta(description="distribution of value sizes, whose mean is request_bytes"),
        Needs.RANDOM_KEYS,
    ] = "fixed"
    kv_trace: Annotated[
        str,
        Label("Trace"),
        Meta(description="CSV trace to replay; empty = random requests (kv service)"),
    ] = ""
    seed: Annotated[
        int,
        Label("Seed"),
        Meta(ge=0, le=(1 << 63) - 1, description="seed of all randomness; repeat i adds i"),
    ] = 1

    @property
    def down_hosts(self) -> list[int]:
        """The numbers of the hosts in `hosts_down`."""
        return [int(host) for host in self.hosts_down.split()]

    @property
    def value_bytes_max(self) -> int:
        """Size of the largest payload of a request, or value of the kv service."""
        # The largest size as a multiple of the mean. An exponential size is -ln(1 - q) times the
        # mean, and a float q below 1 keeps that under 53 ln 2 < 37.
        factors = {"fixed": 1, "uniform": 2, "exponential": 37}
        return self.request_bytes * factors[self.kv_value_sizes]
