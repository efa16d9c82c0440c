"""The tables that each run has beside its row, and the files that an unsafe run keeps."""

from collections.abc import Mapping

from actors.runtime.package_versions import MEASURED_PACKAGES
from experiments.schema.phases import PHASE_COLUMNS

REVISION = 8
"""The column `revision` of new runs. It no longer changes: a folder's record has its defaults."""

HISTORY_FILE = "history.edn"
LOG_FILE = "host-{}.log"

Columns = Mapping[str, type[int | float | str]]

TIMELINE_COLUMNS: Columns = {
    "client_actor": int,
    "bin": int,
    "time_s": float,
    "completed": int,
    "retried": int,
    "outstanding": int,
    "waiting": int,
    "latency_ms_sum": float,
}
LATENCY_COLUMNS: Columns = {"client_actor": int, "bin": int, "bucket": int, "count": int}
COUNTERS_COLUMNS: Columns = {"actor": str, "role": str, "host": int, "bin": int, "time_s": float}
"""The columns that every run has; the actors' own counters follow."""
EVENTS_COLUMNS: Columns = {"time_s": float, "event": str, "target": str, "detail": str}
PHASES_COLUMNS: Columns = {
    "host": int,
    "leads": bool,
    "subset": str,
    "requests": float,
    "samples": int,
    **dict.fromkeys(PHASE_COLUMNS, float),
}
VERSION_COLUMNS = {name: f"{name}_version" for name in MEASURED_PACKAGES}
"""The column of each measured package in the table `placement`."""
PLACEMENT_COLUMNS: Columns = {
    "actor": str,
    "role": str,
    "number": int,
    "leads": bool,
    "node_id": str,
    "address": str,
    "cpus": int,
    "host_cores": float,
    "cpu_share": float,
    "link_share": float,
    "network_mbit_s_out": float,
    "network_mbit_s_in": float,
    "soft_quota": float,
    **dict.fromkeys(VERSION_COLUMNS.values(), str),
}

TABLES: Mapping[str, Columns] = {
    "timeline": TIMELINE_COLUMNS,
    "latency": LATENCY_COLUMNS,
    "service": LATENCY_COLUMNS,
    "counters": COUNTERS_COLUMNS,
    "events": EVENTS_COLUMNS,
    "phases": PHASES_COLUMNS,
    "placement": PLACEMENT_COLUMNS,
}
