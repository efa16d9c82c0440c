"""What stored settings meant when they were written.

In revision 0, Raft's replicas took turns by default. With `elections=published` they also took
turns, but refused candidates with older logs. That rule no longer exists.

Up to revision 1, the leadership of a group stayed with the host that was elected after a fault.
"""

from actors.protocols.config import GroupLeaders

REVISION = 2
"""Changes when equal settings describe another run. Stored runs and suites carry it."""

BALANCED_SINCE = 2
"""The first revision with `group_leaders`."""

SUITE_DIGEST = "# digest of all lines above: "
"""Begins the last line of the suite in a result folder."""

IN_EVERY_RESULT = (
    "profile", "egress_mbit_s", "ingress_mbit_s", "network_delay_ms", "cpu_us_per_client_request",
    "cpu_us_per_executed_request", "cpu_us_per_message", "cpu_ns_per_byte", "modelled_cores",
    "dilation", "cores_per_host", "protocol", "replicas", "clients", "service", "accept_to",
    "window", "batch_bytes_max", "batch_delay_ms", "dissemination_batch_bytes_max",
    "dissemination_batch_delay_ms", "dissemination_window", "ack_delay_ms", "heartbeat_interval_ms",
    "suspect_timeout_ms", "retransmit_timeout_ms", "catch_up_delay_ms", "fetch_delay_ms",
    "pending_requests_max", "requests_per_frame_max", "execution_backlog_max", "frame_bytes_max",
    "queue_bytes_max", "transport", "crash_model", "retained_log_bytes_max", "journal_bytes_max",
    "client_actors", "request_bytes", "arrival_rate_rps", "client_timeout_ms", "kv_keys",
    "kv_get_fraction", "seed", "warmup_s", "duration_s", "cooldown_s", "placement", "host_labels",
    "client_labels", "case", "faults", "backend",
)  # fmt: skip
"""The settings that the format of results had from its beginning. This list never changes."""

ADDED_BY_FIRST_RELEASE = (
    "protocol_options", "regions", "workload", "kv_reads", "kv_writes", "kv_zipf_skew",
    "kv_conflict_fraction", "kv_value_sizes", "kv_trace", "jitter_ms", "loss_fraction",
    "reads_from",
)  # fmt: skip
"""The further settings of release 0.1.0. This list never changes either."""

ADDED_BY_SECOND_RELEASE = (
    "kv_popular_keys", "own_files", "run_length", "client_groups", "disk", "disk_sync_ms",
    "disk_mb_s", "tuned", "peak_role", "packet_header_bytes", "overhead_bytes_per_message",
    "overhead_bytes_per_client_request", "overhead_bytes_per_reply",
    "overhead_bytes_per_replicated_request", "ack_bytes_per_replicated_request",
    "cpu_us_per_replicated_request", "groups", "group_replicas",
)  # fmt: skip
"""The settings that release 0.2.0 added, in the order on which its links to points depend."""

RAFT_PROTOCOLS = ("raft", "pigraft", "sraft")
FORMER_PUBLISHED = "elections=refusing_in_turn"
_HELPED = "elections=helped"
_PUBLISHED = "elections=published"


def former_leaders(groups: int, faults: str) -> GroupLeaders:
    """Return the `group_leaders` of a run up to revision 1. Ids and links omit this value."""
    return "sticky" if groups != 1 and faults else "balanced"


def unless_stated(suite_text: str) -> dict[str, int]:
    """Return the `revision` of a suite file that has none: 0 if it comes from a result folder."""
    return {"revision": 0} if SUITE_DIGEST in suite_text else {}


def with_defaults_of(revision: int, protocol: str, options: str) -> str:
    """Return `protocol_options`, with the defaults of a revision added where today's differ."""
    if revision != 0 or protocol not in RAFT_PROTOCOLS or "elections=" in options:
        return options
    return f"{_HELPED} {options}".strip()


def options_today(protocol: str, options: str, revision: int) -> str:
    """Return the `protocol_options` that describe today a run of a revision."""
    options = with_defaults_of(revision, protocol, options)
    if revision == 0 and protocol in RAFT_PROTOCOLS:
        return options.replace(_PUBLISHED, FORMER_PUBLISHED)
    return options


def identifying_options(protocol: str, options: str) -> str:
    """Return `protocol_options` as they enter the id of a run.

    Raft with `elections=helped` keeps the id that it had as the default of revision 0. All other
    runs of Raft are marked, so that they are not taken for stored runs of that revision.
    """
    if protocol not in RAFT_PROTOCOLS:
        return options
    if _HELPED in options:
        return options.replace(_HELPED, "").strip()
    return f"{options} revision=1".strip()
