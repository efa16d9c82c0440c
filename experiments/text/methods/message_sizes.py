"""Measures the mean sizes of requests and replies, for the methods paragraph of a paper.

The sizes come from the table `counters` of a run.
"""

import math
from contextlib import suppress
from pathlib import Path

import pandas as pd

from experiments.metrics.measurement_window import in_window, measured_window
from experiments.schema.rows import Run, as_run
from experiments.storage.joined_runs import measurements_of
from experiments.storage.table_files import ResultsError

SIZES = ["sent_request_bytes", "received_reply_bytes"]

_BYTES_SENT = ["network_bytes_out.Requests", "network_bytes_out.Reads"]
_BYTES_RECEIVED = "network_bytes_in.Replies"


def with_message_sizes(runs: pd.DataFrame, folder: Path | None) -> pd.DataFrame:
    """Add the columns `SIZES` to valid runs: mean bytes in the measurement window, with headers.

    To read few counters, only the run with the highest throughput of each workload is measured. The
    sizes are nan for all other runs, and for all runs if the counters in `folder` cannot be read.
    """
    workload_settings = ["service", "request_bytes", "own_files", *runs.filter(regex="^kv_")]
    fastest = runs.sort_values("throughput_rps").drop_duplicates(workload_settings, keep="last")
    sizes = {}
    if folder is not None:
        with suppress(ResultsError):  # Drawing the figures reports unreadable tables.
            counters = measurements_of("counters", folder, fastest)
            sizes = {
                index: _mean_sizes(as_run(run), counters)
                for index, run in fastest.to_dict("index").items()
            }
    measured = pd.DataFrame.from_dict(sizes, "index", float, SIZES)
    return runs.assign(**{key: measured[key] for key in SIZES})


def _mean_sizes(run: Run, counters: pd.DataFrame) -> tuple[float, float]:
    """Return the mean bytes of a request and of a reply in a run; nan if there was no traffic."""
    rows = counters[(counters["run_id"] == run["run_id"]) & (counters["role"] == "client_actor")]
    counted = ["completed", "retried", "outstanding", *_BYTES_SENT, _BYTES_RECEIVED]
    rows = rows.reindex(columns=["actor", "time_s", *counted]).sort_values("time_s")
    # No counter has the requests sent in an interval, so derive them: retries + completed requests
    # + the growth in outstanding requests.
    outstanding_before = rows.groupby("actor")["outstanding"].shift(fill_value=0)
    rows["sent"] = rows["completed"] + rows["retried"] + rows["outstanding"] - outstanding_before
    sums = in_window(rows, *measured_window(run)).sum(numeric_only=True)
    if not (sums["sent"] and sums["completed"] and sums[_BYTES_RECEIVED]):
        return math.nan, math.nan
    return sums[_BYTES_SENT].sum() / sums["sent"], sums[_BYTES_RECEIVED] / sums["completed"]
