"""Keeps old results and suites readable after the meaning of a setting has changed.

Every stored run and suite carries the number of a `Revision`. Nothing here reads today's defaults,
so changing a default cannot change what a stored run means.

Revision 1 changed the option `elections` of the Raft protocols. There are three election rules:

    rule                                                  in revision 0   today
    replicas become candidates in turn, and voters send   the default     `helped`
      a candidate the entries that it lacks
    replicas become candidates in turn, and voters        `published`     `refusing_in_turn`, which
      refuse a candidate with an older log                                only labels old results
    random timeouts, as in the Raft paper                 did not exist   `published`, the default
"""

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from actors.protocols.config import GroupLeaders
from experiments.suite.derived import DERIVED


class Revision(NamedTuple):
    """How a suite fills in the settings that it leaves open. The field defaults are today's."""

    number: int
    defaults: Mapping[str, Any] = {}
    """The defaults that differ from `RunConfig`'s. Presets take precedence."""
    lacked: tuple[str, ...] = ()
    """The settings that did not exist yet, and get their `former_values`."""
    derived: tuple[str, ...] = DERIVED
    """The settings whose default follows from other settings."""
    planned: tuple[str, ...] = ("window", "dissemination_window", "clients")
    """The settings that the planner chooses. Without any, it does not choose run lengths either."""
    prices_at_light_load: bool = True
    """Whether `load = "auto"` compares latency at light load, instead of near half the peak."""
    equalizes_hosts: bool = True
    """Whether `load = "auto"` pins real hosts and waits for followers, unless the user decides."""
    unsearched: tuple[str, ...] = ()
    """The settings that its peak searches left at their defaults, although today's choose them."""
    marks_unfinished: bool = True
    """Whether every release with this revision marked the folder of an interrupted command."""
    tunes_automatic_load: bool = True
    """Whether `tune` keeps a suite's automatic load, instead of using the default clients."""
    awaits_p99: bool = True
    """Whether a run without a fixed length also waits for a narrow p99 interval."""
    has_random_elections: bool = True
    """Whether Raft can use random timeouts."""

    def options(self, protocol: str, options: str) -> str:
        """Return a suite's `protocol_options`, with the defaults added where today's differ."""
        if self.has_random_elections or protocol not in RAFT_PROTOCOLS or "elections=" in options:
            return options
        return f"{_HELPED} {options}".strip()

    def options_today(self, protocol: str, options: str) -> str:
        """Translate the `protocol_options` of a stored run into those that describe it today."""
        if self.has_random_elections or protocol not in RAFT_PROTOCOLS:
            return options
        return self.options(protocol, options).replace(_PUBLISHED, FORMER_PUBLISHED)

    def continued_by(self, number: int) -> int:
        """Return the revision with which a suite of revision `number` adds to such a folder."""
        return min(number, max(self.number, _R2.number))  # Run ids cover the earlier changes.


# Each revision states how it differs from its successor.
_R8 = Revision(8)
_R7 = _R8._replace(number=7, prices_at_light_load=False)
_R6 = _R7._replace(number=6, equalizes_hosts=False, tunes_automatic_load=False)
_R5 = _R6._replace(
    number=5,
    lacked=("execution_threads",),
    derived=("crash_model", "client_actors", "network_delay_ms"),
)
_R4 = _R5._replace(number=4, planned=("window", "dissemination_window"))
_R3 = _R4._replace(number=3, derived=(), awaits_p99=False)
_R2 = _R3._replace(number=2, planned=(), marks_unfinished=False)
_R1 = _R2._replace(
    number=1,
    lacked=(*_R2.lacked, "group_leaders"),
    unsearched=("batch_delay_ms", "dissemination_batch_delay_ms"),
)
_R0 = _R1._replace(number=0, has_random_elections=False)
REVISIONS = (_R0, _R1, _R2, _R3, _R4, _R5, _R6, _R7, _R8)

REVISION = REVISIONS[-1].number
"""The current revision. It grows whenever the same settings come to describe a different run."""

