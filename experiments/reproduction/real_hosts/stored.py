"""The built-in measurement, and the same kind of summary for any other.

It holds points and no verdicts, so that it is always judged by today's rules.
"""

from functools import cache
from pathlib import Path

import msgspec
import pandas as pd

from experiments.analysis.estimates import duets
from experiments.analysis.estimates.estimate import ENDS
from experiments.metrics.role_costs import NETWORK_COSTS
from experiments.reproduction.readings import DISTURBED, Points, has_disturbed_runs, points_of
from experiments.reproduction.real_hosts.hardware import Hardware
from experiments.schema.bottleneck import DELAYS, WINDOWS, Cause
from experiments.schema.phases import PHASE_COLUMNS
from experiments.storage import reproduction_files as files
from experiments.storage.side_files import read_json
from experiments.storage.store import RUNS_FILE
from experiments.storage.table_files import ResultsError
from experiments.suite.measured_suites import NAMES

BUILT_IN_FILE = Path(__file__).with_name("measurement.json")

HARDWARE_KEY = "hardware"
"""The key of the `Hardware` among the options of a reproduction."""

_SETTINGS = ("protocol", "replicas", "clients", "request_bytes", "accept_to", "case", "repeats")
_BOTTLENECK = ("limited_by", "busiest_resource", *map(str, (*WINDOWS, *DELAYS, Cause.BACKPRESSURE)))
"""A point's bottleneck, and the settings that its description may quote."""
_MEASURES = (
    "throughput_rps", "latency_ms_mean", "latency_ms_p50", "latency_ms_p99", "unavailability_s",
    "cpu_cores_leader_host", "cpu_cores_other_hosts",
)  # fmt: skip
_WITHOUT_INTERVALS = ("follower_lag_share", "cpu_us_per_request", *PHASE_COLUMNS, *NETWORK_COSTS)


class StoredMeasurement(msgspec.Struct, frozen=True):
    """The hardware and the points of a measurement."""

    date: str
    hardware: Hardware
    tables: dict[str, dict[str, list[str | int | float | None]]]
    """The columns of the points of each suite."""

    @property
    def points(self) -> Points:
        """The points of each suite."""
        return {suite: pd.DataFrame(columns) for suite, columns in self.tables.items()}


@cache
def built_in_measurement() -> StoredMeasurement:
    """Return the built-in measurement. `make measurement` regenerates it."""
    return read_json(BUILT_IN_FILE, StoredMeasurement)


def hardware_of(folder: Path) -> Hardware | None:
    """Return the hardware of a reproduction, or None if its hosts are modelled.

    Raise ResultsError if it cannot be read.
    """
    try:
        return msgspec.convert(files.known_options(folder).get(HARDWARE_KEY), Hardware | None)
    except msgspec.ValidationError as error:
        raise ResultsError(f"{folder / files.OPTIONS_FILE}: unknown hardware: {error}") from error


def runs_by_suite(folder: Path) -> dict[str, pd.DataFrame]:
    """Return the runs of each suite that a measurement has so far. Raise ResultsError."""
    names = [name for name in NAMES if (folder / name / RUNS_FILE).is_file()]
    return {name: files.runs_of_suite(folder / name) for name in names}


def summarise(folder: Path) -> StoredMeasurement:
    """Return the summary of the suites that a measurement has so far. Raise ResultsError."""
    hardware = hardware_of(folder)
    if hardware is None:
        raise ResultsError(f"{folder}: not a folder of `paxoscope reproduce measured`")
    runs = runs_by_suite(folder)
    dates = [str(start)[:10] for table in runs.values() for start in table["started_at"]]
    tables = {name: _columns(points_of(table)) for name, table in runs.items()}
    return StoredMeasurement(max(dates, default=""), hardware, tables)


def _columns(points: pd.DataFrame) -> dict[str, list[str | int | float | None]]:
    points = points.sort_values(list(_SETTINGS))
    columns = {key: points[key].tolist() for key in (*_SETTINGS, *_BOTTLENECK)}
    measures: tuple[str, ...] = _MEASURES
    if has_disturbed_runs(points):  # Their peaks stay bounds.
        columns |= {key: points[key].tolist() for key in ("disturbance", DISTURBED)}
    if duets.SERIES in points:
        columns[duets.SERIES] = points[duets.SERIES].tolist()
        measures += (duets.RELATIVE,)
    for key in (*_WITHOUT_INTERVALS, *(measure + end for measure in measures for end in ENDS)):
        columns[key] = [float(f"{value:.5g}") for value in points[key]]
    return columns
