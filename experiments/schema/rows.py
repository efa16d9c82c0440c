"""The types of a run and of a point, for code that reads them field by field.

A `Run` is a row of the table of runs, and a `Point` one of `aggregate_repeats`. Both are plain
dicts, and these types let mypy find a wrong column. docs/reference/columns.md says what each
column means. A test keeps the names equal to the tables'.

The functions at the end convert rows of pandas to these types. They check nothing at run time.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, NotRequired, TypedDict, cast

from experiments.schema.setting_columns import SettingColumns

if TYPE_CHECKING:  # pandas is slow to import, and `paxoscope list` needs this module.
    import pandas as pd


IN_LAST_SUITE = "in_last_suite"
"""The column that readers add to runs: whether a run answers a question of the last suite."""


class _Measures(TypedDict):
    """The columns of `MEASURES`. A point has their medians."""

    throughput_rps: float
    latency_ms_mean: float
    latency_ms_p50: float
    latency_ms_p95: float
    latency_ms_p99: float
    latency_ms_p999: float
    service_ms_p50: float
    service_ms_p99: float
    read_ms_p50: float
    read_ms_p95: float
    read_ms_p99: float
    read_ms_p999: float
    write_ms_p50: float
    write_ms_p95: float
    write_ms_p99: float
    write_ms_p999: float
    missed_read_share: float
    loading_share: float
    cpu_us_per_request: float
    bytes_per_request: float
    bytes_per_request_leader_host: float
    messages_per_request: float
    messages_per_request_leader_host: float
    phase_ms_client: float
    phase_ms_to_host: float
    phase_ms_batching: float
    phase_ms_dissemination: float
    phase_ms_ordering: float
    phase_ms_execution: float
    phase_ms_to_client: float
    in_flight: float
    lag_ms: float
    leaderless_s: float
    retry_wait_s: float
    unavailability_s: float
    read_unavailability_s: float
    write_unavailability_s: float
    failed: float
    unknown: float
    recovery_s: float
    catch_up_s: float
    leader_changes: float
    cpu_cores_leader_host: float
    cpu_cores_other_hosts: float
    network_mbit_s_out_leader_host: float
    network_mbit_s_out_other_hosts: float
    network_mbit_s_in_leader_host: float
    network_mbit_s_in_other_hosts: float


class RunOrPoint(SettingColumns, _Measures):
    """The columns that both a run and a point have."""

    suite: str
    precision: float
    lower_bound_percentile: float
    unanswered: float
    p99_interval_share: float
    p99_interval_low_ms: float
    p99_interval_high_ms: float
    p95_interval_low_ms: float
    p95_interval_high_ms: float
    p999_interval_low_ms: float
    p999_interval_high_ms: float
    compaction_cycle_s: float
    unrecovered: float
    outage: str
    limited_by: str
    busiest_resource: str
    busiest_share: float
    follower_lag_share: float
    overloaded: float
    capacity_rps: float
    bottleneck: str
    host_cores: float
    link_mbit_s: float
    surveyed_uplink_mbit_s: float
    surveyed_downlink_mbit_s: float
    link_capacity_rps: float
    own_node: float
    ray_cores: float
    nodes: int
    system_version: str
    batch_bytes_mean: float
    disturbance: float


class Run(RunOrPoint):
    """One run: its settings, its results, and where and when it was made."""

    run_id: str
    seed: int
    repeat: int
    question_id: str
    settings_id: str
    attempt: int
    round: int
    badness: float
    verdict: str
    reason: str
    retry_reason: str
    former_rate: float
    in_last_suite: NotRequired[bool]
    outcome: str
    safety: str
    service_ms_p95: float
    service_ms_p999: float
    completed: float
    in_flight_first_third: float
    in_flight_last_third: float
    filling_share: float
    filling_requests: float
    burst_share: float
    throughput_error_share: float
    median_error_share: float
    p99_error_share: float
    retried: float
    dropped: float
    rejected: float
    skipped_faults: float
    repair_cost_s: float
    starved_share: float
    window_full_share: float
    dissemination_full_share: float
    throttled_share: float
    throttled_s: float
    lost_quota_share: float
    excess_quota_share: float
    lost_core_share: float
    cores_kept_awake: float
    speed_probe_ms: float
    usual_probe_ms: float
    unix_buffer_bytes: float
    congested_share: float
    client_link_share: float
    disk_busy_share: float
    cpu_us_per_request_leader_host: float
    cpu_us_per_request_other_hosts: float
    cpu_cores_busiest_client_actor: float
    linearizability_checked: float
    machines: float
    clients_apart: float
    host_cpu_id: float
    layout: str
    version_mismatch: str
    clock_error_ms: float
    background_cpu_share: float
    batch_loss_share: float
    backlog_share: float
    machine_share: float
    uneven_leaders: str
    imbalance_loss_share: float
    replicas_behind: str
    window_start_s: float
    window_s: float
    undecided: str
    frequent_error: str
    started_at: str
    wall_s: float
    own_digests: str
    checksums: str
    results_format: int
    revision: int
    paxoscope_version: str
    ray_version: str
    numpy_version: str
    pandas_version: str
    pyarrow_version: str
    msgspec_version: str
    uvloop_version: str
    xxhash_version: str
    python_version: str
    cpu_model: str
    cores: int
    memory_bytes: int
    os: str
    commit: str


class Point(RunOrPoint):
    """One combination of settings, with the medians over the valid runs that repeat it.

    `Estimate.of` reads the intervals of measures.
    """

    repeats: int
    rate_gap: float
    noise_share: float
    throughput_noise_share: float
    latency_noise_share: float
    median_noise_share: float
    p95_noise_share: float
    p99_noise_share: float
    p999_noise_share: float
    unavailability_s_repeats: int
    leaderless_s_repeats: int
    retry_wait_s_repeats: int
    recovery_s_repeats: int
    catch_up_s_repeats: int
    machine_share: float
    observed_ms_p50: float
    observed_ms_p99: float
    name: NotRequired[str]
    """What sentences call this point, if not by its protocol's name."""


def records_of(table: pd.DataFrame) -> list[Any]:
    """Return the rows of a table as dicts, much faster than `to_dict("records")`."""
    columns = list(table.columns)
    return [dict(zip(columns, row, strict=True)) for row in table.to_numpy(object).tolist()]


def runs_in(table: pd.DataFrame) -> list[Run]:
    """Return the rows of a table of runs."""
    return records_of(table)


def points_in(table: pd.DataFrame) -> list[Point]:
    """Return the rows of a table of points."""
    return records_of(table)


def as_run(row: pd.Series[Any] | Mapping[Any, Any]) -> Run:
    """Return one row of a table of runs, or the columns that were just measured, as a run."""
    return cast(Run, row if isinstance(row, Mapping) else row.to_dict())


def as_point(row: pd.Series[Any] | Mapping[Any, Any]) -> Point:
    """Return one row of a table of points as a point."""
    return cast(Point, row if isinstance(row, Mapping) else row.to_dict())


def cell(row: Mapping[str, object], column: str) -> Any:
    """Return the value of a column that is chosen at run time, or that a caller has added."""
    return row[column]


def is_external(row: RunOrPoint) -> bool:
    """Return whether a run or a point is of an external system, such as etcd."""
    return bool(row.get("system_version"))


def are_external(table: pd.DataFrame) -> pd.Series[bool]:
    """Return `is_external` for each row of a table."""
    return table.reindex(columns=["system_version"], fill_value="")["system_version"] != ""
