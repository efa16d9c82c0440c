"""All settings of protocols and workloads, with units, ranges and defaults.

Field names are the keys of suite files and the columns of result tables. Descriptions are shown to
users. `experiments.suite` adds the settings of a run.
"""

from math import inf
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

AcceptTo = Literal["all", "leader"]
CrashModel = Literal["crash_stop", "epoch", "full"]
Transport = Literal["sockets", "tcp", "ray"]
Reads = Literal["get", "scan"]
Writes = Literal["mixed", "put", "exchange", "insert", "update", "read_and_update"]
PopularKeys = Literal["adjacent", "scattered", "latest"]
ValueSizes = Literal["fixed", "uniform", "exponential"]
ReadsFrom = Literal["log", "leader", "any_replica"]
Milliseconds = float

CLIENTS_MAX = 1 << 22
CLIENT_ACTORS_MAX = 256
WINDOW_MAX = 1024
DILATION_MAX = 1000
REQUEST_BYTES_MAX = 1 << 20
SCANNED_KEYS_MAX = 100
"""Keys that a request of the kv service scans at most, as in YCSB."""

WRITES_PER_SYNC = 16
"""A modelled disk writes for at most so many times `disk_sync_ms` before it syncs.

Without a limit, all requests would end up in one group, and the disks would take turns.
"""


