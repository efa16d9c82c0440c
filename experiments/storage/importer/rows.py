"""Gives the tables of earlier releases today's columns and today's meaning."""

import math

import pandas as pd

from experiments.metrics.window_latency import PERCENTILES
from experiments.schema.measures import DIAGNOSTICS, MEASURES
from experiments.schema.tables import VERSION_COLUMNS
from experiments.storage.importer.revisions import (
    BEFORE_ADDED,
    FORMER_SOURCES,
    RAFT_PROTOCOLS,
    former_values,
    revision_of,
)
from experiments.suite.run_config import RunConfig

COLUMNS_OF_ALL_RELEASES = (
    "suite", "repeat", "outcome", "safety", "nodes", "cpu_model", "cores", "memory_bytes", "os",
    "throughput_rps", "latency_ms_mean", *PERCENTILES,
    "capacity_rps", "bottleneck", "completed", "retried", "dropped", "rejected", "recovery_s",
    "background_cpu_share", "wall_s", "results_format", "run_id", "started_at", "commit",
)  # fmt: skip
"""The columns, besides the settings, without which a table of runs is refused."""

ADDED_COLUMNS = {
    **{key: BEFORE_ADDED[key] for key in RunConfig.__struct_fields__ if key in BEFORE_ADDED},
    **{key: math.nan for key in (*MEASURES, *DIAGNOSTICS) if key not in COLUMNS_OF_ALL_RELEASES},
    **dict.fromkeys(("checksums", "own_digests", "system_version"), ""),
    **dict.fromkeys(("outage", "frequent_error", "undecided", "uneven_leaders"), ""),
    "replicas_behind": "",
    "machines": math.nan,
    "clients_apart": math.nan,
    "layout": "",
    **dict.fromkeys(("xxhash_version", "version_mismatch"), ""),
    "precision": 0.0,
    "former_rate": 0.0,
    "revision": 0,
}
"""Columns that older results of the same format may not have, with the values that they get."""


def with_added_columns(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs with the values of `ADDED_COLUMNS` wherever an earlier release stored none."""
    missing = {key: value for key, value in ADDED_COLUMNS.items() if key not in table}
    table = pd.concat([table, pd.DataFrame(missing, table.index)], axis=1)
    # An earlier release may also have added rows to a table that has these columns.
    return table.fillna({key: value for key, value in ADDED_COLUMNS.items() if pd.notna(value)})


def with_former_values(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs whose later settings describe how the release of each run behaved."""
    for number in table["revision"].unique():
        runs = table.loc[table["revision"] == number, list(FORMER_SOURCES)]
        for key in revision_of(number).lacked:
            former = [former_values(run)[key] for run in runs.to_dict("records")]
            table.loc[runs.index, key] = former
            table[key] = table[key].astype(type(former[0]))
    return table


def options_today(table: pd.DataFrame) -> list[str]:
    """Return the options of runs under today's names, where an earlier release had other ones.

    Raft's default options have changed since revision 0, so its old runs get the former defaults
    spelled out. But if the table has only old runs of Raft, their empty options stay empty.
    Otherwise they would no longer match the runs of other protocols, whose options are empty.
    """
    of_raft = table.loc[table["protocol"].isin(RAFT_PROTOCOLS), "revision"].unique()
    has_newer_raft = any(revision_of(number).has_random_elections for number in of_raft)
    return [
        revision_of(number).options_today(protocol, options) if has_newer_raft or options else ""
        for protocol, options, number in table[["protocol", "protocol_options", "revision"]].values
    ]


def with_placement_columns(table: pd.DataFrame) -> pd.DataFrame:
    """Return a table `placement` with the quota and the versions, which releases up to 1.1 lack."""
    if "soft_quota" not in table:
        table["soft_quota"] = 0.0
    for column in VERSION_COLUMNS.values():
        table[column] = table[column].fillna("") if column in table else ""
    return table
