"""Keeps old results and suites readable after the meaning of a setting has changed.

Every stored run and suite carries a *revision*. The functions here translate its settings into
those that describe the same run today.

Revision 1 changed the option `elections` of the Raft protocols. There are three election rules:

    rule                                                  in revision 0   today
    replicas become candidates in turn, and voters send   the default     `helped`
      a candidate the entries that it lacks
    replicas become candidates in turn, and voters        `published`     `refusing_in_turn`, which
      refuse a candidate with an older log                                only labels old results
    random timeouts, as in the Raft paper                 did not exist   `published`, the default

Revision 2 added the setting `group_leaders`. After a fault, the leadership of a group either
returns to its first host ("balanced", the default), or stays with the host that was elected
("sticky"). Before that revision, it always stayed.

Revision 3 plans the windows that a suite does not set, which had been 2. And a simulation without a
set length runs until it converges, instead of for 7.3 seconds.

Revision 4 derives defaults from other settings (`derived.py`): a modelled disk makes the log
durable, and each region has clients. Windows and lengths that are not set are measured.

Revision 5 sizes the client pool of an open loop, which had been 1,000. And the loads below a peak
get their own windows, instead of the peak's.

Revision 6 executes the requests of a group in one thread, instead of on all modelled cores. And the
dissemination batches follow `batch_bytes_max` and `batch_delay_ms`, which had left them alone.

The module also lists which settings each release had. Older results lack the later settings.
"""

import re
from collections.abc import Mapping
from typing import Any

from actors.protocols.config import GroupLeaders

REVISION = 6
"""The current revision. It grows whenever the same settings come to describe a different run."""

BALANCED_SINCE = 2
"""The first revision that has the setting `group_leaders`, with its default "balanced"."""

PLANNED_SINCE = 3
"""The first revision in which windows and lengths that are not set depend on the run."""

MEASURED_SINCE = 4
"""The first revision with derived defaults, and with windows chosen by pilot simulations."""

PER_LOAD_SINCE = 5
"""The first revision that plans client pools, and the windows of the loads below a peak."""

SEQUENTIAL_SINCE = 6
"""The first revision with sequential execution, and with batch settings for every protocol."""

ADDED_SINCE = {"group_leaders": BALANCED_SINCE, "execution_threads": SEQUENTIAL_SINCE}
"""The revision that added each of the `former_values`."""

FORMER_SOURCES = ("groups", "faults", "modelled_cores")
"""The settings that `former_values` reads."""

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
"""The settings that release 0.2.0 added. Links into its dashboard depend on this order."""

RAFT_PROTOCOLS = ("raft", "pigraft", "sraft")
FORMER_PUBLISHED = "elections=refusing_in_turn"
_HELPED = "elections=helped"
_PUBLISHED = "elections=published"

_NEWER_RAFT_MARK = "revision=1"
"""Distinguishes a Raft run's id from the ids of revision 0.

It names the revision that changed the elections. It must not follow `REVISION`, because that would
change the ids of stored runs.
"""


def former_values(settings: Mapping[Any, Any]) -> dict[str, Any]:
    """Return the values that describe a run from before these settings, given its other settings.

    The id of a run omits a setting that has the returned value, so old ids stay valid.
    """
    return {
        "group_leaders": former_leaders(settings["groups"], settings["faults"]),
        "execution_threads": settings["modelled_cores"],
    }


def former_leaders(groups: int, faults: str) -> GroupLeaders:
    """Return the value of `group_leaders` that describes a run of revision 0 or 1.

    All these runs behaved as "sticky". But the two values differ only if a run has several groups
    and a fault, so any other run gets today's default, "balanced", and equals a new run.
    """
    return "sticky" if groups != 1 and faults else "balanced"


def unless_stated(suite_text: str) -> dict[str, int]:
    """Return a default for the key `revision` of a suite file, to merge below the file's own keys.

    A suite that was stored in a result folder ends with a digest. If it states no revision, it was
    stored before revisions existed, so its default is 0. A file that a user wrote has no digest and
    gets no default here, so the current revision applies.
    """
    return {"revision": 0} if SUITE_DIGEST in suite_text else {}


def upgraded(suite: dict[str, Any]) -> dict[str, Any]:
    """Return a stored suite with the current revision, if that describes the same runs.

    Settings that the user adds later, such as a disk, then get the current defaults.
    """
    # A profile can set a disk, too, so search the values as well as the keys.
    settings = repr([suite.get(table) for table in ("base", "axes", "cases")])
    if suite.get("revision") == PLANNED_SINCE and not re.search("disk|regions", settings):
        suite = suite | {"revision": MEASURED_SINCE}
    has_own_loads = suite.get("peak") or "arrival_rate_rps" in settings
    if suite.get("revision") == MEASURED_SINCE and not has_own_loads:
        suite = suite | {"revision": PER_LOAD_SINCE}
    if suite.get("revision") == PER_LOAD_SINCE and not re.search("batch_|cores", settings):
        suite = suite | {"revision": SEQUENTIAL_SINCE}
    return suite


def with_defaults_of(revision: int, protocol: str, options: str) -> str:
    """Return `protocol_options`, with the defaults of a revision added where today's differ."""
    if revision != 0 or protocol not in RAFT_PROTOCOLS or "elections=" in options:
        return options
    return f"{_HELPED} {options}".strip()


def options_today(protocol: str, options: str, revision: int) -> str:
    """Translate the `protocol_options` of a stored run into those that describe it today."""
    options = with_defaults_of(revision, protocol, options)
    if revision == 0 and protocol in RAFT_PROTOCOLS:
        return options.replace(_PUBLISHED, FORMER_PUBLISHED)
    return options


def elects_in_turn(options: str) -> bool:
    """Return whether today's `protocol_options` of Raft replace its random timeouts by turns."""
    return _HELPED in options or FORMER_PUBLISHED in options


def identifying_options(protocol: str, options: str) -> str:
    """Return `protocol_options` as they enter the id of a run.

    Raft with `elections=helped` keeps the id that it had as the default of revision 0. All other
    runs of Raft are marked, so that they are not taken for stored runs of that revision.
    """
    if protocol not in RAFT_PROTOCOLS:
        return options
    if _HELPED in options:
        return options.replace(_HELPED, "").strip()
    return f"{options} {_NEWER_RAFT_MARK}".strip()
