"""Measures the sizes of requests and replies, from the bytes that clients sent and received."""

import math
from contextlib import suppress
from pathlib import Path

import pandas as pd

from experiments.results import store
from experiments.results.measurement_window import in_window, measured_window
from experiments.results.rows import Run, as_run

SIZES = ["sent_request_bytes", "received_reply_bytes"]

_SENT = ["network_bytes_out.Requests", "network_bytes_out.Reads"]
_RECEIVED = "network_bytes_in.Replies"


def with_message_sizes(runs: pd.DataFrame, folder: Path | None) -> pd.DataFrame:
    """Return valid runs with the columns `SIZES`: means in the measurement window, with headers.

    Only the run with the highest throughput of each workload has them, so that few tables are read.
    They are nan for all others, and if the counters cannot be read.
    """
    keys = ["service", "request_bytes", "own_files", *runs.filter(regex="^kv_")]
    fastest = runs.sort_values("throughput_rps").drop_duplicates(keys, keep="last")
    sizes = {}
    if folder is not None:
        with suppress(store.ResultsError):  # Figures need the same tables, and report it.
            counters = store.counters(folder, fastest["run_id"])
            sizes = {
                at: _sizes(as_run(run), counters) for at, run in fastest.to_dict("index").items()
            }
    return runs.join(pd.DataFrame.from_dict(sizes, "index", float, SIZES))


def _sizes(run: Run, counters: pd.DataFrame) -> tuple[float, float]:
    rows = counters[(counters["run_id"] == run["run_id"]) & (counters["role"] == "client_actor")]
    counted = ["completed", "retried", "outstanding", *_SENT, _RECEIVED]
    rows = rows.reindex(columns=["actor", "time_s", *counted]).sort_values("time_s")
    before = rows.groupby("actor")["outstanding"].shift(fill_value=0)
    rows["sent"] = rows["completed"] + rows["retried"] + rows["outstanding"] - before
    sums = in_window(rows, *measured_window(run)).sum(numeric_only=True)
    if not (sums["sent"] and sums["completed"] and sums[_RECEIVED]):
        return math.nan, math.nan
    return sums[_SENT].sum() / sums["sent"], sums[_RECEIVED] / sums["completed"]