BEFORE_ADDED: Mapping[str, Any] = {
    # Release 0.1.0.
    "protocol_options": "", "regions": "", "workload": "none", "kv_reads": "get",
    "kv_writes": "mixed", "kv_zipf_skew": 0.0, "kv_conflict_fraction": 0.0, "kv_trace": "",
    "kv_value_sizes": "fixed", "jitter_ms": 0.0, "loss_fraction": 0.0, "reads_from": "log",
    # Later releases. Dashboard links depend on this order, so append new settings.
    "kv_popular_keys": "adjacent", "own_files": "", "run_length": "fixed", "client_groups": 32,
    "disk": "none", "disk_sync_ms": 0.0, "disk_mb_s": 0.0, "tuned": "", "peak_role": "",
    "packet_header_bytes": 0.0, "overhead_bytes_per_message": 0.0,
    "overhead_bytes_per_client_request": 0.0, "overhead_bytes_per_reply": 0.0,
    "overhead_bytes_per_replicated_request": 0.0, "ack_bytes_per_replicated_request": 0.0,
    "cpu_us_per_replicated_request": 0.0, "groups": 1, "group_replicas": 0, "execution_threads": 1,
    "slow_hosts": "", "lagging_replicas": "leave_behind", "group_leaders": "balanced",
    "hot_host_fraction": 0.0, "arrival_tick_ms": 0.05, "hosts_down": "", "pairing": "in_turn",
    "planned": "", "soft_quota_cores": 0.0,
}  # fmt: skip
"""The value that each setting had before it existed. Entries never change; see `former_values`."""

NEW_SETTINGS = tuple(BEFORE_ADDED)[list(BEFORE_ADDED).index("kv_popular_keys") :]
"""The settings that the first release lacked, so that its links to points do not contain them."""

BEFORE_PLANNED: Mapping[str, int] = {"window": 2, "dissemination_window": 2, "clients": 1000}
"""The value of each setting before it was planned. In run ids, it stands for any planned value."""

FORMER_SOURCES = ("groups", "faults", "modelled_cores")
"""The settings that `former_values` reads."""

SUITE_DIGEST = "# digest of all lines above: "
"""Begins the last line of the suite in a result folder."""

RAFT_PROTOCOLS = ("raft", "pigraft", "sraft")
FORMER_PUBLISHED = "elections=refusing_in_turn"
_HELPED = "elections=helped"
_PUBLISHED = "elections=published"

_NEWER_RAFT_MARK = "revision=1"
"""Distinguishes a Raft run's id from the ids of revision 0.

It names the revision that changed the elections. It must not follow `REVISION`, because that would
change the ids of stored runs.
"""


def revision_of(number: int) -> Revision:
    """Return the revision with a number, or the current one for the number of a later release."""
    return next((each for each in REVISIONS if number <= each.number), REVISIONS[-1])


def former_values(settings: Mapping[Any, Any]) -> dict[str, Any]:
    """Return `BEFORE_ADDED` for a run. Two of the values depend on its other settings.

    The id of a run omits a setting that has the returned value, so old ids stay valid.
    """
    return {
        **BEFORE_ADDED,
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
    """Return a stored suite with a later revision, if that describes the same runs.

    Settings that the user adds later, such as a disk, then get the current defaults.
    """
    # A profile can set a disk, too, so search the values as well as the keys.
    settings = repr([suite.get(table) for table in ("base", "axes", "cases")])
    if suite.get("revision") == 3 and not re.search("disk|regions", settings):
        suite = suite | {"revision": 4}
    if suite.get("revision") == 4 and "arrival_rate_rps" not in settings:
        suite = suite | {"revision": 5}
    if suite.get("revision") == 5 and not re.search("batch_|cores", settings):
        suite = suite | {"revision": 6}
    if suite.get("revision") == 6 and not suite.get("load"):
        suite = suite | {"revision": 7}
    if suite.get("revision") == 7 and not suite.get("load"):
        suite = suite | {"revision": 8}
    return suite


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