class HostLimits(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The limits of a modelled host. A profile is a named set of them."""

    profile: Annotated[
        str, Meta(description="named set of host limits; the settings below override it")
    ] = "none"
    egress_mbit_s: Annotated[
        float, Meta(ge=0, le=1e6, description="what a host can send, in Mbit/s; 0 = no limit")
    ] = 0.0
    ingress_mbit_s: Annotated[
        float, Meta(ge=0, le=1e6, description="what a host can receive, in Mbit/s; 0 = no limit")
    ] = 0.0
    network_delay_ms: Annotated[
        Milliseconds,
        Meta(ge=0, le=10_000, description="one-way latency between hosts, and to clients"),
    ] = 0.0
    cpu_us_per_client_request: Annotated[
        float, Meta(ge=0, le=1e6, description="CPU time to receive a request and to reply")
    ] = 0.0
    cpu_us_per_executed_request: Annotated[
        float, Meta(ge=0, le=1e6, description="CPU time to execute a request")
    ] = 0.0
    cpu_us_per_message: Annotated[
        float,
        Meta(ge=0, le=1e6, description="CPU time to send, or to receive, a host's message"),
    ] = 0.0
    cpu_ns_per_byte: Annotated[
        float, Meta(ge=0, le=1e6, description="CPU time for a byte sent or received")
    ] = 0.0
    modelled_cores: Annotated[int, Meta(ge=1, le=1024, description="cores of a modelled host")] = 1
    disk: Annotated[
        str, Meta(description="named set of limits of the disk; the settings below override it")
    ] = "none"
    disk_sync_ms: Annotated[
        Milliseconds,
        Meta(ge=0, le=10_000, description="time of a sync, apart from its bytes"),
    ] = 0.0
    disk_mb_s: Annotated[
        float, Meta(ge=0, le=1e6, description="what a disk can write, in MB/s; 0 = no limit")
    ] = 0.0
    dilation: Annotated[
        float,
        Meta(
            ge=1,
            le=DILATION_MAX,
            description="factor by which a run is slowed down; all results are in modelled time",
        ),
    ] = 1.0
    cores_per_host: Annotated[
        int,
        Meta(ge=0, le=1024, description="cores that each host is pinned to; 0 = all"),
    ] = 0

    @property
    def is_limited(self) -> bool:
        """Whether the host has any limit."""
        return any(
            (
                self.egress_mbit_s,
                self.ingress_mbit_s,
                self.network_delay_ms,
                self.models_cpu,
                self.models_disk,
            )
        )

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
        return any(
            (
                self.cpu_us_per_client_request,
                self.cpu_us_per_executed_request,
                self.cpu_us_per_message,
                self.cpu_ns_per_byte,
            )
        )


class Config(HostLimits, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The settings of one replicated system."""

    protocol: Annotated[str, Meta(description="protocol that orders the requests")] = "jpaxos"
    protocol_options: Annotated[
        str,
        Meta(description="settings that only this protocol has, such as relay_groups=3"),
    ] = ""
    replicas: Annotated[int, Meta(ge=1, le=201, description="number of replicas n; odd")] = 3
    clients: Annotated[
        int,
        Meta(ge=1, le=CLIENTS_MAX, description="total number of clients"),
    ] = 1000
    service: Annotated[str, Meta(description="the replicated service")] = "null"
    accept_to: Annotated[
        AcceptTo, Meta(description="receivers of Accept: all replicas, or the leader")
    ] = "all"
    reads_from: Annotated[
        ReadsFrom,
        Meta(
            description="who answers reads: all replicas order them like other requests (log), the "
            "leader alone by a lease, or any replica once it has caught up with a quorum"
        ),
    ] = "log"
    window: Annotated[
        int, Meta(ge=1, le=WINDOW_MAX, description="undecided instances open at the same time")
    ] = 2
    batch_bytes_max: Annotated[
        int, Meta(ge=1, le=8 << 20, description="largest proposed value")
    ] = 65_507
    batch_delay_ms: Annotated[
        Milliseconds,
        Meta(
            ge=0,
            le=10_000,
            description="longest wait for a fuller batch (not S-Paxos)",
        ),
    ] = 0.0
    dissemination_batch_bytes_max: Annotated[
        int, Meta(ge=1, le=8 << 20, description="largest disseminated batch (S-Paxos)")
    ] = 65_507
    dissemination_batch_delay_ms: Annotated[
        Milliseconds,
        Meta(ge=0, le=10_000, description="longest wait for a fuller disseminated batch (S-Paxos)"),
    ] = 0.0
    dissemination_window: Annotated[
        int, Meta(ge=1, le=1024, description="unstable batches open per coordinator (S-Paxos)")
    ] = 2
    ack_delay_ms: Annotated[
        Milliseconds,
        Meta(
            ge=0, le=10_000, description="longest wait of a BatchAck for another message (S-Paxos)"
        ),
    ] = 0.0
    heartbeat_interval_ms: Annotated[
        Milliseconds, Meta(ge=1, le=60_000, description="time between two Alive messages")
    ] = 100.0
    suspect_timeout_ms: Annotated[
        Milliseconds,
        Meta(ge=10, le=600_000, description="silence after which a leader is suspected"),
    ] = 1000.0
    retransmit_timeout_ms: Annotated[
        Milliseconds, Meta(ge=1, le=60_000, description="shortest time before a message is resent")
    ] = 200.0
    catch_up_delay_ms: Annotated[
        Milliseconds,
        Meta(ge=1, le=60_000, description="wait before missed decisions are requested"),
    ] = 100.0
    fetch_delay_ms: Annotated[
        Milliseconds,
        Meta(ge=1, le=60_000, description="wait before a missing payload is requested (S-Paxos)"),
    ] = 100.0
    pending_requests_max: Annotated[
        int,
        Meta(
            ge=1,
            le=1 << 22,
            description="unanswered requests at which a host stops reading from clients",
        ),
    ] = 65_536
    requests_per_frame_max: Annotated[
        int,
        Meta(
            ge=0, le=1 << 20, description="requests that may share a frame; 0 = all that are ready"
        ),
    ] = 0
    client_groups: Annotated[
        int,
        Meta(
            ge=1,
            le=CLIENTS_MAX,
            description="independent groups in which clients pass hosts with limits; more groups "
            "are more exact, and slower to simulate",
        ),
    ] = 32
    execution_backlog_max: Annotated[
        int,
        Meta(
            ge=1,
            le=1 << 20,
            description="decided batches waiting for execution at which proposing stops (S-Paxos)",
        ),
    ] = 128
    frame_bytes_max: Annotated[
        int, Meta(ge=4 << 20, le=256 << 20, description="largest frame accepted from a peer")
    ] = 16 << 20
    queue_bytes_max: Annotated[
        int,
        Meta(
            ge=1 << 16,
            le=1 << 30,
            description="bytes queued for one peer beyond which frames are dropped",
        ),
    ] = 64 << 20
    transport: Annotated[
        Transport,
        Meta(
            description="carrier of messages: Unix sockets on a machine and TCP between machines "
            "(sockets), TCP alone, or Ray actor calls"
        ),
    ] = "sockets"

    regions: Annotated[
        str,
        Meta(
            description="round trips between the regions of hosts and client actors: aws-2020, "
            "aws-2021, or a table of your own; empty = all in one region"
        ),
    ] = ""
    jitter_ms: Annotated[
        Milliseconds,
        Meta(ge=0, le=10_000, description="mean additional delay of a message, exponential"),
    ] = 0.0
    loss_fraction: Annotated[
        float,
        Meta(ge=0, le=0.9, description="share of messages that are lost and sent again, as by TCP"),
    ] = 0.0
    crash_model: Annotated[
        CrashModel,
        Meta(
            description="what survives a crash: nothing (crash_stop), the incarnation number "
            "(epoch), or all promises and votes (full)"
        ),
    ] = "crash_stop"
    retained_log_bytes_max: Annotated[
        int,
        Meta(
            ge=1,
            le=1 << 34,
            description="executed log, and executed payloads, kept for lagging replicas; "
            "beyond that they fetch a snapshot",
        ),
    ] = 64 << 20
    journal_bytes_max: Annotated[
        int,
        Meta(
            ge=1,
            le=1 << 36,
            description="journal size at which a snapshot replaces it (full)",
        ),
    ] = 256 << 20

    @property
    def majority(self) -> int:
        """The size of a quorum."""
        return self.replicas // 2 + 1

    @property
    def requests_per_piece(self) -> int:
        """How many requests pass a modelled host together (`actors.host_limits.client_pieces`)."""
        return max(1, self.clients // self.client_groups) if self.is_limited else self.clients

    @property
    def requests_per_frame(self) -> int:
        """How many requests, or replies, share a frame at most; 0 = all that are ready."""
        if not self.is_limited:
            return self.requests_per_frame_max
        return min(self.requests_per_frame_max or self.clients, self.requests_per_piece)

    @property
    def response_bytes_max(self) -> int:
        """Approximate size of a response to a lagging replica: 256 KiB, or 21 ms at 100 Mbit/s."""
        return min(1 << 18, self.frame_bytes_max // 16)

    @property
    def stability_quorum(self) -> int:
        """The number of replicas that must store a batch before it may be ordered: f + 1."""
        return (self.replicas - 1) // 2 + 1


class WorkloadConfig(Config, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A replicated system and its clients."""

    workload: Annotated[
        str, Meta(description="named set of workload settings; settings of your own override it")
    ] = "none"
    client_actors: Annotated[
        int, Meta(ge=1, le=CLIENT_ACTORS_MAX, description="number of client actors")
    ] = 1
    request_bytes: Annotated[
        int, Meta(ge=0, le=REQUEST_BYTES_MAX, description="payload of a request")
    ] = 20
    arrival_rate_rps: Annotated[
        float,
        Meta(
            ge=0,
            le=1e8,
            description="total arrival rate of open-loop requests; 0 = closed loop",
        ),
    ] = 0.0
    client_timeout_ms: Annotated[
        Milliseconds,
        Meta(ge=10, le=600_000, description="silence after which a client tries another host"),
    ] = 2000.0
    kv_keys: Annotated[int, Meta(ge=1, le=1 << 32, description="distinct keys (kv service)")] = (
        10_000
    )
    kv_get_fraction: Annotated[
        float, Meta(ge=0, le=1, description="share of requests that are gets (kv service)")
    ] = 0.5
    kv_reads: Annotated[
        Reads, Meta(description="operation in place of gets: scans of up to 100 keys (kv service)")
    ] = "get"
    kv_writes: Annotated[
        Writes,
        Meta(
            description="all other requests: puts, compare-and-sets and deletes on an empty store "
            "(mixed), or one operation on a store that the first requests fill (kv service)"
        ),
    ] = "mixed"
    kv_zipf_skew: Annotated[
        float,
        Meta(
            ge=0,
            le=10,
            description="skew of the Zipf distribution of keys; 0 = uniform (kv service)",
        ),
    ] = 0.0
    kv_popular_keys: Annotated[
        PopularKeys,
        Meta(
            description="keys that a skew makes popular: neighbours, scattered ones as in YCSB, "
            "or the latest inserts (kv service)"
        ),
    ] = "adjacent"
    kv_conflict_fraction: Annotated[
        float,
        Meta(ge=0, le=1, description="share of requests that all use the same key (kv service)"),
    ] = 0.0
    kv_value_sizes: Annotated[
        ValueSizes,
        Meta(description="distribution of value sizes, whose mean is request_bytes (kv service)"),
    ] = "fixed"
    kv_trace: Annotated[
        str, Meta(description="CSV file of requests to replay; empty = random ones (kv service)")
    ] = ""
    seed: Annotated[int, Meta(ge=0, le=(1 << 63) - 1, description="seed of all randomness")] = 1

    @property
    def value_bytes_max(self) -> int:
        """Size of the largest payload of a request, or value of the kv service."""
        return (
            self.request_bytes * {"fixed": 1, "uniform": 2, "exponential": 37}[self.kv_value_sizes]
        )
