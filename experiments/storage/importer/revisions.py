"""What the settings of a stored run or suite meant in the release that stored it.

Up to release 1.2, each change of a default began a `Revision`. Later folders state their defaults
in their record, so the list is closed.

Revision 1 changed the option `elections` of the Raft protocols. There are three election rules:

    rule                                                  in revision 0   today
    replicas become candidates in turn, and voters send   the default     `helped`
      a candidate the entries that it lacks
    replicas become candidates in turn, and voters        `published`     `refusing_in_turn`, which
      refuse a candidate with an older log                                only labels old results
    random timeouts, as in the Raft paper                 did not exist   `published`, the default
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from actors.protocols.config import GroupLeaders
from experiments.schema.tables import REVISION
from experiments.suite.derived import DERIVED


class Revision(NamedTuple):
    """How a suite fills in the settings that it leaves open. The field defaults are 1.2's."""

    number: int
    lacked: tuple[str, ...] = ()
    """The settings that did not exist yet, and get their `former_values`."""
    derived: tuple[str, ...] = DERIVED
    """The settings whose default follows from other settings."""
    planned: tuple[str, ...] = ("window", "dissemination_window", "clients")
    """The settings that the planner chooses. Without any, it does not choose run lengths either."""
    prices_at_light_load: bool = True
    """Whether `load = "auto"` compares latency at light load, instead of near half the peak."""
    awaits_p99: bool = True
    """Whether a run without a fixed length also waits for a narrow p99 interval."""
    has_random_elections: bool = True
    """Whether Raft can use random timeouts."""

    def elects_in_turn(self, protocol: str) -> bool:
        """Return whether a protocol is a Raft that had no random election timeouts yet."""
        return protocol in RAFT_PROTOCOLS and not self.has_random_elections

    def options_today(self, protocol: str, options: str) -> str:
        """Translate stored `protocol_options` into those that describe the same run today."""
        if not self.elects_in_turn(protocol):
            return options
        if "elections=" not in options:
            return f"elections=helped {options}".strip()
        return options.replace("elections=published", "elections=refusing_in_turn")


# Each revision states how it differs from its successor.
_R8 = Revision(REVISION)
_R7 = _R8._replace(number=7, prices_at_light_load=False)
_R5 = _R7._replace(
    number=5,
    lacked=("execution_threads",),
    derived=("crash_model", "client_actors", "network_delay_ms"),
)
_R4 = _R5._replace(number=4, planned=("window", "dissemination_window"))
_R3 = _R4._replace(number=3, derived=(), awaits_p99=False)
_R2 = _R3._replace(number=2, planned=())
_R1 = _R2._replace(number=1, lacked=(*_R2.lacked, "group_leaders"))
_R0 = _R1._replace(number=0, has_random_elections=False)
REVISIONS = (_R0, _R1, _R2, _R3, _R4, _R5, _R7, _R8)

BEFORE_ADDED: Mapping[str, Any] = {
    # Release 0.1.0.
    "protocol_options": "", "regions": "", "workload": "none", "kv_reads": "get",
    "kv_writes": "mixed", "kv_zipf_skew": 0.0, "kv_conflict_fraction": 0.0, "kv_trace": "",
    "kv_value_sizes": "fixed", "jitter_ms": 0.0, "loss_fraction": 0.0, "reads_from": "log",
    # Later releases. `point_ids` depends on this order, so append new settings.
    "kv_popular_keys": "adjacent", "own_files": "", "run_length": "fixed", "client_groups": 32,
    "disk": "none", "disk_sync_ms": 0.0, "disk_mb_s": 0.0, "tuned": "", "peak_role": "",
    "packet_header_bytes": 0.0, "overhead_bytes_per_message": 0.0,
    "overhead_bytes_per_client_request": 0.0, "overhead_bytes_per_reply": 0.0,
    "overhead_bytes_per_replicated_request": 0.0, "ack_bytes_per_replicated_request": 0.0,
    "cpu_us_per_replicated_request": 0.0, "groups": 1, "group_replicas": 0, "execution_threads": 1,
    "slow_hosts": "", "lagging_replicas": "leave_behind", "group_leaders": "balanced",
    "hot_host_fraction": 0.0, "arrival_tick_ms": 0.05, "hosts_down": "", "pairing": "in_turn",
    "planned": "", "soft_quota_cores": 0.0, "kv_start": "empty", "fitted": "",
}  # fmt: skip
"""The value that each setting had before it existed. Entries never change; see `former_values`."""

LATER_SETTINGS = tuple(BEFORE_ADDED)[list(BEFORE_ADDED).index("kv_popular_keys") :]
"""The settings that the first release lacked, in the order in which `point_ids` hashes them."""

FORMER_SOURCES = ("groups", "faults", "modelled_cores")
"""The settings that `former_values` reads."""

RAFT_PROTOCOLS = ("raft", "pigraft", "sraft")


def revision_of(number: int) -> Revision:
    """Return the revision with a number. Revision 6 reads like 7, and later ones like the last."""
    return next((each for each in REVISIONS if number <= each.number), REVISIONS[-1])


def former_values(settings: Mapping[Any, Any]) -> dict[str, Any]:
    """Return `BEFORE_ADDED` for a run. Two of the values depend on its other settings."""
    return {
        **BEFORE_ADDED,
        "group_leaders": _former_leaders(settings["groups"], settings["faults"]),
        "execution_threads": settings["modelled_cores"],
    }


def _former_leaders(groups: int, faults: str) -> GroupLeaders:
    """Return the value of `group_leaders` that describes a run of revision 0 or 1.

    All these runs behaved as "sticky". But the two values differ only if a run has several groups
    and a fault, so any other run gets today's default, "balanced", and equals a new run.
    """
    return "sticky" if groups != 1 and faults else "balanced"
